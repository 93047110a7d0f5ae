//! Tries a query that has the model's rows on other data, because the lab's data can hide a mistake.
//!
//! `catalog` reads the tables that the two queries use, and `hints` what they compare. From both, `values` chooses the
//! values of each column, and `generator` makes small, seeded `variant`s of the tables. The `sandbox` runs the queries
//! on them, in a transaction that is never committed, and `experiment` compares their rows.

mod catalog;
mod experiment;
mod generator;
mod hints;
mod random;
mod sandbox;
mod values;
mod variant;

use std::collections::{BTreeSet, HashMap};
use std::sync::{Mutex, MutexGuard, PoisonError};

use labrun_lab::results::{Difference, Obstacle, OtherData, Query};
use tokio::time::Instant;

use self::catalog::Schema;
use self::experiment::Experiment;
use self::generator::Generator;
use self::sandbox::Sandbox;
use crate::answers::Answer;
use crate::compare::Tolerance;
use crate::lexemes::plain;
use crate::server::StudentCopy;
use crate::{Connect, is_query};

/// The number of variants.
const VARIANTS: usize = 72;

/// The comparison of one query with the model on other data.
pub(crate) struct Trial<'a> {
    pub model: &'a Query,
    pub answer: &'a Answer,
    /// The statements of the file that the query needs.
    pub preparation: Vec<&'a str>,
    pub tolerance: Tolerance,
    /// The role that has run the file.
    pub user: &'a str,
    /// The copy of the lab's database in which the query ran, if it had one.
    pub copy: Option<&'a StudentCopy>,
}

/// The result of a trial.
#[derive(Debug, Clone)]
pub(crate) struct Tried {
    pub other_data: OtherData,
    /// The differences of form that only the other data has shown.
    pub forms: BTreeSet<Difference>,
}

impl From<OtherData> for Tried {
    fn from(other_data: OtherData) -> Tried {
        Tried { other_data, forms: BTreeSet::new() }
    }
}

/// The trials on one server, by everything on which they depend. Many students write the same query.
#[derive(Debug, Default)]
pub(crate) struct KnownTrials(Mutex<HashMap<String, Tried>>);

impl KnownTrials {
    fn all(&self) -> MutexGuard<'_, HashMap<String, Tried>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Trial<'_> {
    /// No statement runs after `end`.
    pub async fn run(&self, server: &dyn Connect, end: Instant) -> Tried {
        let text = plain(&self.answer.query.text);
        if text == plain(&self.model.text) && self.preparation.is_empty() {
            return OtherData::Same { variants: 0 }.into();
        }

        let key = format!("{:?}", (text, &self.model.text, &self.preparation, &self.answer.settings, &self.tolerance));
        let known = self.copy.and_then(|copy| copy.trials.all().get(&key).cloned());
        if let Some(tried) = known {
            return tried;
        }

        match self.in_sandbox(server, end).await {
            Ok(tried) => {
                if let Some(copy) = self.copy {
                    copy.trials.all().insert(key, tried.clone());
                }
                tried
            }
            Err(obstacle) => OtherData::NotTried { obstacle }.into(),
        }
    }

    async fn in_sandbox(&self, server: &dyn Connect, end: Instant) -> Result<Tried, Obstacle> {
        if !is_query(&self.answer.query.text) || !is_query(&self.model.text) {
            return Err(Obstacle::NoQuery);
        }

        let opened = server.open(&self.answer.database).await;
        let session = opened.map_err(|error| Obstacle::Refused(error.to_string()))?;
        let mut sandbox = Sandbox::new(&*session, end);
        let found = self.try_variants(&mut sandbox).await;
        sandbox.close().await;
        found
    }

    async fn try_variants(&self, sandbox: &mut Sandbox<'_>) -> Result<Tried, Obstacle> {
        let needs_rights = self.copy.is_some() && !self.preparation.is_empty();
        sandbox.begin(self.user, &self.answer.settings, needs_rights).await?;
        let relations = sandbox.relations(&self.model.text, &self.answer.query.text, &self.preparation).await?;
        let schema = Schema::read(sandbox, &relations, self.user, needs_rights).await?;

        let with_preparation = format!("{};\n{}", self.preparation.join(";\n"), self.answer.query.text);
        let generator = Generator::new(&schema, &self.model.text, &with_preparation);
        let mut experiment = Experiment::begin(self, sandbox, &generator).await?;
        experiment.run(VARIANTS).await
    }
}
