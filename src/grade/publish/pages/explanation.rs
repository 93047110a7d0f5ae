//! The sentence that explains a mark to the student.

use labrun_lab::localized;

use crate::corrections::{ADJUSTMENT, TOTAL};
use crate::mark::ONLY_FILES;
use crate::mark::cause::Cause;
use crate::mark::score::Score;
use crate::mark::{Outcome, Points, Status};

/// Where the points come from, or why there are none. It is in the current language.
pub fn explanation(outcome: &Outcome) -> String {
    let points = outcome.points.or(outcome.provisional);
    match (outcome.status, points) {
        (Status::Rejected, _) => localized!(
            "Проект не запускался, потому что ему нужен доступ к компьютеру, на котором проверяются работы. Уберите эти \
             настройки и сдайте работу ещё раз.",
            "The project was not started, because it wants access to the computer that grades the submissions. Remove these \
             settings and submit it again."
        ),
        (Status::Open, Some(Points { reached, of })) => localized!(
            "Автоматической оценки нет; пока набрано {reached} из {of}. Работу посмотрит преподаватель.",
            "There is no automatic mark; the points so far are {reached} of {of}. The instructor will look at the submission."
        ),
        (_, None) => localized!(
            "Автоматической оценки нет. Работу посмотрит преподаватель.",
            "There is no automatic mark. The instructor will look at the submission."
        ),
        (_, Some(points)) if outcome.basis.place == ONLY_FILES => match points.lost() == Score::ZERO {
            true => localized!(
                "В файлах не найдено ошибок. Проект не запускался.",
                "No mistakes were found in the files. The project was not started."
            ),
            false => localized!(
                "В файлах есть ошибки. Проект не запускался.",
                "The files have mistakes. The project was not started."
            ),
        },
        (_, Some(points)) => super::sentence(&format!("{}.", parts(outcome, points).join("; "))),
    }
}

fn parts(outcome: &Outcome, points: Points) -> Vec<String> {
    let mut parts = match outcome.correction(TOTAL) {
        Some(total) => vec![localized!(
            "преподаватель поставил баллы за всю работу: {}",
            "the instructor gave the points for the whole submission: {}",
            total.points
        )],
        None => [Some(of_checks(outcome, points)), of_answers(outcome)].into_iter().flatten().collect(),
    };
    let adjustment = outcome.correction(ADJUSTMENT);
    parts.extend(
        adjustment
            .map(|by| localized!("поправка преподавателя: {:+}", "the instructor's adjustment is {:+}", by.points)),
    );
    parts
}

fn of_checks(outcome: &Outcome, points: Points) -> String {
    let (reached, of) = sum(outcome.checks.iter().map(|check| check.points));
    if let Some(refund) = outcome.corrections.iter().find(|correction| Cause::is_id(&correction.item)) {
        return localized!(
            "баллы за проверки поставил преподаватель: {}",
            "the instructor gave the points for the checks: {}",
            reached + refund.points
        );
    }
    if !outcome.checks.is_empty() {
        return localized!("баллы за проверки: {reached} из {of}", "the checks give {reached} of {of} points");
    }
    let of = points.of.saturating_sub(sum(outcome.answers.iter().map(|answer| answer.points)).1);
    match outcome.attempts.is_empty() && outcome.errors().next().is_none() {
        true => localized!(
            "в работе нет решения, поэтому баллы за проверки: 0 из {of}",
            "the submission has no solution, so the checks give 0 of {of} points"
        ),
        false => localized!(
            "проект не запускается, поэтому баллы за проверки: 0 из {of}",
            "the project does not start, so the checks give 0 of {of} points"
        ),
    }
}

fn of_answers(outcome: &Outcome) -> Option<String> {
    let (reached, of) = sum(outcome.answers.iter().map(|answer| answer.points));
    let unread = outcome.answers.iter().filter(|answer| outcome.unread.contains(&answer.question));
    match sum(unread.map(|answer| answer.points)).1 {
        _ if outcome.answers.is_empty() => None,
        0 => Some(localized!("за ответы: {reached} из {of}", "the answers give {reached} of {of}")),
        more => Some(localized!(
            "за ответы пока {reached} из {of}, и ещё до {more} может добавить преподаватель, когда прочитает остальные",
            "the answers give {reached} of {of} so far, and up to {more} more once the instructor has read the rest"
        )),
    }
}

fn sum(all: impl Iterator<Item = Points>) -> (Score, u32) {
    all.fold((Score::ZERO, 0), |(reached, of), points| (reached + points.reached, of + points.of))
}
