//! What a query that has the model's rows did on other data than the lab's.

use serde_json::json;

use super::Query;
use super::prelude::*;

/// The most rows of one table or result in a message.
const ROWS_IN_MESSAGE: usize = 4;

/// The result of the trial.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "result", rename_all = "snake_case")]
pub enum OtherData {
    /// No difference was seen.
    Same {
        /// The number of variants of the data; 0 for a query with the model's own text.
        variants: usize,
    },
    /// The query is not the same as the model.
    Differs {
        /// A few rows that show it.
        example: Box<Example>,
        /// The same for queries that differ on the same variants, and in the same way.
        fingerprint: String,
        /// Whether it differs only with NULL, repeated texts or rows without partners, for which the model makes no provision.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_edge_case: bool,
    },
    /// Nothing is known.
    NotTried {
        /// Why.
        obstacle: Obstacle,
    },
}

impl OtherData {
    /// The rows that show a difference, if one was seen.
    pub fn example(&self) -> Option<&Example> {
        match self {
            OtherData::Differs { example, .. } => Some(example),
            OtherData::Same { .. } | OtherData::NotTried { .. } => None,
        }
    }
}

/// Data on which a query differs from the model.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Example {
    /// The tables that the two queries read.
    pub tables: Vec<ExampleTable>,
    /// The result or the error of the student's query.
    pub own: Query,
    /// The result of the model.
    pub model: Query,
}

/// All rows of a table, in the columns that matter.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ExampleTable {
    /// Its name.
    pub name: String,
    /// Its rows.
    pub content: Query,
}

impl Example {
    /// The example in one sentence.
    pub fn text(&self) -> Text {
        let mut tables = Vec::new();
        for ExampleTable { name, content } in &self.tables {
            tables.push(format!("{name}({}) = {}", content.columns.join(", "), listed(content)));
        }
        let tables = tables.join(", ");
        let model = listed(&self.model);
        match &self.own.error {
            Some(error) => text!(
                "он верен только для этих данных: при {tables} он завершается ошибкой: {error}",
                "it is right only for the given data: with {tables}, it fails: {error}"
            ),
            None => text!(
                "он верен только для этих данных: при {tables} он возвращает {} вместо {model}",
                "it is right only for the given data: with {tables}, it returns {} instead of {model}",
                listed(&self.own)
            ),
        }
    }
}

fn listed(result: &Query) -> String {
    let mut rows: Vec<String> = result.rows.iter().take(ROWS_IN_MESSAGE).map(|row| json!(row).to_string()).collect();
    if result.count > ROWS_IN_MESSAGE as u64 {
        rows.push(format!("… ({})", result.count));
    }
    format!("[{}]", rows.join(", "))
}

/// Why labrun cannot vary the data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", content = "detail", rename_all = "snake_case")]
pub enum Obstacle {
    /// The model's rows do not come from a table.
    NoTable,
    /// The model reads this table, which the student cannot read. It may hold the expected rows.
    HiddenTable(String),
    /// This table is a materialized view or a foreign table, or has row security.
    SpecialTable(String),
    /// The query reads this table, which the student's file may have filled from the lab's data.
    StudentsTable(String),
    /// One of the two statements may change data.
    NoQuery,
    /// The query fails with this message in a session of its own.
    NeedsItsFile(String),
    /// A condition names this column, for which labrun cannot choose the values that matter.
    NotVaried(String),
    /// The model had no rows, or failed, on each variant.
    NoRows,
    /// The step's time did not suffice for all variants.
    OutOfTime,
    /// The server refused with this message.
    Refused(String),
}

impl Obstacle {
    /// The reason in words.
    pub fn text(&self) -> Text {
        match self {
            Obstacle::NoTable => text!("образец не читает ни одной таблицы", "the model reads no table"),
            Obstacle::HiddenTable(name) => text!(
                "образец читает таблицу {name}, закрытую для студента",
                "the model reads the table {name}, which the student cannot read"
            ),
            Obstacle::SpecialTable(name) => text!(
                "{name} — материализованное представление, сторонняя таблица или таблица с защитой строк",
                "{name} is a materialized view, a foreign table or a table with row security"
            ),
            Obstacle::StudentsTable(name) => {
                text!("запрос читает таблицу студента {name}", "the query reads the student's own table {name}")
            }
            Obstacle::NoQuery => {
                text!("запрос или образец может изменять данные", "the query or the model may change data")
            }
            Obstacle::NeedsItsFile(error) => text!(
                "запрос не выполняется без остальной части файла: {error}",
                "the query does not run without the rest of its file: {error}"
            ),
            Obstacle::NotVaried(column) => text!(
                "labrun не может подобрать значения для условия на столбец {column}",
                "labrun cannot choose values for the condition on the column {column}"
            ),
            Obstacle::NoRows => text!(
                "ни на одном варианте данных образец не вернул строк",
                "the model returned no rows on any variant of the data"
            ),
            Obstacle::OutOfTime => text!("на все варианты не хватило времени", "there was no time for all variants"),
            Obstacle::Refused(error) => {
                text!("данные не удалось изменить: {error}", "the data could not be changed: {error}")
            }
        }
    }
}
