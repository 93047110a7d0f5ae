use std::collections::HashSet;

use labrun_compose::member::Member;
use labrun_compose::project::{Service, is_open};
use labrun_compose::surroundings::is_loopback;
use labrun_compose::{Kind, etcd};
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::stores;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "etcd-client-address",
    code: Code::WrongAddress,
    effect: Effect::Start,
    explanation: Explanation {
        en: "By default, etcd accepts connections only from its own container; `listen-client-urls` changes that. \
             Once connected, Patroni asks etcd for the addresses in `advertise-client-urls`, and then uses only these \
             addresses. They must therefore be reachable from Patroni's container.",
        ru: "По умолчанию etcd принимает подключения только из своего контейнера; это меняет `listen-client-urls`. \
             Подключившись, Patroni запрашивает у etcd адреса из `advertise-client-urls` и дальше использует только \
             эти адреса. Поэтому они должны быть доступны из контейнера Patroni.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "ETCD_ADVERTISE_CLIENT_URLS=http://0.0.0.0:2379",
        right: "ETCD_ADVERTISE_CLIENT_URLS=http://store:2379",
        setup: &[],
    },
    check,
};

const LISTEN: &str = "listen-client-urls";
const ADVERTISE: &str = "advertise-client-urls";

fn check(context: &Context) -> Vec<Problem> {
    let nodes = context.nodes.iter().filter(|member| member.service.iter().all(|own| own.network_mode.is_none()));
    let hosts: HashSet<_> =
        nodes.filter_map(|member| member.addresses()).flatten().map(|address| address.host).collect();
    let used: Vec<_> = context.etcds.iter().filter(|server| server.names().any(|name| hosts.contains(name))).collect();
    let known = used.iter().filter(|server| stores::is_known_etcd(server) && server.network_mode.is_none());
    let wrong: Vec<_> = known
        .filter_map(|server| only_local(context, server).or_else(|| wrongly_advertised(context, server)))
        .collect();
    let has_other = wrong.len() < used.iter().map(|server| etcd::peers(server).len()).fold(used.len(), usize::max);
    wrong.into_iter().map(|problem| problem.doubtful_if(has_other)).collect()
}

fn only_local(context: &Context, service: &Service) -> Option<Problem> {
    let listens = etcd::setting(service, LISTEN);
    let is_local = |setting: &etcd::Setting| {
        !is_open(&setting.text)
            && setting.text.contains("://")
            && etcd::urls(setting).iter().all(|url| is_loopback(&url.host))
    };
    let message = text!(
        "`{}` слушает только внутри своего контейнера",
        "`{}` listens only on the loopback address of its container",
        service.name
    );
    let (listen, advertise) = (url_setting(service, LISTEN, "0.0.0.0"), url_setting(service, ADVERTISE, &service.name));
    let at = listens.as_ref().map_or(&service.at, |setting| &setting.at);
    listens.as_ref().is_none_or(is_local).then(|| {
        Problem::new(message)
            .within(context, at)
            .advice(text!("задайте {listen} и {advertise}", "set {listen} and {advertise}"))
    })
}

fn wrongly_advertised(context: &Context, service: &Service) -> Option<Problem> {
    // With `use_proxies`, Patroni does not ask for the addresses. Spilo has a variable of its own for that.
    let uses_proxies = |member: &&Member| {
        member.uses_proxies()
            || member.service.iter().any(|own| {
                own.environment.keys().any(|name| name.ends_with("USE_PROXIES") && !name.starts_with("PATRONI_"))
            })
    };
    let setting = stores::etcd_value(service, ADVERTISE).filter(|_| !context.nodes.iter().all(uses_proxies))?;
    // If etcd listens everywhere, it replaces its default with the address of the machine.
    let listens = etcd::setting(service, LISTEN).map(|listens| etcd::urls(&listens)).unwrap_or_default();
    if setting.text.trim_matches(['"', '\'']) == "http://localhost:2379"
        && listens.first().is_some_and(|url| url.host == "0.0.0.0")
    {
        return None;
    }
    let is_wrong = |url: &etcd::Url| match context.service_at(&url.host) {
        Some(found) if found.kind == Kind::Etcd => {
            stores::client_ports(found).is_some_and(|ports| !ports.contains(&url.port))
        }
        Some(found) => found.kind == Kind::Patroni,
        None => url.host == "0.0.0.0" || context.is_unknown_host(Some(service), &url.host),
    };
    let urls = etcd::urls(&setting);
    let etcd::Url { host, port } = urls.first().filter(|_| urls.iter().all(is_wrong))?;
    let message = text!(
        "Patroni не сможет подключиться к `{}`: он сообщает клиентам адрес `{host}:{port}`",
        "Patroni cannot connect to `{}`: it gives its clients the address `{host}:{port}`",
        service.name
    );
    Some(Problem::new(message).within(context, &setting.at).advice(text!(
        "задайте {}",
        "set {}",
        url_setting(service, ADVERTISE, &service.name)
    )))
}

fn url_setting(service: &Service, flag: &str, host: &str) -> String {
    as_written(service, flag, &format!("http://{host}:{}", etcd::client_port(service)))
}

/// A setting for a help text, in the form that the server already has: etcd exits if it gets both a flag and its variable.
fn as_written(service: &Service, flag: &str, value: &str) -> String {
    match etcd::by_flag(service, flag) {
        Some(_) => format!("`--{flag}={}`", value.trim_matches('"')),
        None => format!("`ETCD_{}: {value}`", flag.replace('-', "_").to_uppercase()),
    }
}
