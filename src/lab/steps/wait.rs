//! The step `wait`.

use super::prelude::*;
use crate::{Text, text};

/// Wait until expressions hold. They can use `cluster` and `proxy`, as in a cluster step. Both are read again each
/// time.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WaitStep {
    /// The conditions: a message that says what is missing, with an expression.
    pub until: IndexMap<String, Condition>,
    /// The cluster (its `scope`) that `cluster` is, in a lab with several clusters; a template [default: the first one].
    #[serde(default)]
    pub of: Option<String>,
}

/// A condition. Its key is the message in English; `ru` is the message in Russian.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Condition {
    /// An expression.
    Plain(String),
    /// An expression with a Russian message.
    Explained(ExplainedCondition),
}

/// A condition with a Russian message.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExplainedCondition {
    /// The expression.
    pub holds: String,
    /// The message in Russian that says what is missing.
    pub ru: String,
    /// An expression for the value that messages show, or `none` [default: the value that is compared].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub now: Option<String>,
    /// An expression. If it is false, the condition is left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<String>,
}

impl Condition {
    /// The expression.
    pub fn holds(&self) -> &str {
        match self {
            Condition::Plain(holds) => holds,
            Condition::Explained(explained) => &explained.holds,
        }
    }

    /// The expression for the value that messages show, if it has one.
    pub fn now(&self) -> Option<&str> {
        match self {
            Condition::Plain(_) => None,
            Condition::Explained(explained) => explained.now.as_deref(),
        }
    }

    /// The message that says what is missing. `en` is the condition's key in the lab.
    pub fn not_yet(&self, en: &str) -> Text {
        match self {
            Condition::Plain(_) => Text::Same(en.to_owned()),
            Condition::Explained(explained) => Text::Each { ru: explained.ru.clone(), en: en.to_owned() },
        }
    }
}

impl Action for WaitStep {
    fn properties(&self) -> Properties {
        // A lab without PostgreSQL can wait for its workloads.
        let names = self.until.values().filter_map(|condition| crate::expr::check_expression(condition.holds()).ok());
        let reads_result =
            names.flatten().any(|name| matches!(name.split('.').next(), Some("cluster" | "proxy" | "result")));
        let needs = if reads_result || self.of.is_some() { Needs::cluster(1) } else { Needs::default() };
        Properties { templates: &["of"], clusters: &["of"], needs, waits: true, ..default() }
    }

    fn preview(&self, fill: Fill<'_>) -> Preview {
        let filled = |text: Text| Text::each(|lang| fill(text.get(lang)));
        let not_yet: Vec<Text> = self.until.iter().map(|(words, condition)| filled(condition.not_yet(words))).collect();
        let list = Text::join(&not_yet, "; ");
        let summary = text!("ждёт, если верно хоть одно из условий: {list}", "waits while: {list}");
        Preview::new(summary, json!({"wait": {"not_yet": crate::Bilingual(&not_yet)}}), None)
    }

    fn conditions(&self) -> Vec<(Vec<&str>, &str)> {
        let all = self.until.iter().map(|(words, condition)| match condition {
            Condition::Plain(holds) => (vec!["until", words], holds.as_str()),
            Condition::Explained(explained) => (vec!["until", words, "holds"], explained.holds.as_str()),
        });
        all.collect()
    }
}
