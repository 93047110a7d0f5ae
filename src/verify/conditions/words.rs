//! Finds names in the expressions of a step.

use labrun_lab::model::Step;

/// All conditions of a step.
pub fn conditions(step: &Step) -> impl Iterator<Item = &str> {
    let own = step.require.iter().chain(&step.expect).chain(&step.never).map(|condition| condition.as_str());
    own.chain(step.action.conditions().into_iter().map(|(_, holds)| holds))
}

/// These, and the expressions of its captured values.
pub fn expressions(step: &Step) -> Vec<&str> {
    conditions(step).chain(step.capture.values().map(String::as_str)).collect()
}

/// Whether an expression of the step contains this name or number.
pub fn mentions(step: &Step, name: &str) -> bool {
    expressions(step).iter().any(|text| has_word(text, name))
}

/// The same for one expression. A field can also be named in a text, as in `map(attribute='lsn')`.
pub fn has_word(expression: &str, name: &str) -> bool {
    let is_separator = |c: char| !(c.is_alphanumeric() || c == '_' || (c == '-' && name.contains('-')));
    expression.split(is_separator).any(|word| word == name)
}
