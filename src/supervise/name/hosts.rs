//! Keeps the name in a file like `/etc/hosts`.
//!
//! The file is mounted in the nodes, so it cannot be replaced, and they may read it at any moment. So the address has a fixed
//! width, and is overwritten in place.

use std::fs::File;
use std::io;
use std::net::Ipv4Addr;
use std::os::unix::fs::FileExt;
use std::path::Path;

/// The length of the longest address.
const WIDTH: usize = 15;

/// The line for a name that can move.
pub fn hosts_line(address: Ipv4Addr, name: &str) -> String {
    format!("{address:WIDTH$} {name}\n")
}

/// Changes the address in the lines of these names.
pub fn point(file: &Path, names: &[String], address: Ipv4Addr) -> io::Result<()> {
    let mut offset = 0;
    for line in std::fs::read_to_string(file)?.split_inclusive('\n') {
        let name = line.get(WIDTH..).and_then(|rest| rest.strip_circumfix(' ', '\n')).unwrap_or_default();
        let wanted = hosts_line(address, name);
        if names.iter().any(|own| own == name) && line != wanted {
            File::options().write(true).open(file)?.write_all_at(wanted.as_bytes(), offset)?;
        }
        offset += line.len() as u64;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_address_of_the_name_changes() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = |address: [u8; 4]| format!("10.0.0.1 a\n{}10.0.0.2 db2\n", hosts_line(address.into(), "db"));
        std::fs::write(&file, text([10, 100, 100, 100])).unwrap();

        point(file.path(), &["db".to_owned()], [10, 0, 0, 1].into()).unwrap();
        assert_eq!(std::fs::read_to_string(&file).unwrap(), text([10, 0, 0, 1]));
    }
}
