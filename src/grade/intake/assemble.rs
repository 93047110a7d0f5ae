//! Puts a project together from the lab's files and those that a student hands in.

use std::fs;
use std::path::{Path, PathBuf};

use labrun_lab::model::Text;
use labrun_lab::{encoding, text};
use labrun_topology::ConfigFile;

use super::unpack::folder::{Budget, copy_file};
use super::unpack::{UnpackError, files};

/// The largest file that a step can run, in bytes.
const LARGEST_TEXT: u64 = 256 << 10;
const ANSWERS: &str = "answers.yaml";

/// The lab's part of a project.
#[derive(Debug, Clone)]
pub struct Supplied {
    /// The folder with the lab's files.
    pub folder: PathBuf,
    /// The files and folders that students hand in.
    pub wanted: Vec<String>,
}

/// The wanted files in a submission.
#[derive(Debug, Default)]
pub struct HandedIn {
    /// The folder that has them.
    pub dir: PathBuf,
    /// The path in the project of each, and the file.
    pub files: Vec<(String, PathBuf)>,
    /// The wanted paths without a file.
    pub missing: Vec<String>,
    /// What was taken under another name.
    pub notes: Vec<Text>,
    /// Whether another folder has as many of them, or several files can be the missing one.
    pub is_unclear: bool,
}

impl Supplied {
    /// Looks in the folder that has most of the wanted files. `parts` are those of the submission; the last one counts.
    pub fn find(&self, parts: &[(PathBuf, u64)]) -> HandedIn {
        let mut found = Vec::new();
        for (part, order) in parts {
            let all = files(part);
            let mut folders =
                Vec::from_iter(all.iter().flat_map(|file| file.ancestors().skip(1)).filter(|it| it.starts_with(part)));
            folders.sort();
            folders.dedup();
            found.extend(folders.into_iter().map(|dir| (*order, self.in_folder(dir, &all))));
        }
        let rank = |(order, it): &(u64, HandedIn)| {
            let count = self.wanted.len() - it.missing.len();
            (count > 0, *order, count, it.notes.is_empty(), std::cmp::Reverse(it.dir.components().count()))
        };
        found.sort_by_key(rank);
        let Some(best) = found.pop() else { return HandedIn { missing: self.wanted.clone(), ..HandedIn::default() } };
        let has_rival = !best.1.files.is_empty() && found.last().is_some_and(|other| rank(other) == rank(&best));
        HandedIn { is_unclear: best.1.is_unclear || has_rival, ..best.1 }
    }

    fn in_folder(&self, dir: &Path, all: &[PathBuf]) -> HandedIn {
        let mut found = HandedIn { dir: dir.to_owned(), ..HandedIn::default() };
        // They are sorted, so those of a folder follow each other.
        let below = all[all.partition_point(|file| file.as_path() < dir)..].iter();
        let below = Vec::from_iter(below.map_while(|file| Some((file.strip_prefix(dir).ok()?, file))));
        for wanted in &self.wanted {
            let depth = Path::new(wanted).components().count();
            let fitting = |is_same: &dyn Fn(&str) -> bool| {
                let fits = |(path, _): &&(&Path, &PathBuf)| {
                    is_same(&PathBuf::from_iter(path.components().take(depth)).to_string_lossy())
                };
                Vec::from_iter(below.iter().filter(fits).map(|(path, file)| {
                    let rest =
                        path.components().skip(depth).map(|name| format!("/{}", name.as_os_str().to_string_lossy()));
                    (format!("{wanted}{}", String::from_iter(rest)), (*file).clone())
                }))
            };
            let mut own = fitting(&|path| path == wanted);
            if own.is_empty() {
                own = fitting(&|path| path.to_lowercase() == wanted.to_lowercase());
            }
            found.missing.extend(own.is_empty().then(|| wanted.clone()));
            found.files.extend(own);
        }
        // Canvas numbers a file that is handed in again, and students add their names.
        if let ([wanted], true) = (&self.wanted[..], found.files.is_empty()) {
            let extension = Path::new(wanted).extension();
            let alike = below.iter().filter(|(path, _)| extension.is_some() && path.extension() == extension);
            match Vec::from_iter(alike)[..] {
                [(path, file)] => {
                    let path = path.display();
                    found.notes.push(text!("файл {path} принят за {wanted}", "the file {path} was taken for {wanted}"));
                    (found.files, found.missing) = (vec![(wanted.clone(), (*file).clone())], Vec::new());
                }
                [] => {}
                _ => found.is_unclear = true,
            }
        }
        found
    }

    /// Writes the project to `to`. Where both have a file, that of the lab counts.
    pub fn assemble(&self, handed_in: &HandedIn, to: &Path) -> Result<(), UnpackError> {
        let (mut budget, answers) = (Budget::default(), (ANSWERS.to_owned(), handed_in.dir.join(ANSWERS)));
        for file in files(&self.folder) {
            copy_file(&file, to, &file.strip_prefix(&self.folder).unwrap_or(&file).to_string_lossy(), &mut budget)?;
        }
        for (path, file) in handed_in.files.iter().chain([&answers]).filter(|(_, file)| file.is_file()) {
            let is_taken = self.folder.join(path).exists() || self.folder.join(path).ancestors().any(Path::is_file);
            if !is_taken {
                copy_file(file, to, path, &mut budget)?;
            }
        }
        Ok(())
    }

    /// Whether a path of the project is that of a student's file.
    pub fn is_handed_in(&self, path: &str) -> bool {
        self.wanted.iter().any(|wanted| Path::new(path).starts_with(wanted)) && !self.folder.join(path).is_file()
    }
}

/// A text file of the project for a step, in any encoding and with any line ends.
pub fn text_file(project: &Path, path: &str) -> Option<ConfigFile> {
    let file = files(project).into_iter().find(|file| file.strip_prefix(project) == Ok(Path::new(path)))?;
    file.metadata().ok().filter(|found| found.len() <= LARGEST_TEXT)?;
    let content = encoding::decode(&fs::read(file).ok()?).replace("\r\n", "\n");
    (!content.contains('\0')).then(|| ConfigFile { path: path.to_owned(), content, secret: true })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The files of the project, each with the path that it came from.
    fn assembled(wanted: &[&str], handed_in: &[&str]) -> (Vec<String>, HandedIn) {
        let dir = tempfile::tempdir().unwrap();
        let of_student = handed_in.iter().map(|path| format!("student/{path}"));
        for path in of_student.chain(["lab/compose.yaml", "lab/src/test.py"].map(str::to_owned)) {
            fs::create_dir_all(dir.path().join(&path).parent().unwrap()).unwrap();
            fs::write(dir.path().join(&path), &path).unwrap();
        }
        let supplied =
            Supplied { folder: dir.path().join("lab"), wanted: wanted.iter().map(ToString::to_string).collect() };
        let found = supplied.find(&[(dir.path().join("student"), 0)]);
        supplied.assemble(&found, &dir.path().join("to")).unwrap();
        (files(&dir.path().join("to")).iter().map(|file| fs::read_to_string(file).unwrap()).collect(), found)
    }

    #[test]
    fn a_student_adds_only_the_wanted_files_and_replaces_none() {
        let all = ["hw/dockerfile", "hw/compose.yaml", "hw/.env", "hw/src/app.py", "hw/src/test.py"];
        let (project, found) = assembled(&["Dockerfile", "src", "a.sql"], &all);
        assert_eq!(project, ["student/hw/dockerfile", "lab/compose.yaml", "student/hw/src/app.py", "lab/src/test.py"]);
        assert_eq!((found.missing, found.is_unclear), (vec!["a.sql".to_owned()], false));
    }

    #[test]
    fn a_single_file_can_have_another_name_unless_that_is_a_guess() {
        let (project, found) = assembled(&["a.sql"], &["ivanov.sql"]);
        assert!(project.contains(&"student/ivanov.sql".to_owned()) && found.notes.len() == 1 && !found.is_unclear);
        assert!(assembled(&["a.sql"], &["b.sql", "c.sql"]).1.is_unclear);
        assert!(assembled(&["a.sql"], &["old/a.sql", "new/a.sql"]).1.is_unclear);
        assert!(!assembled(&["a.sql"], &["old/a.sql", "a.sql", "b.sql"]).1.is_unclear);
    }
}
