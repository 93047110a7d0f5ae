//! The comment for a student in the grade sheet.

use labrun_lab::model::Lang;

use crate::mark::score::Score;
use crate::mark::{CheckMark, Outcome};
use crate::review::open;

/// The first error in the files, or else why the first check has lost points. It is empty if there is neither.
pub fn first_mistake(outcome: &Outcome, lang: Lang) -> String {
    if let Some(error) = outcome.errors().next() {
        return error.with_place().get(lang).to_owned();
    }
    outcome.checks.iter().find_map(|check| reason_for_lost_points(check, outcome, lang)).unwrap_or_default()
}

fn reason_for_lost_points(check: &CheckMark, outcome: &Outcome, lang: Lang) -> Option<String> {
    let is_visible = !check.hidden && check.work.as_ref().is_some_and(|work| work.is_visible);
    let reason = match outcome.correction(&check.id) {
        Some(_) if check.points.lost() == Score::ZERO => None,
        Some(decision) if !decision.comment.is_empty() => return Some(decision.comment.clone()),
        // The hint of an open difference says that the instructor has yet to decide.
        Some(_) if check.has_open_difference() && is_visible => open::differences_of(check),
        None if check.has_open_difference() => None,
        _ => check.hint.clone(),
    };
    Some(reason?.get(lang).to_owned())
}

#[cfg(test)]
mod tests {
    use labrun_lab::results::Difference;
    use labrun_lab::{Text, text};
    use labrun_record::Verdict;

    use super::*;
    use crate::intake::Delivery;
    use crate::intake::identity::Identity;
    use crate::mark::cause::{Cause, CauseKind, ShownWork};
    use crate::mark::{Basis, Correction, Points};

    fn comment(difference: Option<Difference>, decision: Option<(u32, &str)>) -> String {
        let student = "Anna".to_owned();
        let delivery = Delivery { student, identity: Identity::Name, late: false, submitted: None, parts: Vec::new() };
        let mut outcome = Outcome::new("anna", &delivery, Basis::default());
        let title = text!("другое округление", "other rounding");
        outcome.checks.push(CheckMark {
            id: "task".to_owned(),
            title: Text::default(),
            verdict: Verdict::Fail,
            reason: None,
            hint: Some(text!("подсказка", "the hint")),
            points: Points::new(decision.map_or(0, |(points, _)| points), 2),
            hidden: false,
            cause: Some(Cause { kind: CauseKind::Wrong, title, detail: None, difference }),
            further_causes: Vec::new(),
            work: Some(ShownWork { is_visible: true, ..ShownWork::default() }),
            untried: None,
        });
        if let Some((points, comment)) = decision {
            let comment = comment.to_owned();
            outcome.corrections.push(Correction { item: "task".to_owned(), points: points.into(), comment });
        }
        first_mistake(&outcome, Lang::En)
    }

    #[test]
    fn a_decision_keeps_the_reason_for_lost_points() {
        assert_eq!(comment(None, None), "the hint");
        assert_eq!(comment(None, Some((0, ""))), "the hint");
        assert_eq!(comment(None, Some((1, "Use single quotes"))), "Use single quotes");
        assert_eq!(comment(None, Some((2, "Fine"))), "");
    }

    #[test]
    fn an_open_difference_is_a_mistake_only_after_the_decision() {
        let rounding = Some(Difference::Rounding);
        assert_eq!(comment(rounding, None), "");
        assert_eq!(comment(rounding, Some((1, ""))), "other rounding");
    }
}
