use labrun_compose::project::Service;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "patroni-not-in-image",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "The official image of PostgreSQL does not contain Patroni, so no program in the container reads \
             Patroni's file or variables.",
        ru: "В официальном образе PostgreSQL нет Patroni, поэтому ни одна программа в контейнере не читает файл и \
             переменные Patroni.",
    },
    example: Example { file: "compose.yaml", wrong: "image: postgres:15", right: "build: .", setup: &[] },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    let is_plain = |service: &&Service| {
        service.dockerfile.is_none()
            && service.startup.is_direct()
            && context.base(service).is_some()
            && !service.volumes.iter().any(|volume| volume.target.contains("bin"))
    };
    context
        .members
        .iter()
        .filter_map(|member| member.service.as_ref())
        .filter(is_plain)
        .map(|service| {
            let help = text!(
                "соберите образ из Dockerfile, который устанавливает Patroni",
                "build an image from a Dockerfile that installs Patroni"
            );
            Problem::new(text!("в образе `{}` нет Patroni", "the image of `{}` has no Patroni", service.name))
                .within(context, &service.at)
                .advice(help)
                .doubtful_if(context.may_be_extended())
        })
        .collect()
}
