use labrun_compose::etcd;
use labrun_compose::etcd::Setting;
use labrun_compose::project::{Service, is_open};
use labrun_compose::surroundings::is_loopback;
use labrun_lab::design::rules::store::tolerated_losses;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::stores;
use crate::stores::Failure;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "etcd-peers",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "`initial-cluster` lists the name and the address of each etcd server. A server must find its own name in \
             this list, and listen on the address given for that name. It must also reach a majority of the listed \
             servers.",
        ru: "В `initial-cluster` перечислены имя и адрес каждого сервера etcd. Сервер должен найти в этом списке своё \
             имя и слушать адрес, указанный для этого имени. Кроме того, он должен видеть большинство серверов из \
             списка.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "ETCD_INITIAL_CLUSTER=etcd1=http://store:2380",
        right: "ETCD_INITIAL_CLUSTER=store=http://store:2380",
        setup: &[],
    },
    check: |context| context.each_service(check),
};

fn check(context: &Context, server: &Service) -> Option<Problem> {
    Some(stores::cannot_work(context, server, failure(context, server).filter(|_| stores::is_known_etcd(server))?))
}

/// Checks a server against its own list of the cluster's servers.
fn failure(context: &Context, server: &Service) -> Option<Failure> {
    let Setting { at, .. } = etcd::setting(server, "initial-cluster").filter(|list| !is_open(&list.text))?;
    let peers = etcd::peers(server);
    let name = etcd::setting(server, "name").map_or_else(|| "default".to_owned(), |name| name.text);
    if is_open(&name) {
        return None;
    }
    let Some((_, own)) = peers.iter().find(|(peer, _)| *peer == name) else {
        let help = text!(
            "`name` должно совпадать с одним из имён в `имя=http://хост:2380`",
            "`name` must be one of the names in `name=http://host:2380`"
        );
        return Some((
            at,
            text!("его имени `{name}` нет в `initial-cluster`", "its name `{name}` is not in `initial-cluster`"),
            help,
        ));
    };
    let is_unknown = |host: &str| !is_loopback(host) && context.is_unknown_host(Some(server), host);
    if let Some(failure) = without_majority(server, is_unknown) {
        return Some(failure);
    }
    let right = format!("http://{}:{}", own.host, own.port);
    let service_of = |host: &str| context.service_at(host).map(|service| &service.name);
    if let Some(advertised) = etcd::setting(server, "initial-advertise-peer-urls") {
        // etcd compares the addresses that the names resolve to.
        let differs = |url: &etcd::Url| {
            let are_known = [&url.host, &own.host].iter().all(|host| {
                service_of(host).is_some()
                    || is_unknown(host)
                    || *host == "0.0.0.0"
                    || (is_loopback(host) && server.network_mode.is_none())
            });
            url.port != own.port
                || (url.host != own.host
                    && are_known
                    && (service_of(&url.host) != service_of(&own.host) || is_unknown(&own.host)))
        };
        if etcd::urls(&advertised).first().is_some_and(differs) && etcd::urls(&advertised).len() == 1 {
            let reason = text!(
                "`initial-advertise-peer-urls` не совпадает с его адресом в `initial-cluster`",
                "`initial-advertise-peer-urls` differs from its address in `initial-cluster`"
            );
            return Some((
                advertised.at,
                reason,
                text!(
                    "в обоих должен быть один адрес этого сервиса",
                    "both must have the same address of this service"
                ),
            ));
        }
    }
    let is_local = etcd::setting(server, "listen-peer-urls")
        .is_none_or(|listens| !is_open(&listens.text) && etcd::urls(&listens).iter().all(|url| is_loopback(&url.host)));
    let is_announced = etcd::setting(server, "initial-advertise-peer-urls").is_some();
    (is_local && !is_loopback(&own.host) && (peers.len() > 1 || !is_announced)).then(|| {
        let help = text!(
            "задайте `listen-peer-urls` `http://0.0.0.0:{}` и `initial-advertise-peer-urls` `{right}`",
            "set `listen-peer-urls` to `http://0.0.0.0:{}` and `initial-advertise-peer-urls` to `{right}`",
            own.port
        );
        (
            at,
            text!(
                "он не слушает свой адрес из `initial-cluster`",
                "it does not listen on its address in `initial-cluster`"
            ),
            help,
        )
    })
}

/// Reports a list in which no majority of the servers exists.
fn without_majority(server: &Service, is_missing: impl Fn(&str) -> bool) -> Option<Failure> {
    let Setting { at, .. } = etcd::setting(server, "initial-cluster").filter(|list| !is_open(&list.text))?;
    let peers = etcd::peers(server);
    let missing: Vec<_> = peers.iter().filter(|(_, url)| !is_loopback(&url.host) && is_missing(&url.host)).collect();
    let (_, url) = missing.first().filter(|_| missing.len() > tolerated_losses(peers.len()))?;
    let help =
        text!("укажите в `initial-cluster` имена сервисов", "use the names of the services in `initial-cluster`");
    Some((at, text!("в проекте нет сервиса `{}`", "`{}` is not a service of this project", url.host), help))
}
