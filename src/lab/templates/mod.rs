//! Validates a lab's own templates, which override the built-in ones: for the report, answers to control questions, and
//! configuration files.

mod evidence;
mod export;
mod layout;
mod usage;
mod words;

use std::collections::BTreeSet;
use std::sync::Arc;

use super::diagnostic::{Code, Diagnostic, File};
use super::expr::infer::{self, Scope, Unknown};
use super::expr::{self, ExprError};
pub use super::library::BUILTIN_TEMPLATE as BUILTIN;
use super::library::{Library, builtin_files};
use super::types::language::{CONFIG, Language, REPORT};
use super::types::{Field, Surroundings, Type, config, report};
use super::valid::Loaded;
use evidence::{LabEvidence, Origin};
pub use export::export;
pub use usage::{Sources, for_run, of_report};

/// The folders with templates.
pub const FOLDERS: [&str; 4] =
    ["templates/report", "templates/report/checks", "templates/questions", "templates/config"];
/// The extension of templates.
pub const ENDING: &str = ".j2";
/// The maximum number of unknown names reported for a template.
const REPORTED: usize = 20;

/// Finds the mistakes in the lab's own templates. Without a valid lab, nothing is known about its steps.
pub(crate) fn check(library: &Library, lab: Option<&Loaded>) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    let own = own_templates(library, &mut findings);
    words::check(library, &mut findings);
    if !own.is_empty() {
        all(&own, library, lab, &mut findings);
    }
    if let Some(lab) = lab {
        usage::check(lab, &mut findings);
    }
    findings
}

/// Finds the mistakes in one template of a lab: `templates/FOLDER/NAME.j2`. `None` if labrun does not read such a file.
pub(crate) fn check_one(path: &str, library: &Library, lab: Option<&Loaded>) -> Option<Vec<Diagnostic>> {
    let (folder, name) = path.rsplit_once('/')?;
    (FOLDERS.contains(&folder) && name.ends_with(ENDING)).then(|| {
        let mut findings = Vec::new();
        all(&[path.to_owned()], library, lab, &mut findings);
        findings
    })
}

/// Checks the templates with these paths.
fn all(paths: &[String], library: &Library, lab: Option<&Loaded>, findings: &mut Vec<Diagnostic>) {
    let evidence = lab.map(LabEvidence::of);
    let included = included(library, findings);
    for path in paths {
        match library.file(path) {
            Ok(Some(file)) => {
                let (mut values, language, origin) = values_of(path, library);
                if let Some(lab) = lab.filter(|_| path.starts_with("templates/questions/")) {
                    let vars = Type::names(lab.lab.file.vars.keys());
                    values = with_lab(&values, &Surroundings { vars, checks: lab.captures.clone() });
                }
                let templates = if language.functions.is_empty() { BTreeSet::new() } else { included.clone() };
                let page = Page { values, evidence: evidence.as_ref(), origin, templates };
                one(&file, language, &page, findings);
                layout::check(path, &file, library, findings);
            }
            Ok(None) => {}
            Err(finding) => findings.push(finding),
        }
    }
}

/// Finds the unknown names in an answer that stands in the lab's file.
pub(crate) fn unknown_in_answer(
    text: &str,
    library: &Library,
    around: &Surroundings,
) -> Result<Vec<Unknown>, ExprError> {
    let values = with_lab(&report::question(words::page(library, None)), around);
    let templates = included(library, &mut Vec::new());
    expr::unknown_in_page(text, REPORT, &Page { values, evidence: None, origin: Origin::Nothing, templates })
}

/// The values of an answer, with the types that `vars` and `checks` have in this lab.
fn with_lab(values: &Type, around: &Surroundings) -> Type {
    let own =
        [("vars", &around.vars), ("checks", &around.checks)].map(|(name, is)| (name.into(), Field::of(is.clone())));
    Type::record(values.fields().map(|fields| (**fields).clone()).unwrap_or_default().into_iter().chain(own))
}

/// The paths of the lab's own templates.
fn own_templates(library: &Library, findings: &mut Vec<Diagnostic>) -> Vec<String> {
    let mut found = Vec::new();
    for folder in FOLDERS {
        match library.own_names(folder, ENDING) {
            Ok(names) => found.extend(names.iter().map(|name| format!("{folder}/{name}{ENDING}"))),
            Err(finding) => findings.push(finding),
        }
    }
    found
}

/// The names by which the report's templates can include each other.
fn included(library: &Library, findings: &mut Vec<Diagnostic>) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for folder in FOLDERS.iter().filter_map(|folder| folder.strip_prefix("templates/")).filter(|name| *name != "config")
    {
        match library.names(&format!("templates/{folder}"), ENDING) {
            Ok(names) => found.extend(names.iter().map(|name| format!("{folder}/{name}{ENDING}"))),
            Err(finding) => findings.push(finding),
        }
        let prefix = format!("templates/{folder}/");
        found.extend(builtin_files(&prefix).map(|(path, _)| path.replacen("templates/", BUILTIN, 1)));
    }
    found
}

/// The values that a template can read, its language, and the evidence that it can name without a path.
fn values_of<'p>(path: &'p str, library: &Library) -> (Type, Language, Origin<'p>) {
    let name = path.strip_prefix("templates/").unwrap_or(path);
    let name = name.strip_suffix(ENDING).unwrap_or(name);
    if let Some(name) = name.strip_prefix("config/") {
        return (config::values(name), CONFIG, Origin::Nothing);
    }
    let name = name.strip_suffix(".md").unwrap_or(name);
    let (name, lang) = match name.rsplit_once('.') {
        Some((name, lang @ ("ru" | "en"))) => (name, Some(lang)),
        _ => (name, None),
    };
    let words = words::page(library, lang);
    let (values, origin) = match name.split_once('/') {
        Some(("questions", _)) => (report::question(words), Origin::Nothing),
        Some(("report", "report" | "appendix" | "figures" | "what-ran" | "hand-in" | "evidence" | "by-hand")) => {
            (report::page(words), Origin::Nothing)
        }
        Some(("report", "check")) => (report::check_layout(words), Origin::AnyCheck),
        Some(("report", "tried")) => (report::tried(words), Origin::Experiment),
        Some(("report", check)) if check.starts_with("checks/") => {
            (report::check(words), Origin::Check(check.strip_prefix("checks/").unwrap_or(check)))
        }
        // Other templates include it, and it can read their variables.
        _ => (Type::Any, Origin::AnyCheck),
    };
    (values, REPORT, origin)
}

/// Checks the template of a service's file.
pub(crate) fn config_file(file: &Arc<File>, values: &dyn Scope, findings: &mut Vec<Diagnostic>) {
    one(file, CONFIG, values, findings);
}

/// Checks one template.
fn one(file: &Arc<File>, language: Language, page: &dyn Scope, findings: &mut Vec<Diagnostic>) {
    match expr::unknown_in_page(&file.text, language, page) {
        Ok(unknown) => findings.extend(unknown.into_iter().take(REPORTED).map(|found| {
            let finding = if found.is_warning { Diagnostic::warning } else { Diagnostic::error };
            finding(Code::UnknownName, found.message).at(file, found.at.0..found.at.1, "").advice(found.help)
        })),
        Err(ExprError { message, range, help, .. }) => findings.push(
            Diagnostic::error(Code::BadExpression, message).at(file, range.unwrap_or(0..0), "").maybe_advice(help),
        ),
    }
}

/// The names for a template.
struct Page<'a> {
    values: Type,
    evidence: Option<&'a LabEvidence>,
    origin: Origin<'a>,
    templates: BTreeSet<String>,
}

impl Scope for Page<'_> {
    fn get(&self, name: &str) -> Option<Type> {
        match &self.values {
            Type::Record(fields) => fields.get(name).map(|field| field.is.clone()),
            _ => Some(Type::Any),
        }
    }

    fn names(&self) -> Vec<String> {
        self.values.fields().into_iter().flat_map(|fields| fields.keys()).map(ToString::to_string).collect()
    }

    fn evidence(&self, name: &str) -> infer::Evidence {
        self.evidence.map_or(infer::Evidence::Unchecked, |evidence| evidence.find(name, &self.origin))
    }

    fn templates(&self) -> Option<&BTreeSet<String>> {
        Some(&self.templates)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::library::builtin_labs;
    use crate::load;

    /// The built-in templates that the report of a lab uses.
    fn used(loaded: &Loaded) -> Vec<String> {
        let answers = loaded
            .lab
            .file
            .questions
            .iter()
            .filter_map(|question| Some(format!("templates/questions/{}.", question.answer.as_ref()?)));
        let checks = loaded.checks.keys().map(|check| format!("templates/report/checks/{check}."));
        let starts: Vec<String> = answers.chain(checks).collect();
        let is_shared = |path: &str| !path.contains("/questions/") && !path.contains("/checks/");
        let templates = builtin_files("templates/").map(|(path, _)| path).filter(|path| path.ends_with(ENDING));
        templates
            .filter(|path| is_shared(path) || starts.iter().any(|start| path.starts_with(start)))
            .map(str::to_owned)
            .collect()
    }

    #[test]
    fn the_built_in_templates_use_only_names_that_exist() {
        let mut seen = BTreeSet::new();
        for name in builtin_labs() {
            let loaded = load(&format!("builtin:{name}")).expect(name);
            let (mut findings, paths) = (Vec::new(), used(&loaded));
            all(&paths, &loaded.library, Some(&loaded), &mut findings);
            let findings: Vec<String> = findings
                .iter()
                .map(|finding| format!("{} {finding} ({:?})", finding.place().unwrap_or_default(), finding.help))
                .collect();
            assert!(findings.is_empty(), "{name}: {findings:#?}");
            seen.extend(paths);
        }
        let unseen: Vec<_> = builtin_files("templates/")
            .map(|(path, _)| path)
            .filter(|path| path.ends_with(ENDING) && !seen.contains(*path))
            .collect();
        assert!(unseen.iter().all(|path| path.contains("/any.")), "not checked: {unseen:?}");
    }
    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

        #[test]
        fn the_location_of_a_mistake_is_in_the_template(path in 0_usize..1000, at in 0_usize..4000, to in "[a-zя'\"\\\\.|({}%) ]{0,4}") {
            let templates: Vec<_> = builtin_files("templates/").filter(|(path, _)| path.ends_with(ENDING)).collect();
            let (path, text) = templates[path % templates.len()];
            let at = (0..=at.min(text.len())).rev().find(|at| text.is_char_boundary(*at)).unwrap_or(0);
            let file = Arc::new(File::new(path, format!("{}{to}{}", &text[..at], &text[at..])));
            let library = crate::library::find("builtin:ha-postgres").expect("found").library;
            let (values, language, origin) = values_of(path, &library);
            let mut findings = Vec::new();
            one(&file, language, &Page { values, evidence: None, origin, templates: BTreeSet::new() }, &mut findings);
            for (span, _) in findings.iter().flat_map(|finding| &finding.labels) {
                prop_assert!(file.text.get(span.clone()).is_some(), "{:?}", span);
            }
        }
    }
}

#[cfg(test)]
mod own_tests;
