//! `labrun init` creates a new lab from an included lab, or a minimal one.
//!
//! ```text
//! DIR/
//!   lab.yaml                    the lab, named after the folder
//!   checks/*.yaml               its checks, ready to edit
//!   files/, broken/             the files of its services, and its mutants
//!   schema/*.schema.json        schemas for editors; the first line of lab and check files refers to them
//!   students/                   for `sql`: the lab without its model queries
//!   README.md                   a description of the files and commands
//! ```

mod schemas;
pub mod students_copy;

use std::path::{Path, PathBuf};

pub use self::schemas::write_lab;
use self::schemas::{with_schema, without_schema};
use crate::diagnostic::{Code, Diagnostic, did_you_mean, nearest};
use crate::files::new_folder::{NewFile, into_new_folder};
use crate::library::{LAB_FILE, builtin, builtin_files, builtin_labs};
use crate::load::{extend, load};
use crate::{Text, schema, text};

/// The lab from which new labs are created by default.
pub const REFERENCE: &str = "ha-postgres";
/// The small labs to start from. One with the name of an included lab gets the files of that lab's services.
const SMALL: [&str; 9] =
    ["cluster", "three-hosts", "fast-hosts", "two-sites", "application", "minimal", "grading", "app-db", "sql"];
/// Those that only grade projects.
pub const FOR_GRADING: [&str; 3] = ["grading", "app-db", "sql"];
/// The one whose file has the solutions.
const WITH_MODELS: &str = "sql";

/// Creates a copy of the lab `from` in `dir`, which must be empty or not exist yet. Returns the written files.
pub fn init(dir: &Path, from: &str) -> Result<Vec<PathBuf>, Diagnostic> {
    let files = files(from, &valid_name(dir).unwrap_or_else(|| from.to_owned()))?;
    let mut written =
        into_new_folder(dir, files.into_iter().map(|(path, text)| NewFile { path, text, secret: false }))?;
    if from == WITH_MODELS {
        let lab = load(&dir.join(LAB_FILE).display().to_string());
        let lab = lab.map_err(|error| Diagnostic::error(Code::NoSuchLab, Text::of(&error)))?;
        written.extend(students_copy::write(&lab, &dir.join("students"))?);
    }
    Ok(written)
}

/// The folder's name if it is valid for a lab, otherwise the name of the reference lab.
pub fn name_of(dir: &Path) -> String {
    valid_name(dir).unwrap_or_else(|| REFERENCE.to_owned())
}

/// The folder's name, if it is valid for a lab.
pub fn valid_name(dir: &Path) -> Option<String> {
    let absolute = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
    let name = absolute.file_name().map(|name| name.to_string_lossy().to_lowercase()).unwrap_or_default();
    let fits = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    let sound = name.starts_with(|c: char| c.is_ascii_lowercase())
        && !name.ends_with('-')
        && name.chars().all(fits)
        && name.len() <= 63;
    sound.then_some(name)
}

fn files(from: &str, name: &str) -> Result<Vec<(String, String)>, Diagnostic> {
    let (is_small, folder) = (SMALL.contains(&from), format!("labs/{from}/"));
    let path = if is_small { format!("templates/init/{from}.yaml") } else { format!("{folder}{LAB_FILE}") };
    let lab = builtin(&path).ok_or_else(|| unknown(from))?;
    let lab = lab.replacen(&format!("\nname: {from}\n"), &format!("\nname: {name}\n"), 1);
    let mut files = vec![(LAB_FILE.to_owned(), with_schema(&lab, "schema/lab.schema.json"))];
    if is_small {
        let folder = format!("templates/init/{from}/");
        files.extend(builtin_files(&folder).map(|(path, text)| (path[folder.len()..].to_owned(), text.to_owned())));
        let lab_folder = format!("labs/{from}/");
        let of_services = format!("{lab_folder}files/");
        files.extend(
            builtin_files(&of_services).map(|(path, text)| (path[lab_folder.len()..].to_owned(), text.to_owned())),
        );
    } else {
        files.extend(other_files(from, &folder)?);
    }
    files.extend(schema::files().map(|(file, text)| (format!("schema/{file}"), text)));
    let page = match from {
        WITH_MODELS => "sql.md",
        _ if FOR_GRADING.contains(&from) => "grading.md",
        _ => "README.md",
    };
    let readme = builtin(&format!("templates/init/{page}")).unwrap_or_default();
    files.push(("README.md".to_owned(), readme.replace("LAB_NAME", name).replace("LAB_SOURCE", from)));
    Ok(files)
}

/// The checks of an included lab, and the files beside its lab file.
fn other_files(lab: &str, folder: &str) -> Result<Vec<(String, String)>, Diagnostic> {
    let loaded =
        load(&format!("builtin:{lab}")).map_err(|error| Diagnostic::error(Code::NoSuchLab, Text::of(&error)))?;
    let mut files: Vec<(String, String)> = Vec::new();
    for name in loaded.checks.keys() {
        let Some(file) = loaded.library.file(&format!("checks/{name}.yaml"))? else { continue };
        for source in extend::sources(&file, name, &loaded.library)? {
            let path = format!("checks/{}.yaml", source.name);
            if files.iter().all(|(known, _)| *known != path) {
                files.push((path, with_schema(&source.file.text, "../schema/check.schema.json")));
            }
        }
    }
    let own = builtin_files(folder).filter_map(|(path, text)| Some((path.strip_prefix(folder)?, text)));
    let own = own.filter(|(path, _)| ![LAB_FILE, "README.md"].contains(path) && !path.starts_with("checks/"));
    files.extend(own.map(|(path, text)| (path.to_owned(), without_schema(text).to_owned())));
    Ok(files)
}

fn unknown(lab: &str) -> Diagnostic {
    let help = nearest(lab, builtin_labs().chain(SMALL)).map(did_you_mean).unwrap_or_else(|| {
        let small = SMALL.join("`, `");
        text!("укажите `{small}` или имя из `labrun labs`", "use `{small}`, or a name from `labrun labs`")
    });
    let message = text!("встроенной лабораторной `{lab}` нет", "there is no included lab `{lab}`");
    Diagnostic::error(Code::NoSuchLab, message).advice(help)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::schemas::MODELINE;
    use super::*;
    use crate::{load, validate};

    #[test]
    fn a_new_lab_is_valid_and_named_after_its_folder() {
        let dir = tempfile::tempdir().expect("a folder");
        let target = dir.path().join("course-7");
        let written = init(&target, REFERENCE).expect("made");
        assert!(written.iter().all(|file| file.is_file()), "{written:?}");
        let source = target.display().to_string();
        let loaded = load(&source).expect("sound");
        assert_eq!(loaded.lab.file.name, "course-7");
        let validation = validate(&source);
        assert!(validation.is_sound() && validation.diagnostics.is_empty(), "{validation:?}");
        let own = written.iter().filter(|file| !file.starts_with(target.join("broken")));
        for file in own.filter(|file| file.extension().is_some_and(|ending| ending == "yaml")) {
            let text = fs::read_to_string(file).expect("readable");
            let schema = text.lines().next().and_then(|line| line.strip_prefix(MODELINE)).expect("a modeline");
            assert!(file.parent().expect("a folder").join(schema).is_file(), "{schema}");
        }
    }

    #[test]
    fn every_included_lab_and_the_minimal_one_can_be_the_start() {
        let dir = tempfile::tempdir().expect("a folder");
        for from in builtin_labs().filter(|lab| !SMALL.contains(lab)).chain(SMALL) {
            let target = dir.path().join(from).join("mine");
            init(&target, from).expect(from);
            let loaded = load(&target.display().to_string()).expect(from);
            assert!(loaded.lab.file.name == "mine" && loaded.warnings.is_empty(), "{from}: {:?}", loaded.warnings);
            assert_eq!(target.join("broken").is_dir(), !SMALL.contains(&from));
            let most = match from {
                "cluster" | "grading" => 20,
                "three-hosts" | "fast-hosts" => 30,
                "two-sites" => 35,
                _ => 50,
            };
            assert!(!SMALL.contains(&from) || loaded.source_text.lines().count() <= most, "{from}");
        }
        let error = init(&dir.path().join("other"), "minimall").expect_err("unknown");
        assert_eq!(error.help.as_ref().map(crate::Text::en), Some("did you mean `minimal`?"));
        assert!(!dir.path().join("other").exists());
    }

    #[test]
    fn nothing_is_overwritten() {
        let dir = tempfile::tempdir().expect("a folder");
        fs::write(dir.path().join("mine"), "mine").expect("written");
        assert_eq!(init(dir.path(), REFERENCE).expect_err("refused").code, Code::NotEmpty);
        assert_eq!(fs::read_dir(dir.path()).expect("a folder").count(), 1);
        assert_eq!(init(&dir.path().join("mine"), REFERENCE).expect_err("a file").code, Code::Unwritable);
    }

    #[test]
    fn a_folder_name_that_is_not_valid_for_a_lab_is_ignored() {
        assert_eq!(name_of(Path::new("/x/My Lab")), REFERENCE);
        assert_eq!(name_of(Path::new("/x/Lab2")), "lab2");
        assert_eq!(name_of(Path::new("/x/-a")), REFERENCE);
    }
}
