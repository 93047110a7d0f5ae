//! The option `model` of the step `sql`.

use super::prelude::*;
use crate::{Text, expr, text};

/// The instructor's query, and what the task leaves open. All texts are templates.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ModelQuery {
    /// The query. The superuser runs it before the file. It must return between 1 and 100,000 rows.
    pub run: String,
    /// The order of the rows: `any`, or the `same` as the model's [default: any].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order: Option<String>,
    /// The names or numbers of the model's columns that determine the order, separated by commas. Rows that tie in them can
    /// have any order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sorted_by: Option<String>,
    /// The order of the columns: `any`, or the `same` as the model's [default: same].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub columns: Option<String>,
    /// Whether a query may have columns that the model lacks: `allowed` or `forbidden` [default: forbidden].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub further_columns: Option<String>,
    /// What becomes of a query that has the model's rows, but differs from it on other data: it keeps its points and goes to
    /// the `review`, or the difference does `count`. With `skip`, no other data is tried [default: review].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_data: Option<String>,
}

/// What a difference on other data means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OtherDataRule {
    /// The step passes, and the instructor sees the difference.
    Review,
    /// The step fails.
    Count,
    /// No other data is tried.
    Skip,
}

/// The options with the values of their templates.
#[derive(Debug)]
pub struct ModelOptions {
    /// Whether the rows must have the model's order, even without `sorted_by`.
    pub is_ordered: bool,
    /// The names or numbers of columns.
    pub sorted_by: Vec<String>,
    /// Whether the columns may have any order.
    pub allows_any_column_order: bool,
    /// Whether a query may have columns that the model lacks.
    pub allows_further_columns: bool,
    /// What a difference on other data means.
    pub other_data: OtherDataRule,
}

impl ModelQuery {
    /// Its options. `None` if a template has no value in this context.
    pub fn options(&self, context: &Value) -> Option<Result<ModelOptions, Text>> {
        let fill = |option: &Option<String>, default| expr::render(option.as_deref().unwrap_or(default), context).ok();
        let order = fill(&self.order, "any")?;
        let columns = fill(&self.columns, "same")?;
        let sorted_by = fill(&self.sorted_by, "")?;
        let further_columns = fill(&self.further_columns, "forbidden")?;
        let other_data = fill(&self.other_data, "review")?;

        let choices: [(&str, &str, &[&str], &str); 4] = [
            ("order", &order, &["any"], "same"),
            ("columns", &columns, &["any"], "same"),
            ("further_columns", &further_columns, &["allowed"], "forbidden"),
            ("other_data", &other_data, &["review", "count"], "skip"),
        ];
        for (key, value, first, last) in choices {
            if value != last && !first.contains(&value) {
                let first = first.join("`, `");
                return Some(Err(text!(
                    "`{key}` может быть `{first}` или `{last}`, но не `{value}`",
                    "`{key}` can be `{first}` or `{last}`, but not `{value}`"
                )));
            }
        }
        let sorted_by =
            sorted_by.split(',').map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned).collect();
        Some(Ok(ModelOptions {
            is_ordered: order == "same",
            sorted_by,
            allows_any_column_order: columns == "any",
            allows_further_columns: further_columns == "allowed",
            other_data: match other_data.as_str() {
                "count" => OtherDataRule::Count,
                "skip" => OtherDataRule::Skip,
                _ => OtherDataRule::Review,
            },
        }))
    }
}
