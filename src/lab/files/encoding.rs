//! The text of an SQL file, which can name its code page, or be joined from files in two encodings.

use encoding_rs::{Encoding, UTF_8};
use labrun_locale::encoding::{Decoded, decode};

/// Reads an SQL file. Its `client_encoding` counts only if it is not Unicode, because an editor may have converted it since.
pub fn decode_sql(bytes: &[u8]) -> Decoded {
    if Encoding::for_bom(bytes).is_some() || str::from_utf8(bytes).is_ok() {
        return decode(bytes);
    }

    let declared = client_encoding(&String::from_utf8_lossy(bytes));
    if lines(bytes).any(is_surely_utf8) {
        return decode_mixed(bytes, declared);
    }
    match declared {
        Some(encoding) => Decoded { text: encoding.decode(bytes).0.into_owned(), encoding },
        None => decode(bytes),
    }
}

fn lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split_inclusive(|byte| *byte == b'\n')
}

/// A short word in a code page can be one character of UTF-8 by chance, so it takes three letters.
fn is_surely_utf8(line: &[u8]) -> bool {
    let Ok(line) = str::from_utf8(line) else { return false };
    line.chars().filter(|c| !c.is_ascii() && c.is_alphabetic()).count() > 2
}

/// Reads a file that has lines in UTF-8 beside lines in a code page. Its encoding is that code page.
fn decode_mixed(bytes: &[u8], declared: Option<&'static Encoding>) -> Decoded {
    let in_code_page: Vec<u8> = lines(bytes).filter(|line| str::from_utf8(line).is_err()).flatten().copied().collect();
    let encoding = declared.unwrap_or_else(|| decode(&in_code_page).encoding);

    let mut text = String::new();
    for line in lines(bytes) {
        match str::from_utf8(line) {
            Ok(line) => text.push_str(line),
            Err(_) => text.push_str(&encoding.decode(line).0),
        }
    }
    Decoded { text, encoding }
}

fn client_encoding(script: &str) -> Option<&'static Encoding> {
    let setting =
        regex::Regex::new(r"(?im-u)^\s*(?:set\s+client_encoding\s*(?:=|to)|set\s+names|\\encoding)\s*'?([\w-]+)")
            .ok()?;
    let name = setting.captures(script)?[1].to_lowercase();
    let label = match name.as_str() {
        "koi8r" | "koi8u" => name.replace("koi8", "koi8-"),
        "latin9" => "l9".to_owned(),
        _ if name.starts_with("windows") => name,
        _ => name.replace("win", "cp").replace('_', "-"),
    };
    Encoding::for_label_no_replacement(label.as_bytes()).filter(|named| named.output_encoding() != UTF_8)
}

#[cfg(test)]
mod tests {
    use encoding_rs::{KOI8_R, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252};

    use super::*;

    #[test]
    fn an_sql_file_can_name_its_code_page() {
        for (encoding, text) in [
            (WINDOWS_1251, "SELECT 'причина: лидер остановлен'"),
            (WINDOWS_1251, "SET client_encoding = 'UTF8'; -- причина: лидер остановлен"),
            (WINDOWS_1252, "SET client_encoding = 'LATIN1'; SELECT 'à'"),
            (WINDOWS_1250, "set client_encoding to win1250; SELECT 'Łódź'"),
            (KOI8_R, "\\encoding KOI8R\nSELECT 'да'"),
            (UTF_8, "SET client_encoding = 'WIN1251'; SELECT 'да'"),
        ] {
            assert_eq!(decode_sql(&encoding.encode(text).0), Decoded { text: text.to_owned(), encoding });
        }
    }

    #[test]
    fn a_comment_in_a_code_page_does_not_garble_the_queries() {
        let (comment, query) = ("-- причина: лидер остановлен\n", "SELECT 'Омск'");
        let joined = decode_sql(&[&*WINDOWS_1251.encode(comment).0, query.as_bytes()].concat());
        assert_eq!(joined, Decoded { text: format!("{comment}{query}"), encoding: WINDOWS_1251 });

        // In this code page, the second line is valid UTF-8.
        let text = format!("{comment}'Её'");
        assert_eq!(decode_sql(&WINDOWS_1251.encode(&text).0).text, text);
    }
}
