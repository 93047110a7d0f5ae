use std::collections::HashSet;

use labrun_compose::surroundings::is_external_resource;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "external-resource",
    code: Code::NotProvided,
    effect: Effect::Start,
    explanation: Explanation {
        en: "If a network or volume has `external: true`, Compose expects it to exist and does not create it. On a \
             computer without that network or volume, the services that use it do not start.",
        ru: "Если у сети или тома указано `external: true`, Compose считает, что они уже есть, и не создаёт их. На \
             компьютере без этой сети или тома использующие их сервисы не запустятся.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "networks: {default: {name: shop, external: true}}",
        right: "networks: {default: {name: shop}}",
        setup: &[("compose.yaml", "", "networks: {default: {name: shop}}")],
    },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    let external = |section| context.definitions(section).filter(|(_, entry)| is_external_resource(&entry.value));
    let mounted: HashSet<_> =
        context.services().flat_map(|service| &service.volumes).filter_map(|volume| volume.source.as_ref()).collect();
    let networks = external("networks")
        .filter(|(_, network)| context.services().any(|service| service.is_in_network(&network.key)));
    let used = networks.chain(external("volumes").filter(|(_, volume)| mounted.contains(&volume.key)));
    used.map(|(file, entry)| {
        let message = text!(
            "`{}` нужно создать до запуска: это внешний ресурс",
            "`{}` must exist before the start, because it is external",
            entry.key
        );
        let help =
            text!("удалите `external`, чтобы его создал Compose", "remove `external`, so that Compose creates it");
        Problem::new(message).on(file, entry.key_span.clone()).advice(help).doubtful()
    })
    .collect()
}
