use labrun_compose::member::Member;
use labrun_lab::patroni_keys::SECTIONS;
use labrun_yaml::diagnostic::Code;
use labrun_yaml::{Data, Node};

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::{is_false, keys_of};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "section-not-mapping",
    code: Code::UnreadKey,
    effect: Effect::Start,
    explanation: Explanation {
        en: "A section of Patroni's file consists of indented keys. Patroni fails if it gets a list or a text \
             instead.",
        ru: "Раздел файла Patroni состоит из ключей с отступом. Получив вместо них список или строку, Patroni \
             завершается ошибкой.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "restapi:\n  - listen: 0.0.0.0:8008",
        right: "restapi:\n  listen: 0.0.0.0:8008",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

fn check(_: &Context, member: &Member) -> Vec<Problem> {
    let wrong = |name: &str| {
        let path = keys_of(name);
        let node = member.tree.find(&path).filter(|node| !is_section(node))?;
        let name = if name.is_empty() { &member.file.name } else { name };
        let message = text!(
            "`{name}` должен содержать ключи, а это {}",
            "`{name}` must be a mapping, not {}",
            labrun_yaml::kind(node)
        );
        let help = text!("пишите под ним `имя: значение` с отступом", "write `name: value` below it, indented");
        Some(Problem::new(message).on(&member.file, member.place(&path)).advice(help))
    };
    SECTIONS.iter().map(|section| section.path).chain(["postgresql.parameters"]).filter_map(wrong).collect()
}

/// Whether Patroni accepts a value for a section. Whatever is false in Python counts as an empty one.
fn is_section(node: &Node) -> bool {
    matches!(node.data, Data::Map(_)) || is_false(node) || node.text().is_some_and(labrun_compose::project::is_open)
}
