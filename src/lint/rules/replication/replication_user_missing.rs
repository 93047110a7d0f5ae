use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::credential;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "replication-user-missing",
    code: Code::KeptOut,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "Replicas log in to the leader as the user under `postgresql.authentication.replication`.",
        ru: "Реплики подключаются к лидеру как пользователь из `postgresql.authentication.replication`.",
    },
    example: Example { file: "patroni.yml", wrong: "user: replicator", right: "username: replicator", setup: &[] },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    let path = Some(credential("replication", "username")).filter(|path| member.lacks(path))?;
    let help = text!(
        "добавьте в `postgresql.authentication` раздел `replication:` с `username` и `password`",
        "add `replication:` with `username` and `password` under `postgresql.authentication`"
    );
    Some(
        Problem::new(text!("в {} нет пользователя для репликации", "{} has no user for replication", member.file.name))
            .on_setting(context, member, &path)
            .advice(help),
    )
}
