//! Finds the columns that belong together, and the values for each one.

use super::super::catalog::{Kind, Reference, Schema, Table};
use super::super::hints::{Condition, Hints};
use super::super::values::Values;

/// Many schemas for teaching declare no keys. A query that relies on the obvious ones is no mistake.
pub(super) fn add_implied_keys(schema: &mut Schema, model: &Hints) {
    for table in &mut schema.tables {
        if table.keys.is_empty() && has_id_first(table) {
            table.keys.push(vec![0]);
            table.columns[0].is_nullable = false;
        }
    }

    for (one, other) in &model.joins {
        for (child_name, parent_name) in [(one, other), (other, one)] {
            for child in 0..schema.tables.len() {
                if let Some(reference) = implied_reference(schema, child, child_name, parent_name) {
                    schema.tables[child].references.push(reference);
                }
            }
        }
    }
}

/// Without foreign keys, a table has a graph if the model joins two of its columns.
pub(super) fn add_implied_edges(schema: &mut Schema, model: &Hints) {
    for table in schema.tables.iter_mut().filter(|table| table.edge.is_none()) {
        let mut joins = model.joins.iter().filter(|(one, other)| one != other);
        table.edge = joins.find_map(|(one, other)| table.place_of(one).zip(table.place_of(other)));
        // A row that refers to its own table refers to an earlier row already.
        table.edge = table.edge.filter(|(one, other)| !table.is_in_reference(*one) && !table.is_in_reference(*other));
    }
}

fn has_id_first(table: &Table) -> bool {
    let mut seen = std::collections::HashSet::new();
    table.columns.first().is_some_and(|first| first.name.to_lowercase().ends_with("id"))
        && table.sample.iter().all(|row| row[0].is_some() && seen.insert(&row[0]))
}

fn implied_reference(schema: &Schema, child: usize, child_name: &str, parent_name: &str) -> Option<Reference> {
    let table = &schema.tables[child];
    let own = table.columns.iter().position(|column| column.name == child_name)?;
    if table.is_unique(own) || table.is_in_reference(own) {
        return None;
    }

    let mut parents = Vec::new();
    for (place, parent) in schema.tables.iter().enumerate() {
        if let Some(key) = parent.columns.iter().position(|column| column.name == parent_name)
            && parent.is_unique(key)
            && parent.columns[key].kind == table.columns[own].kind
        {
            parents.push(Reference { parent: place, columns: vec![(own, key)] });
        }
    }
    // If several tables have an `id`, `author_id` refers to `authors`.
    if parents.len() > 1 {
        let stem = child_name.trim_end_matches("id").trim_end_matches(['_', 'y']);
        parents.retain(|reference| schema.tables[reference.parent].name.contains(stem));
    }
    parents.into_iter().next()
}

/// The values for each column of each table; `None` for a column that keeps its real ones.
pub(super) fn values(schema: &Schema, model: &Hints, query: &Hints) -> Vec<Vec<Option<Values>>> {
    let mut all = Vec::new();
    for (place, table) in schema.tables.iter().enumerate() {
        let mut of_table = Vec::new();
        for (column, described) in table.columns.iter().enumerate() {
            let names = names_of(schema, place, column);
            if !names.iter().any(|name| model.columns.contains(*name) || query.columns.contains(*name)) {
                of_table.push(None);
                continue;
            }

            let real = real_values(schema, &compared_names(&described.name, model), described.kind);
            let mut values = Values::of_real(described.kind, real);
            for (hints, is_model) in [(model, true), (query, false)] {
                let comparisons = hints.conditions.iter().filter(|it| it.operator.is_some());
                let own: Vec<&Condition> = comparisons
                    .clone()
                    .filter(|it| it.columns.iter().any(|name| names.contains(&name.as_str())))
                    .collect();
                let unassigned: Vec<&Condition> = comparisons.filter(|it| it.columns.is_empty()).collect();
                values.add(described.kind, &own, is_model);
                if described.kind != Kind::Text {
                    values.add_rare(described.kind, &unassigned);
                }
            }
            values.tidy(described);
            of_table.push(Some(values));
        }
        all.push(of_table);
    }
    all
}

/// A column that a condition tests, but for which no variant has the values at which the condition changes.
pub(super) fn first_not_varied(schema: &Schema, conditions: &[&Condition]) -> Option<String> {
    for condition in conditions.iter().filter(|condition| condition.is_test) {
        let has_constant = !condition.numbers.is_empty() || !condition.texts.is_empty();
        for table in &schema.tables {
            if let Some(name) = table.generated.iter().find(|name| has_constant && condition.columns.contains(name)) {
                return Some(name.clone());
            }
            for column in table.columns.iter().filter(|column| condition.columns.contains(&column.name)) {
                let is_varied = match column.kind {
                    Kind::Date | Kind::Timestamp => !condition.has_clock,
                    // JSON, arrays and times get only real values, and the constants as they are written.
                    Kind::Other => !has_constant || condition.is_equality || !column.labels.is_empty(),
                    _ => true,
                };
                if !is_varied {
                    return Some(column.name.clone());
                }
            }
        }
    }
    None
}

/// The name of a column, and those of the foreign keys that get its values.
fn names_of(schema: &Schema, place: usize, column: usize) -> Vec<&str> {
    let mut names = vec![schema.tables[place].columns[column].name.as_str()];
    for child in &schema.tables {
        let pairs = child.references.iter().filter(|it| it.parent == place).flat_map(|it| &it.columns);
        names.extend(pairs.filter(|(_, other)| *other == column).map(|(own, _)| child.columns[*own].name.as_str()));
    }
    names
}

/// The name of a column, and of those that the model compares it with. They need common values to be equal sometimes.
fn compared_names<'h>(name: &'h str, model: &'h Hints) -> Vec<&'h str> {
    let mut names = vec![name];
    for condition in &model.conditions {
        if condition.operator.is_some() && !condition.has_product && condition.columns.iter().any(|it| it == name) {
            names.extend(condition.columns.iter().map(String::as_str));
        }
    }
    names
}

fn real_values(schema: &Schema, names: &[&str], kind: Kind) -> Vec<String> {
    let mut real = Vec::new();
    let mut columns = 0;
    for table in &schema.tables {
        for (column, described) in table.columns.iter().enumerate() {
            if described.kind == kind && names.contains(&described.name.as_str()) {
                real.extend(table.sample.iter().filter_map(|row| row[column].clone()));
                columns += 1;
            }
        }
    }

    // Columns with different names choose their values independently, so they meet only among a few.
    if columns > 1 && names.iter().any(|name| *name != names[0]) {
        let mut seen = std::collections::HashSet::new();
        real.retain(|value| seen.insert(value.clone()));
        real.truncate(4);
    }
    real
}
