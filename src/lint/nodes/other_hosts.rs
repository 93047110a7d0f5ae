//! Rules for a node whose cluster runs on several hosts: the others reach it only through its own host.

use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::member::Member;
use labrun_compose::project::is_open;
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::is_external;
use labrun_compose::{etcd, spilo};

const ADDRESS: [&str; 2] = ["postgresql", "connect_address"];

/// Reports the only node of a host, if it announces an address in that host's bridge network.
pub(crate) fn unreachable(submission: &Submission) -> Option<Diagnostic> {
    let [member] = &submission.members[..] else { return None };
    let service = member.service.as_ref().filter(|service| service.network_mode.is_none() && service.replicas == 1)?;
    let around = submission.surroundings;
    let is_routed =
        ["macvlan", "ipvlan", "network_mode"].iter().any(|text| submission.file(&service.at).text.contains(text));
    let is_elsewhere = |host: &str| is_external(host) && !is_open(host) && submission.service_at(host).is_none();
    let has_other_hosts =
        submission.etcds.iter().any(|server| etcd::peers(server).iter().any(|(_, url)| is_elsewhere(&url.host)));
    if !has_other_hosts || is_routed || around.is_swarm || around.has_external_network || !announces_container(member) {
        return None;
    }
    let message = localized!(
        "реплики с других хостов, вероятно, не подключатся: `{}` сообщает им адрес своего контейнера",
        "replicas on other hosts probably cannot connect: `{}` gives them the address of its container",
        service.name
    );
    let help = localized!(
        "опубликуйте порт PostgreSQL и укажите адрес хоста в `postgresql.connect_address` (у Spilo — в `SPILO_CONFIGURATION`)",
        "publish PostgreSQL's port, and put the host's address in `postgresql.connect_address` (for Spilo, in `SPILO_CONFIGURATION`)"
    );
    Some(Diagnostic::warning(Code::WrongAddress, message).within(submission, &service.at).advice(help))
}

fn announces_container(member: &Member) -> bool {
    let Some(service) = &member.service else { return false };
    let is_private = service.ports.is_empty()
        || member.known_port("postgresql").is_some_and(|port| service.host_port(port).is_none());
    let asks_container = ["hostname -i", "hostname --ip-address"].iter().any(|text| service.startup.mentions(text));
    match member.connect("postgresql") {
        None if spilo::launches(service) => {
            !service.environment.contains_key("POD_IP") && service.unread_env_files.is_empty()
        }
        Some((host, _)) if member.known(&ADDRESS).is_some() => is_private && service.names().any(|name| *name == host),
        // Without a published port, no address can be right.
        None if service.ports.len() == usize::from(service.host_port(member.rest_port()).is_some()) => true,
        _ => asks_container && service.host_port(member.sql_port()).is_none(),
    }
}

/// Whether another compose file has a service with this name. It can be merged, or started in the same network.
pub(crate) fn is_in_other_file(submission: &Submission, host: &str) -> bool {
    let names_it = |line: &str| match line.trim().split_once(':') {
        Some(("container_name" | "hostname", name)) => name.trim_matches([' ', '"', '\'']) == host,
        Some((key, _)) => key == host,
        None => false,
    };
    submission.other_compose_files.iter().take(20).any(|file| file.text.lines().take(2000).any(names_it))
}

#[cfg(test)]
mod tests {
    use crate::tests::cases::{COMPOSE, warnings, written};

    #[test]
    fn a_node_must_announce_its_host_to_other_hosts() {
        for (address, found) in [("db", 1), ("10.0.0.1", 0)] {
            let dir = written("etcd", &[]);
            let compose = format!(
                "services:\n  store:\n    image: quay.io/coreos/etcd:v3.5.21\n    environment:\n      \
                 ETCD_INITIAL_CLUSTER: a=http://10.0.0.1:2380,b=http://10.0.0.2:2380\n  db:\n    build: .\n    \
                 command: patroni /etc/patroni.yml\n    environment:\n      \
                 PATRONI_POSTGRESQL_CONNECT_ADDRESS: {address}:5432\n"
            );
            std::fs::write(dir.path().join(COMPOSE), compose).unwrap();
            assert_eq!(warnings(&dir, "the address of its container").len(), found);
        }
    }
}
