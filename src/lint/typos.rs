//! Names a misspelled word as the cause of other findings. A key `liste` also makes `listen` missing, and a student who is
//! told to add that keeps the typo. No rule needs to know of this: the project is checked again with the right word.

use std::ops::Range;
use std::sync::Arc;

use labrun_compose::Submission;
use labrun_compose::files::Read;
use labrun_locale::text;
use labrun_yaml::diagnostic::{Diagnostic, File, did_you_mean, nearest};

use crate::Finding;
use crate::lookalikes::identity;

/// The most words that are tried. Each needs all rules again.
const MAX_WORDS: usize = 8;

/// A finding that proposes another spelling.
struct Typo {
    /// Its index among the findings.
    index: usize,
    /// The finding, moved to the word.
    cause: Diagnostic,
    /// Its file with the proposed word.
    corrected: Arc<File>,
}

/// Moves the findings that disappear with a typo to that typo. They keep their rules and severities, on which marks depend.
pub(crate) fn explain(findings: &mut [Finding], read: &Read, check: impl Fn(&Submission) -> Vec<Finding>) {
    let before: Vec<_> = findings.iter().map(identity).collect();
    let typos: Vec<Typo> =
        findings.iter().enumerate().filter_map(|(index, it)| typo(index, it)).take(MAX_WORDS).collect();

    for Typo { index, cause, corrected } in &typos {
        let mut changed = read.clone();
        for file in changed.files.iter_mut().filter(|file| file.name == corrected.name) {
            *file = Arc::clone(corrected);
        }
        let after: Vec<_> = check(&Submission::read(&changed)).iter().map(identity).collect();
        if after.contains(&before[*index]) {
            continue; // The proposal was wrong.
        }

        for (at, finding) in findings.iter_mut().enumerate() {
            if at == *index {
                finding.replace_by(cause.clone());
            } else if !after.contains(&before[at]) && typos.iter().all(|other| other.index != at) {
                let message =
                    text!("{}; следствие: {}", "{}; the result: {}", cause.message, finding.diagnostic().message);
                finding.replace_by(Diagnostic { message, ..cause.clone() });
            }
        }
    }
}

fn typo(index: usize, finding: &Finding) -> Option<Typo> {
    let mut cause = finding.diagnostic();
    let help = cause.help.as_ref()?;
    let right = quoted(help.en()).next().filter(|word| *help == did_you_mean(word))?;
    let wrong = quoted(cause.message.en()).find(|word| *word != right && nearest(word, [right]).is_some())?;

    // A finding about a flag of a service points to the name of that service, which stands above the flag.
    let (file, span) = finding.location()?;
    let word = find_word(&file.text, span.start, wrong)?;
    let mut text = file.text.clone();
    text.replace_range(word.clone(), right);

    cause.labels.first_mut()?.0 = word;
    Some(Typo { index, cause, corrected: Arc::new(File::new(&file.name, text)) })
}

/// The words in backticks.
fn quoted(message: &str) -> impl Iterator<Item = &str> {
    message.split('`').skip(1).step_by(2)
}

/// The first place from `start` on where a text has this whole word.
fn find_word(text: &str, start: usize, word: &str) -> Option<Range<usize>> {
    let is_part = |sign: char| sign.is_alphanumeric() || sign == '_' || sign == '-';
    let mut places = text.get(start..)?.match_indices(word).map(|(at, _)| start + at..start + at + word.len());
    places.find(|place| !text[..place.start].ends_with(is_part) && !text[place.end..].starts_with(is_part))
}
