//! The differences between right and wrong, about which the instructor decides.

use labrun_homework::compare::form_text;
use labrun_homework::outputs::essence;
use labrun_lab::results::{Comparison, Difference, OtherData, Query, SqlFileResult};
use labrun_lab::{Text, text};
use labrun_record::{Run, StepResult, Verdict};

use super::{sql_work, titles};
use crate::mark::CheckMark;
use crate::mark::cause::{Cause, CauseKind};

/// The comparison of a step whose query waits for the instructor.
pub(crate) fn comparison(run: &Run, step: &StepResult) -> Option<Comparison> {
    if step.verdict != Verdict::Inconclusive {
        return None;
    }
    let result: SqlFileResult = sql_work::fact(run, step)?.result()?;
    result.comparison.filter(|comparison| !comparison.open.is_empty())
}

/// One cause for each decision that the query needs. That of a form is the same for all students and tasks.
pub(super) fn causes(comparison: &Comparison, task: &Text) -> Vec<Cause> {
    let mut all = Vec::new();
    // The example belongs to the last one, and the page shows it with the first cause.
    for difference in comparison.open.iter().rev() {
        let of_task = CauseKind::Undecided.titled(task.clone());
        let cause = match (form_title(*difference), &comparison.other_data) {
            // One task is about such rows, as with `LEFT JOIN`, and another one is not.
            (Some(form), _) if *difference == Difference::NullRows => of_task.narrowed(form, ()),
            (Some(form), _) => CauseKind::Undecided.titled(form),
            (None, _) if *difference == Difference::OtherResult => {
                let model = Query::from(comparison.model.clone());
                of_task.narrowed(other_reading(), comparison.nearest.as_ref().map(|query| essence(query, &model)))
            }
            (None, Some(OtherData::Differs { is_edge_case: true, .. })) => CauseKind::Undecided.titled(edge_case()),
            (None, Some(OtherData::Differs { fingerprint, .. })) => of_task.narrowed(other_result(), fingerprint),
            (None, Some(OtherData::NotTried { obstacle })) => {
                let why = titles::general(&obstacle.text());
                CauseKind::Undecided
                    .titled(text!("не проверено на других данных: {why}", "not tried on other data: {why}"))
            }
            (None, _) => of_task,
        };
        all.push(Cause { difference: Some(*difference), ..cause });
    }
    all
}

pub(super) fn form_title(difference: Difference) -> Option<Text> {
    form_text(difference).map(|form| text!("строки верны, но {form}", "the right rows, but {form}"))
}

pub(super) fn other_result() -> Text {
    text!("другой результат на других данных", "another result on other data")
}

fn edge_case() -> Text {
    text!(
        "строки верны, но отличались бы при NULL, одинаковых названиях или строках без пары",
        "the right rows, but they would differ with NULL, repeated names or rows without partners"
    )
}

fn other_reading() -> Text {
    text!(
        "другой результат, возможно, из-за другого понимания задачи",
        "another result, perhaps another reading of the task"
    )
}

/// What is open about a check, without its task; `None` if it has no such difference.
pub fn differences_of(check: &CheckMark) -> Option<Text> {
    let open = check.causes().filter(|cause| cause.difference.is_some());
    let texts: Vec<Text> =
        open.map(|cause| cause.detail.as_ref().map_or(&cause.title, |it| &it.text).clone()).collect();
    if texts.is_empty() { None } else { Some(Text::join(&texts, "; ")) }
}

/// The entries of the lab's `queries` that accept a kind of difference, and that reject it. `None` for one that is decided
/// for each task.
pub fn entries_of_lab(difference: Difference) -> Option<[&'static str; 2]> {
    Some(match difference {
        Difference::JoinedCells => ["joined_cells: allowed", "joined_cells: forbidden"],
        Difference::Rounding => ["rounding: allowed", "rounding: forbidden"],
        Difference::LetterCase => ["letter_case: allowed", "letter_case: forbidden"],
        Difference::FurtherRows => ["further_rows: allowed", "further_rows: forbidden"],
        Difference::RowsForCount => ["rows_for_count: allowed", "rows_for_count: forbidden"],
        Difference::ExtraColumns => ["further_columns: allowed", "further_columns: forbidden"],
        Difference::ColumnOrder => ["columns: any", "columns: same"],
        Difference::RowOrder => ["order: any", "order: sorted"],
        Difference::MissingColumns => ["missing_columns: allowed", "missing_columns: forbidden"],
        Difference::OtherColumns => ["other_columns: allowed", "other_columns: forbidden"],
        Difference::SeveralQueries => ["several_queries: allowed", "several_queries: forbidden"],
        Difference::FewerRows => ["fewer_rows: allowed", "fewer_rows: forbidden"],
        Difference::Duplicates => ["duplicates: allowed", "duplicates: forbidden"],
        Difference::NullRows | Difference::OtherData | Difference::OtherResult | Difference::Values => return None,
    })
}

#[cfg(test)]
mod tests {
    use labrun_lab::steps::QueryRules;

    use super::*;

    #[test]
    fn each_form_has_entries_that_a_lab_can_have() {
        use Difference::*;
        let forms = [JoinedCells, Rounding, LetterCase, FurtherRows, RowsForCount, ExtraColumns, ColumnOrder, RowOrder];
        let loose = [MissingColumns, OtherColumns, SeveralQueries, FewerRows, Duplicates];
        for entry in forms.into_iter().chain(loose).flat_map(|form| entries_of_lab(form).unwrap()) {
            assert_ne!(serde_saphyr::from_str::<QueryRules>(entry).unwrap(), QueryRules::default(), "{entry}");
        }
    }
}
