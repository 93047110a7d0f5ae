//! Reads the relevant files in a project's folder, with limits: no files outside the folder, no large files, and no
//! deep folders.

pub(crate) mod contents;
mod ignored;
mod relevance;
mod search;
mod spelling;

use std::io::{self, Read as _};
use std::path::Path;
use std::sync::Arc;
use std::{fmt, fs};

use super::folder::{Folder, TEMPLATES, is_env_file};
use super::haproxy;
use crate::lab::diagnostic::{Code, Diagnostic, File};
use crate::lab::locale::{Text, lang};
use crate::lab::text;
use crate::lab::yaml::MAX_BYTES;
pub use ignored::GitRules;
use search::Found;
pub use spelling::Respelled;

/// A folder with this file has labrun's copies of the project. They stay if labrun is killed, and are no part of the project.
pub const COPIES_MARK: &str = ".labrun-copies";

/// The files of a project's folder.
#[derive(Debug, Clone, Default)]
pub struct Read {
    /// The files that were read, by path.
    pub files: Vec<Arc<File>>,
    /// The files that were not read.
    pub unread: Vec<Unread>,
    /// The other contents of the folder.
    pub folder: Folder,
    /// The compose files that the user selected; empty for those that Compose finds itself.
    pub compose_files: Vec<String>,
    /// The paths that only Windows and macOS find as they are written. `files` has the resolved ones.
    pub respelled: Vec<Respelled>,
}

/// A file or folder that was not read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unread {
    /// Its path in the project.
    pub path: String,
    /// The reason, which continues a sentence that starts with the path.
    pub why: Text,
    /// The error code; `None` if the file may not belong to the project.
    code: Option<Code>,
    /// Whether a finding already says why.
    pub is_reported: bool,
}

impl Unread {
    fn broken(path: String, error: &io::Error) -> Self {
        let why = text!("не удалось прочитать: {error}", "cannot be read: {error}");
        Self { path, why, code: Some(Code::Unreadable), is_reported: false }
    }

    /// A file that was left out on purpose.
    pub fn skipped(path: String, why: Text) -> Self {
        Self { path, why, code: None, is_reported: false }
    }

    /// A file that was read, but cannot be used. A finding says why.
    pub(crate) fn reported(path: String, why: Text) -> Self {
        Self { is_reported: true, ..Self::skipped(path, why) }
    }

    /// A file that no service uses, although others of its kind are in use.
    pub fn unused(path: String) -> Self {
        let why = text!(
            "не проверен, потому что его не использует ни один сервис",
            "was not checked, because no service uses it"
        );
        Self::skipped(path, why)
    }

    /// Makes it a note instead of an error.
    pub(crate) fn make_note(&mut self) {
        self.code = None;
    }

    /// The finding, if this is an error.
    pub fn finding(&self) -> Option<Diagnostic> {
        let finding = Diagnostic::error(self.code?, Text::of(self));
        Some(match self.code {
            Some(Code::TooLarge) => finding.advice(text!(
                "файл настроек занимает несколько КиБ; проверьте, тот ли это файл",
                "a configuration file has a few KiB; check that this is the right file"
            )),
            _ => finding.advice(text!(
                "проверьте права доступа и сохраните файл как текст в UTF-8",
                "check its permissions, and save it as UTF-8 text"
            )),
        })
    }
}

impl fmt::Display for Unread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.path, self.why.get(lang()))
    }
}

/// Reads the files of a folder.
pub fn read(dir: &Path) -> Result<Read, Diagnostic> {
    read_selected(dir, &[])
}

/// Reads the files of a folder for these compose files in it. The search starts beside the first one.
pub fn read_selected(dir: &Path, compose_files: &[String]) -> Result<Read, Diagnostic> {
    let unreadable = |error| {
        let message = text!("не удалось прочитать {}: {error}", "{} cannot be read: {error}", dir.display());
        Diagnostic::error(Code::Unreadable, message)
    };
    let root = fs::canonicalize(dir).map_err(unreadable)?;
    if !root.is_dir() {
        let message = text!("{} — не папка", "{} is not a folder", dir.display());
        return Err(Diagnostic::error(Code::Unreadable, message).advice(text!(
            "укажите папку, в которой лежит файл compose",
            "use the folder that contains the compose file"
        )));
    }
    let Found { mut paths, unread, mut folder } = search::find(&root, compose_files).map_err(unreadable)?;
    folder.location = root.display().to_string();
    paths.sort();
    let mut read = Read { unread, folder, compose_files: compose_files.to_vec(), ..Read::default() };
    for path in paths {
        let name = name(&root, &path);
        // Follow symbolic links only inside the folder.
        match fs::canonicalize(&path) {
            Ok(real) if real.starts_with(&root) => {}
            Ok(_) => {
                let why = text!(
                    "не прочитан: это ссылка на файл вне проекта",
                    "was not read: it is a link to a file outside the project"
                );
                read.unread.push(Unread::skipped(name, why));
                continue;
            }
            Err(error) => {
                let why = text!("не удалось прочитать: {error}", "cannot be read: {error}");
                read.unread.push(Unread::skipped(name, why));
                continue;
            }
        }
        match text(&path, Reader::of(&name)) {
            // Files of other programs, and files with secrets, can have this name, too.
            Ok(Some(text)) if name.ends_with("patroni.conf") && !crate::member::is_one(&text) => {}
            Ok(Some(text)) => {
                read.files.push(Arc::new(File::new(name, text)));
            }
            Ok(None) => {
                let size = MAX_BYTES / 1024;
                let why = text!("больше {size} КиБ", "is larger than {size} KiB");
                read.unread.push(Unread { path: name, why, code: Some(Code::TooLarge), is_reported: false });
            }
            Err(error) => read.unread.push(Unread::broken(name, &error)),
        }
    }
    spelling::resolve(&root, &mut read);
    Ok(read)
}

/// A path relative to the project, for messages.
fn name(root: &Path, path: &Path) -> String {
    path.strip_prefix(root).unwrap_or(path).display().to_string()
}

/// Whether a file can show how an image is built or a container starts.
fn is_script(name: &str) -> bool {
    name.ends_with(".sh")
        || name.ends_with("entrypoint")
        || [".gitignore", ".gitmodules"].contains(&name)
        || is_env_file(name)
        || name.rsplit_once('.').is_some_and(|(stem, end)| {
            TEMPLATES.contains(&end) && ["patroni", "haproxy"].iter().any(|name| stem.to_lowercase().contains(name))
        })
}

/// A name without the ending that marks the result of a template, as in `haproxy.cfg.rendered`.
pub(crate) fn unmarked(name: &str) -> &str {
    [".rendered", ".generated"].iter().find_map(|end| name.strip_suffix(end)).unwrap_or(name)
}

/// Whether a file is YAML, by its name.
pub fn is_yaml(name: &str) -> bool {
    [".yml", ".yaml"].iter().any(|end| unmarked(name).ends_with(end))
        || (name.ends_with("patroni.conf") && !name.contains("supervisor"))
}

/// Whether a file can be a configuration file, by its name.
pub(crate) fn is_configuration(name: &str) -> bool {
    let name = name.to_lowercase();
    is_yaml(&name)
        || name.ends_with(".env")
        || haproxy::is_name(&name)
        || name.starts_with("dockerfile")
        || name.ends_with("dockerfile")
        || name == "containerfile"
}

/// The program that reads a file. Each accepts other encodings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Reader {
    Haproxy,
    /// Compose and Patroni read YAML.
    Yaml,
    /// Docker reads Dockerfiles, Compose reads files with variables.
    Docker,
}

impl Reader {
    fn of(name: &str) -> Self {
        match name.to_lowercase() {
            name if haproxy::is_name(&name) => Reader::Haproxy,
            name if is_yaml(&name) => Reader::Yaml,
            _ => Reader::Docker,
        }
    }
}

/// The text, or `None` if it is too long. Only regular files are read.
fn text(path: &Path, reader: Reader) -> std::io::Result<Option<String>> {
    let found = fs::metadata(path)?;
    if !found.is_file() {
        return Err(std::io::Error::other("it is not a regular file"));
    }
    if found.len() > MAX_BYTES {
        return Ok(None);
    }
    let mut bytes = Vec::new();
    fs::File::open(path)?.take(MAX_BYTES + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > MAX_BYTES {
        return Ok(None);
    }
    decoded(bytes, reader).map(Some)
}

/// Decodes a file as the program does that reads it. An error names the cause.
fn decoded(bytes: Vec<u8>, reader: Reader) -> io::Result<String> {
    let invalid = |why: Text| io::Error::new(io::ErrorKind::InvalidData, WrongEncoding(why));
    if bytes.starts_with(&[0xff, 0xfe]) || bytes.starts_with(&[0xfe, 0xff]) || bytes.contains(&0) {
        return Err(invalid(text!(
            "он в кодировке UTF-16 (Windows называет её «Юникод»); сохраните его в UTF-8",
            "it is UTF-16 (Windows calls it \"Unicode\"); save it as UTF-8"
        )));
    }
    let text = match String::from_utf8(bytes) {
        Ok(text) => text,
        Err(error) if reader == Reader::Yaml => {
            let line =
                1 + error.as_bytes()[..error.utf8_error().valid_up_to()].iter().filter(|byte| **byte == b'\n').count();
            return Err(invalid(text!(
                "строка {line} не в UTF-8, возможно, в Windows-1251; сохраните файл в UTF-8",
                "line {line} is not UTF-8, but perhaps Windows-1251; save the file as UTF-8"
            )));
        }
        // The others accept comments in any encoding.
        Err(error) => String::from_utf8_lossy(error.as_bytes()).into_owned(),
    };
    // HAProxy rejects a byte order mark, so it stays for the rule about that. The others ignore it.
    let text = match text.strip_prefix('\u{feff}') {
        Some(rest) if reader != Reader::Haproxy => rest.to_owned(),
        _ => text,
    };
    let has_old_ends = text.trim_end().contains('\r') && !text.contains('\n');
    match reader {
        // In YAML, CR ends a line.
        Reader::Yaml if text.contains('\r') => Ok(with_line_feeds(&text)),
        Reader::Haproxy | Reader::Docker if has_old_ends => Err(invalid(text!(
            "его строки заканчиваются только символом CR, поэтому он читается как одна строка; сохраните его с переводами \
             строк LF",
            "its lines end with CR only, so it is read as a single line; save it with LF line breaks"
        ))),
        _ => Ok(text),
    }
}

/// The text with LF instead of each CR that is not before one. All locations stay the same.
fn with_line_feeds(text: &str) -> String {
    let next = text.chars().skip(1).chain(['\n']);
    text.chars().zip(next).map(|(c, next)| if c == '\r' && next != '\n' { '\n' } else { c }).collect()
}

/// Why a file cannot be decoded.
#[derive(Debug)]
struct WrongEncoding(Text);

impl fmt::Display for WrongEncoding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.get(lang()))
    }
}

impl std::error::Error for WrongEncoding {}

#[cfg(test)]
mod tests {
    use super::search::MAX_FILES;
    use super::*;

    #[test]
    fn only_relevant_files_in_the_folder_are_read() {
        let outside = tempfile::tempdir().unwrap();
        fs::write(outside.path().join("secret.yml"), "a: 1").unwrap();
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("conf")).unwrap();
        fs::create_dir(dir.path().join(".git")).unwrap();
        for name in ["docker-compose.yml", "Dockerfile", "conf/haproxy.cfg", "notes.txt", "patroni.conf", ".git/x.yml"]
        {
            fs::write(dir.path().join(name), "x").unwrap();
        }
        fs::create_dir_all(dir.path().join("output/check")).unwrap();
        for name in [COPIES_MARK, "docker-compose.yml"] {
            fs::write(dir.path().join("output/check").join(name), "x").unwrap();
        }
        fs::write(dir.path().join("huge.yml"), "я".repeat(1 << 20)).unwrap();
        fs::write(dir.path().join("binary.yml"), [0xff, 0xfe]).unwrap();
        std::os::unix::fs::symlink(outside.path().join("secret.yml"), dir.path().join("link.yml")).unwrap();
        std::os::unix::fs::symlink("gone.yml", dir.path().join("dangling.yml")).unwrap();
        let read_all = read(dir.path()).unwrap();
        let names: Vec<_> = read_all.files.iter().map(|file| file.name.as_str()).collect();
        assert_eq!(names, ["Dockerfile", "conf/haproxy.cfg", "docker-compose.yml"]);
        let unread = read_all.unread.iter().map(|one| (one.path.as_str(), one.finding().map(|finding| finding.code)));
        assert_eq!(
            unread.collect::<Vec<_>>(),
            [
                ("binary.yml", Some(Code::Unreadable)),
                ("dangling.yml", None),
                ("huge.yml", Some(Code::TooLarge)),
                ("link.yml", None),
            ]
        );
        assert_eq!(read_all.unread[3].to_string(), "link.yml was not read: it is a link to a file outside the project");
        assert_eq!(read(&dir.path().join("nothing")).unwrap_err().code, Code::Unreadable);
        assert_eq!(read(&dir.path().join("Dockerfile")).unwrap_err().code, Code::Unreadable);
    }

    #[test]
    fn files_are_decoded_like_the_programs_do_that_read_them() {
        use Reader::{Docker, Haproxy, Yaml};
        let decode = |bytes: &[u8], reader| decoded(bytes.to_vec(), reader);
        assert_eq!(decode(b"\xef\xbb\xbfscope: a", Yaml).unwrap(), "scope: a");
        assert_eq!(decode(b"\xef\xbb\xbfA=1", Docker).unwrap(), "A=1");
        assert_eq!(decode(b"\xef\xbb\xbfglobal", Haproxy).unwrap(), "\u{feff}global");
        // A comment in Windows-1251.
        for reader in [Haproxy, Docker] {
            assert_eq!(decode(b"# \xef\xf0\n", reader).unwrap(), "# \u{fffd}\u{fffd}\n");
        }
        let error = decode(b"a: 1\n# \xef\xf0\n", Yaml).unwrap_err().to_string();
        assert!(error.starts_with("line 2 is not UTF-8"), "{error}");
        for reader in [Haproxy, Docker, Yaml] {
            for text in [b"\xff\xfea\0", b"\xfe\xff\0a", b"a\0b\0"] {
                assert!(decode(text, reader).unwrap_err().to_string().contains("UTF-16"));
            }
        }
        assert_eq!(decode(b"a: 1\rb: 2\r\nc: 3\r", Yaml).unwrap(), "a: 1\nb: 2\r\nc: 3\r");
        for reader in [Haproxy, Docker] {
            assert!(decode(b"FROM a\rRUN b\r", reader).unwrap_err().to_string().contains("CR only"));
            assert_eq!(decode(b"FROM a\r\nRUN b\r\n", reader).unwrap(), "FROM a\r\nRUN b\r\n");
        }
    }

    #[test]
    fn files_beyond_the_limit_are_reported() {
        let dir = tempfile::tempdir().unwrap();
        for number in 0..MAX_FILES + 3 {
            fs::write(dir.path().join(format!("{number:04}.yml")), "x").unwrap();
        }
        let read = read(dir.path()).unwrap();
        assert_eq!(read.files.len(), MAX_FILES);
        assert_eq!(read.unread.iter().map(|one| one.path.as_str()).collect::<Vec<_>>(), ["0500.yml"]);
    }
}
