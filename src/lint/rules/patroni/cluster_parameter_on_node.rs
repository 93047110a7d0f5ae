use labrun_compose::member::Member;
use labrun_formats::config::CMDLINE_OPTIONS;
use labrun_yaml::diagnostic::Code;
use labrun_yaml::{Entry, Node};

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "cluster-parameter-on-node",
    code: Code::UnreadKey,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "Parameters such as `max_connections` and `wal_level` must be the same on all nodes. Patroni therefore \
             takes them only from the store (DCS), and ignores them in a node's own `postgresql.parameters`. Set them \
             under `bootstrap.dcs.postgresql.parameters`.",
        ru: "Такие параметры, как `max_connections` и `wal_level`, должны совпадать на всех узлах. Поэтому Patroni \
             берёт их только из хранилища (DCS), а в `postgresql.parameters` отдельного узла пропускает. Задайте их в \
             `bootstrap.dcs.postgresql.parameters`.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "postgresql:\n  parameters: {max_connections: 200}\n  listen: 0.0.0.0:5432",
        right: "postgresql:\n  listen: 0.0.0.0:5432",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

fn check(_: &Context, member: &Member) -> Vec<Problem> {
    let value = |node: &Node| node.scalar().map(|text| text.to_lowercase());
    let is_ignored = |entry: &&Entry| {
        let in_dcs = member.tree.find(&["bootstrap", "dcs", "postgresql", "parameters", &entry.key]);
        CMDLINE_OPTIONS.contains(&entry.key.to_lowercase().as_str()) && in_dcs.and_then(value) != value(&entry.value)
    };
    let own = member.tree.find(&["postgresql", "parameters"]).into_iter().flat_map(Node::entries);
    own.filter(is_ignored)
        .map(|entry| {
            let message = text!(
                "Patroni не учитывает `{}` в настройках отдельного узла",
                "Patroni ignores `{}` in the settings of a single node",
                entry.key
            );
            let help = text!(
                "задайте его в `bootstrap.dcs.postgresql.parameters`",
                "set it under `bootstrap.dcs.postgresql.parameters`"
            );
            Problem::new(message).on(&member.file, entry.key_span.clone()).advice(help)
        })
        .collect()
}
