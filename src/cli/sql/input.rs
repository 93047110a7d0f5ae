//! Reads statements from a file or from standard input.

use std::io::{self, Read};
use std::path::Path;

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

/// The programs of Windows begin a file with a byte order mark, and PowerShell 5.1 writes UTF-16.
fn decoded(bytes: Vec<u8>) -> io::Result<String> {
    let text = match bytes.strip_prefix(b"\xff\xfe") {
        Some(rest) => {
            let units = rest.as_chunks().0.iter().copied().map(u16::from_le_bytes);
            String::from_utf16(&Vec::from_iter(units)).ok()
        }
        None => String::from_utf8(bytes).ok(),
    };
    let why = || {
        localized!(
            "текст не в UTF-8; сохраните его в этой кодировке",
            "the text is not UTF-8; save it in that encoding"
        )
    };
    let text = text.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, why()))?;
    Ok(text.trim_start_matches('\u{feff}').to_owned())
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
