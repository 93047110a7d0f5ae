use labrun_compose::member::Member;
use labrun_lab::design::rules::commits;
use labrun_locale::text;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::{parameter, sync_mode};

const MODE: [&str; 3] = ["bootstrap", "dcs", "synchronous_mode"];

pub(crate) const RULE: Rule = Rule {
    name: "not-synchronous",
    code: Code::NotSynchronous,
    // The cluster works, though not as the lab asks.
    effect: Effect::Advice,
    explanation: Explanation {
        en: "A lab that asks for a synchronous standby needs two settings. `synchronous_mode` must be on, and \
             `synchronous_commit` must have a value that makes commits wait for the standby. If either setting is \
             wrong, the lab's first check fails.",
        ru: "Если в лабораторной нужна синхронная реплика, важны две настройки. `synchronous_mode` должен быть \
             включён, а значение `synchronous_commit` должно заставлять фиксацию ждать реплику. Если хотя бы одна \
             настройка неверна, первая проверка лабораторной не пройдёт.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "synchronous_mode: false",
        right: "synchronous_mode: true",
        setup: &[("patroni.yml", "ttl: 20", "synchronous_mode: true")],
    },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    if !context.lab.is_some_and(|lab| lab.needs_sync_standby) {
        return Vec::new();
    }
    [context.each_node(mode_off), context.each_node(commit_without_standby)].concat()
}

fn mode_off(context: &Context, member: &Member) -> Option<Problem> {
    // A node without this section never creates the cluster.
    member.tree.get("bootstrap")?;
    let is_certain = member.lacks(&MODE) || member.known(&MODE).is_some();
    if !is_certain || sync_mode(member)?.is_on() {
        return None;
    }
    let message = text!(
        "в лабораторной нужна синхронная реплика, а `synchronous_mode` в `bootstrap.dcs` не включён",
        "the lab needs a synchronous standby, but `synchronous_mode` is not on under `bootstrap.dcs`"
    );
    Some(Problem::new(message).on_setting(context, member, &MODE).advice(commits::turn_synchronous_mode_on()))
}

fn commit_without_standby(context: &Context, member: &Member) -> Option<Problem> {
    let path = parameter(member, "synchronous_commit");
    if commits::waits_for_standby(&member.known(&path)?.into()) {
        return None;
    }
    let message = text!(
        "в лабораторной нужна синхронная репликация, а с таким `synchronous_commit` лидер не ждёт реплику",
        "the lab needs synchronous replication, but with this `synchronous_commit`, the leader does not wait for a standby"
    );
    Some(Problem::new(message).on_setting(context, member, &path).advice(commits::make_commits_wait()))
}
