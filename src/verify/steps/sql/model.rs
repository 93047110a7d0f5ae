//! Runs the instructor's query. Whatever goes wrong with it is no mistake of the student.

use super::super::limit::{Limit, TRY_LIMIT};
use super::super::{StepEnv, Trouble};
use super::send::{Failure, KEPT};
use super::{Request, typed_rows};
use labrun_lab::steps::{ModelOptions, ModelQuery};
use labrun_lab::{Text, expr, text};
use labrun_observe::sql::Login;
use labrun_record::sql_file::{Query, RowOrder, Search, Tolerance};

/// The search for the model's rows.
pub(super) async fn begin_search(
    model: &ModelQuery,
    request: &Request,
    env: &StepEnv<'_>,
    limit: &Limit,
) -> Result<Search, Trouble> {
    let context = env.context();
    let text = expr::render(&model.run, &context)?;
    let no_value = || Err(text!("у одного из шаблонов в `model` нет значения", "a template in `model` has no value"));
    let options = model.options(&context).unwrap_or_else(no_value).map_err(Trouble::Unsupported)?;

    // It gets only a part of the step's time, because a step that ends without a result fails.
    let time = limit.time / 3;
    let login = Login { database: request.login.database.clone(), user: None, password: None };
    let answer = match env.world.dial().open_as(&request.at, &login, time.min(TRY_LIMIT)).await {
        Ok(session) => Failure::of(session.run_until(&text, KEPT, Box::pin(tokio::time::sleep(time))).await, time),
        Err(error) => Err(Failure::NotSent(error)),
    };
    let output = answer.map_err(|failure| {
        let why = text!("запрос преподавателя не выполнен: {failure}", "the instructor's query has failed: {failure}");
        let is_invalid = failure.refusal().is_some_and(|(sqlstate, _)| sqlstate.starts_with("42"));
        if is_invalid { Trouble::Unsupported(why) } else { Trouble::Infra(why) }
    })?;

    // Almost any wrong query can have no rows.
    if output.rows.is_empty() || output.left_out > 0 {
        return Err(Trouble::Unsupported(text!(
            "запрос преподавателя должен возвращать от 1 до 1000 строк, не больше 4 МиБ",
            "the instructor's query must return between 1 and 1,000 rows, with at most 4 MiB"
        )));
    }

    let rows = row_order(&options, &output.columns).map_err(Trouble::Unsupported)?;
    let model = Query {
        text,
        rows: typed_rows(&output),
        count: output.rows.len() as u64,
        columns: output.columns,
        ..Query::default()
    };
    Ok(Search::new(model, Tolerance { rows, allows_any_column_order: options.allows_any_column_order }))
}

fn row_order(options: &ModelOptions, columns: &[String]) -> Result<RowOrder, Text> {
    if options.sorted_by.is_empty() {
        return Ok(if options.is_ordered { RowOrder::By((0..columns.len()).collect()) } else { RowOrder::Any });
    }

    let place = |name: &String| {
        let found = (0..columns.len()).find(|place| columns[*place] == *name || name.parse() == Ok(place + 1));
        found.ok_or_else(|| {
            text!(
                "в запросе преподавателя нет столбца `{name}` из `sorted_by`",
                "the instructor's query lacks the column `{name}` of `sorted_by`"
            )
        })
    };
    options.sorted_by.iter().map(place).collect::<Result<_, _>>().map(RowOrder::By)
}
