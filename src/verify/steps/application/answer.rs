//! What an application's answer says about its write. These are pure functions.

use regex::Regex;

use crate::steps::bounded;
use labrun_lab::locale::english;
use labrun_observe::ObserveError;
use labrun_observe::http::{self, Failure};
use labrun_record::history::{ErrorKind, Outcome, Server};

use super::request::REQUEST_LIMIT;

/// How much of an error's body or output is kept, in characters.
const LONGEST_ERROR: usize = 160;

/// What a request has got.
#[derive(Debug, PartialEq)]
pub(super) struct Answer {
    pub outcome: Outcome,
    /// Set if the application works, but does not take the request as it is.
    pub refusal: Option<Refusal>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Refusal {
    /// 302 or 303, which can also mean success.
    Redirect,
    /// Another status from 300 to 499.
    Status,
}

/// The answers that the lab takes for a success.
#[derive(Default)]
pub(super) struct Success<'a> {
    pub status: Option<u16>,
    pub body: Option<&'a Regex>,
    pub location: Option<&'a str>,
}

impl Answer {
    pub fn acknowledged() -> Answer {
        let by = Server { node: String::new(), timeline: None, standby: false };
        Answer { outcome: Outcome::Acked { by, value: None }, refusal: None }
    }

    pub fn unknown(why: String) -> Answer {
        Answer { outcome: Outcome::unknown(why), refusal: None }
    }

    pub fn none_in_time() -> Answer {
        let why = format!("no answer within {} s", REQUEST_LIMIT.as_secs());
        Answer { outcome: Outcome::Indeterminate { why, kind: ErrorKind::NoAnswer }, refusal: None }
    }

    /// After a status from 500, the row may be stored or not: the application may not know that itself.
    pub fn of_http(answer: Result<http::Answer, Failure>, success: &Success<'_>) -> Answer {
        let answer = match answer {
            Ok(answer) => answer,
            Err(Failure { error: ObserveError::TimedOut { .. }, .. }) => return Answer::none_in_time(),
            Err(Failure { error, was_connected: true }) => return Answer::unknown(english(error)),
            Err(Failure { error, .. }) => {
                let outcome = Outcome::rejected("connect", english(error));
                return Answer { outcome, refusal: None };
            }
        };
        if success.includes(&answer) {
            return Answer::acknowledged();
        }

        let status = answer.status;
        let error = match answer.headers.get("location").filter(|_| is_redirect(status)) {
            Some(location) => with_details(format!("status {status}"), &format!("Location: {location}")),
            None => with_details(format!("status {status}"), &answer.body),
        };
        match status {
            // A form's handler redirects after an error of its database, too.
            302 | 303 => Answer { refusal: Some(Refusal::Redirect), ..Answer::unknown(error) },
            // The request took too long, and may have been carried out.
            408 | 499 => Answer::unknown(error),
            300..500 => {
                let outcome = Outcome::rejected(status.to_string(), error);
                Answer { outcome, refusal: Some(Refusal::Status) }
            }
            _ => Answer::unknown(error),
        }
    }
}

impl Success<'_> {
    fn includes(&self, answer: &http::Answer) -> bool {
        let status = answer.status;
        if self.status.is_some_and(|expected| status != expected) {
            return false;
        }
        if self.body.is_some_and(|pattern| !pattern.is_match(&answer.body)) {
            return false;
        }

        // 301, 307 and 308 ask the client to send its request again elsewhere.
        let can_follow_write = matches!(status, 302 | 303);
        if let Some(expected) = self.location {
            return can_follow_write && answer.headers.get("location").is_some_and(|found| leads_to(found, expected));
        }
        match self.status {
            Some(_) => can_follow_write || !is_redirect(status),
            None => (200..300).contains(&status),
        }
    }
}

fn is_redirect(status: u16) -> bool {
    (300..400).contains(&status)
}

/// The whole `Location` must fit, because the page of an error often begins like that of a success. The server's own name in it
/// does not matter.
fn leads_to(location: &str, expected: &str) -> bool {
    let pieces: Vec<String> = expected.split('*').map(regex::escape).collect();
    let pattern = format!("^(?:https?://[^/]+)?{}$", pieces.join(".*"));
    Regex::new(&pattern).is_ok_and(|pattern| pattern.is_match(location))
}

/// A page of HTML says no more than its status.
pub(super) fn with_details(summary: String, details: &str) -> String {
    let words: Vec<&str> = details.split_whitespace().take(LONGEST_ERROR).collect();
    if words.first().is_none_or(|first| first.starts_with('<')) {
        return summary;
    }
    format!("{summary}: {}", bounded(&words.join(" "), LONGEST_ERROR).replace(char::is_control, " "))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn outcome(status: u16, body: &str, location: &str, success: &Success<'_>) -> Outcome {
        let headers = [("location".to_owned(), location.to_owned())].into();
        Answer::of_http(Ok(http::Answer { status, headers, body: body.to_owned() }), success).outcome
    }

    fn is_acked(status: u16, location: &str, success: &Success<'_>) -> bool {
        outcome(status, "", location, success) == Answer::acknowledged().outcome
    }

    #[test]
    fn only_a_status_from_400_to_499_is_a_certain_rejection() {
        let pattern = Regex::new("^(ok|no)").unwrap();
        let success = Success { body: Some(&pattern), ..Success::default() };
        assert_matches!(outcome(201, "ok", "", &success), Outcome::Acked { .. });
        assert_matches!(outcome(409, "no", "", &success), Outcome::Rejected { .. });
        assert_eq!(outcome(503, "no\n database", "", &success).error(), Some("status 503: no database"));
        assert_eq!(outcome(200, "<html>", "", &success), Outcome::unknown("status 200"));
    }

    #[test]
    fn a_redirect_acknowledges_nothing_by_default() {
        for status in [301, 302, 303, 307, 308] {
            let error = outcome(status, "", "/login", &Success::default()).error().map(str::to_owned);
            assert_eq!(error, Some(format!("status {status}: Location: /login")));
        }
        assert!(is_acked(303, "/x", &Success { status: Some(303), ..Success::default() }));
        assert!(!is_acked(307, "/x", &Success { status: Some(307), ..Success::default() }));
    }

    #[test]
    fn the_lab_can_name_the_location_of_a_success() {
        let success = Success { location: Some("/orders"), ..Success::default() };
        assert!(is_acked(303, "/orders", &success) && is_acked(302, "http://app:8080/orders", &success));
        assert!(!is_acked(303, "/orders/new?error=database", &success));
        assert!(!is_acked(307, "/orders", &success) && !is_acked(200, "", &success));

        let with_any_id = Success { location: Some("/orders/*/done"), ..Success::default() };
        assert!(is_acked(303, "/orders/17/done", &with_any_id) && !is_acked(303, "/orders/17", &with_any_id));
    }
}
