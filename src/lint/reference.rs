//! The descriptions of the rules, for `labrun explain` and the manual.

use labrun_locale::{self as locale, Text, text};

use crate::rule::{Effect, Example, Rule};
use crate::{RULES, facts};

/// A rule in Markdown, in the current language.
pub fn page(rule: &Rule) -> Text {
    let Example { file, wrong, right, .. } = rule.example;
    let marked = |sign: char, text: &str| -> String {
        text.split_terminator('\n')
            .map(|line| format!("{sign} {}", line.replace('\r', "<CR>")).trim_end().to_owned() + "\n")
            .collect()
    };
    let facts = text!("Код {}, влияние: {}.", "Code {}, effect: {}.", rule.code, effect(rule.effect));
    let caption = text!("Неверно (`-`) и верно (`+`) в `{file}`:", "Wrong (`-`) and right (`+`) in `{file}`:");
    let (name, explanation) = (rule.name, rule.explanation(locale::lang()));
    text!(
        "# {name}\n\n{facts} {explanation}\n\n{caption}\n\n```diff\n{}{}```\n",
        marked('-', wrong),
        marked('+', right)
    )
}

/// The generated part of `docs/reference/rules.md`.
pub fn manual() -> String {
    let mut text = "| rule | code | effect |\n| --- | --- | --- |\n".to_owned();
    for rule in RULES {
        text +=
            &format!("| [{0}](#{0}) | [{1}](../errors/{1}.md) | {2} |\n", rule.name, rule.code, effect(rule.effect));
    }
    text.extend(RULES.iter().map(|rule| format!("\n#{}", page(rule))));
    text += "\n## Facts about images and packages\n\n| fact | date of the source |\n| --- | --- |\n";
    text.extend(facts::sources().map(|source| format!("| [{}]({}) | {} |\n", source.subject, source.url, source.date)));
    text
}

fn effect(effect: Effect) -> Text {
    match effect {
        Effect::Build => text!("сборка", "build"),
        Effect::Start => text!("запуск", "start"),
        Effect::Replication => text!("репликация", "replication"),
        Effect::Routing => text!("маршрутизация", "routing"),
        Effect::Advice => text!("совет", "advice"),
    }
}
