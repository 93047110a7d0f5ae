//! Decides which stored results are still valid, after a change of the lab or of labrun.

use labrun_lab::text;
use labrun_lint::Expected;
use labrun_record::{Run, StepResult, Verdict};

use crate::answers::model_answers;
use crate::course::Course;
use crate::mark::{CheckMark, IN_CONTAINERS, Outcome};
use crate::store::Folder;

/// The version of the way in which projects are run and judged. Raise it when a correction can give points back.
pub const METHOD: u32 = 3;

/// A stored result that is still valid. If only the points or accepted answers changed, they are applied to the stored run.
/// `stored` are the folder's results, the newest first. `is_decided` says whether the instructor has settled a result without a mark.
pub fn reused(
    folder: &Folder,
    stored: Vec<Outcome>,
    outcome: &Outcome,
    course: &Course,
    is_decided: impl Fn(&Outcome) -> bool,
) -> Option<Outcome> {
    // Versions before 0.3.0 ran such a project with the paths as they are written.
    let has_resolved_paths = |it: &Outcome| it.mistakes.iter().any(|one| one.rule.as_deref() == Some("path-spelling"));
    let is_same_run = |known: &Outcome| {
        let (old, new) = (&known.basis, &outcome.basis);
        let is_settled = match known.points {
            Some(_) => !may_be_misjudged(known, course),
            None => old.rules == new.rules && ((known.is_rerun_useless && old == new) || is_decided(known)),
        };
        is_settled
            && has_resolved_paths(known) == has_resolved_paths(outcome)
            && (&old.files, &old.checks, &old.place) == (&new.files, &new.checks, &new.place)
    };
    let known = stored.into_iter().find(is_same_run)?;
    // A team can get another member, and the same files can be submitted again.
    let known = Outcome {
        student: outcome.student.clone(),
        identity: outcome.identity.clone(),
        upload: outcome.upload.clone(),
        submitted: outcome.submitted.clone(),
        project: outcome.project.clone(),
        ..known
    };
    if known.basis.rules == outcome.basis.rules {
        return Some(known);
    }
    let mut run = labrun_report::read_run(&folder.runs().join(known.run.as_ref()?)).ok()?;
    course.apply_rules(&mut run);
    let explained = known.checks.clone();
    let mut outcome = Outcome { basis: outcome.basis.clone(), ..known }.of_run(&run);
    for (check, explained) in outcome.checks.iter_mut().zip(explained) {
        *check = CheckMark { points: check.points, ..explained };
    }
    model_answers::add(&mut outcome, &run, course);
    Some(outcome)
}

/// Whether a result may have lost points through labrun, for a submission that is now ready to run.
fn may_be_misjudged(known: &Outcome, course: &Course) -> bool {
    // labrun did not find the files then, or rejected them.
    let has_never_run = known.run.is_none() && known.attempts.is_empty();
    let has_failed = known.checks.is_empty() || known.checks.iter().any(|check| check.verdict != Verdict::Pass);
    let has_patroni = Expected::of(&course.visible().lab.file.topology).has_patroni;
    let is_affected = known.basis.place == IN_CONTAINERS && (!has_patroni || known.run.is_none());
    has_never_run || (known.basis.method < METHOD && has_failed && is_affected)
}

/// The stored result, if the new one is lower only because an included lab now asks for more.
pub fn kept_from_earlier_lab(
    folder: &Folder,
    stored: Option<Outcome>,
    new: &Outcome,
    course: &Course,
) -> Option<Outcome> {
    let mut known = stored.filter(|it| it.basis.files == new.basis.files && it.basis.checks != new.basis.checks)?;
    let (from, to) = (known.points?.reached, new.points.or(new.provisional)?.reached);
    if to >= from || !course.is_included() {
        return None;
    }
    let read = |outcome: &Outcome| labrun_report::read_run(&folder.runs().join(outcome.run.as_ref()?)).ok();
    let (then, now) = (read(&known)?, read(new)?);
    if then.lab.name != now.lab.name || has_lost_a_step(&then, &now) {
        return None;
    }
    known.details.push(text!(
        "оценка поставлена по прежней версии лабораторной и сохранена; новая версия требует больше, и по ней баллов было бы {to}",
        "the mark is for an earlier version of the lab, and was kept; the new version asks for more, and would give {to}"
    ));
    Some(known)
}

/// Whether a step that has passed fails now, although it is the same. Early versions stored no definitions.
fn has_lost_a_step(then: &Run, now: &Run) -> bool {
    steps(now).filter(|(_, new)| new.verdict == Verdict::Fail).any(|(check, new)| {
        let same = steps(then).find(|(other, old)| *other == check && old.id == new.id);
        same.is_some_and(|(_, old)| {
            old.verdict == Verdict::Pass && (old.definition.is_none() || old.definition == new.definition)
        })
    })
}

fn steps(run: &Run) -> impl Iterator<Item = (&str, &StepResult)> {
    let checks = run.parts.iter().flat_map(|part| &part.checks);
    checks.flat_map(|check| check.steps.iter().map(|step| (check.id.as_str(), step)))
}
