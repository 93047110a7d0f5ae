//! The clients of a workload that sends HTTP requests, and its result.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use regex::Regex;

use super::client::Schedule;
use super::record::Record;
use super::shown::{self, About};
use crate::{Cancel, Recorder};
use labrun_lab::Text;
use labrun_lab::locale::english;
use labrun_lab::model::WorkloadStart;
use labrun_lab::results::StoppedRequests;
use labrun_observe::ObserveError;
use labrun_observe::http::{Answer, Call, Failure};
use labrun_observe::table;
use labrun_record::history::judge::WRONG_BODY;
use labrun_record::history::{Action, ErrorKind, Judgement, Op, Outcome, Server};

/// The most texts that are counted separately. Later ones are counted as [`OTHER`].
const MOST_ANSWERS: usize = 100;
const OTHER: &str = "…";
/// The longest such text, in characters.
const LONGEST_ANSWER: usize = 200;

/// What the clients of a workload share.
pub(super) struct Requests {
    pub call: Call,
    pub expected: Expected,
    pub schedule: Schedule,
    /// The time limit of a request.
    pub give_up: Duration,
    pub record: Arc<Record>,
    pub recorder: Arc<Recorder>,
}

/// Decides whether a request has succeeded.
#[derive(Default)]
pub(super) struct Expected {
    pub status: Option<u16>,
    pub body: Option<Regex>,
    /// The texts that `body` has matched.
    pub answers: Mutex<BTreeSet<String>>,
}

impl Requests {
    /// Runs the client with this number until it is cancelled. The error is that of the history file.
    pub async fn run(self: Arc<Self>, number: u32, stop: Cancel) -> Result<(), Text> {
        let mut next = self.schedule.first(number);
        while let Some(after) = self.schedule.wait(next, &self.record, &stop).await {
            next = after;
            let op = self.record.invoke(WorkloadStart::HTTP_PATH, number, Action::Write, None)?;
            let answer = self.call.send(self.give_up).await;
            let outcome = self.expected.outcome(answer, &|text| self.recorder.masked(text));
            self.record.end(Op { done_us: self.record.now_us(), outcome, ..op })?;
        }
        Ok(())
    }
}

impl Expected {
    fn outcome(&self, answer: Result<Answer, Failure>, mask: &dyn Fn(String) -> String) -> Outcome {
        let rejected = |cause: &str, error: String| Outcome::rejected(cause, error);
        let Answer { status, body, .. } = match answer {
            Ok(answer) => answer,
            Err(Failure { error, was_connected: true }) => {
                let is_late = matches!(error, ObserveError::TimedOut { .. });
                let kind = if is_late { ErrorKind::NoAnswer } else { ErrorKind::Other };
                return Outcome::Indeterminate { why: mask(english(error)), kind };
            }
            Err(Failure { error, .. }) => return rejected("connect", mask(english(error))),
        };
        // A redirect can lead to a login or an error page, so it succeeds only if the lab expects it.
        if self.status.map_or(status >= 300, |wanted| status != wanted) {
            return rejected(&status.to_string(), format!("status {status}"));
        }
        let node = match self.body.as_ref().map(|pattern| pattern.find(&body)) {
            Some(Some(found)) => {
                self.counted_as(mask(found.as_str().to_owned()).chars().take(LONGEST_ANSWER).collect())
            }
            Some(None) => return rejected(WRONG_BODY, "the body does not match `expect_body`".to_owned()),
            None => String::new(),
        };
        Outcome::Acked { by: Server { node, timeline: None, standby: false }, value: None }
    }

    fn counted_as(&self, text: String) -> String {
        let mut answers = self.answers.lock().unwrap_or_else(PoisonError::into_inner);
        if answers.len() < MOST_ANSWERS {
            answers.insert(text.clone());
        }
        if answers.contains(&text) { text } else { OTHER.to_owned() }
    }
}

/// The numbers of successful and of failed requests.
fn counts(judgement: &Judgement) -> (u64, u64) {
    let failed = judgement.paths.values().map(|path| path.rejected.values().sum::<u64>() + path.indeterminate);
    (judgement.acked(), failed.sum())
}

/// The texts that `expect_body` matched, with their numbers.
fn answers(judgement: &Judgement) -> impl Iterator<Item = (&String, &u64)> {
    judgement.paths.values().flat_map(|path| &path.acked_by).filter(|(text, _)| !text.is_empty())
}

/// The result of stopping the workload.
pub(super) fn result(judgement: &Judgement, about: &About<'_>) -> StoppedRequests {
    let (acked, failed) = counts(judgement);
    StoppedRequests {
        requests: acked + failed,
        acked,
        failed,
        acked_during_fault: judgement.acked_after_fault(),
        answers: answers(judgement).map(|(text, count)| (text.clone(), *count)).collect(),
        paths: judgement.paths.iter().map(|(name, path)| (name.clone(), shown::path_counts(path))).collect(),
        verdict: judgement.verdict().word().to_owned(),
        per_second: about.per_second,
        stalled_ms: about.stalled_ms,
    }
}

/// The same for the terminal.
pub(super) fn print(judgement: &Judgement) -> String {
    let header = ["path", "successful", "rejected", "no response", "longest gap, ms", "from, ms", "to, ms"];
    let rows: Vec<Vec<String>> = judgement.paths.iter().map(|(name, path)| shown::row(name, path)).collect();
    let (acked, failed) = counts(judgement);
    let mut lines = vec![format!("{}{failed} of {} requests failed", table::table(&header, &rows), acked + failed)];
    let rejected = judgement.paths.values().flat_map(|path| &path.rejected);
    lines.extend(rejected.map(|(cause, count)| format!("rejected: {cause} × {count}")));
    lines.extend(answers(judgement).map(|(text, count)| format!("answer: {text:?} × {count}")));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use labrun_lab::model::StepAction;
    use labrun_record::history::Kind;
    use labrun_record::history::hand::{acked, rejected, unknown};
    use labrun_record::history::judge::Evidence;

    use super::*;

    fn outcome(expected: &Expected, answer: Result<(u16, &str), bool>) -> String {
        let error = ObserveError::TimedOut { what: Text::default(), ms: 1 };
        let answer = answer.map(|(status, body)| Answer { status, body: body.to_owned(), ..Answer::default() });
        match expected.outcome(answer.map_err(|was_connected| Failure { error, was_connected }), &|text| text) {
            Outcome::Acked { by, .. } => format!("acked {}", by.node),
            Outcome::Rejected { sqlstate, .. } => sqlstate,
            Outcome::Indeterminate { .. } => "unknown".to_owned(),
        }
    }

    #[test]
    fn a_request_succeeds_only_with_the_right_status_and_body() {
        let expected = Expected { body: Regex::new(r"v\d+").ok(), ..Expected::default() };
        let answers = [Ok((200, "<p>v1</p>")), Ok((200, "none")), Ok((503, "v1")), Err(false), Err(true)];
        assert_eq!(answers.map(|answer| outcome(&expected, answer)), ["acked v1", "body", "503", "connect", "unknown"]);
        let denied = Expected { status: Some(401), ..Expected::default() };
        assert_eq!([401, 200].map(|status| outcome(&denied, Ok((status, "")))), ["acked ", "200"]);
        let many: BTreeSet<_> = (0..500).map(|number| outcome(&expected, Ok((200, &format!("v{number}"))))).collect();
        assert!(many.len() == MOST_ANSWERS + 1 && many.contains("acked …"));
    }

    #[test]
    fn a_redirect_succeeds_only_if_it_is_expected() {
        assert_eq!(outcome(&Expected::default(), Ok((302, ""))), "302");
        assert_eq!(outcome(&Expected { status: Some(302), ..Expected::default() }, Ok((302, ""))), "acked ");
    }

    #[test]
    fn the_result_has_its_type_and_says_nothing_about_rows() {
        let ops = [
            acked(1, "http", 0, 10, "v1", 1),
            rejected(2, "http", 20, 30, "503"),
            unknown(3, "http", 40, 50),
            acked(4, "http", 500, 510, "v2", 1),
        ];
        let paths = ["http".to_owned()];
        let judged = Kind::Http.judge(&Evidence {
            ops: &ops,
            stored: None,
            paths: &paths,
            span_us: (0, 600_000),
            fault_us: None,
        });
        let about = About { table: "", stored: None, missed_from: None, per_second: 6, stalled_ms: None };
        let (value, text) = (shown::value(&judged, &about), shown::print(&judged, None));
        let start = serde_json::from_value(json!({"name": "w", "http": {"on": "web", "path": "/"}})).unwrap();
        let stop: StepAction = serde_json::from_value(json!({"workload": {"stop": "w"}})).unwrap();
        assert_eq!(stop.result(&[&start]).differences("stop", &value), Vec::<String>::new());
        assert_eq!((&value["answers"], &value["paths"]["http"]["gap_ms"]), (&json!({"v1": 1, "v2": 1}), &json!(500)));
        assert!(text.contains("2 of 4 requests failed") && !text.contains("rows") && !text.contains("writ"), "{text}");
    }
}
