//! Unpacks one submission and checks its files.

use std::path::PathBuf;

use labrun_lab::model::{Lang, Text};
use labrun_lab::{localized, text};
use labrun_lint::Expected;

use crate::course::{Course, Work};
use crate::examine::{Examined, examine};
use crate::handed_lab;
use crate::intake::assemble::Supplied;
use crate::intake::guessed::{Guessed, doubt_about_names};
use crate::intake::project::Chosen;
use crate::intake::unpack::Names;
use crate::intake::{Delivery, Unpacked, env_template, project};
use crate::mark::{Basis, IN_CONTAINERS, Outcome, Points, Status};
use crate::store::Folder;

/// A submission whose files were checked.
pub enum Prepared {
    /// The result is final.
    Done(Box<Outcome>),
    /// Its cluster must run.
    Ready(Box<Outcome>, Chosen),
}

/// Unpacks a submission and checks its files. `basis` has no digest of the files yet.
pub fn prepare(
    delivery: &Delivery,
    folder: &Folder,
    name: &str,
    basis: Basis,
    course: Option<&Course>,
    expected: &Expected,
) -> Prepared {
    let done = |outcome: Outcome| Prepared::Done(Box::new(outcome));
    let unpacked =
        folder.clear_files().map_err(Text::of).and_then(|()| delivery.unpack(&folder.files()).map_err(Text::of));
    let basis = Basis { files: folder.digest(), ..basis };
    let mut outcome = Outcome::new(name, delivery, basis);
    let Unpacked { folders, names } = match unpacked {
        Ok(unpacked) => unpacked,
        Err(why) => return done(outcome.open(why)),
    };
    if let Some((course, supplied)) = course.and_then(|course| Some((course, course.supplied()?))) {
        return with_files_of_lab(outcome, &folders, folder, (course, &supplied), expected);
    }
    let lab = course.filter(|course| course.work == Work::Lab);
    let chosen = match lab {
        Some(course) => project::choose_lab(&folders, course.name()),
        None => project::choose(&folders, expected),
    };
    let Some(mut chosen) = chosen else { return done(outcome.open(Text::each(|_| nothing(lab)))) };
    if lab.is_none()
        && let Some(why) = project::other_lab(&chosen.dir, expected)
    {
        return done(outcome.open(why));
    }
    outcome.project = chosen.dir.strip_prefix(folder.files()).ok().map(|dir| dir.display().to_string());
    let shown = outcome.project.clone().filter(|path| !path.is_empty()).unwrap_or_else(|| name.to_owned());
    if let Some(why) = course.is_none().then(|| project::other_lab_by_files(&chosen.dir, &shown, expected)).flatten() {
        return done(outcome.open(why));
    }
    outcome.notes.extend(about(&chosen, folder));
    if chosen.is_unclear {
        outcome.attention.push(text!(
            "в работе несколько проектов, и непонятно, какой из них последний",
            "the submission contains several projects, and it is not clear which one is the latest"
        ));
    }

    let doubt = if names == Names::Guessed { doubt_about_names(&chosen.root) } else { None };
    chosen.doubts_if_failed.extend(doubt.clone());
    let mut prepared = match lab {
        Some(course) => lab_of_student(outcome, chosen, course),
        None => examined(outcome, chosen, course, expected),
    };
    if let Prepared::Done(outcome) = &mut prepared
        && outcome.errors().next().is_some()
    {
        outcome.attention.extend(doubt);
    }
    prepared
}

/// Completes the student's files with those of the lab.
fn with_files_of_lab(
    mut outcome: Outcome,
    parts: &[(PathBuf, u64)],
    folder: &Folder,
    (course, supplied): (&Course, &Supplied),
    expected: &Expected,
) -> Prepared {
    let (found, dir) = (supplied.find(parts), folder.assembled());
    outcome.project = found.dir.strip_prefix(folder.files()).ok().map(|dir| dir.display().to_string());
    outcome.notes.extend_from_slice(&found.notes);
    let mut doubts = found.doubts.clone();
    doubts.extend(course.sql_files().iter().filter_map(|path| found.unreadable(path)));
    if !doubts.is_empty() {
        return Prepared::Done(Box::new(doubts.into_iter().rfold(outcome, Outcome::open)));
    }
    let missing = found.missing.iter().map(|path| text!("в работе нет {path}", "the submission lacks {path}"));
    outcome.notes.extend(missing);
    if found.files.is_empty() {
        outcome.notes.push(text!("не найден ни один из нужных файлов", "none of the wanted files was found"));
        return Prepared::Done(Box::new(outcome.graded(course.nothing())));
    }

    let mut doubts_if_failed = Vec::new();
    for path in course.sql_files() {
        for guessed in found.sources(&path).into_iter().filter_map(Guessed::of) {
            outcome.notes.push(guessed.notice);
            doubts_if_failed.extend(guessed.doubt);
        }
    }

    // The servers of a class are started from the lab's files alone, which can include a large dump.
    let has_class_servers = course.query_lab().is_some() && outcome.basis.place == IN_CONTAINERS;
    let copied =
        if has_class_servers { supplied.copy_files_of_student(&found, &dir) } else { supplied.assemble(&found, &dir) };
    if let Err(why) = copied.map_err(Text::of).and_then(|()| found.write_joined(&dir).map_err(Text::of)) {
        return Prepared::Done(Box::new(outcome.open(why)));
    }
    let chosen = Chosen { root: dir.clone(), dir, older: Vec::new(), is_unclear: false, doubts_if_failed };
    if has_class_servers {
        return Prepared::Ready(Box::new(outcome), chosen);
    }

    let mut prepared = examined(outcome, chosen, Some(course), expected);
    let (Prepared::Done(outcome) | Prepared::Ready(outcome, _)) = &mut prepared;
    // Students cannot follow advice about the lab's files.
    outcome.mistakes.retain(|it| !it.is_warning || it.file.as_ref().is_some_and(|file| supplied.is_handed_in(file)));
    prepared
}

/// Checks the files of a project.
fn examined(mut outcome: Outcome, chosen: Chosen, course: Option<&Course>, expected: &Expected) -> Prepared {
    let done = |outcome: Outcome| Prepared::Done(Box::new(outcome));
    if course.is_some() {
        match env_template::complete(&chosen.dir, &chosen.root) {
            Ok(notes) => outcome.notes.extend(notes),
            Err(error) => return done(outcome.open(Text::of(error))),
        }
    }

    let Examined { mistakes, access, has_invalid_key, skipped } = match examine(&chosen.dir, &chosen.root, expected) {
        Ok(examined) => examined,
        Err(mut mistake) => {
            let own = chosen.dir.display().to_string();
            mistake.message = Text::each(|lang| {
                let name = if lang == Lang::Ru { "работе" } else { "the submission" };
                mistake.message.get(lang).replace(&own, name)
            });
            let why = mistake.message.clone();
            outcome.mistakes.push(*mistake);
            return done(outcome.open(why));
        }
    };
    outcome.mistakes = mistakes;
    if !access.is_empty() {
        outcome.mistakes = access;
        outcome.status = Status::Rejected;
        return done(outcome);
    }
    match course {
        Some(course) if has_invalid_key => done(outcome.graded(course.nothing())),
        Some(_) => match labrun_compose::read_files(&chosen.dir).map(|read| read.write_resolved(&chosen.dir)) {
            Ok(Err(error)) => done(outcome.open(Text::of(error))),
            _ => Prepared::Ready(Box::new(outcome), chosen),
        },
        None => {
            // No run makes up for what the files did not show.
            outcome.notes.extend(skipped);
            let reached = u32::from(outcome.errors().next().is_none());
            done(outcome.graded(Points::new(reached, 1)))
        }
    }
}

/// What a submission does not contain.
fn nothing(lab: Option<&Course>) -> String {
    match lab.map(Course::name) {
        Some(name) => {
            localized!("в работе нет лабораторной `{name}`", "the submission does not contain the lab `{name}`")
        }
        None => localized!("в работе нет проекта compose", "the submission contains no compose project"),
    }
}

/// Checks a lab that a student handed in. Only one that was changed and is valid has to run.
fn lab_of_student(mut outcome: Outcome, chosen: Chosen, course: &Course) -> Prepared {
    outcome.basis.files = handed_lab::digest_of(&chosen.dir, course);
    if handed_lab::is_untouched(&chosen.dir, course) {
        outcome.notes.push(text!(
            "лабораторная не изменена, и ответов нет",
            "the lab was not changed, and there are no answers"
        ));
        return Prepared::Done(Box::new(outcome.graded(course.nothing())));
    }
    outcome.mistakes = handed_lab::examine(&chosen.dir, course);
    match outcome.mistakes.is_empty() {
        true => Prepared::Ready(Box::new(outcome), chosen),
        false => Prepared::Done(Box::new(outcome.graded(course.nothing()))),
    }
}

/// Which project counts.
fn about(chosen: &Chosen, folder: &Folder) -> Option<Text> {
    let shown = |path: &std::path::Path| path.strip_prefix(folder.files()).unwrap_or(path).display().to_string();
    let older: Vec<String> = chosen.older.iter().map(|path| shown(path)).collect();
    if older.is_empty() {
        return None;
    }
    let (counts, older) = (shown(&chosen.dir), older.join(", "));
    Some(text!(
        "в работе несколько проектов; проверен последний, `{counts}`, а не {older}",
        "the submission contains several projects; the latest one was graded, `{counts}`, not {older}"
    ))
}
