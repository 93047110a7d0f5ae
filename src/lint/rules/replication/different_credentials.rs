use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::hba;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::{cluster_name, credential};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "different-credentials",
    code: Code::OtherPassword,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "The first leader creates the PostgreSQL users once, from its own settings. Every other node logs in with \
             the names and passwords in that node's settings. The names and passwords must therefore be the same on \
             all nodes.",
        ru: "Пользователей PostgreSQL один раз создаёт первый лидер по своим настройкам. Каждый из остальных узлов \
             входит с именами и паролями из собственных настроек. Поэтому имена и пароли должны совпадать на всех \
             узлах.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "      PATRONI_REPLICATION_PASSWORD: other\n",
        right: "      PATRONI_REPLICATION_PASSWORD: replicate\n",
        setup: &[("compose.yaml", "NAME: second\n", "NAME: second\n      PATRONI_REPLICATION_PASSWORD: replicate\n")],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Vec<Problem> {
    let Some(first) = context.nodes.first().filter(|first| cluster_name(first) == cluster_name(member)) else {
        return Vec::new();
    };
    let differing = |(user, what): (&str, &str)| {
        let path = credential(user, what);
        first.known(&path).zip(member.known(&path)).filter(|(ours, theirs)| ours != theirs)?;
        let message = text!(
            "{what} пользователя {user} различается в {} и {}",
            "the {what} of the {user} differs between {} and {}",
            first.source(&path),
            member.source(&path)
        );
        let help = text!(
            "задайте всем узлам один и тот же `{user}.{what}`: пользователей создаёт только первый лидер",
            "give all nodes the same `{user}.{what}`: only the first leader creates the users"
        );
        // Only pg_rewind logs in to another node as one of the other users.
        let is_needed = (what == "username" && user != "rewind")
            || (user == "replication" && [first, member].into_iter().all(hba::asks_replicas_for_password));
        Some(Problem::new(message).on_setting(context, member, &path).advice(help).doubtful_if(!is_needed))
    };
    ["superuser", "replication", "rewind"]
        .into_iter()
        .flat_map(|user| [(user, "username"), (user, "password")])
        .filter_map(differing)
        .collect()
}
