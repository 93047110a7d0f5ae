use std::collections::HashMap;

use labrun_compose::member::Member;
use labrun_compose::origin;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::DATA_DIR;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "shared-data-directory",
    code: Code::SharedData,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Two PostgreSQL servers that use the same data directory damage the data. PostgreSQL's lock file does not \
             stop the second server: the file holds a process ID, and that ID means nothing in another container.",
        ru: "Два сервера PostgreSQL с одним каталогом данных портят данные. Файл блокировки PostgreSQL не \
             останавливает второй сервер: в файле записан номер процесса, а в другом контейнере этот номер ничего не \
             значит.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "- first-data:/var/lib/postgresql/data",
        right: "- second-data:/var/lib/postgresql/data",
        setup: &[],
    },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    let mut owners = HashMap::new();
    let shared = |member: &&Member| {
        let (service, data) = (member.service.as_ref()?, member.known(&DATA_DIR)?);
        let (volume, rest) = origin::mount(service, data.trim_end_matches('/'))?;
        let first = owners.insert((volume.source.clone()?, rest.to_owned()), service.name.clone())?;
        // In a swarm, each host has its own volumes. With `subpath`, each node has its own folder of one.
        let is_apart = context.surroundings.is_swarm || context.file(&volume.at).text.contains("subpath:");
        let message = text!(
            "у `{first}` и `{}` один каталог данных",
            "`{first}` and `{}` have the same data directory",
            service.name
        );
        (!is_apart).then(|| {
            Problem::new(message)
                .within(context, &volume.at)
                .advice(text!("дайте каждому узлу свой том", "give each node its own volume"))
        })
    };
    context.nodes.iter().filter_map(shared).collect()
}
