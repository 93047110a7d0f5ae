//! Conditions mean what they say, for all operators and types.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::{Purpose, holds, plain_text, render, subject, value};
use labrun_locale::Lang;

fn ctx() -> Value {
    json!({
        "decimal": "1.5", "scaled": "1.50", "out": "10\n", "ten": "10", "word": "ready", "blank": "", "null": null,
        "null2": null, "n": 3, "t": "t", "f": "f", "nan": "NaN", "huge": "9223372036854775808.000000000000000001",
        "rows": [[1, "2.50", "f"], [2, "10.0", "t"]], "lags": ["9.5", 20, "100.25"], "gaps": [1, null], "empty": [],
        "row": {"id": 1}, "sqlstate": null, "params": {"unset": null, "version": "1.50"}, "cluster": {"leader": null},
    })
}

fn truth(expr: &str, purpose: Purpose) -> Option<bool> {
    super::check_expression(expr).expect(expr);
    holds(expr, &ctx(), purpose).ok().map(|truth| truth.holds)
}

#[test]
fn comparisons_with_a_meaning_are_true_and_their_opposites_are_false() {
    for expr in [
        "decimal < 2 and not decimal > 100 and decimal == 1.5 and 1 < decimal <= 1.5",
        "decimal == '1.5' and decimal != '1.50' and decimal != params.version and decimal == scaled",
        "out == 10 and out > 9 and ten > '9' and n == '3' and '1e+20' > 99 and '-Infinity' < -1 and '0.1' == 0.1",
        "huge > 9223372036854775808 and '0042' == 42 and '0042' != '42' and '09' < '10'",
        "decimal * 2 == 3 and ten * 2 == 20 and ten + ten == 20 and decimal - 1 == 0.5 and -decimal < 0",
        "'v' + ten == 'v10' and word + ten == 'ready10' and '0' * 2 == '00' and empty + [1] == [1]",
        "decimal | round == 2 and decimal | abs == 1.5 and out | int == 10 and out | float == 10 and ten is even",
        "lags | max == 100.25 and lags | min == 9.5 and lags | sum == 129.75 and lags | sort | first == 9.5",
        "(rows | max(attribute='1'))[0] == 2 and lags | sort(reverse=true) == [100.25, 20, 9.5]",
        "lags | select('gt', 10) | list == [20, 100.25] and decimal is lt 2 and 9.5 in lags",
        "rows[0] == [1, 2.5, false] and [2, 10, 't'] in rows and 'x' not in rows[0] and [15, 10] > [15, 9]",
        "t == true and f == false and not f and not (f and t) and f is false and not f | bool and not '0.00'",
        "rows | selectattr('2') | list | length == 1 and (1 if f else 2) == 2 and false != 'quorum'",
        "'0/10000000' > '0/9000000' and '10 MB' > '9 MB' and '2026-01-02' < '2026-10-01'",
        "'0000000100000000000000E1' < '000000010000000100000000' and 'a' < 'b'",
        "null is none and null == none and n != none and null in [none, 1] and null == params.unset",
        "sqlstate != '25006' and n != '' and null | int(default=7) == 7 and null | default(0, true) < 1",
        "(null is none or null < 5) and (null < 5 or null is none) and (null != 'a' or null is none)",
    ] {
        assert_eq!(holds(expr, &ctx(), Purpose::Expect).map(|truth| truth.holds), Ok(true), "{expr}");
        assert_eq!(truth(&format!("not ({expr})"), Purpose::Expect), Some(false), "{expr}");
    }
}

#[test]
fn comparisons_without_a_meaning_have_no_result_either_way() {
    let all = "null < 1000; null >= null2; word > 100; word != 0; blank < 1; blank != 0; blank < 'a'; nan > 1; \
        nan | float != 1; nan | int == 0; rows > 0; rows != 0; rows != ''; row != 1; empty < [1]; t > 0; true > 0; \
        word == true; '900 kB' > '1 MB'; 3 in rows; word in gaps; blank in word; null in word; 'a' in null; 1 is in n; \
        null is lt 5; 0 < n < word; null | int < 5; null | float < 5; blank | int == 0; null + 1 > 0; null * 2 < 1; \
        null | string != 'a'; 'x' in null | lower; null | trim; null ~ '' != 'a'; null | list == []; null[:1] == []; \
        null | join == ''; null | select | list == []; gaps | max < 5; gaps | sum < 5; gaps | map('int') | max < 5; \
        gaps | select('gt', 5) | list == []; [1, word] | max > 0; empty | max < 5; empty | first < 5; word is odd; \
        null is startingwith 'N'; word is startingwith blank; rows is endingwith ']'; null is divisibleby 2; \
        word > 1 or true; missing";
    for expr in all.split("; ") {
        for purpose in [Purpose::Expect, Purpose::Never, Purpose::When] {
            assert_eq!([truth(expr, purpose), truth(&format!("not ({expr})"), purpose)], [None; 2], "{expr}");
        }
    }
}

#[test]
fn a_missing_value_can_fail_a_step_but_not_pass_it() {
    for expr in ["null != 'a'", "not null == 0", "null not in [1]", "null == null2", "null is ne 1", "n != null"] {
        let opposite = format!("not ({expr})");
        assert_eq!([truth(expr, Purpose::Expect), truth(&opposite, Purpose::Never)], [None; 2], "{expr}");
        assert_eq!([truth(&opposite, Purpose::Expect), truth(expr, Purpose::When)], [Some(false), Some(true)]);
    }
    assert_eq!(truth("null != 1 if n else false", Purpose::Expect), None);
    assert_eq!(truth("null", Purpose::Never), None);
    assert_eq!(truth("cluster.leader != 'a'", Purpose::Expect), None);
    assert_eq!(truth("cluster.leader == 'a'", Purpose::Never), Some(false));
}

#[test]
fn the_largest_answer_can_be_compared() {
    let context = json!({"body": "a".repeat(4 << 20)});
    assert!(holds("body != '' and 'b' not in body", &context, Purpose::Expect).unwrap().holds);
}

#[test]
fn captures_and_templates_follow_the_same_rules() {
    assert_eq!(value("[decimal, decimal > 100, lags | max]", &ctx()), Ok(json!(["1.5", false, "100.25"])));
    assert_eq!(render("{% if decimal > 100 or f %}big{% else %}small{% endif %}", &ctx()).as_deref(), Ok("small"));
    assert!(render("lag: {{ 'small' if null < 1000 }}", &ctx()).is_err());
}

#[test]
fn the_error_has_both_values_and_the_remedy() {
    let error = |lang| labrun_locale::within(lang, || value("word > 100", &ctx()).unwrap_err());
    assert_eq!(error(Lang::En).message, "a text (\"ready\") cannot be compared with a number (100)");
    assert_eq!(error(Lang::En).message.get(Lang::Ru), "строка (\"ready\") и число (100) несравнимы");
    assert!(error(Lang::En).help.unwrap().en().contains("return only a number"));
}

#[test]
fn a_result_is_explained_by_its_values() {
    let explained = |expr| holds(expr, &ctx(), Purpose::Expect).expect(expr).to_string();
    assert_eq!(explained("(n > 4 or (n + 1) * 2 < 2) or word in ['a']"), "n = 3, (n + 1) * 2 = 8, word = \"ready\"");
    assert_eq!([explained("gone is defined"), explained("1 == 2")], ["gone is undefined", "it is false"]);
    let subjects = ["up == [a]", "'x' not in out", "a is not none and a != b", "a in [b]", "a and b"].map(subject);
    assert_eq!(subjects, [Some("up"), Some("out"), Some("a"), Some("a"), None]);
    let values = [json!([1, 2, 3, 4, 5, 6, 7]), json!([]), json!([{"node": "a", "lag": null}]), json!("a\n b")];
    assert_eq!(values.map(|it| plain_text(&it)), ["1, 2, 3, 4, 5 and 2 more", "none", "(node: a, lag: none)", "a b"]);
    assert!(plain_text(&json!("слово ".repeat(100))).en().ends_with(" слово…"));
}

/// What a generated value means, whatever its form is.
#[derive(Debug, Clone, PartialEq, PartialOrd)]
enum Meaning {
    Quarters(i32),
    Word(String),
    List(i32),
    Boolean(bool),
    Mapping(i32),
    Null,
}

fn typed() -> impl Strategy<Value = (Meaning, Value)> {
    // 0 and 1 also equal booleans.
    let number = (prop_oneof![-44..0, 5..44], 0..4_usize).prop_map(|(quarters, form)| {
        let n = f64::from(quarters) / 4.0;
        let forms = [json!(n), json!(n.to_string()), json!(format!("{n:.4}")), json!(format!("{n:e}"))];
        (Meaning::Quarters(quarters), forms[form].clone())
    });
    prop_oneof![
        3 => number,
        1 => (2..11).prop_map(|n| (Meaning::Quarters(n * 4), json!(n))),
        1 => "[a-c]{1,2}".prop_map(|word| (Meaning::Word(word.clone()), json!(word))),
        1 => (0..3).prop_map(|n| (Meaning::List(n), json!([n]))),
        1 => any::<bool>().prop_map(|truth| (Meaning::Boolean(truth), json!(truth))),
        1 => (0..3).prop_map(|n| (Meaning::Mapping(n), json!({"n": n}))),
        1 => Just((Meaning::Null, Value::Null)),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 600, rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn every_operator_follows_the_meaning_of_its_values((a, left) in typed(), (b, right) in typed()) {
        let is_same_type = std::mem::discriminant(&a) == std::mem::discriminant(&b);
        let has_null = a == Meaning::Null || b == Meaning::Null;
        let has_order = is_same_type && matches!(a, Meaning::Quarters(_) | Meaning::Word(_) | Meaning::List(_));
        let has_equality = is_same_type || has_null || (left.is_string() && right.is_string());
        let context = json!({"a": left, "b": right});
        for (forms, result, has_meaning) in [
            (["a == b", "a is eq b", "not a != b"], a == b, has_equality),
            (["a != b", "a is ne b", "not b == a"], a != b, has_equality),
            (["a < b", "b > a", "[a] | select('lt', b) | list"], a < b, has_order),
            (["a >= b", "b <= a", "a is ge b"], a >= b, has_order),
        ] {
            let expected = (has_meaning && !(has_null && result)).then_some(result);
            for expr in forms {
                let found = holds(expr, &context, Purpose::Expect).ok().map(|truth| truth.holds);
                prop_assert_eq!(found, expected, "{} with {}", expr, context);
            }
        }
        let found = holds("a in [b]", &context, Purpose::When).ok().map(|truth| truth.holds);
        prop_assert_eq!(found, has_equality.then_some(a == b), "{}", context);
    }
}
