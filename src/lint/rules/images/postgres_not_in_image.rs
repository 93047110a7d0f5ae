use labrun_compose::base::Product;
use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "postgres-not-in-image",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Patroni runs the programs `initdb` and `postgres` in its own container, so its image must contain them. \
             Neither the image of Python nor the package `postgresql-client` contains these programs.",
        ru: "Patroni запускает программы `initdb` и `postgres` в своём контейнере, поэтому они должны быть в его \
             образе. Этих программ нет ни в образе Python, ни в пакете `postgresql-client`.",
    },
    example: Example { file: "Dockerfile", wrong: "FROM python:3.12", right: "FROM postgres:15", setup: &[] },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    let service = member
        .service
        .as_ref()
        .filter(|service| !service.volumes.iter().any(|volume| volume.target.starts_with("/usr")))?;
    context.base(service).filter(|base| base.product != Product::Postgres)?;
    let stage = &context.built(service)?.stage;
    let may_be_server = |word: &str| {
        ["postg", "patroni", "timescale", "citus", "$", ".deb"].iter().any(|part| word.contains(part))
            && !word.contains("-client")
    };
    let may_install = stage.commands().any(|command| match command.program() {
        "apt" | "apt-get" | "apk" => command.texts().any(may_be_server),
        program => {
            !["pip", "pip3", "python3", "rm", "mkdir", "chown", "chmod", "useradd", "install"].contains(&program)
        }
    });
    let help = text!(
        "начните с `FROM postgres` или установите пакет `postgresql`",
        "start with `FROM postgres`, or install the package `postgresql`"
    );
    let problem = Problem::new(text!("в образе нет сервера PostgreSQL", "the image has no PostgreSQL server"))
        .within(context, &stage.steps.first()?.at);
    (!may_install && !stage.has_other_sources()).then(|| problem.advice(help))
}
