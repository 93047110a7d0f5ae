//! Whether a query joins its tables in a way that the schema gives a meaning.

use std::collections::HashMap;

use labrun_observe::SqlOutput;

use crate::lexemes::{Lexeme, has_any};

/// Each column that is a key by itself, with the table whose rows it names. Foreign keys come last, because they replace
/// a primary key that refers to another table.
pub(in crate::task) const KEYS: &str = "SELECT t.relname, a.attname, coalesce(parent.relname, t.relname)
    FROM pg_constraint k JOIN pg_class t ON t.oid = k.conrelid LEFT JOIN pg_class parent ON parent.oid = k.confrelid
    JOIN pg_attribute a ON a.attrelid = k.conrelid AND ARRAY[a.attnum] = k.conkey
    WHERE k.contype IN ('p', 'f') AND t.relnamespace <> 'pg_catalog'::regnamespace ORDER BY k.contype DESC, 1, 2, 3";

/// The key columns of a database.
#[derive(Debug, Default)]
pub(in crate::task) struct Keys {
    /// By table and column, the table whose rows it names.
    subjects: HashMap<(String, String), String>,
}

/// A column as a query names it.
struct Named<'q> {
    qualifier: Option<&'q str>,
    name: &'q str,
}

impl Keys {
    /// From the output of [`KEYS`].
    pub fn of(output: &SqlOutput) -> Keys {
        let mut subjects = HashMap::new();
        for row in &output.rows {
            if let [Some(table), Some(column), Some(subject)] = &row[..] {
                subjects.insert((table.clone(), column.clone()), subject.clone());
            }
        }
        Keys { subjects }
    }

    /// Whether the query equates the keys of two tables that no foreign key connects, and the model does not.
    pub(super) fn joins_unrelated(&self, own: &[Lexeme], model: &[Lexeme]) -> bool {
        let of_model = self.unrelated_pairs(model);
        self.unrelated_pairs(own).iter().any(|pair| !of_model.contains(pair))
    }

    fn unrelated_pairs(&self, all: &[Lexeme]) -> Vec<[&str; 2]> {
        let mut pairs = Vec::new();
        for (left, right) in equated_columns(all) {
            // The schema need not declare that two columns with such a name belong together.
            if left.name == right.name && left.name != "id" {
                continue;
            }
            let Some((one, other)) = self.subject(&left, all).zip(self.subject(&right, all)) else { continue };
            if one != other
                && (self.is_parent(one) || self.is_parent(other))
                && !self.extends(one)
                && !self.extends(other)
            {
                pairs.push([one.min(other), one.max(other)]);
            }
        }
        pairs
    }

    /// Whether a foreign key refers to a table. Without any, the schema says nothing about joins.
    fn is_parent(&self, name: &str) -> bool {
        self.subjects.iter().any(|((table, _), subject)| subject == name && table != name)
    }

    /// Whether a table has no key of its own, so that its rows are named by those of another one.
    fn extends(&self, name: &str) -> bool {
        !self.subjects.iter().any(|((table, _), subject)| table == name && subject == name)
    }

    /// The table whose rows a column names; `None` if it is no key, or if it is not clear which column is meant.
    fn subject(&self, column: &Named<'_>, all: &[Lexeme]) -> Option<&str> {
        let mut subjects = Vec::new();
        for ((table, _), subject) in self.subjects.iter().filter(|((_, name), _)| name == column.name) {
            if is_read_as(all, table, column.qualifier) && !subjects.contains(&subject.as_str()) {
                subjects.push(subject.as_str());
            }
        }
        if subjects.len() == 1 { subjects.pop() } else { None }
    }
}

/// Whether a query names this table, and calls it `qualifier` if that is given.
fn is_read_as(all: &[Lexeme], table: &str, qualifier: Option<&str>) -> bool {
    for (place, _) in all.iter().enumerate().filter(|(_, lexeme)| lexeme.is_name() && lexeme.text == table) {
        let alias = all[place + 1..].iter().find(|lexeme| !lexeme.is(&["as"]));
        if qualifier.is_none_or(|qualifier| qualifier == table || alias.is_some_and(|alias| alias.text == qualifier)) {
            return true;
        }
    }
    false
}

/// The column whose name is the last one of `path`, as in `shop.books.id`.
fn named(path: &[Lexeme]) -> Option<Named<'_>> {
    match path {
        [.., qualifier, dot, name] if dot.is(&["."]) => {
            Some(Named { qualifier: Some(&qualifier.text), name: &name.text })
        }
        [.., name] if name.is_name() => Some(Named { qualifier: None, name: &name.text }),
        _ => None,
    }
}

fn equated_columns(all: &[Lexeme]) -> Vec<(Named<'_>, Named<'_>)> {
    let mut pairs = Vec::new();
    for (place, _) in all.iter().enumerate().filter(|(_, lexeme)| lexeme.is(&["="])) {
        let mut end = place + 2;
        while all.get(end).is_some_and(|lexeme| lexeme.is(&["."])) {
            end += 2;
        }
        pairs.extend(named(&all[..place]).zip(all.get(place + 1..end).and_then(named)));
    }
    pairs
}

/// Whether a query without subqueries lists more tables than its conditions can join.
pub(super) fn lacks_condition(all: &[Lexeme]) -> bool {
    if all.iter().filter(|lexeme| lexeme.is(&["select"])).count() != 1
        || has_any(all, &["between", "<", ">", "<=", ">="])
    {
        return false;
    }

    let outer = all.iter().filter(|lexeme| lexeme.depth == 0);
    let from = outer.skip_while(|lexeme| !lexeme.is(&["from"]));
    let tables: Vec<&Lexeme> = from.take_while(|lexeme| !lexeme.is(&["where", "group", "order"])).collect();
    // A function among the tables, such as `unnest`, needs no condition.
    let has_function = tables.array_windows().any(|[name, next]| next.is(&["("]) && !name.is(&["on", "using", "and"]));
    let further_tables = tables.iter().filter(|lexeme| lexeme.is(&[",", "join"])).count();
    let by_name = tables.iter().filter(|lexeme| lexeme.is(&["using", "natural"])).count();
    !has_function && further_tables > by_name + equated_columns(all).len()
}
