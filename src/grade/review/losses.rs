//! Divides what one submission has lost among the causes.

use labrun_lab::answers::Grade;
use labrun_lab::{Text, text};
use labrun_record::Verdict;
use labrun_record::texts::and;

use super::titles;
use crate::mark::cause::{Cause, CauseKind};
use crate::mark::score::Score;
use crate::mark::{AnswerMark, CheckMark, Outcome, Status, TOTAL};

const LONGEST_ANSWER: usize = 2_000;
const LONGEST_ANSWER_IN_TITLE: usize = 40;

/// What one cause has cost one student.
#[derive(Debug)]
pub(crate) struct Loss {
    pub cause: Cause,
    pub example: Text,
    /// The points that were lost, or that are doubtful.
    pub points: Score,
    pub scope: Scope,
}

/// What a decision about a loss changes.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// The points of these checks or questions.
    Items(Vec<String>),
    /// The points for all checks together. It also ends the doubts about the submission, all of which its group shows.
    Submission,
}

impl Loss {
    /// `outcome` has the instructor's points.
    pub fn is_decided_in(&self, outcome: &Outcome) -> bool {
        let has = |item: &str| outcome.correction(item).is_some();
        has(TOTAL)
            || match &self.scope {
                Scope::Items(items) => {
                    items.iter().all(|item| has(item)) || outcome.decided_causes.contains(&self.cause.id())
                }
                Scope::Submission => has(&self.cause.id()),
            }
    }
}

/// The losses in labrun's own result. That of the whole submission comes last.
pub(crate) fn losses(outcome: &Outcome, maximum: u32) -> Vec<Loss> {
    let mut all = Vec::<Loss>::new();
    let has_points = outcome.points.or(outcome.provisional).is_some();
    let answers = outcome.named_answers().filter(|_| has_points);
    for loss in outcome.checks.iter().flat_map(check_losses).chain(answers.filter_map(answer_loss)) {
        match (all.iter_mut().find(|known| known.cause == loss.cause), &loss.scope) {
            (Some(Loss { points, scope: Scope::Items(items), .. }), Scope::Items(more)) => {
                *points = *points + loss.points;
                items.extend_from_slice(more);
            }
            _ => all.push(loss),
        }
    }
    all.extend(submission_loss(outcome, maximum));
    all
}

fn check_losses(check: &CheckMark) -> Vec<Loss> {
    let Some(first) = check_loss(check) else { return Vec::new() };
    let mut all = Vec::new();
    for cause in &check.further_causes {
        let scope = Scope::Items(vec![check.id.clone()]);
        all.push(Loss { cause: cause.clone(), example: first.example.clone(), points: first.points, scope });
    }
    all.push(first);
    all
}

fn check_loss(check: &CheckMark) -> Option<Loss> {
    if check.is_doubtful() {
        let scope = Scope::Items(vec![check.id.clone()]);
        return Some(Loss {
            cause: check.cause.clone()?,
            example: Text::default(),
            points: check.points.reached,
            scope,
        });
    }
    if check.verdict == Verdict::Pass || (check.points.lost() == Score::ZERO && !check.is_undecided()) {
        return None;
    }

    Some(Loss {
        cause: check.cause.clone()?,
        example: check.reason.clone().unwrap_or_default(),
        points: check.points.lost(),
        scope: Scope::Items(vec![check.id.clone()]),
    })
}

fn answer_loss(answer: &AnswerMark) -> Option<Loss> {
    let question = &answer.question;
    let cause = match answer.grade {
        Grade::Correct => return None,
        Grade::Wrong => {
            let written = answer.text.as_deref().unwrap_or_default().trim().to_lowercase();
            let cause = CauseKind::Wrong.titled(text!("ответ на вопрос `{question}`", "the answer to `{question}`"));
            cause.narrowed(Text::Same(titles::shortened(&written, LONGEST_ANSWER_IN_TITLE)), written)
        }
        Grade::Missing => {
            CauseKind::Wrong.titled(text!("нет ответа на вопрос `{question}`", "no answer to `{question}`"))
        }
        Grade::ByHand => {
            CauseKind::Undecided.titled(text!("ответ на вопрос `{question}`", "the answer to `{question}`"))
        }
    };
    let example = Text::Same(titles::shortened(answer.text.as_deref().unwrap_or_default(), LONGEST_ANSWER));
    Some(Loss { cause, example, points: answer.points.lost(), scope: Scope::Items(vec![question.clone()]) })
}

/// A submission whose checks have not run, or a doubt that belongs to no check.
fn submission_loss(outcome: &Outcome, maximum: u32) -> Option<Loss> {
    let doubt = outcome.attention.get(usize::from(outcome.waits_for_checks()));
    let error = outcome.errors().next();
    let kind = if outcome.needs_person() { CauseKind::Undecided } else { CauseKind::NotRun };

    let has_not_started = outcome.checks.is_empty() && outcome.points.is_some();
    let (title, example) = if has_not_started && let Some(found) = &outcome.diagnosis {
        (titles::failed_start(found), found.brief())
    } else if outcome.status != Status::Rejected
        && let Some(doubt) = doubt
    {
        (titles::general(doubt), doubt.clone())
    } else if !outcome.checks.is_empty() {
        return None;
    } else if let Some(error) = error {
        (text!("{}: {}", error.code, titles::general(&error.message)), error.with_place())
    } else {
        let note = outcome.notes.last()?;
        (titles::general(note), note.clone())
    };

    // The decision ends these too, so the instructor must see them, and a student without them is in another group.
    let mut cause = kind.titled(title);
    let mut example = example;
    let mut further = Vec::new();
    for other in outcome.attention.iter().filter(|other| Some(*other) != doubt || has_not_started) {
        // The doubt whether a failed start is the project's fault quotes that failure.
        if other.en().contains(example.en()) {
            example = other.clone();
            continue;
        }
        example = and(example, "\n", other);
        let title = titles::general(other);
        if title != cause.title && !further.contains(&title) {
            further.push(title);
        }
    }
    if let Some(further) = further.into_iter().reduce(|all, next| and(all, "; ", &next)) {
        cause = cause.narrowed(text!("а также {further}", "and also {further}"), ());
    }
    Some(Loss { cause, example, points: outcome.lost_in_checks(maximum), scope: Scope::Submission })
}
