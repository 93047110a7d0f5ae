//! Some rules run again on a changed copy of a project. This tells their new findings from those that are already reported.

use std::collections::HashSet;

use crate::lab::diagnostic::{Code, Diagnostic};

/// The code, the file with the line, and the words of the message.
type Identity = (Code, Option<(String, usize)>, String);

/// A set of findings. The code and the place alone do not identify one, because many are at the name of their service.
pub(crate) struct Reported(HashSet<Identity>);

impl Reported {
    pub(crate) fn of(findings: &[Diagnostic]) -> Self {
        Self(findings.iter().map(identity).collect())
    }

    pub(crate) fn has(&self, finding: &Diagnostic) -> bool {
        self.0.contains(&identity(finding))
    }
}

/// Names, values and a reservation at the end of a message can differ between the copies.
fn identity(finding: &Diagnostic) -> Identity {
    let statement = finding.message.split(" (").next().unwrap_or_default();
    let words = statement.split(' ').map(|word| word.trim_end_matches([',', ':']));
    let words = words.filter(|word| word.chars().all(char::is_alphabetic) && !["probably", "вероятно"].contains(word));
    let place = finding.file.as_ref().zip(finding.labels.first());
    (finding.code, place.map(|(file, (span, _))| (file.name.clone(), file.position(span.start).0)), words.collect())
}

/// The findings of rules that can report the same mistake in one place, or separate mistakes in several.
pub(crate) fn first_per_place(findings: impl IntoIterator<Item = Diagnostic>) -> Vec<Diagnostic> {
    let mut places = HashSet::new();
    findings.into_iter().filter(|finding| places.insert(finding.place())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn findings_differ_by_their_statement_and_not_by_its_values() {
        let finding = |message: &str| Diagnostic::warning(Code::CannotStart, message);
        let reported = Reported::of(&[finding("`db` may not write to ${DIR}")]);
        assert!(reported.has(&finding("`db` may not write to /data (with other values)")));
        assert!(!reported.has(&finding("`db` runs as root")));
    }
}
