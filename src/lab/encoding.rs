//! The encodings in which editors and spreadsheets save the files that people write.

use encoding_rs::{Encoding, IBM866, UTF_8, WINDOWS_1251, WINDOWS_1252};

/// The most likely encoding: the one that a byte order mark names, UTF-8, or a code page of Windows.
pub fn detect(bytes: &[u8]) -> &'static Encoding {
    if let Some((encoding, _)) = Encoding::for_bom(bytes) {
        return encoding;
    }
    if std::str::from_utf8(bytes).is_ok() {
        return UTF_8;
    }
    // Cyrillic words consist of such bytes. In Latin words, they are single letters with accents.
    let pairs = |is_it: fn(u8, u8) -> bool| bytes.windows(2).filter(|pair| is_it(pair[0], pair[1])).count();
    let adjacent = pairs(|first, second| !first.is_ascii() && !second.is_ascii());
    let in_latin_words = pairs(|first, second| first.max(second) >= 0xc0 && first.min(second).is_ascii_alphabetic());
    // A letter such as 'Ж' can stand alone. A Western text that has `à` also has accents inside words.
    let has_lone_letters = in_latin_words == 0 && bytes.iter().any(|byte| *byte >= 0xc0);
    if adjacent <= in_latin_words && !has_lone_letters {
        return WINDOWS_1252;
    }
    // The console of Russian Windows has code page 866. Its most frequent letters are rare signs in Windows-1251.
    let count = |is_it: fn(&&u8) -> bool| bytes.iter().filter(is_it).count();
    let rare_signs = count(|byte| matches!(byte, 0xa1..=0xa7 | 0xa9 | 0xac..=0xae));
    let frames = count(|byte| matches!(byte, 0xc0..=0xdf | 0xf2..));
    if rare_signs > frames { IBM866 } else { WINDOWS_1251 }
}

/// The text without a byte order mark.
pub fn decode(bytes: &[u8]) -> String {
    detect(bytes).decode(bytes).0.into_owned()
}

/// The same for an SQL file, which can name its code page. An editor may have saved it as Unicode since.
pub fn decode_sql(bytes: &[u8]) -> String {
    let likely = detect(bytes);
    let declared = if likely.is_single_byte() { client_encoding(&String::from_utf8_lossy(bytes)) } else { None };
    if likely.is_single_byte()
        && let Some(text) = decode_mixed(bytes, declared)
    {
        return text;
    }
    declared.unwrap_or(likely).decode(bytes).0.into_owned()
}

/// The text of a file that has lines in UTF-8 beside lines in a code page, as after joining two files.
fn decode_mixed(bytes: &[u8], declared: Option<&'static Encoding>) -> Option<String> {
    let lines = || bytes.split_inclusive(|byte| *byte == b'\n');
    // A short word in a code page can be one character of UTF-8 by chance.
    let is_unicode = |line: &str| line.chars().filter(|c| !c.is_ascii() && c.is_alphabetic()).count() > 2;
    lines().find(|line| str::from_utf8(line).is_ok_and(is_unicode))?;

    let page = declared
        .unwrap_or_else(|| detect(&Vec::from_iter(lines().filter(|line| str::from_utf8(line).is_err())).concat()));
    Some(lines().map(|line| str::from_utf8(line).map_or_else(|_| page.decode(line).0, Into::into)).collect())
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
    use super::*;

    #[test]
    fn an_sql_file_can_name_its_code_page() {
        for (page, text) in [
            (WINDOWS_1251, "SELECT 'Ж', 'М'"),
            (WINDOWS_1251, "SET client_encoding = 'UTF8'; -- да"),
            (WINDOWS_1252, "SET client_encoding = 'LATIN1'; SELECT 'à'"),
            (encoding_rs::WINDOWS_1250, "set client_encoding to win1250; SELECT 'Łódź'"),
            (encoding_rs::KOI8_R, "\\encoding KOI8R\nSELECT 'да'"),
            (UTF_8, "SET client_encoding = 'WIN1251'; SELECT 'да'"),
        ] {
            assert_eq!(decode_sql(&page.encode(text).0), text);
        }
    }

    #[test]
    fn a_comment_in_a_code_page_does_not_garble_the_queries() {
        assert_eq!(decode_sql(&[b"-- \xe4\xe0\n", "SELECT 'Омск'".as_bytes()].concat()), "-- да\nSELECT 'Омск'");
        assert_eq!(decode_sql(&WINDOWS_1251.encode("-- да\n'Её'").0), "-- да\n'Её'");
    }

    #[test]
    fn texts_of_windows_are_decoded() {
        assert_eq!(decode(b"a: \xe4\xe0"), "a: да");
        assert_eq!(decode(b"M\xfcller, Andr\xe9"), "Müller, André");
        for (page, text) in
            [(WINDOWS_1252, "José Núñez"), (IBM866, "a: нет"), (IBM866, "да"), (WINDOWS_1251, "«да» — он")]
        {
            assert_eq!(decode(&page.encode(text).0), text);
        }
        assert_eq!(decode(b"\xff\xfea\0\x34\x04"), "aд");
        assert_eq!(decode("\u{feff}да".as_bytes()), "да");
    }
}
