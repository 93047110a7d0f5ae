use labrun_compose::base::Product;
use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "runs-as-root",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "PostgreSQL refuses to run as root. A container runs as root by default; its image or the service's \
             option `user` can name another user. The official image of PostgreSQL changes the user only for the \
             command `postgres`, so Patroni still runs as root.",
        ru: "PostgreSQL отказывается работать от root. По умолчанию контейнер работает от root; другого пользователя \
             можно указать в образе или в параметре сервиса `user`. Официальный образ PostgreSQL меняет пользователя \
             только для команды `postgres`, поэтому Patroni по-прежнему работает от root.",
    },
    example: Example { file: "Dockerfile", wrong: "USER root", right: "USER postgres", setup: &[] },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    let service = member.service.as_ref().filter(|own| {
        own.startup.runs(&["patroni"]) && !own.startup.commands.iter().any(|command| command.switches_user)
    })?;
    context.base(service).filter(|base| base.product != Product::Haproxy)?;
    let stage = &context.built(service)?.stage;
    let (user, at) = match (&service.user, &stage.user) {
        (Some(user), _) => (user.as_str(), &service.at),
        (None, Some((user, at))) => (user.as_str(), at),
        (None, None) => ("root", &stage.steps.first()?.at),
    };
    let message = text!(
        "Patroni работает от root, а initdb и postgres отказываются так запускаться",
        "Patroni runs as root, but initdb and postgres refuse to run as root"
    );
    let help = text!(
        "закончите Dockerfile строкой `USER postgres` или задайте сервису `user: postgres`",
        "end the Dockerfile with `USER postgres`, or give the service `user: postgres`"
    );
    matches!(user.split(':').next(), Some("root" | "0")).then(|| Problem::new(message).within(context, at).advice(help))
}
