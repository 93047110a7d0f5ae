//! Runs both queries on each variant, and makes an example of the first one on which they really differ.

use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};

use labrun_lab::results::{Difference, Example, Obstacle, OtherData, Query};
use serde_json::Value;
use tokio::time::Instant;

use super::generator::Generator;
use super::random::StableHasher;
use super::sandbox::{Role, Sandbox};
use super::variant::Variant;
use super::{Trial, Tried};
use crate::compare::{Fit, comparable_rows, compare};
use crate::lexemes::lexemes;
use crate::ordering::Alternatives;

/// The most attempts to make an example smaller.
const MAX_REMOVALS: usize = 60;

/// The most variants on which a recursive query may not end. Each takes a second.
const MAX_ENDLESS: usize = 8;

/// What one variant has shown.
enum Finding {
    /// The model has failed, has no rows, or has no single right result.
    Nothing,
    /// The same rows, with these differences of form.
    Same(Vec<Difference>),
    Differs {
        own: Box<Query>,
        model: Box<Query>,
    },
}

pub(super) struct Experiment<'a> {
    trial: &'a Trial<'a>,
    sandbox: &'a Sandbox<'a>,
    generator: &'a Generator,
    /// Whether one of the queries is recursive.
    is_recursive: bool,
    /// The number of variants on which it has not ended.
    endless_variants: usize,
}

impl<'a> Experiment<'a> {
    /// Removes the lab's rows.
    pub async fn begin(
        trial: &'a Trial<'a>,
        sandbox: &'a Sandbox<'a>,
        generator: &'a Generator,
    ) -> Result<Experiment<'a>, Obstacle> {
        let texts = [&trial.model.text, &trial.answer.query.text].into_iter().chain(&generator.schema.views);
        let is_recursive = texts.flat_map(|text| lexemes(text)).any(|lexeme| lexeme.is(&["recursive"]));
        sandbox.empty(&generator.schema, is_recursive).await?;
        Ok(Experiment { trial, sandbox, generator, is_recursive, endless_variants: 0 })
    }

    pub async fn run(&mut self, variants: usize) -> Result<Tried, Obstacle> {
        let mut example = None;
        let mut fingerprint = StableHasher::default();
        let mut forms = BTreeSet::new();
        let mut has_compared = false;
        for number in 0..variants {
            if self.endless_variants == MAX_ENDLESS {
                has_compared = false;
                break;
            }
            let mut variant = self.generator.variant(number);
            match self.try_until_it_ends(&mut variant).await {
                Ok(Finding::Nothing) => {}
                Ok(Finding::Same(seen)) => {
                    has_compared = true;
                    forms.extend(seen);
                }
                Ok(Finding::Differs { own, model }) => {
                    // Students with the same mistake belong together, also if their columns are different ones.
                    (number, own.count).hash(&mut fingerprint);
                    if own.count == model.count {
                        sorted_cells(&own).hash(&mut fingerprint);
                    }
                    if example.is_none() {
                        example = Some(self.example(variant).await?);
                    }
                }
                Err(obstacle) if example.is_none() => return Err(obstacle),
                // The remaining variants could have set this query apart from others.
                Err(_) => {
                    self.trial.answer.query.text.hash(&mut fingerprint);
                    break;
                }
            }
        }

        let other_data = match (example, &self.generator.not_varied) {
            (Some(example), _) => OtherData::Differs { example, fingerprint: format!("{:016x}", fingerprint.finish()) },
            (None, Some(column)) => OtherData::NotTried { obstacle: Obstacle::NotVaried(column.clone()) },
            (None, None) if has_compared => OtherData::Same { variants },
            (None, None) => OtherData::NotTried { obstacle: Obstacle::NoRows },
        };
        Ok(Tried { other_data, forms })
    }

    /// No constraint says that prerequisites form no circle, but a recursive query can rely on it. A variant on which it
    /// does not end shows nothing, and the later ones have no circles.
    async fn try_until_it_ends(&mut self, variant: &mut Variant) -> Result<Finding, Obstacle> {
        if self.endless_variants > 0 {
            variant.remove_circles(&self.generator.schema);
        }
        match self.try_variant(variant).await {
            Err(Obstacle::OutOfTime) if self.is_recursive && !self.sandbox.time_left().is_zero() => {
                self.endless_variants += 1;
                Ok(Finding::Nothing)
            }
            found => found,
        }
    }

    async fn try_variant(&self, variant: &mut Variant) -> Result<Finding, Obstacle> {
        let Trial { answer, tolerance, preparation, .. } = self.trial;
        self.sandbox.fill(&self.generator.schema, variant).await?;
        let Some(model) = self.model_rows(&self.trial.model.text).await? else { return Ok(Finding::Nothing) };
        let Some(own) = self.sandbox.rows(Role::Student, &answer.query.text, &answer.query.columns).await? else {
            return Ok(Finding::Nothing);
        };
        // It can be the file's own `ALTER TABLE` that these rows do not allow.
        if own.error.is_some() && !preparation.is_empty() {
            return Ok(Finding::Nothing);
        }

        let fit = compare(&own, &model, tolerance);
        if fit == Fit::EXACT {
            return Ok(if model.count == 0 { Finding::Nothing } else { Finding::Same(Vec::new()) });
        }

        let mut results = Vec::new();
        for text in Alternatives::queries(&model) {
            results.push(self.model_rows(&text).await?);
        }
        let alternatives = Alternatives::new(&model, results, tolerance);
        if alternatives.depend_on_tie(&model) || self.joins_null(&own, &model) {
            return Ok(Finding::Nothing);
        }
        if let Fit::Rows(forms) = alternatives.best_fit_with_ties(fit, &own, &model, tolerance) {
            return Ok(Finding::Same(forms));
        }

        // `DISTINCT ON`, `row_number` and `string_agg` can depend on the order in which the rows are stored.
        self.sandbox.fill(&self.generator.schema, &mut variant.reversed()).await?;
        let Some(again) = self.model_rows(&self.trial.model.text).await? else { return Ok(Finding::Nothing) };
        if alternatives.best_fit(compare(&again, &model, tolerance), &again, &model, tolerance) != Fit::EXACT {
            return Ok(Finding::Nothing);
        }
        Ok(Finding::Differs { own: Box::new(own), model: Box::new(model) })
    }

    /// `first || ' ' || last` is NULL if one of the names is. That belongs to the joining, and is no further difference.
    fn joins_null(&self, own: &Query, model: &Query) -> bool {
        let is_joined = self.trial.tolerance.allowed.contains(&Difference::JoinedCells)
            && [own, model].iter().any(|query| lexemes(&query.text).iter().any(|lexeme| lexeme.is(&["|"])));
        is_joined && own.count == model.count && has_null(own) && has_null(model)
    }

    /// `None` if the model fails on this data, for example with a division by zero.
    async fn model_rows(&self, text: &str) -> Result<Option<Query>, Obstacle> {
        let result = self.sandbox.rows(Role::Instructor, text, &self.trial.model.columns).await?;
        Ok(result.filter(|result| result.error.is_none()))
    }

    async fn example(&self, variant: Variant) -> Result<Box<Example>, Obstacle> {
        let schema = &self.generator.schema;
        let mut variant = self.without_needless_rows(variant).await?;
        let Finding::Differs { own, model } = self.try_variant(&mut variant).await? else {
            return Err(Obstacle::Refused("the same data gives different results".to_owned()));
        };

        // The server can have rounded a value, so the example has the rows as they are stored.
        self.sandbox.fill(schema, &mut variant).await?;
        let mut tables = Vec::new();
        for (place, table) in schema.tables.iter().enumerate() {
            tables.push(self.sandbox.content(table, &self.generator.shown_columns(place)).await?);
        }
        // Each student with an equal query gets this example, so it has the text of neither query.
        let [own, model] = [own, model].map(|result| Query { text: String::new(), ..*result });
        Ok(Box::new(Example { tables, own, model }))
    }

    async fn without_needless_rows(&self, mut variant: Variant) -> Result<Variant, Obstacle> {
        let schema = &self.generator.schema;
        let end = Instant::now() + self.sandbox.time_left() / 2;
        let mut attempts = 0;
        for table in schema.parents_first() {
            let mut length = variant.tables[table].len().div_ceil(2);
            let mut start = 0;
            while length > 0 && attempts < MAX_REMOVALS && Instant::now() < end {
                if start >= variant.tables[table].len() {
                    start = 0;
                    length /= 2;
                    continue;
                }

                // With an empty table, most differences look like a special case that does not matter.
                let mut smaller = variant.without(schema, table, start..start + length);
                if smaller.empty_tables() == variant.empty_tables() {
                    attempts += 1;
                    if let Finding::Differs { .. } = self.try_variant(&mut smaller).await? {
                        variant = smaller;
                        continue;
                    }
                }
                start += length;
            }
        }
        Ok(variant)
    }
}

fn has_null(result: &Query) -> bool {
    result.rows.iter().flatten().any(Value::is_null)
}

/// A result without the order of its columns, and with its error.
fn sorted_cells(result: &Query) -> (Vec<Vec<Option<String>>>, bool) {
    let mut rows = comparable_rows(result);
    rows.iter_mut().for_each(|row| row.sort());
    rows.sort();
    (rows, result.error.is_some())
}
