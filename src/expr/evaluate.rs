//! Evaluates expressions and renders templates.

use labrun_locale::{Text, text};
use minijinja::syntax::SyntaxConfig;
use minijinja::value::Serde;
use minijinja::{Environment, Error, ErrorKind};
use serde::Serialize;
use serde_json::Value;

use super::environments::{bounded, is_template, page_syntax, strict_environment};
use super::failure::{ExprError, error, explained};
use super::plain;
use super::strict::Strict;
use super::truth::{self, Purpose, Truth};

/// A template of a report that compares values as checks do.
pub fn strict_page(template: &str) -> String {
    Strict::page(template).template(page_syntax())
}

/// Evaluates an expression.
pub fn value(expr: &str, ctx: &impl Serialize) -> Result<Value, ExprError> {
    let evaluated = || {
        let strict = Strict::new(expr).defined(&minijinja::machinery::parse_expr(expr)?);
        strict_environment().compile_expression_owned(strict)?.eval(minijinja::Value::from(Serde(ctx)))
    };
    let value = evaluated().map_err(|error| explained(expr, &error, true))?;
    serde_json::to_value(&value).map_err(|error| ExprError {
        source_text: expr.to_owned(),
        message: text!("значение нельзя преобразовать: {error}", "its value cannot be converted: {error}"),
        range: None,
        help: None,
        has_wrong_types: false,
    })
}

/// Evaluates a template. The result is typed if the template is exactly one `{{ expression }}`, otherwise it is text.
pub fn eval(template: &str, ctx: &impl Serialize) -> Result<Value, ExprError> {
    match sole_expression(template) {
        Some(expr) => value(expr, ctx),
        None => render(template, ctx).map(Value::String),
    }
}

/// Applies [`eval`] to every string in a value. Other values are not changed.
pub fn eval_all(value: &Value, ctx: &impl Serialize) -> Result<Value, ExprError> {
    Ok(match value {
        Value::String(text) => eval(text, ctx)?,
        Value::Array(items) => Value::Array(items.iter().map(|item| eval_all(item, ctx)).collect::<Result<_, _>>()?),
        Value::Object(map) => Value::Object(
            map.iter().map(|(key, item)| Ok((key.clone(), eval_all(item, ctx)?))).collect::<Result<_, ExprError>>()?,
        ),
        plain => plain.clone(),
    })
}

/// Renders a template as text.
pub fn render(template: &str, ctx: &impl Serialize) -> Result<String, ExprError> {
    if !is_template(template) {
        return Ok(template.to_owned());
    }
    rendered(&strict_environment(), template, ctx)
}

fn rendered(env: &Environment<'_>, template: &str, ctx: &impl Serialize) -> Result<String, ExprError> {
    let strict = Strict::new(template).template(SyntaxConfig::default());
    env.render_str(&strict, Serde(ctx)).map_err(|error| explained(template, &error, false))
}

/// Renders a template as a message for people, with its values as in [`plain_text`].
pub fn message(template: &str, ctx: &impl Serialize) -> Result<String, ExprError> {
    let mut env = strict_environment();
    env.set_formatter(|out, _, value| {
        let text = value.as_str().map_or_else(|| plain::text(value).to_string(), str::to_owned);
        std::fmt::Write::write_str(out, if value.is_undefined() { "" } else { &text }).map_err(Error::from)
    });
    rendered(&env, template, ctx)
}

/// A value as a short part of a sentence, without JSON.
pub fn plain_text(value: &Value) -> Text {
    plain::text(&minijinja::Value::from(Serde(value)))
}

/// Renders a template as a statement for readers: a value that is `none` or empty is an error.
pub fn statement(template: &str, ctx: &impl Serialize) -> Result<String, ExprError> {
    let mut env = strict_environment();
    env.set_formatter(|out, _, value| std::fmt::Write::write_str(out, &present(value)?).map_err(Error::from));
    rendered(&env, template, ctx)
}

/// The text of a value in a sentence, or an error if it would leave a gap there.
pub fn present(value: &minijinja::Value) -> Result<String, Error> {
    let message = match value.to_string() {
        _ if value.is_undefined() || value.is_none() => text!("значения нет", "the value does not exist"),
        text if text.trim().is_empty() => text!("значение пустое", "the value is empty"),
        text => return Ok(text),
    };
    Err(error(ErrorKind::UndefinedError, message))
}

/// Evaluates an expression as a condition, with the values of its parts.
pub fn holds(expr: &str, ctx: &impl Serialize, purpose: Purpose) -> Result<Truth, ExprError> {
    truth::evaluate(expr, minijinja::Value::from(Serde(ctx)), purpose, None)
        .map_err(|error| explained(expr, &error, true))
}

/// The expression, if the template is exactly one `{{ expression }}`.
fn sole_expression(template: &str) -> Option<&str> {
    let inner = template.trim().strip_prefix("{{")?.strip_suffix("}}")?;
    let inner = inner.strip_prefix('-').unwrap_or(inner);
    let inner = inner.strip_suffix('-').unwrap_or(inner);
    bounded().compile_expression(inner).is_ok().then_some(inner)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::json;

    use super::*;
    use crate::types::language::{self, LAB};
    use crate::{check_expression, check_template, environment};

    fn ctx() -> Value {
        json!({
            "count": 3,
            "leader": "pg-slave",
            "rows": [[1, "a"], [2, "b"]],
            "cluster": {"leader": "pg-slave", "members": [{"role": "leader"}, {"role": "replica"}], "lag": null},
        })
    }

    #[test]
    fn a_single_expression_keeps_its_type() {
        assert_eq!(eval("{{ count }}", &ctx()), Ok(json!(3)));
        assert_eq!(eval(" {{- rows[0] -}} ", &ctx()), Ok(json!([1, "a"])));
        assert_eq!(eval("{{ cluster.lag }}", &ctx()), Ok(json!(null)));
        assert_eq!(eval("{{ '}}' }}", &ctx()), Ok(json!("}}")));
    }

    #[test]
    fn anything_else_is_text() {
        assert_eq!(eval("{{ count }}{{ count }}", &ctx()), Ok(json!("33")));
        assert_eq!(eval("n = {{ count }}", &ctx()), Ok(json!("n = 3")));
        assert_eq!(eval("plain", &ctx()), Ok(json!("plain")));
        assert_eq!(render("<{{ leader }}>", &ctx()).as_deref(), Ok("<pg-slave>"));
    }

    #[test]
    fn every_string_of_a_value_is_a_template() {
        let with = json!({"node": "{{ leader }}", "limits": [1, "{{ count + 1 }}"], "on": true});
        assert_eq!(eval_all(&with, &ctx()), Ok(json!({"node": "pg-slave", "limits": [1, 4], "on": true})));
    }

    #[test]
    fn undefined_values_are_errors() {
        for expr in ["missing", "cluster.missing", "cluster.missing == 1", "missing.deeper"] {
            let error = value(expr, &ctx()).expect_err(expr);
            assert!(error.message.en().contains("undefined"), "{error}");
        }
        assert_eq!(value("missing is defined", &ctx()), Ok(json!(false)));
        assert_eq!(value("missing | default(7)", &ctx()), Ok(json!(7)));
    }

    #[test]
    fn the_help_explains_braces_around_an_expression() {
        let error = holds("{{ count == 3 }}", &ctx(), Purpose::Expect).expect_err("braces");
        assert_eq!(
            error.help.as_ref().map(labrun_locale::Text::en),
            Some("write the expression without `{{` and `}}`")
        );
    }

    #[test]
    fn the_location_of_an_error_covers_whole_characters() {
        for text in ["count == №", "😀", "{{ я № }}"] {
            let errors = [check_expression(text), check_template(text)];
            for range in errors.into_iter().filter_map(|checked| checked.err()?.range) {
                assert!(text.get(range.clone()).is_some(), "{range:?} of {text}");
            }
        }
    }

    #[test]
    fn endless_computations_are_stopped() {
        for template in [
            "{% for a in range(100000) %}{% for b in range(100000) %}{{ a * b }}{% endfor %}{% endfor %}",
            "{{ 'x' * 1000000000 }}",
            "{% macro f(n) %}{{ f(n + 1) }}{% endmacro %}{{ f(0) }}",
        ] {
            assert!(render(template, &ctx()).is_err(), "{template}");
        }
        assert!(
            value("range(100000) | map('string') | map('upper') | map('lower') | join('x') | length", &ctx()).is_err()
        );
    }

    #[test]
    fn the_used_names_are_found() {
        let names = check_expression("cluster.leader != old and rows[0] == range(3)").expect("well-formed");
        assert_eq!(names.into_iter().collect::<Vec<_>>(), ["cluster.leader", "old", "rows"]);
        let names = check_template("{% for m in members %}{{ m.name }}{% endfor %}").expect("well-formed");
        assert_eq!(names.into_iter().collect::<Vec<_>>(), ["members"]);
        assert!(check_template("{{ a").is_err());
        assert!(check_expression("a ==").is_err());
    }

    /// The names under a heading of an environment's debug output, which is the only place that lists them.
    fn listed(heading: &str) -> BTreeSet<String> {
        let text = format!("{:#?}", environment());
        let (_, rest) = text.split_once(&format!("{heading}: ")).expect(heading);
        let lines = rest.lines().skip(1).take_while(|line| !matches!(line.trim(), "]," | "},"));
        lines.filter_map(|line| Some(line.split('"').nth(1)?.to_owned())).collect()
    }

    #[test]
    fn the_tables_contain_all_filters_tests_and_functions() {
        let names = |names: Vec<&str>| names.into_iter().map(str::to_owned).collect::<BTreeSet<_>>();
        let filters = LAB.all_filters().flat_map(|filter| filter.names).copied();
        assert_eq!(names(filters.collect()), listed("filters"));
        assert_eq!(names(language::TESTS.iter().flat_map(|test| test.names).copied().collect()), listed("tests"));
        assert_eq!(names(LAB.all_functions().map(|function| function.name).collect()), listed("globals"));
    }
}
