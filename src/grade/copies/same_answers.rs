//! Finds free-text answers that are almost the same in two submissions. Short answers are alike by chance, so they are left out.

use std::collections::BTreeSet;

use labrun_lab::answers::Grade;
use serde::{Deserialize, Serialize};

use crate::mark::Outcome;

/// The fewest words of an answer that is compared.
const FEWEST_WORDS: usize = 8;
/// The share of the shorter answer's pairs of adjacent words that the other one must have, in percent. Replacing one word in
/// ten leaves about 80.
const SHARED: usize = 70;

/// Two submissions with almost the same answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SameAnswer {
    /// The folders of the students.
    pub students: [String; 2],
    /// The name of the question.
    pub question: String,
}

impl SameAnswer {
    /// The other student, if this is one of them.
    pub fn other_than(&self, folder: &str) -> Option<&String> {
        let place = self.students.iter().position(|own| own == folder)?;
        Some(&self.students[1 - place])
    }
}

/// Pairs each answer with the first one that is almost the same, so that a widely copied answer does not fill the list.
pub fn pairs(outcomes: &[Outcome]) -> Vec<SameAnswer> {
    let mut seen: Vec<(&Outcome, &str, BTreeSet<[String; 2]>)> = Vec::new();
    let mut pairs = Vec::new();
    for outcome in outcomes {
        for answer in outcome.answers.iter().filter(|answer| answer.grade == Grade::ByHand) {
            let Some(own) = answer.text.as_deref().and_then(word_pairs) else { continue };
            let first = seen.iter().find(|(other, question, known)| {
                *question == answer.question && !other.is_teammate_of(outcome) && are_alike(&own, known)
            });
            pairs.extend(first.map(|(other, ..)| SameAnswer {
                students: [other.folder.clone(), outcome.folder.clone()],
                question: answer.question.clone(),
            }));
            seen.push((outcome, &answer.question, own));
        }
    }
    pairs
}

fn word_pairs(text: &str) -> Option<BTreeSet<[String; 2]>> {
    let text = text.to_lowercase().replace('ё', "е");
    let words: Vec<&str> =
        text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    let pairs: BTreeSet<[String; 2]> = words.windows(2).map(|pair| [pair[0].to_owned(), pair[1].to_owned()]).collect();
    (pairs.len() + 1 >= FEWEST_WORDS).then_some(pairs)
}

fn are_alike(first: &BTreeSet<[String; 2]>, second: &BTreeSet<[String; 2]>) -> bool {
    first.intersection(second).count() * 100 >= SHARED * first.len().min(second.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_is_found_after_small_changes() {
        let original = "В выводе labrun status не было Sync Standby, потому что лидер не ждал реплику";
        let is_copy = |text: &str| word_pairs(text).is_some_and(|own| are_alike(&own, &word_pairs(original).unwrap()));
        assert!(is_copy("в выводе `labrun status` не было sync standby: потому что лидер не ждал реплику."));
        assert!(is_copy(
            "Я думаю, в выводе labrun status не было Sync Standby, потому что мастер не ждал реплику. Вот"
        ));
        assert!(!is_copy("Лидер не ждал реплику, и labrun status показывал Replica вместо Sync Standby"));
        assert!(!is_copy("не было Sync Standby"));
    }
}
