//! The texts of the report's page: `templates/report/words.LANG.yaml`. A lab can override some of them.

use std::borrow::Cow;
use std::sync::Arc;

use crate::Text;
use crate::diagnostic::{Code, Diagnostic, File, did_you_mean, nearest, typo};
use crate::library::{LAB_FILE, Library, builtin};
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
            (Ok(Some((file, tree))), Some(known)) => sections(&file, &tree, &known, &readers(library), findings),
            (Err(finding), _) => findings.push(finding),
            _ => {}
        }
    }
}

/// The texts that can read a word that the lab adds.
fn readers(library: &Library) -> Vec<String> {
    let templates = super::of_report(library).unwrap_or_default().into_iter().filter(|(name, _)| name.ends_with(".j2"));
    let lab = library.file(LAB_FILE).ok().flatten().map(|file| file.text.clone());
    templates.map(|(_, text)| text).chain(lab).collect()
}

/// Compares a lab's file with the built-in one. `page` can have additional texts for the lab's own templates.
fn sections(file: &Arc<File>, tree: &Node, known: &Node, readers: &[String], findings: &mut Vec<Diagnostic>) {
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
            } else if section.key == "page" && !readers.iter().any(|reader| reader.contains(&text.key)) {
                let message = text!("ни один шаблон не читает `w.{}`", "no template reads `w.{}`", text.key);
                let listed = || {
                    text!(
                        "все ключи записывает `labrun export template words`",
                        "`labrun export template words` writes all keys"
                    )
                };
                let help = nearest(&text.key, names(texts)).map_or_else(listed, did_you_mean);
                findings
                    .push(Diagnostic::warning(Code::Unused, message).at(file, text.key_span.clone(), "").advice(help));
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
