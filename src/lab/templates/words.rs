//! The texts of the report's page: `templates/report/words.LANG.yaml`. A lab can override some of them.

use std::borrow::Cow;
use std::sync::Arc;

use crate::Text;
use crate::diagnostic::{Code, Diagnostic, File, did_you_mean, nearest, typo};
use crate::library::{Library, builtin};
use crate::text;
use crate::types::{Field, Type};
use crate::yaml::{self, Entry, Node};

/// The languages of reports.
const LANGUAGES: [&str; 2] = ["ru", "en"];

fn path(lang: &str) -> String {
    format!("templates/report/words.{lang}.yaml")
}

/// The type of `w` in a template for a language, or for both.
pub fn page(library: &Library, lang: Option<&str>) -> Type {
    let own = library.file(&path(lang.unwrap_or("en"))).ok().flatten();
    let built_in = builtin(&path("en")).map(|text| Arc::new(File::new("", text)));
    let mut names: Vec<String> = Vec::new();
    for file in [built_in, own].into_iter().flatten() {
        let Ok(tree) = yaml::parse(&file) else { continue };
        names.extend(tree.get("page").into_iter().flat_map(Node::entries).map(|entry| entry.key.clone()));
    }
    Type::record(names.into_iter().map(|name| (Cow::Owned(name), Field::of(Type::Text))))
}

/// Finds misspelled names in the lab's own files.
pub fn check(library: &Library, findings: &mut Vec<Diagnostic>) {
    let own = library.own_names("templates/report", ".yaml").unwrap_or_default();
    for lang in LANGUAGES.into_iter().filter(|lang| own.contains(&format!("words.{lang}"))) {
        let path = path(lang);
        let read = || {
            let file = library.file(&path)?;
            file.map(|file| yaml::parse(&file).map(|tree| (file, tree))).transpose()
        };
        let known = builtin(&path).and_then(|text| yaml::parse(&Arc::new(File::new("", text))).ok());
        match (read(), known) {
            (Ok(Some((file, tree))), Some(known)) => sections(&file, &tree, &known, findings),
            (Err(finding), _) => findings.push(finding),
            _ => {}
        }
    }
}

/// Compares a lab's file with the built-in one. `page` can have additional texts for the lab's own templates.
fn sections(file: &Arc<File>, tree: &Node, known: &Node, findings: &mut Vec<Diagnostic>) {
    for section in tree.entries() {
        let Some(texts) = known.get(&section.key) else {
            findings.push(unknown(file, section, known, &text!("раздела", "section")));
            continue;
        };
        // The lab's own templates can use additional texts of these sections.
        let can_add = matches!(section.key.as_str(), "page" | "terms");
        for text in section.value.entries().iter().filter(|text| texts.get(&text.key).is_none()) {
            if !can_add || typo(&text.key, names(texts)).is_some() {
                findings.push(unknown(file, text, texts, &text!("текста", "text")));
            }
        }
    }
}

fn names(texts: &Node) -> impl Iterator<Item = &str> {
    texts.entries().iter().map(|entry| entry.key.as_str())
}

fn unknown(file: &Arc<File>, entry: &Entry, known: &Node, what: &Text) -> Diagnostic {
    let near = nearest(&entry.key, names(known));
    Diagnostic::error(Code::UnknownKey, text!("в отчёте нет {what} `{}`", "the report has no {what} `{}`", entry.key))
        .at(file, entry.key_span.clone(), "")
        .maybe_advice(near.map(did_you_mean))
}
