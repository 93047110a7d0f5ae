//! Looks through a file's queries for the one that solves a task, or else for the one that was meant to.

mod doubt;
mod finding;
mod mistakes;
mod model;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use labrun_lab::results::Difference;
use labrun_lab::steps::OtherDataRule;
use tokio::time::Instant;

pub use self::finding::{Finding, Verdict};
pub use self::model::Model;
use crate::Connect;
use crate::answers::{Answer, Answers};
use crate::compare::{Fit, compare, first_rows};
use crate::ordering::Alternatives;
use crate::other_data::Trial;
use crate::rows::{LARGEST, is_complete, query_of};
use crate::server::{StudentCopy, TimedOutput};

/// The most queries of one task that are tried on other data.
const MAX_TRIALS: usize = 8;

/// One task for one file.
pub struct Task<'a> {
    /// What is wanted.
    pub model: &'a Model,
    /// The task's place among those of the file.
    pub place: Option<usize>,
    /// What the file has done.
    pub answers: &'a Answers,
    /// The role that has run the file.
    pub user: &'a str,
    /// The database in which the model ran.
    pub database: &'a str,
    /// The copy of that database in which the file ran, if it had one.
    pub copy: Option<&'a StudentCopy>,
    /// The server.
    pub server: &'a dyn Connect,
    /// No statement runs after this time.
    pub end: Instant,
}

/// Whose heading a query has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Standing {
    ThisTask,
    Unknown,
    AnotherTask,
}

impl<'a> Task<'a> {
    /// The best query for the task. `None` if the file has none, or only those of other tasks.
    pub async fn best_query(&self) -> Option<Finding<'a>> {
        let mut answers: Vec<&Answer> = self.answers.all.iter().collect();
        answers.sort_by_key(|answer| self.standing(answer));

        let mut alternatives = None;
        let mut findings = Vec::new();
        let mut of_other_form = Vec::new();
        let mut others = Vec::new();
        for answer in answers {
            match self.fit(answer, &mut alternatives).await {
                fit if fit.is_loose() => others.push((answer, fit)),
                Fit::Rows(open) if open.is_empty() && findings.len() < MAX_TRIALS => {
                    let finding = self.tried(answer, Fit::EXACT).await;
                    if finding.is_beyond_doubt() {
                        return Some(finding);
                    }
                    findings.push(finding);
                }
                fit @ Fit::Rows(_) => of_other_form.push((answer, fit)),
                fit @ Fit::Wrong(_) => others.push((answer, fit)),
            }
        }

        // Another task's query can have these rows by chance, or among further columns. It must not hide the student's try.
        let has_own_query = self.answers.all.iter().any(|answer| self.is_own(answer));
        if has_own_query {
            findings.retain(|finding| finding.verdict == Verdict::Right || !self.is_foreign(finding.answer));
            of_other_form.retain(|(answer, _)| !self.is_foreign(answer));
        }
        of_other_form.sort_by_key(|(_, fit)| fit.distance());
        for (answer, fit) in of_other_form.into_iter().take(MAX_TRIALS / 2) {
            findings.push(self.tried(answer, fit).await);
        }

        // Without headings, only the words show that a wrong query was the student's try.
        if self.place.is_some()
            && others.iter().any(|(answer, _)| answer.resembles == self.place && !self.is_foreign(answer))
        {
            findings.retain(|finding| !self.has_rows_by_chance(finding));
        }

        // A query that was not tried to the end could be the best one.
        findings.sort_by_key(|finding| (!finding.is_unfinished(), finding.rank(), self.standing(finding.answer)));
        match findings.into_iter().next() {
            Some(best) => Some(best),
            None => self.best_of_others(others).await,
        }
    }

    /// Whether a query stands under this task's number or text.
    pub fn is_own(&self, answer: &Answer) -> bool {
        self.standing(answer) == Standing::ThisTask
    }

    /// Whether it stands under another task's.
    pub fn is_foreign(&self, answer: &Answer) -> bool {
        self.standing(answer) == Standing::AnotherTask
    }

    /// Whether a query looks like another task's, has this task's rows only among further columns, and is in doubt on other
    /// data too.
    fn has_rows_by_chance(&self, finding: &Finding<'_>) -> bool {
        let Verdict::Open(open) = &finding.verdict else { return false };
        let resembles_another = finding.answer.resembles.is_some() && finding.answer.resembles != self.place;
        resembles_another
            && !self.is_own(finding.answer)
            && !finding.is_unfinished()
            && open.contains(&Difference::ExtraColumns)
            && open.contains(&Difference::OtherData)
    }

    fn standing(&self, answer: &Answer) -> Standing {
        match answer.task.zip(self.place) {
            Some((own, wanted)) if own == wanted => Standing::ThisTask,
            Some(_) => Standing::AnotherTask,
            None => Standing::Unknown,
        }
    }

    /// Compares a query with the model, and with the results that the model could have had because of ties.
    async fn fit(&self, answer: &Answer, alternatives: &mut Option<Alternatives>) -> Fit {
        let model = self.model.query();
        let fit = compare(&answer.query, model, &self.model.tolerance);
        let has_as_many_rows = answer.query.count == model.count && is_complete(&answer.query);
        if fit == Fit::EXACT || !(has_as_many_rows || first_rows(&answer.query, model).is_some()) {
            return fit;
        }

        let alternatives = match alternatives {
            Some(known) => known,
            None => alternatives.insert(self.alternatives().await),
        };
        alternatives.best_fit(fit, &answer.query, model, &self.model.tolerance)
    }

    async fn alternatives(&self) -> Alternatives {
        let model = self.model.query();
        let mut results = Vec::new();
        for text in Alternatives::queries(model) {
            results.push(self.on_lab_data(&text).await.map(|ran| query_of(&text, &ran.output)));
        }
        Alternatives::new(model, results, &self.model.tolerance)
    }

    /// The result of one of labrun's own queries; `None` if it fails.
    async fn on_lab_data(&self, text: &str) -> Option<Arc<TimedOutput>> {
        let shared = self.copy.and_then(StudentCopy::shared);
        if let Some(known) = shared.and_then(|shared| shared.output_of(text)) {
            return Some(known);
        }

        let began = Instant::now();
        let session = self.server.open(self.database).await.ok()?;
        let output = session.ask(text, LARGEST, self.end.saturating_duration_since(began) / 8).await?.ok()?;
        let ran = Arc::new(TimedOutput { output, time: began.elapsed() });
        if let Some(shared) = shared {
            shared.keep_output(text, &ran);
        }
        Some(ran)
    }

    /// The finding for a query that has the model's rows.
    async fn tried(&self, answer: &'a Answer, fit: Fit) -> Finding<'a> {
        let Fit::Rows(open) = &fit else { return Finding::new(answer, fit, None, self.model) };
        if self.model.other_data == Some(OtherDataRule::Skip) {
            return Finding::new(answer, fit, None, self.model);
        }

        let trial = Trial {
            model: self.model.query(),
            answer,
            preparation: self.answers.preparation(answer),
            tolerance: self.model.tolerance.on_other_data(open),
            user: self.user,
            has_copy: self.copy.is_some(),
            shared: self.copy.and_then(StudentCopy::shared),
        };
        // Further queries of the file may need a trial too.
        let now = Instant::now();
        let tried = trial.run(self.server, now + self.end.saturating_duration_since(now) / 2).await;

        let mut forms = tried.forms;
        forms.extend(open);
        Finding::new(answer, Fit::Rows(forms.into_iter().collect()), Some(tried.other_data), self.model)
    }
}
