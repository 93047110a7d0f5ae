//! The tables that two queries read, with their constraints and some of their rows.

use serde::Deserialize;

use super::sandbox::{Role, Sandbox, identifier, literal};
use labrun_lab::results::Obstacle;

/// The number of real rows from which the rows of a table are made, and the first rows among which they are chosen.
const SAMPLE: usize = 64;
const SAMPLED_ROWS: usize = 5_000;
/// A longer value, such as a picture, is left out where NULL is allowed.
const LONGEST_CELL: usize = 500;

/// One row of JSON for each relation in `$IDS`. `$USER` is the student's role.
const RELATIONS: &str = "
SELECT json_build_object(
  'id', c.oid::bigint,
  'name', c.oid::regclass::text,
  'view', CASE WHEN c.relkind = 'v' THEN pg_get_viewdef(c.oid) END,
  'is_special', c.relkind IN ('m', 'f') OR c.relrowsecurity,
  'is_readable', has_any_column_privilege($USER, c.oid, 'SELECT'),
  'is_students', pg_get_userbyid(c.relowner) = $USER,
  'columns', ARRAY(
    SELECT json_build_object(
      'name', a.attname,
      'is_nullable', NOT (a.attnotnull OR t.typnotnull),
      'kind', CASE
        WHEN b.typname IN ('int2', 'int4', 'int8') THEN 'integer'
        WHEN b.typname IN ('numeric', 'float4', 'float8', 'money') THEN 'decimal'
        WHEN b.typname = 'date' THEN 'date'
        WHEN b.typname IN ('timestamp', 'timestamptz') THEN 'timestamp'
        WHEN b.typname = 'bool' THEN 'boolean'
        WHEN b.typcategory = 'S' THEN 'text'
        ELSE 'other' END,
      'max_length', CASE WHEN b.typname IN ('varchar', 'bpchar') AND a.atttypmod > 4 THEN a.atttypmod - 4 END)
    FROM pg_attribute a
    JOIN pg_type t ON t.oid = a.atttypid
    JOIN pg_type b ON b.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
    WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped AND a.attgenerated = ''
    ORDER BY a.attnum),
  'unique', ARRAY(
    SELECT to_json(ARRAY(
      SELECT attname FROM pg_attribute
      WHERE attrelid = c.oid AND attnum = ANY ((i.indkey::int2[])[0:i.indnkeyatts - 1]) ORDER BY attnum))
    FROM pg_index i
    WHERE i.indrelid = c.oid AND i.indisunique AND i.indexprs IS NULL AND i.indpred IS NULL
    ORDER BY i.indexrelid::regclass::text),
  'foreign_keys', ARRAY(
    SELECT json_build_object(
      'parent', k.confrelid::bigint,
      'columns', ARRAY(
        SELECT json_build_array(own.attname, other.attname)
        FROM unnest(k.conkey, k.confkey) AS pair (own, other)
        JOIN pg_attribute own ON own.attrelid = k.conrelid AND own.attnum = pair.own
        JOIN pg_attribute other ON other.attrelid = k.confrelid AND other.attnum = pair.other))
    FROM pg_constraint k
    WHERE k.contype = 'f' AND coalesce(pg_partition_root(k.conrelid)::oid, k.conrelid) = c.oid
    ORDER BY k.conname))
FROM pg_class c
WHERE c.oid IN ($IDS) AND c.relkind IN ('r', 'p', 'v', 'm', 'f')
  AND c.relnamespace NOT IN ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)
ORDER BY c.oid::regclass::text";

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
}

/// A foreign key to one of the tables that the queries read. Those to other tables make no difference to them.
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
    /// The places of the columns of each unique key.
    pub keys: Vec<Vec<usize>>,
    pub references: Vec<Reference>,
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
    unique: Vec<Vec<String>>,
    foreign_keys: Vec<ForeignKey>,
}

#[derive(Deserialize)]
struct ForeignKey {
    parent: u32,
    columns: Vec<(String, String)>,
}

impl Relation {
    fn place_of(&self, column: &str) -> Option<usize> {
        self.columns.iter().position(|own| own.name == column)
    }

    fn obstacle(&self, of_model: &[u32], of_query: &[u32]) -> Option<Obstacle> {
        let name = self.name.clone();
        if self.is_special {
            Some(Obstacle::SpecialTable(name))
        } else if !self.is_readable && !of_query.contains(&self.id) {
            Some(Obstacle::HiddenTable(name))
        } else if self.is_students && !of_model.contains(&self.id) {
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
            keys: keys.collect(),
            references,
            sample: Vec::new(),
        }
    }

    fn reference(&self, key: &ForeignKey, all: &[Relation]) -> Option<Reference> {
        let parent = all.iter().position(|other| other.id == key.parent)?;
        let columns = key.columns.iter().map(|(own, other)| self.place_of(own).zip(all[parent].place_of(other)));
        Some(Reference { parent, columns: columns.collect::<Option<_>>()? })
    }
}

impl Table {
    pub fn column_list(&self) -> String {
        let names: Vec<String> = self.columns.iter().map(|column| identifier(&column.name)).collect();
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
    pub async fn read(sandbox: &Sandbox<'_>, model: &str, query: &str, user: &str) -> Result<Schema, Obstacle> {
        let of_model = sandbox.relations_of(Role::Instructor, model).await?.map_err(Obstacle::Refused)?;
        let of_query = sandbox.relations_of(Role::Student, query).await?.map_err(Obstacle::NeedsItsFile)?;
        let ids: Vec<String> = of_model.iter().chain(&of_query).chain(&[0]).map(u32::to_string).collect();
        let output = sandbox.run(&RELATIONS.replace("$IDS", &ids.join(", ")).replace("$USER", &literal(user))).await?;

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
        if let Some(obstacle) = tables.iter().find_map(|table| table.obstacle(&of_model, &of_query)) {
            return Err(obstacle);
        }

        for relation in &tables {
            let mut table = relation.table(&tables);
            table.read_sample(sandbox).await?;
            schema.tables.push(table);
        }
        Ok(schema)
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
