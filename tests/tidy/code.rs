//! Separates the code that is part of the programs from comments, literals and tests.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex::Regex;

use crate::files::{Files, given};

const TEST_ONLY: &str = "#[cfg(test)]";

/// The start of a comment or a raw string, or a whole string or character.
static LITERAL: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r##"//.*|/\*|(?-u:\b)[bc]?r#*"|"(?s:[^"\\]|\\.)*"|'(?:[^'\\]|\\.[^']*)'"##).unwrap());
/// The start of an item, in which a comma outside of brackets is not the end: `fn f<A, B>()`.
static ITEM: LazyLock<Regex> = LazyLock::new(|| {
    let words = "mod|fn|impl|struct|enum|trait|type|const|static|async|unsafe|use|let";
    Regex::new(&format!(r"^\s*(#\[[^\]]*\]\s*)*(pub(\([^)]*\))?\s+)?({words})(?-u:\b)")).unwrap()
});
static MODULE: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"^[^{]*\bmod\s+(\w+)\s*;$").unwrap());

/// The code of the files without comments, literals and the items that are marked `#[cfg(test)]`. A file is left out if
/// its module is such an item or inside one. Its name decides nothing.
pub fn without_tests(files: &Files) -> Files {
    let mut code = Files::new();
    let mut test_modules = Vec::new();
    for (path, text) in files {
        let text = without_literals(text);
        let (mut kept, mut rest) = (String::new(), text.as_str());
        while let Some((before, after)) = rest.split_once(TEST_ONLY) {
            let (item, after) = after.split_at(item_length(after));
            test_modules.extend(MODULE.captures(item).map(|found| folder_of_children(path).join(&found[1])));
            kept += before;
            rest = after;
        }
        code.insert(path.clone(), kept + rest);
    }
    code.retain(|path, _| !test_modules.iter().any(|module| path.with_extension("").starts_with(module)));
    code
}

/// The folder with the modules that a file declares.
pub fn folder_of_children(path: &Path) -> PathBuf {
    let owns_its_folder = ["mod.rs", "lib.rs", "main.rs"].iter().any(|name| path.ends_with(name));
    if owns_its_folder { path.parent().unwrap().to_owned() } else { path.with_extension("") }
}

/// The text with a space in place of each comment, string and character.
fn without_literals(text: &str) -> String {
    let (mut kept, mut rest) = (String::new(), text);
    while let Some(found) = LITERAL.find(rest) {
        kept += &rest[..found.start()];
        kept.push(' ');
        rest = &rest[found.end()..];
        if found.as_str() == "/*" {
            rest = after_comment(rest);
        } else if found.as_str().starts_with(['b', 'c', 'r']) {
            let end = format!("\"{}", "#".repeat(found.as_str().matches('#').count()));
            rest = rest.split_once(&end).expect("the end of a raw string").1;
        }
    }
    kept + rest
}

/// The text after the end of a block comment, which can contain others.
fn after_comment(mut text: &str) -> &str {
    loop {
        let end = text.find("*/").expect("the end of a comment");
        match text[..end].find("/*") {
            Some(inner) => text = after_comment(&text[inner + 2..]),
            None => return &text[end + 2..],
        }
    }
}

/// The length of the item, statement, field or variant with which the code begins.
fn item_length(code: &str) -> usize {
    let ends_with_comma = !ITEM.is_match(code);
    let mut depth = 0;
    for (at, character) in code.char_indices() {
        match (character, depth) {
            ('(' | '[' | '{', _) => depth += 1,
            (')' | ']' | '}', 0) => return at,
            ('}', 1) | (';', 0) => return at + 1,
            (',', 0) if ends_with_comma => return at + 1,
            (')' | ']' | '}', _) => depth -= 1,
            _ => {}
        }
    }
    code.len()
}

/// The names that follow `prefix` in the code. For `crate::`, these are `a`, `b` and `c` in `crate::a::x` and
/// `crate::{b::{y, z}, c}`.
pub fn names_after(prefix: &str, code: &str) -> BTreeSet<String> {
    let is_word = |character: char| character.is_alphanumeric() || character == '_';
    let word = |text: &str| text.trim_start().chars().take_while(|character| is_word(*character)).collect::<String>();
    let mut names = BTreeSet::new();
    for (at, _) in code.match_indices(prefix).filter(|(at, _)| !code[..*at].ends_with(is_word)) {
        let rest = &code[at + prefix.len()..];
        names.insert(word(rest));
        let mut depth = 0;
        for (at, character) in rest.char_indices() {
            match character {
                '{' => depth += 1,
                '}' if depth > 0 => depth -= 1,
                _ => {}
            }
            match (character, depth) {
                (_, 0) => break,
                ('{' | ',', 1) => names.extend([word(&rest[at + 1..])]),
                _ => {}
            }
        }
    }
    names.remove("");
    names
}

/// The words of a file that the rules see.
fn seen(text: &str) -> String {
    let code = without_tests(&given(&[("a.rs", text)])).into_values().collect::<String>();
    code.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_code_after_a_test_item_is_read() {
    for item in [
        "mod testing;",
        "use a::{b, c}",
        "mod tests { fn f() { g([1; 2]); } }",
        "#[derive(Debug, Clone)] pub(crate) struct Pair<A, B>(A, B);",
        "impl<A, B> Pair<A, B> where A: Copy, B: Copy { fn f<'a>(x: &'a A) {} }",
        r####"mod tests { const A: [&str; 3] = ["{\"", r#"{"{"#, "\\"]; const B: [char; 3] = ['{', '"', '\'']; }"####,
        "mod tests { // {\n /* { /* { */ { */ }",
    ] {
        assert_eq!(
            seen(&format!("fn before() {{}}\n#[cfg(test)]\n{item}\nfn after() {{}}")),
            "fn before() {} fn after() {}"
        );
    }
    assert_eq!(
        seen("struct S { #[cfg(test)] a: u8, b: u8, #[cfg(test)] c: u8 } fn f() {}"),
        "struct S { b: u8, } fn f() {}"
    );
}

#[test]
fn an_attribute_in_a_comment_or_a_string_hides_nothing() {
    assert_eq!(seen("// #[cfg(test)]\nfn f() { g(\"#[cfg(test)] //\"); h() }"), "fn f() { g( ); h() }");
}

#[test]
fn a_file_is_a_test_only_if_its_module_is_marked() {
    let files = given(&[
        ("a/lib.rs", "pub mod testing; mod latest; #[cfg(test)] pub(crate) mod model; mod models;"),
        ("a/latest.rs", "#[cfg(test)]\nmod tests;"),
        ("a/latest/tests.rs", ""),
        ("a/model/mod.rs", "mod inner;"),
        ("a/model/inner.rs", ""),
        ("a/models.rs", ""),
        ("a/testing.rs", ""),
    ]);
    let read: Vec<_> = without_tests(&files).into_keys().collect();
    assert_eq!(read, ["a/latest.rs", "a/lib.rs", "a/models.rs", "a/testing.rs"].map(PathBuf::from));
}

#[test]
fn braces_and_paths_both_name_modules() {
    let code = "use crate::{lab::{a, b}, topology as t};\nlet x = crate::wait::until(); other_crate::c();";
    assert_eq!(Vec::from_iter(names_after("crate::", code)), ["lab", "topology", "wait"]);
}
