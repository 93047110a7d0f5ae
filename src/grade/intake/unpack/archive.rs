//! Reads archives: zip and tar, and everything that `bsdtar` converts to tar.

use std::fs::File;
use std::io::{BufReader, Read, Seek, SeekFrom};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime};

use flate2::read::MultiGzDecoder;
use zip::result::ZipError;

use super::folder::{Budget, Entry, create_folder, write};
use super::{UnpackError, encoding};

/// The program that reads other formats (package libarchive-tools).
const CONVERTER: &str = "bsdtar";

/// The format of an archive, determined by its first bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Zip,
    Tar,
    Gzip,
    /// rar, 7z, xz, bzip2 or zstd.
    Other,
}

impl Format {
    /// The format of a file; `None` if it is no archive.
    pub fn of(path: &Path) -> std::io::Result<Option<Format>> {
        let mut start = Vec::new();
        File::open(path)?.take(512).read_to_end(&mut start)?;
        Ok(match start.as_slice() {
            start if start.starts_with(b"PK\x03\x04") || start.starts_with(b"PK\x05\x06") => Some(Format::Zip),
            [0x1f, 0x8b, ..] => Some(Format::Gzip),
            start if start.get(257..262) == Some(b"ustar") => Some(Format::Tar),
            start if OTHERS.iter().any(|known| start.starts_with(known)) => Some(Format::Other),
            _ => None,
        })
    }
}

/// The first bytes of rar, 7z, xz, bzip2 and zstd.
const OTHERS: [&[u8]; 5] = [b"Rar!\x1a\x07", b"7z\xbc\xaf\x27\x1c", b"\xfd7zXZ\0", b"BZh", b"\x28\xb5\x2f\xfd"];

/// Unpacks an archive to a folder.
pub fn unpack(path: &Path, format: Format, folder: &Path, budget: &mut Budget) -> Result<(), UnpackError> {
    let open = || File::open(path).map_err(|source| UnpackError::of_file(path, source));
    match format {
        Format::Zip => unzip(open()?, folder, budget),
        Format::Tar => untar(open()?, folder, budget),
        Format::Gzip => {
            let mut start = Vec::new();
            let read = MultiGzDecoder::new(open()?).take(512).read_to_end(&mut start);
            read.map_err(|error| UnpackError::Damaged(error.to_string()))?;
            let mut file = open()?;
            file.seek(SeekFrom::Start(0)).map_err(|source| UnpackError::of_file(path, source))?;
            let mut content = MultiGzDecoder::new(BufReader::new(file));
            if start.get(257..262) == Some(b"ustar") {
                return untar(content, folder, budget);
            }
            // A single compressed file.
            let name = path.file_stem().unwrap_or_default().to_string_lossy();
            write(folder, &Entry { path: &name, is_program: false, modified: None }, &mut content, budget)
        }
        Format::Other => convert(path, folder, budget),
    }
}

fn unzip(file: File, folder: &Path, budget: &mut Budget) -> Result<(), UnpackError> {
    let damaged = |error: ZipError| match error {
        ZipError::UnsupportedArchive(ZipError::PASSWORD_REQUIRED) => UnpackError::Encrypted,
        error => UnpackError::Damaged(error.to_string()),
    };
    let mut archive = zip::ZipArchive::new(BufReader::new(file)).map_err(damaged)?;
    for place in 0..archive.len() {
        let mut file = archive.by_index(place).map_err(damaged)?;
        let raw = file.name_raw();
        let name = encoding::name(raw, || file.name().map_or_else(|_| encoding::western(raw), String::from));
        if file.is_dir() {
            create_folder(folder, &name, budget)?;
        }
        if !file.is_file() {
            continue;
        }
        let is_program = file.unix_mode().is_some_and(|mode| mode & 0o111 != 0);
        let modified =
            file.last_modified().and_then(|at| {
                let at = jiff::civil::date(at.year().cast_signed(), at.month().cast_signed(), at.day().cast_signed())
                    .at(at.hour().cast_signed(), at.minute().cast_signed(), at.second().min(59).cast_signed(), 0);
                // zip stores local times without a zone. Within a submission, only their order matters.
                time(at.to_zoned_datetime(jiff::tz::TimeZone::UTC).ok()?.timestamp().as_second())
            });
        write(folder, &Entry { path: &name, is_program, modified }, &mut file, budget)?;
    }
    Ok(())
}

fn untar(content: impl Read, folder: &Path, budget: &mut Budget) -> Result<(), UnpackError> {
    let damaged = |error: std::io::Error| UnpackError::Damaged(error.to_string());
    let mut archive = tar::Archive::new(content);
    for entry in archive.entries().map_err(damaged)? {
        let mut entry = entry.map_err(damaged)?;
        let bytes = entry.path_bytes().into_owned();
        let name = encoding::name(&bytes, || encoding::western(&bytes));
        if entry.header().entry_type().is_dir() {
            create_folder(folder, &name, budget)?;
        }
        if !entry.header().entry_type().is_file() {
            continue;
        }
        let is_program = entry.header().mode().is_ok_and(|mode| mode & 0o111 != 0);
        let modified = entry.header().mtime().ok().and_then(|seconds| time(i64::try_from(seconds).ok()?));
        write(folder, &Entry { path: &name, is_program, modified }, &mut entry, budget)?;
    }
    Ok(())
}

fn time(seconds: i64) -> Option<SystemTime> {
    SystemTime::UNIX_EPOCH.checked_add(Duration::from_secs(u64::try_from(seconds).ok()?))
}

/// Has the archive converted to tar, so that the same limits apply.
fn convert(path: &Path, folder: &Path, budget: &mut Budget) -> Result<(), UnpackError> {
    let mut source = std::ffi::OsString::from("@");
    source.push(std::path::absolute(path).unwrap_or_else(|_| path.to_owned()));
    let mut command = Command::new(CONVERTER);
    command.args(["-cf", "-"]).arg(source).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn().map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => UnpackError::NoProgram,
        _ => UnpackError::Damaged(format!("{CONVERTER}: {error}")),
    })?;
    let unpacked = match child.stdout.take() {
        Some(content) => untar(BufReader::new(content), folder, budget),
        None => Ok(()),
    };
    // It waits forever if nobody reads its output.
    let _ = child.kill();
    let _ = child.wait();
    unpacked
}
