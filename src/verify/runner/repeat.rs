//! `repeat`: an attempt carries out the action several times.
//!
//! A condition about a single result must hold for each of them. One that reads `answers` or `results` is evaluated after
//! the last.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::attempt::{ActionResult, Unmet};
use crate::conditions::words::{has_word, mentions};
use labrun_lab::expr;
use labrun_lab::model::Step;
use labrun_lab::text;

/// The limit for the texts in `answers` and `results` together.
const MOST_MIB: usize = 1;
/// The most answers in the evidence.
const MOST_SHOWN: usize = 20;

/// The step without what needs all results.
pub(super) fn for_each(step: &Step) -> Step {
    let (mut each, mut totals) = (step.clone(), vec!["answers", "results"]);
    for (name, expression) in &step.capture {
        if totals.iter().any(|total| has_word(expression, total)) {
            totals.push(name);
            each.capture.shift_remove(name);
        }
    }
    for conditions in [&mut each.require, &mut each.expect, &mut each.never] {
        conditions.retain(|condition| !totals.iter().any(|total| has_word(condition.as_str(), total)));
    }
    each
}

/// The results of an attempt so far.
pub(super) struct Repetitions {
    count: u32,
    /// They are kept only for a step that reads them, because they can be large.
    answers: Option<BTreeMap<String, u32>>,
    results: Option<Vec<Value>>,
    bytes: usize,
}

impl Repetitions {
    pub(super) fn new(step: &Step) -> Repetitions {
        let (answers, results) =
            (mentions(step, "answers").then(BTreeMap::new), mentions(step, "results").then(Vec::new));
        Repetitions { count: 0, answers, results, bytes: 0 }
    }

    pub(super) fn count(&self) -> u32 {
        self.count
    }

    /// Adds a result. If it cannot be kept completely, it gets the reason. `mask` hides secrets, which in the keys of a
    /// mapping would not be found later.
    pub(super) fn add(&mut self, seen: &mut ActionResult, mask: impl Fn(String) -> String) {
        self.count += 1;
        let result = &seen.observation.value;
        if let (Some(answers), Some(answer)) = (&mut self.answers, &seen.answer) {
            let count = answers.entry(mask(answer.trim().to_owned())).or_default();
            self.bytes += if *count == 0 { answer.len() } else { 0 };
            *count += 1;
        }
        if let Some(results) = &mut self.results {
            self.bytes += result.to_string().len();
            results.push(result.clone());
        }
        let is_truncated = result.get("partial").is_some() && (self.answers.is_some() || self.results.is_some());
        if self.bytes > MOST_MIB << 20 || is_truncated {
            let words = text!(
                "результаты слишком велики (не больше {MOST_MIB} МиБ на все повторы); считайте `answers` с `expect_body` или выводите меньше",
                "the results are too large (at most {MOST_MIB} MiB for all repetitions); count `answers` with `expect_body`, or print less"
            );
            seen.unmet.get_or_insert(Unmet { is_undefined: true, ..words.into() });
        }
    }

    /// Adds them to the last result. The step has asked for `planned` repetitions.
    pub(super) fn complete(self, last: &mut ActionResult, planned: u32) {
        let seen = &mut last.observation;
        let mut lines = vec![seen.output.clone(), format!("(repetition {} of {planned})", self.count)];
        if let Some(answers) = self.answers {
            let shown = answers.iter().take(MOST_SHOWN);
            lines.extend(shown.map(|(answer, count)| format!("(answer: {:?} × {count})", expr::brief(answer))));
            seen.value["answers"] = json!(answers);
        }
        if let Some(results) = self.results {
            seen.value["results"] = results.into();
        }
        seen.output = lines.join("\n").trim_start_matches('\n').to_owned();
    }
}
