use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::keys_of;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "setting-missing",
    code: Code::InvalidSetting,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Patroni exits if any of these settings is missing: the name of the cluster (`scope`), the addresses to \
             listen on (`restapi.listen` and `postgresql.listen`), and the data directory (`postgresql.data_dir`).",
        ru: "Patroni завершается, если нет хотя бы одной из этих настроек: имени кластера (`scope`), адресов для \
             подключений (`restapi.listen` и `postgresql.listen`) и каталога данных (`postgresql.data_dir`).",
    },
    example: Example { file: "patroni.yml", wrong: "", right: "scope: shop\n", setup: &[] },
    check: |context| context.each_node(check),
};

/// The settings, each with an example.
const REQUIRED: [(&str, &str); 4] = [
    ("scope", "scope: my-cluster"),
    ("restapi.listen", "listen: 0.0.0.0:8008"),
    ("postgresql.listen", "listen: 0.0.0.0:5432"),
    ("postgresql.data_dir", "data_dir: /var/lib/postgresql/data/pgdata"),
];

fn check(_: &Context, member: &Member) -> Vec<Problem> {
    REQUIRED
        .iter()
        .filter(|(name, _)| member.lacks(&keys_of(name)))
        .map(|(name, example)| {
            let help =
                text!("добавьте `{example}` с правильным отступом", "add `{example}`, with the right indentation");
            Problem::new(text!("в {} нет `{name}`", "{} has no `{name}`", member.file.name))
                .on(&member.file, member.place(&keys_of(name)))
                .advice(help)
        })
        .collect()
}
