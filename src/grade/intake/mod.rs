//! Finds the submissions in a folder that was downloaded from a learning management system, and unpacks them.

pub mod assemble;
pub(crate) mod content;
pub(crate) mod env_template;
pub(crate) mod guessed;
pub mod identity;
mod likeness;
mod metadata;
pub mod project;
mod several;
pub mod slug;
pub mod unpack;

use std::fs;
use std::path::{Path, PathBuf};

use indexmap::IndexMap;
use labrun_operation::file_error::{FileAct, FileError};

use identity::{Identity, Named, Naming};
use unpack::folder::Budget;
use unpack::{Names, UnpackError, is_archive};

/// The files of one student.
#[derive(Debug, Clone)]
pub struct Delivery {
    /// The student's name.
    pub student: String,
    /// The student's identity.
    pub identity: Identity,
    /// Whether the system marked the submission as late.
    pub late: bool,
    /// When it was submitted, if the system says so.
    pub submitted: Option<String>,
    /// The files and folders.
    pub parts: Vec<Part>,
}

/// A file or folder of a student.
#[derive(Debug, Clone)]
pub struct Part {
    /// Its path.
    pub path: PathBuf,
    /// What its name says.
    pub named: Named,
}

/// The content of a folder of submissions.
#[derive(Debug, Default)]
pub struct Found {
    /// The submissions, sorted by name.
    pub deliveries: Vec<Delivery>,
    /// The files that belong to no student.
    pub ignored: Vec<String>,
}

/// Finds the submissions in a folder, which can also be an archive. It is then unpacked to `scratch`.
pub fn find(source: &Path, scratch: &Path) -> Result<Found, FindError> {
    let unpacked;
    let mut folder = source;
    if source.is_file() {
        let name = source.file_name().unwrap_or_default().to_string_lossy();
        let stem = identity::ENDINGS.iter().find_map(|ending| identity::strip_ignoring_case(&name, ending));
        unpacked = scratch.join(stem.unwrap_or("submissions"));
        unpack::unpack_outer(source, &unpacked).map_err(|source| FindError::Unpack(name.into_owned(), source))?;
        folder = &unpacked;
    }
    let inner = only_folder(folder)?;
    let folder = inner.as_deref().unwrap_or(folder);
    let entries = entries(folder)?;
    let naming = Naming::of(&folder.file_name().unwrap_or_default().to_string_lossy(), &entries);
    let metadata = metadata::read(folder);
    let (mut found, mut by_student) = (Found::default(), IndexMap::<(Identity, String), Delivery>::new());
    for entry in entries {
        let path = folder.join(&entry);
        let mut named = naming.read(&entry);
        let mut submitted = None;
        if let Some(known) = metadata.get(&entry) {
            (named.student, named.identity) = (known.student.clone(), known.identity.clone());
            submitted.clone_from(&known.submitted);
        }
        if named.identity == Identity::Name && path.is_file() && !is_archive(&entry) {
            found.ignored.push(entry);
            continue;
        }
        let name = if named.identity == Identity::Name { named.student.to_lowercase() } else { String::new() };
        let delivery = by_student.entry((named.identity.clone(), name)).or_insert_with(|| Delivery {
            student: named.student.clone(),
            identity: named.identity.clone(),
            late: false,
            submitted: None,
            parts: Vec::new(),
        });
        delivery.late |= named.late;
        delivery.submitted = submitted.or(delivery.submitted.take());
        delivery.parts.push(Part { path, named });
    }
    found.deliveries = by_student.into_values().collect();
    found.deliveries.sort_by_cached_key(|delivery| (delivery.student.to_lowercase(), delivery.identity.clone()));
    Ok(found)
}

/// Why the submissions cannot be found.
#[derive(Debug, thiserror::Error)]
pub enum FindError {
    /// The folder cannot be read.
    #[error(transparent)]
    File(#[from] FileError),
    /// The archive with the submissions cannot be unpacked.
    #[error("{0}: {1}")]
    Unpack(String, UnpackError),
}

/// The names of the files and folders, sorted, without hidden ones.
fn entries(folder: &Path) -> Result<Vec<String>, FileError> {
    let unreadable = |source| FileError { what: FileAct::Read, path: folder.to_owned(), source };
    let mut names = Vec::new();
    for entry in fs::read_dir(folder).map_err(unreadable)? {
        names.push(entry.map_err(unreadable)?.file_name().to_string_lossy().into_owned());
    }
    names.retain(|name| !name.starts_with('.') && name != "__MACOSX" && name != metadata::FILE);
    names.sort();
    Ok(names)
}

/// The only folder in a folder, if it contains the submissions, as in some downloaded archives.
fn only_folder(folder: &Path) -> Result<Option<PathBuf>, FileError> {
    let names = entries(folder)?;
    let [only] = names.as_slice() else { return Ok(None) };
    let inner = folder.join(only);
    if !inner.is_dir() || Naming::of("", &names).is_known(&names) {
        return Ok(None);
    }
    let inside = entries(&inner)?;
    let is_of_course = Naming::of(only, &inside).is_known(&inside)
        || inner.join(metadata::FILE).is_file()
        || inside.iter().filter(|name| is_archive(name)).count() > 1;
    Ok(is_of_course.then_some(inner))
}

/// The unpacked files of one student.
#[derive(Debug)]
pub struct Unpacked {
    /// The folder of each part, with its place among several archives.
    pub folders: Vec<(PathBuf, u64)>,
    /// Whether the names of the files are certain.
    pub names: Names,
}

impl Delivery {
    /// Unpacks the files to `folder`.
    pub fn unpack(&self, folder: &Path) -> Result<Unpacked, UnpackError> {
        let mut budget = Budget::default();
        let is_loose = |part: &&Part| part.path.is_file() && !is_archive(name_of(part));
        let (loose, packed): (Vec<&Part>, Vec<&Part>) = self.parts.iter().partition(is_loose);
        let mut folders = Vec::new();
        let mut names = Names::Certain;
        // Single files belong together.
        for part in &loose {
            names = names.max(unpack::unpack(&part.path, name_of(part), folder, &mut budget)?);
        }
        if let Some(part) = loose.last() {
            folders.push((folder.to_owned(), part.named.order));
        }
        let is_alone = self.parts.len() == 1;
        for (number, part) in packed.into_iter().enumerate() {
            let target = if is_alone { folder.to_owned() } else { folder.join(format!("submission-{}", number + 1)) };
            names = names.max(unpack::unpack(&part.path, name_of(part), &target, &mut budget)?);
            folders.push((target, part.named.order));
        }
        Ok(Unpacked { folders, names })
    }
}

/// The name that the student gave to a file.
fn name_of(part: &Part) -> &str {
    let own = || part.path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    if part.named.file.is_empty() { own() } else { &part.named.file }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn course(files: &[&str]) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for path in files {
            let path = dir.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "services: {}\n").unwrap();
        }
        dir
    }

    fn found(dir: &Path) -> Vec<(String, usize)> {
        let found = find(dir, Path::new("/nowhere")).unwrap();
        found.deliveries.iter().map(|delivery| (delivery.student.clone(), delivery.parts.len())).collect()
    }

    #[test]
    fn the_files_of_a_student_belong_together() {
        let files =
            ["Bo_2_assignsubmission_file_a.yml", "Bo_2_assignsubmission_file_b.yml", "An_1_assignsubmission_file_/x"];
        let dir = course(&files);
        assert_eq!(found(dir.path()), [("An".to_owned(), 1), ("Bo".to_owned(), 2)]);
        let bo = &find(dir.path(), Path::new("/nowhere")).unwrap().deliveries[1];
        let to = tempfile::tempdir().unwrap();
        assert_eq!(bo.unpack(to.path()).unwrap().folders, [(to.path().to_owned(), 0)]);
        assert!(to.path().join("a.yml").exists() && to.path().join("b.yml").exists());
    }

    #[test]
    fn other_files_and_outer_folders_are_ignored() {
        let dir = course(&["all/petrov/compose.yml", "all/ivanova (1).zip", "all/ivanova.zip", "all/sheet.csv"]);
        assert_eq!(found(dir.path()), [("ivanova".to_owned(), 2), ("petrov".to_owned(), 1)]);
        let all = find(dir.path(), Path::new("/nowhere")).unwrap();
        assert_eq!(all.ignored, ["sheet.csv"]);
    }

    #[test]
    fn gradescope_says_who_submitted() {
        let dir = course(&["submission_7/compose.yml"]);
        let text = "submission_7:\n  :submitters:\n  - :name: Anna Ivanova\n    :email: anna@example.org\n  :created_at: 2026-12-01 10:00:00 Z\n";
        fs::write(dir.path().join(metadata::FILE), text).unwrap();
        let found = find(dir.path(), Path::new("/nowhere")).unwrap();
        assert_eq!(found.deliveries[0].student, "Anna Ivanova");
        assert_eq!(found.deliveries[0].submitted.as_deref(), Some("2026-12-01 10:00:00 Z"));
        let email = Some("anna@example.org".to_owned());
        assert_eq!(found.deliveries[0].identity, Identity::Gradescope { submission: 7, email, members: Vec::new() });
        fs::write(dir.path().join(metadata::FILE), text.replace("  :created", "  - :name: Bo\n  :created")).unwrap();
        let team = find(dir.path(), Path::new("/nowhere")).unwrap().deliveries.remove(0);
        assert!(matches!(team.identity, Identity::Gradescope { members, .. } if members[1].name == "Bo"));
    }
}
