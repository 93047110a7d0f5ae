//! Runs the instructor's query. Whatever goes wrong with it is no mistake of the student.

use super::super::limit::{Limit, TRY_LIMIT};
use super::super::{StepEnv, Trouble};
use super::ordering::Alternatives;
use super::other_data::{Author, Trial};
use super::send::{Failure, KEPT};
use super::{Request, query_of};
use labrun_lab::results::{Difference, Obstacle, OtherData, Query};
use labrun_lab::steps::{ModelOptions, ModelQuery, OtherDataRule};
use labrun_lab::{Text, expr, text};
use labrun_observe::Room;
use labrun_observe::sql::Login;
use labrun_record::sql_file::{Mismatch, RowOrder, Search, Tolerance, compare};

/// The size limit for the model's rows.
const LARGEST: Room = Room { rows: 100_000, bytes: 32 << 20 };

/// What is needed to compare a file's queries with the model.
pub(super) struct Model {
    /// How much of a student's result is needed.
    pub result_limit: Room,
    /// The node or entry point.
    at: String,
    /// That of the superuser.
    login: Login,
    other_data: OtherDataRule,
    /// The model's other possible results, once a query has needed them.
    alternatives: Option<Alternatives>,
}

impl Model {
    /// Runs it, and begins the search for its rows.
    pub(super) async fn run(
        model: &ModelQuery,
        request: &Request,
        env: &StepEnv<'_>,
        limit: &Limit,
    ) -> Result<(Model, Search), Trouble> {
        let context = env.context();
        let text = expr::render(&model.run, &context)?;
        let no_value =
            || Err(text!("у одного из шаблонов в `model` нет значения", "a template in `model` has no value"));
        let options = model.options(&context).unwrap_or_else(no_value).map_err(Trouble::Unsupported)?;

        // It gets only a part of the step's time, because a step that ends without a result fails.
        let time = limit.time / 3;
        let login = Login { database: request.login.database.clone(), user: None, password: None };
        let answer = match env.world.dial().open_as(&request.at, &login, time.min(TRY_LIMIT)).await {
            Ok(session) => {
                Failure::of(session.run_until(&text, LARGEST, Box::pin(tokio::time::sleep(time))).await, time)
            }
            Err(error) => Err(Failure::NotSent(error)),
        };
        let output = answer.map_err(|failure| {
            let why =
                text!("запрос преподавателя не выполнен: {failure}", "the instructor's query has failed: {failure}");
            let is_invalid = failure.refusal().is_some_and(|(sqlstate, _)| sqlstate.starts_with("42"));
            if is_invalid { Trouble::Unsupported(why) } else { Trouble::Infra(why) }
        })?;

        // Almost any wrong query can have no rows.
        if output.rows.is_empty() {
            let why = text!("запрос преподавателя не возвращает строк", "the instructor's query returns no rows");
            return Err(Trouble::Unsupported(why));
        }
        if output.left_out > 0 {
            return Err(Trouble::Unsupported(text!(
                "результат запроса преподавателя слишком велик; предел — 100 000 строк и 32 МиБ",
                "the result of the instructor's query is too large; the limit is 100,000 rows and 32 MiB"
            )));
        }

        let tolerance = Tolerance {
            rows: row_order(&options, &output.columns).map_err(Trouble::Unsupported)?,
            allows_any_column_order: options.allows_any_column_order,
            allows_further_columns: options.allows_further_columns,
        };
        let model = Model {
            result_limit: Room { rows: output.rows.len().max(KEPT.rows), ..LARGEST },
            at: request.at.clone(),
            login,
            other_data: options.other_data,
            alternatives: None,
        };
        Ok((model, Search::new(query_of(&text, &output), tolerance)))
    }

    /// Compares a query of the file with the model, also on other data, and adds it to the search.
    pub(super) async fn compare(
        &mut self,
        search: &mut Search,
        query: Query,
        author: &Author<'_>,
        env: &StepEnv<'_>,
        limit: &Limit,
    ) -> Result<(), Trouble> {
        let mismatch = compare(&query, &search.model, &search.tolerance);
        if mismatch.is_some() && !self.differs_only_in_ties(search, &query, env, limit).await {
            search.add_compared(query, mismatch, None);
            return Ok(());
        }
        if self.other_data == OtherDataRule::Skip {
            search.add_compared(query, None, None);
            return Ok(());
        }

        let trial = Trial { model: &search.model, query: &query, tolerance: &search.tolerance, author, limit };
        let other_data = trial.run(&*env.world.dial(), &self.at).await;
        let mismatch = match &other_data {
            _ if self.other_data != OtherDataRule::Count => None,
            OtherData::Same { .. } => None,
            OtherData::Differs { example, .. } => {
                Some(Mismatch { difference: Difference::OtherData, text: example.text() })
            }
            OtherData::NotTried { obstacle } => return Err(without_trial(obstacle)),
        };
        search.add_compared(query, mismatch, Some(other_data));
        Ok(())
    }

    async fn differs_only_in_ties(&mut self, search: &Search, query: &Query, env: &StepEnv<'_>, limit: &Limit) -> bool {
        let is_complete = query.rows.len() as u64 == query.count;
        if query.count != search.model.count || query.columns.len() < search.model.columns.len() || !is_complete {
            return false;
        }

        if self.alternatives.is_none() {
            let mut results = Vec::new();
            let texts = Alternatives::queries(&search.model);
            if !texts.is_empty()
                && let Ok(session) = env.world.dial().open_as(&self.at, &self.login, TRY_LIMIT).await
            {
                for text in texts {
                    let answer =
                        session.run_until(&text, LARGEST, Box::pin(limit.reached_within(limit.left() / 8))).await;
                    results.push(answer.ok().and_then(Result::ok).map(|output| query_of(&text, &output)));
                }
            }
            self.alternatives = Some(Alternatives::new(&search.model, results, &search.tolerance));
        }
        self.alternatives.as_ref().is_some_and(|known| known.include(query, &search.model, &search.tolerance))
    }
}

/// Where other data counts, a query without a trial is neither right nor wrong.
fn without_trial(obstacle: &Obstacle) -> Trouble {
    let why = text!(
        "запрос возвращает нужные строки, но не проверен на других данных: {}",
        "the query has the model's rows, but was not tried on other data: {}",
        obstacle.text()
    );
    if *obstacle == Obstacle::OutOfTime { Trouble::Infra(why) } else { Trouble::Unsupported(why) }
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
