//! Explains a difference on other data: finds a few rows that show it, and whether it needs unusual ones.

use labrun_lab::results::{Difference, Example, Obstacle, Query};
use tokio::time::Instant;

use super::experiment::{Case, Experiment};
use super::findings::Finding;
use super::variant::Variant;
use crate::lexemes::{has_any, lexemes};
use crate::ordering::limit;

/// The most attempts to make an example smaller.
const MAX_REMOVALS: usize = 60;
/// With fewer regular variants that have a result, their agreement can be chance.
const LEAST_REGULAR: usize = 8;
const OUTER_JOINS: &[&str] = &["left", "right", "full"];
/// The words with which a model provides for missing partners, duplicates and NULL. Its task is then about these.
const PROVISIONS: [&[&str]; 5] = [OUTER_JOINS, &["distinct"], &["null", "coalesce"], &["exists"], &["union"]];

impl Experiment<'_> {
    async fn try_one(&self, variant: Variant) -> Result<Option<(Variant, Box<Query>, Box<Query>)>, Obstacle> {
        let (mut cases, mut findings) = self.try_new(vec![variant]).await?;
        Ok(match cases.pop().zip(findings.pop()) {
            Some((case, Finding::Differs { own, model })) => Some((case.variant, own, model)),
            _ => None,
        })
    }

    /// `variant` is one on which the queries differ.
    pub async fn example(&self, variant: Variant) -> Result<Box<Example>, Obstacle> {
        let schema = &self.generator.schema;
        let smallest = self.without_needless_rows(variant).await?;
        let Some((mut variant, own, model)) = self.try_one(smallest).await? else {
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
                let smaller = variant.without(schema, table, start..start + length);
                if smaller.empty_tables() == variant.empty_tables() {
                    attempts += 1;
                    if let Some((smaller, ..)) = self.try_one(smaller).await? {
                        variant = smaller;
                        continue;
                    }
                }
                start += length;
            }
        }
        Ok(variant)
    }

    /// Whether the queries differ only on data about which the task probably says nothing. In doubt, they do not.
    pub async fn is_edge_case(&self, cases: &[Case]) -> bool {
        let model = lexemes(&self.trial.model.text);
        let own = lexemes(&self.trial.answer.query.text);
        let lacks_provision = PROVISIONS.iter().any(|words| has_any(&model, words) && !has_any(&own, words));
        // If the lab's data has shown the other limit already, the instructor decides about it anyway.
        let is_known =
            [Difference::FurtherRows, Difference::FewerRows].iter().any(|it| self.trial.tolerance.allowed.contains(it));
        let has_other_limit = !is_known && limit(&self.trial.model.text) != limit(&self.trial.answer.query.text);
        if self.is_recursive || lacks_provision || has_other_limit || !self.generator.has_same_tests {
            return false;
        }

        // After the model's outer join, `count(*)` for a row without partners is the very mistake of the task.
        let keeps_unpaired = has_any(&model, OUTER_JOINS);
        let regular = cases.iter().map(|case| case.variant.regular(&self.generator.schema, keeps_unpaired)).collect();
        let Ok((_, findings)) = self.try_new(regular).await else { return false };
        let same = findings.iter().filter(|finding| matches!(finding, Finding::Same(_))).count();
        same >= LEAST_REGULAR && !findings.iter().any(|finding| matches!(finding, Finding::Differs { .. }))
    }
}
