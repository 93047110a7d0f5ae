//! Compares the results on each variant. Only a difference that no tie explains counts.

use labrun_lab::results::{Difference, Obstacle, Query};
use serde_json::Value;

use super::experiment::{Case, Experiment, last};
use super::sandbox::{Returned, inserts};
use super::{Trial, records};
use crate::compare::{Fit, LOOSE, compare};
use crate::lexemes::{has_any, lexemes};
use crate::ordering::Alternatives;
use crate::rows::KEPT;

/// What one variant has shown.
pub(super) enum Finding {
    /// The model has failed, has no rows, or has no single right result.
    Nothing,
    /// The same rows, with these differences of form.
    Same(Vec<Difference>),
    Differs {
        own: Box<Query>,
        model: Box<Query>,
    },
}

/// Results that are not simply equal. A tie can still explain that.
struct Suspect {
    /// The place of its variant.
    place: usize,
    own: Query,
    model: Query,
    fit: Fit,
    alternatives: Alternatives,
}

impl Experiment<'_> {
    /// `own_results` are those of the student's query, one for each case.
    pub async fn findings(&self, cases: &[Case], own_results: Vec<Returned>) -> Result<Vec<Finding>, Obstacle> {
        let Trial { answer, tolerance, preparation, .. } = self.trial;
        let mut findings = Vec::new();
        let mut suspects = Vec::new();
        for (place, (case, own)) in cases.iter().zip(own_results).enumerate() {
            findings.push(Finding::Nothing);
            // The model can fail on this data, for example with a division by zero.
            let (Some(Ok(model)), Some(own)) = (&case.model, own) else { continue };
            // It can be the file's own `ALTER TABLE` that these rows do not allow.
            if own.is_err() && !preparation.is_empty() {
                continue;
            }

            if own.as_ref() != Ok(model) {
                let own = with_result(&answer.query, own.as_deref());
                let model = with_result(self.trial.model, Ok(model));
                let fit = compare(&own, &model, tolerance);
                if fit != Fit::EXACT {
                    suspects.push(Suspect { place, own, model, fit, alternatives: Alternatives::default() });
                    continue;
                }
            }
            if !model.is_empty() {
                findings[place] = Finding::Same(Vec::new());
            }
        }

        self.add_alternatives(cases, &mut suspects).await?;
        // With a part of the columns or rows, it cannot be told which of the tied rows the query has chosen.
        let is_loose = LOOSE.iter().any(|form| *form != Difference::Duplicates && tolerance.allowed.contains(form));
        suspects.retain(|Suspect { place, own, model, fit, alternatives }| {
            if alternatives.depend_on_tie(model)
                || (is_loose && alternatives.have_ties())
                || self.joins_null(own, model)
            {
                return false;
            }
            let Fit::Rows(forms) = alternatives.best_fit_with_ties(fit.clone(), own, model, tolerance) else {
                return true;
            };
            findings[*place] = Finding::Same(forms);
            false
        });
        for Suspect { place, own, model, .. } in self.with_stable_model(cases, suspects).await? {
            findings[place] = Finding::Differs { own: Box::new(own), model: Box::new(model) };
        }
        Ok(findings)
    }

    async fn add_alternatives(&self, cases: &[Case], suspects: &mut [Suspect]) -> Result<(), Obstacle> {
        if suspects.is_empty() {
            return Ok(());
        }
        // No variant's result is longer, so the same queries serve for all of them.
        let longest = Query { count: KEPT.rows as u64, ..with_result(self.trial.model, Ok("")) };
        let queries = Alternatives::queries(&longest);
        if queries.is_empty() {
            return Ok(());
        }

        let variants: Vec<&str> = suspects.iter().map(|suspect| cases[suspect.place].inserts.as_str()).collect();
        for (suspect, results) in suspects.iter_mut().zip(self.sandbox.results(&variants, &queries, None).await?) {
            let results = results.into_iter().flatten().map(|returned| self.model_rows(returned)).collect();
            suspect.alternatives = Alternatives::new(&suspect.model, results, &self.trial.tolerance);
        }
        Ok(())
    }

    /// `DISTINCT ON`, `row_number` and `string_agg` can depend on the order in which the rows are stored.
    async fn with_stable_model(&self, cases: &[Case], suspects: Vec<Suspect>) -> Result<Vec<Suspect>, Obstacle> {
        let Trial { model, tolerance, .. } = self.trial;
        let schema = &self.generator.schema;
        let reversed: Vec<String> =
            suspects.iter().map(|suspect| inserts(schema, &cases[suspect.place].variant.reversed())).collect();
        let variants: Vec<&str> = reversed.iter().map(String::as_str).collect();
        let all = self.sandbox.results(&variants, std::slice::from_ref(&model.text), None).await?;

        let mut stable = Vec::new();
        for (suspect, results) in suspects.into_iter().zip(all) {
            let Some(again) = self.model_rows(last(results)) else { continue };
            let fit = compare(&again, &suspect.model, tolerance);
            if suspect.alternatives.best_fit(fit, &again, &suspect.model, tolerance) == Fit::EXACT {
                stable.push(suspect);
            }
        }
        Ok(stable)
    }

    fn model_rows(&self, returned: Returned) -> Option<Query> {
        Some(with_result(self.trial.model, Ok(&returned?.ok()?)))
    }

    /// `first || ' ' || last` is NULL if one of the names is. That belongs to the joining, and is no further difference.
    fn joins_null(&self, own: &Query, model: &Query) -> bool {
        let is_joined = self.trial.tolerance.allowed.contains(&Difference::JoinedCells)
            && [own, model].iter().any(|query| has_any(&lexemes(&query.text), &["|"]));
        is_joined && own.count == model.count && has_null(own) && has_null(model)
    }
}

/// A query with its records or its error on a variant.
fn with_result(query: &Query, result: Result<&str, &String>) -> Query {
    let rows = result.map_or_default(records::rows);
    Query {
        text: query.text.clone(),
        columns: query.columns.clone(),
        count: rows.len() as u64,
        rows,
        error: result.err().cloned(),
        ..Query::default()
    }
}

fn has_null(result: &Query) -> bool {
    result.rows.iter().flatten().any(Value::is_null)
}
