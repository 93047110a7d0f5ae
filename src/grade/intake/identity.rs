//! Who submitted a file, according to the names that learning management systems give to downloaded submissions.

use serde::{Deserialize, Serialize};

/// The identity of a student in the system that the submissions were downloaded from.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "system", rename_all = "lowercase")]
pub enum Identity {
    /// Moodle: `Anna Ivanova_123_assignsubmission_file_`.
    Moodle {
        /// The number in the grade sheet's first column. In a group assignment it is that of the group, or 0 for the students
        /// without a group.
        participant: u64,
    },
    /// Canvas: `ivanovaanna_LATE_123_456_lab.zip`.
    Canvas {
        /// The number in the gradebook's column `ID`.
        user: u64,
    },
    /// Gradescope: `submission_123`, with a file of metadata beside it.
    Gradescope {
        /// The number of the submission.
        submission: u64,
        /// The student's address, if the metadata has it.
        email: Option<String>,
        /// All students, if several submitted it together.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        members: Vec<Member>,
    },
    /// Classroom 50: `db-lab1_submissions_TIME/db-lab1-ivanova`. GitHub Classroom: `lab-1-submissions/lab-1-ivanova`.
    Github {
        /// The student's login.
        login: String,
    },
    /// Only the name of the file or folder is known.
    Name,
}

/// A member of a team.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Member {
    /// The student's name.
    pub name: String,
    /// The student's address.
    pub email: Option<String>,
}

/// What the name of a downloaded file or folder says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Named {
    /// The student's name.
    pub student: String,
    /// The student's identity.
    pub identity: Identity,
    /// Whether the system marked the submission as late.
    pub late: bool,
    /// The part of the name that the system added. Feedback files need it to be assigned to the student.
    pub prefix: String,
    /// The name that the student gave to the file; empty for a folder.
    pub file: String,
    /// The place of the file among several of one student, if the system numbers them.
    pub order: u64,
}

/// How the entries of a folder are named.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Naming {
    is_canvas: bool,
    /// The prefix of all repositories from GitHub.
    assignment: Option<String>,
}

impl Naming {
    /// Determines it from the folder's name and its entries. A single file can look as if it came from Canvas, so most of
    /// them must.
    pub fn of(folder: &str, entries: &[String]) -> Naming {
        let of_canvas = entries.iter().filter(|entry| canvas(entry).is_some()).count();
        let repositories: Vec<_> = entries.iter().filter(|entry| *entry != "scores.csv").collect();
        let of_classroom =
            |prefix: &String| !repositories.is_empty() && repositories.iter().all(|entry| entry.starts_with(prefix));
        let name = folder.strip_suffix("-submissions").or_else(|| Some(folder.rsplit_once("_submissions_")?.0));
        let assignment = name.map(|name| format!("{name}-")).filter(of_classroom);
        Naming { is_canvas: of_canvas > 0 && of_canvas * 2 >= entries.len(), assignment }
    }

    /// Whether the entries have names of such a system.
    pub fn is_known(&self, entries: &[String]) -> bool {
        self.is_canvas || self.assignment.is_some() || entries.iter().any(|entry| moodle(entry).is_some())
    }

    /// Reads the name of an entry.
    pub fn read(&self, entry: &str) -> Named {
        let known = moodle(entry).or_else(|| canvas(entry).filter(|_| self.is_canvas));
        known.or_else(|| self.classroom(entry)).unwrap_or_else(|| plain(entry))
    }

    fn classroom(&self, entry: &str) -> Option<Named> {
        let login = entry.strip_prefix(self.assignment.as_ref()?)?.to_owned();
        Some(Named { identity: Identity::Github { login: login.clone() }, ..named(&login, entry) })
    }
}

fn named(student: &str, prefix: &str) -> Named {
    Named {
        student: student.trim().to_owned(),
        identity: Identity::Name,
        late: false,
        prefix: prefix.to_owned(),
        file: String::new(),
        order: 0,
    }
}

/// `NAME_PARTICIPANT_assignsubmission_file_[FILE]`. Since Moodle 4.1, folders have no `_` at the end.
fn moodle(entry: &str) -> Option<Named> {
    let (owner, plugin) = entry.split_once("_assignsubmission_")?;
    let (name, participant) = match owner.rsplit_once('_') {
        Some((name, number)) => (name, number.parse().ok()?),
        None => (owner, 0),
    };
    let file = plugin.split_once('_').map_or("", |(_, file)| file);
    let prefix = entry.strip_suffix(file).unwrap_or(entry);
    Some(Named { identity: Identity::Moodle { participant }, file: file.to_owned(), ..named(name, prefix) })
}

/// `NAME_[LATE_]USER_ATTACHMENT_FILE`: like Canvas itself, this uses the first two numbers.
fn canvas(entry: &str) -> Option<Named> {
    let parts: Vec<&str> = entry.split('_').collect();
    let number = |part: &&str| part.parse::<u64>().ok();
    // The name of a team can be a number.
    let at = 1 + parts[1..].windows(2).position(|pair| pair.iter().all(|part| number(part).is_some()))?;
    let (before, [user, attachment, file @ ..]) = parts.split_at(at) else { return None };
    let late = before.last().is_some_and(|part| part.eq_ignore_ascii_case("late"));
    let name = before[..before.len() - usize::from(late)].join(" ");
    if name.is_empty() || file.is_empty() {
        return None;
    }
    Some(Named {
        identity: Identity::Canvas { user: number(user)? },
        late,
        file: file.join("_"),
        order: number(attachment)?,
        ..named(&name, &format!("{}_{user}_{attachment}_", before.join("_")))
    })
}

/// A name that no system made: `Ivanova_Anna.zip`. Browsers number files with the same name: `ivanova (1).zip`.
fn plain(entry: &str) -> Named {
    let name = ENDINGS.iter().find_map(|ending| strip_ignoring_case(entry, ending)).unwrap_or(entry);
    let numbered = name.strip_suffix(')').and_then(|rest| rest.rsplit_once(" ("));
    let numbered = numbered.and_then(|(name, number)| Some((name, number.parse::<u64>().ok()?)));
    let (name, order) = numbered.unwrap_or((name, 0));
    Named { order, ..named(&name.replace('_', " "), name) }
}

/// The endings of archives, longest first.
pub const ENDINGS: [&str; 14] = [
    ".tar.bz2", ".tar.zst", ".tar.gz", ".tar.xz", ".tbz2", ".tgz", ".txz", ".zip", ".tar", ".rar", ".bz2", ".gz",
    ".xz", ".7z",
];

/// The text without `ending`, whose letters can be upper or lower case.
pub fn strip_ignoring_case<'a>(text: &'a str, ending: &str) -> Option<&'a str> {
    let at = text.len().checked_sub(ending.len()).filter(|at| text.is_char_boundary(*at))?;
    text[at..].eq_ignore_ascii_case(ending).then_some(&text[..at])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(folder: &str, entries: &[&str]) -> Vec<Named> {
        let entries: Vec<String> = entries.iter().map(|entry| (*entry).to_owned()).collect();
        let naming = Naming::of(folder, &entries);
        entries.iter().map(|entry| naming.read(entry)).collect()
    }

    #[test]
    fn the_folders_and_files_of_moodle_are_recognized() {
        let names = [
            "Анна Иванова_12_assignsubmission_file_",
            "Bo_13_assignsubmission_file",
            "Bo_13_assignsubmission_file_a_b.zip",
        ];
        let [old, new, file] = &read("x", &names)[..] else { panic!() };
        assert_eq!((old.student.as_str(), &old.identity), ("Анна Иванова", &Identity::Moodle { participant: 12 }));
        assert_eq!((old.prefix.as_str(), old.file.as_str()), (names[0], ""));
        assert_eq!((new.prefix.as_str(), new.file.as_str()), (names[1], ""));
        assert_eq!((file.prefix.as_str(), file.file.as_str()), ("Bo_13_assignsubmission_file_", "a_b.zip"));
        let default = &read("x", &["Default group_assignsubmission_file"])[0];
        assert_eq!(
            (default.student.as_str(), &default.identity),
            ("Default group", &Identity::Moodle { participant: 0 })
        );
    }

    #[test]
    fn the_files_of_canvas_are_recognized_if_most_have_such_names() {
        let names = ["ivanovaanna_LATE_123_456_lab_1.zip", "petrov_124_457_lab.zip"];
        let [late, other] = &read("x", &names)[..] else { panic!() };
        assert_eq!((late.student.as_str(), &late.identity), ("ivanovaanna", &Identity::Canvas { user: 123 }));
        assert!(late.late && !other.late);
        assert_eq!(
            (late.prefix.as_str(), late.file.as_str(), late.order),
            ("ivanovaanna_LATE_123_456_", "lab_1.zip", 456)
        );
        assert_eq!(read("x", &["7_123_456_lab.zip"])[0].identity, Identity::Canvas { user: 123 });
        let own = &read("x", &["lab_2026_12_final.zip", "petrov.zip", "sidorov.zip"])[0];
        assert_eq!((own.student.as_str(), &own.identity), ("lab 2026 12 final", &Identity::Name));
    }

    #[test]
    fn repositories_of_github_classroom_contain_the_login() {
        let read = read("lab-1-submissions", &["lab-1-ivanova", "lab-1-petrov-b"]);
        assert_eq!(read[1].identity, Identity::Github { login: "petrov-b".to_owned() });
        assert_eq!(read[1].student, "petrov-b");
    }

    #[test]
    fn repositories_of_classroom_50_contain_the_login() {
        let read = read("db-lab1_submissions_2027_01_15_T_10_00_00", &["db-lab1-petrov-b", "scores.csv"]);
        assert_eq!(read[0].identity, Identity::Github { login: "petrov-b".to_owned() });
        assert_eq!(read[1].identity, Identity::Name);
    }

    #[test]
    fn other_names_are_the_students_names() {
        let read = read("x", &["Ivanova_Anna.ZIP", "petrov (2).tar.gz", "Сидоров"]);
        let seen: Vec<_> = read.iter().map(|named| (named.student.as_str(), named.order)).collect();
        assert_eq!(seen, [("Ivanova Anna", 0), ("petrov", 2), ("Сидоров", 0)]);
    }
}
