//! Reads the bytes of a table as text, and tests a guessed encoding against the titles and names that it should have.
//!
//! The guess alone would misread two kinds of files from Russian Excel: one with English titles and only a short name such as
//! `Ян Ли`, and any from a Mac, whose code page the detector does not know.

use std::collections::HashSet;

use encoding_rs::{Encoding, UTF_8, WINDOWS_1251, X_MAC_CYRILLIC};
use labrun_lab::locale::encoding::{Decoded, decode};

use super::names::words_in_order;

static PAGES_OF_RUSSIAN_EXCEL: [&Encoding; 2] = [WINDOWS_1251, X_MAC_CYRILLIC];
/// The readings are compared in this many bytes.
const COMPARED_BYTES: usize = 64 << 10;

/// The text of a table. The guess stands unless another reading has more words of the `known` titles and names.
pub fn decode_table(bytes: &[u8], known: &[&str]) -> Decoded {
    let guess = decode(bytes);
    if guess.encoding == UTF_8 || Encoding::for_bom(bytes).is_some() {
        return guess;
    }

    let known = telling_words(known);
    let start = &bytes[..bytes.len().min(COMPARED_BYTES)];
    let mut encoding = guess.encoding;
    let mut most = count_known(&encoding.decode(start).0, &known);
    for page in PAGES_OF_RUSSIAN_EXCEL {
        let count = count_known(&page.decode(start).0, &known);
        if count > most {
            encoding = page;
            most = count;
        }
    }
    Decoded { text: encoding.decode(bytes).0.into_owned(), encoding }
}

/// The words that show an encoding. Those in ASCII are the same in all, and a single letter can appear by chance.
fn telling_words(texts: &[&str]) -> HashSet<String> {
    let words = texts.iter().flat_map(|text| words_in_order(text));
    words.filter(|word| !word.is_ascii() && word.chars().count() > 1).collect()
}

fn count_known(text: &str, known: &HashSet<String>) -> usize {
    let words = words_in_order(text);
    let alone = words.iter().filter(|word| known.contains(*word)).count();
    // Canvas joins the parts of a name in the names of files.
    let joined = words.array_windows().filter(|[family, given]| known.contains(&format!("{family}{given}"))).count();
    alone + joined
}
