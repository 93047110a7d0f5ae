//! Expressions and templates. Only this module uses minijinja.
//!
//! A lab is untrusted, so the environment is limited: there are limits for computation, data and recursion, no files
//! can be loaded, and undefined names are errors. There are two kinds of text:
//!
//! - an *expression* (`expect`, `require`, `when`, `capture`, `until`) is written without braces: `count == 3`;
//! - a *template* (everything else) is text that can contain `{{ expressions }}`. A template that consists of exactly one
//!   `{{ expression }}` keeps the value's type; any other becomes text.

mod answer;
mod builtins;
mod compare;
#[cfg(test)]
mod compare_tests;
mod extract;
pub mod infer;
mod mismatch;
mod number;
mod outline;
mod plain;
mod rows;
mod search;
mod strict;
#[cfg(test)]
mod strict_tests;
mod syntax;
mod truth;

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::LazyLock;

use minijinja::syntax::SyntaxConfig;
use minijinja::value::Serde;
use minijinja::{Environment, Error, ErrorKind, UndefinedBehavior};
use serde::Serialize;
use serde_json::Value;

pub use answer::{Answer, forbidden_entry};
use infer::{Scope, Unknown};
use mismatch::Mismatch;
pub use outline::{Named, Outline};
pub use plain::brief;
pub use rows::{constant_index, equal_sides};
use strict::Strict;
pub use truth::{Purpose, Truth, compared_sides, constant_parts, subject};

use crate::types::Type;
use crate::types::language::{LAB, Language};
use crate::{Text, text};

/// The limit for an expression or a small template: about one unit for each step, and one for every 64 bytes of output.
const FUEL: u64 = 400_000;
/// The limit for a whole page, such as a report or a configuration file.
const PAGE_FUEL: u64 = 20_000_000;
/// The recursion limit of templates.
const RECURSION: usize = 100;

/// The help for undefined values.
fn optional() -> Text {
    text!(
        "проверьте его с помощью `ИМЯ is defined` или задайте значение по умолчанию: `ИМЯ | default(…)`",
        "test with `NAME is defined`, or set a default with `NAME | default(…)`"
    )
}

/// An error in an expression or a template.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
#[error("`{source_text}`: {message}")]
#[diagnostic(code(LR0121))]
pub struct ExprError {
    /// The expression or template.
    pub source_text: String,
    /// What is wrong.
    pub message: Text,
    /// The location in the text in bytes, if known.
    pub range: Option<Range<usize>>,
    /// A help text, if there is one.
    #[help]
    pub help: Option<Text>,
    /// Whether its values have the wrong types, which only the author can correct.
    pub has_wrong_types: bool,
}

/// Creates the environment for reports, whose templates come from [`strict_page`].
pub fn report_environment() -> Environment<'static> {
    let mut env = strict_environment();
    env.set_fuel(Some(PAGE_FUEL));
    env.set_syntax(page_syntax());
    env
}

/// A template of a report that compares values as checks do.
pub fn strict_page(template: &str) -> String {
    Strict::page(template).template(page_syntax())
}

fn strict_environment() -> Environment<'static> {
    static STRICT: LazyLock<Environment<'static>> = LazyLock::new(|| {
        let mut env = bounded();
        builtins::install(&mut env);
        search::install(&mut env);
        extract::install(&mut env);
        env
    });
    STRICT.clone()
}

/// Creates the environment for configuration files. Callers add templates, filters and functions.
pub fn environment<'source>() -> Environment<'source> {
    let mut env = bounded();
    extract::install(&mut env);
    env.set_fuel(Some(PAGE_FUEL));
    env
}

fn bounded<'source>() -> Environment<'source> {
    let mut env = Environment::new();
    env.set_undefined_behavior(UndefinedBehavior::Strict);
    env.set_recursion_limit(RECURSION);
    env.set_fuel(Some(FUEL));
    env.set_debug(true);
    env.set_auto_escape_callback(|_| minijinja::AutoEscape::None);
    env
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

/// Checks the syntax of an expression, and returns the names that it uses.
pub fn check_expression(expr: &str) -> Result<BTreeSet<String>, ExprError> {
    let env = bounded();
    let compiled = env.compile_expression(expr).map_err(|error| explained(expr, &error, true))?;
    Ok(compiled.undeclared_variables(true).into_iter().filter(|name| !is_global(&env, name)).collect())
}

/// Checks the syntax of a template, and returns the names that it uses.
pub fn check_template(template: &str) -> Result<BTreeSet<String>, ExprError> {
    if !is_template(template) {
        return Ok(BTreeSet::new());
    }
    let env = bounded();
    let compiled = env.template_from_str(template).map_err(|error| explained(template, &error, false))?;
    Ok(compiled.undeclared_variables(true).into_iter().filter(|name| !is_global(&env, name)).collect())
}

/// Finds the unknown names in an expression, and the type of its value.
pub fn unknown_in_expression(expr: &str, scope: &dyn Scope) -> Result<(Type, Vec<Unknown>), ExprError> {
    bounded().compile_expression(expr).map_err(|error| explained(expr, &error, true))?;
    Ok(infer::expression(expr, LAB, scope))
}

/// Finds the unknown names in a template of a lab or a check.
pub fn unknown_in_template(template: &str, scope: &dyn Scope) -> Result<Vec<Unknown>, ExprError> {
    if !is_template(template) {
        return Ok(Vec::new());
    }
    bounded().template_from_str(template).map_err(|error| explained(template, &error, false))?;
    Ok(infer::template(template, SyntaxConfig::default(), LAB, scope))
}

/// Finds the unknown names in a template for a whole page.
pub fn unknown_in_page(template: &str, language: Language, scope: &dyn Scope) -> Result<Vec<Unknown>, ExprError> {
    let mut env = environment();
    env.set_syntax(page_syntax());
    env.template_from_str(template).map_err(|error| explained(template, &error, false))?;
    Ok(infer::template(template, page_syntax(), language, scope))
}

/// The syntax of templates for whole pages: the line of a block tag is removed, so that templates can use line breaks and
/// indentation.
pub fn page_syntax() -> SyntaxConfig {
    SyntaxConfig::builder().trim_blocks(true).lstrip_blocks(true).build().unwrap_or_default()
}

/// Whether a text contains template syntax.
pub fn is_template(text: &str) -> bool {
    ["{{", "{%", "{#"].iter().any(|mark| text.contains(mark))
}

fn is_global(env: &Environment<'_>, path: &str) -> bool {
    let root = path.split('.').next().unwrap_or(path);
    env.globals().any(|(name, _)| name == root)
}

/// An error of minijinja has one language, so its source keeps both.
fn error(kind: ErrorKind, message: Text) -> Error {
    Error::new(kind, message.to_string()).with_source(message)
}

fn mismatch_of(error: &Error) -> Option<&Mismatch> {
    std::error::Error::source(error)?.downcast_ref()
}

/// The expression, if the template is exactly one `{{ expression }}`.
fn sole_expression(template: &str) -> Option<&str> {
    let inner = template.trim().strip_prefix("{{")?.strip_suffix("}}")?;
    let inner = inner.strip_prefix('-').unwrap_or(inner);
    let inner = inner.strip_suffix('-').unwrap_or(inner);
    bounded().compile_expression(inner).is_ok().then_some(inner)
}

fn explained(source: &str, error: &Error, bare: bool) -> ExprError {
    let detail = error.detail().map_or_else(|| error.kind().to_string(), str::to_owned);
    let message = match error.kind() {
        ErrorKind::OutOfFuel => {
            text!("вычисление превышает допустимый объём", "the computation exceeds the limit")
        }
        ErrorKind::UndefinedError if error.detail().is_none() => {
            text!("использовано неопределённое значение", "it uses an undefined value")
        }
        // These are minijinja's own words.
        ErrorKind::UndefinedError if detail.ends_with("` is undefined") => {
            Text::new(detail.replace("` is undefined", "` не определено"), detail)
        }
        ErrorKind::SyntaxError => text!("синтаксическая ошибка: {detail}", "syntax error: {detail}"),
        _ => match std::error::Error::source(error) {
            Some(own) if own.is::<Text>() || own.is::<Mismatch>() => Text::of(own),
            _ => Text::Same(detail),
        },
    };
    let wrapped = bare && source.trim_start().starts_with("{{") && error.kind() == ErrorKind::SyntaxError;
    ExprError {
        source_text: source.to_owned(),
        message,
        // Other errors have their location in the strict text.
        range: error
            .range()
            .filter(|_| error.kind() == ErrorKind::SyntaxError)
            .and_then(|range| whole_characters(source, range)),
        has_wrong_types: mismatch_of(error).is_some_and(|mismatch| !mismatch.is_about_none()),
        help: match error.kind() {
            _ if wrapped => {
                Some(text!("напишите выражение без `{{{{` и `}}}}`", "write the expression without `{{{{` and `}}}}`"))
            }
            ErrorKind::UndefinedError => Some(optional()),
            _ => mismatch_of(error).map(Mismatch::remedy),
        },
    }
}

/// Extends the range to whole characters. `None` if it is empty or outside the text.
fn whole_characters(text: &str, range: Range<usize>) -> Option<Range<usize>> {
    let start = (0..=range.start.min(text.len())).rev().find(|start| text.is_char_boundary(*start))?;
    let end = (range.end..=text.len()).find(|end| text.is_char_boundary(*end))?;
    (start < end).then_some(start..end)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::types::language;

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
        assert_eq!(error.help.as_ref().map(crate::Text::en), Some("write the expression without `{{` and `}}`"));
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
