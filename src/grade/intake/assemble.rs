//! Puts a project together from the lab's files and those that a student hands in.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::path::{Path, PathBuf};

use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_topology::ConfigFile;

use super::content::{Content, Handout, LARGEST_TEXT, Origin, text_of};
use super::likeness::{Name, Unused, assign, assign_documents};
use super::several::{self, Several};
use super::unpack::folder::{Budget, copy_file};
use super::unpack::{UnpackError, files};

/// The most files that a doubt names.
const MAX_NAMED: usize = 5;
const ANSWERS: &str = "answers.yaml";

/// The lab's part of a project.
#[derive(Debug, Clone)]
pub struct Supplied {
    /// The folder with the lab's files.
    pub folder: PathBuf,
    /// The files and folders that students hand in.
    pub wanted: Vec<String>,
    /// Whether all steps that run an SQL file skip the text in it.
    pub allows_text: bool,
    /// Whether all of a student's SQL files are read as the only wanted one.
    pub reads_all_sql: bool,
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
    /// Why a person must decide which files are meant.
    pub doubts: Vec<Text>,
    /// The only wanted file, if it is made of several.
    joined: Option<Several>,
}

/// The files of a submission.
struct Contents(HashMap<PathBuf, Content>);

impl Contents {
    /// A file with only comments is usually a blank form. But if there is no other SQL, its queries are the student's work.
    fn new(mut all: HashMap<PathBuf, Content>) -> Contents {
        if !all.values().any(|content| content.has_sql && content.origin != Origin::NoWork) {
            for content in all.values_mut().filter(|content| content.is_commented_out) {
                (content.origin, content.has_sql) = (Origin::Own, true);
            }
        }
        Contents(all)
    }

    fn digest(&self, file: &Path) -> Option<u64> {
        self.0.get(file).map(|content| content.digest)
    }

    fn is_work(&self, file: &Path) -> bool {
        self.0.get(file).is_some_and(|content| content.origin != Origin::NoWork)
    }

    /// A doubt if both have different work for one path. Files are named relative to `root`.
    fn conflict(&self, one: &HandedIn, other: &HandedIn, root: &Path) -> Option<Text> {
        other.files.iter().find_map(|(path, second)| {
            let first = one.file(path)?;
            let differs = self.is_work(first) && self.is_work(second) && self.digest(first) != self.digest(second);
            differs.then(|| doubt(path, &[first, second.as_path()].map(|file| file.strip_prefix(root).unwrap_or(file))))
        })
    }
}

fn listed(candidates: &[&Path]) -> String {
    let mut names = Vec::from_iter(candidates.iter().take(MAX_NAMED).map(|path| path.display().to_string()));
    names.extend((candidates.len() > MAX_NAMED).then(|| "…".to_owned()));
    names.join(", ")
}

fn doubt(wanted: &str, candidates: &[&Path]) -> Text {
    let names = listed(candidates);
    text!(
        "непонятно, какой файл считать {wanted}; в работе есть {names}",
        "it is not clear which file is {wanted}; the submission has {names}"
    )
}

impl HandedIn {
    /// Gives the wanted file in the `project` the text of all that it is made of.
    pub fn write_joined(&self, project: &Path) -> Result<(), labrun_report::ReportError> {
        match (&self.joined, self.files.first()) {
            (Some(several), Some((wanted, _))) => labrun_report::put(&project.join(wanted), several.text.as_bytes()),
            _ => Ok(()),
        }
    }

    /// `others` are the files that can have the work instead, such as screenshots.
    fn add_blank_forms(&mut self, forms: &[&str], mut others: Vec<&Path>) {
        let blank = match forms {
            [] => return,
            [form] => text!("файл {form} не заполнен", "{form} is not filled in"),
            _ => text!("файлы {} не заполнены", "{} are not filled in", forms.join(", ")),
        };
        others.sort();
        others.dedup();
        if !others.is_empty() {
            self.doubts.push(text!(
                "{blank}; посмотрите, нет ли решения в {}",
                "{blank}; see whether the work is in {}",
                listed(&others)
            ));
        }
        self.notes.push(blank);
    }

    fn file(&self, path: &str) -> Option<&Path> {
        self.files.iter().find(|(own, _)| own == path).map(|(_, file)| file.as_path())
    }

    /// The student's files of which the wanted one at this path is made.
    pub fn sources(&self, path: &str) -> Vec<&Path> {
        match (self.file(path), &self.joined) {
            (Some(_), Some(several)) => several.files.iter().map(PathBuf::as_path).collect(),
            (file, _) => file.into_iter().collect(),
        }
    }

    /// Why a step cannot run the file that was handed in for this path.
    pub fn unreadable(&self, path: &str) -> Option<Text> {
        text_of(self.file(path)?).is_none().then(|| {
            text!(
                "labrun не может выполнить {path}: это не текст, или файл больше {} МиБ",
                "labrun cannot run {path}: it is not a text, or is larger than {} MiB",
                LARGEST_TEXT >> 20
            )
        })
    }
}

impl Supplied {
    /// Looks for the wanted files. `parts` are those of the submission; the last one that can have any counts.
    pub fn find(&self, parts: &[(PathBuf, u64)]) -> HandedIn {
        let handout = Handout::read(&self.folder);
        let found = self.find_each(parts, &handout);
        if !self.reads_all_sql {
            return found;
        }
        let [wanted] = &self.wanted[..] else { return found };

        let taken = found.file(wanted).filter(|file| handout.compare(file).origin != Origin::NoWork);
        let Some(several) = several::join(parts, &handout, if found.doubts.is_empty() { taken } else { None }) else {
            return found;
        };
        let names: Vec<&Path> = several.names.iter().map(Path::new).collect();
        let names = listed(&names);
        HandedIn {
            dir: found.dir,
            files: vec![(wanted.clone(), several.files[0].clone())],
            notes: vec![text!("вместо {wanted} прочитано: {names}", "read as {wanted}: {names}")],
            joined: Some(several),
            ..HandedIn::default()
        }
    }

    /// Looks for one file for each wanted path.
    fn find_each(&self, parts: &[(PathBuf, u64)], handout: &Handout) -> HandedIn {
        let all = parts.iter().flat_map(|(part, _)| files(part));
        let contents = Contents::new(all.map(|file| (file.clone(), handout.compare(&file))).collect());
        let mut found = Vec::from_iter(parts.iter().map(|(part, order)| (*order, self.in_part(part, &contents))));
        found.sort_by_key(|(order, it)| (!it.files.is_empty() || !it.doubts.is_empty(), *order, it.files.len()));
        let Some((last, mut best)) = found.pop() else {
            return HandedIn { missing: self.wanted.clone(), ..HandedIn::default() };
        };
        let root = parts[0].0.ancestors().find(|dir| parts.iter().all(|(part, _)| part.starts_with(dir)));
        let root = root.unwrap_or(Path::new(""));
        for (order, other) in &found {
            if *order == last {
                let conflict = contents.conflict(&best, other, root);
                best.doubts.extend(conflict);
            }
            // A later archive can replace an earlier one, or add to it.
            let elsewhere = other.files.iter().filter(|(path, _)| best.missing.contains(path));
            best.doubts.extend(elsewhere.map(|(path, file)| doubt(path, &[file.strip_prefix(root).unwrap_or(file)])));
        }
        best
    }

    /// Takes the files at the wanted paths, and looks for the rest in the whole part.
    fn in_part(&self, part: &Path, contents: &Contents) -> HandedIn {
        let all = files(part);
        let mut found = self.in_best_folder(part, &all, contents);
        let is_unused = |file: &&PathBuf| {
            contents.is_work(file) && !file.ends_with(ANSWERS) && !found.files.iter().any(|(_, used)| used == *file)
        };
        let mut unused = Vec::from_iter(all.iter().filter(is_unused).filter_map(|file| {
            let path = file.strip_prefix(part).ok()?;
            Some(Unused { path, name: Name::of(path), content: *contents.0.get(file)? })
        }));
        // The work can be beside a blank form that has the wanted name.
        let blank = self.wanted.iter().filter(|path| found.file(path).is_some_and(|file| !contents.is_work(file)));
        let mut open = Vec::from_iter(found.missing.iter().chain(blank).cloned());
        if let ([wanted], true) = (&self.wanted[..], open.is_empty()) {
            let above = renamed_above(&found, wanted, part, &unused);
            found.doubts.extend(above);
        }
        let mut taken = assign(&self.wanted, &open, &mut unused);
        if self.allows_text {
            let rest: Vec<String> =
                open.iter().filter(|path| taken.iter().all(|(other, _)| other != *path)).cloned().collect();
            taken.extend(assign_documents(&self.wanted, &rest, &mut unused));
        }
        for (wanted, path) in taken {
            let (file, shown) = (part.join(path), path.display());
            found.notes.push(text!("файл {shown} принят за {wanted}", "the file {shown} was taken for {wanted}"));
            if !found.dir.join(ANSWERS).is_file()
                && let Some(dir) = path.ancestors().find(|dir| part.join(dir).join(ANSWERS).is_file())
            {
                found.dir = part.join(dir);
            }
            open.retain(|other| *other != wanted);
            found.files.retain(|(other, _)| *other != wanted);
            found.files.push((wanted, file));
        }
        found.missing.retain(|wanted| open.contains(wanted));
        let is_any_found = open.len() < self.wanted.len();
        let mut blank_forms = Vec::new();
        let mut beside_forms = Vec::new();
        for wanted in &open {
            let name = Name::of(Path::new(wanted));
            let possible =
                Vec::from_iter(unused.iter().filter(|file| file.could_be(&name, is_any_found)).map(|file| file.path));
            if found.file(wanted).is_some() {
                blank_forms.push(wanted.as_str());
                beside_forms.extend(possible);
            } else if !possible.is_empty() {
                found.doubts.push(doubt(wanted, &possible));
            }
        }
        found.add_blank_forms(&blank_forms, beside_forms);
        found
    }

    /// Of the folders with the most wanted paths, the one nearest to the top.
    fn in_best_folder(&self, part: &Path, all: &[PathBuf], contents: &Contents) -> HandedIn {
        let mut folders =
            Vec::from_iter(all.iter().flat_map(|file| file.ancestors().skip(1)).filter(|it| it.starts_with(part)));
        folders.sort();
        folders.dedup();
        let mut found = Vec::from_iter(folders.into_iter().map(|dir| self.in_folder(dir, all)));
        let depth = |it: &HandedIn| it.dir.components().count();
        found.sort_by_key(|it| Reverse((it.missing.len(), depth(it))));
        let mut best = found.pop().unwrap_or_else(|| self.in_folder(part, all));
        let mut rivals = found.iter().filter(|other| depth(other) <= depth(&best));
        let conflict = rivals.find_map(|other| contents.conflict(&best, other, part));
        best.doubts.extend(conflict);
        best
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
        found
    }

    /// Writes the project to `to`. Where both have a file, that of the lab counts.
    pub fn assemble(&self, handed_in: &HandedIn, to: &Path) -> Result<(), UnpackError> {
        self.copy_files_of_lab(to)?;
        self.copy_files_of_student(handed_in, to)
    }

    /// Writes only the lab's part of it.
    pub fn copy_files_of_lab(&self, to: &Path) -> Result<(), UnpackError> {
        let mut budget = Budget::default();
        for file in files(&self.folder) {
            copy_file(&file, to, &file.strip_prefix(&self.folder).unwrap_or(&file).to_string_lossy(), &mut budget)?;
        }
        Ok(())
    }

    /// Writes only the student's part of it.
    pub fn copy_files_of_student(&self, handed_in: &HandedIn, to: &Path) -> Result<(), UnpackError> {
        let mut budget = Budget::default();
        let answers = (ANSWERS.to_owned(), handed_in.dir.join(ANSWERS));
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

/// A doubt if the only wanted file is in a folder such as `old`, and a file above that can be the solution under another name.
fn renamed_above(found: &HandedIn, wanted: &str, part: &Path, unused: &[Unused<'_>]) -> Option<Text> {
    Path::new(wanted).extension()?;
    let (name, above) = (Name::of(Path::new(wanted)), found.dir.strip_prefix(part).ok()?.parent()?);
    let other = unused
        .iter()
        .find(|file| file.is_like(&name) && file.path.parent().is_some_and(|dir| above.starts_with(dir)))?;
    Some(doubt(wanted, &[other.path, found.file(wanted)?.strip_prefix(part).ok()?]))
}

/// A text file of the project for a step.
pub fn text_file(project: &Path, path: &str) -> Option<ConfigFile> {
    let file = files(project).into_iter().find(|file| file.strip_prefix(project) == Ok(Path::new(path)))?;
    Some(ConfigFile { path: path.to_owned(), content: text_of(&file)?, secret: true })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// The files of the project, each with the path that it came from.
    fn assembled(wanted: &[&str], handed_in: &[&str]) -> (Vec<String>, HandedIn) {
        let dir = tempfile::tempdir().unwrap();
        let of_student = handed_in.iter().map(|path| format!("student/{path}"));
        for path in of_student.chain(["lab/compose.yaml", "lab/src/test.py"].map(str::to_owned)) {
            fs::create_dir_all(dir.path().join(&path).parent().unwrap()).unwrap();
            fs::write(dir.path().join(&path), &path).unwrap();
        }
        let supplied = Supplied {
            folder: dir.path().join("lab"),
            wanted: wanted.iter().map(ToString::to_string).collect(),
            allows_text: false,
            reads_all_sql: false,
        };
        let found = supplied.find(&[(dir.path().join("student"), 0)]);
        supplied.assemble(&found, &dir.path().join("to")).unwrap();
        (files(&dir.path().join("to")).iter().map(|file| fs::read_to_string(file).unwrap()).collect(), found)
    }

    #[test]
    fn a_student_adds_only_the_wanted_files_and_replaces_none() {
        let all = ["hw/dockerfile", "hw/compose.yaml", "hw/.env", "hw/src/app.py", "hw/src/test.py"];
        let (project, found) = assembled(&["Dockerfile", "src", "a.sql"], &all);
        assert_eq!(project, ["student/hw/dockerfile", "lab/compose.yaml", "student/hw/src/app.py", "lab/src/test.py"]);
        assert_eq!((found.missing, found.doubts), (vec!["a.sql".to_owned()], Vec::new()));
    }

    /// The file for each wanted path, `-` if it is absent, or only `?` if a person decides. A file's text can follow a `=`.
    fn taken(wanted: &str, handed_in: &str) -> String {
        taken_with(wanted, handed_in, false)
    }

    fn taken_with(wanted: &str, handed_in: &str, allows_text: bool) -> String {
        let dir = tempfile::tempdir().unwrap();
        let (student, folder) = (dir.path().join("student"), dir.path().join("lab"));
        let own = handed_in.split(", ").map(|file| file.split_once('=').unwrap_or((file, file)));
        for (file, text) in
            own.map(|(path, text)| (student.join(path), text)).chain([(folder.join("init.sql"), "A\nB\nC\n")])
        {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, text).unwrap();
        }
        let found = Supplied {
            folder,
            wanted: wanted.split(", ").map(str::to_owned).collect(),
            allows_text,
            reads_all_sql: false,
        }
        .find(&[(student.clone(), 0)]);
        let shown = |path| found.file(path).map_or("-", |file| file.strip_prefix(&student).unwrap().to_str().unwrap());
        if found.doubts.is_empty() { Vec::from_iter(wanted.split(", ").map(shown)).join(", ") } else { "?".to_owned() }
    }

    #[test]
    fn a_file_is_taken_if_only_one_can_be_meant() {
        for (wanted, handed_in) in [
            ("a.sql", "Ivanov.SQL"),
            ("a.sql", "hw/a.sql.txt"),
            ("schema.sql, queries.sql", "schema-1.sql, Ivanov queries.sql"),
            ("t1.sql, t2.sql", "t1-2.sql, t2 (1).sql"),
            ("src/t1.sql, src/t10.sql", "T_01.sql, other/t-10.sql"),
            ("t1.sql, t2.sql", "one/t1.sql, two/t2.sql"),
            ("ex1/q.sql, ex2/q.sql", "ex 1/q.sql, ex 2/q.sql"),
            ("ex1/day1.sql, ex2/day2.sql", "ex1/day1.sql, ex2/dya2.sql"),
            ("tache.sql, essai.sql", "tâche.sql, e\u{301}ssai.sql"),
            ("t1.sql, t2.sql", "lab3_1.sql, lab3_2.sql"),
        ] {
            assert_eq!(taken(wanted, handed_in), handed_in);
        }
        assert_eq!(taken("a.sql", "old/a.sql, a.sql, b.sql"), "a.sql");
    }

    #[test]
    fn queries_in_comments_count_only_if_there_are_no_others() {
        assert_eq!(taken("a.sql", "b.sql=--SELECT a\n--FROM t"), "b.sql");
        assert_eq!(taken("a.sql", "b.sql=-- Select a from t, c.sql=SELECT a FROM t"), "c.sql");
        assert_eq!(taken("a.sql", "b.sql=-- Write your queries here"), "-");
    }

    #[test]
    fn a_person_decides_if_a_file_that_could_be_meant_is_left() {
        for (wanted, handed_in) in [
            ("a.sql", "b.sql, old/c.sql"),
            ("a.sql", "old/a.sql, new/a.sql"),
            ("a.sql", "old/a.sql, final.sql"),
            ("a.sql", "homework.txt=select 1"),
            ("a.sql", "homework.txt=1) select 1"),
            ("a.sql", "homework.ipynb=[\"SELECT 1\"]"),
            ("a.sql", "homework.rtf=\\fs24 SELECT 1"),
            ("a.sql", "homework.docx=\0"),
            ("a.sql", "init.sql=A\nB\nC\nSELECT 1"),
            ("t1.sql, t2.sql", "t1.sql, second.sql"),
            ("t1.sql, t2.sql", "t1_and_2.sql"),
            ("t1.sql, t2.sql", "hw1.sql"),
            ("t1.sql, t2.sql", "hw1.sql, hw2.sql, draft2.sql"),
            ("t1.sql, t2.sql", "t1.sql, old/t1.sql, old/t2.sql"),
            ("Dockerfile, src", "Dockerfile, app/main.py"),
        ] {
            assert_eq!(taken(wanted, handed_in), "?", "{handed_in}");
        }
        assert_eq!(taken("t1.sql, t2.sql", "t1.sql, README.md=select 1, plan.png=\0, notes.txt"), "t1.sql, -");
    }

    #[test]
    fn a_document_is_taken_if_the_steps_skip_its_text() {
        for (handed_in, expected) in [
            ("README.md=select 1", "README.md"),
            ("a.md=select 1, README.md=select 2, plan.png=\0", "a.md"),
            ("README.md=select 1, work.pdf=\0", "?"),
            ("a.md=select 1, b.sql, c.sql", "?"),
        ] {
            assert_eq!(taken_with("a.sql", handed_in, true), expected, "{handed_in}");
        }
    }

    #[test]
    fn a_copy_of_the_handout_is_not_the_solution() {
        assert_eq!(taken("a.sql", "materials/model.sql=-- given\r\nA\r\n  B"), "-");
        for other in ["materials/model.sql=A\nB\nC\n", "init.sql=A\nD", "a.sql=-- write here"] {
            assert_eq!(taken("a.sql", &format!("homework.sql, {other}")), "homework.sql");
        }
    }
}
