//! Model answers for the instructor, beside the answers that are graded by hand. They come from the templates with which
//! reports answer control questions, so they contain the measurements of the student's own run.

use labrun_lab::Text;
use labrun_lab::answers::Grade;
use labrun_lab::model::Lang;
use labrun_record::Run;
use labrun_report::{ReportError, Templates, render};

use crate::course::Course;
use crate::mark::Outcome;

/// The report's page with nothing but the answers, each after the name of its question. The separators are not part of any text.
const PAGE: &str = "{% for question in questions %}\u{1e}{{ question.id }}\u{1f}{{ question.answer }}{% endfor %}";

/// Adds the model answers to a result. One that cannot be written is left out, because the mark does not depend on it.
pub fn add(outcome: &mut Outcome, run: &Run, course: &Course) {
    let by_hand = |run: &Run| run.answers.iter().any(|answer| answer.grade == Grade::ByHand);
    if !by_hand(run) {
        return;
    }
    let mut asked = run.clone();
    asked.answers.clear();
    asked.lab.questions.iter_mut().for_each(|question| question.answer = question.model.take());
    let [Ok(ru), Ok(en)] = [Lang::Ru, Lang::En].map(|lang| written(&asked, lang, course)) else { return };
    for (answer, of_run) in
        outcome.answers.iter_mut().zip(&run.answers).filter(|(answer, _)| answer.grade == Grade::ByHand)
    {
        let find = |all: &str| {
            let found = all.split('\u{1e}').filter_map(|one| one.split_once('\u{1f}'));
            let text = found.into_iter().find(|(name, _)| name.trim() == of_run.question).map(|(_, text)| text.trim());
            text.unwrap_or_default().to_owned()
        };
        let model = Text::each(|lang| match lang {
            Lang::Ru => find(&ru),
            Lang::En => find(&en),
        });
        answer.model = Some(model).filter(|model| !model.get(Lang::En).is_empty());
    }
}

fn written(run: &Run, lang: Lang, course: &Course) -> Result<String, ReportError> {
    let lang = run.lab.language(lang);
    let templates = Templates::of(course.graded().report_library())?.with("report/report.md.j2", PAGE);
    Ok(render(run, lang, &templates)?.markdown)
}
