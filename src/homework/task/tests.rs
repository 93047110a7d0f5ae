use std::time::Duration;

use async_trait::async_trait;
use labrun_lab::results::Difference;
use labrun_lab::steps::ModelOptions;
use labrun_observe::{SqlError, SqlOutput};
use serde_json::{Value, json};

use super::*;
use crate::Connection;

/// A server on which nothing can be tried.
struct Closed;

#[async_trait]
impl Connect for Closed {
    async fn open(&self, _: &str) -> Result<Box<dyn Connection + '_>, SqlError> {
        Err(SqlError::Refused { sqlstate: "53300".into(), message: "too many connections".into() })
    }
}

fn output(rows: &[&[&str]]) -> SqlOutput {
    SqlOutput {
        columns: vec![String::new(); rows.first().map_or(1, |row| row.len())],
        rows: rows.iter().map(|row| row.iter().map(|cell| Some((*cell).to_owned())).collect()).collect(),
        ..SqlOutput::default()
    }
}

/// The place and the verdict of the best of these queries, each with its task, for task 0.
fn best(model: &str, rules: Value, queries: &[(Option<usize>, &[&[&str]])]) -> Option<(usize, Verdict)> {
    let options = ModelOptions { rules: serde_json::from_value(rules).unwrap(), sorted_by: Vec::new() };
    let model = Model::new(model, &output(&[&["a"], &["b"]]), &options).unwrap();
    let mut answers = Answers::default();
    for (place, (task, rows)) in queries.iter().enumerate() {
        let mut answer = Answer::of(query_of("SELECT other", &output(rows)));
        answer.query.line = place;
        answer.task = *task;
        answers.all.push(answer);
    }

    let task = Task {
        model: &model,
        place: Some(0),
        answers: &answers,
        user: "student",
        database: "postgres",
        copy: None,
        server: &Closed,
        end: Instant::now() + Duration::from_mins(1),
    };
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    runtime.block_on(task.best_query()).map(|finding| (finding.answer.query.line, finding.verdict))
}

#[test]
fn the_models_order_by_counts_unless_the_lab_says_otherwise() {
    let reversed: &[&[&str]] = &[&["b"], &["a"]];
    for (model, order, expected) in [
        ("TABLE t ORDER BY 1", Value::Null, Verdict::Open(vec![Difference::RowOrder])),
        ("TABLE t ORDER BY 1", json!("sorted"), Verdict::Wrong(Difference::RowOrder)),
        ("TABLE t ORDER BY 1", json!("any"), Verdict::Right),
        ("SELECT rank() OVER (ORDER BY 1)", Value::Null, Verdict::Right),
        ("TABLE t", json!("sorted"), Verdict::Right),
        ("TABLE t", json!("same"), Verdict::Wrong(Difference::RowOrder)),
    ] {
        let rules = json!({"order": order, "other_data": "skip"});
        assert_eq!(best(model, rules, &[(None, reversed)]), Some((0, expected)), "{model} {order}");
    }
}

#[test]
fn a_query_without_a_trial_is_open_unless_the_lab_only_reviews() {
    let right: &[&[&str]] = &[&["a"], &["b"]];
    let open = Verdict::Open(vec![Difference::OtherData]);
    for (rule, expected) in [(Value::Null, open.clone()), (json!("count"), open), (json!("review"), Verdict::Right)] {
        assert_eq!(best("TABLE t", json!({"other_data": rule}), &[(None, right)]), Some((0, expected)), "{rule}");
    }
}

#[test]
fn another_tasks_query_counts_only_if_it_is_right() {
    let right: &[&[&str]] = &[&["a"], &["b"]];
    let wider: &[&[&str]] = &[&["a", "1"], &["b", "2"]];
    let close: &[&[&str]] = &[&["a"], &["b"], &["c"]];
    let far: &[&[&str]] = &[&["x"]];
    let wrong = Verdict::Wrong(Difference::Values);
    for (queries, expected) in [
        (vec![(Some(1), close), (Some(0), far)], Some((1, wrong.clone()))),
        (vec![(None, close), (Some(0), far)], Some((1, wrong.clone()))),
        (vec![(Some(1), wider), (Some(0), far)], Some((1, wrong))),
        (vec![(Some(1), right), (Some(0), far)], Some((0, Verdict::Right))),
        (vec![(Some(1), close)], None),
    ] {
        let rules = json!({"other_data": "skip", "other_results": "forbidden"});
        assert_eq!(best("TABLE t", rules, &queries), expected, "{queries:?}");
    }
}

#[test]
fn another_result_is_open_unless_it_is_empty_or_has_a_mistake() {
    let longer: &[&[&str]] = &[&["a"], &["b"], &["c"]];
    let open = Verdict::Open(vec![Difference::OtherResult]);
    let wrong = Verdict::Wrong(Difference::Values);
    for (model, rows, expected) in
        [("TABLE t", longer, open), ("TABLE t", &[], wrong.clone()), ("TABLE t WHERE a = 'x'", longer, wrong)]
    {
        assert_eq!(best(model, json!({}), &[(Some(0), rows)]), Some((0, expected)), "{model} {rows:?}");
    }
}
