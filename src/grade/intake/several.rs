//! Reads all of a student's SQL files and notebooks as the one file that a lab wants. Its tasks find their queries by their
//! rows, so it does not matter in which file a query is.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use labrun_homework::parts::Joined;

use super::content::{Handout, LARGEST_TEXT, Origin, text_of};
use super::unpack::files;

/// The SQL of several files.
#[derive(Debug)]
pub struct Several {
    /// Their paths in the submission, in order.
    pub names: Vec<String>,
    /// The files themselves. There is at least one.
    pub files: Vec<PathBuf>,
    /// All as one file.
    pub text: String,
}

struct SqlFile {
    path: PathBuf,
    /// Its path in its part of the submission.
    name: String,
    /// When that part was handed in.
    order: u64,
    is_notebook: bool,
}

/// `found` is the file that was taken for the wanted one, if any. `None` if that is all there is, or if a person has to say
/// which of several versions counts.
pub fn join(parts: &[(PathBuf, u64)], handout: &Handout, found: Option<&Path>) -> Option<Several> {
    let mut all = sql_files(parts, handout, found);
    if let Some(found) = found {
        // Other folders have earlier versions, or other homework.
        all.retain(|file| file.path.parent() == found.parent());
        all.iter().find(|file| file.path == found)?;
    }
    let file_names: HashSet<_> = all.iter().map(|file| file.path.file_name()).collect();
    let has_versions = file_names.len() < all.len() || all.array_windows().any(|[one, next]| one.order != next.order);
    if has_versions || (all.len() < 2 && !all.iter().any(|file| file.is_notebook)) {
        return None;
    }

    all.sort_by_cached_key(|file| natural_key(&file.name));
    let mut joined = Joined::default();
    let mut names = Vec::new();
    for file in &all {
        let text = text_of(&file.path)?;
        if !file.is_notebook {
            joined.add_file(&file.name, &text);
        } else if !joined.add_notebook(&file.name, &text) {
            return None; // It has SQL in a form that labrun does not know.
        }
        names.push(file.name.clone());
    }

    let text = joined.into_text();
    if text.len() as u64 > LARGEST_TEXT {
        return None;
    }
    Some(Several { names, files: all.into_iter().map(|file| file.path).collect(), text })
}

/// The student's own files with SQL, each content once.
fn sql_files(parts: &[(PathBuf, u64)], handout: &Handout, found: Option<&Path>) -> Vec<SqlFile> {
    let mut digests: HashSet<u64> = found.iter().map(|file| handout.compare(file).digest).collect();
    let mut all = Vec::new();
    for (part, order) in parts {
        for path in files(part) {
            let name = path.strip_prefix(part).unwrap_or(&path).display().to_string();
            let lower = name.to_lowercase();
            let is_notebook = lower.ends_with(".ipynb") && !lower.contains(".ipynb_checkpoints");
            let is_found = found == Some(path.as_path());
            if !is_found
                && !is_notebook
                && ![".sql", ".psql", ".pgsql", ".sql.txt"].iter().any(|end| lower.ends_with(end))
            {
                continue;
            }

            let content = handout.compare(&path);
            // Some students write their queries into the lab's schema. That file counts only if they have no other.
            let is_work = content.origin == Origin::Own || (content.origin == Origin::EditedHandout && found.is_none());
            if is_found || (is_work && content.has_sql && digests.insert(content.digest)) {
                all.push(SqlFile { path, name, order: *order, is_notebook });
            }
        }
    }
    all
}

/// Sorts `2.sql` before `10.sql`.
fn natural_key(name: &str) -> Vec<String> {
    let characters: Vec<char> = name.to_lowercase().chars().collect();
    let runs = characters.chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit());
    runs.map(|run| {
        let text: String = run.iter().collect();
        if run[0].is_ascii_digit() { format!("{text:0>20}") } else { text }
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// The files that are read, of a submission in which each file has another query.
    fn joined(handed_in: &[&str], found: Option<&str>) -> Option<Vec<String>> {
        let dir = tempfile::tempdir().unwrap();
        for name in handed_in {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            let query = format!("SELECT '{name}'");
            let notebook = serde_json::json!({"cells": [{"cell_type": "code", "source": query}]}).to_string();
            fs::write(path, if name.ends_with(".ipynb") { notebook } else { query }).unwrap();
        }
        let found = found.map(|name| dir.path().join(name));
        let handout = Handout::read(&dir.path().join("none"));
        join(&[(dir.path().to_owned(), 0)], &handout, found.as_deref()).map(|several| several.names)
    }

    #[test]
    fn all_files_are_read_in_order_but_no_other_versions() {
        assert_eq!(joined(&["10.sql", "2.sql", "notes.md"], None).unwrap(), ["2.sql", "10.sql"]);
        assert_eq!(joined(&["work.ipynb"], None).unwrap(), ["work.ipynb"]);
        assert_eq!(joined(&["a.sql", "b.sql", "old/c.sql"], Some("a.sql")).unwrap(), ["a.sql", "b.sql"]);
        assert_eq!(joined(&["a.sql", "old/b.sql"], Some("a.sql")), None);
        assert_eq!(joined(&["new/a.sql", "old/a.sql"], None), None);
    }
}
