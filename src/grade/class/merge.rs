//! Combines the results of several machines.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use labrun_operation::file_error::{FileAct, FileError};

use super::Options;
use crate::GradeError;
use crate::copies::same_run;
use crate::publish::publish;
use crate::results::{NotGraded, Results};
use crate::store::Folder;

/// Copies the results in `parts` to the folder `options.to`, and writes its tables and pages. [`Results::missing`] has the
/// students without a result.
pub fn merge(parts: &[PathBuf], options: &Options) -> Result<Results, GradeError> {
    let mut of_parts = Vec::new();
    for part in parts {
        of_parts.push(Results::read(part)?.ok_or_else(|| GradeError::NoResults(part.clone()))?);
    }
    let outcomes = of_parts.iter().flat_map(|results| &results.outcomes);
    let students: Vec<&str> = outcomes.map(|outcome| outcome.student.as_str()).collect();
    let sheet = options.read_sheet(&students)?;

    let mut merged: Option<Results> = None;
    for (part, mut read) in parts.iter().zip(of_parts) {
        let no_results = || GradeError::NoResults(part.clone());
        // The instructor's points and the grade sheet are applied anew.
        (read.not_in_sheet, read.without, read.conflicts) = Default::default();
        read.kept_in_sheet.clear();
        read.replaced_in_sheet.clear();
        for outcome in &mut read.outcomes {
            *outcome = Folder::of(part, &outcome.folder).result()?.ok_or_else(no_results)?;
            let target = options.to.join(&outcome.folder);
            if std::path::absolute(part).ok() != std::path::absolute(&options.to).ok() {
                copy(&part.join(&outcome.folder), &target)?;
            }
        }
        match &mut merged {
            None => merged = Some(read),
            // The parts of one course list the same students.
            Some(all) if all.all != read.all => return Err(GradeError::NoResults(part.clone())),
            Some(all) => {
                all.outcomes.retain(|known| read.outcomes.iter().all(|other| other.folder != known.folder));
                all.outcomes.extend(read.outcomes);
                all.not_graded.extend(read.not_graded);
            }
        }
    }
    let mut results = merged.ok_or_else(|| GradeError::None(options.to.clone()))?;
    results.not_graded = not_graded_in_any_part(&results);
    let place = |folder: &String| results.all.iter().position(|name| name == folder);
    let places: BTreeMap<String, Option<usize>> =
        results.outcomes.iter().map(|outcome| (outcome.folder.clone(), place(&outcome.folder))).collect();
    results.outcomes.sort_by_key(|outcome| places[&outcome.folder]);
    let evidence = |name: &String| (name.clone(), same_run::evidence(&Folder::of(&options.to, name).files()));
    results.same_run = same_run::pairs(&places.keys().map(evidence).collect());
    publish(&options.to, results, sheet, &options.for_publishing(), parts)
}

/// The students without a result. Of those in a part that is missing, only the folders are known.
fn not_graded_in_any_part(merged: &Results) -> Vec<NotGraded> {
    let mut not_graded = Vec::new();
    for folder in merged.missing() {
        let known = merged.not_graded.iter().find(|known| known.folder == *folder);
        let student = known.map_or(folder, |known| &known.student);
        not_graded.push(NotGraded { student: student.clone(), folder: folder.clone() });
    }
    not_graded
}

/// Copies a folder, with its links. An existing one is replaced.
fn copy(from: &Path, to: &Path) -> Result<(), GradeError> {
    fn failed(path: &Path) -> impl FnOnce(std::io::Error) -> GradeError {
        FileError::of(FileAct::Write, path)
    }
    let _ = fs::remove_dir_all(to);
    fs::create_dir_all(to).map_err(failed(to))?;
    for entry in fs::read_dir(from).map_err(failed(from))? {
        let entry = entry.map_err(failed(from))?;
        let (path, target) = (entry.path(), to.join(entry.file_name()));
        if path.is_symlink() {
            let link = fs::read_link(&path).map_err(failed(&path))?;
            std::os::unix::fs::symlink(link, &target).map_err(failed(&target))?;
        } else if path.is_dir() {
            copy(&path, &target)?;
        } else {
            fs::copy(&path, &target).map_err(failed(&target))?;
        }
    }
    Ok(())
}
