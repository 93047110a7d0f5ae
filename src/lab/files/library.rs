//! Finds a lab's files: first in its own folder, then among the built-in files (`labs/`, `checks/`, `templates/`,
//! `docs/errors/`).
//!
//! A lab is untrusted: its paths must be inside its folder, even after following symbolic links, and the size of files
//! is limited.

use std::fs;
use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};
use std::sync::{Arc, OnceLock};

pub use labrun_expr::infer::BUILTIN_TEMPLATE;
use labrun_locale::encoding::decode;
use walkdir::{DirEntry, WalkDir};

use super::source_files::{self, is_hidden};
use crate::diagnostic::{Code, Diagnostic, File, listed, nearest};
use crate::text;
use crate::yaml::MAX_BYTES;

/// The built-in files with their paths from the project's root, sorted by path.
static FILES: OnceLock<&[(&str, &str)]> = OnceLock::new();
/// The prefix of built-in files in messages.
pub(crate) const BUILTIN: &str = "builtin:";
/// The lab's own file in its folder.
pub const LAB_FILE: &str = "lab.yaml";

/// Sets the built-in files. The program does that first.
pub fn install(files: &'static [(&'static str, &'static str)]) {
    FILES.get_or_init(|| files);
}

/// Tests install no files, and read them from the sources.
fn files() -> &'static [(&'static str, &'static str)] {
    let read = |name: String| {
        let text = fs::read_to_string(source_files::root().join(&name)).ok()?;
        Some((&*name.leak(), &*text.leak()))
    };
    FILES.get_or_init(|| Vec::from_iter(source_files::names().into_iter().flatten().filter_map(read)).leak())
}

/// The text of a built-in file, by its path from the project's root (`checks/failover.yaml`).
pub fn builtin(path: &str) -> Option<&'static str> {
    files().binary_search_by_key(&path, |(name, _)| name).ok().map(|at| files()[at].1)
}

/// The built-in files below a folder (`templates/report/`), with their paths from the project's root.
pub fn builtin_files(folder: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    files().iter().copied().filter(move |(name, _)| name.starts_with(folder))
}

/// The names of the included labs.
pub fn builtin_labs() -> impl Iterator<Item = &'static str> {
    builtin_files("labs/").filter_map(|(name, _)| name.strip_prefix("labs/")?.strip_suffix("/lab.yaml"))
}

/// The files that a lab can use.
#[derive(Debug, Clone)]
pub struct Library {
    home: Home,
}

#[derive(Debug, Clone)]
enum Home {
    /// A folder of this machine.
    Folder(PathBuf),
    /// The folder of an included lab, `labs/NAME/`.
    Builtin(String),
}

/// A lab file that was found.
pub struct Found {
    /// Its text, and the name to show.
    pub file: Arc<File>,
    /// The other files in its folder.
    pub library: Library,
}

/// A file that can have any encoding.
pub(crate) struct DecodedFile {
    pub file: Arc<File>,
    /// Names the encoding, if that is a guess.
    pub warning: Option<Diagnostic>,
}

/// Finds a lab: a file, a folder that contains a `lab.yaml`, `builtin:NAME`, or the name of an included lab.
pub fn find(source: &str) -> Result<Found, Diagnostic> {
    let path = Path::new(source);
    if let Some(name) = source.strip_prefix(BUILTIN) {
        return find_builtin(name).ok_or_else(|| no_such_lab(source, name));
    }
    if path.is_dir() && (path.join(LAB_FILE).exists() || builtin(&format!("labs/{source}/{LAB_FILE}")).is_none()) {
        return find_file(&path.join(LAB_FILE));
    }
    match path.exists() {
        true => find_file(path),
        false => find_builtin(source).filter(|_| !source.contains('/')).ok_or_else(|| no_such_lab(source, source)),
    }
}

fn find_file(path: &Path) -> Result<Found, Diagnostic> {
    let shown = path.display().to_string();
    let text = read_bounded(path, &shown)?;
    let library = in_folder(path.parent().unwrap_or(Path::new("")));
    Ok(Found { file: Arc::new(File::new(shown, text)), library })
}

/// The files in a folder that does not need to contain a lab.
pub fn in_folder(folder: &Path) -> Library {
    let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    Library { home: Home::Folder(folder.to_owned()) }
}

fn find_builtin(name: &str) -> Option<Found> {
    let source = format!("{BUILTIN}{name}");
    let (name, file) = name.strip_prefix("labs/").and_then(|path| path.split_once('/')).unwrap_or((name, LAB_FILE));
    let file = File::new(source, builtin(&format!("labs/{name}/{file}"))?);
    Some(Found { file: Arc::new(file), library: Library { home: Home::Builtin(format!("labs/{name}/")) } })
}

fn no_such_lab(source: &str, name: &str) -> Diagnostic {
    let labs: Vec<_> = builtin_labs().collect();
    let near = nearest(name, labs.iter().copied())
        .map(|near| text!("возможно, имелось в виду `{near}`; ", "did you mean `{near}`? "));
    Diagnostic::error(Code::NoSuchLab, text!("лабораторной `{source}` нет", "there is no lab `{source}`")).advice(
        text!(
            "{}укажите файл лабораторной, папку с файлом `{LAB_FILE}` или встроенную лабораторную: {}",
            "{}use a lab file, a folder that contains a `{LAB_FILE}`, or an included lab: {}",
            near.clone().unwrap_or_default(),
            listed(labs.clone())
        ),
    )
}

impl Library {
    /// Only the built-in files.
    pub(crate) fn builtin() -> Library {
        Library { home: Home::Builtin("labs/none/".to_owned()) }
    }

    /// The file at `path` (such as `checks/mine.yaml`): the lab's own, or the built-in one.
    pub fn file(&self, path: &str) -> Result<Option<Arc<File>>, Diagnostic> {
        let own = match &self.home {
            Home::Folder(folder) => read_within(folder, path, read_bounded)?,
            Home::Builtin(prefix) => builtin(&format!("{prefix}{path}")).map(str::to_owned),
        };
        Ok(match own {
            Some(text) => Some(Arc::new(File::new(self.shown(path), text))),
            None => builtin(path).map(|text| Arc::new(File::new(format!("{BUILTIN}{path}"), text))),
        })
    }

    /// One of the lab's own files that a student may have saved in any encoding.
    pub(crate) fn file_in_any_encoding(&self, path: &str) -> Result<Option<DecodedFile>, Diagnostic> {
        let Home::Folder(folder) = &self.home else {
            return Ok(self.file(path)?.map(|file| DecodedFile { file, warning: None }));
        };
        let Some(bytes) = read_within(folder, path, read_bytes)? else { return Ok(None) };

        let decoded = decode(&bytes);
        let warning = decoded.notice(path).map(|notice| Diagnostic::warning(Code::NotUnicode, notice));
        Ok(Some(DecodedFile { file: Arc::new(File::new(self.shown(path), decoded.text)), warning }))
    }

    /// The real path of a folder in the lab's own one. An included lab has none.
    pub fn folder(&self, path: &str) -> Result<Option<PathBuf>, Diagnostic> {
        let Home::Folder(home) = &self.home else { return Ok(None) };
        Ok(read_within(home, path, |real, _| Ok(real.to_owned()))?.filter(|real| real.is_dir()))
    }

    /// The real path of one of the lab's own files, if that is on disk and within the lab's folder.
    pub(crate) fn real_path(&self, path: &str) -> Option<PathBuf> {
        let Home::Folder(home) = &self.home else { return None };
        read_within(home, path, |real, _| Ok(real.to_owned())).ok()?
    }

    /// Whether there is another lab with this name: an included one, or a folder with a `lab.yaml` beside this lab's folder.
    pub fn knows_lab(&self, name: &str) -> bool {
        let beside = || match &self.home {
            Home::Folder(folder) if Path::new(name).components().all(|part| matches!(part, Component::Normal(_))) => {
                folder.join("..").join(name).join(LAB_FILE).is_file()
            }
            _ => false,
        };
        builtin_labs().any(|lab| lab == name) || beside()
    }

    /// The sorted names of all files `folder/NAME` + `ending` that [`Library::file`] finds.
    pub fn names(&self, folder: &str, ending: &str) -> Result<Vec<String>, Diagnostic> {
        let prefix = format!("{folder}/");
        let mut names = self.own_names(folder, ending)?;
        names.extend(builtin_files(&prefix).filter_map(|(name, _)| plain_name(&name[prefix.len()..], ending)));
        names.sort();
        names.dedup();
        Ok(names)
    }

    /// The sorted names of the lab's own files `folder/NAME` + `ending`.
    pub fn own_names(&self, folder: &str, ending: &str) -> Result<Vec<String>, Diagnostic> {
        let mut names: Vec<String> = match &self.home {
            Home::Folder(home) => {
                let folder = home.join(folder);
                let files = file_names(&folder).map_err(|error| unreadable(&folder.display().to_string(), &error))?;
                files.iter().filter_map(|name| plain_name(name, ending)).collect()
            }
            Home::Builtin(prefix) => {
                let prefix = format!("{prefix}{folder}/");
                builtin_files(&prefix).filter_map(|(name, _)| plain_name(&name[prefix.len()..], ending)).collect()
            }
        };
        names.sort();
        Ok(names)
    }

    /// The sorted paths of the lab's own files below `folder`, from that folder; at most `limit`. Hidden files are left out.
    pub fn files_below(&self, folder: &str, limit: usize) -> Result<Vec<String>, Diagnostic> {
        let prefix = format!("{folder}/");
        let home = match &self.home {
            Home::Folder(home) => home,
            Home::Builtin(lab) => {
                let prefix = format!("{lab}{prefix}");
                return Ok(builtin_files(&prefix)
                    .map(|(name, _)| name[prefix.len()..].to_owned())
                    .take(limit)
                    .collect());
            }
        };
        if read_within(home, folder, |path, _| Ok(path.is_dir()))? != Some(true) {
            return Ok(Vec::new());
        }

        let root = home.join(folder);
        let mut files = Vec::new();
        for entry in WalkDir::new(&root).min_depth(1).into_iter().filter_entry(|entry| !is_hidden(entry)) {
            let entry = entry.map_err(|error| {
                let shown = error.path().unwrap_or(&root).display().to_string();
                unreadable(&shown, &cause(error))
            })?;
            // A link to a folder is not followed. It counts as a file, which cannot be read.
            if !entry.file_type().is_dir() {
                files.push(path_below(&root, &entry).to_string_lossy().into_owned());
            }
            if files.len() >= limit {
                break;
            }
        }
        files.sort();
        files.truncate(limit);
        Ok(files)
    }

    /// Copies the lab's own files to `dir`, except the lab file and the mutants.
    pub fn copy_into(&self, dir: &Path) -> io::Result<()> {
        match &self.home {
            Home::Folder(home) => copy_folder(home, dir),
            Home::Builtin(prefix) => {
                let files = builtin_files(prefix).filter_map(|(name, text)| Some((name.strip_prefix(prefix)?, text)));
                for (path, text) in files.filter(|(path, _)| *path != LAB_FILE && !path.starts_with("broken/")) {
                    let target = dir.join(path);
                    target.parent().map_or(Ok(()), fs::create_dir_all)?;
                    fs::write(target, text)?;
                }
                Ok(())
            }
        }
    }

    fn shown(&self, path: &str) -> String {
        match &self.home {
            Home::Folder(folder) => folder.join(path).display().to_string(),
            Home::Builtin(prefix) => format!("{BUILTIN}{prefix}{path}"),
        }
    }
}

/// Copies regular files and folders. Symbolic links and hidden files are left out, and at the top level also mutants
/// and deployments.
fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in WalkDir::new(from).min_depth(1).into_iter().filter_entry(is_copied) {
        let entry = entry.map_err(cause)?;
        let target = to.join(path_below(from, &entry));
        if entry.file_type().is_dir() {
            fs::create_dir_all(target)?;
        } else if entry.file_type().is_file() {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}

fn is_copied(entry: &DirEntry) -> bool {
    let is_mutants_or_output = entry.depth() == 1 && matches!(entry.file_name().to_str(), Some("broken" | "output"));
    !is_hidden(entry) && !is_mutants_or_output
}

fn path_below<'e>(root: &Path, entry: &'e DirEntry) -> &'e Path {
    entry.path().strip_prefix(root).unwrap_or(entry.path())
}

/// The error without its path, which the messages have already. No link is followed, so there are no loops.
fn cause(error: walkdir::Error) -> io::Error {
    error.into_io_error().unwrap_or_else(|| io::ErrorKind::Other.into())
}

/// The names in a folder; empty if the folder does not exist.
fn file_names(folder: &Path) -> io::Result<Vec<String>> {
    match fs::read_dir(folder) {
        Ok(entries) => entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect(),
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound) => Ok(Vec::new()),
        Err(error) => Err(error),
    }
}

/// A file's name without the extension, if it is directly in the folder.
fn plain_name(name: &str, ending: &str) -> Option<String> {
    name.strip_suffix(ending).filter(|name| !name.contains('/')).map(str::to_owned)
}

/// The text of `folder/path`, or `None` if there is no such file.
fn read_within<T>(
    folder: &Path,
    path: &str,
    read: fn(&Path, &str) -> Result<T, Diagnostic>,
) -> Result<Option<T>, Diagnostic> {
    let relative = Path::new(path);
    if !relative.components().all(|part| matches!(part, Component::Normal(_))) {
        return Err(outside(path, folder));
    }
    let full = folder.join(relative);
    let real = match full.canonicalize() {
        Ok(real) => real,
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => {
            return Ok(None);
        }
        Err(error) => return Err(unreadable(&full.display().to_string(), &error)),
    };
    let home = folder.canonicalize().map_err(|error| unreadable(&folder.display().to_string(), &error))?;
    if !real.starts_with(&home) {
        return Err(outside(path, folder));
    }
    read(&real, &full.display().to_string()).map(Some)
}

/// Reads the text of a regular file, up to the size limit.
fn read_bounded(path: &Path, shown: &str) -> Result<String, Diagnostic> {
    String::from_utf8(read_bytes(path, shown)?).map_err(|error| not_utf8(shown, error))
}

fn read_bytes(path: &Path, shown: &str) -> Result<Vec<u8>, Diagnostic> {
    let too_large = || {
        Diagnostic::error(
            Code::TooLarge,
            text!("{shown} больше {} КиБ", "{shown} is larger than {} KiB", MAX_BYTES / 1024),
        )
        .advice(text!("проверьте, тот ли это файл", "check that this is the right file"))
    };
    let found = fs::metadata(path).map_err(|error| unreadable(shown, &error))?;
    if !found.is_file() {
        return Err(Diagnostic::error(Code::Unreadable, text!("{shown} — не файл", "{shown} is not a file")));
    }
    if found.len() > MAX_BYTES {
        return Err(too_large());
    }
    let mut bytes = Vec::new();
    let opened = fs::File::open(path).map_err(|error| unreadable(shown, &error))?;
    opened.take(MAX_BYTES + 1).read_to_end(&mut bytes).map_err(|error| unreadable(shown, &error))?;
    if bytes.len() as u64 > MAX_BYTES {
        return Err(too_large());
    }
    Ok(bytes)
}

fn not_utf8(shown: &str, error: std::string::FromUtf8Error) -> Diagnostic {
    let end = error.utf8_error().valid_up_to();
    let text = String::from_utf8_lossy(error.as_bytes()).into_owned();
    let file = Arc::new(File::new(shown, text));
    Diagnostic::error(Code::NotYaml, text!("файл не в кодировке UTF-8", "the file is not written in UTF-8"))
        .at(&file, end..end + char::REPLACEMENT_CHARACTER.len_utf8(), text!("недопустимые байты", "invalid UTF-8"))
        .advice(text!("сохраните его в кодировке UTF-8", "save it as UTF-8"))
}

fn unreadable(shown: &str, error: &io::Error) -> Diagnostic {
    Diagnostic::error(Code::Unreadable, text!("не удалось прочитать {shown}: {error}", "cannot read {shown}: {error}"))
}

fn outside(path: &str, folder: &Path) -> Diagnostic {
    Diagnostic::error(
        Code::OutsideFolder,
        text!(
            "`{path}` ведёт за пределы папки лабораторной {}",
            "`{path}` is outside the lab's folder {}",
            folder.display()
        ),
    )
    .advice(text!(
        "лабораторная может использовать только файлы из своей папки: скопируйте файл туда",
        "a lab can only use files in its own folder; copy the file there"
    ))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    fn lab_in(folder: &Path) -> Library {
        fs::write(folder.join(LAB_FILE), "lab: labrun/v1\n").expect("write");
        find(&folder.display().to_string()).expect("found").library
    }

    #[test]
    fn a_labs_own_file_overrides_the_built_in_one() {
        let dir = tempfile::tempdir().expect("folder");
        let library = lab_in(dir.path());
        let path = "labs/ha-postgres/lab.yaml";
        let builtin_file = library.file(path).expect("readable").expect("there");
        assert_eq!(builtin_file.name, "builtin:labs/ha-postgres/lab.yaml");
        fs::create_dir_all(dir.path().join("labs/ha-postgres")).expect("folder");
        fs::write(dir.path().join(path), "mine").expect("write");
        assert_eq!(library.file(path).expect("readable").expect("there").text, "mine");
        assert_eq!(library.file("checks/none.yaml").expect("readable"), None);
    }

    #[test]
    fn the_labs_of_a_course_know_each_other() {
        let course = tempfile::tempdir().expect("folder");
        for name in ["one", "two"] {
            fs::create_dir(course.path().join(name)).expect("folder");
        }
        let one = lab_in(&course.path().join("one"));
        assert!(one.knows_lab("ha-postgres") && !one.knows_lab("two"), "two has no lab.yaml yet");
        lab_in(&course.path().join("two"));
        assert!(one.knows_lab("two") && !one.knows_lab("../one") && !one.knows_lab("three"));
        assert!(!Library::builtin().knows_lab("two"));
    }

    #[test]
    fn nothing_outside_the_folder_is_read() {
        let dir = tempfile::tempdir().expect("folder");
        let outer = tempfile::tempdir().expect("folder");
        fs::write(outer.path().join("secret"), "secret").expect("write");
        let library = lab_in(dir.path());
        symlink(outer.path().join("secret"), dir.path().join("link")).expect("link");
        symlink(outer.path(), dir.path().join("folder")).expect("link");
        let absolute = outer.path().join("secret").display().to_string();
        for path in ["link", "folder/secret", "../secret", "a/../../secret", "/etc/passwd", &absolute] {
            let error = library.file(path).expect_err(path);
            assert_eq!(error.code, Code::OutsideFolder, "{path}");
        }
        symlink(dir.path().join(LAB_FILE), dir.path().join("inner")).expect("link");
        assert!(library.file("inner").expect("a link within the folder").is_some());
    }

    #[test]
    fn only_small_text_files_are_accepted() {
        let dir = tempfile::tempdir().expect("folder");
        let path = dir.path().join(LAB_FILE);
        let code = |source: &Path| find(&source.display().to_string()).err().expect("refused").code;
        assert_eq!(code(dir.path()), Code::Unreadable, "no lab.yaml in it");
        fs::write(&path, vec![b' '; MAX_BYTES as usize + 1]).expect("write");
        assert_eq!(code(&path), Code::TooLarge);
        fs::write(&path, b"lab: \xff").expect("write");
        assert_eq!(code(&path), Code::NotYaml);
        assert_eq!(code(Path::new("/dev/zero")), Code::Unreadable);
    }

    #[test]
    fn an_unreadable_folder_is_an_error() {
        let dir = tempfile::tempdir().expect("folder");
        let library = lab_in(dir.path());
        assert_eq!(library.own_names("checks", ".yaml").expect("no folder, no names"), Vec::<String>::new());
        // Use a file instead of a folder, because root ignores permissions.
        fs::write(dir.path().join("checks"), "").expect("write");
        let error = library.own_names("checks", ".yaml").expect_err("not a folder");
        assert_eq!(error.code, Code::Unreadable);
        assert!(error.message.en().contains("checks"), "{error}");
    }

    #[test]
    fn a_similar_lab_is_suggested() {
        let error = find("ha-postgre").err().expect("none");
        assert_eq!(error.code, Code::NoSuchLab);
        assert!(
            error
                .help
                .as_ref()
                .map(crate::Text::en)
                .is_some_and(|help| help.starts_with("did you mean `ha-postgres`?"))
        );
        assert!(find("ha-postgres").is_ok() && find("builtin:ha-postgres").is_ok());
    }
}
