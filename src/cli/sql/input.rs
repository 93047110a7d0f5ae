//! Reads statements from a file or from standard input.

use std::io::{self, Read};
use std::path::Path;

use labrun_lab::locale::encoding;
use labrun_lab::localized;

use crate::{CliError, output};

pub fn from_file(file: &Path) -> Result<String, CliError> {
    let what = localized!("прочитать {}", "read {}", file.display());
    std::fs::read(file).and_then(decoded).map_err(|source| CliError::Io { what, source })
}

pub fn from_stdin() -> Result<String, CliError> {
    if labrun_operation::launched::Terminals::of_user().input {
        output::message!(
            "{}",
            localized!(
                "команды читаются с терминала; закончить ввод: Ctrl-D",
                "reading statements from the terminal; press Ctrl-D to finish"
            )
        );
    }
    let mut bytes = Vec::new();
    let text = io::stdin().read_to_end(&mut bytes).and_then(|_| decoded(bytes));
    text.map_err(|source| CliError::Io { what: localized!("прочитать stdin", "read stdin"), source })
}

/// A guessed code page is refused, because the statements would store its wrong letters.
fn decoded(bytes: Vec<u8>) -> io::Result<String> {
    let decoded = encoding::decode(&bytes);
    if decoded.is_unicode() {
        return Ok(decoded.text);
    }
    let name = decoded.encoding.name();
    let why = localized!(
        "текст не в UTF-8, а, вероятно, в {name}; сохраните его в UTF-8",
        "the text is not UTF-8, but probably {name}; save it as UTF-8"
    );
    Err(io::Error::new(io::ErrorKind::InvalidData, why))
}

#[cfg(test)]
#[test]
fn the_files_of_windows_keep_their_cyrillic_or_are_refused() {
    let text = "\u{feff}select 'я'";
    let utf16 = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.as_bytes().to_vec(), utf16] {
        assert_eq!(decoded(bytes).unwrap(), "select 'я'");
    }
    assert!(decoded(b"select '\xff'".to_vec()).is_err());
}
