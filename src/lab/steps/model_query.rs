//! The option `model` of the step `sql`, and the lab's key `queries` with its defaults.

use super::prelude::*;
use crate::{Text, expr, text};

/// The instructor's query, and what the task leaves open. All texts are templates. An option that is missing or empty has
/// its value from the lab's `queries`. If that has none either, the instructor decides about such a difference.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ModelQuery {
    /// The query. The superuser runs it on the lab's data. It must return between 1 and 100,000 rows.
    pub run: String,
    /// The order of the rows: `any`, `sorted` as by the model's `ORDER BY`, or the `same` as the model's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order: Option<String>,
    /// The names or numbers of the model's columns that determine the order, separated by commas. Rows that tie in them can
    /// have any order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sorted_by: Option<String>,
    /// The order of the columns: `any`, or the `same` as the model's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub columns: Option<String>,
    /// Whether a query may have columns that the model lacks: `allowed` or `forbidden`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub further_columns: Option<String>,
    /// Whether values may be joined into cells in another way than in the model: `allowed` or `forbidden`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub joined_cells: Option<String>,
    /// Whether numbers may be rounded to other digits than in the model: `allowed` or `forbidden`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rounding: Option<String>,
    /// Whether texts may be in another letter case than in the model: `allowed` or `forbidden`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub letter_case: Option<String>,
    /// Whether a sorted query may go on after the rows of the model's `LIMIT`: `allowed` or `forbidden`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub further_rows: Option<String>,
    /// Whether a query may list the rows that the model counts: `allowed` or `forbidden`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rows_for_count: Option<String>,
    /// Whether rows that contain NULL may be added or left out: `allowed` or `forbidden`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub null_rows: Option<String>,
    /// Whether a query may lack some of the model's columns: `allowed` or `forbidden`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing_columns: Option<String>,
    /// Whether other columns may stand in place of some of the model's: `allowed` or `forbidden`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_columns: Option<String>,
    /// Whether the model's columns may be spread over several queries: `allowed` or `forbidden`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub several_queries: Option<String>,
    /// Whether a query may have only the first of the model's sorted rows: `allowed` or `forbidden`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fewer_rows: Option<String>,
    /// Whether rows may be repeated more or less often than in the model: `allowed` or `forbidden`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duplicates: Option<String>,
    /// What becomes of a query with another result, in whose text labrun finds no mistake: it is `open`, or `forbidden`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_results: Option<String>,
    /// What becomes of a query that has the model's rows, but differs from it on other data: it keeps its points and goes to
    /// the `review`, or the difference does `count`. With `skip`, no other data is tried.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_data: Option<String>,
}

/// How queries may differ from their models. The instructor decides about each kind of difference that is not named.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct QueryRules {
    /// The order of the rows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order: Option<OrderRule>,
    /// The order of the columns.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub columns: Option<ColumnsRule>,
    /// Columns that the model lacks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub further_columns: Option<FormRule>,
    /// Values that are joined into cells in another way, such as a first and a last name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub joined_cells: Option<FormRule>,
    /// Numbers that are rounded to other digits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rounding: Option<FormRule>,
    /// Texts in another letter case.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub letter_case: Option<FormRule>,
    /// Sorted rows that go on after those of the model's `LIMIT`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub further_rows: Option<FormRule>,
    /// The rows themselves, where the model counts them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rows_for_count: Option<FormRule>,
    /// Rows with NULL that are added or left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub null_rows: Option<FormRule>,
    /// Columns of the model that a query lacks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missing_columns: Option<FormRule>,
    /// Other columns in place of some of the model's, such as an id for a name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub other_columns: Option<FormRule>,
    /// The model's columns in several queries.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub several_queries: Option<FormRule>,
    /// Only the first of the model's sorted rows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fewer_rows: Option<FormRule>,
    /// Rows that are repeated more or less often.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub duplicates: Option<FormRule>,
    /// Another result, of a query in whose text labrun finds no mistake.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub other_results: Option<OtherResultsRule>,
    /// A difference on other data than the lab's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub other_data: Option<OtherDataRule>,
}

/// How the rows must be ordered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OrderRule {
    /// In any way.
    Any,
    /// As by the model's `ORDER BY`, if it has one.
    Sorted,
    /// As the model's rows.
    Same,
}

/// How the columns must be ordered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ColumnsRule {
    /// In any way.
    Any,
    /// As the model's.
    Same,
}

/// What a difference of form means.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FormRule {
    /// The query is right.
    Allowed,
    /// The query is wrong.
    Forbidden,
}

/// What another result means, if labrun finds no mistake in the query.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OtherResultsRule {
    /// The instructor decides.
    Open,
    /// The query is wrong.
    Forbidden,
}

/// What a difference on other data means.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OtherDataRule {
    /// The step passes, and the instructor sees the difference.
    Review,
    /// The step fails.
    Count,
    /// No other data is tried.
    Skip,
}

/// The options with the values of their templates.
#[derive(Debug, Clone, Default)]
pub struct ModelOptions {
    /// What the lab says about each kind of difference.
    pub rules: QueryRules,
    /// The names or numbers of columns.
    pub sorted_by: Vec<String>,
}

/// The keys of [`QueryRules`], each with its values.
const CHOICES: [(&str, &[&str]); 16] = [
    ("order", &["any", "sorted", "same"]),
    ("columns", &["any", "same"]),
    ("further_columns", &["allowed", "forbidden"]),
    ("joined_cells", &["allowed", "forbidden"]),
    ("rounding", &["allowed", "forbidden"]),
    ("letter_case", &["allowed", "forbidden"]),
    ("further_rows", &["allowed", "forbidden"]),
    ("rows_for_count", &["allowed", "forbidden"]),
    ("null_rows", &["allowed", "forbidden"]),
    ("missing_columns", &["allowed", "forbidden"]),
    ("other_columns", &["allowed", "forbidden"]),
    ("several_queries", &["allowed", "forbidden"]),
    ("fewer_rows", &["allowed", "forbidden"]),
    ("duplicates", &["allowed", "forbidden"]),
    ("other_results", &["open", "forbidden"]),
    ("other_data", &["review", "count", "skip"]),
];

impl ModelQuery {
    /// The options in the order of [`CHOICES`].
    fn written_rules(&mut self) -> [&mut Option<String>; 16] {
        [
            &mut self.order,
            &mut self.columns,
            &mut self.further_columns,
            &mut self.joined_cells,
            &mut self.rounding,
            &mut self.letter_case,
            &mut self.further_rows,
            &mut self.rows_for_count,
            &mut self.null_rows,
            &mut self.missing_columns,
            &mut self.other_columns,
            &mut self.several_queries,
            &mut self.fewer_rows,
            &mut self.duplicates,
            &mut self.other_results,
            &mut self.other_data,
        ]
    }

    /// Gives each option that is missing or empty the lab's value. `known` are the values for templates before a run.
    pub fn add_defaults(&mut self, defaults: &QueryRules, known: &Value) {
        let defaults = json!(defaults);
        for ((key, _), option) in CHOICES.into_iter().zip(self.written_rules()) {
            let is_empty = filled(option, known).is_some_and(|value| value.is_empty());
            if is_empty && let Some(value) = defaults[key].as_str() {
                *option = Some(value.to_owned());
            }
        }
    }

    /// Its options. `None` if a template has no value in this context.
    pub fn options(&self, context: &Value) -> Option<Result<ModelOptions, Text>> {
        let mut stated = Map::new();
        for ((key, choices), option) in CHOICES.into_iter().zip(self.clone().written_rules()) {
            let value = filled(option, context)?;
            if value.is_empty() {
                continue;
            }
            if !choices.contains(&value.as_str()) {
                return Some(Err(unknown_value(key, &value, choices)));
            }
            stated.insert(key.to_owned(), value.into());
        }

        let sorted_by = filled(&self.sorted_by, context)?;
        let sorted_by =
            sorted_by.split(',').map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned).collect();
        let rules = serde_json::from_value(stated.into()).map_err(Text::of);
        Some(rules.map(|rules| ModelOptions { rules, sorted_by }))
    }
}

/// The value of an option's template, which is empty if the option is missing.
fn filled(option: &Option<String>, context: &Value) -> Option<String> {
    let Some(template) = option else { return Some(String::new()) };
    // The check `query` passes on each of its many parameters, and rendering them all would take longer than its task.
    if let Some(name) = template.strip_circumfix("{{ params.", " }}")
        && let Some(value) = context["params"][name].as_str()
    {
        return Some(value.to_owned());
    }
    expr::render(template, context).ok()
}

fn unknown_value(key: &str, value: &str, choices: &[&str]) -> Text {
    let (last, first) = choices.split_last().unwrap_or((&"", &[]));
    let first = first.join("`, `");
    text!(
        "`{key}` может быть `{first}` или `{last}`, но не `{value}`",
        "`{key}` can be `{first}` or `{last}`, but not `{value}`"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_keeps_its_own_options_and_gets_the_others_from_the_lab() {
        let mut model = ModelQuery {
            rounding: Some("{{ params.rounding }}".into()),
            columns: Some("{{ params.columns }}".into()),
            ..ModelQuery::default()
        };
        let known = json!({"params": {"rounding": "forbidden", "columns": ""}});
        let of_lab = QueryRules {
            rounding: Some(FormRule::Allowed),
            columns: Some(ColumnsRule::Any),
            order: Some(OrderRule::Sorted),
            ..QueryRules::default()
        };

        model.add_defaults(&of_lab, &known);
        let rules = model.options(&known).unwrap().unwrap().rules;
        assert_eq!(rules, QueryRules { rounding: Some(FormRule::Forbidden), ..of_lab });
    }
}
