//! The large crates have the layers that the architecture page shows, so their top-level modules form no circle.

use std::collections::BTreeMap;
use std::path::Path;

use regex::Regex;

use crate::code::{folder_of_children, names_after, without_tests};
use crate::files::{Files, assert_none, below, given, read};

const PAGE: &str = "docs/architecture.md";
const CRATES: [&str; 4] = ["lab", "verify", "deploy", "grade"];

/// The modules in the picture below the crate's heading, highest first. Two spaces end the names of a line.
fn pictured_modules(page: &str, name: &str) -> Vec<String> {
    let section = page.split_once(&format!("### `{name}`\n")).expect("a heading for the crate").1;
    let picture = section.split("```").nth(1).expect("a picture").trim_start_matches("text");
    let names = picture.lines().filter_map(|line| line.split("  ").next());
    names.flat_map(|line| line.split(',')).map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

/// Each name that `lib.rs` imports, with the module or the other crate that it comes from.
fn origins(root: &str) -> BTreeMap<String, String> {
    let import = Regex::new(r"\buse\s+(?:crate::|self::)?((\w+)[^;]*;)").unwrap();
    let imported_name = Regex::new(r"(\w+)\s*[,};]").unwrap();
    let mut origins = BTreeMap::new();
    for found in import.captures_iter(root) {
        for name in imported_name.captures_iter(&found[1]) {
            origins.insert(name[1].to_owned(), found[2].to_owned());
        }
    }
    origins
}

/// The paths of the files are relative to the crate.
fn violations(files: &Files, modules: &[String]) -> Vec<String> {
    let files = without_tests(files);
    let origins = origins(&files[Path::new("lib.rs")]);
    let place = |name: &str| modules.iter().position(|module| module == name);

    let mut wrong = Vec::new();
    for (path, code) in &files {
        let inside = folder_of_children(path);
        let Some(module) = inside.iter().next().map(|name| name.to_string_lossy()) else { continue };
        let Some(own) = place(&module) else {
            wrong.push(format!("{module} is missing in the picture"));
            continue;
        };

        let code = code.replace("$crate::", "");
        let to_the_root = ["crate::".to_owned(), "super::".repeat(inside.iter().count())];
        for name in to_the_root.iter().flat_map(|prefix| names_after(prefix, &code)) {
            let origin = if place(&name).is_some() { Some(&name) } else { origins.get(&name) };
            match origin {
                None => wrong.push(format!("{} uses {name} of lib.rs, which is above all modules", path.display())),
                Some(used) if place(used).is_some_and(|used| used < own) => {
                    wrong.push(format!("{} uses {used}, which comes before {module}", path.display()));
                }
                Some(_) => {}
            }
        }
    }

    let gone = modules.iter().filter(|module| !files.keys().any(|path| folder_of_children(path).starts_with(module)));
    wrong.extend(gone.map(|module| format!("the picture has {module}, which does not exist")));
    wrong
}

#[test]
fn the_large_crates_have_the_layers_of_their_pictures() {
    for name in CRATES {
        let folder = format!("src/{name}");
        let mut files = Files::new();
        for (path, text) in below(&folder, "rs") {
            files.insert(path.strip_prefix(&folder).unwrap().to_owned(), text);
        }
        assert_none(&violations(&files, &pictured_modules(&read(PAGE), name)));
    }
}

#[test]
fn an_import_of_a_higher_module_is_found_also_through_the_root() {
    let page = "### `a`\n```text\nhigh, middle   the first layer\nlow, gone      the second\n```";
    let files = given(&[
        ("lib.rs", "pub use high::{Top, top as peak}; pub use other_crate::Text; const LIMIT: u8 = 1;"),
        ("high.rs", "use crate::{Text, low, middle};"),
        ("middle.rs", "use crate::peak;"),
        ("low/mod.rs", "use crate::LIMIT;"),
        ("low/inner.rs", "use super::super::middle::A;"),
        ("new.rs", ""),
    ]);
    let expected = [
        "low/inner.rs uses middle, which comes before low",
        "low/mod.rs uses LIMIT of lib.rs, which is above all modules",
        "middle.rs uses high, which comes before middle",
        "new is missing in the picture",
        "the picture has gone, which does not exist",
    ];
    assert_eq!(violations(&files, &pictured_modules(page, "a")), expected);
}
