//! A task for which no query has all the model's rows and columns. A zero is final only if labrun finds a mistake in
//! the student's query, because a task can mean other things than its model.

use labrun_lab::results::Difference;

use super::mistakes::{self, Keys, Mistake};
use super::{Finding, Task};
use crate::answers::Answer;
use crate::compare::{Fit, lacking_columns, lacks_too_much};
use crate::nearest::{common_words, likeness};
use crate::outputs::{computed_columns, computed_numbers, has_star};

/// What a task's heading adds to the likeness of the query below it.
const FOR_HEADING: f64 = 2.0;
/// A query with a smaller share of the model's words is about something else.
const LEAST_COMMON_WORDS: f64 = 0.25;
/// A model with more rows is a list, and no answer to a question of several parts.
const ROWS_OF_SHORT_ANSWER: u64 = 3;

/// A query that can have been meant for the task.
struct Candidate<'a> {
    answer: &'a Answer,
    fit: Fit,
    likeness: f64,
}

impl<'a> Task<'a> {
    /// The best of the queries that are wrong, or fit only loosely.
    pub(super) async fn best_of_others(&self, others: Vec<(&'a Answer, Fit)>) -> Option<Finding<'a>> {
        // One query can answer two tasks. But it must not hide the student's try at this one.
        let has_own_query = others.iter().any(|(answer, _)| self.is_own(answer));
        let mut all = Vec::new();
        for (answer, fit) in others {
            if !self.is_foreign(answer) || (fit.is_loose() && !has_own_query) {
                all.push(Candidate { answer, likeness: likeness(answer, &fit, &self.model.answer), fit });
            }
        }
        all.sort_by(|one, other| other.likeness.total_cmp(&one.likeness));
        if all.is_empty() {
            return None;
        }

        let keys = self.on_lab_data(mistakes::KEYS).await.map_or_default(|ran| Keys::of(&ran.output));
        let sound = all.iter().filter(|it| self.differs_only_in_form(it, &keys));
        if let Some(best) = sound.min_by_key(|it| (!self.is_own(it.answer), it.fit.distance())) {
            return Some(self.loose_finding(best, &all, &keys).await);
        }

        all.retain(|candidate| !self.is_foreign(candidate.answer));
        // A student can try something small under the heading first, so a query below it can be nearer.
        let with_heading = |it: &Candidate<'_>| it.likeness + if self.is_own(it.answer) { FOR_HEADING } else { 0.0 };
        let nearest = all.iter().min_by(|one, other| with_heading(other).total_cmp(&with_heading(one)))?;
        let further_tries = all.iter().filter(|it| self.place.is_some() && it.answer.resembles == self.place);
        let reading =
            [nearest, all.first()?].into_iter().chain(further_tries).find(|it| self.can_be_reading(it, &keys));
        if let Some(open) = reading.or_else(|| all.iter().find(|it| self.has_part_of_answer(it))) {
            return Some(Finding::new(open.answer, Fit::Rows(vec![Difference::OtherResult]), None, self.model));
        }

        let difference = match nearest.fit {
            Fit::Wrong(difference) => difference,
            Fit::Rows(_) => Difference::Values,
        };
        Some(Finding::new(nearest.answer, Fit::Wrong(difference), None, self.model))
    }

    fn mistake(&self, answer: &Answer, keys: &Keys) -> Option<Mistake> {
        mistakes::find(&self.answers.whole_text(answer), &self.model.query().text, keys)
    }

    /// One decision gives the points for all such queries of the class, so none of them may be wrong in another way.
    fn differs_only_in_form(&self, Candidate { answer, fit, .. }: &Candidate<'_>, keys: &Keys) -> bool {
        if !fit.is_loose() || self.mistake(answer, keys).is_some() {
            return false;
        }
        let model = self.model.query();
        self.model.allowed_loose.contains(&Difference::MissingColumns)
            || !lacking_columns(&answer.query, model).is_some_and(|lacking| lacks_too_much(model, &lacking))
    }

    /// Whether other queries of the file have the columns that this one lacks.
    fn is_completed_by(&self, best: &Candidate<'_>, all: &[Candidate<'_>], keys: &Keys) -> bool {
        let model = self.model.query();
        let mut lacking = lacking_columns(&best.answer.query, model).unwrap_or_default();
        if lacking.is_empty() {
            return false;
        }

        let computed = computed_columns(model);
        for other in all.iter().filter(|it| it.fit.is_loose() && !self.is_foreign(it.answer)) {
            let Some(also_lacking) = lacking_columns(&other.answer.query, model) else { continue };
            // A look at a whole table has the model's names too, but is no part of an answer.
            let is_sound = self.mistake(other.answer, keys).is_none();
            lacking.retain(|column| also_lacking.contains(column) || !(is_sound || computed.contains(column)));
        }
        lacking.is_empty()
    }

    async fn loose_finding(&self, best: &Candidate<'a>, all: &[Candidate<'a>], keys: &Keys) -> Finding<'a> {
        let finding = self.tried(best.answer, best.fit.clone()).await;
        let Fit::Rows(forms) = &best.fit else { return finding };
        if !self.is_completed_by(best, all, keys) {
            return finding;
        }
        if self.model.tolerance.forbidden.contains(&Difference::SeveralQueries) {
            return Finding::new(best.answer, Fit::Wrong(Difference::SeveralQueries), None, self.model);
        }

        let mut forms = forms.clone();
        forms.retain(|form| ![Difference::MissingColumns, Difference::OtherColumns].contains(form));
        forms.push(Difference::SeveralQueries);
        Finding::new(best.answer, Fit::Rows(forms), finding.other_data, self.model)
    }

    /// Whether a query is the file's only one that resembles another task's model. Of two, one can be for a similar task.
    fn is_for_another_task(&self, answer: &Answer) -> bool {
        if answer.resembles.is_none() || answer.resembles == self.place || self.is_own(answer) {
            return false;
        }
        self.answers.all.iter().filter(|other| other.resembles == answer.resembles).count() == 1
    }

    /// Whether the instructor may see a query with other rows. What the lab forbids by name stays wrong.
    fn may_be_open(&self, Candidate { answer, fit, .. }: &Candidate<'_>) -> bool {
        !self.model.forbids_other_results
            && !self.is_for_another_task(answer)
            && answer.query.count > 0
            && matches!(fit, Fit::Wrong(Difference::Values) | Fit::Rows(_))
    }

    fn can_be_reading(&self, candidate: &Candidate<'_>, keys: &Keys) -> bool {
        let Candidate { answer, fit, .. } = candidate;
        let model = self.model.query();
        let is_for_task = self.is_own(answer) || common_words(&answer.query.text, &model.text) >= LEAST_COMMON_WORDS;
        let are_other_lists = answer.query.count != model.count
            && answer.query.count.min(model.count) > ROWS_OF_SHORT_ANSWER
            && answer.values().is_disjoint(self.model.answer.values());
        if !is_for_task || are_other_lists || !self.may_be_open(candidate) {
            return false;
        }

        match self.mistake(answer, keys) {
            None => true,
            // If the rows fit nevertheless, the task may not need what the query lacks.
            Some(Mistake::MissingCondition | Mistake::OtherAggregate) => {
                fit.is_loose() && !has_star(&answer.query.text)
            }
            Some(_) => false,
        }
    }

    /// Whether a query counts the model's rows, or computes some of its few numbers. The other part of the task can need
    /// the conditions that it lacks.
    fn has_part_of_answer(&self, candidate: &Candidate<'_>) -> bool {
        if !self.may_be_open(candidate) {
            return false;
        }

        let model = self.model.query();
        let own = computed_numbers(&candidate.answer.query);
        if model.count > ROWS_OF_SHORT_ANSWER {
            return own == [format!("{}.0", model.count)];
        }

        let mut wanted = computed_numbers(model);
        // Many queries have a small count by chance.
        wanted.retain(|number| !matches!(number.as_str(), "0.0" | "1.0" | "2.0"));
        if own.len() < wanted.len() {
            own.iter().any(|number| wanted.contains(number))
        } else {
            !wanted.is_empty() && wanted.iter().all(|number| own.contains(number))
        }
    }
}
