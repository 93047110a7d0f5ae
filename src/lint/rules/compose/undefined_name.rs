use std::collections::HashSet;

use labrun_compose::project::is_open;
use labrun_yaml::Node;
use labrun_yaml::diagnostic::{Code, did_you_mean, nearest};

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_compose;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "undefined-name",
    code: Code::InvalidCompose,
    effect: Effect::Build,
    explanation: Explanation {
        en: "A service needs `image` or `build`. The compose file must also define everything that the service refers \
             to: other services, named volumes, networks, secrets and configs.",
        ru: "Сервису нужен `image` или `build`. Кроме того, в файле compose должно быть объявлено всё, на что сервис \
             ссылается: другие сервисы, именованные тома, сети, секреты и конфигурации.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "- frist-data:/var/lib/postgresql/data",
        right: "- first-data:/var/lib/postgresql/data",
        setup: &[],
    },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    // The missing definitions can be in a file that was not read.
    let included: Vec<_> =
        context.compose_trees.iter().filter_map(|(_, tree)| tree.get("include")).flat_map(Node::items).collect();
    let is_read = |item: &&Node| {
        let name = item.get("path").unwrap_or(item).text().and_then(|path| path.rsplit('/').next());
        context.compose_trees.iter().any(|(file, _)| file.name.rsplit('/').next() == name)
    };
    if !context.is_understood || included.len() >= context.compose_trees.len() || !included.iter().all(is_read) {
        return Vec::new();
    }
    [undefined(context), undefined_items(context)].concat()
}

fn undefined(context: &Context) -> Vec<Problem> {
    let defined =
        |section| -> HashSet<&str> { context.definitions(section).map(|(_, entry)| entry.key.as_str()).collect() };
    let (services, volumes, networks) = (defined("services"), defined("volumes"), defined("networks"));
    let mut problems = Vec::new();
    for service in &context.project.services {
        for need in service
            .depends_on
            .iter()
            .filter(|need| !services.contains(need.service.as_str()) && !need.is_optional && !is_open(&need.service))
        {
            let reason = text!("сервиса `{}` нет", "there is no service `{}`", need.service);
            let names = context.project.services.iter().map(|service| service.name.as_str());
            let help = nearest(&need.service, names).map_or_else(
                || {
                    text!(
                        "укажите в `depends_on` имя сервиса, а не контейнера",
                        "`depends_on` needs the name of a service, not of a container"
                    )
                },
                did_you_mean,
            );
            let is_ignored = context.surroundings.is_swarm && need.condition.is_none();
            problems.push(rejected_by_compose(&reason).doubtful_if(is_ignored).within(context, &need.at).advice(help));
        }
        let named = service
            .volumes
            .iter()
            .filter(|volume| !volume.is_path)
            .filter_map(|volume| Some((volume.source.as_ref()?, &volume.at)));
        // Compose takes a single letter for a Windows drive.
        for (name, at) in named.filter(|(name, _)| name.len() > 1 && !volumes.contains(name.as_str()) && !is_open(name))
        {
            let help = text!(
                "добавьте его в раздел `volumes` верхнего уровня; путь к файлу или папке начинается с `./`",
                "add it to `volumes` at the top level; the path of a file or folder starts with `./`"
            );
            let reason = text!("том `{name}` не объявлен", "the volume `{name}` is not defined");
            problems.push(rejected_by_compose(&reason).within(context, at).advice(help));
        }
        for name in service
            .networks
            .iter()
            .filter(|name| *name != "default" && !networks.contains(name.as_str()) && !is_open(name))
        {
            let reason = text!("сеть `{name}` не объявлена", "the network `{name}` is not defined");
            let help =
                text!("добавьте её в раздел `networks` верхнего уровня", "add it to `networks` at the top level");
            problems.push(rejected_by_compose(&reason).within(context, &service.at).advice(help));
        }
        let shared = service.network_mode.as_deref().and_then(|mode| mode.strip_prefix("service:"));
        let extended = service.extends.as_ref().filter(|base| base.file.is_none()).map(|base| base.service.as_str());
        if let Some(name) = shared.into_iter().chain(extended).find(|name| !services.contains(name) && !is_open(name)) {
            let reason = text!("сервиса `{name}` нет", "there is no service `{name}`");
            let help = text!("укажите имя из раздела `services`", "use a name from `services`");
            problems.push(rejected_by_compose(&reason).within(context, &service.at).advice(help));
        }
        if service.image.is_none() && service.build.is_none() && service.extends.is_none() {
            let reason =
                text!("у `{}` нет ни `image`, ни `build`", "`{}` has neither `image` nor `build`", service.name);
            problems.push(
                rejected_by_compose(&reason)
                    .within(context, &service.at)
                    .advice(text!("добавьте одно из них", "add one of them")),
            );
        }
    }
    problems
}

/// Reports the services, secrets and configs in the options of a service that the project does not define.
fn undefined_items(context: &Context) -> Vec<Problem> {
    let (trees, mut problems) = (&context.compose_trees, Vec::new());
    let Some((file, tree)) = trees.iter().find(|(file, _)| Some(&file.name) == context.project.compose.as_ref()) else {
        return problems;
    };
    let undefined = |node: &Node, name: &str, key: &str, section: &str| {
        trees.iter().all(|(_, tree)| tree.find(&[section, name]).is_none()).then(|| {
            let reason = text!("`{name}` из `{key}` не объявлен", "`{name}` in `{key}` is not defined");
            let help = text!(
                "укажите имя из раздела `{section}` верхнего уровня",
                "use a name from `{section}` at the top level"
            );
            rejected_by_compose(&reason).on(file, node.span.clone()).advice(help)
        })
    };
    let services = tree.get("services").map(Node::entries).unwrap_or_default();
    for service in services.iter().filter(|service| service.value.get("profiles").is_none()).take(100) {
        for (key, node) in ["pid", "ipc"].into_iter().filter_map(|key| Some((key, service.value.get(key)?))) {
            let name = node.text().and_then(|text| text.strip_prefix("service:")).filter(|name| !is_open(name));
            problems.extend(name.and_then(|name| undefined(node, name, key, "services")));
        }
        for (key, section) in
            [("links", "services"), ("volumes_from", "services"), ("secrets", "secrets"), ("configs", "configs")]
        {
            for item in service.value.get(key).map(Node::items).unwrap_or_default().iter().take(100) {
                let text = item
                    .get("source")
                    .unwrap_or(item)
                    .text()
                    .filter(|text| !is_open(text) && !text.starts_with("container:"));
                let Some(name) = text.and_then(|text| text.split(':').next()) else { continue };
                problems.extend(undefined(item, name, key, section));
            }
        }
    }
    problems
}
