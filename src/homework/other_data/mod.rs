//! Tries a query that has the model's rows on other data, because the lab's data can hide a mistake.
//!
//! `catalog` reads the tables that the two queries use, and `hints` what they compare. From both, `values` chooses the
//! values of each column, and `generator` makes small, seeded `variant`s of the tables. The `sandbox` runs the queries
//! on many of them in one statement, in a transaction that is never committed. `experiment` leads through this, `findings`
//! compares the rows, and `example` finds the few rows that show a difference.

mod catalog;
mod example;
mod experiment;
mod findings;
mod generator;
mod hints;
mod records;
mod sandbox;
mod values;
mod variant;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use labrun_lab::results::{Difference, Obstacle, OtherData, Query};
use labrun_observe::SqlError;
use tokio::time::Instant;

use self::catalog::Schema;
use self::experiment::{Case, Experiment};
use self::generator::Generator;
use self::sandbox::Sandbox;
use crate::answers::Answer;
use crate::compare::Tolerance;
use crate::lexemes::plain;
use crate::rows::KEPT;
use crate::server::{Memo, Shared};
use crate::{Connect, Connection, is_query};

/// The number of variants.
const VARIANTS: usize = 72;
/// The time for the end of the transaction.
const CLOSE_LIMIT: Duration = Duration::from_secs(2);

/// The comparison of one query with the model on other data.
pub(crate) struct Trial<'a> {
    pub model: &'a Query,
    pub answer: &'a Answer,
    /// The statements of the file that the query needs.
    pub preparation: Vec<&'a str>,
    pub tolerance: Tolerance,
    /// The role that has run the file.
    pub user: &'a str,
    /// Whether the query ran in a copy of the lab's database.
    pub has_copy: bool,
    /// What the class shares, if it has one server.
    pub shared: Option<&'a Shared>,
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

/// What the trials on one server have found out, each by everything on which it depends.
#[derive(Default)]
pub(crate) struct KnownTrials {
    /// Many students write the same query.
    results: Memo<Tried>,
    /// Most of the others read the same tables,
    schemas: Memo<Arc<Schema>>,
    /// and name the same columns and constants, so they get the same variants.
    cases: Memo<Arc<[Case]>>,
}

impl Trial<'_> {
    /// No statement runs after `end`.
    pub async fn run(&self, server: &dyn Connect, end: Instant) -> Tried {
        let text = plain(&self.answer.query.text);
        if text == plain(&self.model.text) && self.preparation.is_empty() {
            return OtherData::Same { variants: 0 }.into();
        }

        let key = format!("{:?}", (text, &self.model.text, &self.preparation, &self.answer.settings, &self.tolerance));
        if let Some(tried) = self.known().and_then(|known| known.results.get(&key)) {
            return tried;
        }

        match self.in_session(server, end).await {
            Ok(tried) => {
                if let Some(known) = self.known() {
                    known.results.keep(key, tried.clone(), 0);
                }
                tried
            }
            Err(obstacle) => OtherData::NotTried { obstacle }.into(),
        }
    }

    fn known(&self) -> Option<&KnownTrials> {
        self.shared.map(|shared| &shared.trials)
    }

    async fn in_session(&self, server: &dyn Connect, end: Instant) -> Result<Tried, Obstacle> {
        if !is_query(&self.answer.query.text) || !is_query(&self.model.text) {
            return Err(Obstacle::NoQuery);
        }

        let refused = |error: SqlError| Obstacle::Refused(error.to_string());
        if let Some(shared) = self.shared {
            let session = shared.take_session(server).await.map_err(refused)?;
            let found = self.try_variants(&session, end).await;
            shared.put_back(session).await;
            return found;
        }

        let session = server.open(&self.answer.database).await.map_err(refused)?;
        let found = self.try_variants(&*session, end).await;
        // This releases the tables before the next step needs them. A lost session is rolled back too.
        let _ = session.ask("ROLLBACK", KEPT, CLOSE_LIMIT).await;
        found
    }

    async fn try_variants(&self, session: &dyn Connection, end: Instant) -> Result<Tried, Obstacle> {
        let mut sandbox = Sandbox::new(session, end);
        let needs_rights = self.has_copy && !self.preparation.is_empty();
        sandbox.begin(self.user, &self.answer.settings, needs_rights).await?;
        let relations = sandbox.relations(&self.model.text, &self.answer.query.text, &self.preparation).await?;

        let key = format!("{relations:?} {needs_rights}");
        let schema = match self.known().and_then(|known| known.schemas.get(&key)) {
            Some(schema) => schema,
            None => Arc::new(Schema::read(&sandbox, &relations, self.user, needs_rights).await?),
        };
        if let Some(known) = self.known() {
            known.schemas.keep(key, Arc::clone(&schema), schema.size());
        }

        let with_preparation = format!("{};\n{}", self.preparation.join(";\n"), self.answer.query.text);
        let generator = Generator::new(&schema, &self.model.text, &with_preparation);
        Experiment::begin(self, &sandbox, &generator).await?.run().await
    }
}
