//! The tables that two queries read, with their constraints and some of their rows.

use labrun_lab::results::Obstacle;
use postgres_protocol::escape::{escape_identifier, escape_literal};
use serde::Deserialize;

use super::sandbox::{Relations, Sandbox};

/// The number of real rows from which the rows of a table are made, and the first rows among which they are chosen.
const SAMPLE: usize = 64;
const SAMPLED_ROWS: usize = 5_000;
/// A longer value, such as a picture, is left out where NULL is allowed.
const LONGEST_CELL: usize = 500;

/// One row of JSON for each relation in `$IDS`. `$USER` is the student's role.
const RELATIONS: &str = include_str!("relations.sql");

/// What labrun knows about the values of a type.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Kind {
    Integer,
    Decimal,
    Date,
    Timestamp,
    Boolean,
    Text,
    Other,
}

#[derive(Debug, Clone, Deserialize)]
pub(super) struct Column {
    pub name: String,
    pub kind: Kind,
    pub is_nullable: bool,
    pub max_length: Option<usize>,
    /// All values of an enum.
    pub labels: Vec<String>,
    /// The only values that it can get, if it refers to a table of codes that no query reads.
    #[serde(skip)]
    pub codes: Option<Vec<String>>,
}

/// A foreign key to one of the tables that the queries read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Reference {
    /// The place of that table in the schema.
    pub parent: usize,
    /// The places of each column, and of the parent's column that it refers to.
    pub columns: Vec<(usize, usize)>,
}

pub(super) type Row = Vec<Option<String>>;

#[derive(Debug, Clone, Default)]
pub(super) struct Table {
    /// As it is written in a statement.
    pub name: String,
    pub columns: Vec<Column>,
    /// The names of its generated columns, which are not among the others.
    pub generated: Vec<String>,
    /// The places of the columns of each unique key.
    pub keys: Vec<Vec<usize>>,
    pub references: Vec<Reference>,
    /// Two columns whose values are of the same things, so that its rows can form a circle.
    pub edge: Option<(usize, usize)>,
    /// Some of its real rows.
    pub sample: Vec<Row>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Schema {
    pub tables: Vec<Table>,
    /// The definitions of the views that the queries read.
    pub views: Vec<String>,
}

/// A row of [`RELATIONS`].
#[derive(Deserialize)]
struct Relation {
    id: u32,
    name: String,
    view: Option<String>,
    is_special: bool,
    is_readable: bool,
    is_students: bool,
    columns: Vec<Column>,
    generated: Vec<String>,
    unique: Vec<Vec<String>>,
    foreign_keys: Vec<ForeignKey>,
}

#[derive(Deserialize)]
struct ForeignKey {
    parent: u32,
    parent_name: String,
    /// Whether a `CHECK` limits the parent's key.
    has_parent_check: bool,
    columns: Vec<(String, String)>,
}

impl Relation {
    fn place_of(&self, column: &str) -> Option<usize> {
        self.columns.iter().position(|own| own.name == column)
    }

    fn obstacle(&self, Relations { of_model, of_query }: &Relations, has_lent_tables: bool) -> Option<Obstacle> {
        let name = self.name.clone();
        if self.is_special {
            Some(Obstacle::SpecialTable(name))
        } else if !self.is_readable && !of_query.contains(&self.id) {
            Some(Obstacle::HiddenTable(name))
        } else if self.is_students && !has_lent_tables && !of_model.contains(&self.id) {
            Some(Obstacle::StudentsTable(name))
        } else {
            None
        }
    }

    fn table(&self, all: &[Relation]) -> Table {
        let keys = self.unique.iter().filter_map(|key| key.iter().map(|name| self.place_of(name)).collect());
        let mut references = Vec::new();
        for reference in self.foreign_keys.iter().filter_map(|key| self.reference(key, all)) {
            // Each partition has the key again.
            if !references.contains(&reference) {
                references.push(reference);
            }
        }
        Table {
            name: self.name.clone(),
            columns: self.columns.clone(),
            generated: self.generated.clone(),
            keys: keys.collect(),
            references,
            edge: self.edge(),
            sample: Vec::new(),
        }
    }

    /// The columns of two foreign keys to the same table.
    fn edge(&self) -> Option<(usize, usize)> {
        for (place, from) in self.foreign_keys.iter().enumerate() {
            if let Some(to) = self.foreign_keys[place + 1..].iter().find(|other| other.parent == from.parent) {
                return self.place_of(&from.columns.first()?.0).zip(self.place_of(&to.columns.first()?.0));
            }
        }
        None
    }

    /// Limits the columns that refer to tables outside the variants. Any number can be the id of some row there, but not
    /// any text is a code.
    async fn read_codes(&self, table: &mut Table, all: &[Relation], sandbox: &Sandbox<'_>) -> Result<(), Obstacle> {
        for key in self.foreign_keys.iter().filter(|key| all.iter().all(|other| other.id != key.parent)) {
            for (own, other) in &key.columns {
                let Some(column) = table.columns.iter_mut().find(|column| column.name == *own) else { continue };
                if column.kind == Kind::Integer && !key.has_parent_check {
                    continue;
                }

                let codes = format!("SELECT DISTINCT {} FROM {} ORDER BY 1", escape_identifier(other), key.parent_name);
                column.codes = Some(sandbox.run(&codes).await?.rows.into_iter().flatten().flatten().collect());
            }
        }
        Ok(())
    }

    fn reference(&self, key: &ForeignKey, all: &[Relation]) -> Option<Reference> {
        let parent = all.iter().position(|other| other.id == key.parent)?;
        let columns = key.columns.iter().map(|(own, other)| self.place_of(own).zip(all[parent].place_of(other)));
        Some(Reference { parent, columns: columns.collect::<Option<_>>()? })
    }
}

impl Table {
    pub fn place_of(&self, column: &str) -> Option<usize> {
        self.columns.iter().position(|own| own.name == column)
    }

    pub fn column_list(&self) -> String {
        let names: Vec<String> = self.columns.iter().map(|column| escape_identifier(&column.name)).collect();
        names.join(", ")
    }

    /// Whether no two rows have the same value in this column.
    pub fn is_unique(&self, column: usize) -> bool {
        self.keys.iter().any(|key| *key == [column])
    }

    pub fn is_in_key(&self, column: usize) -> bool {
        self.keys.iter().any(|key| key.contains(&column))
    }

    pub fn is_in_reference(&self, column: usize) -> bool {
        self.references.iter().flat_map(|reference| &reference.columns).any(|(own, _)| *own == column)
    }

    async fn read_sample(&mut self, sandbox: &Sandbox<'_>) -> Result<(), Obstacle> {
        let output = sandbox
            .run(&format!(
                "SELECT {} FROM (SELECT *, row_number() OVER () AS labrun_place FROM {} LIMIT {SAMPLED_ROWS}) AS first_rows
                 ORDER BY md5(labrun_place::text) LIMIT {SAMPLE}",
                self.column_list(),
                self.name
            ))
            .await?;
        self.sample = output.rows;
        for row in &mut self.sample {
            for (cell, column) in row.iter_mut().zip(&self.columns) {
                cell.take_if(|text| column.is_nullable && text.len() > LONGEST_CELL);
            }
        }
        Ok(())
    }
}

impl Schema {
    /// `has_lent_tables` is whether the student's role owns the lab's tables, as in its copy.
    pub async fn read(
        sandbox: &Sandbox<'_>,
        relations: &Relations,
        user: &str,
        has_lent_tables: bool,
    ) -> Result<Schema, Obstacle> {
        let Relations { of_model, of_query } = relations;
        let ids: Vec<String> = of_model.iter().chain(of_query).chain(&[0]).map(u32::to_string).collect();
        let output =
            sandbox.run(&RELATIONS.replace("$IDS", &ids.join(", ")).replace("$USER", &escape_literal(user))).await?;

        let mut schema = Schema::default();
        let mut tables = Vec::new();
        for text in output.rows.iter().flatten().flatten() {
            let relation: Relation =
                serde_json::from_str(text).map_err(|error| Obstacle::Refused(error.to_string()))?;
            match relation.view {
                Some(definition) => schema.views.push(definition),
                None => tables.push(relation),
            }
        }
        if !tables.iter().any(|table| of_model.contains(&table.id)) {
            return Err(Obstacle::NoTable);
        }
        if let Some(obstacle) = tables.iter().find_map(|table| table.obstacle(relations, has_lent_tables)) {
            return Err(obstacle);
        }

        for relation in &tables {
            let mut table = relation.table(&tables);
            table.read_sample(sandbox).await?;
            relation.read_codes(&mut table, &tables, sandbox).await?;
            schema.tables.push(table);
        }
        Ok(schema)
    }

    /// About as many bytes as it takes.
    pub fn size(&self) -> usize {
        let cells = self.tables.iter().flat_map(|table| &table.sample).flatten();
        cells.map(|cell| size_of::<String>() + cell.as_ref().map_or(0, String::len)).sum()
    }

    /// The places of the tables. Each comes after those that it refers to, unless they form a circle.
    pub fn parents_first(&self) -> Vec<usize> {
        let mut ordered = Vec::new();
        let mut open: Vec<usize> = (0..self.tables.len()).collect();
        while !open.is_empty() {
            let is_ready = |table: &usize| {
                self.tables[*table].references.iter().all(|it| it.parent == *table || !open.contains(&it.parent))
            };
            let next = open.iter().position(is_ready).unwrap_or(0);
            ordered.push(open.remove(next));
        }
        ordered
    }
}
