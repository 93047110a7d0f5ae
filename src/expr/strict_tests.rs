//! Undefined values are refused, and nothing else changes when an expression is printed again.

use minijinja::value::Serde;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::environments::bounded;
use super::{ExprError, Purpose, Truth, render, value};

fn holds(expr: &str, ctx: &Value) -> Result<Truth, ExprError> {
    super::holds(expr, ctx, Purpose::Expect)
}

fn ctx() -> Value {
    json!({
        "cluster": {"leader": "a", "members": [{"node": "a", "role": "leader"}, {"node": "b", "role": "replica"}]},
        "old": "a", "none": null, "rows": [[1], []], "n": 2,
    })
}

#[test]
fn an_undefined_value_has_no_truth() {
    for (expr, named) in [
        ("cluster.leadr is none", "cluster.leadr"),
        ("cluster.leadr is not none", "cluster.leadr"),
        ("not cluster.leadr is none", "cluster.leadr"),
        ("gone is not none and true", "gone"),
        ("cluster.leadr is eq 'a'", "cluster.leadr"),
        ("'a' is ne cluster.leadr", "cluster.leadr"),
        ("'a' is ne(cluster.leadr)", "cluster.leadr"),
        ("old is not in [cluster.leadr]", "cluster.leadr"),
        ("old not in [cluster.leadr, 'b']", "cluster.leadr"),
        ("[cluster.leadr] | length == 1", "cluster.leadr"),
        ("{'a': cluster.leadr} | length == 1", "cluster.leadr"),
        ("dict(a=cluster.leadr) | length == 1", "cluster.leadr"),
        ("(cluster.leadr or false) == false", "cluster.leadr"),
        ("(false or cluster.leadr) is none", "cluster.leadr"),
        ("('a' if false) is not none", "'a' if false"),
        ("cluster.members[5] is none", "cluster.members[5]"),
        ("cluster.members[cluster.leadr:] | length == 2", "cluster.leadr"),
        ("(cluster.members | selectattr('role', 'eq', 'down') | first) is not none", "| first"),
        ("cluster.members | selectattr('stat', 'equalto', 'failed') | list | length == 0", "stat"),
        ("cluster.members | rejectattr('stat') | list | length == 2", "stat"),
        ("cluster.members | map(attribute='stat') | list | length == 2", "stat"),
        ("cluster.members | sort(attribute='node, stat') | length == 2", "stat"),
        ("cluster.members | groupby('stat') | length == 1", "stat"),
        ("cluster.members | unique(attribute='stat') | list | length == 1", "stat"),
        ("cluster.members | sum('stat') == 0", "stat"),
        ("(cluster.members + []) | max(attribute='stat') is mapping", "stat"),
        ("rows | map('first') | list == [1]", "item"),
        ("cluster.leadr | tojson == 'null'", "cluster.leadr"),
        ("cluster.leadr | bool == false", "cluster.leadr"),
    ] {
        let error = holds(expr, &ctx()).map(|truth| truth.holds).expect_err(expr);
        assert!(error.message.en().contains(named), "{expr}: {error}");
        assert!(
            error.message.en().contains("is undefined") || error.message.en().contains("no field"),
            "{expr}: {error}"
        );
    }
    for template in ["{% if cluster.leadr is none %}x{% endif %}", "{% set x = [gone] %}", "{{ [gone] | length }}"] {
        render(template, &ctx()).expect_err(template);
    }
}

#[test]
fn correct_expressions_keep_their_value() {
    for expr in [
        "gone is not defined and cluster.leadr is undefined",
        "gone | default('x') == 'x' and cluster.leadr | default(gone, true) is undefined",
        "(gone is defined and gone is none) or old is eq 'a'",
        "none is none and old is not none and not old is none",
        "n is divisibleby 2 and n is divisibleby(2) and (n + 2) is eq(n * 2)",
        "old in [cluster.leader, 'b'] and old is in ['a'] and old not in ['b']",
        "-n | abs == 2 and (n if n else 3) | string == '2'",
        "(cluster.members | selectattr('role', 'equalto', 'leader') | first).node == old",
        "cluster.members | selectattr('stat', 'undefined') | list | length == 2",
        "cluster.members | map(attribute='stat', default=0) | sum == 0",
        "cluster.members | map(attribute='node') | map('upper') | join(',') == 'A,B'",
        "(cluster.members | sort(attribute='role,node', reverse=true) | list)[0].node == 'b'",
        "rows[0] | first == 1 and rows[0][0:] == [1] and rows[n - 1] == []",
        "({'a': [old]}.a | first) == 'a' and range(n) | list == [0, 1]",
        "1 < n < 3 and 'x' ~ old == 'xa'",
    ] {
        assert!(holds(expr, &ctx()).expect(expr).holds, "{expr}");
    }
    assert_eq!(value("cluster.members | map(attribute='node')", &ctx()), Ok(json!(["a", "b"])));
    let text =
        "{% for m in cluster.members if m.role is eq 'leader' %}{{ loop.index }}{{ m.node | upper }}{% endfor %}";
    assert_eq!(render(text, &ctx()).as_deref(), Ok("1A"));
}

#[test]
fn a_false_value_from_postgresql_does_not_hold() {
    let first = |value: &str| holds("first", &json!({"first": value})).expect("a value").holds;
    assert!(first("t") && first("false positives") && !first("f") && !first(""));
}

#[test]
fn all_statements_keep_their_meaning() {
    for template in [
        "{% set a, b = n + 1, old %}{{ a }}{{ b }}{% with c = (n + 1) * 2 %}{{ c }}{% endwith %}",
        "{% set a | replace(old, 'b') | upper %}a{% endset %}{{ a }}{% filter indent(n) %}x\ny{% endfilter %}",
        "{% macro m(a, b=n > 1) %}{{ a }}{{ b }}{{ caller() }}{% endmacro %}{% call m(-n) %}x{% endcall %}",
        "{% for r in rows if not r in [[]] recursive %}{{ loop(r) if r is sequence else r }}{% endfor %}",
        " {{- (old) not in ['b'] -}} {%if(n)>1%}{{ {'a': {'b': ')'}}.a.b }}{%endif%}{{ rows.0.0 }}{{ 'a' 'b' }}",
        "{{ old[::-1] }}{{ '-' * n }}{{ 2 ** n ** 2 - n - 1 }}{{ range(*[1, 3]) | list }}{{ 'x' if not n }}",
    ] {
        let plain = bounded().render_str(template, Serde(ctx())).expect(template);
        assert_eq!(render(template, &ctx()), Ok(plain));
    }
}

/// Random expressions whose values all exist.
fn expression() -> impl Strategy<Value = String> {
    let leaf =
        prop::sample::select(vec!["n", "old", "'a'", "3", "none", "rows", "cluster.leader", "rows[0]", "rows[0][0]"]);
    leaf.prop_map(str::to_owned).prop_recursive(5, 40, 3, |inner| {
        let filter = prop::sample::select(vec!["string", "list", "length", "map('string')", "default(1)", "sort"]);
        let test = prop::sample::select(vec!["none", "not none", "defined", "eq 3", "eq(n)", "in [1, old]", "ne n"]);
        let operator = prop::sample::select(vec!["and", "or", "==", "in", "not in", "+", "~", "<"]);
        prop_oneof![
            (inner.clone(), filter).prop_map(|(value, filter)| format!("{value} | {filter}")),
            (inner.clone(), test).prop_map(|(value, test)| format!("({value} is {test})")),
            (inner.clone(), operator, inner.clone())
                .prop_map(|(one, operator, other)| format!("{one} {operator} {other}")),
            (inner.clone(), inner.clone()).prop_map(|(one, other)| format!("[{one}, {other}]")),
            (inner.clone(), inner.clone(), inner.clone()).prop_map(|(a, b, c)| format!("({a} if {b} else {c})")),
            inner.clone().prop_map(|value| format!("({value})")),
            inner.clone().prop_map(|value| format!("not {value}")),
            inner.prop_map(|value| format!("{{'a': {value}}}.a")),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 512, rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_text_can_be_evaluated(text in "([a-cя]|\\\\?'|\"|\\{\\{|\\}\\}|\\{%|%\\}| (is|in|not|if|else|and) |[ .|()\\[\\],:~\r\n\t-]|none|'я'){0,16}") {
        let (expression, template) = (holds(&text, &ctx()), render(&text, &ctx()));
        for error in [expression.err(), template.err()].into_iter().flatten() {
            prop_assert!(!error.message.en().contains("simpler way"), "{:?}", text);
            prop_assert!(error.range.is_none_or(|range| text.get(range).is_some()), "{:?}", text);
        }
    }

    #[test]
    fn values_that_exist_are_not_changed(expr in expression()) {
        let env = bounded();
        let plain = env.compile_expression(&expr).map(|compiled| compiled.eval(minijinja::Value::from(Serde(ctx()))));
        let strict = value(&expr, &ctx());
        if let (Ok(Ok(plain)), false) = (plain, expr.contains("string") || expr.contains('~')) {
            match &strict {
                Ok(strict) => prop_assert_eq!(strict, &serde_json::to_value(&plain).expect("JSON"), "{}", expr),
                Err(error) => prop_assert!(error.message.en().contains("compared") || error.message.en().contains("NULL"), "{}", error),
            }
        }
        let in_template = render(&format!("{{% set x = {expr} %}}{{{{ x | tojson }}}}"), &ctx());
        prop_assert_eq!(in_template.ok().map(|text| serde_json::from_str(&text).expect("JSON")), strict.ok(), "{}", expr);
    }
}
