use labrun_compose::member::Member;
use labrun_yaml::Node;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "invalid-yaml",
    code: Code::NotYaml,
    effect: Effect::Build,
    explanation: Explanation {
        en: "Compose and Patroni read nothing of a file that is not valid YAML. The usual causes are a tab, an \
             uneven indentation and an open quote.",
        ru: "Из файла с ошибкой в YAML Compose и Patroni не читают ничего. Обычные причины — табуляция, неровный \
             отступ и незакрытая кавычка.",
    },
    example: Example { file: "patroni.yml", wrong: "scope: 'shop", right: "scope: shop", setup: &[] },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    [context.defects(Code::NotYaml), context.each_node(|_, member| percent_sign(member, &member.tree))].concat()
}

/// Reports a value that starts with `%` without quotes. Python's parser rejects it, unlike labrun's.
fn percent_sign(member: &Member, node: &Node) -> Option<Problem> {
    if node.text().is_some() && member.file.text.get(node.span.clone())?.starts_with('%') {
        let message =
            text!("ошибка в YAML: значение не может начинаться с `%`", "invalid YAML: a value cannot start with `%`");
        let help = text!(
            "возьмите его в кавычки или напишите само значение: Patroni не подставляет переменные",
            "put it in quotes, or write the value itself: Patroni does not replace variables"
        );
        return Some(Problem::new(message).on(&member.file, node.span.clone()).advice(help));
    }
    node.entries().iter().map(|entry| &entry.value).chain(node.items()).find_map(|node| percent_sign(member, node))
}
