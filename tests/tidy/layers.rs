//! The agent's rules have layers, and no file of them imports itself through others.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use crate::code::{names_after, without_tests};
use crate::files::{Files, assert_none, below, given};

const RULES: &str = "agent/core/decide";
const PREFIX: &str = "crate::decide::";
/// Lowest first. `mod.rs` exports the names of all layers, so it is the highest.
const LAYERS: [&str; 5] = ["view", "verdicts", "actions", "learn", "mod.rs"];

/// Each file, with the files that it imports. The paths are relative to the folder of the rules.
type Imports = BTreeMap<PathBuf, BTreeSet<PathBuf>>;

/// The files in `folder` that the paths after `prefix` lead to.
fn imported_files(files: &Files, code: &str, prefix: &str, folder: &Path) -> BTreeSet<PathBuf> {
    let mut imported = BTreeSet::new();
    for name in names_after(prefix, code) {
        let file = folder.join(format!("{name}.rs"));
        let subfolder = folder.join(&name);
        if files.contains_key(&file) {
            imported.insert(file);
        } else if files.contains_key(&subfolder.join("mod.rs")) {
            let longer_prefix = format!("{prefix}{name}::");
            imported.extend(imported_files(files, code, &longer_prefix, &subfolder));

            let is_imported_as_a_whole = names_after(prefix, &code.replace(&longer_prefix, "")).contains(&name);
            if is_imported_as_a_whole {
                imported.insert(subfolder.join("mod.rs"));
            }
        } else {
            imported.insert(folder.join("mod.rs"));
        }
    }
    imported
}

fn imports_of(files: &Files) -> Imports {
    let mut imports = Imports::new();
    for (path, code) in files {
        let mut imported = imported_files(files, code, PREFIX, Path::new(""));

        // A module can use its children without a path.
        if path.ends_with("mod.rs") {
            let folder = path.parent().unwrap();
            imported.extend(files.keys().filter(|other| other.starts_with(folder) && *other != path).cloned());
        }
        imports.insert(path.clone(), imported);
    }
    imports
}

fn imports_itself(imports: &Imports, file: &Path) -> bool {
    let mut reached = BTreeSet::new();
    let mut pending: Vec<&PathBuf> = imports[file].iter().collect();
    while let Some(next) = pending.pop() {
        if reached.insert(next.as_path()) {
            pending.extend(&imports[next]);
        }
    }
    reached.contains(file)
}

fn layer_of(file: &Path) -> Option<usize> {
    LAYERS.iter().position(|layer| file.starts_with(layer))
}

fn violations(files: &Files) -> Vec<String> {
    let files = without_tests(files);
    let imports = imports_of(&files);
    let mut wrong = Vec::new();
    for (file, imported) in &imports {
        let name = file.display();
        if layer_of(file).is_none() {
            wrong.push(format!("{name} is in no layer"));
        }
        if files[file].contains("super::") && file != Path::new("mod.rs") {
            wrong.push(format!("{name} hides an import behind `super`: begin it with `{PREFIX}`"));
        }
        for higher in imported.iter().filter(|other| layer_of(other) > layer_of(file)) {
            wrong.push(format!("{name} imports {}, which is in a higher layer", higher.display()));
        }
        if imports_itself(&imports, file) {
            wrong.push(format!("{name} is in a circle of imports"));
        }
    }
    wrong
}

#[test]
fn the_rules_of_the_agent_depend_one_way() {
    let mut files = Files::new();
    for (path, text) in below(RULES, "rs") {
        files.insert(path.strip_prefix(RULES).unwrap().to_owned(), text);
    }
    // These views for unit tests are not marked as tests, because another crate uses them.
    files.remove(Path::new("testing.rs")).unwrap();

    assert!(LAYERS.iter().all(|layer| files.keys().any(|file| file.starts_with(layer))));
    assert_none(&violations(&files));
}

#[test]
fn a_circle_within_a_layer_is_found() {
    let files = given(&[
        ("verdicts/mod.rs", ""),
        ("verdicts/a.rs", "use crate::decide::verdicts::{b, leaf};"),
        ("verdicts/b.rs", "fn f() { crate::decide::verdicts::a::g() }"),
        ("verdicts/leaf.rs", "#[cfg(test)]\nuse crate::decide::verdicts::a;"),
    ]);
    let expected = ["verdicts/a.rs is in a circle of imports", "verdicts/b.rs is in a circle of imports"];
    assert_eq!(violations(&files), expected);
}

#[test]
fn a_verdict_that_imports_an_action_is_found() {
    for (import, expected) in [
        ("use crate::decide::actions::lead::promote;", "verdicts/a.rs imports actions/lead.rs"),
        ("use crate::decide::actions;", "verdicts/a.rs imports actions/mod.rs"),
        ("use crate::decide::Decision;", "verdicts/a.rs imports mod.rs"),
        ("use super::super::actions::lead;", "verdicts/a.rs hides an import"),
    ] {
        let files =
            given(&[("mod.rs", ""), ("actions/mod.rs", ""), ("actions/lead.rs", ""), ("verdicts/a.rs", import)]);
        let found = violations(&files);
        assert!(found.iter().any(|violation| violation.starts_with(expected)), "{import}: {found:?}");
    }
}
