//! Prints rows as a table, as values separated by tabs, as JSON or as YAML.

use serde_json::{Map, Value};

use super::yaml;
use crate::cluster::json;
use crate::table::{self, Layout};

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Format {
    Pretty,
    Tsv,
    Json,
    #[value(alias = "yml")]
    Yaml,
}

impl Format {
    /// Whether its cells are only text.
    pub fn is_text(self) -> bool {
        matches!(self, Format::Pretty | Format::Tsv)
    }
}

#[derive(Default)]
pub struct Rows {
    /// For `pretty`.
    pub title: String,
    pub columns: Vec<String>,
    /// `None` is an empty cell, which JSON and YAML leave out.
    pub rows: Vec<Vec<Option<Value>>>,
}

impl Rows {
    pub fn shown(&self, format: Format, delimiter: &str) -> String {
        let texts = || Vec::from_iter(self.rows.iter().map(|row| Vec::from_iter(row.iter().map(cell))));
        let object = |row: &Vec<Option<Value>>| {
            let fields = self.columns.iter().zip(row).filter_map(|(name, cell)| Some((name.clone(), cell.clone()?)));
            Value::Object(Map::from_iter(fields))
        };
        match format {
            Format::Json => json::spaced(&Value::from_iter(self.rows.iter().map(object))) + "\n",
            Format::Yaml => yaml::block(&Value::from_iter(self.rows.iter().map(object))) + "\n",
            Format::Tsv => {
                std::iter::once(self.columns.clone()).chain(texts()).map(|row| row.join(delimiter) + "\n").collect()
            }
            Format::Pretty => {
                let rows = texts();
                let is_number = |name: &String| name == "TL" || name.ends_with("LSN") || name.ends_with("Lag");
                let layout = Layout {
                    title: &self.title,
                    widths: table::widths(&self.columns, &rows),
                    right_aligned: self.columns.iter().map(is_number).collect(),
                    separates_rows: rows.iter().flatten().any(|cell| cell.contains('\n')),
                };
                table::draw(&layout, &self.columns, &rows)
            }
        }
    }
}

/// Scripts expect Python's words.
fn cell(value: &Option<Value>) -> String {
    match value {
        None => String::new(),
        Some(Value::Null) => "None".into(),
        Some(Value::Bool(is_true)) => if *is_true { "True" } else { "False" }.into(),
        Some(Value::String(text)) => text.clone(),
        Some(other) => json::spaced(other),
    }
}
