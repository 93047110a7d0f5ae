//! labrun-agent in a form that runs in every image, also in one with an older C library, with another one, or with none.
//!
//! A static program is copied as it is. A dynamically linked one takes this machine's loader and libraries with it. It looks for
//! libraries in [`FOLDER`] first (scripts/library_path.rs), and the copy names the loader in that folder. So the image's own
//! programs notice nothing, as they would with `LD_LIBRARY_PATH`.

use std::io;
use std::ops::Range;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::DeployError;
use labrun_operation::file_error::FileAct;

/// The folder of the loader and the libraries in a container.
pub const FOLDER: &str = "/opt/labrun-libs";
/// Its path must not be longer than the usual one, which it overwrites.
const LOADER: &str = "ld.so";

/// A program and all that it needs. Every file has the mode 755.
pub struct PortableProgram {
    /// The content of the program.
    pub program: Vec<u8>,
    /// The files for [`FOLDER`], by their names.
    pub libraries: Vec<(String, Vec<u8>)>,
}

impl PortableProgram {
    /// Reads the program and its libraries.
    pub fn read(path: &Path) -> Result<PortableProgram, DeployError> {
        read(path).map_err(DeployError::io(FileAct::Read, path))
    }

    /// The paths and contents of the libraries in a container.
    pub fn placed_libraries(&self) -> impl Iterator<Item = (String, &[u8])> {
        self.libraries.iter().map(|(name, content)| (format!("{FOLDER}/{name}"), content.as_slice()))
    }

    /// The paths and contents of all files in a container that has the program at `path`.
    pub fn files(&self, path: &str) -> Vec<(String, &[u8])> {
        self.placed_libraries().chain([(path.to_owned(), self.program.as_slice())]).collect()
    }
}

fn read(path: &Path) -> io::Result<PortableProgram> {
    let mut program = std::fs::read(path)?;
    let own = format!("{FOLDER}/{LOADER}");
    let Some(place) = loader_name(&program).filter(|place| own.len() < place.len() && has_library_path(&program))
    else {
        return Ok(PortableProgram { program, libraries: Vec::new() });
    };
    let loader = String::from_utf8_lossy(&program[place.clone()]).trim_end_matches('\0').to_owned();
    let listed = Command::new(&loader).arg("--list").arg(std::path::absolute(path)?).stdin(Stdio::null()).output()?;
    if !listed.status.success() {
        return Err(io::Error::other(String::from_utf8_lossy(&listed.stderr).trim().to_owned()));
    }
    let mut libraries = vec![(LOADER.to_owned(), std::fs::read(&loader)?)];
    for (name, file) in needed(&String::from_utf8_lossy(&listed.stdout)) {
        libraries.push((name.to_owned(), std::fs::read(file)?));
    }
    program[place.clone()].fill(0);
    program[place.start..][..own.len()].copy_from_slice(own.as_bytes());
    Ok(PortableProgram { program, libraries })
}

/// False for a program of an older version, which would combine our loader with the image's libraries.
fn has_library_path(program: &[u8]) -> bool {
    // The names for the loader are in the first segment.
    let names = segment(program, LOADED).and_then(|first| program.get(first)).unwrap_or_default();
    names.split(|byte| *byte == 0).any(|name| name.split(|byte| *byte == b':').any(|part| part == FOLDER.as_bytes()))
}

/// The kinds of segments `PT_LOAD` and `PT_INTERP` of elf(5).
const LOADED: usize = 1;
const INTERPRETER: usize = 3;

fn loader_name(program: &[u8]) -> Option<Range<usize>> {
    segment(program, INTERPRETER)
}

/// The bytes of the first segment of a kind in a 64-bit, little-endian ELF file.
fn segment(program: &[u8], kind: usize) -> Option<Range<usize>> {
    let number = |at: usize, size: usize| {
        Some(program.get(at..)?.get(..size)?.iter().rfold(0, |sum: usize, byte| sum << 8 | usize::from(*byte)))
    };
    if !program.starts_with(b"\x7fELF\x02\x01") {
        return None;
    }
    let (first, size, count) = (number(32, 8)?, number(54, 2)?, number(56, 2)?);
    let header = (0..count).map(|index| first.saturating_add(index * size)).find(|at| number(*at, 4) == Some(kind))?;
    let start = number(header + 8, 8)?;
    Some(start..start.checked_add(number(header + 32, 8)?)?).filter(|bytes| bytes.end <= program.len())
}

/// The names and files in lines such as `libc.so.6 => /lib/libc.so.6 (0x7f00)`.
fn needed(listed: &str) -> impl Iterator<Item = (&str, &str)> {
    let pairs = listed.lines().filter_map(|line| line.trim().rsplit_once(" (")?.0.split_once(" => "));
    pairs.filter(|(name, _)| !name.contains('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_loader_is_found_and_other_files_are_copied_unchanged() {
        let shell = std::fs::read("/bin/sh").unwrap();
        assert!(String::from_utf8_lossy(&shell[loader_name(&shell).unwrap()]).contains("/ld-"));
        assert!((0..200).all(|length| loader_name(&shell[..length]).is_none()));
        for file in ["/bin/sh", "/etc/passwd"] {
            let read = read(Path::new(file)).unwrap();
            assert!(read.libraries.is_empty() && read.program == std::fs::read(file).unwrap(), "{file}");
        }
    }

    #[test]
    fn only_libraries_are_taken_from_the_list() {
        let listed =
            "\tlinux-vdso.so.1 (0x1)\n\tlibc.so.6 => /a b/libc.so.6 (0x2)\n\t/lib64/ld.so.2 => /lib/ld.so.2 (0x3)\n";
        assert_eq!(Vec::from_iter(needed(listed)), [("libc.so.6", "/a b/libc.so.6")]);
    }
}
