//! Translates the expressions of a step about the output of `psql` or of a program into words and tests for the shell.
//!
//! Only simple forms are translated. A condition of another form is not tested by hand.

use serde_json::Value;

use super::script::{placeholder, word};
use super::values::{Origin, Values};

/// The operators of expressions, and those of `test`.
const COMPARISONS: [(&str, &str); 6] =
    [(" == ", "="), (" != ", "!="), (" >= ", "-ge"), (" <= ", "-le"), (" > ", "-gt"), (" < ", "-lt")];

/// The expressions of a step that had this result in the run.
pub struct Expressions<'e> {
    pub values: &'e Values,
    pub result: &'e Value,
}

impl Expressions<'_> {
    /// The tests for those parts of a condition that can be translated.
    pub fn tests(&self, condition: &str) -> Vec<String> {
        let condition = condition.trim().replace('\n', " ");
        if split(&condition, " or ").len() > 1 || split(&condition, " if ").len() > 1 {
            return Vec::new();
        }
        let parts = split(&condition, " and ").into_iter();
        parts
            .filter(|part| !part.starts_with("not ") && !self.is_fixed(part))
            .filter_map(|part| self.test(part))
            .collect()
    }

    fn is_fixed(&self, expression: &str) -> bool {
        self.values.is_fixed(expression, self.result, &["node"])
    }

    fn test(&self, condition: &str) -> Option<String> {
        match condition {
            "json == []" => return Some(format!("matches {}", word(r"^\[\s*\]"))),
            "json != []" => return Some(format!("matches {}", word(r"^\[(?!\s*\])"))),
            _ => {}
        }
        for (operator, test) in COMPARISONS {
            if let [left, right] = split(condition, operator)[..] {
                if !self.is_same_in_shell(left, test, right) {
                    return None;
                }
                let separator = if left.contains("map(") { "\n" } else { "|" };
                return Some(format!("[ {} {test} {} ]", self.word(left)?, self.operand(right, separator)?));
            }
        }
        let [left, right] = split(condition, " in ")[..] else { return None };
        let is_text = right == "body" && self.result[right].is_string();
        if is_text || ["stdout", "stderr", "first", "rows"].contains(&right) && self.result.get(right).is_some() {
            return Some(format!("has {}", self.word(left)?));
        }
        let choices = split(right.strip_prefix('[')?.strip_suffix(']')?, ",");
        let choices: Option<Vec<String>> = choices.into_iter().map(|choice| self.word(choice)).collect();
        Some(format!("one_of {} {}", self.word(left)?, choices?.join(" ")))
    }

    /// `test` orders only integers, and for it `1.50` is not `1.5`.
    fn is_same_in_shell(&self, left: &str, test: &str, right: &str) -> bool {
        let printed = |side| as_output(&self.values.recorded(side, self.result)?, "|");
        let (Some(left), Some(right)) = (printed(left), printed(right)) else { return true };
        let are_integers = [&left, &right].iter().all(|side| side.trim().parse::<i64>().is_ok());
        match test {
            "=" => left == right || !(left.contains('.') || right.contains('.')),
            "!=" => true,
            _ => are_integers,
        }
    }

    /// The word with the value of an expression.
    pub fn word(&self, expression: &str) -> Option<String> {
        self.operand(expression.trim(), "|")
    }

    /// The same; `separator` joins the items of a list, as in a row or a column of a result.
    fn operand(&self, expression: &str, separator: &str) -> Option<String> {
        if self.is_fixed(expression) {
            let text = as_output(&self.values.recorded(expression, self.result)?, separator)?;
            let is_table = text.contains('\n') && text.chars().all(|c| c.is_alphanumeric() || "|\n _-".contains(c));
            return Some(if is_table { format!("$'{}'", text.replace('\n', "\\n")) } else { word(&text) });
        }
        if self.result.get(expression).is_none() && self.values.origin(expression) == Origin::Variable {
            return Some(word(&placeholder(expression)));
        }
        if expression == "code" && self.result.get(expression).is_some() {
            return Some("\"$CODE\"".to_owned());
        }
        if let [left, right] = split(expression, " + ")[..] {
            // The shell's own arithmetic would run commands that are hidden in a value.
            let is_number = self.values.recorded(expression, self.result)?.is_i64();
            return is_number.then_some(format!("\"$(expr {} + {})\"", self.word(left)?, self.word(right)?));
        }
        Some(format!("\"$({})\"", self.pipeline(expression)?))
    }

    /// The commands that print the value of an expression.
    fn pipeline(&self, expression: &str) -> Option<String> {
        let parts = split(expression, "|");
        let (source, mut filters) = parts.split_first()?;
        let mut commands = vec![self.source(source)?];
        while !filters.is_empty() {
            let (command, rest) = match filters {
                ["int" | "list" | "string", rest @ ..] => (None, rest),
                ["trim", rest @ ..] => (Some("sed 's/^ *//; s/ *$//'".to_owned()), rest),
                ["lines", "last", rest @ ..] => (Some("tail -n 1".to_owned()), rest),
                ["map('first')", rest @ ..] => (Some("cut -d '|' -f 1".to_owned()), rest),
                [filter, "length", rest @ ..] => {
                    let pattern = filter
                        .strip_prefix("match_all('")?
                        .strip_suffix("')")
                        .filter(|it| !it.contains(['\'', '\\']))?;
                    (Some(format!("grep -oP -e {} | grep -c ''", word(pattern))), rest)
                }
                [filter, end @ ("first" | "last"), rest @ ..] => {
                    let text = filter.strip_prefix("split('")?.strip_suffix("')")?;
                    let function = if *end == "first" { "text_before" } else { "text_after" };
                    (
                        Some(format!("{function} {}", word(Some(text).filter(|text| !text.contains(['\'', '\\']))?))),
                        rest,
                    )
                }
                _ => return None,
            };
            commands.extend(command);
            filters = rest;
        }
        Some(commands.join(" | "))
    }

    fn source(&self, source: &str) -> Option<String> {
        let number = |text: &str| text.parse::<u16>().ok().map(|index| u32::from(index) + 1);
        if let Some((inner, index)) = source.strip_prefix('(').and_then(|rest| rest.rsplit_once("| split)[")) {
            return Some(format!("{} | awk '{{print ${}}}'", self.pipeline(inner)?, number(index.strip_suffix(']')?)?));
        }
        if source == "stdout" && self.result.get(source).is_some() {
            return Some("printf '%s\\n' \"$OUT\"".to_owned());
        }
        let columns = self.result.get("columns")?.as_array()?.len();
        let indexes = source.strip_prefix("rows[").and_then(|rest| rest.strip_suffix(']'));
        match (source, indexes) {
            // A statement without a result prints nothing.
            _ if columns == 0 => None,
            ("rows", _) => Some("all_rows".to_owned()),
            ("count", _) => Some("row_count".to_owned()),
            // A single value can have several lines.
            ("first", _) if columns == 1 && self.result["count"] == 1 => Some("all_rows".to_owned()),
            ("first", _) => Some("cell 1 1".to_owned()),
            (_, Some(indexes)) => match indexes.split_once("][") {
                Some((row, column)) => Some(format!("cell {} {}", number(row)?, number(column)?)),
                None => Some(format!("cell {} 1-", number(indexes)?)),
            },
            _ => None,
        }
    }
}

/// A value as `psql --no-align` prints it.
fn as_output(value: &Value, separator: &str) -> Option<String> {
    Some(match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Number(number) => number.to_string(),
        Value::Array(items) => {
            let separator = if items.iter().any(Value::is_array) { "\n" } else { separator };
            items.iter().map(|item| as_output(item, "|")).collect::<Option<Vec<_>>>()?.join(separator)
        }
        Value::Bool(_) | Value::Object(_) => return None,
    })
}

/// Splits an expression at a separator that is outside of quotes and brackets.
fn split<'e>(expression: &'e str, separator: &str) -> Vec<&'e str> {
    let (mut parts, mut start) = (Vec::new(), 0);
    let (mut depth, mut quote, mut is_escaped) = (0_usize, None, false);
    for (at, c) in expression.char_indices() {
        match (quote, c) {
            _ if std::mem::take(&mut is_escaped) => {}
            (Some(_), '\\') => is_escaped = true,
            (Some(open), _) => quote = (c != open).then_some(open),
            (None, '\'' | '"') => quote = Some(c),
            (None, '(' | '[' | '{') => depth += 1,
            (None, ')' | ']' | '}') => depth = depth.saturating_sub(1),
            (None, _) if depth == 0 && at >= start && expression[at..].starts_with(separator) => {
                parts.push(expression[start..at].trim());
                start = at + separator.len();
            }
            (None, _) => {}
        }
    }
    parts.push(expression[start..].trim());
    parts
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn tests(condition: &str) -> Vec<String> {
        let mut values = Values::default();
        values.set("standby", Origin::Fixed, Some(json!("pg-b")));
        values.set("before", Origin::Variable, Some(json!(7)));
        values.set("acks", Origin::Unknown, Some(json!(20)));
        let result = json!({"columns": ["a", "b"], "rows": [[8, "t"]], "first": 8, "count": 1, "node": "pg-a"});
        Expressions { values: &values, result: &result }.tests(condition)
    }

    #[test]
    fn conditions_become_tests() {
        for (condition, expected) in [
            ("count >= 1 and rows[0][1] == 'a and b'", r#"[ "$(row_count)" -ge 1 ]; [ "$(cell 1 2)" = "a and b" ]"#),
            ("rows == [['f', 2], ['t', 2]]", r#"[ "$(all_rows)" = $'f|2\nt|2' ]"#),
            ("first == before + 1", r#"[ "$(cell 1 1)" = "$(expr "$before" + 1)" ]"#),
            ("rows[0][0] in [before, standby]", r#"one_of "$(cell 1 1)" "$before" pg-b"#),
            ("first | string == '8'", r#"[ "$(cell 1 1)" = 8 ]"#),
            ("['t', 'r'] in rows", r#"has "t|r""#),
            ("rows | map('first') | list == [standby]", r#"[ "$(all_rows | cut -d '|' -f 1)" = pg-b ]"#),
        ] {
            assert_eq!(tests(condition).join("; "), expected);
        }
    }

    #[test]
    fn a_condition_is_left_out_rather_than_changed() {
        for condition in [
            "first == 1 or count == 1",
            "first == 1 and count == 1 or first == 2",
            "not first == 1",
            "first not in [1, 2]",
            "first > acks",
            "first < 8.5",
            "first == 8.0",
            "workload.writers.direct.acked > 0",
            "rows | unique | list == [[8, 't']]",
            "node == standby",
        ] {
            assert_eq!(tests(condition), Vec::<String>::new(), "{condition}");
        }
    }
}
