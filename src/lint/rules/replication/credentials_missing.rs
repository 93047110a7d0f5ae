use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::hba;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::credential;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "credentials-missing",
    code: Code::InvalidSetting,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "Patroni creates PostgreSQL users with the names and passwords under `postgresql.authentication`. A user \
             without a password can log in only if the matching line of pg_hba has the method `trust`.",
        ru: "Patroni создаёт пользователей PostgreSQL с именами и паролями из `postgresql.authentication`. \
             Пользователь без пароля войдёт, только если в подходящей строке pg_hba указан метод `trust`.",
    },
    example: Example { file: "patroni.yml", wrong: "", right: "      password: replicate\n", setup: &[] },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Vec<Problem> {
    let paths = [
        credential("replication", "password"),
        credential("superuser", "username"),
        credential("superuser", "password"),
    ];
    let has_users = !member.lacks(&credential("replication", "username"));
    paths
        .iter()
        .filter(|path| has_users && member.lacks(*path))
        .map(|path| {
            let name = path.join(".");
            let is_needed = path[2] == "replication"
                && hba::asks_replicas_for_password(member)
                && !context.has_one_node()
                && member.service.iter().all(|own| own.missing_dotenv.is_none());
            let help = text!("добавьте `{}` с правильным отступом", "add `{}`, with the right indentation", path[3]);
            Problem::new(text!("в {} нет `{name}`", "{} has no `{name}`", member.file.name))
                .on_setting(context, member, path)
                .advice(help)
                .doubtful_if(!is_needed)
        })
        .collect()
}
