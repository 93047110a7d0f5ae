//! Rules for the DCS: every node must reach the same one, and it must tolerate a failure.

use super::store_usage::{forwards, is_gateway, used_etcds};
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic, listed, nearest};
use crate::lab::localized;
use crate::nodes::other_hosts::is_in_other_file;
use crate::nodes::recovery::has_standby;
use labrun_compose::client_port;
use labrun_compose::etcd;
use labrun_compose::kind::Kind;
use labrun_compose::member::Member;
use labrun_compose::project::{Service, is_open};
use labrun_compose::store::{Address, Store};
use labrun_compose::submission::Submission;

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let mut findings: Vec<_> = submission.members.iter().filter_map(|member| missing(submission, member)).collect();
    findings.extend(submission.members.iter().filter_map(|member| second_section(submission, member)));
    let Some((first, store)) = submission.store() else { return findings };
    findings.extend(different(submission, first, store));
    if store == Store::EtcdV2 {
        findings.extend(old_api(submission, first));
    }
    if submission.compose.is_some() {
        findings.extend(submission.members.iter().flat_map(|member| addresses(submission, member)));
        findings.extend(super::store_usage::placeholder(submission, first));
        if findings.iter().all(|finding| finding.code != Code::WrongDcs) {
            findings.extend(super::store_usage::misses_servers(submission, first, store));
        }
        findings.extend(super::store_usage::without_gateway(submission, store));
        findings.extend(too_few(submission, store));
        findings.extend(no_password(submission, first, store));
    }
    findings
}

/// Whether the project should contain the DCS, but does not. A name with a dot and an address can belong to another
/// machine, and an unknown service can be a DCS as well.
pub(crate) fn is_absent(submission: &Submission) -> bool {
    let Some((member, store)) = submission.store() else {
        let has_other = |service: &Service| {
            service.kind == Kind::Consul || service.environment.keys().any(|name| name.starts_with("PATRONI_RAFT_"))
        };
        return submission.etcds.is_empty()
            && !submission.project.services.iter().any(has_other)
            && submission.zookeepers.is_empty()
            && submission.members.iter().all(|member| member.is_whole);
    };
    // A script can start a server in the container of a node.
    if member
        .service
        .as_ref()
        .is_some_and(|service| service.network_mode.is_some() || service.startup.mentions("etcd "))
    {
        return false;
    }
    let hosts = member.addresses();
    let is_elsewhere = |address: &Address| !submission.is_unknown_host(member.service.as_ref(), &address.host);
    !matches!(store, Store::Other(_))
        && submission.servers(store).is_empty()
        && hosts.is_some_and(|hosts| !hosts.is_empty() && !hosts.iter().any(is_elsewhere))
}

/// Whether a node is Spilo without the address of a DCS. It then starts an etcd in its own container.
pub(crate) fn has_own_store(submission: &Submission, member: &Member) -> bool {
    let is_store = |name: &String| {
        ["ETCD_SRV", "ETCD_DISCOVERY", "ETCD3_", "CONSUL_", "EXHIBITOR_", "ZOOKEEPER_", "KUBERNETES_"]
            .iter()
            .any(|start| name.starts_with(start))
    };
    // The variables of a member with Spilo are translated.
    let service = member.service.as_ref().and_then(|own| submission.service_at(&own.name));
    member.store().is_none()
        && service.is_some_and(|service| {
            labrun_compose::spilo::launches(service)
                && !service.environment.keys().any(is_store)
                && service.unread_env_files.is_empty()
        })
}

/// Reports a node with the settings of two DCSs. A variable does not replace the section of another DCS in the file.
fn second_section(submission: &Submission, member: &Member) -> Option<Diagnostic> {
    let mut stores = member.stores();
    let (first, second) = (stores.next()?, stores.next()?);
    // Patroni skips a DCS whose library is missing, but both APIs of etcd have the same one.
    let path = member.address_path().filter(|_| first.is_etcd())?;
    let is_changed = member.service.as_ref().is_some_and(|service| {
        let startup = &service.startup;
        startup.mentions(&first.prefix())
            || startup.lines().iter().any(|line| line.contains("sed ") && line.contains(path[0]))
    });
    let (used, ignored) = (first.section(), second.section());
    let message = localized!(
        "у Patroni есть настройки и `{used}`, и `{ignored}`, а использует он только `{used}`",
        "Patroni has settings for both `{used}` and `{ignored}`, and uses only `{used}`"
    );
    let help = localized!(
        "оставьте одну DCS: удалите раздел другой из файла, а её переменные — из окружения",
        "keep one DCS: remove the section of the other one from the file, and its variables from the environment"
    );
    let (file, span) = submission.place_of_store(member, first);
    (!is_changed).then(|| Diagnostic::warning(Code::WrongDcs, message).on(file, span).advice(help))
}

fn missing(submission: &Submission, member: &Member) -> Option<Diagnostic> {
    let store = member.store();
    let has_addresses = match store {
        None => false,
        Some(Store::Other(_)) => true,
        Some(_) => member.addresses().is_some(),
    };
    if has_addresses || !member.is_whole {
        return None;
    }
    let store = store.or_else(|| submission.store().map(|(_, store)| store));
    let has_etcd = store.map_or(submission.zookeepers.is_empty(), Store::is_etcd);
    let store = if has_etcd { Store::Etcd } else { Store::Zookeeper };
    let server = submission.servers(store).first();
    let example = server.map_or(if has_etcd { "etcd" } else { "zoo" }, |server| server.name.as_str());
    let message = localized!("в {} нет адреса DCS", "{} has no address of a DCS", member.file.name);
    let place = member.place(&[store.section(), "hosts"]);
    Some(Diagnostic::error(Code::WrongDcs, message).at(&member.file, place, localized!("здесь", "here")).advice(
        localized!(
            "добавьте `{}:`, а под ним с отступом `hosts: ['{example}:{}']`",
            "add `{}:` and below it, indented, `hosts: ['{example}:{}']`",
            store.section(),
            store.port()
        ),
    ))
}

/// Nodes with different DCSs do not see each other. etcd's two APIs have separate data.
fn different(submission: &Submission, first: &Member, store: Store) -> Option<Diagnostic> {
    let is_rival = |member: &&Member| member.known(&["scope"]).zip(first.known(&["scope"])).is_none_or(|(a, b)| a == b);
    let other =
        submission.members.iter().filter(is_rival).find(|member| member.store().is_some_and(|own| own != store))?;
    let own = other.store()?;
    let message = localized!(
        "два кластера: {} хранит состояние в `{}`, а {} — в `{}`",
        "two clusters: {} keeps its state in `{}`, but {} in `{}`",
        other.source(&[own.section()]),
        own.section(),
        first.source(&[store.section()]),
        store.section()
    );
    let (file, span) = submission.place_of_store(other, own);
    Some(
        Diagnostic::error(Code::WrongDcs, message)
            .warning_if(has_standby(submission))
            .at(file, span, localized!("другая DCS", "another DCS"))
            .advice(localized!("укажите всем узлам одну и ту же DCS", "use the same DCS for all nodes")),
    )
}

/// Patroni's section `etcd` uses the API v2, which is disabled since etcd 3.4 and does not exist since 3.6.
fn old_api(submission: &Submission, member: &Member) -> Option<Diagnostic> {
    let used = used_etcds(submission).unwrap_or_default();
    let server =
        submission.etcds.iter().find(|server| used.contains(server.name.as_str())).or(submission.etcds.first());
    // Without a separate service, etcd can run beside Patroni.
    let host = server.or(member.service.as_ref().filter(|node| node.startup.mentions("etcd ")));
    // A service that only a script makes an etcd is known by the node's address for it.
    let host = host.or_else(|| submission.service_at(&member.addresses()?.first()?.host));
    // A Dockerfile can enable the API in many ways, so only a version that has it by default, or not at all, counts.
    let built = host.and_then(|host| crate::images::versions::built_etcd(submission, host));
    let built = built.filter(|version| !((3, 4)..(3, 6)).contains(version));
    let version = built.or(server.and_then(etcd::version));
    // etcd 2 has no other API, so `etcd3` would stop the nodes.
    if version.is_some_and(|(major, _)| major < 3) {
        return None;
    }
    let may_enable = |server: &Service| {
        etcd::setting(server, "config-file").is_some()
            || !server.unread_env_files.is_empty()
            || server.volumes.iter().any(|volume| volume.target.contains("conf"))
            || ["enable-v2", "ENABLE_V2"].iter().any(|text| server.startup.mentions(text))
    };
    let is_enabled = server.is_some_and(|server| match etcd::by_flag(server, "enable-v2") {
        Some(flag) => etcd::enables_v2(server) || etcd::is_computed(&flag.text),
        None => etcd::enables_v2(server) || may_enable(server),
    });
    let shown = version.map_or_else(String::new, |(major, minor)| format!(" {major}.{minor}"));
    let (is_error, message) = match version {
        Some(version) if version >= (3, 6) => {
            (true, localized!("в etcd{shown} нет API v2", "etcd{shown} has no API v2"))
        }
        Some(version) if version >= (3, 4) && !is_enabled => {
            (true, localized!("в etcd{shown} API v2 выключен", "the API v2 is disabled in etcd{shown}"))
        }
        Some(_) => (
            false,
            localized!("API v2 устарел: в etcd 3.6 его нет", "the API v2 is obsolete: etcd 3.6 does not have it"),
        ),
        None if is_enabled || (server.is_none() && super::store_usage::enables_v2_elsewhere(submission)) => (
            false,
            localized!("API v2 устарел: в etcd 3.6 его нет", "the API v2 is obsolete: etcd 3.6 does not have it"),
        ),
        None => (
            false,
            localized!(
                "API v2 по умолчанию выключен с версии etcd 3.4, а в 3.6 его нет",
                "the API v2 is disabled by default since etcd 3.4, and etcd 3.6 does not have it"
            ),
        ),
    };
    let message = localized!("{message}, а Patroni использует его", "{message}, but Patroni uses it");
    let mut finding = Diagnostic::error(Code::OldEtcdApi, message);
    // A variable without a value, or an image from elsewhere, can enable the API.
    let is_doubtful = |server: &Service| {
        etcd::setting(server, "enable-v2").is_some_and(|setting| is_open(&setting.text))
            || !(etcd::is_official(server)
                || etcd::is_bitnami(server)
                || etcd::is_direct(server)
                || server.dockerfile.is_some())
    };
    finding.warning = !is_error
        || (built.is_some() && server.and_then(etcd::version).is_none())
        || (version < Some((3, 6)) && server.is_some_and(is_doubtful))
        || member
            .service
            .as_ref()
            .is_some_and(|service| service.startup.is_unknown && !labrun_compose::spilo::launches(service));
    let (file, span) = submission.place_of_store(member, Store::EtcdV2);
    let is_variable = member.tree.get("etcd").is_none();
    let change = match is_variable {
        true => localized!(
            "переименуйте переменные `…ETCD_…` в `…ETCD3_…`, например `PATRONI_ETCD3_HOSTS`",
            "rename the variables `…ETCD_…` to `…ETCD3_…`, for example `PATRONI_ETCD3_HOSTS`"
        ),
        false => localized!("переименуйте раздел `etcd` в `etcd3`", "rename the section `etcd` to `etcd3`"),
    };
    let all = localized!("на всех узлах", "on all nodes");
    let or_enable = match server.zip(version) {
        Some((server, version)) if is_error && version < (3, 6) => {
            let setting = super::etcd::as_written(server, "enable-v2", "\"true\"");
            localized!("; или задайте сервису etcd {setting}", "; or set {setting} for etcd")
        }
        _ => String::new(),
    };
    let label = localized!("этот раздел использует API v2", "this selects the API v2");
    Some(finding.at(file, span, label).advice(format!("{change} {all}{or_enable}")))
}

/// Checks the addresses of etcd or ZooKeeper in the settings of a node.
fn addresses(submission: &Submission, member: &Member) -> Vec<Diagnostic> {
    let Some(store) = member.store() else { return Vec::new() };
    let servers = submission.servers(store);
    let known = || servers.iter().map(|service| service.name.as_str());
    let available =
        || localized!("есть такие сервисы {}: {}", "available {} services: {}", store.name(), listed(known()));
    let all = member.addresses().unwrap_or_default();
    let is_replaced = |address: &Address| {
        let (service, name) = (member.service.as_ref()?, labrun_compose::member::variable(&address.path)?);
        Some(
            service.startup.assigns(name, address.span.is_none())
                || (address.span.is_some() && !service.unread_env_files.is_empty()),
        )
    };
    let of_variable = || member.service.as_ref()?.environment.get(&format!("{}PORT", store.prefix())).cloned();
    let given = of_variable().or_else(|| member.text(&[store.section(), "port"])).filter(|_| store.is_etcd());
    let default_port = given.and_then(|port| port.parse().ok()).unwrap_or(store.port());
    let is_right = |address: &Address| {
        let server =
            submission.service_at(&address.host).filter(|server| store.is_served_by(server) && !address.has_scheme);
        server.is_some_and(|server| {
            ports(store, server).is_none_or(|ports| ports.contains(&address.port.unwrap_or(default_port)))
        })
    };
    // The node works as long as one of its servers answers.
    let has_right = all.iter().any(is_right);
    let mut findings = Vec::new();
    if let [first, _, ..] = &all[..]
        && (first.path[1] == "host" || (first.path[1] != "hosts" && store.is_etcd()))
        && is_replaced(first) != Some(true)
    {
        let (file, span) = submission.place_of_setting(member, &first.path);
        let message =
            localized!("`{}` принимает только один адрес", "`{}` takes only one address", first.path.join("."));
        let help = localized!(
            "для списка нужен `hosts`, в переменной — `HOSTS`, с адресами вида `ХОСТ:ПОРТ`",
            "a list needs `hosts`, and `HOSTS` in a variable, with addresses like `HOST:PORT`"
        );
        findings.push(Diagnostic::error(Code::WrongDcs, message).on(file, span).advice(help));
    }
    if let Some(first) =
        all.first().filter(|first| store.is_etcd() && is_replaced(first) != Some(true) && is_one_text(member, first))
    {
        let (file, span) = submission.place_of_setting(member, &first.path);
        let message = localized!(
            "Patroni примет весь список адресов за один адрес",
            "Patroni takes the whole list of addresses for one address"
        );
        let help = localized!(
            "уберите кавычки вокруг списка в переменной; в файле пишите по адресу в элементе",
            "remove the quotes around the list in a variable; in a file, write one address in each item"
        );
        return vec![Diagnostic::error(Code::WrongDcs, message).on(file, span).advice(help)];
    }
    let wrong = all.into_iter().filter(|address| is_replaced(address) != Some(true)).filter_map(|address| {
        let may_exist = submission.service_at(&address.host).is_none() && is_in_other_file(submission, &address.host);
        let finding = |message: String, help: String| {
            let (file, span) = match address.span.clone() {
                Some(span) => (&member.file, span),
                None => submission.place_of_setting(member, &address.path),
            };
            Some(
                Diagnostic::error(Code::WrongDcs, message)
                    .warning_if(!address.has_scheme && (has_right || may_exist))
                    .on(file, span)
                    .advice(help),
            )
        };
        let Address { host, .. } = &address;
        let port = address.port.unwrap_or(default_port);
        if address.has_scheme {
            return finding(
                localized!("`{}` не принимает URL", "`{}` does not accept URLs", address.path.join(".")),
                localized!("напишите `{host}:{port}`, без протокола", "write `{host}:{port}`, without the protocol"),
            );
        }
        if host.contains(' ') && !host.contains(['$', '{', '(']) {
            return finding(
                localized!("Patroni не разделяет адреса по пробелам", "Patroni does not split addresses at spaces"),
                localized!("разделите их запятыми", "separate them with commas"),
            );
        }
        let Some(service) = submission.service_at(host) else {
            // A missing DCS is reported once.
            if servers.is_empty() || !submission.is_unknown_host(member.service.as_ref(), host) {
                return None;
            }
            let near = nearest(host, known());
            let help = near.map_or_else(available, |near| {
                localized!("возможно, имелось в виду `{near}`", "did you mean `{near}`?")
            });
            return finding(
                localized!("в проекте нет сервиса `{host}`", "`{host}` is not a service of this project"),
                help,
            );
        };
        if !store.is_served_by(service) {
            // The service can be a DCS that was not recognized, or lead to one.

            return if servers.is_empty() || forwards(submission, service, port) {
                None
            } else {
                finding(localized!("`{host}` — не {}", "`{host}` is not {}", store.name()), available())
                    .map(|finding| finding.warning_if(service.kind == Kind::Other))
            };
        }
        let ports = ports(store, service)?;
        let right = ports.first().copied().unwrap_or(store.port());
        (!ports.contains(&port)).then(|| {
            finding(
                localized!(
                    "{} в своём контейнере не слушает порт {port}",
                    "{} does not listen on port {port} in its container",
                    store.name()
                ),
                localized!(
                    "напишите `{host}:{right}`; опубликованные порты между контейнерами не действуют",
                    "write `{host}:{right}`; published ports are not used between containers"
                ),
            )
        })?
    });
    findings.extend(wrong);
    findings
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

/// The ports on which a server of the DCS listens for clients; `None` if they are in a configuration file.
pub(crate) fn ports(store: Store, service: &Service) -> Option<Vec<u16>> {
    match store {
        Store::Etcd | Store::EtcdV2 if etcd::setting(service, "config-file").is_some() || is_gateway(service) => None,
        Store::Zookeeper if has_own_port(service) => None,
        Store::Etcd | Store::EtcdV2 if !service.startup.scripts.is_empty() || !service.unread_env_files.is_empty() => {
            None
        }
        Store::Etcd | Store::EtcdV2
            if etcd::setting(service, "listen-client-urls").is_some_and(|urls| is_open(&urls.text)) =>
        {
            None
        }
        Store::Etcd | Store::EtcdV2 => Some(etcd::ports(service)),
        // The official image has the port in the list of servers.
        Store::Zookeeper
            if service
                .environment
                .get("ZOO_SERVERS")
                .is_some_and(|list| list.contains(';') && !list.contains("2181")) =>
        {
            None
        }
        Store::Zookeeper | Store::Other(_) => Some(vec![client_port(service)]),
    }
}

/// Whether ZooKeeper can get its port from a file or from further lines for it.
fn has_own_port(server: &Service) -> bool {
    server.environment.values().any(|value| value.contains("clientPort") && !value.contains("2181"))
        || server.volumes.iter().any(|volume| ["/conf", "zoo.cfg"].iter().any(|end| volume.target.ends_with(end)))
}

/// Bitnami's image enables authentication if it gets a password.
fn no_password(submission: &Submission, member: &Member, store: Store) -> Option<Diagnostic> {
    let server = submission.etcds.first().filter(|server| store == Store::Etcd && etcd::is_bitnami(server))?;
    let at = etcd::by_variable(server, "root-password").filter(|_| member.is_whole)?.at;
    let is_set = member.service.as_ref()?.environment.contains_key("PATRONI_ETCD3_PASSWORD");
    let message =
        localized!("etcd требует пароль, а у Patroni его нет", "etcd requires a password, but Patroni has none");
    let help = localized!(
        "добавьте в `etcd3` `username: root` и `password`",
        "add `username: root` and `password` under `etcd3`"
    );
    (!is_set && member.tree.find(&["etcd3", "password"]).is_none())
        .then(|| Diagnostic::warning(Code::WrongDcs, message).within(submission, &at).advice(help))
}

/// One server, or an even number.
fn too_few(submission: &Submission, store: Store) -> Option<Diagnostic> {
    let servers = submission.servers(store);
    let (first, count, name) =
        (servers.first()?, servers.iter().map(|server| server.replicas).sum::<usize>(), store.name());
    // The other servers can run on other hosts.
    let is_unknown = etcd::setting(first, "initial-cluster")
        .map_or(submission.surroundings.spans_hosts && !first.unread_env_files.is_empty(), |list| {
            is_open(&list.text) && !list.text.contains("=http")
        });
    if count < 3 && is_unknown {
        return None;
    }
    let count = count.max(etcd::peers(first).len());
    let message = match count {
        1 => localized!(
            "один сервер {name} — единая точка отказа: без него нет переключения, и лидер перестаёт принимать записи",
            "a single {name} server is a single point of failure: without it there is no failover, and the leader \
             steps down"
        ),
        count if count.is_multiple_of(2) => localized!(
            "серверов {name} {count}, но они выдерживают не больше отказов, чем {}",
            "{count} {name} servers tolerate no more failures than {}",
            count - 1
        ),
        _ => return None,
    };
    let finding = Diagnostic::warning(Code::OneZookeeper, message);
    let finding = finding.at(submission.file(&first.at), first.at.span.clone(), localized!("здесь", "here"));
    Some(finding.advice(localized!(
        "должно работать большинство: три сервера выдерживают отказ одного",
        "a majority must be running: three servers tolerate the failure of one"
    )))
}
