//! Turns a lab's file into a valid [`Loaded`] lab, or returns all mistakes.

pub(crate) mod extend;
mod for_projects;
mod migration;
mod naming;
mod outline;
mod shape;
mod short;
mod standby_clusters;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use indexmap::IndexMap;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

pub use self::extend::included_check;
pub use self::for_projects::for_projects;
pub use self::naming::with_topology;
pub use self::outline::{Outline, load_outline, read_sections};
use crate::diagnostic::{Code, Diagnostic, File, LabError};
use crate::library::{self, Library};
use crate::meaning::{self, Captured, CheckSource, Checks};
use crate::model::{self, LabFile, Topology};
use crate::topology::senders;
use crate::types::{Surroundings, Type};
use crate::valid::{Check, ChecksFrom, Lab, Loaded, Part, resolve};
use crate::yaml::{self, Node, lookalikes};
use crate::{Text, answers, in_place, schema, templates};

/// Loads a lab from a file or from a folder that contains a `lab.yaml`, or an included lab by name. A mistake in its
/// templates is only a warning, because it affects no check.
pub fn load(source: &str) -> Result<Loaded, LabError> {
    load_whole(source, Subject::Own)
}

/// Loads a changed copy of a lab. Its checks expect what the original describes.
pub fn load_changed(source: &str, original: &LabFile) -> Result<Loaded, LabError> {
    load_whole(source, Subject::ChangeOf(original))
}

/// The same lab on the topology that another lab has deployed.
pub fn on_topology(mut loaded: Loaded, deployed: &Topology) -> Loaded {
    match load_whole(&loaded.source, Subject::Deployed(deployed)) {
        Ok(adapted) => adapted,
        // Some of its checks do not fit these nodes. The others can still run.
        Err(_) => {
            loaded.lab.file.topology.clone_from(deployed);
            loaded
        }
    }
}

/// What the checks of a lab are used on.
#[derive(Clone, Copy)]
enum Subject<'a> {
    /// Its own topology.
    Own,
    /// Its own topology, which is a changed one of this lab.
    ChangeOf(&'a LabFile),
    /// Somebody else's.
    Foreign(&'a Topology),
    /// That of another lab, which the checks follow. A lab with synchronous replication still requires it.
    Deployed(&'a Topology),
}

fn load_whole(source: &str, subject: Subject<'_>) -> Result<Loaded, LabError> {
    let found = library::find(source).map_err(|finding| LabError::one(source, finding))?;
    let mut loaded = load_for(source, &found.file, found.library, subject)?;
    let mut others = templates::check(&loaded.library, Some(&loaded));
    loaded.answers = answers::read(&loaded.library, &loaded.lab.file.questions, &mut others);
    loaded.warnings.extend(others.into_iter().map(as_warning));
    Ok(loaded)
}

/// Loads a lab from a text. Besides its own text it uses only built-in files.
pub fn load_text(name: &str, text: &str) -> Result<Loaded, LabError> {
    let file = Arc::new(File::new(library::LAB_FILE, text));
    load_found(name, &file, Library::builtin())
}

/// Loads a lab from a text, with the other files of `library`.
pub fn load_text_in(library: Library, text: &str) -> Result<Loaded, LabError> {
    load_found(library::LAB_FILE, &Arc::new(File::new(library::LAB_FILE, text)), library)
}

/// Replaces the parts, checks, questions and values of a student's lab by those of the instructor's lab `source`. The
/// topology and the answers remain the student's.
pub fn with_checks_of(student: Loaded, source: &str) -> Result<Loaded, LabError> {
    let found = library::find(source).map_err(|finding| LabError::one(source, finding))?;
    let instructor = load_for(source, &found.file, found.library, Subject::Foreign(&student.lab.file.topology))?;
    let known = HashSet::<String>::from_iter(written_uses(&student));
    let hidden = Vec::from_iter(written_uses(&instructor).map(|used| !known.contains(&used)));
    let mut lab = instructor.lab;
    lab.file.name.clone_from(&student.lab.file.name);
    for (check, is_hidden) in lab.parts.iter_mut().flat_map(|part| &mut part.checks).zip(hidden) {
        check.hidden = is_hidden;
    }
    // The student's project can have other names for its files.
    for part in &mut lab.file.parts {
        if let Some(own) = student.lab.file.parts.iter().find(|own| own.id == part.id && !own.files.is_empty()) {
            part.files.clone_from(&own.files);
        }
    }
    let mut others = templates::check(&instructor.library, None);
    let answers = answers::read(&student.library, &lab.file.questions, &mut others);
    let warnings = student.warnings.into_iter().chain(instructor.warnings).chain(others.into_iter().map(as_warning));
    Ok(Loaded {
        lab,
        checks: instructor.checks,
        captures: instructor.captures,
        answers,
        checks_from: Some(ChecksFrom { source: source.to_owned(), library: instructor.library }),
        warnings: warnings.collect(),
        ..student
    })
}

/// Each use of a check as it is written, without its name and its points.
fn written_uses(loaded: &Loaded) -> impl Iterator<Item = String> {
    loaded.lab.file.parts.iter().flat_map(|part| &part.checks).map(|used| {
        let check = loaded.checks.get(&used.uses);
        json!(check.map(|check| (&**check, Vec::from_iter(used.written_params(check))))).to_string()
    })
}

fn as_warning(finding: Diagnostic) -> Diagnostic {
    Diagnostic { warning: true, ..finding }
}

/// Loads a lab from the text of its file.
pub(crate) fn load_found(source: &str, file: &Arc<File>, library: Library) -> Result<Loaded, LabError> {
    load_for(source, file, library, Subject::Own)
}

fn load_for(source: &str, file: &Arc<File>, library: Library, subject: Subject<'_>) -> Result<Loaded, LabError> {
    let attempt = |changed: Option<&Arc<File>>| {
        let mut findings = Vec::new();
        let loaded = build(file, library.clone(), subject, changed, &mut findings);
        findings.iter_mut().for_each(Diagnostic::locate);
        (loaded, findings)
    };
    let (loaded, mut findings) = attempt(None);
    lookalikes::explain(&mut findings, |changed| attempt(Some(changed)).1);
    arrange(&mut findings, &file.name);
    match loaded {
        Some(loaded) if findings.iter().all(|finding| finding.warning) => Ok(Loaded { warnings: findings, ..loaded }),
        _ => Err(LabError { lab: source.to_owned(), diagnostics: findings }),
    }
}

/// Sorts findings: errors before warnings, the main file before others, then by location. Duplicates are removed.
pub(crate) fn arrange(findings: &mut Vec<Diagnostic>, main: &str) {
    findings.sort_by_cached_key(|finding| {
        let name = finding.file.as_ref().map(|file| file.name.clone());
        let place = finding.labels.first().map(|(span, _)| span.start);
        (finding.warning, name.as_deref() != Some(main), name, place, finding.code)
    });
    findings.dedup_by_key(|finding| (finding.code, finding.place(), finding.message.clone()));
}

/// The file, or `changed` if that is another version of it.
fn version<'f>(file: &'f Arc<File>, changed: Option<&'f Arc<File>>) -> &'f Arc<File> {
    changed.filter(|changed| changed.name == file.name).unwrap_or(file)
}

fn build(
    file: &Arc<File>,
    library: Library,
    subject: Subject<'_>,
    changed: Option<&Arc<File>>,
    findings: &mut Vec<Diagnostic>,
) -> Option<Loaded> {
    let file = version(file, changed);
    let mut tree = yaml::parse(file).map_err(|finding| findings.push(finding)).ok()?;
    type_patroni_settings(&mut tree, &file.text);
    let mut lab = read::<LabFile>(file, &tree, schema::lab(), findings)?;
    complete(&mut lab, &tree);
    let described = match subject {
        Subject::ChangeOf(original) => original.clone(),
        Subject::Own | Subject::Foreign(_) => lab.clone(),
        Subject::Deployed(topology) => {
            let deployed = LabFile { topology: topology.clone(), ..lab.clone() };
            let is_synchronous = |lab: &LabFile| crate::declared::Declared::of(lab).sync_standbys > 0;
            if is_synchronous(&lab) && !is_synchronous(&deployed) { lab.clone() } else { deployed }
        }
    };
    if let Subject::Foreign(topology) | Subject::Deployed(topology) = subject {
        lab.topology.clone_from(topology);
    }
    let own: Vec<_> = lab.parts.iter_mut().map(in_place::extract).collect();
    naming::in_lab(&mut lab);
    let mut checks = Checks::new();
    let (vars, mut captured) = (Type::names(lab.vars.keys()), Captured::default());
    for ((part, mut own), written) in lab.parts.iter().zip(own).zip(tree.get("parts")?.items()) {
        for used in &part.checks {
            if !checks.contains_key(&used.uses) {
                let around = Surroundings { vars: vars.clone(), checks: captured.is() };
                if let Some(check) = own.take() {
                    let source = validated(check, (file, written.clone()), None, &around, findings);
                    checks.insert(used.uses.clone(), Some(source));
                } else {
                    find_check(&used.uses, &around, &library, changed, &mut checks, findings);
                }
            }
            let found = checks.get(&used.uses).and_then(Option::as_ref);
            captured.add(used.id.as_ref().unwrap_or(&used.uses), found.map(|found| &found.captures));
        }
    }
    let dcs = lab.topology.dcs();
    let named = |found: &CheckSource| {
        let mut check = model::CheckFile::clone(&found.check);
        naming::in_check(&mut check, dcs);
        Arc::new(check)
    };
    let sources = checks;
    let checks = IndexMap::from_iter(sources.iter().filter_map(|(name, it)| Some((name.clone(), named(it.as_ref()?)))));
    if meaning::has_too_many_nodes(&lab.topology, (file, &tree), findings) {
        return None;
    }
    let resolved = resolve::all(&lab, &described, matches!(subject, Subject::Foreign(_)), &checks);
    // Another lab's topology was validated with that lab.
    let has_own_topology = !matches!(subject, Subject::Foreign(_) | Subject::Deployed(_));
    let around = Surroundings { vars, checks: captured.is() };
    meaning::lab(&lab, (file, &tree), &library, (&sources, &resolved, &around), has_own_topology, findings);
    if findings.iter().any(|finding| !finding.warning) {
        return None;
    }
    assembled(lab, file, library, checks, resolved, around.checks)
}

/// Adds what the lab leaves out. `tree` is its file.
fn complete(lab: &mut LabFile, tree: &Node) {
    migration::migrate(lab);
    if lab.topology.nodes.len() <= meaning::MAX_NODES {
        short::complete_topology(lab, tree);
        standby_clusters::wait_for_sources(&mut lab.topology);
        crate::design::sites::from_zones(&mut lab.topology);
        senders::raise_defaults(&mut lab.topology);
    }
}

/// The lab with its checks, if each use of one is resolved.
fn assembled(
    mut lab: LabFile,
    file: &File,
    library: Library,
    checks: IndexMap<String, Arc<model::CheckFile>>,
    resolved: Vec<Vec<resolve::Resolved>>,
    captures: Type,
) -> Option<Loaded> {
    let of_part = |uses: Vec<resolve::Resolved>| uses.into_iter().map(|used| Some(used.ok()?.check)).collect();
    let resolved: Vec<Vec<Check>> = resolved.into_iter().map(of_part).collect::<Option<_>>()?;
    short::complete_parts(&mut lab, &resolved, &library);
    let sha256 = Sha256::digest(&file.text).iter().map(|byte| format!("{byte:02x}")).collect();
    let places = lab.parts.iter().enumerate().map(|(place, part)| (part.id.as_str(), place)).collect();
    let parts = lab.parts.iter().zip(resolved).map(|(part, checks)| mean(part, &places, checks));
    let parts = parts.collect::<Option<_>>()?;
    let (source, source_text) = (file.name.clone(), file.text.clone());
    let lab = Lab { file: lab, parts };
    let (answers, checks_from, warnings) = Default::default();
    Some(Loaded { lab, source, source_text, sha256, checks, captures, library, answers, checks_from, warnings })
}

/// Gives the settings under each `patroni` of a lab's topology the values that they would have in Patroni's own file.
fn type_patroni_settings(lab: &mut Node, text: &str) {
    let Some(topology) = lab.get_mut("topology") else { return };
    let scalars = std::cell::LazyCell::new(|| yaml::PlainScalars::of(text));
    for section in ["defaults", "nodes"] {
        let Some(all) = topology.get_mut(section) else { continue };
        for name in Vec::from_iter(all.entries().iter().map(|entry| entry.key.clone())) {
            if let Some(settings) = all.get_mut(&name).and_then(|node| node.get_mut("patroni")) {
                scalars.set_types(settings);
            }
        }
    }
}

/// Reads the check with this name, if there is one.
fn find_check(
    name: &str,
    around: &Surroundings,
    library: &Library,
    changed: Option<&Arc<File>>,
    checks: &mut Checks,
    findings: &mut Vec<Diagnostic>,
) {
    match library.file(&format!("checks/{name}.yaml")) {
        Ok(Some(file)) => {
            let check = read_check(version(&file, changed), name, library, around, findings);
            checks.insert(name.to_owned(), check);
        }
        // A missing check is reported where it is used.
        Ok(None) => {}
        Err(finding) => {
            findings.push(finding);
            checks.insert(name.to_owned(), None);
        }
    }
}

/// Reads a check without its lab.
pub(crate) fn read_single_check(
    file: &Arc<File>,
    name: &str,
    library: &Library,
    findings: &mut Vec<Diagnostic>,
) -> Option<CheckSource> {
    let read = |file: &Arc<File>| {
        let mut found = Vec::new();
        let check = read_check(file, name, library, &Surroundings::UNKNOWN, &mut found);
        found.iter_mut().for_each(Diagnostic::locate);
        (check, found)
    };
    let (check, mut found) = read(file);
    lookalikes::explain(&mut found, |changed| read(version(file, Some(changed))).1);
    findings.extend(found);
    check
}

/// Reads a check from its file; `None` if it is not valid.
fn read_check(
    file: &Arc<File>,
    name: &str,
    library: &Library,
    around: &Surroundings,
    findings: &mut Vec<Diagnostic>,
) -> Option<CheckSource> {
    let sources = extend::sources(file, name, library).map_err(|finding| findings.push(finding)).ok()?;
    let (file, tree) = extend::merged(sources, findings)?;
    let check = read::<model::CheckFile>(&file, &tree, schema::check(), findings)?;
    Some(validated(check, (&file, tree), Some(name), around, findings))
}

/// Validates the meaning of a check. `name` is that of its file; the steps of a part have none.
fn validated(
    check: model::CheckFile,
    (file, tree): (&Arc<File>, Node),
    name: Option<&str>,
    around: &Surroundings,
    findings: &mut Vec<Diagnostic>,
) -> CheckSource {
    // The lab determines the DCS later. Any name is right for the templates.
    let mut named = check.clone();
    naming::in_check(&mut named, None);
    let captures = meaning::check(&named, (file, &tree), name, around, findings);
    let source = CheckSource { check: Arc::new(check), file: Arc::clone(file), tree: Arc::new(tree), captures };
    meaning::own_figures(&source, findings);
    source
}

/// Turns the tree of a file into a typed value. The rest is checked even if the shape has mistakes.
fn read<T: DeserializeOwned>(
    file: &Arc<File>,
    tree: &Node,
    schema: &Value,
    findings: &mut Vec<Diagnostic>,
) -> Option<T> {
    let before = findings.len();
    let kept = shape::check(file, tree, schema, findings);
    match serde_json::from_value(kept) {
        Ok(typed) => Some(typed),
        // Mistakes in the shape were already reported, unless the type is stricter than the schema.
        Err(_) if findings.len() > before => None,
        Err(error) => {
            findings.push(Diagnostic::error(Code::WrongType, Text::of(&error)).at(file, 0..0, ""));
            None
        }
    }
}

/// Resolves the needs of a part to indexes. `places` contains the indexes by name.
fn mean(part: &model::Part, places: &HashMap<&str, usize>, checks: Vec<Check>) -> Option<Part> {
    let needs = part.needs.iter().map(|id| places.get(id.as_str()).copied()).collect::<Option<_>>()?;
    Some(Part { id: part.id.clone(), title: part.title.clone(), needs, checks })
}

#[cfg(test)]
mod tests;
