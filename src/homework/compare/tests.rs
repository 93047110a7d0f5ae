use labrun_lab::results::Difference::*;
use serde_json::json;

use super::*;

fn named(text: &str, columns: &[&str], rows: Value) -> Query {
    Query { text: text.into(), columns: columns.iter().map(|name| (*name).to_owned()).collect(), ..query(rows) }
}

fn query(rows: Value) -> Query {
    let rows: Vec<Vec<Value>> = serde_json::from_value(rows).unwrap();
    Query { columns: vec![String::new(); rows[0].len()], count: rows.len() as u64, rows, ..Query::default() }
}

fn fit(own: Value, model: Value) -> Fit {
    compare(&query(own), &query(model), &Tolerance::default())
}

fn ordered_by(keys: &[usize]) -> Tolerance {
    Tolerance { rows: super::RowOrder::By(keys.to_vec()), ..Tolerance::default() }
}

#[test]
fn each_kind_of_form_is_named_and_other_rows_are_wrong() {
    let model = query(json!([["a", 9], ["b", 5], ["c", 5]]));
    for (rows, keys, expected) in [
        (json!([["c", 5], ["a", "9.00"], ["b", 5]]), vec![], Fit::EXACT),
        (json!([["a", 9], ["c", 5], ["b", 5]]), vec![1], Fit::EXACT),
        (json!([["a", 9], ["c", 5], ["b", 5]]), vec![0, 1], Fit::Rows(vec![RowOrder])),
        (json!([[5, "b"], [9, "a"], [5, "c"]]), vec![1], Fit::Rows(vec![RowOrder, ColumnOrder])),
        (json!([[9, "a"], [5, "c"], [5, "b"]]), vec![1], Fit::Rows(vec![ColumnOrder])),
        (json!([[9, "a", 0], [5, "b", 0], [5, "c", 0]]), vec![], Fit::Rows(vec![ExtraColumns])),
        (json!([["a", 5], ["b", 9], ["c", 5]]), vec![], Fit::Wrong(Values)),
        (json!([["a", 9], ["b", 5], ["b", 5]]), vec![], Fit::Wrong(Values)),
        (json!([["a", "90"], ["b", 5], ["c", 5]]), vec![], Fit::Wrong(Values)),
        (json!([["a"], ["b"], ["c"]]), vec![], Fit::Rows(vec![MissingColumns])),
        (json!([["a"], ["b"], ["d"]]), vec![], Fit::Wrong(Values)),
    ] {
        assert_eq!(compare(&query(rows.clone()), &model, &ordered_by(&keys)), expected, "{rows}");
    }
}

#[test]
fn what_the_lab_states_is_final() {
    let model = query(json!([["a", 1], ["b", 2]]));
    let swapped = query(json!([[1, "a"], [2, "b"]]));
    let wider = query(json!([[1, "a", 0], [2, "b", 0]]));
    for (rules, of_swapped, of_wider) in [
        (json!({"columns": "any"}), Fit::EXACT, Fit::Rows(vec![ExtraColumns])),
        (json!({"columns": "same"}), Fit::Wrong(ColumnOrder), Fit::Wrong(ColumnOrder)),
        (json!({"further_columns": "allowed"}), Fit::EXACT, Fit::EXACT),
        (json!({"further_columns": "forbidden"}), Fit::Rows(vec![ColumnOrder]), Fit::Wrong(ExtraColumns)),
    ] {
        let tolerance = Tolerance::of_cells(&serde_json::from_value(rules.clone()).unwrap());
        assert_eq!(compare(&swapped, &model, &tolerance), of_swapped, "{rules}");
        assert_eq!(compare(&wider, &model, &tolerance), of_wider, "{rules}");
    }
}

#[test]
fn cells_can_be_joined_on_either_side() {
    let split = json!([["Ada", "Oak", 3], ["Bo", "Elm", 4]]);
    for (joined, expected) in [
        (json!([["Bo Elm", 4], ["Ada Oak", 3]]), Fit::Rows(vec![JoinedCells])),
        (json!([["Oak, Ada", 3], ["Elm, Bo", 4]]), Fit::Rows(vec![JoinedCells])),
        (json!([["AdaOak (3)"], ["BoElm (4)"]]), Fit::Rows(vec![JoinedCells])),
        (json!([["Ada Elm", 3], ["Bo Oak", 4]]), Fit::Wrong(Values)),
        (json!([["Ada Oak", 4], ["Bo Elm", 3]]), Fit::Wrong(Values)),
        (json!([["Aad Oak", 3], ["Bo Elm", 4]]), Fit::Wrong(Values)),
    ] {
        assert_eq!(fit(joined.clone(), split.clone()), expected, "{joined}");
        assert_eq!(fit(split.clone(), joined.clone()), expected, "{joined}");
    }

    let with_id = json!([[7, "Ada Oak", 3], [8, "Bo Elm", 4]]);
    assert_eq!(fit(with_id, split), Fit::Rows(vec![JoinedCells, ExtraColumns]));
    assert_eq!(fit(json!([["Oak, Ada"]]), json!([["Ada Oak"]])), Fit::Rows(vec![JoinedCells]));
    assert_eq!(fit(json!([["2024-01-02"]]), json!([["2024-02-01"]])), Fit::Wrong(Values));
    assert_eq!(fit(json!([[1, 5]]), json!([[15]])), Fit::Wrong(Values));
}

#[test]
fn a_number_is_equal_rounded_or_wrong() {
    for (own, model, expected) in [
        ("1020006.000", "1020006.00", Fit::EXACT),
        ("0.30000000000000004", "0.3", Fit::EXACT),
        ("166.67", "166.6666666666666667", Fit::Rows(vec![Rounding])),
        ("166.6666666666666667", "166.67", Fit::Rows(vec![Rounding])),
        ("166.66", "166.6666666666666667", Fit::Wrong(Values)),
        ("1000000001", "1000000002", Fit::Wrong(Values)),
        ("12345678901.25", "12345678901.26", Fit::Wrong(Values)),
        ("100.00", "100.4", Fit::Wrong(Values)),
        ("5", "4.6", Fit::Wrong(Values)),
    ] {
        assert_eq!(fit(json!([[own]]), json!([[model]])), expected, "{own} {model}");
    }

    let whole = Query { text: "SELECT round(avg(n)) FROM t".into(), ..query(json!([[5]])) };
    assert_eq!(compare(&whole, &query(json!([["4.6"]])), &Tolerance::default()), Fit::Rows(vec![Rounding]));
}

#[test]
fn rounded_numbers_must_stay_in_their_rows_but_can_tie() {
    let model = query(json!([["a", "2.504"], ["b", "2.501"], ["c", "1.111"]]));
    let tied = query(json!([["b", "2.50"], ["a", "2.50"], ["c", "1.11"]]));
    assert_eq!(compare(&tied, &model, &ordered_by(&[1])), Fit::Rows(vec![Rounding]));
    let moved = query(json!([["a", "2.50"], ["c", "2.50"], ["b", "1.11"]]));
    assert_eq!(compare(&moved, &model, &ordered_by(&[1])), Fit::Wrong(Values));
}

#[test]
fn on_other_data_no_new_choice_of_columns_excuses_a_difference() {
    let model = query(json!([[1, 2]]));
    let swapped = query(json!([[2, 1]]));
    assert_eq!(compare(&swapped, &model, &Tolerance::default().on_other_data(&[])), Fit::Wrong(ColumnOrder));
    assert_eq!(compare(&swapped, &model, &Tolerance::default().on_other_data(&[ColumnOrder])), Fit::EXACT);
}

#[test]
fn the_word_true_counts_as_a_boolean() {
    let is_same = |own, model| fit(json!([[own]]), json!([[model]])) == Fit::EXACT;
    assert!(is_same("True", "t") && is_same("false", "f") && is_same("true", "true"));
    assert!(!is_same("false", "t") && !is_same("true", "TRUE"));
}

#[test]
fn the_message_has_the_first_different_row() {
    let model = query(json!([[1, 9], [2, 5]]));
    for (rows, difference, words) in [
        (json!([[2, 6], [1, 8]]), Values, "row 1 is [2,6] instead of [2,5]"),
        (json!([[2, 5]]), Values, "the row [1,9] is missing"),
        (json!([[2, 5], [1, 9], [2, 5]]), Values, "row 3 is not expected: [2,5]"),
        (json!([[5, 2], [9, 1]]), ColumnOrder, "another order: row 1 is [5,2] instead of [2,5]"),
    ] {
        let text = explain(&query(rows), &model, &[difference]);
        assert!(text.en().ends_with(words), "{text}");
    }
}

#[test]
fn an_answer_that_a_person_can_read_from_other_rows_is_open() {
    let written = |text: &str, rows| Query { text: text.into(), ..query(rows) };
    let best = written("SELECT a FROM t ORDER BY b LIMIT 1", json!([["x"]]));
    let count = written("SELECT count(*) FROM t", json!([[2]]));
    let with_null = written("TABLE t", json!([["x", 1], ["y", null]]));
    for (text, rows, model, expected) in [
        ("TABLE t ORDER BY b", json!([["x", 1], ["y", 2]]), &best, Fit::Rows(vec![FurtherRows, ExtraColumns])),
        ("TABLE t ORDER BY b", json!([["y"], ["x"]]), &best, Fit::Wrong(Values)),
        ("TABLE t", json!([["x"], ["y"]]), &best, Fit::Wrong(Values)),
        ("TABLE t", json!([["X"]]), &best, Fit::Rows(vec![LetterCase])),
        ("TABLE t", json!([["x"], ["y"]]), &count, Fit::Rows(vec![RowsForCount])),
        ("TABLE t", json!([["x"], ["y"], ["z"]]), &count, Fit::Wrong(Values)),
        ("TABLE t", json!([["x", 1]]), &with_null, Fit::Rows(vec![NullRows])),
        ("TABLE t", json!([["x", 2]]), &with_null, Fit::Wrong(Values)),
    ] {
        assert_eq!(compare(&written(text, rows.clone()), model, &Tolerance::default()), expected, "{text} {rows}");
    }

    // On other data, rows with NULL are how a missing LEFT JOIN shows.
    let on_other_data = Tolerance::default().on_other_data(&[]);
    assert_eq!(compare(&query(json!([["x", 1]])), &with_null, &on_other_data), Fit::Wrong(Values));
}

#[test]
fn other_columns_are_a_form_but_other_values_are_not() {
    let model = named("SELECT name, sum(a) FROM t", &["name", "sum"], json!([["x", 7], ["y", 9]]));
    for (text, columns, rows, expected) in [
        ("SELECT sum(a), id FROM t", ["sum", "id"], json!([[7, 1], [9, 2]]), Fit::Rows(vec![OtherColumns])),
        ("SELECT name, id FROM t", ["name", "id"], json!([["x", 1], ["y", 2]]), Fit::Rows(vec![OtherColumns])),
        ("SELECT name, count(*) FROM t", ["name", "count"], json!([["x", 1], ["y", 2]]), Fit::Wrong(Values)),
        ("SELECT name, sum(a) FROM t", ["name", "sum"], json!([["v", 7], ["w", 9]]), Fit::Wrong(Values)),
    ] {
        assert_eq!(compare(&named(text, &columns, rows), &model, &Tolerance::default()), expected, "{text}");
    }

    let with_id = named("SELECT id, sum(a) FROM t", &["id", "sum"], json!([[1, 7], [2, 9]]));
    let strict = Tolerance::of_cells(&serde_json::from_value(json!({"further_columns": "forbidden"})).unwrap());
    assert_eq!(compare(&with_id, &model, &strict), Fit::Wrong(ExtraColumns));
}

#[test]
fn repeated_rows_and_a_shorter_list_are_forms_only_on_the_labs_data() {
    let model = named("TABLE t ORDER BY 1 LIMIT 3", &["a"], json!([["x"], ["y"], ["z"]]));
    for (text, rows, expected) in [
        ("TABLE t", json!([["x"], ["x"], ["y"], ["z"]]), Fit::Rows(vec![Duplicates])),
        ("TABLE t ORDER BY 1 LIMIT 1", json!([["x"]]), Fit::Rows(vec![FewerRows])),
        ("TABLE t ORDER BY 1 DESC LIMIT 1", json!([["z"]]), Fit::Wrong(Values)),
    ] {
        let query = named(text, &["a"], rows);
        assert_eq!(compare(&query, &model, &Tolerance::default()), expected, "{text}");
        assert_eq!(compare(&query, &model, &Tolerance::default().on_other_data(&[])), Fit::Wrong(Values), "{text}");
    }
}
