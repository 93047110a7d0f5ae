//! tests/changes.txt: the slow tests that a change of a path can break.

use std::collections::BTreeSet;
use std::path::Path;

use crate::error::Error;
use crate::tiers::{contains, matches};

/// Instead of tests: no slow test depends on these paths.
const NOTHING: &str = "nothing";

struct Row {
    line: usize,
    paths: Vec<String>,
    tests: Vec<String>,
}

impl Row {
    fn covers(&self, path: &str) -> bool {
        self.paths.iter().any(|start| matches(&format!("{start}*"), path))
    }
}

pub struct Table {
    file: String,
    rows: Vec<Row>,
}

impl Table {
    pub fn read(path: &Path) -> Result<Table, Error> {
        let text = std::fs::read_to_string(path).map_err(Error::io(path.display()))?;
        Table::parse(&path.display().to_string(), &text)
    }

    fn parse(file: &str, text: &str) -> Result<Table, Error> {
        let words = |text: &str| text.split_whitespace().map(str::to_owned).collect();
        let mut rows = Vec::new();
        for (line, text) in (1..).zip(text.lines()).filter(|(_, text)| !text.starts_with('#') && !text.is_empty()) {
            let Some((paths, tests)) = text.split_once(" -> ") else {
                return Err(Error::Line {
                    file: file.to_owned(),
                    line,
                    reason: "expected `PATHS -> TESTS`".to_owned(),
                });
            };
            let tests = if tests == NOTHING { Vec::new() } else { words(tests) };
            rows.push(Row { line, paths: words(paths), tests });
        }
        Ok(Table { file: file.to_owned(), rows })
    }

    /// Otherwise the tests of a module that was renamed would silently lose their priority.
    pub fn check_all_used(&self, names: &[String]) -> Result<(), Error> {
        for row in &self.rows {
            if let Some(unused) = row.tests.iter().find(|part| !names.iter().any(|name| contains(part, name))) {
                let reason = format!("no test matches `{unused}`: correct it or remove it");
                return Err(Error::Line { file: self.file.clone(), line: row.line, reason });
            }
        }
        Ok(())
    }

    /// The patterns of the tests that these paths can break.
    pub fn tests_for(&self, changed: &str) -> BTreeSet<&str> {
        let rows = self.rows.iter().filter(|row| changed.lines().any(|path| row.covers(path)));
        rows.flat_map(|row| &row.tests).map(String::as_str).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCES: [&str; 9] = ["agent", "benches", "checks", "labs", "schema", "scripts", "src", "templates", "tests"];

    fn files(root: &Path, path: &str) -> Vec<String> {
        let Ok(entries) = std::fs::read_dir(root.join(path)) else { return vec![path.to_owned()] };
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        names.filter(|name| !name.starts_with('.')).flat_map(|name| files(root, &format!("{path}/{name}"))).collect()
    }

    #[test]
    fn every_source_has_a_row() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let table = Table::read(&root.join("tests/changes.txt")).unwrap();
        let mut sources: Vec<_> = SOURCES.iter().flat_map(|folder| files(&root, folder)).collect();
        sources.retain(|path| !table.rows.iter().any(|row| row.covers(path)));
        assert!(sources.is_empty(), "say in tests/changes.txt which slow tests these can break: {sources:#?}");
    }

    #[test]
    fn a_row_can_cover_paths_without_selecting_a_test() {
        let table = Table::parse("changes.txt", "benches/ -> nothing").unwrap();
        assert!(table.rows[0].covers("benches/a.rs") && !table.rows[0].covers("src/a.rs"));
        assert!(table.tests_for("benches/a.rs").is_empty() && table.check_all_used(&[]).is_ok());
    }

    #[test]
    fn a_row_applies_if_a_changed_path_begins_with_one_of_its_paths() {
        let table = Table::parse("changes.txt", "# why\nsrc/a/ labs/*/broken -> a:: b::\n\nsrc/c -> c::").unwrap();
        assert_eq!(Vec::from_iter(table.tests_for("README.md\nlabs/x/broken/y.yaml")), ["a::", "b::"]);
        assert!(table.tests_for("docs/src/c.md").is_empty());
        let error = table.check_all_used(&["a::1".to_owned(), "b::1".to_owned()]).unwrap_err();
        assert!(error.to_string().starts_with("changes.txt:4: no test matches `c::`"), "{error}");
    }
}
