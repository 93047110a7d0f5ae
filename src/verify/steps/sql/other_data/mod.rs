//! Tries a query that has the model's rows on other data, because the lab's data can hide a mistake.
//!
//! [`catalog`] reads the tables that the two queries use, and [`hints`] what they compare. From both, [`values`] chooses the
//! values of each column, and [`generator`] makes small, seeded [`variant`]s of the tables. The [`sandbox`] runs the queries
//! on them, in a transaction that is never committed.

mod catalog;
mod generator;
mod hints;
mod random;
mod sandbox;
mod values;
mod variant;

use std::hash::{Hash, Hasher};

use tokio::time::Instant;

use self::catalog::Schema;
use self::generator::Generator;
use self::random::StableHasher;
use self::sandbox::{Role, Sandbox};
use self::variant::Variant;
use super::super::limit::{Limit, TRY_LIMIT};
use super::lexemes::are_same;
use super::ordering::Alternatives;
use super::words::is_query;
use crate::world::{Dial, Session};
use labrun_lab::results::{Example, Obstacle, OtherData, Query};
use labrun_observe::sql::Login;
use labrun_record::sql_file::comparable_rows;
use labrun_record::sql_file::{Tolerance, compare};

/// The number of variants.
const VARIANTS: usize = 72;
/// The most attempts to make an example smaller.
const MAX_REMOVALS: usize = 60;

/// Who has run the query.
pub(super) struct Author<'a> {
    /// The session of the file.
    pub session: &'a dyn Session,
    pub user: &'a str,
    pub database: &'a str,
}

/// The comparison of one query with the model on other data.
pub(super) struct Trial<'a> {
    pub model: &'a Query,
    pub query: &'a Query,
    pub tolerance: &'a Tolerance,
    pub author: &'a Author<'a>,
    pub limit: &'a Limit,
}

/// What one variant has shown.
enum Finding {
    /// The model has failed, has no rows, or has no single right result.
    Nothing,
    Same,
    Differs {
        own: Box<Query>,
        model: Box<Query>,
    },
}

impl Trial<'_> {
    /// `at` is the node or entry point.
    pub async fn run(&self, dial: &dyn Dial, at: &str) -> OtherData {
        if are_same(&self.query.text, &self.model.text) {
            return OtherData::Same { variants: 0 };
        }
        self.in_sandbox(dial, at).await.unwrap_or_else(|obstacle| OtherData::NotTried { obstacle })
    }

    async fn in_sandbox(&self, dial: &dyn Dial, at: &str) -> Result<OtherData, Obstacle> {
        if !is_query(&self.query.text) || !is_query(&self.model.text) {
            return Err(Obstacle::NoQuery);
        }

        // The step must end in time, also if further queries of the file are tried.
        let end = Instant::now() + self.limit.left() / 2;
        let login = Login { database: Some(self.author.database.to_owned()), user: None, password: None };
        let opened = dial.open_as(at, &login, TRY_LIMIT.min(self.limit.left() / 2)).await;
        let session = opened.map_err(|error| Obstacle::Refused(error.to_string()))?;

        let mut sandbox = Sandbox::new(session, self.limit, end);
        let found = self.try_variants(&mut sandbox).await;
        sandbox.close().await;
        found
    }

    async fn try_variants(&self, sandbox: &mut Sandbox<'_>) -> Result<OtherData, Obstacle> {
        sandbox.begin(self.author).await?;
        let schema = Schema::read(sandbox, &self.model.text, &self.query.text, self.author.user).await?;
        sandbox.empty(&schema).await?;
        let generator = Generator::new(&schema, &self.model.text, &self.query.text);

        let mut first_difference = None;
        let mut fingerprint = StableHasher::default();
        let mut has_compared = false;
        for number in 0..VARIANTS {
            let mut variant = generator.variant(number);
            match self.try_variant(sandbox, &generator.schema, &mut variant).await {
                Ok(Finding::Nothing) => {}
                Ok(Finding::Same) => has_compared = true,
                Ok(Finding::Differs { own, .. }) => {
                    (number, sorted_cells(&own)).hash(&mut fingerprint);
                    if first_difference.is_none() {
                        first_difference = Some(self.example(sandbox, &generator, variant).await?);
                    }
                }
                Err(obstacle) if first_difference.is_none() => return Err(obstacle),
                // The remaining variants could have set this query apart from others.
                Err(_) => {
                    self.query.text.hash(&mut fingerprint);
                    break;
                }
            }
        }

        match first_difference {
            Some(example) => Ok(OtherData::Differs { example, fingerprint: format!("{:016x}", fingerprint.finish()) }),
            None if has_compared => Ok(OtherData::Same { variants: VARIANTS }),
            None => Err(Obstacle::NoRows),
        }
    }

    async fn try_variant(
        &self,
        sandbox: &Sandbox<'_>,
        schema: &Schema,
        variant: &mut Variant,
    ) -> Result<Finding, Obstacle> {
        sandbox.fill(schema, variant).await?;
        let Some(model) = self.model_rows(sandbox, &self.model.text).await? else { return Ok(Finding::Nothing) };
        let Some(own) = sandbox.rows(Role::Student, &self.query.text, &self.query.columns).await? else {
            return Ok(Finding::Nothing);
        };
        if own.error.is_none() && compare(&own, &model, self.tolerance).is_none() {
            return Ok(if model.count == 0 { Finding::Nothing } else { Finding::Same });
        }

        let mut results = Vec::new();
        for text in Alternatives::queries(&model) {
            results.push(self.model_rows(sandbox, &text).await?);
        }
        let alternatives = Alternatives::new(&model, results, self.tolerance);
        let breaks_a_tie = own.count == model.count && alternatives.include(&own, &model, self.tolerance);
        if own.error.is_none() && (breaks_a_tie || alternatives.include_with_ties(&own, &model, self.tolerance)) {
            return Ok(Finding::Same);
        }
        if alternatives.depend_on_subquery(&model) {
            return Ok(Finding::Nothing);
        }

        // `DISTINCT ON`, `row_number` and `string_agg` can depend on the order in which the rows are stored.
        sandbox.fill(schema, &mut variant.reversed()).await?;
        let Some(again) = self.model_rows(sandbox, &self.model.text).await? else { return Ok(Finding::Nothing) };
        let is_stable = compare(&again, &model, self.tolerance).is_none()
            || (again.count == model.count && alternatives.include(&again, &model, self.tolerance));
        Ok(if is_stable { Finding::Differs { own: Box::new(own), model: Box::new(model) } } else { Finding::Nothing })
    }

    /// `None` if the model fails on this data, for example with a division by zero.
    async fn model_rows(&self, sandbox: &Sandbox<'_>, text: &str) -> Result<Option<Query>, Obstacle> {
        let result = sandbox.rows(Role::Instructor, text, &self.model.columns).await?;
        Ok(result.filter(|result| result.error.is_none()))
    }

    /// Removes the rows that the difference does not need.
    async fn example(
        &self,
        sandbox: &Sandbox<'_>,
        generator: &Generator,
        mut variant: Variant,
    ) -> Result<Box<Example>, Obstacle> {
        let schema = &generator.schema;
        let end = Instant::now() + sandbox.time_left() / 2;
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
                    if let Finding::Differs { .. } = self.try_variant(sandbox, schema, &mut smaller).await? {
                        variant = smaller;
                        continue;
                    }
                }
                start += length;
            }
        }

        let Finding::Differs { own, model } = self.try_variant(sandbox, schema, &mut variant).await? else {
            return Err(Obstacle::Refused("the same data gives different results".to_owned()));
        };
        // The server can have rounded a value, so the example has the rows as they are stored.
        sandbox.fill(schema, &mut variant).await?;
        let mut tables = Vec::new();
        for (place, table) in schema.tables.iter().enumerate() {
            tables.push(sandbox.content(table, &generator.shown_columns(place)).await?);
        }
        // Students can get the example, but never the model's text.
        Ok(Box::new(Example { tables, own: *own, model: Query { text: String::new(), ..*model } }))
    }
}

/// A result without the order of its columns, and with its error.
fn sorted_cells(result: &Query) -> (Vec<Vec<Option<String>>>, bool) {
    let mut rows = comparable_rows(result);
    rows.iter_mut().for_each(|row| row.sort());
    rows.sort();
    (rows, result.error.is_some())
}
