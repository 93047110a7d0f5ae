//! Follows a verification of another labrun process through the files that it writes: its current step and the progress
//! of its workloads.
//!
//! It reads only the new lines of `runs/latest/events.jsonl` and `history.jsonl`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Serialize;

use super::tail::Tail;
use labrun_deploy::lock::running_command;
use labrun_lab::model::{Lang, Text};
use labrun_record::history::{Line, Outcome};
use labrun_record::{Event, Stamped};

/// The progress of a run.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Progress {
    /// The run; none if there is none.
    pub run: Option<String>,
    /// Whether it has ended.
    pub ended: bool,
    /// `part/check/step`, and the condition for which it is waiting.
    pub step: Option<(String, Option<String>)>,
    /// The paths of the workloads.
    #[serde(rename = "ways")]
    pub paths: BTreeMap<String, PathProgress>,
}

/// The progress of one path of a workload.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct PathProgress {
    /// Acknowledged writes.
    pub acked: u64,
    /// Rejected writes.
    pub rejected: u64,
    /// Writes with an unknown outcome.
    pub indeterminate: u64,
    /// Answered reads.
    pub reads: u64,
    /// The time since the last acknowledged write, in ms. It stops when the clients stop.
    pub silent_ms: u64,
    /// Whether the clients have stopped.
    pub stopped: bool,
    /// When the last write was acknowledged, in µs since the start of the run.
    #[serde(skip)]
    last_us: u64,
}

/// Follows the newest run of a deployment.
#[derive(Debug)]
pub struct Follow {
    latest: PathBuf,
    lang: Lang,
    folder: Option<PathBuf>,
    events: Tail,
    history: Tail,
    progress: Progress,
}

impl Follow {
    /// Follows the runs of the deployment in `dir`.
    pub fn new(dir: &Path, lang: Lang) -> Follow {
        Follow {
            latest: dir.join("runs/latest"),
            lang,
            folder: None,
            events: Tail::default(),
            history: Tail::default(),
            progress: Progress::default(),
        }
    }

    /// Reads the new lines.
    pub fn look(&mut self) -> &Progress {
        let folder = labrun_operation::folder_link::follow(&self.latest).canonicalize().ok();
        if folder != self.folder {
            let run = folder.as_ref().and_then(|folder| Some(folder.file_name()?.to_string_lossy().into_owned()));
            *self =
                Follow { folder, ..Follow::new(&PathBuf::new(), self.lang) }.below(std::mem::take(&mut self.latest));
            self.progress.run = run;
        }
        if let Some(folder) = self.folder.clone() {
            let (lang, progress) = (self.lang, &mut self.progress);
            self.events.lines(&folder.join("events.jsonl"), |line| {
                if let Ok(event) = serde_json::from_slice(line) {
                    progress.event(&event, lang);
                }
            });
            self.history.lines(&folder.join("history.jsonl"), |line| {
                if let Ok(line) = serde_json::from_slice(line) {
                    progress.line(&line);
                }
            });
            // A labrun that was killed writes no last event.
            let dir = self.latest.parent().and_then(Path::parent);
            self.progress.ended |= dir.and_then(running_command).is_none();
            if self.progress.ended {
                self.progress.paths.values_mut().for_each(|path| path.stopped = true);
            }
        }
        &self.progress
    }

    fn below(mut self, latest: PathBuf) -> Follow {
        self.latest = latest;
        self
    }
}

impl Progress {
    fn event(&mut self, event: &Stamped, lang: Lang) {
        let words = |text: &Text| text.get(lang).to_owned();
        match &event.event {
            Event::StepStarted { scope, .. } => self.step = Some((scope.clone(), None)),
            Event::Waiting { scope, not_yet, .. } => self.step = Some((scope.clone(), Some(words(not_yet)))),
            Event::StepFinished { .. } => self.step = None,
            Event::RunFinished { .. } => self.ended = true,
            _ => {}
        }
    }

    fn line(&mut self, line: &Line) {
        let now_us = match line {
            Line::Begin { at_us, workload, paths, .. } => {
                for path in paths {
                    self.paths.insert(
                        format!("{workload} · {path}"),
                        PathProgress { last_us: *at_us, ..PathProgress::default() },
                    );
                }
                *at_us
            }
            Line::Invoke { sent_us, .. } => *sent_us,
            Line::End { workload, op } => {
                let counts = self.paths.entry(format!("{workload} · {}", op.path)).or_default();
                match (&op.outcome, op.is_write()) {
                    (Outcome::Acked { .. }, true) => (counts.acked, counts.last_us) = (counts.acked + 1, op.done_us),
                    (Outcome::Acked { .. }, false) => counts.reads += 1,
                    (Outcome::Rejected { .. }, true) => counts.rejected += 1,
                    (Outcome::Indeterminate { .. }, true) => counts.indeterminate += 1,
                    (_, false) => {}
                }
                op.done_us
            }
            Line::Halt { workload, .. } => {
                let own = format!("{workload} · ");
                let paths = self.paths.iter_mut().filter(|(name, _)| name.starts_with(&own));
                paths.for_each(|(_, counts)| counts.stopped = true);
                return;
            }
            Line::Fault { .. } | Line::Stored { .. } => return,
        };
        for counts in self.paths.values_mut().filter(|counts| !counts.stopped) {
            counts.silent_ms = now_us.saturating_sub(counts.last_us) / 1000;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use labrun_deploy::Lock;
    use labrun_record::Verdict;
    use labrun_record::history::hand::{acked, rejected};

    fn add(path: &Path, text: &str) {
        let old = fs::read_to_string(path).unwrap_or_default();
        fs::write(path, old + text).unwrap();
    }

    fn event(event: Event) -> String {
        serde_json::to_string(&Stamped { seq: 1, at_ms: 1, event }).unwrap() + "\n"
    }

    fn line(line: Line) -> String {
        serde_json::to_string(&line).unwrap() + "\n"
    }

    #[test]
    fn new_lines_are_read_once_and_the_next_run_is_read_from_its_start() {
        let folder = tempfile::tempdir().unwrap();
        let lock = Lock::take(folder.path(), "labrun verify").unwrap();
        let mut follow = Follow::new(folder.path(), Lang::En);
        assert_eq!(follow.look(), &Progress::default());
        let runs = folder.path().join("runs");
        let run = runs.join("one");
        fs::create_dir_all(&run).unwrap();
        std::os::unix::fs::symlink("one", runs.join("latest")).unwrap();
        let step = |id: &str| Event::StepStarted { scope: format!("p/c/{id}"), title: Text::default() };
        let cut = event(step("second"));
        add(&run.join("events.jsonl"), &(event(step("first")) + &cut[..9]));
        let begin = Line::Begin { workload: "w".into(), table: "t".into(), at_us: 0, paths: vec!["proxy".into()] };
        let first = Line::End { workload: "w".into(), op: acked(1, "proxy", 1, 2, "a", 1) };
        add(&run.join("history.jsonl"), &(line(begin) + &line(first)));
        let seen = follow.look().clone();
        assert_eq!((seen.run.as_deref(), seen.step), (Some("one"), Some(("p/c/first".to_owned(), None))));
        add(&run.join("events.jsonl"), &cut[9..]);
        let second = Line::End { workload: "w".into(), op: rejected(2, "proxy", 4, 302, "25006") };
        add(&run.join("history.jsonl"), &line(second));
        let seen = follow.look().clone();
        assert_eq!(seen.step, Some(("p/c/second".to_owned(), None)));
        let counts = seen.paths["w · proxy"];
        assert_eq!((counts.acked, counts.rejected, counts.silent_ms), (1, 1, 300));
        let halt = Line::Halt { workload: "w".into(), at_us: 400 };
        let other = Line::End { workload: "other".into(), op: acked(3, "proxy", 89_000, 90_000, "a", 1) };
        add(&run.join("history.jsonl"), &(line(halt) + &line(other)));
        let counts = follow.look().paths["w · proxy"];
        assert_eq!((counts.stopped, counts.silent_ms), (true, 300), "stopped clients do not get older");
        add(&run.join("events.jsonl"), &event(Event::RunFinished { verdict: Verdict::Pass, points: (1, 1) }));
        assert!(follow.look().ended);
        fs::create_dir(runs.join("two")).unwrap();
        fs::remove_file(runs.join("latest")).unwrap();
        std::os::unix::fs::symlink("two", runs.join("latest")).unwrap();
        let seen = follow.look().clone();
        assert_eq!(seen, Progress { run: Some("two".to_owned()), ..Progress::default() });
        lock.remove().unwrap();
        assert!(follow.look().ended, "the verification was killed");
    }
}
