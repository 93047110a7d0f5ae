//! `labrun validate`: validates labs, checks and templates without deploying them.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::Serialize;

use super::diagnostic::{Code, Diagnostic, File, LabError, listed};
use super::library::{self, Library};
use super::load::{arrange, load_found, read_single_check};
use super::{answers, templates, yaml};
use crate::localized;
use crate::{Text, locale, text};

/// The result for one file or folder.
#[derive(Debug, Clone, Serialize)]
pub struct Validation {
    /// The path or name from the command line.
    pub source: String,
    /// Its kind.
    pub kind: Kind,
    /// A summary of its contents, if it is valid.
    pub summary: Option<String>,
    /// Errors, then warnings.
    pub diagnostics: Vec<Diagnostic>,
}

/// The kind of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// A lab.
    Lab,
    /// A check.
    Check,
    /// A template.
    Template,
    /// A file of endpoints.
    Endpoints,
}

impl Validation {
    /// Whether there are no errors; warnings are allowed.
    pub fn is_sound(&self) -> bool {
        self.diagnostics.iter().all(|finding| finding.warning)
    }

    /// The findings as an error for display; `None` if there are none.
    pub fn error(&self) -> Option<LabError> {
        let found = !self.diagnostics.is_empty();
        found.then(|| LabError { lab: self.source.clone(), diagnostics: self.diagnostics.clone() })
    }
}

/// Validates a lab (its file, its folder or the name of an included one) with all its checks, including unused ones, or
/// the file of a single check or template.
pub fn validate(source: &str) -> Validation {
    if source.ends_with(templates::ENDING) && Path::new(source).is_file() {
        return template(source);
    }
    let found = match library::find(source) {
        Ok(found) => found,
        Err(finding) => return Validation::new(source, Kind::Lab, None, vec![finding]),
    };
    if is_check(&found.file) {
        return check(source, &found.file);
    }
    let main = found.file.name.clone();
    let (summary, mut diagnostics) = match load_found(source, &found.file, found.library.clone()) {
        Ok(loaded) => {
            let file = &loaded.lab.file;
            let checks = file.parts.iter().map(|part| part.checks.len()).sum();
            let counts = [
                locale::counted(file.topology.nodes.len(), ["узел", "узла", "узлов"], ["node", "nodes"]),
                locale::counted(file.parts.len(), ["часть", "части", "частей"], ["part", "parts"]),
                locale::counted(checks, ["проверка", "проверки", "проверок"], ["check", "checks"]),
                locale::counted(file.questions.len(), ["вопрос", "вопроса", "вопросов"], ["question", "questions"]),
            ];
            let mut summary = text!("лабораторная {}: {}", "lab {}: {}", file.name, Text::join(&counts, ", "));
            if file.expects.is_some() && file.topology.dcs().is_some() && !has_key(&found.file, "expects") {
                summary = text!(
                    "{summary}; это задание курса без `expects`, поэтому параметры проверок не следуют за топологией",
                    "{summary}; a course's task without `expects`, so its checks do not follow its topology"
                );
            }
            let mut others = templates::check(&found.library, Some(&loaded));
            answers::read(&found.library, &file.questions, &mut others);
            (Some(summary), [loaded.warnings, others].concat())
        }
        Err(error) => (None, [error.diagnostics, templates::check(&found.library, None)].concat()),
    };
    own_checks(&found.library, &mut diagnostics);
    diagnostics.extend(in_lab_for_projects(source));
    arrange(&mut diagnostics, &main);
    Validation::new(source, Kind::Lab, summary.as_ref().map(Text::to_string), diagnostics)
}

/// The findings in the lab that `for_projects` names.
fn in_lab_for_projects(source: &str) -> Vec<Diagnostic> {
    match crate::for_projects(source) {
        Ok(other) if other == source => Vec::new(),
        Ok(other) => crate::load(&other).map_or_else(|error| error.diagnostics, |loaded| loaded.warnings),
        // The lab itself runs without that file.
        Err(error) => error.diagnostics.into_iter().map(|finding| Diagnostic { warning: true, ..finding }).collect(),
    }
}

impl Validation {
    fn new(source: &str, kind: Kind, summary: Option<String>, diagnostics: Vec<Diagnostic>) -> Self {
        let sound = diagnostics.iter().all(|finding| finding.warning);
        Self { source: source.to_owned(), kind, summary: summary.filter(|_| sound), diagnostics }
    }
}

fn has_key(file: &Arc<File>, key: &str) -> bool {
    yaml::parse(file).is_ok_and(|tree| tree.get(key).is_some())
}

/// Whether a file is a check, according to its keys.
fn is_check(file: &Arc<File>) -> bool {
    yaml::parse(file).is_ok_and(|tree| tree.get("check").is_some() && tree.get("lab").is_none())
}

fn check(source: &str, file: &Arc<File>) -> Validation {
    let mut findings = Vec::new();
    let name = Path::new(source).file_stem().map(|stem| stem.to_string_lossy().into_owned()).unwrap_or_default();
    let folder = Path::new(source).parent().filter(|folder| folder.ends_with("checks")).map(Path::to_owned);
    let folder = folder.or_else(|| Some(std::path::absolute(source).ok()?.parent()?.to_owned()));
    let lab = folder.as_deref().filter(|folder| folder.ends_with("checks")).and_then(Path::parent);
    let check = read_single_check(file, &name, &lab.map_or_else(Library::builtin, library::in_folder), &mut findings);
    arrange(&mut findings, &file.name);
    let summary = check.map(|source| {
        text!(
            "проверка {}: {}",
            "check {}: {}",
            source.check.name,
            locale::counted(source.check.steps.len(), ["шаг", "шага", "шагов"], ["step", "steps"])
        )
    });
    Validation::new(source, Kind::Check, summary.as_ref().map(Text::to_string), findings)
}

/// Validates a template. Its place in the lab's folder determines what it can read.
fn template(source: &str) -> Validation {
    let findings = match lab_of(Path::new(source)).or_else(|| lab_of(&std::path::absolute(source).ok()?)) {
        Some((folder, path)) => {
            let library = library::in_folder(&folder);
            // Without a valid lab, the template can be checked, too, but not the steps that it names.
            let found = library::find(&folder.display().to_string()).ok();
            let lab = found.and_then(|found| load_found(source, &found.file, found.library).ok());
            templates::check_one(&path, &library, lab.as_ref())
        }
        None => None,
    };
    let mut findings = findings.unwrap_or_else(|| {
        let folders = listed(templates::FOLDERS);
        let message = text!(
            "{source} не в той папке, из которой labrun читает шаблоны",
            "{source} is not in a folder from which labrun reads templates"
        );
        vec![Diagnostic::error(Code::MissingFile, message).advice(text!(
            "в папке лабораторной шаблоны хранятся здесь: {folders}",
            "in the lab's folder, these are {folders}"
        ))]
    });
    arrange(&mut findings, source);
    Validation::new(source, Kind::Template, Some(localized!("шаблон", "template")), findings)
}

/// The lab's folder and the path in it, for a file below `templates/`.
fn lab_of(file: &Path) -> Option<(PathBuf, String)> {
    let top = file.ancestors().skip(1).find(|folder| folder.file_name().is_some_and(|name| name == "templates"))?;
    let folder = top.parent()?;
    Some((folder.to_owned(), file.strip_prefix(folder).ok()?.to_str()?.to_owned()))
}

/// The checks in the lab's own folder.
fn own_checks(library: &Library, findings: &mut Vec<Diagnostic>) {
    let names = match library.own_names("checks", ".yaml") {
        Ok(names) => names,
        Err(finding) => return findings.push(finding),
    };
    for name in names {
        let path = format!("checks/{name}.yaml");
        match library.file(&path) {
            Ok(Some(file)) => {
                read_single_check(&file, &name, library, findings);
            }
            Ok(None) => {}
            Err(finding) => findings.push(finding),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// A lab whose cluster has three nodes without passwords, and a question.
    const LAB: &str = "lab: labrun/v1
name: mine
title: Mine
topology:
  defaults: {postgres: {patroni: {scope: mine, bootstrap: {}}}}
  nodes:
    zoo: {kind: zookeeper}
    a: {kind: postgres}
    b: {kind: postgres}
    c: {kind: postgres}
    proxy-1: {kind: haproxy}
parts:
  - {id: first, title: First, checks: [{use: cluster-ready}]}
questions:
  - {id: why, ask: Why?, answer: why}
";

    fn lab() -> tempfile::TempDir {
        let dir = tempfile::tempdir().expect("a folder");
        fs::create_dir_all(dir.path().join("templates/questions")).expect("a folder");
        fs::write(dir.path().join("lab.yaml"), LAB).expect("written");
        for lang in ["en", "ru"] {
            fs::write(dir.path().join(format!("templates/questions/why.{lang}.md.j2")), "{{ sql_port }}")
                .expect("written");
        }
        dir
    }

    #[test]
    fn a_setting_that_all_nodes_miss_is_reported_once() {
        let dir = lab();
        let without_logins = LAB.replace("scope: mine", "scope: mine, postgresql: {authentication: null}");
        fs::write(dir.path().join("lab.yaml"), without_logins).expect("written");
        let found = validate(&dir.path().display().to_string()).diagnostics;
        let missing = Vec::from_iter(found.iter().filter(|it| it.code == Code::MissingKey).map(|it| it.message.en()));
        assert!(
            matches!(missing[..], [one] if one.starts_with("the Patroni settings have no `postgresql.")),
            "{missing:?}"
        );
    }

    #[test]
    fn the_lab_for_projects_is_validated_too() {
        let dir = tempfile::tempdir().expect("a folder");
        let lab = crate::in_place::tests::lab(
            "- {id: a, title: A, steps: [{sql: {on: db, run: SELECT 1}, expect: [first == 1]}]}",
        );
        fs::write(dir.path().join("lab.yaml"), format!("{lab}for_projects: project.yaml\n")).expect("written");
        let places = || {
            Vec::from_iter(validate(&dir.path().display().to_string()).diagnostics.iter().filter_map(Diagnostic::place))
        };
        assert!(matches!(&places()[..], [place] if place.contains("lab.yaml:7")), "{:?}", places());
        fs::write(dir.path().join("project.yaml"), lab.replace("first ==", "frist ==")).expect("written");
        assert!(matches!(&places()[..], [place] if place.contains("project.yaml:6")), "{:?}", places());
        fs::write(dir.path().join("project.yaml"), lab).expect("written");
        assert_eq!(places(), [""; 0]);
    }

    #[test]
    fn the_help_names_neither_the_place_of_a_key_nor_a_key_that_is_there() {
        let help = |from: &str, to: &str| {
            let lab = crate::in_place::tests::lab(
                "- {id: a, title: A, steps: [{sql: {on: db, run: x}, expect: [first == 1]}]}",
            );
            crate::load_text("mine", &lab.replace(from, to)).unwrap_err().diagnostics.remove(0).help.unwrap()
        };
        assert_eq!(help("postgres}}", "postgres, volumes: {}}}"), "only nodes of kind `service` have `volumes`");
        let similar = help("expect:", "except: 3, expect:");
        assert!(similar.en().starts_with("possible keys: `id`") && !similar.en().contains("`expect`"), "{similar}");
        assert!(help("name: mine", "name: mine\nvolumes: {}").en().ends_with("under `topology.nodes.NAME`"));
    }

    #[test]
    fn a_duration_without_a_unit_is_explained() {
        for (step, help) in [
            ("{cluster: {}, during: 10, expect: [cluster.leader is none]}", "write `10s`, `10ms` or `10m`"),
            ("{cluster: {}, within: 1.5, expect: [cluster.leader is none]}", "`500ms`"),
            ("{chaos: {duration: 5, mix: {stop: 1}}}", "write `5s`, `5ms` or `5m`"),
        ] {
            let dir = tempfile::tempdir().expect("a folder");
            let file = dir.path().join("c.yaml");
            let text = format!(
                "check: labrun/v1\nname: c\ntitle: C\nproves: D\nsteps:\n  - {step}\n  - {{wait: {{until: {{a: cluster.leader is none}}}}}}\n"
            );
            fs::write(&file, text).expect("written");
            let found = validate(&file.display().to_string()).diagnostics;
            assert_eq!(found.len(), 1, "{found:?}");
            assert!(
                found[0].message.en().contains("has no unit")
                    && found[0].help.as_ref().is_some_and(|it| it.en().contains(help))
            );
        }
    }

    #[test]
    fn a_template_can_be_validated_alone() {
        let dir = lab();
        let file = dir.path().join("templates/questions/why.en.md.j2");
        let source = file.display().to_string();
        let found = validate(&source);
        assert!(found.is_sound() && found.kind == Kind::Template && found.diagnostics.is_empty(), "{found:?}");
        fs::write(&file, "{{ sql_prt }}").expect("written");
        let found = validate(&source).diagnostics;
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(
            found[0].help.as_ref().map(crate::Text::en).is_some_and(|help| help.contains("`sql_port`")),
            "{found:?}"
        );
        let stray = dir.path().join("why.md.j2");
        fs::write(&stray, "").expect("written");
        assert_eq!(validate(&stray.display().to_string()).diagnostics[0].code, Code::MissingFile);
    }
}
