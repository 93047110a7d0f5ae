//! Unpacks a submission, with the archives in it.

mod archive;
pub mod folder;
mod names;

use std::fs;
use std::path::{Path, PathBuf};

use labrun_lab::localized;
use walkdir::DirEntry;

use super::identity::{ENDINGS, strip_ignoring_case};
use archive::Format;
use folder::Budget;
pub use names::Names;

/// How deep archives can be nested.
const MAX_NESTED: usize = 4;

/// Why a submission cannot be unpacked.
#[derive(Debug, thiserror::Error)]
pub enum UnpackError {
    /// Its files are too large.
    #[error("{}", localized!("файлы занимают больше {} МиБ", "the files have more than {} MiB", folder::MAX_BYTES >> 20))]
    TooLarge,
    /// It has too many files.
    #[error("{}", localized!("файлов больше {}", "there are more than {} files", folder::MAX_FILES))]
    TooMany,
    /// It needs a password.
    #[error("{}", localized!("архив защищён паролем", "the archive needs a password"))]
    Encrypted,
    /// The program for this format is missing.
    #[error("{}", localized!("для архивов rar и 7z нужна программа bsdtar (пакет libarchive-tools)",
        "archives in rar and 7z need the program bsdtar (package libarchive-tools)"))]
    NoProgram,
    /// It cannot be read.
    #[error("{}", localized!("архив повреждён: {}", "the archive is damaged: {}", .0))]
    Damaged(String),
    /// A file of this machine cannot be read or written.
    #[error("{}: {source}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// Why not.
        source: std::io::Error,
    },
}

impl UnpackError {
    fn of_file(path: &Path, source: std::io::Error) -> Self {
        match source.kind() {
            // The content of an archive is read while a file is written.
            std::io::ErrorKind::InvalidData | std::io::ErrorKind::InvalidInput | std::io::ErrorKind::UnexpectedEof => {
                UnpackError::Damaged(source.to_string())
            }
            _ => UnpackError::File { path: path.to_owned(), source },
        }
    }

    /// Whether this machine is the cause, and not the submission.
    pub fn is_of_machine(&self) -> bool {
        matches!(self, UnpackError::File { .. } | UnpackError::NoProgram)
    }
}

/// Unpacks a file or copies a folder to `folder`. `name` is the file's name for files that are no archives. Archives
/// inside are unpacked beside themselves.
pub fn unpack(path: &Path, name: &str, folder: &Path, budget: &mut Budget) -> Result<Names, UnpackError> {
    let mut names = Names::Certain;
    if path.is_dir() {
        folder::copy(path, folder, budget)?;
    } else {
        match Format::of(path).map_err(|source| UnpackError::of_file(path, source))?.filter(|_| is_archive(name)) {
            Some(format) => names = archive::unpack(path, format, folder, budget)?,
            None => folder::copy_file(path, folder, name, budget)?,
        }
    }
    Ok(names.max(nested(folder, budget, 1)?))
}

/// Unpacks an archive with the submissions of a course, without the archives in it. Its size is not limited, because the
/// instructor downloaded it.
pub fn unpack_outer(path: &Path, folder: &Path) -> Result<Names, UnpackError> {
    let format = Format::of(path).map_err(|source| UnpackError::of_file(path, source))?;
    let format = format.ok_or_else(|| UnpackError::Damaged(localized!("это не архив", "it is not an archive")))?;
    archive::unpack(path, format, folder, &mut Budget::unlimited())
}

/// Unpacks the archives in a folder, and those in them.
fn nested(folder: &Path, budget: &mut Budget, depth: usize) -> Result<Names, UnpackError> {
    let mut names = Names::Certain;
    for path in files(folder) {
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let Some(stem) = ENDINGS.iter().find_map(|ending| strip_ignoring_case(&name, ending)) else { continue };
        let Ok(Some(format)) = Format::of(&path) else { continue };
        if depth >= MAX_NESTED {
            continue;
        }
        let mut target = path.with_file_name(if stem.is_empty() { "archive" } else { stem });
        while target.exists() {
            target.as_mut_os_string().push("-unpacked");
        }
        names = names.max(archive::unpack(&path, format, &target, budget)?);
        let _ = fs::remove_file(&path);
        names = names.max(nested(&target, budget, depth + 1)?);
    }
    Ok(names)
}

/// Whether a file has the name of an archive. Documents such as `.docx` have the same format.
pub fn is_archive(name: &str) -> bool {
    ENDINGS.iter().any(|ending| strip_ignoring_case(name, ending).is_some())
}

/// All files below a folder, sorted. There are no symbolic links in unpacked folders.
pub fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = folder::walk(folder).into_iter().flatten();
    let mut files: Vec<PathBuf> =
        entries.filter(|entry| entry.file_type().is_file()).map(DirEntry::into_path).collect();
    files.sort();
    files
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::io::Write;
    use std::os::unix::ffi::OsStrExt;

    use super::*;

    fn zip(files: &[(&str, &[u8])]) -> Vec<u8> {
        let mut archive = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
        for (path, content) in files {
            archive.start_file(*path, zip::write::SimpleFileOptions::default()).unwrap();
            archive.write_all(content).unwrap();
        }
        archive.finish().unwrap().into_inner()
    }

    fn unpacked(name: &str, content: &[u8]) -> Result<Vec<String>, UnpackError> {
        let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let path = from.path().join(name);
        fs::write(&path, content).unwrap();
        unpack(&path, name, to.path(), &mut Budget::default())?;
        let shown = |path: PathBuf| path.strip_prefix(to.path()).unwrap().display().to_string();
        Ok(files(to.path()).into_iter().map(shown).collect())
    }

    #[test]
    fn archives_in_archives_are_unpacked() {
        let inner = zip(&[("docker-compose.yml", b"services: {}")]);
        let mut tar = tar::Builder::new(Vec::new());
        let mut header = tar::Header::new_gnu();
        header.set_size(inner.len() as u64);
        header.set_mode(0o644);
        tar.append_data(&mut header, "x/lab.zip", inner.as_slice()).unwrap();
        let tar = tar.into_inner().unwrap();
        assert_eq!(unpacked("a.tar", &tar).unwrap(), ["x/lab/docker-compose.yml"]);
        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        packed.write_all(&tar).unwrap();
        let outer = zip(&[("lab.tar.gz", &packed.finish().unwrap()), ("report.docx", &zip(&[("a.xml", b"")]))]);
        assert_eq!(unpacked("a.zip", &outer).unwrap(), ["lab/x/lab/docker-compose.yml", "report.docx"]);
    }

    #[test]
    fn latin_names_of_a_zip_are_in_its_own_code_page() {
        let mut packed = zip(&[("lab/Andr?.txt", b"")]);
        while let Some(at) = packed.windows(5).position(|bytes| bytes == b"Andr?") {
            packed[at + 4] = 0x82;
        }
        assert_eq!(unpacked("a.zip", &packed).unwrap(), ["lab/André.txt"]);
    }

    #[test]
    fn the_code_page_of_names_is_guessed_from_all_of_them() {
        // By itself, the first name would be read as Windows-1252.
        let names = ["в.sql", "Работа/ответы.txt"];
        let stored = names.map(|name| encoding_rs::IBM866.encode(name).0);

        let mut tar = tar::Builder::new(Vec::new());
        for name in &stored {
            let mut header = tar::Header::new_gnu();
            header.set_size(0);
            header.set_mode(0o644);
            tar.append_data(&mut header, OsStr::from_bytes(name), &b""[..]).unwrap();
        }

        // The writer of zip accepts only UTF-8, so the bytes replace placeholders.
        let placeholders = ["?".repeat(stored[0].len()), "!".repeat(stored[1].len())];
        let mut packed = zip(&[(&placeholders[0], b""), (&placeholders[1], b"")]);
        for (placeholder, name) in placeholders.iter().zip(&stored) {
            while let Some(at) = packed.windows(name.len()).position(|bytes| bytes == placeholder.as_bytes()) {
                packed[at..at + name.len()].copy_from_slice(name);
            }
        }

        assert_eq!(unpacked("a.tar", &tar.into_inner().unwrap()).unwrap(), [names[1], names[0]]);
        assert_eq!(unpacked("a.zip", &packed).unwrap(), [names[1], names[0]]);
    }

    #[test]
    fn files_outside_the_folder_are_left_out() {
        assert_eq!(unpacked("a.zip", &zip(&[("../../evil", b"x"), ("a/b", b"y")])).unwrap(), ["a/b"]);
    }

    #[test]
    fn links_and_folders_that_no_project_needs_are_not_entered() {
        let dir = tempfile::tempdir().unwrap();
        let [from, to, outside] = ["from", "to", "outside"].map(|name| dir.path().join(name));
        for file in [from.join("a/own"), from.join(".git/config"), outside.join("secret")] {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        std::os::unix::fs::symlink(&outside, from.join("folder")).unwrap();
        std::os::unix::fs::symlink(outside.join("secret"), from.join("file")).unwrap();

        unpack(&from, "from", &to, &mut Budget::default()).unwrap();

        assert_eq!(files(&from), [from.join(".git/config"), from.join("a/own")]);
        assert_eq!(files(&to), [to.join("a/own")]);
    }

    #[test]
    fn a_damaged_archive_is_an_error_of_the_submission() {
        let whole = zip(&[("a", b"some text")]);
        let error = unpacked("a.zip", &whole[..whole.len() / 2]).unwrap_err();
        assert!(matches!(error, UnpackError::Damaged(_)) && !error.is_of_machine(), "{error}");
        assert_eq!(unpacked("notes.txt", b"PK\x03\x04").unwrap(), ["notes.txt"]);
    }
}
