use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::has_standby;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "different-stores",
    code: Code::WrongDcs,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "Nodes that use different stores (DCS) do not see each other, so each node elects itself leader. The \
             sections `etcd` and `etcd3` also count as different stores: they use two APIs of etcd, and each API has \
             its own data.",
        ru: "Узлы с разными хранилищами (DCS) не видят друг друга, поэтому каждый узел выбирает лидером себя. Разделы \
             `etcd` и `etcd3` тоже считаются разными хранилищами: они используют два API etcd, и у каждого API свои \
             данные.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "      PATRONI_ETCD_HOSTS: store:2379\n",
        right: "      PATRONI_ETCD3_HOSTS: store:2379\n",
        setup: &[("compose.yaml", "NAME: second\n", "NAME: second\n      PATRONI_ETCD3_HOSTS: store:2379\n")],
    },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let (first, store) = context.nodes.iter().find_map(|member| Some((member, member.store()?)))?;
    let is_rival = |member: &&Member| member.known(&["scope"]).zip(first.known(&["scope"])).is_none_or(|(a, b)| a == b);
    let other =
        context.nodes.iter().copied().filter(is_rival).find(|member| member.store().is_some_and(|own| own != store))?;
    let own = other.store()?;
    let message = text!(
        "два кластера: {} хранит состояние в `{}`, а {} — в `{}`",
        "two clusters: {} keeps its state in `{}`, but {} in `{}`",
        other.source(&[own.section()]),
        own.section(),
        first.source(&[store.section()]),
        store.section()
    );
    let (file, span) = context.place_of_store(other, own);
    Some(
        Problem::new(message)
            .doubtful_if(has_standby(context))
            .at(file, span, text!("другая DCS", "another DCS"))
            .advice(text!("укажите всем узлам одну и ту же DCS", "use the same DCS for all nodes")),
    )
}
