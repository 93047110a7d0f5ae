use std::collections::HashSet;

use labrun_compose::etcd;
use labrun_compose::project::{Service, is_open};
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::{cluster_name, has_standby};
use crate::stores;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "separate-store-servers",
    code: Code::WrongDcs,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "The servers of a store (DCS) form one cluster only if each server's settings list the other servers. \
             Otherwise each server has its own data, and two PostgreSQL nodes can both become leader.",
        ru: "Серверы хранилища (DCS) образуют один кластер, только если в настройках каждого сервера перечислены \
             остальные серверы. Иначе у каждого сервера свои данные, и лидерами могут стать сразу два узла \
             PostgreSQL.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "hosts: [store:2379, other:2379]",
        right: "hosts: store:2379",
        setup: &[("compose.yaml", "  proxy:\n", "  other: {extends: store, image: example/etcd}\n  proxy:\n")],
    },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let name = cluster_name(context.nodes.first().filter(|_| !has_standby(context))?);
    let addresses = context
        .nodes
        .iter()
        .filter(|member| cluster_name(member) == name)
        .filter_map(|member| member.addresses())
        .flatten();
    let hosts: HashSet<_> = addresses.map(|address| address.host).collect();
    let used: Vec<_> = context.dcs().iter().filter(|server| server.names().any(|name| hosts.contains(name))).collect();
    let server = used.iter().find(|server| used.len() > 1 && stores::unknown(server).is_none() && is_alone(server))?;
    let list = stores::zookeeper_image(server).map_or("ETCD_INITIAL_CLUSTER", |image| image.servers);
    let message = text!(
        "`{}` не знает других серверов и хранит свои данные, поэтому лидеров может стать два",
        "`{}` does not know the other servers and has its own data, so there can be two leaders",
        server.name
    );
    Some(Problem::new(message).within(context, &server.at).advice(text!(
        "перечислите все серверы в `{list}` у каждого из них",
        "list all servers in `{list}`, for each of them"
    )))
}

fn is_alone(server: &Service) -> bool {
    if let Some(image) = stores::zookeeper_image(server) {
        return !server.environment.contains_key(image.servers);
    }
    etcd::peers(server).len() < 2
        && ["discovery", "discovery-srv"].iter().all(|flag| etcd::setting(server, flag).is_none())
        && etcd::setting(server, "initial-cluster").is_none_or(|list| !is_open(&list.text))
}
