//! Runs both queries on the variants, and sums up what they have shown.

use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use labrun_lab::results::{Obstacle, OtherData, Query};

use super::findings::Finding;
use super::generator::Generator;
use super::sandbox::{Returned, Sandbox, inserts};
use super::variant::Variant;
use super::{Trial, Tried, VARIANTS};
use crate::compare::comparable_rows;
use crate::lexemes::{has_any, is_repeatable, lexemes};
use crate::random::StableHasher;

/// The most variants on which a recursive query may not end. Each takes a second.
const MAX_ENDLESS: usize = 8;

/// A variant that the server accepts, with the model's result.
pub(super) struct Case {
    pub variant: Variant,
    pub inserts: String,
    pub model: Returned,
}

pub(super) struct Experiment<'a> {
    pub trial: &'a Trial<'a>,
    pub sandbox: &'a Sandbox<'a>,
    pub generator: &'a Generator,
    /// Whether one of the queries is recursive.
    pub is_recursive: bool,
}

impl<'a> Experiment<'a> {
    /// Removes the lab's rows.
    pub async fn begin(
        trial: &'a Trial<'a>,
        sandbox: &'a Sandbox<'a>,
        generator: &'a Generator,
    ) -> Result<Experiment<'a>, Obstacle> {
        let mut texts = [&trial.model.text, &trial.answer.query.text].into_iter().chain(&generator.schema.views);
        let is_recursive = texts.any(|text| has_any(&lexemes(text), &["recursive"]));
        sandbox.empty(&generator.schema, is_recursive).await?;
        Ok(Experiment { trial, sandbox, generator, is_recursive })
    }

    pub async fn run(&self) -> Result<Tried, Obstacle> {
        let (cases, findings) = if self.is_recursive { self.try_one_by_one().await? } else { self.try_all().await? };

        let mut differing = None;
        let mut fingerprint = StableHasher::default();
        let mut forms = BTreeSet::new();
        for (number, finding) in findings.iter().enumerate() {
            match finding {
                Finding::Nothing => {}
                Finding::Same(seen) => forms.extend(seen),
                Finding::Differs { own, model } => {
                    // Students with the same mistake belong together, also if their columns are different ones.
                    (number, own.count).hash(&mut fingerprint);
                    if own.count == model.count {
                        sorted_cells(own).hash(&mut fingerprint);
                    }
                    differing.get_or_insert(number);
                }
            }
        }

        let has_compared = findings.len() == VARIANTS && findings.iter().any(|it| matches!(it, Finding::Same(_)));
        let other_data = match (differing, &self.generator.not_varied) {
            (Some(number), _) => OtherData::Differs {
                example: self.example(cases[number].variant.clone()).await?,
                fingerprint: format!("{:016x}", fingerprint.finish()),
                is_edge_case: self.is_edge_case(&cases).await,
            },
            (None, Some(column)) => OtherData::NotTried { obstacle: Obstacle::NotVaried(column.clone()) },
            (None, None) if has_compared => OtherData::Same { variants: VARIANTS },
            (None, None) => OtherData::NotTried { obstacle: Obstacle::NoRows },
        };
        Ok(Tried { other_data, forms })
    }

    /// Tries all variants. If an earlier student had the same ones, only this student's query has to run.
    async fn try_all(&self) -> Result<(Arc<[Case]>, Vec<Finding>), Obstacle> {
        let model = &self.trial.model.text;
        let memo = self.trial.known().filter(|_| is_repeatable(model)).map(|known| &known.cases);
        let key = format!("{model}\n{}", self.generator.signature());
        if let Some(cases) = memo.and_then(|memo| memo.get(&key)) {
            let variants: Vec<&str> = cases.iter().map(|case| case.inserts.as_str()).collect();
            let results = self.sandbox.results(&variants, &[], Some(&self.trial.answer.query.text)).await?;
            let findings = self.findings(&cases, results.into_iter().map(last).collect()).await?;
            return Ok((cases, findings));
        }

        let (cases, findings) =
            self.try_new((0..VARIANTS).map(|number| self.generator.variant(number)).collect()).await?;
        let cases: Arc<[Case]> = cases.into();
        if let Some(memo) = memo {
            memo.keep(key, Arc::clone(&cases), cases.iter().map(Case::size).sum());
        }
        Ok((cases, findings))
    }

    /// No constraint says that prerequisites form no circle, but a recursive query can rely on it. A variant on which it
    /// does not end shows nothing, and the later ones have no circles. After too many of them, the rest is not tried.
    async fn try_one_by_one(&self) -> Result<(Arc<[Case]>, Vec<Finding>), Obstacle> {
        let mut cases = Vec::new();
        let mut findings = Vec::new();
        let mut endless = 0;
        while findings.len() < VARIANTS && endless < MAX_ENDLESS {
            let mut variant = self.generator.variant(findings.len());
            if endless > 0 {
                variant.remove_circles(&self.generator.schema);
            }
            match self.try_new(vec![variant.clone()]).await {
                Ok((case, finding)) => {
                    cases.extend(case);
                    findings.extend(finding);
                }
                Err(Obstacle::OutOfTime) if !self.sandbox.time_left().is_zero() => {
                    endless += 1;
                    cases.push(Case { variant, inserts: String::new(), model: None });
                    findings.push(Finding::Nothing);
                }
                Err(obstacle) => return Err(obstacle),
            }
        }
        Ok((cases.into(), findings))
    }

    /// Runs both queries on these variants, which lose the rows that the server rejects.
    pub async fn try_new(&self, variants: Vec<Variant>) -> Result<(Vec<Case>, Vec<Finding>), Obstacle> {
        let schema = &self.generator.schema;
        let model = std::slice::from_ref(&self.trial.model.text);
        let own = Some(self.trial.answer.query.text.as_str());
        let statements: Vec<String> = variants.iter().map(|variant| inserts(schema, variant)).collect();
        let all = self.sandbox.results(&Vec::from_iter(statements.iter().map(String::as_str)), model, own).await?;

        let mut cases = Vec::new();
        let mut own_results = Vec::new();
        for ((mut variant, mut statement), mut results) in variants.into_iter().zip(statements).zip(all) {
            if results.is_none() {
                self.sandbox.fill(schema, &mut variant).await?;
                statement = inserts(schema, &variant);
                results = self.sandbox.results(&[&statement], model, own).await?.pop().flatten();
            }
            own_results.push(results.as_mut().and_then(Vec::pop).flatten());
            cases.push(Case { variant, inserts: statement, model: last(results) });
        }

        let findings = self.findings(&cases, own_results).await?;
        Ok((cases, findings))
    }
}

impl Case {
    /// About as many bytes as it takes.
    fn size(&self) -> usize {
        4 * self.inserts.len() + self.model.iter().flatten().map(String::len).sum::<usize>()
    }
}

/// The result of the last query on a variant.
pub(super) fn last(results: Option<Vec<Returned>>) -> Returned {
    results?.pop()?
}

/// A result without the order of its columns, and with its error.
fn sorted_cells(result: &Query) -> (Vec<Vec<Option<String>>>, bool) {
    let mut rows = comparable_rows(result);
    rows.iter_mut().for_each(|row| row.sort());
    rows.sort();
    (rows, result.error.is_some())
}
