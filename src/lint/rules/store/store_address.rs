use labrun_compose::Kind;
use labrun_compose::member::Member;
use labrun_compose::store::{Address, Store};
use labrun_compose::value::{Unknown, Value};
use labrun_yaml::diagnostic::{Code, did_you_mean, listed, nearest};

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::stores;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "store-address",
    code: Code::WrongDcs,
    effect: Effect::Start,
    explanation: Explanation {
        en: "The address of the store (DCS) must have the name of the store's service and the port inside the store's \
             container. `hosts` is a list of `HOST:PORT`, without a protocol such as `http://`.",
        ru: "В адресе хранилища (DCS) должны быть имя сервиса хранилища и порт внутри его контейнера. `hosts` — это \
             список адресов `ХОСТ:ПОРТ` без протокола вроде `http://`.",
    },
    example: Example { file: "patroni.yml", wrong: "hosts: localhost:2379", right: "hosts: store:2379", setup: &[] },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Vec<Problem> {
    let Some((store, all)) = member.store().zip(member.addresses()) else { return Vec::new() };
    let is_known =
        |first: &&Address| !matches!(member.value(&first.path), Value::Unknown(Unknown::File(_) | Unknown::Variable));
    let Some(first) = all.first().filter(is_known).filter(|_| !matches!(store, Store::Other(_))) else {
        return Vec::new();
    };
    let located = |problem: Problem, address: &Address| match &address.span {
        Some(span) => problem.on(&member.file, span.clone()),
        None => problem.on_setting(context, member, &address.path),
    };
    if let Some(problem) = wrong_form(member, store, &all) {
        return vec![located(problem, first)];
    }
    let wrong: Vec<_> = all
        .iter()
        .filter_map(|address| Some(located(wrong_target(context, member, store, address)?, address)))
        .collect();
    // The node works as long as one of its servers answers.
    let has_other = wrong.len() < all.len();
    wrong.into_iter().map(|problem| problem.doubtful_if(has_other)).collect()
}

fn wrong_form(member: &Member, store: Store, all: &[Address]) -> Option<Problem> {
    let first = all.first()?;
    let (message, help) = if all.len() > 1 && first.path[1] != "hosts" {
        (
            text!("`{}` принимает только один адрес", "`{}` takes only one address", first.path.join(".")),
            text!(
                "для списка нужен `hosts`, в переменной — `HOSTS`, с адресами вида `ХОСТ:ПОРТ`",
                "a list needs `hosts`, and `HOSTS` in a variable, with addresses like `HOST:PORT`"
            ),
        )
    } else if store.is_etcd() && is_one_text(member, first) {
        (
            text!(
                "Patroni примет весь список адресов за один адрес",
                "Patroni takes the whole list of addresses for one address"
            ),
            text!(
                "уберите кавычки вокруг списка в переменной; в файле пишите по адресу в элементе",
                "remove the quotes around the list in a variable; in a file, write one address in each item"
            ),
        )
    } else if first.host.contains(' ') {
        (
            text!("Patroni не разделяет адреса по пробелам", "Patroni does not split addresses at spaces"),
            text!("разделите их запятыми", "separate them with commas"),
        )
    } else {
        let Address { host, port, path, .. } = all.iter().find(|address| address.has_scheme)?;
        let port = port.unwrap_or(store.port());
        (
            text!("`{}` не принимает URL", "`{}` does not accept URLs", path.join(".")),
            text!("напишите `{host}:{port}`, без протокола", "write `{host}:{port}`, without the protocol"),
        )
    };
    Some(Problem::new(message).advice(help))
}

fn wrong_target(context: &Context, member: &Member, store: Store, address: &Address) -> Option<Problem> {
    let (host, servers) = (&address.host, Some(context.servers(store)).filter(|all| !all.is_empty())?);
    let names = || servers.iter().map(|service| service.name.as_str());
    let available = || text!("есть такие сервисы {}: {}", "available {} services: {}", store.name(), listed(names()));
    let Some(service) = context.service_at(host) else {
        let problem =
            Problem::new(text!("в проекте нет сервиса `{host}`", "`{host}` is not a service of this project"))
                .doubtful_if(context.may_be_extended());
        return context
            .is_unknown_host(member.service.as_ref(), host)
            .then(|| problem.advice(nearest(host, names()).map_or_else(available, did_you_mean)));
    };
    if !store.is_served_by(service) {
        // A proxy or an unknown program can lead to the DCS.
        let is_other = ![Kind::Haproxy, Kind::Other].contains(&service.kind);
        return is_other
            .then(|| Problem::new(text!("`{host}` — не {}", "`{host}` is not {}", store.name())).advice(available()));
    }
    let port = address.port.or((store == Store::Zookeeper).then(|| store.port()))?;
    let right = *stores::client_ports(service).filter(|ports| !ports.contains(&port))?.first()?;
    let message = text!(
        "{} в своём контейнере не слушает порт {port}",
        "{} does not listen on port {port} in its container",
        store.name()
    );
    Some(Problem::new(message).advice(text!(
        "напишите `{host}:{right}`; опубликованные порты между контейнерами не действуют",
        "write `{host}:{right}`; published ports are not used between containers"
    )))
}

/// Whether the only item of a list has several addresses. Patroni reads a variable as a list in YAML.
fn is_one_text(member: &Member, address: &Address) -> bool {
    let item = match member.setting(&address.path) {
        Some(setting)
            if setting.span.is_none() && !member.service.as_ref().is_some_and(labrun_compose::spilo::runs) =>
        {
            let is_quote = |c| c == '"' || c == '\'';
            setting
                .text
                .strip_prefix(is_quote)
                .and_then(|text| text.strip_suffix(is_quote))
                .filter(|text| !text.contains(is_quote))
                .map(str::to_owned)
        }
        Some(_) => None,
        None => member
            .tree
            .find(&address.path)
            .filter(|list| list.items().len() == 1)
            .and_then(|list| list.items()[0].scalar()),
    };
    address.path[1] == "hosts" && item.is_some_and(|item| item.contains(','))
}
