//! Names a Cyrillic letter that only looks Latin, if it is the cause of other findings. No rule needs to know of such
//! letters: the project is checked again without them.

use std::sync::Arc;

use labrun_compose::Submission;
use labrun_compose::files::Read;
use labrun_locale::text;
use labrun_yaml::lookalikes::corrected_lines;

use crate::Finding;

/// The most lines that are tried. Each needs all rules again.
const MAX_LINES: usize = 8;

/// Moves the findings that disappear with such a letter to that letter.
pub(crate) fn explain(findings: &mut [Finding], read: &Read, check: impl Fn(&Submission) -> Vec<Finding>) {
    if findings.is_empty() {
        return;
    }
    let before = Vec::from_iter(findings.iter().map(identity));
    for (letter, corrected) in read.files.iter().flat_map(corrected_lines).take(MAX_LINES) {
        let mut changed = read.clone();
        for file in changed.files.iter_mut().filter(|file| file.name == corrected.name) {
            *file = Arc::clone(&corrected);
        }
        let after = Vec::from_iter(check(&Submission::read(&changed)).iter().map(identity));
        if after.len() >= before.len() {
            continue;
        }
        for (finding, _) in findings.iter_mut().zip(&before).filter(|(_, identity)| !after.contains(identity)) {
            let mut cause = letter.clone();
            cause.message =
                text!("{}; следствие: {}", "{}; the result: {}", letter.message, finding.diagnostic().message);
            finding.replace_by(cause);
        }
    }
}

/// The rule, the file and the line. The correction of a letter or a word changes none of these.
pub(crate) fn identity(finding: &Finding) -> (&'static str, Option<(String, usize)>) {
    (finding.rule.name, finding.location().map(|(file, span)| (file.name.clone(), file.position(span.start).0)))
}
