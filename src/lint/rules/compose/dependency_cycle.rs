use std::collections::HashMap;

use labrun_compose::project::Service;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_compose;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "dependency-cycle",
    code: Code::InvalidCompose,
    effect: Effect::Build,
    explanation: Explanation {
        en: "Compose rejects services that wait for each other through `depends_on`.",
        ru: "Compose отвергает сервисы, которые ждут друг друга через `depends_on`.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "depends_on:\n      - proxy",
        right: "depends_on:\n      - first",
        setup: &[],
    },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let services = &context.project.services;
    let by_name: HashMap<&str, &Service> = services.iter().map(|service| (service.name.as_str(), service)).collect();
    // For each visited service, whether all its dependencies have been visited.
    let mut is_finished = HashMap::new();
    for first in services.iter().filter(|_| !context.surroundings.is_swarm) {
        if is_finished.contains_key(&first.name) {
            continue;
        }
        is_finished.insert(&first.name, false);
        let mut path = vec![(first, first.depends_on.iter())];
        while let Some((service, needs)) = path.last_mut() {
            let service = *service;
            let Some(need) = needs.next() else {
                is_finished.insert(&service.name, true);
                path.pop();
                continue;
            };
            match (is_finished.get(&need.service), by_name.get(need.service.as_str())) {
                (Some(false), _) => {
                    let reason = text!(
                        "`{}` и `{}` ждут друг друга",
                        "`{}` and `{}` wait for each other",
                        service.name,
                        need.service
                    );
                    return Some(
                        rejected_by_compose(&reason)
                            .within(context, &need.at)
                            .advice(text!("удалите одну из зависимостей", "remove one of the dependencies")),
                    );
                }
                (None, Some(next)) => {
                    is_finished.insert(&next.name, false);
                    path.push((next, next.depends_on.iter()));
                }
                _ => {}
            }
        }
    }
    None
}
