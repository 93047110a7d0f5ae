use std::collections::HashMap;

use labrun_compose::Kind;
use labrun_compose::project::{Service, is_open};
use labrun_compose::surroundings::is_loopback;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::facts::ZookeeperImage;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::stores;
use crate::stores::Failure;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "zookeeper-variable",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Each image of ZooKeeper makes its configuration from environment variables, and the names of the \
             variables differ between images. Every server needs a port for clients. In a cluster of several servers, \
             each server also needs a unique number.",
        ru: "Каждый образ ZooKeeper создаёт настройки из переменных окружения, и имена переменных у разных образов \
             разные. Каждому серверу нужен порт для клиентов. В кластере из нескольких серверов каждому серверу нужен \
             ещё и уникальный номер.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "ZOO_PORT: 2181",
        right: "ZOOKEEPER_CLIENT_PORT: 2181",
        setup: &[(
            "compose.yaml",
            "  proxy:\n",
            "  zoo:\n    image: confluentinc/cp-zookeeper\n    environment: {ZOOKEEPER_CLIENT_PORT: 2181}\n  proxy:\n",
        )],
    },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    let mut ids = HashMap::new();
    let servers =
        context.services().filter(|service| service.kind == Kind::Zookeeper && stores::unknown(service).is_none());
    servers
        .filter_map(|server| Some(stores::cannot_work(context, server, failure(context, server, &mut ids)?)))
        .collect()
}

fn failure<'a>(
    context: &Context,
    server: &'a Service,
    ids: &mut HashMap<(&'a str, &'a str), &'a str>,
) -> Option<Failure> {
    let ZookeeperImage { id: id_name, servers: list_name, required, .. } = *stores::zookeeper_image(server)?;
    let variable = |name: &str| server.environment.get(name).map(String::as_str);
    if let Some(name) = required.first().filter(|_| required.iter().all(|name| variable(name).is_none())) {
        return Some((
            server.at.clone(),
            text!("этот образ требует `{name}`", "this image requires `{name}`"),
            text!("задайте `{name}: 2181`", "set `{name}: 2181`"),
        ));
    }
    let (list, id) = (variable(list_name)?, variable(id_name).unwrap_or("1"));
    if let Some(form) = expected_form(id_name, list) {
        let reason = text!("у `{list_name}` недопустимое значение", "`{list_name}` has an invalid value");
        let help = text!("этому образу нужен такой вид: `{form}`", "this image needs this form: `{form}`");
        return Some((server.variables.get(list_name).unwrap_or(&server.at).clone(), reason, help));
    }
    // Since 3.5, the official image has the port for clients only in this list.
    let is_old = server.image.as_deref().is_some_and(|image| image.contains(":3.4") || image.contains(":3.3"));
    let has_port = list.contains([';', '$']) || server.environment.values().any(|value| value.contains("clientPort"));
    if id_name == "ZOO_MY_ID" && !is_old && !has_port {
        let reason = text!("в `{list_name}` нет порта для клиентов", "`{list_name}` has no port for clients");
        let help = text!("допишите к каждому серверу `;2181`", "add `;2181` to each server");
        return Some((server.variables.get(list_name).unwrap_or(&server.at).clone(), reason, help));
    }
    let at = server.variables.get(id_name).unwrap_or(&server.at).clone();
    let listed: Vec<_> =
        list.split_whitespace().filter_map(|item| item.strip_prefix("server.")?.split_once('=')).collect();
    if listed.len() > 1
        && !is_open(list)
        && !is_open(id)
        && id.parse::<u8>().is_ok()
        && listed.iter().all(|(number, _)| *number != id)
    {
        let reason = text!("его номера {id} нет в `{list_name}`", "its number {id} is not in `{list_name}`");
        return Some((
            at,
            reason,
            text!("задайте в `{id_name}` его номер из `{list_name}`", "set `{id_name}` to its number in `{list_name}`"),
        ));
    }
    let addresses: Vec<&str> = match id_name {
        "ZOOKEEPER_SERVER_ID" => list.split(';').map(str::trim).collect(),
        _ => listed.iter().map(|(_, address)| *address).collect(),
    };
    let hosts = addresses.iter().filter_map(|address| address.split(':').next());
    let unknown: Vec<_> = hosts
        .filter(|host| {
            host.starts_with(char::is_alphabetic) && !is_loopback(host) && context.is_unknown_host(Some(server), host)
        })
        .collect();
    // A majority works without the others.
    if let Some(host) = unknown.first().filter(|_| addresses.len() > 1 && 2 * unknown.len() >= addresses.len()) {
        let reason = text!("в проекте нет сервиса `{host}`", "`{host}` is not a service of this project");
        let help = text!("укажите в `{list_name}` имена сервисов", "use the names of the services in `{list_name}`");
        return Some((server.variables.get(list_name).unwrap_or(&server.at).clone(), reason, help));
    }
    let first = ids.insert((list, id), &server.name).filter(|_| !is_open(id) && !context.surroundings.is_swarm)?;
    let help =
        text!("задайте в `{id_name}` его номер из `{list_name}`", "set `{id_name}` to its number in `{list_name}`");
    Some((at, text!("у `{first}` тот же номер {id}", "`{first}` has the same number {id}"), help))
}

/// The form that an image needs for its list of servers, if the list has that of another image.
fn expected_form(id_name: &str, list: &str) -> Option<&'static str> {
    let lacks_second_port = |item: &str| item.ends_with(":2888") && item.split(':').skip(1).all(|port| port == "2888");
    let has_other_form = match id_name {
        _ if is_open(list) => false,
        // A server needs one port for its followers and another one for the election.
        _ if list.split([' ', ';', ',']).filter(|item| item.contains(":2888")).any(lacks_second_port) => true,
        // Each word becomes a line of zoo.cfg.
        "ZOO_MY_ID" => {
            list.contains(",server.") || (list.trim().contains([';', ',', ' ']) && !list.contains("server."))
        }
        "ZOOKEEPER_SERVER_ID" => list.contains(',') || list.contains("server."),
        _ => false,
    };
    has_other_form.then_some(match id_name {
        "ZOO_MY_ID" => "server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181",
        _ => "zoo1:2888:3888;zoo2:2888:3888",
    })
}
