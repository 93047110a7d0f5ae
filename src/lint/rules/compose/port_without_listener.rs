use labrun_compose::Kind;
use labrun_compose::project::Service;
use labrun_yaml::diagnostic::{Code, listed};

use crate::context::Context;
use crate::ports::{mistaken_entry_port, proxy_ports, silent_ports};
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::stores;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "port-without-listener",
    code: Code::NothingListens,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "In an entry of `ports`, the number to the right of the colon is the port in the container. If the \
             container's server does not listen on that port, the entry has no effect.",
        ru: "В записи `ports` справа от двоеточия стоит порт контейнера. Если сервер в контейнере не слушает этот \
             порт, запись ни на что не влияет.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "    ports: ['5433:5433']\n",
        right: "    ports: ['5433:5432']\n",
        setup: &[("compose.yaml", "  second:\n", "  second:\n    ports: ['5433:5432']\n")],
    },
    check: |context| context.each_service(check),
};

/// ZooKeeper's ports for its servers and its admin server.
const ZOOKEEPER_PORTS: [u16; 3] = [2888, 3888, 8080];

/// etcd's port for its servers, and the usual one for metrics.
const ETCD_PORTS: [u16; 2] = [2380, 2381];

fn check(context: &Context, service: &Service) -> Vec<Problem> {
    let Some(known) = listens(context, service) else { return Vec::new() };
    let mistaken = mistaken_entry_port(context, service);
    silent_ports(context, service, &known)
        .filter(|port| Some(*port) != mistaken)
        .map(|port| {
            let message = text!(
                "порт {} в `{}` никто не слушает",
                "nothing listens on port {} in `{}`",
                port.container,
                service.name
            );
            let names: Vec<_> = known.iter().map(u16::to_string).collect();
            Problem::new(message).within(context, &port.at).advice(text!(
                "укажите справа от двоеточия порт, который слушает сервис: {}",
                "change the port to the right of the colon; it listens on {}",
                listed(names.iter().map(String::as_str))
            ))
        })
        .collect()
}

fn listens(context: &Context, service: &Service) -> Option<Vec<u16>> {
    match service.kind {
        Kind::Zookeeper => Some([&ZOOKEEPER_PORTS[..], &stores::client_ports(service)?].concat()),
        Kind::Etcd => Some([&ETCD_PORTS[..], &stores::client_ports(service)?].concat()),
        Kind::Haproxy => proxy_ports(context, service),
        // A start script can add a program with a port of its own.
        _ if service.startup.runs(&["sshd", "pgbackrest", "postgres_exporter", "node_exporter"]) => None,
        _ => {
            let member = context.member_of(&service.name).filter(|member| member.is_whole)?;
            Some(vec![member.known_port("postgresql")?, member.known_port("restapi")?])
        }
    }
}
