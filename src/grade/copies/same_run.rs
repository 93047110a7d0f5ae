//! Finds submissions with results of the same run. All students start from the same files, so similar files prove little. But
//! two clusters never have the same system identifier, the same container, or log lines of the same milliseconds.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::sync::LazyLock;

use labrun_lab::model::Text;
use labrun_lab::text;
use regex::bytes::Regex;
use serde::{Deserialize, Serialize};

use crate::intake::unpack::files;

/// The largest file to search.
const MAX_BYTES: u64 = 8 << 20;
/// A file with a zero byte among this many first bytes is not text, as for Git.
const FIRST_BYTES: u64 = 8_000;
/// How many log lines of the same millisecond two submissions need.
const LINES: usize = 3;
/// The largest part of a course that can share evidence. What more students have is probably from the assignment.
const MOST: f64 = 0.2;

/// PostgreSQL's system identifiers of this decade, ids of containers, and times of log lines.
static EVIDENCE: LazyLock<Regex> = LazyLock::new(|| {
    // With the word boundaries of Unicode, the search would be many times slower in Russian text.
    let pattern = r"(?-u)\b(?P<system>[67]\d{18})\b|(?P<digest>sha256:)?\b(?P<container>[0-9a-f]{64})\b|\b(?P<time>\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d[.,]\d{3})\d*\b";
    Regex::new(pattern).expect("the pattern is valid")
});

/// The level of a message, which sets a server's log apart from sample data with times.
static LOG_LEVEL: LazyLock<Regex> = LazyLock::new(|| {
    let pattern =
        r"(?-u)\b(?:LOG|INFO|WARN|WARNING|ERROR|FATAL|DEBUG|NOTICE|DETAIL|HINT|STATEMENT)(?::| +\[|\]| +- )|.level.:";
    Regex::new(pattern).expect("the pattern is valid")
});
/// The most bytes between the time of a log line and its level.
const LEVEL_DISTANCE: usize = 100;

/// The kind of evidence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// PostgreSQL's system identifier.
    System,
    /// The id of a container.
    Container,
    /// The times of log lines.
    Time,
}

impl Kind {
    /// What it is.
    pub fn title(self) -> Text {
        match self {
            Kind::System => text!("системный идентификатор PostgreSQL", "PostgreSQL's system identifier"),
            Kind::Container => text!("идентификатор контейнера", "the id of a container"),
            Kind::Time => {
                text!("время строк журнала с точностью до миллисекунды", "the times of log lines, to the millisecond")
            }
        }
    }
}

/// The evidence in the files of a submission, each with the first file that contains it.
pub type Evidence = BTreeMap<(Kind, String), String>;

/// Two submissions with results of the same run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pair {
    /// The folders of the students.
    pub students: [String; 2],
    /// The kind of the evidence.
    pub kind: Kind,
    /// The evidence.
    pub found: Vec<String>,
    /// The files that contain the first of it.
    pub files: [String; 2],
}

/// Two students, and the evidence of one kind that both have.
type Shared<'a> = ((&'a String, &'a String, Kind), Vec<&'a (Kind, String)>);

/// Searches the files of a submission.
pub fn evidence(folder: &Path) -> Evidence {
    let mut evidence = Evidence::new();
    for file in files(folder) {
        let Some(text) = text(&file) else { continue };
        let name = file.strip_prefix(folder).unwrap_or(&file).display().to_string();
        for found in EVIDENCE.captures_iter(&text) {
            // The digest of an image is the same for everybody.
            let of =
                |kind, name: &str| Some((kind, String::from_utf8_lossy(found.name(name)?.as_bytes()).into_owned()));
            let one = of(Kind::System, "system")
                .or_else(|| of(Kind::Container, "container").filter(|_| found.name("digest").is_none()))
                .or_else(|| of(Kind::Time, "time"));
            if found.name("time").is_some_and(|time| !is_in_log_line(&text, time.start())) {
                continue;
            }
            if let Some(one) = one {
                evidence.entry(one).or_insert_with(|| name.clone());
            }
        }
    }
    evidence
}

fn is_in_log_line(text: &[u8], at: usize) -> bool {
    let before = text[at.saturating_sub(LEVEL_DISTANCE)..at].rsplit(|byte| *byte == b'\n').next();
    let after = text[at..text.len().min(at + LEVEL_DISTANCE)].split(|byte| *byte == b'\n').next();
    before.into_iter().chain(after).any(|part| LOG_LEVEL.is_match(part))
}

/// The content of a file, unless it is large or not text, such as a screenshot.
fn text(path: &Path) -> Option<Vec<u8>> {
    let mut file = File::open(path).ok().filter(|file| file.metadata().is_ok_and(|found| found.len() <= MAX_BYTES))?;
    let mut text = Vec::new();
    file.by_ref().take(FIRST_BYTES).read_to_end(&mut text).ok().filter(|_| !text.contains(&0))?;
    file.read_to_end(&mut text).ok()?;
    Some(text)
}

/// The pairs with the same evidence. `all` has the evidence by the students' folders.
pub fn pairs(all: &BTreeMap<String, Evidence>) -> Vec<Pair> {
    let mut owners = BTreeMap::<&(Kind, String), BTreeSet<&String>>::new();
    for (student, evidence) in all {
        for one in evidence.keys() {
            owners.entry(one).or_default().insert(student);
        }
    }
    let most = ((all.len() as f64 * MOST) as usize).max(2);
    let mut pairs = BTreeMap::<(&String, &String, Kind), Vec<&(Kind, String)>>::new();
    for (one, students) in owners.iter().filter(|(_, students)| (2..=most).contains(&students.len())) {
        for (place, first) in students.iter().enumerate() {
            for second in students.iter().skip(place + 1) {
                pairs.entry((first, second, one.0)).or_default().push(one);
            }
        }
    }
    let enough = |kind: Kind, count: usize| kind != Kind::Time || count >= LINES;
    let pair = |((first, second, kind), found): Shared<'_>| {
        let file = |student: &String| all[student][found[0]].clone();
        Pair {
            students: [first.clone(), second.clone()],
            kind,
            files: [file(first), file(second)],
            found: found.iter().map(|(_, text)| text.clone()).collect(),
        }
    };
    pairs.into_iter().filter(|((_, _, kind), found)| enough(*kind, found.len())).map(pair).collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn all(texts: &[(&str, String)]) -> BTreeMap<String, Evidence> {
        let dir = tempfile::tempdir().unwrap();
        let one = |(name, text): &(&str, String)| {
            let folder = dir.path().join(name);
            fs::create_dir(&folder).unwrap();
            fs::write(folder.join("report.md"), text).unwrap();
            ((*name).to_owned(), evidence(&folder))
        };
        texts.iter().map(one).collect()
    }

    #[test]
    fn the_same_run_in_two_submissions_is_found() {
        let id = "7300000000000000001";
        let container = "ab".repeat(32);
        let times = |second: u32| {
            (0..3).map(|ms| format!("2026-12-01 10:00:{second:02}.{ms:03} UTC [1] LOG:  x\n")).collect::<String>()
        };
        let found = pairs(&all(&[
            ("anna", format!("system id {id}\nsha256:{container}\n{}", times(1))),
            ("bo", format!("{{\"x\": {id}}}\nsha256:{container}\n{}", times(2))),
            ("cleo", format!("7300000000000000002 {container} {}", times(2))),
            ("dan", String::new()),
        ]));
        let seen: Vec<_> = found.iter().map(|pair| (pair.students.join(" "), pair.kind, pair.found.len())).collect();
        assert_eq!(seen, [("anna bo".to_owned(), Kind::System, 1), ("bo cleo".to_owned(), Kind::Time, 3)]);
        assert_eq!(found[0].files, ["report.md", "report.md"]);
    }

    #[test]
    fn times_in_sample_data_are_no_evidence() {
        let data = || (0..5).map(|ms| format!("{ms}\tERROR\t2019-03-04 10:15:21.41{ms}\n")).collect::<String>();
        assert_eq!(pairs(&all(&[("anna", data()), ("bo", data())])), []);
    }

    #[test]
    fn pictures_are_not_searched() {
        let found =
            all(&[("picture", "PNG\0 7300000000000000001".to_owned()), ("text", "так 7300000000000000001".to_owned())]);
        assert_eq!((found["picture"].len(), found["text"].len()), (0, 1));
    }

    #[test]
    fn what_many_students_have_is_from_the_assignment() {
        let same = || "7300000000000000001".to_owned();
        let names: Vec<String> = (0..10).map(|number| format!("s{number}")).collect();
        let texts: Vec<_> = names.iter().map(|name| (name.as_str(), same())).collect();
        assert_eq!(pairs(&all(&texts)), []);
    }
}
