//! Reads the outputs of a workload's commands.

use regex::Regex;

use crate::attempt::bounded;
use labrun_deploy::Reply;
use labrun_lab::model::{WorkloadCommands, output_pattern};
use labrun_record::history::{ErrorKind, Outcome, Server};

/// The longest output of a write in the history, in characters.
const LONGEST: usize = 200;

/// How the lab tells the outcomes of a write apart.
pub(super) struct Patterns {
    acknowledged: Option<Regex>,
    rejected: Option<Regex>,
}

impl Patterns {
    pub fn of(commands: &WorkloadCommands) -> Result<Patterns, regex::Error> {
        let compiled = |pattern: &Option<String>| pattern.as_deref().map(output_pattern).transpose();
        Ok(Patterns { acknowledged: compiled(&commands.acknowledged)?, rejected: compiled(&commands.rejected)? })
    }

    /// The outcome of a write to `node`. It is unknown unless the output shows exactly one of the other two.
    pub fn outcome(&self, reply: Reply, node: &str, mask: &dyn Fn(String) -> String) -> Outcome {
        let shown = |text: &str| bounded(&mask(text.to_owned()), LONGEST);
        let (code, output) = match reply {
            Reply::Exited { code, output } => (code, output),
            Reply::TimedOut => {
                let why = "no answer within the time limit".to_owned();
                return Outcome::Indeterminate { why, kind: ErrorKind::NoAnswer };
            }
            Reply::Lost => return Outcome::unknown("the command's result was not received"),
        };
        let confirms = self.acknowledged.as_ref().map(|pattern| pattern.is_match(&output));
        match (self.rejected.as_ref().and_then(|pattern| pattern.find(&output)), confirms) {
            (Some(cause), None | Some(false)) => Outcome::rejected(shown(cause.as_str()), shown(&output)),
            (None, None | Some(true)) if code == 0 => {
                Outcome::Acked { by: Server { node: node.to_owned(), timeline: None, standby: false }, value: None }
            }
            _ => Outcome::unknown(format!("exit code {code}: {}", shown(&output))),
        }
    }
}

/// The ids in the output of `list`, or its first line with anything else. An error message must not count as an empty list.
pub(super) fn ids(output: &str) -> Result<Vec<u64>, &str> {
    output.lines().flat_map(|line| line.split_whitespace().map(move |word| word.parse().map_err(|_| line))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_unknown_unless_the_lab_calls_it_a_rejection() {
        let word = |acknowledged: Option<&str>, reply| {
            let acknowledged = acknowledged.map(|pattern| output_pattern(pattern).unwrap());
            match (Patterns { acknowledged, rejected: output_pattern("^READONLY").ok() }).outcome(reply, "a", &|it| it)
            {
                Outcome::Acked { .. } => "acknowledged".to_owned(),
                Outcome::Rejected { sqlstate, .. } => sqlstate,
                Outcome::Indeterminate { .. } => "unknown".to_owned(),
            }
        };
        for (acknowledged, code, output, wanted) in [
            (None, 0, "", "acknowledged"),
            (None, 0, "READONLY replica", "READONLY"),
            (None, 1, "Server closed the connection", "unknown"),
            (Some("^OK$"), 0, "Warning\nOK", "acknowledged"),
            (Some("^OK$"), 0, "ERR", "unknown"),
            (Some("^OK$"), 1, "OK", "unknown"),
            (Some("^OK$"), 1, "READONLY", "READONLY"),
            (Some("^OK$"), 0, "READONLY\nOK", "unknown"),
        ] {
            assert_eq!(word(acknowledged, Reply::Exited { code, output: output.to_owned() }), wanted, "{output}");
        }
        assert_eq!([word(None, Reply::TimedOut), word(None, Reply::Lost)], ["unknown"; 2]);
    }

    #[test]
    fn a_list_has_only_ids() {
        assert_eq!(ids("1\r\n2 2\n\n"), Ok(vec![1, 2, 2]));
        assert_eq!(ids("1\nERROR 1146\n"), Err("ERROR 1146"));
    }
}
