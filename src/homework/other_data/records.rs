//! Reads the rows of a result from the text that a function of the sandbox has made of them.

use serde_json::Value;

use crate::rows::typed;

/// The rows in the text of records that follow each other, such as `(1,,"a ""b""")(2,c,d)`.
pub(super) fn rows(records: &str) -> Vec<Vec<Value>> {
    let mut rows = Vec::new();
    let mut row = Vec::new();
    let mut cell: Option<String> = None;
    let mut is_quoted = false;
    let mut characters = records.chars().peekable();
    while let Some(character) = characters.next() {
        match character {
            '(' if !is_quoted => {}
            ',' if !is_quoted => row.push(typed(cell.take().as_deref())),
            ')' if !is_quoted => {
                row.push(typed(cell.take().as_deref()));
                rows.push(std::mem::take(&mut row));
            }
            '\\' => cell.get_or_insert_default().extend(characters.next()),
            '"' if is_quoted && characters.next_if_eq(&'"').is_some() => cell.get_or_insert_default().push('"'),
            '"' => {
                is_quoted = !is_quoted;
                cell.get_or_insert_default();
            }
            other => cell.get_or_insert_default().push(other),
        }
    }
    rows
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn records_are_read_with_their_quotes_and_nulls() {
        assert_eq!(json!(rows(r#"(1,,"","a, ""b"" \\",t)"#)), json!([[1, null, "", r#"a, "b" \"#, "t"]]));
        assert_eq!(json!(rows(r#"()(1020006.000)(")(")"#)), json!([[null], ["1020006.000"], [")("]]));
        assert!(rows("").is_empty());
    }
}
