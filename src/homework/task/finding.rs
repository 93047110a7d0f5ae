//! What one query of a file is worth for a task.

use labrun_lab::results::{Difference, Obstacle, OtherData};
use labrun_lab::steps::OtherDataRule;
use labrun_lab::{Text, text};

use super::Model;
use crate::answers::Answer;
use crate::compare::{Fit, explain, form_text};

/// Whether a query solves its task.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// It does.
    Right,
    /// It can be right. The instructor has to decide about these kinds of difference.
    Open(Vec<Difference>),
    /// It does not.
    Wrong(Difference),
}

/// A query with its verdict.
#[derive(Debug)]
pub struct Finding<'a> {
    /// The query.
    pub answer: &'a Answer,
    /// What it is worth.
    pub verdict: Verdict,
    /// What it did on other data, if it has the model's rows.
    pub other_data: Option<OtherData>,
}

impl<'a> Finding<'a> {
    /// `fit` has the forms that were seen on the lab's data and on the other data.
    pub(super) fn new(answer: &'a Answer, fit: Fit, other_data: Option<OtherData>, model: &Model) -> Finding<'a> {
        let mut open = match fit {
            Fit::Rows(open) => open,
            Fit::Wrong(difference) => return Finding { answer, verdict: Verdict::Wrong(difference), other_data },
        };
        open.retain(|difference| !model.allowed_loose.contains(difference));

        match (&other_data, model.other_data) {
            (None | Some(OtherData::Same { .. }), _) | (_, Some(OtherDataRule::Review | OtherDataRule::Skip)) => {}
            (Some(OtherData::Differs { .. }), Some(OtherDataRule::Count)) => {
                return Finding { answer, verdict: Verdict::Wrong(Difference::OtherData), other_data };
            }
            _ => open.push(Difference::OtherData),
        }
        Finding { answer, verdict: if open.is_empty() { Verdict::Right } else { Verdict::Open(open) }, other_data }
    }

    /// Whether no other query can be better.
    pub(super) fn is_beyond_doubt(&self) -> bool {
        self.verdict == Verdict::Right && matches!(self.other_data, None | Some(OtherData::Same { .. }))
    }

    /// Less for a query that is better for the student.
    pub(super) fn rank(&self) -> (u8, bool, usize) {
        let has_example = self.other_data.as_ref().and_then(OtherData::example).is_some();
        match &self.verdict {
            Verdict::Right => (0, has_example, 0),
            Verdict::Open(open) => (1, has_example, open.len()),
            Verdict::Wrong(_) => (2, has_example, 0),
        }
    }

    /// Whether its trial has run out of time, so that it has to be repeated.
    pub fn is_unfinished(&self) -> bool {
        self.other_data == Some(OtherData::NotTried { obstacle: Obstacle::OutOfTime })
    }

    /// What is wrong or open, unless the query is right. This never quotes the model's text.
    pub fn explanation(&self, model: &Model) -> Option<Text> {
        let open = match &self.verdict {
            Verdict::Right => return None,
            Verdict::Wrong(Difference::OtherData) => return self.about_other_data(),
            Verdict::Wrong(difference) => return Some(explain(&self.answer.query, model.query(), &[*difference])),
            Verdict::Open(open) => open,
        };

        let mut reasons = Vec::new();
        if open.contains(&Difference::OtherResult) {
            let rows = explain(&self.answer.query, model.query(), &[Difference::Values]);
            reasons.push(text!(
                "результат другой, но задачу, возможно, можно понять и так: {rows}",
                "it has another result, but the task can perhaps be read in that way: {rows}"
            ));
        }
        if open.iter().any(|difference| form_text(*difference).is_some()) {
            reasons.push(explain(&self.answer.query, model.query(), open));
        }
        if open.contains(&Difference::OtherData) {
            reasons.extend(self.about_other_data());
        }
        Some(Text::join(&reasons, "; "))
    }

    fn about_other_data(&self) -> Option<Text> {
        match self.other_data.as_ref()? {
            OtherData::Same { .. } => None,
            OtherData::Differs { example, .. } => Some(example.text()),
            OtherData::NotTried { obstacle } => Some(text!(
                "он не проверен на других данных: {}",
                "it was not tried on other data: {}",
                obstacle.text()
            )),
        }
    }
}
