//! Reads archives: zip and tar, and everything that `bsdtar` converts to tar.

use std::fs::File;
use std::io::{BufReader, Read};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, SystemTime};

use encoding_rs::{Encoding, UTF_8};
use flate2::read::MultiGzDecoder;
use zip::result::ZipError;

use super::folder::{Budget, Entry, MAX_BYTES, MAX_FILES, create_folder, write};
use super::{Names, UnpackError, names};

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
pub fn unpack(path: &Path, format: Format, folder: &Path, budget: &mut Budget) -> Result<Names, UnpackError> {
    let open = || File::open(path).map_err(|source| UnpackError::of_file(path, source));
    match format {
        Format::Zip => unzip(open()?, folder, budget),
        Format::Tar => untar(open, folder, budget),
        Format::Gzip => {
            let decompressed = || open().map(|file| MultiGzDecoder::new(BufReader::new(file)));
            let mut start = Vec::new();
            let read = decompressed()?.take(512).read_to_end(&mut start);
            read.map_err(|error| UnpackError::Damaged(error.to_string()))?;
            if start.get(257..262) == Some(b"ustar") {
                return untar(decompressed, folder, budget);
            }
            // A single compressed file.
            let name = path.file_stem().unwrap_or_default().to_string_lossy();
            write(folder, &Entry { path: &name, is_program: false, modified: None }, &mut decompressed()?, budget)?;
            Ok(Names::Certain)
        }
        Format::Other => untar(|| Converter::start(path).map(BufReader::new), folder, budget),
    }
}

fn unzip(file: File, folder: &Path, budget: &mut Budget) -> Result<Names, UnpackError> {
    let damaged = |error: ZipError| match error {
        ZipError::UnsupportedArchive(ZipError::PASSWORD_REQUIRED) => UnpackError::Encrypted,
        error => UnpackError::Damaged(error.to_string()),
    };
    let mut archive = zip::ZipArchive::new(BufReader::new(file)).map_err(damaged)?;
    let encoding = names::guess_encoding(archive.file_names_raw());
    let is_latin = [encoding_rs::WINDOWS_1252, encoding_rs::WINDOWS_1250].contains(&encoding);
    for place in 0..archive.len() {
        let mut file = archive.by_index(place).map_err(damaged)?;
        let name = match file.name() {
            // The Latin names of a zip are in the format's own code page 437, which encoding_rs lacks.
            Ok(name) if is_latin && str::from_utf8(file.name_raw()).is_err() => String::from(name),
            _ => names::decoded(file.name_raw(), || encoding),
        };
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
    Ok(if encoding == UTF_8 { Names::Certain } else { Names::Guessed })
}

/// `open` gives the tar from its start.
fn untar<R: Read>(
    open: impl Fn() -> Result<R, UnpackError>,
    folder: &Path,
    budget: &mut Budget,
) -> Result<Names, UnpackError> {
    let damaged = |error: std::io::Error| UnpackError::Damaged(error.to_string());
    let mut archive = tar::Archive::new(open()?);
    let mut encoding = None;
    for entry in archive.entries().map_err(damaged)? {
        let mut entry = entry.map_err(damaged)?;
        let bytes = entry.path_bytes().into_owned();
        let name = names::decoded(&bytes, || encoding.get_or_insert_with(|| encoding_of_tar(open().ok(), &bytes)));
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
    Ok(if encoding.is_none() { Names::Certain } else { Names::Guessed })
}

/// The encoding of a tar in which `name` is not UTF-8. A tar has no list of its names, so it is read a second time, but no
/// further than a submission can be unpacked.
fn encoding_of_tar(content: Option<impl Read>, name: &[u8]) -> &'static Encoding {
    let mut all = vec![name.to_vec()];
    if let Some(content) = content {
        let mut archive = tar::Archive::new(content.take(MAX_BYTES));
        let entries = archive.entries().into_iter().flatten().map_while(Result::ok).take(MAX_FILES);
        all.extend(entries.map(|entry| entry.path_bytes().into_owned()).filter(|other| other != name));
    }
    names::guess_encoding(all.iter().map(Vec::as_slice))
}

fn time(seconds: i64) -> Option<SystemTime> {
    SystemTime::UNIX_EPOCH.checked_add(Duration::from_secs(u64::try_from(seconds).ok()?))
}

/// The program that converts an archive to tar, so that the same limits apply. Reading gives its output.
struct Converter(Child);

impl Converter {
    fn start(path: &Path) -> Result<Converter, UnpackError> {
        let mut source = std::ffi::OsString::from("@");
        source.push(std::path::absolute(path).unwrap_or_else(|_| path.to_owned()));
        let mut command = Command::new(CONVERTER);
        command.args(["-cf", "-"]).arg(source).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
        command.spawn().map(Converter).map_err(|error| match error.kind() {
            std::io::ErrorKind::NotFound => UnpackError::NoProgram,
            _ => UnpackError::Damaged(format!("{CONVERTER}: {error}")),
        })
    }
}

impl Read for Converter {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        self.0.stdout.as_mut().map_or(Ok(0), |output| output.read(buffer))
    }
}

impl Drop for Converter {
    fn drop(&mut self) {
        // It waits forever if nobody reads its output.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
