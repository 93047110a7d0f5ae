//! The changes that can be made to a project, and their order.

use std::collections::HashMap;
use std::path::Path;
use std::sync::LazyLock;
use std::{fs, io};

use labrun_compose::project::{OVERRIDE_NAMES, Project, Service};
use labrun_lab::diagnostic::passwords;
use regex::Regex;
use serde::Serialize;
use serde_json::json;

use super::builds::BuildInputs;
use crate::digest::digest;
use crate::intake::unpack::files;

const LARGEST_FILE: u64 = 64 << 10;
const LONGEST_LINE: usize = 300;
const MOST_FILES: usize = 200;
/// The most words and numbers of a line that are changed.
const MOST_WORDS: usize = 6;
/// Files that no container needs, or in which any change only breaks a checksum.
const LEFT_ALONE: [&str; 9] =
    [".md", ".pem", ".crt", ".key", ".lock", ".gitignore", ".example", "LICENSE", "answers.yaml"];

static WORD: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\b(?:[A-Za-z_]\w{2,}|\d+)").ok());

/// A kind of change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    /// A line is deleted.
    Deleted,
    /// A word has one more letter.
    Word,
    /// A number is another one.
    Number,
    /// A service does nothing.
    Idle,
}

/// One change of a project.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Change {
    /// Its kind.
    pub kind: ChangeKind,
    /// The file, in the project.
    pub file: String,
    /// The line, counted from 1.
    pub line: usize,
    /// That line without its passwords, or the name of the service that does nothing.
    pub before: String,
    /// The changed line.
    pub after: Option<String>,
    /// The new line as it is written, or the override file.
    #[serde(skip)]
    text: String,
}

impl Change {
    /// A name that is the same in each call.
    pub fn name(&self) -> String {
        format!("change-{}", &digest(json!([self.kind, self.file, self.line, self.text]).to_string().as_bytes())[..8])
    }

    pub(super) fn apply(&self, project: &Path) -> io::Result<()> {
        if self.kind == ChangeKind::Idle {
            // Compose 1 reads only the override file that is named like the compose file.
            let (stem, extension) = self.file.rsplit_once('.').unwrap_or_default();
            return fs::write(project.join(format!("{stem}.override.{extension}")), &self.text);
        }
        let (path, mut text) = (project.join(&self.file), String::new());
        for (index, line) in fs::read_to_string(&path)?.split_inclusive('\n').enumerate() {
            text += if index + 1 == self.line { &self.text } else { line };
        }
        fs::write(path, text)
    }
}

/// Why a file is not changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Omission {
    /// A build sees it before its last download.
    BeforeDownload,
    /// It is a document, a certificate, a lock file or an example.
    Document,
    /// It is too large, or no text in UTF-8.
    NoSmallText,
    /// The project has too many files.
    TooMany,
}

/// A file that is not changed.
#[derive(Debug, Clone, Serialize)]
pub struct LeftOut {
    /// Its path in the project.
    pub file: String,
    /// Why.
    pub reason: Omission,
    /// The last line that is left out, if later ones are changed.
    pub up_to_line: Option<usize>,
}

/// All changes of the project in `dir`, and what they leave out. Services can only be changed if it `has_own_services`.
pub fn of_project(dir: &Path, has_own_services: bool) -> (Vec<Change>, Vec<LeftOut>) {
    let project = labrun_compose::read(dir).map(|read| read.project).unwrap_or_default();
    let read = |path: &str| {
        dir.join(path).metadata().ok().filter(|found| found.len() <= LARGEST_FILE)?;
        fs::read_to_string(dir.join(path)).ok().filter(|text| !text.contains('\0'))
    };
    let (inputs, mut all) = (BuildInputs::of(&project, read), Vec::new());
    let paths = files(dir).into_iter().filter_map(|file| Some(file.strip_prefix(dir).ok()?.to_str()?.to_owned()));
    let (mut left_out, mut changed_files) = (Vec::new(), 0);
    for path in paths {
        let text = if LEFT_ALONE.iter().any(|end| path.ends_with(end)) {
            Err(Omission::Document)
        } else if changed_files >= MOST_FILES {
            Err(Omission::TooMany)
        } else {
            read(&path).ok_or(Omission::NoSmallText)
        };
        let text = match text {
            Ok(text) => text,
            Err(reason) => {
                left_out.push(LeftOut { file: path, reason, up_to_line: None });
                continue;
            }
        };
        let (lines, is_compose) = (Vec::from_iter(text.split_inclusive('\n')), project.parts.contains(&path));
        let kept = (1..=lines.len()).take_while(|number| inputs.contains(&path, *number, is_compose)).count();
        for (index, line) in lines.iter().enumerate().skip(kept) {
            all.extend(of_line(&path, index + 1, line, inputs.is_dockerfile(&path)));
        }
        changed_files += usize::from(kept < lines.len());
        if kept > 0 {
            let up_to_line = (kept < lines.len()).then_some(kept);
            left_out.push(LeftOut { file: path, reason: Omission::BeforeDownload, up_to_line });
        }
    }
    let has_override = OVERRIDE_NAMES.iter().any(|name| dir.join(name).exists());
    if has_own_services && !has_override {
        let own = project.services.iter().filter(|service| Some(&service.at.file) == project.compose.as_ref());
        all.extend(own.map(|service| idle(service, &project)));
    }
    (all, left_out)
}

fn of_line(file: &str, number: usize, line: &str, is_dockerfile: bool) -> Vec<Change> {
    let (content, masked) = (line.trim(), passwords::masked(line));
    let is_comment = ["#", "//", "-- "].iter().any(|start| content.starts_with(start));
    if is_comment || content.len() > LONGEST_LINE || !content.contains(char::is_alphanumeric) {
        return Vec::new();
    }
    let change = |kind, text: String, after: Option<String>| Change {
        kind,
        file: file.to_owned(),
        line: number,
        before: masked.trim().to_owned(),
        after,
        text,
    };
    let mut all = vec![change(ChangeKind::Deleted, String::new(), None)];
    // Another keyword only gives a syntax error, and another password is as good.
    let words = WORD.iter().flat_map(|word| word.find_iter(&masked)).skip(usize::from(is_dockerfile));
    for word in words.take(MOST_WORDS) {
        let (kind, new) = match word.as_str().parse::<u32>() {
            Ok(number) => (ChangeKind::Number, (u64::from(number) + 1).to_string()),
            Err(_) => (ChangeKind::Word, format!("{}x", word.as_str())),
        };
        let with_new = |line: &str| format!("{}{new}{}", &line[..word.start()], &line[word.end()..]);
        let text = with_new(line);
        // Without its name, a password would no longer be recognized and masked.
        if passwords::masked(&text) == with_new(&masked) {
            all.push(change(kind, text, Some(with_new(&masked).trim().to_owned())));
        }
    }
    all
}

/// The service ends at once if another one waits for that. Otherwise it sleeps, and counts as healthy.
fn idle(service: &Service, project: &Project) -> Change {
    let is_job = project.awaits_end_of(&service.name);
    let settings = json!({
        "entrypoint": ["sleep"], "command": [if is_job { "0" } else { "86400" }], "stop_signal": "SIGKILL",
        "healthcheck": {"test": ["CMD", "true"], "interval": "1s"},
    });
    Change {
        kind: ChangeKind::Idle,
        file: service.at.file.clone(),
        line: service.at.line,
        before: service.name.clone(),
        after: None,
        text: json!({"services": {&service.name: settings}}).to_string(),
    }
}

/// A random order in which each line gets its turn before any gets a second one. At least half of the lines are
/// deleted first, because that shows whether they are needed.
pub fn in_order(mut all: Vec<Change>, seed: u64) -> Vec<Change> {
    let random = |change: &Change| digest(format!("{seed} {}", change.name()).as_bytes());
    all.sort_by_cached_key(|change| {
        let lot = random(change);
        (change.kind != ChangeKind::Deleted || lot.as_str() >= "8", lot)
    });
    let mut turns = HashMap::<_, usize>::new();
    let mut with_turns = Vec::new();
    for change in all {
        let turn = turns.entry((change.file.clone(), change.line, change.kind == ChangeKind::Idle)).or_default();
        *turn += 1;
        with_turns.push((*turn, digest(random(&change).as_bytes()), change));
    }
    with_turns.sort_by(|a, b| (a.0, &a.1).cmp(&(b.0, &b.1)));
    with_turns.into_iter().map(|(.., change)| change).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn project() -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for (path, text) in [
            ("compose.yaml", "services:\n  web: {build: .}\n"),
            ("Dockerfile", "FROM nginx\nUSER web\n"),
            ("a.conf", "# a note\nlisten 80;\r\n}\nDB_PASSWORD=plum\n"),
            ("README.md", "Words"),
        ] {
            fs::write(dir.path().join(path), text).unwrap();
        }
        dir
    }

    #[test]
    fn a_change_affects_one_line_and_shows_no_password() {
        let dir = project();
        let (all, _) = of_project(dir.path(), true);
        let of = |file: &str| {
            Vec::from_iter(all.iter().filter(|it| it.file == file).map(|it| (it.line, it.after.as_deref())))
        };
        assert_eq!(of("a.conf"), [(2, None), (2, Some("listenx 80;")), (2, Some("listen 81;")), (4, None)]);
        assert_eq!((of("Dockerfile"), of("README.md")), (vec![(2, None), (2, Some("USER webx"))], vec![]));
        assert!(!json!(all).to_string().contains("plum") && all.iter().any(|it| it.kind == ChangeKind::Idle));
        all.iter().find(|it| it.kind == ChangeKind::Number).unwrap().apply(dir.path()).unwrap();
        assert_eq!(
            fs::read_to_string(dir.path().join("a.conf")).unwrap(),
            "# a note\nlisten 81;\r\n}\nDB_PASSWORD=plum\n"
        );
    }

    #[test]
    fn the_seed_gives_the_order_and_each_line_has_its_turn() {
        let (all, _) = of_project(project().path(), false);
        let order = |seed| in_order(all.clone(), seed);
        assert!(order(1) == order(1) && order(1) != order(2));
        let lines = std::collections::BTreeSet::from_iter(order(1).into_iter().take(5).map(|it| (it.file, it.line)));
        assert_eq!(lines.len(), 5);
    }

    #[test]
    fn what_is_left_out_is_listed_with_its_reason() {
        let dir = project();
        fs::write(dir.path().join("Dockerfile"), "FROM python\ncopy . .\nRUN pip \\\n install .\nUSER web\n").unwrap();
        let (_, left_out) = of_project(dir.path(), true);
        let of = |file: &str| left_out.iter().find(|it| it.file == file).map(|it| (it.reason, it.up_to_line));
        assert_eq!(of("Dockerfile"), Some((Omission::BeforeDownload, Some(4))));
        assert_eq!(of("a.conf"), Some((Omission::BeforeDownload, None)));
        assert_eq!((of("README.md"), of("compose.yaml")), (Some((Omission::Document, None)), None));
    }
}
