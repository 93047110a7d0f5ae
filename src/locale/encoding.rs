//! Bytes as text. Editors, spreadsheets and archivers on Windows use the code page of their system, and do not say which.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

use crate::{Lang, Text, lang, text};

static UNICODE: [&Encoding; 3] = [UTF_8, UTF_16LE, UTF_16BE];

/// A text, with the encoding in which it was read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decoded {
    /// The text, without a byte order mark.
    pub text: String,
    /// The encoding. It is a guess unless it is Unicode.
    pub encoding: &'static Encoding,
}

impl Decoded {
    /// Whether the encoding is certain.
    pub fn is_unicode(&self) -> bool {
        UNICODE.contains(&self.encoding)
    }

    /// The line for whoever reads `file`, if its encoding is a guess. No guess is safe, so the reader must be told.
    pub fn notice(&self, file: &str) -> Option<Text> {
        notice(file, self.encoding)
    }
}

/// Reads the bytes as the Unicode that they are, or else in the most likely code page.
pub fn decode(bytes: &[u8]) -> Decoded {
    let likely = if str::from_utf8(bytes).is_ok() { UTF_8 } else { guess_code_page(bytes) };
    // A byte order mark overrides the guess.
    let (text, encoding, _) = likely.decode(bytes);
    Decoded { text: text.into_owned(), encoding }
}

fn guess_code_page(bytes: &[u8]) -> &'static Encoding {
    // A few words fit several code pages, and then the user's language decides.
    let country = match lang() {
        Lang::Ru => Some(b"ru".as_slice()),
        Lang::En => None,
    };
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(bytes, true);
    detector.guess(country, Utf8Detection::Deny)
}

/// The line that says that `file` was read in this encoding, unless it is Unicode.
pub fn notice(file: &str, encoding: &'static Encoding) -> Option<Text> {
    if UNICODE.contains(&encoding) {
        return None;
    }
    let name = encoding.name();
    Some(text!(
        "{file} сохранён не в Юникоде и прочитан как {name}; если буквы искажены, сохраните его в UTF-8",
        "{file} is not Unicode, and was read as {name}; if letters are wrong, save it as UTF-8"
    ))
}

#[cfg(test)]
mod tests {
    use encoding_rs::{IBM866, KOI8_R, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252};

    use super::*;
    use crate::within;

    #[test]
    fn unicode_is_read_without_a_notice() {
        for bytes in ["aд".as_bytes(), "\u{feff}aд".as_bytes(), b"\xff\xfea\0\x34\x04", b"\xfe\xff\0a\x04\x34"] {
            let decoded = decode(bytes);
            assert_eq!(decoded.text, "aд");
            assert_eq!(decoded.notice("a.txt"), None);
        }
        assert_eq!(decode(b"plain").notice("a.txt"), None);
    }

    #[test]
    fn a_code_page_is_guessed_and_named() {
        for (page, text) in [
            (WINDOWS_1250, "SELECT name FROM city WHERE name = 'Łódź'"),
            (WINDOWS_1252, "Müller, André"),
            (WINDOWS_1251, "Фамилия;Имя;Оценка\nИванова;Анна;5"),
            (IBM866, "причина: лидер остановлен"),
            (KOI8_R, "причина: лидер остановлен"),
        ] {
            let decoded = decode(&page.encode(text).0);
            assert_eq!(decoded.text, text);
            assert!(decoded.notice("a.txt").unwrap().to_string().contains(decoded.encoding.name()));
        }
    }

    #[test]
    fn a_russian_user_gets_a_short_russian_word() {
        assert_eq!(within(Lang::Ru, || decode(b"a: \xed\xe5\xf2")).text, "a: нет");
    }
}
