//! Evaluates the conditions of a step, and says in plain words which one is not met.

pub(crate) mod truncated;
pub(crate) mod words;

use serde::Deserialize;
use serde_json::Value;

use self::words::has_word;
use labrun_lab::expr::{self, Answer, ExprError, Purpose, Truth};
use labrun_lab::locale::Lang;
use labrun_lab::locale::{self};
use labrun_lab::model::{Condition, StepCondition, Text};
use labrun_lab::results::SqlFileResult;
use labrun_lab::text;

/// The key under which a step lists a condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Clause {
    Require,
    Expect,
    Never,
    Until,
}

/// A condition that is not met, or that has no value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnmetCondition {
    /// Whether it has no value, which proves nothing about the system under test.
    pub is_unknown: bool,
    /// The message at the end of the step.
    pub reason: Text,
    /// The message while the step waits.
    pub waiting: Text,
    /// The expression with its values, unless the reason is the same.
    pub evidence: Option<Text>,
    /// Its expression.
    pub expression: String,
    /// What a student is told if it has no value. This has no advice for the lab's author.
    pub for_students: Option<Text>,
}

/// `stated` is the condition in words, or its expression.
fn for_students(stated: &Text, error: Option<&ExprError>) -> Option<Text> {
    let message = &error?.message;
    Some(text!("нет значения для {stated}: {message}", "there is no value for {stated}: {message}"))
}

/// A condition of any clause.
pub struct Assertion<'a> {
    clause: Clause,
    expression: &'a str,
    /// A template: for `until` what is missing, otherwise what the expression states.
    text: Option<Text>,
    now: Option<&'a str>,
    answer: Option<Answer>,
}

/// The first condition that is not met. One without a value says less, so it counts only if there is no other.
pub fn first_unmet<'a>(all: impl Iterator<Item = Assertion<'a>>, context: &Value) -> Option<UnmetCondition> {
    let mut unknown = None;
    for assertion in all {
        match assertion.truth(context) {
            Ok(truth) if truth.holds == (assertion.clause != Clause::Never) => {}
            Ok(truth) => return Some(assertion.violated(&truth, context)),
            Err(_) => unknown = unknown.or(Some(assertion)),
        }
    }
    unknown.map(|assertion| assertion.unknown(context))
}

/// The value of an expression. It has none if it uses a part of the step's result that was not kept.
pub fn value(expression: &str, context: &Value) -> Result<Value, ExprError> {
    expr::value(&truncated::judged_in(expression, context)?, context)
}

/// The value `name` could not be captured.
pub fn not_captured(name: &str, expression: &str, context: &Value, answer: Option<Answer>) -> UnmetCondition {
    let stated = text!("`{}`", expr::brief(expression));
    let is_complete = truncated::judged_in(expression, context).is_ok();
    if is_complete && answer.is_some_and(|answer| answer.lacks(expression, context)) {
        let reason = text!("в ответе нет значения для {stated}", "the answer lacks a value for {stated}");
        let expression = expression.to_owned();
        return UnmetCondition {
            is_unknown: false,
            waiting: reason.clone(),
            reason,
            evidence: None,
            expression,
            for_students: None,
        };
    }
    let error = value(expression, context).err();
    let cause = error.as_ref().map(cause).unwrap_or_default();
    let reason = text!("не удалось получить значение `{name}`: {cause}", "the value `{name}` is not known: {cause}");
    let evidence = Some(error.as_ref().map(with_remedy).unwrap_or_default());
    let for_students = for_students(&stated, error.as_ref());
    UnmetCondition {
        is_unknown: true,
        waiting: reason.clone(),
        reason,
        evidence,
        expression: expression.to_owned(),
        for_students,
    }
}

/// What an expression counts: the items before `| length`, or the rows of a statement.
fn counted(expression: &str, context: &Value) -> Option<Text> {
    let list = match expression.rsplit_once('|') {
        Some((list, filter)) if ["length", "count"].contains(&filter.trim()) => list,
        _ if expression == "count" && context["result"]["rows"].is_array() => "rows",
        _ => return None,
    };
    let items = |expression: &str| {
        value(expression, context).ok().filter(|it| it.as_array().is_some_and(|all| !all.is_empty()))
    };
    // The members of a cluster are known by their nodes.
    let named = |items: Value| {
        let name = |item: &Value| item.get("node").or(item.get("name")).unwrap_or(item).clone();
        expr::plain_text(&items.as_array().into_iter().flatten().map(name).collect())
    };
    match (items(list), items(list.split('|').next()?)) {
        (Some(found), _) => Some(named(found)),
        // The first statement of a file says nothing about the one that is missing.
        (None, Some(_)) if context["result"]["statements"].is_array() => None,
        (None, Some(all)) => {
            let all = named(all);
            Some(text!("ни один из: {all}", "none of {all}"))
        }
        (None, None) => (list == "rows").then(|| text!("строк нет", "no rows")),
    }
}

/// The lines of the project that determine the fields of a `container` step which an expression reads.
fn written_lines(expression: &str, context: &Value) -> String {
    const MOST: usize = 4;
    let fields = context["result"]["written"].as_object().into_iter().flatten();
    let read = fields.filter(|(name, _)| has_word(expression, name));
    let lines = read.flat_map(|(_, lines)| lines.as_array().into_iter().flatten().filter_map(Value::as_str));
    Vec::from_iter(indexmap::IndexSet::<_>::from_iter(lines).into_iter().take(MOST)).join("; ")
}

/// Adds the errors that a step has allowed in an SQL file, because one of them can be the cause.
fn with_errors_of_file(reason: Text, expression: &str, context: &Value) -> Text {
    const MOST: usize = 5;
    if has_word(expression, "errors") {
        return reason;
    }
    let file = SqlFileResult::deserialize(&context["result"]).unwrap_or_default();
    file.errors.iter().take(MOST).fold(reason, |reason, error| {
        let line = error.line;
        let message = error.message();
        text!("{reason}; ошибка в строке {line}: {message}", "{reason}; error in line {line}: {message}")
    })
}

/// Whether an expression has the value that makes its step fail.
pub fn is_violated(assertion: &Assertion<'_>, context: &Value) -> bool {
    assertion.truth(context).is_ok_and(|truth| truth.holds == (assertion.clause == Clause::Never))
}

/// An error for the author of the expression.
pub fn with_remedy(error: &ExprError) -> Text {
    let remedy = error.help.as_ref().map(|help| text!("; {help}")).unwrap_or_default();
    text!("`{}`: {}{remedy}", expr::brief(&error.source_text), error.message)
}

/// An error for the reader of a result. It can name a value, but does not quote a chain of filters.
fn cause(error: &ExprError) -> Text {
    let quotes_filters = error.message.en().starts_with('`') && error.message.en().contains('|');
    match &error.help {
        _ if quotes_filters => text!("нет нужных данных", "the data is missing"),
        Some(remedy) if error.has_wrong_types => text!("{}; {remedy}", error.message),
        _ => error.message.clone(),
    }
}

impl<'a> Assertion<'a> {
    /// A condition in a step of this kind.
    pub fn of(clause: Clause, condition: &'a StepCondition, kind: &str) -> Self {
        let description = condition.description(kind).filter(|found| found.text(Lang::En).is_some());
        let text = description.map(|found| Text::each(|lang| found.text(lang).unwrap_or_default().to_owned()));
        let now = description.and_then(|found| found.now.as_deref());
        Assertion { clause, expression: condition.as_str(), text, now, answer: None }
    }

    /// For the result of a graded step.
    pub fn about(self, answer: Option<Answer>) -> Self {
        Assertion { answer, ..self }
    }

    /// A condition of a `wait` step, with its key.
    pub fn until((key, condition): (&String, &'a Condition)) -> Self {
        let text = Some(condition.not_yet(key));
        Assertion { clause: Clause::Until, expression: condition.holds(), text, now: condition.now(), answer: None }
    }

    fn truth(&self, context: &Value) -> Result<Truth, ExprError> {
        let purpose = if self.clause == Clause::Never { Purpose::Never } else { Purpose::Expect };
        match (truncated::judged_in(self.expression, context), self.answer) {
            (Ok(expression), Some(answer)) => answer.holds(&expression, context, purpose),
            (Ok(expression), None) => expr::holds(&expression, context, purpose),
            (Err(error), _) => truncated::unequal_counts(self.expression, context).ok_or(error),
        }
    }

    fn statement(&self, context: &Value) -> Option<Text> {
        let text = self.text.as_ref()?;
        let rendered = |lang| locale::within(lang, || expr::message(text.get(lang), context).ok());
        Some(Text::new(rendered(Lang::Ru)?, rendered(Lang::En)?))
    }

    /// The observed value as the end of a message. A boolean would only repeat that the statement is false.
    fn observed(&self, label: &Text, context: &Value) -> Text {
        let shown = self.now.or_else(|| expr::subject(self.expression)).filter(|shown| *shown != "none");
        let found = shown.and_then(|shown| value(shown, context).ok());
        let found = found.filter(|value| !value.is_boolean() && value != "t" && value != "f");
        // The text of `until` already says that something is missing.
        let found = found.filter(|value| self.clause != Clause::Until || !value.is_null());
        let counted =
            shown.and_then(|shown| counted(shown, context)).map(|what| text!(" ({what})")).unwrap_or_default();
        found.map(|value| text!("; {label}: {}{counted}", expr::plain_text(&value))).unwrap_or_default()
    }

    /// `values` explain a condition without a text.
    fn waiting(&self, values: &dyn std::fmt::Display, context: &Value) -> Text {
        let now = text!("сейчас", "now");
        let state = match self.statement(context) {
            Some(text) if self.clause == Clause::Until => return text!("{text}{}", self.observed(&now, context)),
            Some(text) => text!("{text}{}", self.observed(&now, context)),
            None => text!("`{}`; {now}: {values}", expr::brief(self.expression)),
        };
        text!("ожидается: {state}", "waiting until {state}")
    }

    fn with_values(&self, expression: &str, values: &Truth) -> Text {
        match self.clause {
            Clause::Require => {
                text!("нужно `{expression}`, но {values}", "`{expression}` is required, but {values}")
            }
            Clause::Expect | Clause::Until => {
                text!("ожидалось `{expression}`, но {values}", "expected `{expression}`, but {values}")
            }
            Clause::Never => text!(
                "`{expression}` не должно выполняться никогда, но {values}",
                "`{expression}` must never be true, but {values}"
            ),
        }
    }

    fn violated(&self, truth: &Truth, context: &Value) -> UnmetCondition {
        let stated = self.statement(context).map(|text| match self.clause {
            Clause::Require => text!("не выполнено условие «{text}»", "the check requires that {text}"),
            Clause::Expect => text!("ожидалось: {text}", "expected: {text}"),
            Clause::Never => text!("этого не должно происходить: {text}", "this must never happen: {text}"),
            Clause::Until => text,
        });
        let reason = match (stated, truth.difference()) {
            (Some(start), Some(difference)) if self.now.is_none() => text!("{start}; {difference}"),
            (Some(start), _) => text!("{start}{}", self.observed(&text!("получено", "observed"), context)),
            (None, _) => self.with_values(&expr::brief(self.expression), truth),
        };
        let evidence = Some(self.with_values(self.expression, truth)).filter(|full| *full != reason);
        let waiting = self.waiting(truth, context);
        let reason = match written_lines(self.expression, context) {
            lines if lines.is_empty() => with_errors_of_file(reason, self.expression, context),
            lines => text!("{reason} ({lines})"),
        };
        UnmetCondition {
            is_unknown: false,
            reason,
            waiting,
            evidence,
            expression: self.expression.to_owned(),
            for_students: None,
        }
    }

    fn unknown(&self, context: &Value) -> UnmetCondition {
        let error = self.truth(context).err();
        let stated = self.statement(context).map(|text| text!("«{text}»", "“{text}”"));
        let stated = stated.unwrap_or_else(|| text!("`{}`", expr::brief(self.expression)));
        let for_students = for_students(&stated, error.as_ref());
        let (cause, full) = error.map(|error| (cause(&error), with_remedy(&error))).unwrap_or_default();
        let reason = match self.statement(context) {
            Some(text) => text!("неизвестно, верно ли, что {text}: {cause}", "it is not known whether {text}: {cause}"),
            None => full.clone(),
        };
        let evidence = Some(full).filter(|full| *full != reason);
        UnmetCondition {
            is_unknown: true,
            reason,
            waiting: self.waiting(&cause, context),
            evidence,
            expression: self.expression.to_owned(),
            for_students,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use labrun_lab::model::Lang;

    fn unmet(condition: Value, kind: &str) -> UnmetCondition {
        let context = json!({"up": ["pg-master"], "new": "pg-slave", "first": null, "lost": [7, 8], "count": 2});
        let condition = serde_json::from_value(condition).unwrap();
        first_unmet([Assertion::of(Clause::Expect, &condition, kind)].into_iter(), &context).unwrap()
    }

    #[test]
    fn the_reason_names_the_allowed_errors_of_a_file() {
        let result = json!({"statements": [], "errors": [{"line": 3, "error": "syntax error"}]});
        let context = json!({"count": 0, "result": result});
        let condition = serde_json::from_value(json!("count == 7")).unwrap();
        let found = first_unmet([Assertion::of(Clause::Expect, &condition, "sql")].into_iter(), &context).unwrap();
        assert!(found.reason.en().ends_with("; error in line 3: syntax error"));
    }

    #[test]
    fn a_condition_with_a_text_says_what_it_waits_for_and_what_it_sees() {
        let found =
            unmet(json!({"holds": "up == [new]", "en": "only {{ new }} is up", "ru": "жив только {{ new }}"}), "");
        assert_eq!(found.waiting.get(Lang::En), "waiting until only pg-slave is up; now: pg-master");
        assert_eq!(found.reason.get(Lang::En), "expected: only pg-slave is up; observed: pg-master");
        assert_eq!(found.reason.get(Lang::Ru), "ожидалось: жив только pg-slave; получено: pg-master");
        assert!(found.evidence.unwrap().get(Lang::En).starts_with(r#"expected `up == [new]`, but up = ["pg-master"]"#));
        for (now, reason) in [("lost", "ожидалось: few; получено: 7, 8"), ("none", "ожидалось: few")]
        {
            assert_eq!(unmet(json!({"holds": "count < 1", "en": "few", "now": now}), "").reason.get(Lang::Ru), reason);
        }
    }

    #[test]
    fn a_common_condition_has_its_text_only_in_its_kind_of_step() {
        assert!(unmet(json!("lost  == []"), "workload").reason.get(Lang::En).starts_with("expected: no acknowledged"));
        let other = unmet(json!("lost == []"), "sql");
        assert_eq!((other.reason.get(Lang::En), &other.evidence), ("expected `lost == []`, but lost = [7,8]", &None));
    }

    #[test]
    fn a_condition_without_a_value_names_the_cause_in_each_language() {
        let found = unmet(json!("first < 1000"), "sql");
        let reason = found.reason.get(Lang::En);
        assert!(
            reason.starts_with("`first < 1000`: none (NULL) cannot be compared with a number (1000); wait"),
            "{reason}"
        );
        assert!(found.is_unknown && found.reason.get(Lang::Ru).contains("несравнимы"));
        let found = unmet(json!({"holds": "(up | select('eq', new) | first).lag < 1", "en": "the lag is small"}), "");
        assert_eq!(found.reason.get(Lang::En), "it is not known whether the lag is small: the data is missing");
    }
}
