use labrun_compose::base::name_and_tag;
use labrun_compose::project::Service;
use labrun_compose::runs::base_name;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::facts;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "image-withdrawn",
    code: Code::CannotStart,
    effect: Effect::Build,
    explanation: Explanation {
        en: "Many tutorials name images that have since been removed by their makers. Such an image works only on a \
             computer that still has a copy.",
        ru: "Во многих руководствах указаны образы, которые их авторы уже удалили. Такой образ работает только на \
             компьютере, где осталась копия.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "image: bitnami/etcd:3.5",
        right: "image: quay.io/coreos/etcd:v3.5.21",
        setup: &[],
    },
    check: |context| context.each_service(check),
};

fn check(context: &Context, service: &Service) -> Option<Problem> {
    let image = base_name(&context.project, service).filter(|image| !image.contains('@'))?;
    let (name, tag) = name_and_tag(image);
    let fact =
        facts::WITHDRAWN.iter().find(|fact| fact.value.0 == name && fact.value.1.is_none_or(|own| own == tag))?;
    let at = context.built(service).and_then(|built| built.stage.steps.first()).map_or(&service.at, |step| &step.at);
    let help = text!("используйте `{}`; см. {}", "use `{}`; see {}", fact.value.2, fact.source.url);
    Some(
        Problem::new(text!("образ `{image}` больше нельзя скачать", "the image `{image}` can no longer be pulled"))
            .within(context, at)
            .advice(help)
            .doubtful_if(context.may_be_pulled(service)),
    )
}
