//! The names of files in archives. Old programs store them in the code page of their system and do not say which.

use encoding_rs::Encoding;
use labrun_lab::locale::encoding::decode;

/// Whether the names of the unpacked files are certain. For several archives, the greater value counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Names {
    /// All were stored as Unicode.
    Certain,
    /// The code page of some is a guess.
    Guessed,
}

/// The encoding of an archive's names that are not UTF-8. One short name says little, so all are taken together.
pub fn guess_encoding<'a>(names: impl IntoIterator<Item = &'a [u8]>) -> &'static Encoding {
    let mut all = Vec::new();
    for name in names.into_iter().filter(|name| str::from_utf8(name).is_err()) {
        // The line break comes first, so that the start of a name is not taken for a byte order mark.
        all.push(b'\n');
        all.extend_from_slice(name);
    }
    decode(&all).encoding
}

/// A name as text. `encoding` is asked only for one that is not UTF-8.
pub fn decoded(name: &[u8], encoding: impl FnOnce() -> &'static Encoding) -> String {
    match str::from_utf8(name) {
        Ok(text) => text.to_owned(),
        Err(_) => encoding().decode_without_bom_handling(name).0.into_owned(),
    }
}
