//! What a check expects of the answer: `http-check expect` and `tcp-check expect`.

use std::ops::RangeInclusive;

use super::Unsupported;

/// HAProxy examines only what fits in its buffer, by default 16 kB with some overhead.
const EXAMINED: usize = 15_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Expect {
    pattern: Pattern,
    is_negated: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Pattern {
    Status(Vec<RangeInclusive<u16>>),
    InBody(String),
    /// `tcp-check` does not know HTTP, and also searches the status line and the headers.
    Anywhere(String),
}

impl Expect {
    /// What `option httpchk` expects by default.
    pub fn success() -> Expect {
        let accepted = 200..=399;
        Expect { pattern: Pattern::Status(vec![accepted]), is_negated: false }
    }

    /// Parses the words after `expect`.
    pub fn read(words: &[&str], is_http: bool) -> Result<Expect, Unsupported> {
        let (mut pattern, mut is_negated) = (None, false);
        let mut words = words.iter().copied();
        while let Some(word) = words.next() {
            if word == "!" {
                is_negated = !is_negated;
                continue;
            }
            let unsupported = || Unsupported::Keyword(format!("expect {word}"));
            let value = words.next().ok_or_else(unsupported)?;
            let text = if is_http { Pattern::InBody } else { Pattern::Anywhere };
            pattern = Some(match word {
                "comment" | "on-success" | "on-error" | "status-code" | "tout-status" => continue,
                // `L7OKC` is a third state, in which a server gets no new sessions.
                "ok-status" | "error-status" if value != "L7OKC" => continue,
                "status" => Pattern::Status(codes(value).ok_or_else(unsupported)?),
                "rstatus" => Pattern::Status(matching_codes(value).ok_or_else(unsupported)?),
                "string" => text(value.to_owned()),
                "rstring" if !value.contains(|c| "\\^$.[](){}*+?|".contains(c)) => text(value.to_owned()),
                _ => return Err(unsupported()),
            });
        }
        Ok(Expect { pattern: pattern.ok_or_else(|| Unsupported::Keyword("expect".into()))?, is_negated })
    }

    /// Whether it accepts this status; `None` if it is not about the status.
    pub fn passes_status(&self, status: u16) -> Option<bool> {
        let Pattern::Status(codes) = &self.pattern else { return None };
        Some(codes.iter().any(|codes| codes.contains(&status)) != self.is_negated)
    }

    /// Whether every answer with the status 503 fails.
    pub fn rejects_unavailable(&self) -> bool {
        match &self.pattern {
            // The digits alone can also be part of a WAL position.
            Pattern::Anywhere(text) => !self.is_negated && (text.contains("200 OK") || text.contains("HTTP/1.0 200")),
            _ => self.passes_status(503) == Some(false),
        }
    }
}

/// Whether an answer fulfils all expectations; `None` if that is not certain.
pub(super) fn passes(expected: &[Expect], answer: &str) -> Option<bool> {
    let (head, body) = answer.split_once("\r\n\r\n")?;
    let status: u16 = head.strip_prefix("HTTP/1.")?.get(2..5)?.parse().ok()?;
    let passes = |expect: &Expect| match &expect.pattern {
        // With `disable-on-404`, HAProxy treats this status as neither a pass nor a failure.
        _ if status == 404 => None,
        Pattern::Status(_) => expect.passes_status(status),
        _ if answer.len() > EXAMINED => None,
        // Without a body, even a negated pattern fails.
        Pattern::InBody(text) => Some(!body.is_empty() && body.contains(text) != expect.is_negated),
        Pattern::Anywhere(text) => Some(answer.contains(text) != expect.is_negated),
    };
    expected.iter().try_fold(true, |all, expect| Some(all & passes(expect)?))
}

/// `200,300-310`
fn codes(text: &str) -> Option<Vec<RangeInclusive<u16>>> {
    let range = |part: &str| {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        Some(first.parse().ok()?..=last.parse().ok()?)
    };
    text.split(',').map(range).collect()
}

/// The codes that a regular expression matches, if it is only their first digits: `^2`, `200`, `^200$`.
fn matching_codes(pattern: &str) -> Option<Vec<RangeInclusive<u16>>> {
    let whole = pattern.trim_start_matches('^').trim_end_matches('$');
    let digits = if whole.len() == 3 { whole } else { pattern.strip_prefix('^')? };
    codes(&format!("{digits:0<3}-{digits:9<3}")).filter(|_| digits.bytes().all(|digit| digit.is_ascii_digit()))
}
