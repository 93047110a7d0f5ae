//! `labrun init --course` creates a course from the included labs: two folders, each of which can become a repository.
//!
//! ```text
//! DIR/students/
//!   README.md, labs/NN-NAME/{README.md, lab.yaml, answers.yaml}    the lab with a mistake, without solutions
//!   ci/, .github/, .gitlab-ci.yml                                   a job that runs the labs that a student changed
//! DIR/instructor/
//!   README.md, labs/NN-NAME/{README.md, lab.yaml, answers.yaml}    the correct lab with hidden checks and accepted answers
//!   labs/NN-NAME/given.yaml                                         the lab file that students got
//! ```
//!
//! Each lab of the catalogue, except the [`EXCLUDED_LABS`], becomes an `Exercise`, whose mistake is one of its mutants.

pub mod ci;
mod ci_labs;
mod exercise;
mod files;
mod included;
mod mistake;
mod pages;
mod source;

use std::path::{Path, PathBuf};

use exercise::Exercise;
use files::file;
pub use files::{INSTRUCTOR, STUDENTS};
use included::unusable;
use labrun_lab::catalogue::catalogue;
use labrun_lab::model::Lang;
use labrun_lab::{Diagnostic, LabError, NewFile, Outline, into_new_folder, load_outline, schema};
pub use source::Source;

/// The included labs that are not part of a course. Their topic is in the files of their services, such as a playbook. These
/// files can run any command, so `labrun grade` could not run a student's corrected ones.
pub const EXCLUDED_LABS: [&str; 5] = ["ansible-web", "application", "monitoring", "nginx-tls", "redis-sentinel"];

/// Creates a course in `dir`, which must be empty or not exist yet. Returns the written files. Students and their CI jobs
/// get labrun from `source`.
pub fn create(dir: &Path, lang: Lang, source: Option<&Source>) -> Result<Vec<PathBuf>, Diagnostic> {
    let mut files = files(&exercises(lang, load_outline)?, lang)?;
    if let Some(source) = source {
        files.iter_mut().for_each(|file| file.text = source.written_into(&file.text));
    }
    into_new_folder(dir, files)
}

fn files(exercises: &[Exercise], lang: Lang) -> Result<Vec<NewFile>, Diagnostic> {
    let mut all = files::of_students(exercises, lang)?;
    all.extend(files::of_instructor(exercises, lang)?);
    for folder in [STUDENTS, INSTRUCTOR] {
        all.extend(schema::files().map(|(name, text)| file(folder, &format!("schema/{name}"), text)));
    }
    Ok(all)
}

/// The labs of the catalogue, in its order. `load` reads one of them.
fn exercises(lang: Lang, load: fn(&str) -> Result<Outline, LabError>) -> Result<Vec<Exercise>, Diagnostic> {
    let mut exercises = Vec::<Exercise>::new();
    for entry in catalogue(lang).map_err(unusable)? {
        if EXCLUDED_LABS.contains(&entry.name.as_str()) {
            continue;
        }
        let outline = load(&entry.name).map_err(unusable)?;
        let exercise = Exercise::of(entry, outline, exercises.len() + 1)?;
        exercises.extend(exercise);
    }
    Ok(exercises)
}

#[cfg(test)]
mod tests;
