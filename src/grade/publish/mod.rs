//! Makes the final marks from the stored results, and writes all tables and pages.

mod comment;
mod pages;
mod tables;
pub mod total;

use std::path::{Path, PathBuf};

use labrun_lab::model::Lang;
use labrun_lab::{Text, locale, text};
use labrun_report::put;

use crate::copies::same_answers;
use crate::corrections::{Form, PointsFile, final_mark};
use crate::mark::ONLY_FILES;
use crate::mark::cause::Cause;
use crate::results::Results;
use crate::sheet::{Assignment, Entered, Sheet};
use crate::{GradeError, review};
use tables::UPLOAD;

/// How the results are written.
pub struct Settings<'a> {
    /// The exported grade sheet, whose name the completed one gets.
    pub sheet: Option<&'a Path>,
    /// Whether to replace the instructor's own marks in it.
    pub replace: bool,
    /// The separator in the tables that labrun creates.
    pub separator: u8,
    /// The language of the pages.
    pub lang: Lang,
}

/// Writes everything that is made from labrun's own results, and returns the final ones. `parts` are further folders of results
/// with points of the instructor.
pub fn publish(
    to: &Path,
    mut results: Results,
    mut sheet: Option<Sheet>,
    settings: &Settings<'_>,
    parts: &[PathBuf],
) -> Result<Results, GradeError> {
    let assign = |sheet: &Sheet| {
        results.outcomes.iter().map(|outcome| sheet.assign(&outcome.student, &outcome.identity)).collect()
    };
    let assignments: Vec<Assignment> = sheet.as_ref().map(assign).unwrap_or_default();
    for (outcome, assignment) in results.outcomes.iter_mut().zip(&assignments) {
        outcome.team.clone_from(&assignment.team);
    }
    results.same_answers = same_answers::pairs(&results.outcomes);
    let outcome = |folder: &String| results.outcomes.iter().find(|outcome| outcome.folder == *folder);
    results.same_run.retain(|pair| {
        !outcome(&pair.students[0])
            .zip(outcome(&pair.students[1]))
            .is_some_and(|(one, other)| one.is_teammate_of(other))
    });
    let mut form = Form::default();
    match results.lab {
        Some(_) => form = apply_decisions(to, &mut results, settings.separator, parts)?,
        None => results.outcomes = results.outcomes.drain(..).map(|outcome| final_mark(outcome, &[], None)).collect(),
    }
    if let (Some(sheet), Some(path)) = (&mut sheet, settings.sheet) {
        results.notices.extend_from_slice(sheet.notices());
        let mut entered = Entered::read(to);
        fill(sheet, &assignments, &mut results, &mut entered, settings.replace);
        entered.write(to)?;
        put(&to.join(UPLOAD).join(path.file_name().unwrap_or("sheet.csv".as_ref())), &sheet.content())?;
    }
    tables::write(to, &results, settings.separator)?;
    pages::write(to, &results, &form, settings.lang)?;
    tables::write_feedback(to, &results)?;
    Ok(results)
}

/// Applies the instructor's points, which may have been entered during the runs, and asks for the missing ones.
/// Returns the rows of `points.csv` as a form.
fn apply_decisions(to: &Path, results: &mut Results, separator: u8, parts: &[PathBuf]) -> Result<Form, GradeError> {
    let known = results.outcomes.iter().map(|outcome| (outcome.folder.as_str(), outcome.student.as_str()));
    let students: Vec<(&str, &str)> =
        known.chain(results.missing().into_iter().map(|name| (name.as_str(), name.as_str()))).collect();
    let file = PointsFile::read(to, separator, &students)?;
    let mut entries = file.entries(&students)?;
    let mut notices: Vec<Text> = file.notice().into_iter().collect();
    for part in parts.iter().filter(|part| part.canonicalize().ok() != to.canonicalize().ok()) {
        // The instructor can give the same file to several parts.
        let of_part = PointsFile::read(part, separator, &students)?;
        notices.extend(of_part.notice());
        let mut own = of_part.entries(&students)?;
        own.retain(|entry| !entries.contains(entry));
        entries.extend(own);
    }
    results.notices.extend(notices);

    let decided = Vec::from_iter(results.outcomes.iter().map(|own| final_mark(own.clone(), &entries, results.maximum)));
    results.review = review::groups(&results.outcomes, &decided, results.maximum.unwrap_or_default());
    let is_unused = |item: &&String| {
        Cause::is_id(item) && results.review.iter().all(|group| group.id != **item && group.cause.wider_id() != **item)
    };
    results.unused_decisions = entries.iter().map(|entry| &entry.item).filter(is_unused).cloned().collect();

    let form = file.write(results, &entries)?;
    results.outcomes = decided;
    Ok(form)
}

/// Enters the marks. A row that two submissions claim gets neither. A mark that labrun has not `entered` itself stays, unless
/// it is to be replaced.
fn fill(sheet: &mut Sheet, assignments: &[Assignment], results: &mut Results, entered: &mut Entered, replace: bool) {
    let rows: Vec<usize> = assignments.iter().flat_map(|assignment| assignment.rows.clone()).collect();
    // Another part of the course may have the submissions of the other students.
    results.without = if results.missing().is_empty() { sheet.others(&rows) } else { Vec::new() };
    for (outcome, assignment) in results.outcomes.iter_mut().zip(assignments) {
        let mut conflicts: Vec<_> = assignment.conflict.iter().cloned().collect();
        // Without a run, nobody knows whether the cluster works.
        let points = outcome.points.filter(|_| outcome.basis.place != ONLY_FILES);
        for row in &assignment.rows {
            let name = sheet.name(*row);
            if rows.iter().filter(|other| *other == row).count() > 1 {
                conflicts.push(text!(
                    "у студента «{name}» есть и другая работа, поэтому оценка не записана в таблицу",
                    "`{name}` has another submission, too, so the mark was not entered in the grade sheet"
                ));
            } else if let Some(other) = entered.other_mark(sheet, *row, points).filter(|_| !replace) {
                outcome.attention.push(other.why_kept());
                results.kept_in_sheet.push(other);
            } else {
                results.replaced_in_sheet.extend(entered.other_mark(sheet, *row, points));
                if let Err(why) = entered.fill(sheet, *row, points, &comment::first_mistake(outcome, locale::lang())) {
                    outcome.attention.push(why);
                }
            }
            outcome.members.push(name);
        }
        for name in
            assignment.possible_rows.iter().map(|row| sheet.name(*row)).filter(|name| results.without.contains(name))
        {
            outcome.attention.push(text!("«{name}» стоит в списке рядом с этой командой, но не получает оценку; дайте каждому участнику строку с названием команды", "`{name}` is listed next to this team, but gets no mark; give each member a row with the team's name"));
        }
        if !conflicts.is_empty() {
            results.conflicts.push(outcome.folder.clone());
            outcome.attention.extend(conflicts);
        }
        if !assignment.absent.is_empty() {
            let names = assignment.absent.join(", ");
            results.not_in_sheet.push(outcome.folder.clone());
            outcome.attention.push(text!(
                "в таблице оценок не найдена строка для: {names}",
                "no row was found in the grade sheet for: {names}"
            ));
        }
    }
}
