//! A condition of `require`, `expect` or `never`, and its text for people.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Lang;
use crate::library::builtin;

/// The texts of common conditions, by the kind of step.
static COMMON: LazyLock<BTreeMap<String, Vec<DescribedCondition>>> = LazyLock::new(|| {
    builtin("templates/conditions.yaml").and_then(|text| serde_saphyr::from_str(text).ok()).unwrap_or_default()
});

/// A condition of a step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum StepCondition {
    /// An expression.
    Plain(String),
    /// An expression with the text that messages show instead.
    Described(DescribedCondition),
}

/// An expression with the text that messages show instead.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DescribedCondition {
    /// The expression.
    pub holds: String,
    /// A statement in Russian that is true if the expression holds; a template [default: `en`].
    #[serde(default)]
    pub ru: Option<String>,
    /// The same in English [default: `ru`].
    #[serde(default)]
    pub en: Option<String>,
    /// An expression for the value that messages show, or `none` [default: the value that is compared].
    #[serde(default)]
    pub now: Option<String>,
    /// An expression. If it is false, the condition is left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<String>,
}

impl DescribedCondition {
    /// The template of its statement.
    pub fn text(&self, lang: Lang) -> Option<&str> {
        let (ru, en) = (self.ru.as_deref(), self.en.as_deref());
        if lang == Lang::Ru { ru.or(en) } else { en.or(ru) }
    }
}

impl StepCondition {
    /// The expression.
    pub fn as_str(&self) -> &str {
        match self {
            StepCondition::Plain(holds) | StepCondition::Described(DescribedCondition { holds, .. }) => holds,
        }
    }

    /// Its own text, or that of the same common condition in this kind of step.
    pub fn description(&self, kind: &str) -> Option<&DescribedCondition> {
        match self {
            StepCondition::Described(own) if own.text(Lang::En).is_some() || own.now.is_some() => Some(own),
            _ => {
                let holds = self.as_str();
                let common = COMMON.get(if kind == "wait" { "cluster" } else { kind })?;
                common.iter().find(|common| common.holds.split_whitespace().eq(holds.split_whitespace()))
            }
        }
    }
}

impl From<&str> for StepCondition {
    fn from(holds: &str) -> Self {
        StepCondition::Plain(holds.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::expr;
    use crate::library::builtin_files;
    use crate::model::{CheckFile, Step, StepAction};

    fn included_steps() -> Vec<(&'static str, Step)> {
        let files = builtin_files("checks/").flat_map(|(path, text)| {
            let options = serde_saphyr::options! { strict_booleans: true };
            let check: CheckFile = serde_saphyr::from_str_with_options(text, options).expect(path);
            check.steps.into_iter().chain(check.finally).map(move |step| (path, step))
        });
        files.collect()
    }

    #[test]
    fn every_included_condition_has_a_plain_text_in_both_languages() {
        let (values, code) = (r"\{\{.*?\}\}|\{%.*?%\}", r"==|!=| \| |selectattr|[\[{]");
        let [values, code] = [values, code].map(|pattern| regex::Regex::new(pattern).unwrap());
        for (path, step) in included_steps() {
            let mut texts = Vec::new();
            for condition in step.require.iter().chain(&step.expect).chain(&step.never) {
                let found = condition.description(step.action.kind());
                let both = found.and_then(|found| Some([found.ru.clone()?, found.en.clone()?]));
                texts.push(both.unwrap_or_else(|| panic!("{path}: `{}` has no text", condition.as_str())));
            }
            if let StepAction::Wait(wait) = &step.action {
                let all = wait.until.iter().map(|(key, condition)| condition.not_yet(key));
                texts.extend(all.map(|text| [Lang::Ru, Lang::En].map(|lang| text.get(lang).to_owned())));
            }
            for [ru, en] in texts {
                assert!(ru != en && !code.is_match(&values.replace_all(&format!("{ru} {en}"), "")), "{path}: {en}");
            }
        }
    }

    #[test]
    fn the_text_of_a_common_condition_needs_no_other_values_than_its_expression() {
        let root = |name: &String| name.split('.').next().unwrap().to_owned();
        assert!(!COMMON.is_empty());
        for common in COMMON.values().flatten() {
            let known: Vec<String> = expr::check_expression(&common.holds).unwrap().iter().map(root).collect();
            expr::check_expression(common.now.as_deref().unwrap_or("none")).unwrap();
            for text in common.ru.iter().chain(&common.en) {
                assert!(expr::check_template(text).unwrap().iter().all(|name| known.contains(&root(name))), "{text}");
            }
        }
    }
}
