//! Finds out which of a lab's own templates its reports use: for a run to store them, and to warn of the others.

use std::collections::{BTreeMap, BTreeSet};

use super::FOLDERS;
use crate::diagnostic::{Code, Diagnostic, did_you_mean, nearest};
use crate::library::{LAB_FILE, Library, builtin, builtin_files};
use crate::valid::Loaded;
use crate::{in_place, text};

/// Texts by their path below `templates/`.
pub type Sources = BTreeMap<String, String>;

/// The extensions of templates, words and stylesheets.
const ENDINGS: [&str; 3] = [".j2", ".yaml", ".css"];
/// What labrun looks for although it has no such file itself.
const OPTIONAL: [&str; 2] = ["report/hand-in.md.j2", "report/hand-in.css"];
/// The most that a run stores, in bytes.
const MOST_STORED: usize = 4 << 20;
/// The most files that are examined.
const MOST_FILES: usize = 1_000;

/// The lab's own files for reports.
pub fn of_report(library: &Library) -> Result<Sources, Diagnostic> {
    let mut sources = Sources::new();
    for folder in FOLDERS.iter().filter_map(|folder| folder.strip_prefix("templates/")).filter(|it| *it != "config") {
        for ending in ENDINGS {
            for name in library.own_names(&format!("templates/{folder}"), ending)? {
                let name = format!("{folder}/{name}{ending}");
                let file = library.file(&format!("templates/{name}"))?;
                sources.extend(file.map(|file| (name, file.text.clone())));
            }
        }
    }
    Ok(sources)
}

/// Those that a run stores: all but model answers and the texts of hidden checks. `None` if they cannot be read, or are too large.
pub fn for_run(loaded: &Loaded) -> Option<Sources> {
    let mut sources = of_report(loaded.report_library()).ok()?;
    let visible = loaded.lab.parts.iter().flat_map(|part| &part.checks).filter(|check| !check.hidden);
    let checks = visible.map(|check| check.check.name.as_str()).chain(["any"]).map(|it| format!("report/checks/{it}"));
    let answers = loaded.lab.file.questions.iter().filter_map(|it| Some(format!("questions/{}", it.answer.as_ref()?)));
    let stems = BTreeSet::from_iter(checks.chain(answers));
    let is_layout = |name: &str| name.strip_prefix("report/").is_some_and(|name| !name.contains('/'));
    let used = with_included(&sources, loaded, |name| is_layout(name) || stems.contains(stem(name)));
    sources.retain(|name, _| used.contains(name));
    (sources.values().map(String::len).sum::<usize>() <= MOST_STORED).then_some(sources)
}

/// Warns of the files in `templates/` that nothing uses.
pub(super) fn check(loaded: &Loaded, findings: &mut Vec<Diagnostic>) {
    let library = &loaded.library;
    let mut names = library.files_below("templates", MOST_FILES).unwrap_or_default();
    names.retain(|name| ENDINGS.iter().any(|ending| name.ends_with(ending)));
    if names.is_empty() {
        return;
    }
    let (wanted, words) = (wanted(loaded), words_of_labs(loaded));
    let is_wanted = |name: &str| {
        let path = format!("templates/{name}");
        // The files of a service can be in any folder.
        let is_of_node = words.iter().any(|word| *word == path || path.starts_with(&format!("{word}/")));
        wanted.contains(name) || is_of_node
    };
    let used = with_included(&of_report(library).unwrap_or_default(), loaded, is_wanted);
    for name in names.iter().filter(|name| !used.contains(*name) && !is_wanted(name)) {
        let Ok(Some(file)) = library.file(&format!("templates/{name}")) else { continue };
        let message = text!("шаблон templates/{name} нигде не используется", "nothing uses templates/{name}");
        let missing = wanted.iter().filter(|wanted| !names.contains(wanted)).map(String::as_str);
        let help = match meant(name, &Vec::from_iter(missing)) {
            Some(meant) => did_you_mean(&format!("templates/{meant}")),
            None => text!(
                "удалите его или укажите в вопросе (`answer`) либо в другом шаблоне (`include`)",
                "delete it, or name it in a question (`answer`) or in another template (`include`)"
            ),
        };
        findings.push(Diagnostic::warning(Code::Unused, message).at(&file, 0..0, "").advice(help));
    }
}

/// The names that labrun looks for, in both languages.
fn wanted(loaded: &Loaded) -> BTreeSet<String> {
    let mut stems = vec!["report/checks/any".to_owned()];
    let own_checks = loaded.library.own_names("checks", ".yaml").unwrap_or_default();
    stems.extend(loaded.checks.keys().chain(&own_checks).map(|name| format!("report/checks/{name}")));
    let answers = loaded.lab.file.questions.iter().flat_map(|question| question.answer.iter().chain(&question.model));
    stems.extend(answers.map(|name| format!("questions/{name}")));
    // The other lab in this folder has its own checks and questions.
    for word in other_labs(loaded).iter().flat_map(|text| words(text)) {
        let checks = [word.to_owned(), in_place::check_name(word)].map(|name| format!("report/checks/{name}"));
        stems.extend(checks.into_iter().chain([format!("questions/{word}")]));
    }
    let texts = stems.iter().flat_map(|stem| ["ru", "en"].map(|lang| format!("{stem}.{lang}.md.j2")));
    let built_in = ["templates/report/", "templates/config/"].into_iter().flat_map(builtin_files);
    let layouts =
        built_in.filter_map(|(path, _)| path.strip_prefix("templates/")).filter(|it| !it.contains("/checks/"));
    layouts.chain(OPTIONAL).map(str::to_owned).chain(texts).collect()
}

/// The text of the lab that `for_projects` names, or of the one that names this lab.
fn other_labs(loaded: &Loaded) -> Vec<String> {
    let names = loaded.lab.file.for_projects.as_deref().into_iter().chain([LAB_FILE]);
    let files = names.filter_map(|name| loaded.library.file(name).ok().flatten());
    files.map(|file| file.text.clone()).filter(|text| *text != loaded.source_text).collect()
}

fn words_of_labs(loaded: &Loaded) -> BTreeSet<String> {
    let texts = other_labs(loaded);
    let all = texts.iter().chain([&loaded.source_text]).flat_map(|text| words(text));
    all.filter(|word| word.starts_with("templates")).map(str::to_owned).collect()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| c.is_whitespace() || ",:{}[]'\"".contains(c));
    words.map(|word| word.trim_start_matches("./").trim_end_matches('/')).filter(|word| !word.is_empty())
}

/// The names of the templates that are wanted, and of those that these, or the lab's short answers, mention.
fn with_included(sources: &Sources, loaded: &Loaded, is_wanted: impl Fn(&str) -> bool) -> BTreeSet<String> {
    let mut used = BTreeSet::from_iter(sources.keys().filter(|name| is_wanted(name)).cloned());
    let short = loaded.lab.file.questions.iter().filter_map(|question| question.answer_text.as_ref());
    let short = short.flat_map(|text| loaded.lab.file.languages().iter().map(|lang| text.get(*lang)));
    let mut unread = Vec::from_iter(used.iter().map(|name| sources[name].as_str()).chain(short));
    while let Some(text) = unread.pop() {
        // The rest of a name can be computed from the language.
        for (name, source) in sources.iter().filter(|(name, _)| text.contains(&format!("{}.", stem(name)))) {
            if used.insert(name.clone()) {
                unread.push(source);
            }
        }
    }
    used
}

/// A name without its language and its extensions.
fn stem(name: &str) -> &str {
    name.split('.').next().unwrap_or(name)
}

/// The name that labrun looks for: in another folder, with `part_`, with a language, or without a typing error.
fn meant<'a>(name: &str, wanted: &[&'a str]) -> Option<&'a str> {
    let file = |name: &str| name.rsplit('/').next().unwrap_or(name).trim_start_matches("part_").to_owned();
    let same_file = wanted.iter().find(|wanted| file(wanted) == file(name));
    let same_stem = || wanted.iter().find(|wanted| stem(&file(wanted)) == stem(&file(name)));
    let similar = || {
        let ending = &name[stem(name).len()..];
        let alike = Vec::from_iter(wanted.iter().filter(|wanted| wanted.ends_with(ending)));
        let stems = Vec::from_iter(alike.iter().map(|wanted| stem(&file(wanted)).to_owned()));
        let near = nearest(stem(&file(name)), stems.iter().map(String::as_str))?;
        Some(alike[stems.iter().position(|stem| stem == near)?])
    };
    // A copy of a built-in template has the right name, but the lab does not use its check or question.
    let is_copy = builtin(&format!("templates/{name}")).is_some();
    same_file.or_else(same_stem).or_else(similar).copied().filter(|_| !is_copy)
}
