//! Finds the templates for the report of a stored run: in its lab, whose author may have edited them, or in the run itself.

use std::path::{Path, PathBuf};

use super::{CliError, output};
use labrun_deploy::state;
use labrun_lab::library::{self, LAB_FILE};
use labrun_lab::{Loaded, localized, templates};
use labrun_record::Run;
use labrun_report::Templates;

/// How many folders above a run are searched. The first three are `OUTPUT/NAME/runs`.
const LEVELS: usize = 5;
/// How many entries of a folder are examined.
const MOST_ENTRIES: usize = 200;

/// `None` if the run has not stored them, and its lab is not found. The run gets the lab's current title page and short answers.
pub fn templates(run: &mut Run, folder: &Path, named: Option<&str>) -> Result<Option<Templates>, CliError> {
    let lab = match named {
        Some(source) => Some(labrun_lab::load(source)?),
        None => find(run, folder),
    };
    let mut stored = run.templates.as_ref().map(|own| own.files.clone());
    let Some(lab) = lab else {
        let is_included = run.drill.is_some() || library::builtin_labs().any(|name| name == run.lab.name);
        let stored = stored.or_else(|| (is_included && run.checks_from.is_none()).then(templates::Sources::new));
        return Ok(stored.map(|files| Templates::builtin().with_all(files)));
    };
    run.lab.title_page.clone_from(&lab.lab.file.title_page);
    for question in run.lab.questions.iter_mut().filter(|question| question.answer_text.is_some()) {
        let now = lab.lab.file.questions.iter().find(|now| now.id == question.id);
        question.answer_text = now.and_then(|now| now.answer_text.clone()).or(question.answer_text.take());
    }
    // The lab may no longer have a question of the run.
    let own = Templates::of(&lab.library)?;
    let mut answers = stored.take().unwrap_or_default();
    answers.retain(|name, _| name.starts_with("questions/") && own.get(name).is_none());
    Ok(Some(own.with_all(answers)))
}

fn find(run: &Run, folder: &Path) -> Option<Loaded> {
    // An instructor's lab has its own name.
    let is_its_lab = |lab: &Loaded| run.checks_from.is_some() || lab.lab.file.name == run.lab.name;
    if let Some(own) = &run.templates {
        if !Path::new(&own.lab).is_absolute() || !Path::new(&own.lab).exists() {
            return None;
        }
        let loaded = labrun_lab::load(&own.lab).inspect_err(|_| {
            let lab = &own.lab;
            let note = localized!(
                "примечание: в {lab} есть ошибки, поэтому взяты шаблоны, сохранённые в прогоне",
                "note: {lab} has errors, so the report uses the templates that the run has stored"
            );
            output::message!("{note}");
        });
        return loaded.ok().filter(is_its_lab);
    }
    let deployment = folder.ancestors().nth(2).and_then(|dir| state::look(dir).ok().flatten());
    let recorded = run.checks_from.clone().or(deployment.map(|(deployment, _)| deployment.lab_source));
    if let Some(lab) = recorded.and_then(|source| labrun_lab::load(&source).ok()).filter(is_its_lab) {
        return Some(lab);
    }
    let found = search(run, folder).filter(|_| run.checks_from.is_none())?;
    let source = &found.source;
    output::message!(
        "{}",
        localized!("примечание: шаблоны взяты из {source}", "note: the templates are those of {source}")
    );
    Some(found)
}

/// The same lab file near the run or the current folder, or else a lab with the same name in or below the current folder.
fn search(run: &Run, folder: &Path) -> Option<Loaded> {
    let here = lab_files(Path::new("."));
    let near_run = folder.ancestors().skip(1).take(LEVELS).flat_map(lab_files);
    // The run's own copy, and those of other runs, have no templates beside them.
    let is_copy =
        |file: &PathBuf| ["run.json", "deployment.json"].iter().any(|name| file.with_file_name(name).exists());
    let load = |file: PathBuf| {
        let source = file.to_str().filter(|_| !is_copy(&file))?;
        library::find(source).ok().filter(|found| found.file.text.contains(&run.lab.name))?;
        labrun_lab::load(source).ok().filter(|lab| lab.lab.file.name == run.lab.name)
    };
    let mut all = here.iter().cloned().chain(near_run).filter_map(load);
    all.find(|lab| lab.sha256 == run.lab_sha256).or_else(|| here.iter().cloned().find_map(load))
}

/// The lab files in a folder, in its subfolders, and in those of its `labs`.
fn lab_files(folder: &Path) -> Vec<PathBuf> {
    let entries = |dir: PathBuf| std::fs::read_dir(dir).into_iter().flatten().flatten().take(MOST_ENTRIES);
    let below = entries(folder.to_owned()).chain(entries(folder.join("labs"))).map(|entry| entry.path());
    let mut files =
        Vec::from_iter(below.chain([folder.to_owned()]).map(|dir| dir.join(LAB_FILE)).filter(|it| it.is_file()));
    files.sort();
    files
}
