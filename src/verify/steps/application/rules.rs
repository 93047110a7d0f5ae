//! Runs the queries of `never`.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use super::stored;
use crate::steps::harness::Harness;
use crate::steps::{Trouble, service_ends};
use labrun_lab::model::ApplicationOptions;
use labrun_lab::text;
use labrun_record::application::{BrokenRule, USUAL_DELAY};

const MOST_ROWS: usize = 1_000;
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The rules of one step.
pub(super) struct Rules<'a> {
    harness: &'a Harness<'a>,
    options: &'a ApplicationOptions,
    /// The rows that belong to an earlier fault, by the name of their rule.
    blamed: Mutex<BTreeMap<String, Vec<String>>>,
}

impl<'a> Rules<'a> {
    /// The rules must hold before the first fault, or else they could show nothing about it.
    pub async fn begin(harness: &'a Harness<'a>, options: &'a ApplicationOptions) -> Result<Rules<'a>, Trouble> {
        let rules = Rules { harness, options, blamed: Mutex::default() };
        if let Some(broken) = rules.newly_broken().await?.first() {
            return Err(Trouble::NoValue(text!(
                "ещё до сбоя {}; он должен возвращать строки, только если данные неверны, а `count(*)` возвращает строку всегда. \
                 Строки прошлого запуска удаляет `labrun destroy`",
                "even before the fault, {}; it must return rows only if the data is wrong, and `count(*)` always returns one. \
                 `labrun destroy` removes the rows of an earlier run",
                broken.text()
            )));
        }
        Ok(rules)
    }

    /// The rules that have rows which no earlier call has returned. Work that is still in a queue gets its usual time.
    pub async fn newly_broken(&self) -> Result<Vec<BrokenRule>, Trouble> {
        let status = text!("проверка правил из `never`", "testing the rules of `never`");
        let mut wait = self.harness.wait(USUAL_DELAY).every(LOOK_EVERY);
        let mut broken = self.new_rows().await?;
        while !broken.is_empty() && wait.again(&status).await {
            broken = self.new_rows().await?;
        }

        let mut blamed = self.blamed.lock().unwrap_or_else(PoisonError::into_inner);
        let plan = &self.harness.env.world.deployment().plan;
        for rule in &mut broken {
            blamed.entry(rule.name.clone()).or_default().extend_from_slice(&rule.rows);
            for row in &mut rule.rows {
                *row = service_ends::quoted(&plan.masked(row));
            }
        }
        Ok(broken)
    }

    async fn new_rows(&self) -> Result<Vec<BrokenRule>, Trouble> {
        let mut broken = Vec::new();
        for (name, query) in &self.options.never {
            let query =
                format!("SELECT labrun_row::text FROM ({}) AS labrun_row LIMIT {MOST_ROWS}", stored::inner(query));
            let mut rows = stored::first_column(name, &query, self.options, self.harness.env).await?;

            let blamed = self.blamed.lock().unwrap_or_else(PoisonError::into_inner);
            for known in blamed.get(name).into_iter().flatten() {
                if let Some(place) = rows.iter().position(|row| row == known) {
                    rows.remove(place);
                }
            }
            if !rows.is_empty() {
                broken.push(BrokenRule { name: name.clone(), rows });
            }
        }
        Ok(broken)
    }
}
