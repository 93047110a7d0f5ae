//! Rules for the servers of a DCS among each other: each must start, and together they must form one cluster.

use std::collections::{HashMap, HashSet};
use std::net::IpAddr;

use super::etcd_files;
use super::etcd_peers;
use super::etcd_values;
use super::store_usage::may_get_settings;
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic, did_you_mean, typo};
use crate::lab::localized;
use crate::nodes::recovery::has_standby;
use crate::reported::Reported;
use labrun_compose::base::name_and_tag;
use labrun_compose::etcd::{self, is_bitnami};
use labrun_compose::project::{FilePosition, Service, Volume, is_open};
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::is_loopback;

/// The flags of etcd that most projects have.
const FLAGS: [&str; 11] = [
    "name",
    "data-dir",
    "listen-client-urls",
    "advertise-client-urls",
    "listen-peer-urls",
    "initial-advertise-peer-urls",
    "initial-cluster",
    "initial-cluster-state",
    "initial-cluster-token",
    "enable-v2",
    "auto-compaction-retention",
];

/// Why a server does not start: the location, the reason, and the help text.
pub(crate) type Failure = (FilePosition, String, String);

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let etcds =
        submission.etcds.iter().filter(|server| is_plain(server) && etcd::setting(server, "config-file").is_none());
    let failures = etcds.clone().map(|server| (server, of_etcd(submission, server)));
    let zookeepers =
        submission.zookeepers.iter().filter(|server| is_plain(server) && zookeeper_variables(server).is_some());
    let mut ids = HashMap::new();
    let failures = failures.chain(zookeepers.clone().map(|server| (server, zookeeper(submission, server, &mut ids))));
    let finding = |(server, failure): (&Service, Option<Failure>)| {
        let (at, reason, help) = failure?;
        let message = localized!("`{}` не сможет работать: {reason}", "`{}` cannot work: {reason}", server.name);
        Some(
            Diagnostic::error(Code::CannotStart, message)
                .warning_if(may_get_settings(server))
                .within(submission, &at)
                .advice(help),
        )
    };
    let mut findings: Vec<_> = failures.filter_map(finding).collect();
    let others = submission.etcds.iter().filter(|server| {
        !is_plain(server)
            && etcd::is_direct(server)
            && server.unread_env_files.is_empty()
            && etcd::setting(server, "config-file").is_none()
    });
    let likely = others.clone().filter_map(|server| finding((server, of_etcd(submission, server))));
    findings.extend(likely.map(|finding| finding.warning_if(true)));
    // etcd exits at its first mistake. These remain when that one is corrected.
    let reported = Reported::of(&findings);
    let direct: Vec<_> = etcds.clone().chain(others.clone()).collect();
    let of_options = |server| etcd_options(server).into_iter().skip(1).map(move |failure| (server, Some(failure)));
    findings.extend(direct.iter().copied().flat_map(of_options).filter_map(finding).map(|one| one.warning_if(true)));
    let places: HashSet<_> = findings.iter().map(Diagnostic::place).collect();
    findings.extend(etcd_values::likely(submission, &direct).into_iter().filter(|one| !places.contains(&one.place())));
    for server in etcds.clone() {
        let is_missing =
            |host: &str| submission.is_unknown_host(Some(server), host) || submission.is_doubtful_host(server, host);
        let has_peers_elsewhere = submission.surroundings.may_have_parts() && submission.members.len() < 2;
        let majority = etcd_peers::without_majority(server, is_missing).filter(|_| !has_peers_elsewhere);
        let further = [etcd_peers::failure(submission, server), majority].map(|failure| finding((server, failure)));
        findings.extend(further.into_iter().flatten().filter(|one| !reported.has(one)).map(|one| one.warning_if(true)));
    }
    // Settings that contradict each other do so in any image, unless its script replaces them.
    let is_explicit = |server: &&Service| {
        !is_plain(server)
            && ["name", "initial-advertise-peer-urls"].iter().all(|flag| etcd::setting(server, flag).is_some())
            && etcd::setting(server, "config-file").is_none()
            && !["ETCD_NAME=", "ETCD_INITIAL_"].iter().any(|text| server.startup.mentions(text))
    };
    let explicit = submission.etcds.iter().filter(is_explicit);
    let contradictions = explicit.filter_map(|server| finding((server, etcd_peers::failure(submission, server))));
    findings.extend(contradictions.filter(|one| !reported.has(one)).map(|one| one.warning_if(true)));
    findings.extend(submission.etcds.iter().filter_map(|server| etcd_files::judge(submission, server)).flatten());
    let is_alone = |server: &&Service| match zookeeper_variables(server) {
        Some((_, list)) => !server.environment.contains_key(list),
        None => {
            etcd::peers(server).len() < 2
                && !["discovery", "discovery-srv"].iter().any(|flag| etcd::setting(server, flag).is_some())
                && !etcd::setting(server, "initial-cluster").is_some_and(|list| is_open(&list.text))
        }
    };
    findings.extend(scaled(submission));
    findings.extend(never_new(submission, etcds.clone().collect()));
    findings.extend(etcds.clone().chain(zookeepers.clone()).filter_map(|server| of_bitnami(submission, server)));
    // An image can have the list in another variable.
    let likely = || separate(submission, others.filter(is_alone).collect()).map(|finding| finding.warning_if(true));
    findings.extend(separate(submission, etcds.chain(zookeepers).filter(is_alone).collect()).or_else(likely));
    findings
}

/// Reports a server with several replicas. They have the same settings, but each member needs its own name and address.
pub(crate) fn scaled(submission: &Submission) -> Option<Diagnostic> {
    let is_static = |server: &&Service| {
        is_plain(server)
            && !server.command.iter().any(|word| word.ends_with("sh") || word.contains("proxy") || word == "gateway")
            && !server.environment.values().any(|value| value.contains("{{"))
            && ["discovery", "discovery-srv", "config-file", "proxy"]
                .iter()
                .all(|flag| etcd::setting(server, flag).is_none())
    };
    let server =
        submission.etcds.iter().chain(&submission.zookeepers).filter(|server| server.replicas > 1).find(is_static)?;
    let message = localized!(
        "реплики `{}` не образуют один кластер: все они получают одно имя и одни адреса",
        "the replicas of `{}` do not form one cluster: they all get the same name and addresses",
        server.name
    );
    let help = localized!(
        "опишите каждый сервер отдельным сервисом со своим именем и адресами",
        "make each server a separate service, with its own name and addresses"
    );
    Some(Diagnostic::warning(Code::WrongDcs, message).within(submission, &server.at).advice(help))
}

/// Whether the compose file has all settings of a server.
fn is_plain(server: &Service) -> bool {
    let has_own_file = server
        .volumes
        .iter()
        .any(|volume| ["/conf", "zoo.cfg", ".properties"].iter().any(|end| volume.target.ends_with(end)));
    let is_public = etcd::is_official(server) || is_bitnami(server) || zookeeper_variables(server).is_some();
    is_public
        && server.dockerfile.is_none()
        && server.unread_env_files.is_empty()
        && server.entrypoint.as_ref().is_none_or(|words| {
            etcd::has_no_shell(server)
                && etcd::is_official(server)
                && server.volumes.iter().all(|volume| !volume.target.contains("bin"))
                || words.iter().all(|word| !word.ends_with("sh"))
        })
        && !has_own_file
}

/// Reports servers of etcd that do not form a new cluster together.
fn never_new(submission: &Submission, servers: Vec<&Service>) -> Option<Diagnostic> {
    let first = *servers
        .first()
        .filter(|first| servers.len() == etcd::peers(first).len() && servers.len() == submission.etcds.len())?;
    let value = |server: &Service, flag: &str| etcd::setting(server, flag).map(|setting| setting.text);
    let tokens: HashSet<_> = servers.iter().map(|server| value(server, "initial-cluster-token")).collect();
    let (flag, help) = if !is_bitnami(first)
        && servers.iter().all(|server| value(server, "initial-cluster-state").as_deref() == Some("existing"))
    {
        ("initial-cluster-state", localized!("напишите `new`", "write `new`"))
    } else if servers.len() > 1 && tokens.len() == servers.len() {
        ("initial-cluster-token", localized!("задайте всем серверам одно значение", "give all servers the same value"))
    } else {
        return None;
    };
    let message = localized!(
        "с таким `{flag}` серверы etcd не создадут кластер",
        "with this `{flag}`, the servers of etcd do not create a cluster"
    );
    let at = etcd::setting(first, flag).filter(|setting| !is_open(&setting.text))?.at;
    // The instructions can give the first start another value.
    let may_differ = may_get_settings(first) || submission.folder.explains(&["STATE", "new"]);
    Some(Diagnostic::error(Code::CannotStart, message).warning_if(may_differ).within(submission, &at).advice(help))
}

/// Bitnami's images do not run as root, and have only /bitnami for data.
fn of_bitnami(submission: &Submission, server: &Service) -> Option<Diagnostic> {
    // Their entry point overwrites `ETCD_DATA_DIR`.
    let data = etcd::setting(server, "data-dir")
        .filter(|_| !server.command.is_empty() || server.entrypoint.is_some())
        .map_or_else(|| "/bitnami".to_owned(), |setting| setting.text);
    let holds_data = |volume: &&Volume| volume.target.starts_with(&data) || data.starts_with(&volume.target);
    let volume = server.volumes.iter().find(holds_data).filter(|_| is_bitnami(server) && server.user.is_none())?;
    if volume.is_path {
        return crate::nodes::data::of_host(submission, server, volume);
    }
    let message = localized!(
        "`{}` не может писать в {data}: папка принадлежит root",
        "`{}` may not write to {data}: the folder belongs to root",
        server.name
    );
    let help = localized!("храните данные в /bitnami/etcd", "keep the data in /bitnami/etcd");
    (!data.contains("/bitnami"))
        .then(|| Diagnostic::warning(Code::CannotStart, message).within(submission, &volume.at).advice(help))
}

/// Reports servers that the nodes use as one DCS, although each runs alone.
fn separate(submission: &Submission, alone: Vec<&Service>) -> Option<Diagnostic> {
    let first = submission.members.first()?;
    let members = submission.members.iter().filter(|member| member.text(&["scope"]) == first.text(&["scope"]));
    let addresses = members.filter_map(|member| member.addresses()).flatten();
    let servers = addresses.filter_map(|address| submission.service_at(&address.host));
    let used: HashSet<&str> =
        servers.map(|server| server.name.as_str()).filter(|name| submission.member_of(name).is_none()).collect();
    let server = alone.into_iter().find(|server| used.len() > 1 && used.contains(server.name.as_str()))?;
    let list = zookeeper_variables(server).map_or("ETCD_INITIAL_CLUSTER", |(_, list)| list);
    let message = localized!(
        "`{}` не знает других серверов и хранит свои данные, поэтому лидеров может стать два",
        "`{}` does not know the other servers and has its own data, so there can be two leaders",
        server.name
    );
    let help = localized!(
        "перечислите все серверы в `{list}` у каждого из них",
        "list all servers in `{list}`, for each of them"
    );
    Some(
        Diagnostic::error(Code::WrongDcs, message)
            .warning_if(has_standby(submission) || may_get_settings(server))
            .within(submission, &server.at)
            .advice(help),
    )
}

pub(super) fn of_etcd(submission: &Submission, server: &Service) -> Option<Failure> {
    etcd_options(server)
        .into_iter()
        .next()
        .or_else(|| etcd_values::rejected(server))
        .or_else(|| etcd_peers::failure(submission, server))
}

fn etcd_options(server: &Service) -> Vec<Failure> {
    let mut failures = Vec::new();
    let has_variable = |name: &str| server.environment.contains_key(name);
    if is_bitnami(server)
        && server.command.is_empty()
        && !has_variable("ALLOW_NONE_AUTHENTICATION")
        && !has_variable("ETCD_ROOT_PASSWORD")
    {
        let help =
            localized!("задайте `ALLOW_NONE_AUTHENTICATION: \"yes\"`", "set `ALLOW_NONE_AUTHENTICATION: \"yes\"`");
        failures.push((
            server.at.clone(),
            localized!("этот образ требует пароль", "this image requires a password"),
            help,
        ));
    }
    let arguments = etcd::arguments(server);
    // The images of etcd 2 have an entry point. That of Bitnami runs the command as it is.
    let needs_program =
        is_bitnami(server) || (etcd::is_official(server) && !matches!(etcd::version(server), Some((2, _))));
    if needs_program && arguments.first().is_some_and(|first| first.starts_with('-')) {
        failures.push((
            server.at.clone(),
            localized!("в команде нет программы", "its command has no program"),
            localized!("начните её с `etcd`", "start it with `etcd`"),
        ));
    }
    if etcd::is_official(server)
        && etcd::has_no_shell(server)
        && arguments.first().is_some_and(|first| first.ends_with("sh"))
    {
        let help = localized!("запускайте `etcd` без оболочки", "start `etcd` without a shell");
        failures.push((server.at.clone(), localized!("в этом образе нет оболочки", "this image has no shell"), help));
    }
    if etcd::version(server) >= Some((3, 6)) && etcd::by_flag(server, "enable-v2").is_some() {
        let help = localized!("удалите его и используйте в Patroni `etcd3`", "remove it, and use `etcd3` in Patroni");
        failures.push((
            server.at.clone(),
            localized!("у etcd 3.6 нет флага `--enable-v2`", "etcd 3.6 has no flag `--enable-v2`"),
            help,
        ));
    }
    let flags = arguments.iter().filter_map(|word| word.strip_prefix("--")?.split('=').next());
    if let Some((flag, near)) = flags
        .filter(|flag| !FLAGS.contains(flag) && *flag != "wal-dir")
        .find_map(|flag| Some((flag, typo(flag, FLAGS)?)))
    {
        failures.push((
            server.at.clone(),
            localized!("у etcd нет флага `--{flag}`", "etcd has no flag `--{flag}`"),
            did_you_mean(&format!("--{near}")),
        ));
    }
    let is_strict = etcd::version(server).is_some_and(|version| version >= (3, 3));
    let mut given = arguments
        .iter()
        .filter(|_| is_strict)
        .skip_while(|word| !word.ends_with("etcd"))
        .take_while(|word| !word.contains(['&', ';', '|']))
        .filter_map(|word| word.strip_prefix('-')?.trim_start_matches('-').split('=').next());
    if let Some((flag, variable)) = given.find_map(|flag| Some((flag, etcd::by_variable(server, flag)?))) {
        let reason =
            localized!("`{flag}` задан и флагом, и переменной", "`{flag}` is set by both a flag and a variable");
        failures.push((variable.at, reason, localized!("оставьте одно из двух", "keep one of the two")));
    }
    failures.extend(FLAGS.into_iter().filter_map(|flag| {
        let setting = etcd::setting(server, flag).filter(|setting| !is_open(&setting.text))?;
        let is_name =
            |url: &etcd::Url| url.host.parse::<IpAddr>().is_err() && url.host != "localhost" && !url.host.is_empty();
        let help = match flag {
            _ if flag.ends_with("-urls")
                && setting.text.starts_with(['"', '\''])
                && etcd::by_flag(server, flag).is_none() =>
            {
                localized!(
                    "уберите кавычки: здесь они входят в значение",
                    "remove the quotes: here they belong to the value"
                )
            }
            _ if flag.ends_with("-urls") && setting.text.split(',').any(|url| !url.contains("://")) => {
                localized!("начните каждый адрес с `http://`", "start each address with `http://`")
            }
            _ if flag.starts_with("listen-") && is_strict && etcd::urls(&setting).iter().any(is_name) => {
                localized!("напишите `0.0.0.0` вместо имени", "write `0.0.0.0` instead of the name")
            }
            "initial-cluster-state" if !["new", "existing"].contains(&setting.text.as_str()) => {
                localized!("напишите `new`", "write `new`")
            }
            _ => return None,
        };
        Some((setting.at, localized!("у `{flag}` недопустимое значение", "`{flag}` has an invalid value"), help))
    }));
    failures
}

/// The variables of a ZooKeeper image for a server's number and for the list of all servers.
fn zookeeper_variables(server: &Service) -> Option<(&'static str, &'static str)> {
    match name_and_tag(server.image.as_deref()?).0 {
        "zookeeper" => Some(("ZOO_MY_ID", "ZOO_SERVERS")),
        "confluentinc/cp-zookeeper" => Some(("ZOOKEEPER_SERVER_ID", "ZOOKEEPER_SERVERS")),
        "bitnami/zookeeper" | "bitnamilegacy/zookeeper" => Some(("ZOO_SERVER_ID", "ZOO_SERVERS")),
        _ => None,
    }
}

/// The form that an image needs for its list of servers, if the list has that of another image.
fn expected_form(id_name: &str, list: &str) -> Option<&'static str> {
    let lacks_second_port = |item: &str| item.ends_with(":2888") && item.split(':').skip(1).all(|port| port == "2888");
    let has_other_form = match id_name {
        _ if is_open(list) => false,
        // A server needs one port for its followers and another one for the election.
        _ if list.split([' ', ';', ',']).filter(|item| item.contains(":2888")).any(lacks_second_port) => {
            id_name != "ZOO_SERVER_ID"
        }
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

fn zookeeper<'a>(
    submission: &Submission,
    server: &'a Service,
    ids: &mut HashMap<(&'a str, &'a str), &'a str>,
) -> Option<Failure> {
    let (id_name, list_name) = zookeeper_variables(server)?;
    let variable = |name: &str| server.environment.get(name).map(String::as_str);
    let required = match id_name {
        "ZOOKEEPER_SERVER_ID" if variable("ZOOKEEPER_SECURE_CLIENT_PORT").is_none() => {
            Some(("ZOOKEEPER_CLIENT_PORT", "2181"))
        }
        "ZOO_SERVER_ID" if variable("ZOO_ENABLE_AUTH").is_none() => Some(("ALLOW_ANONYMOUS_LOGIN", "\"yes\"")),
        _ => None,
    };
    if let Some((name, value)) = required.filter(|(name, _)| variable(name).is_none()) {
        return Some((
            server.at.clone(),
            localized!("этот образ требует `{name}`", "this image requires `{name}`"),
            localized!("задайте `{name}: {value}`", "set `{name}: {value}`"),
        ));
    }
    let (list, id) = (variable(list_name)?, variable(id_name).unwrap_or("1"));
    if let Some(form) = expected_form(id_name, list) {
        let reason = localized!("у `{list_name}` недопустимое значение", "`{list_name}` has an invalid value");
        let help = localized!("этому образу нужен такой вид: `{form}`", "this image needs this form: `{form}`");
        return Some((server.variables.get(list_name).unwrap_or(&server.at).clone(), reason, help));
    }
    // Since 3.5, the official image has the port for clients only in this list.
    let is_old = server.image.as_deref().is_some_and(|image| image.contains(":3.4") || image.contains(":3.3"));
    let has_port = list.contains([';', '$']) || server.environment.values().any(|value| value.contains("clientPort"));
    if id_name == "ZOO_MY_ID" && !is_old && !has_port {
        let reason = localized!("в `{list_name}` нет порта для клиентов", "`{list_name}` has no port for clients");
        let help = localized!("допишите к каждому серверу `;2181`", "add `;2181` to each server");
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
        let reason = localized!("его номера {id} нет в `{list_name}`", "its number {id} is not in `{list_name}`");
        return Some((
            at,
            reason,
            localized!(
                "задайте в `{id_name}` его номер из `{list_name}`",
                "set `{id_name}` to its number in `{list_name}`"
            ),
        ));
    }
    let addresses: Vec<&str> = match id_name {
        "ZOOKEEPER_SERVER_ID" => list.split(';').map(str::trim).collect(),
        _ => listed.iter().map(|(_, address)| *address).collect(),
    };
    let hosts = addresses.iter().filter_map(|address| address.split(':').next());
    let unknown: Vec<_> = hosts
        .filter(|host| {
            host.starts_with(char::is_alphabetic)
                && !is_loopback(host)
                && submission.is_unknown_host(Some(server), host)
        })
        .collect();
    // A majority works without the others.
    if let Some(host) = unknown.first().filter(|_| addresses.len() > 1 && 2 * unknown.len() >= addresses.len()) {
        let reason = localized!("в проекте нет сервиса `{host}`", "`{host}` is not a service of this project");
        let help =
            localized!("укажите в `{list_name}` имена сервисов", "use the names of the services in `{list_name}`");
        return Some((server.variables.get(list_name).unwrap_or(&server.at).clone(), reason, help));
    }
    let first = ids.insert((list, id), &server.name).filter(|_| !is_open(id) && !submission.surroundings.is_swarm)?;
    let help = localized!(
        "задайте в `{id_name}` его номер из `{list_name}`",
        "set `{id_name}` to its number in `{list_name}`"
    );
    Some((at, localized!("у `{first}` тот же номер {id}", "`{first}` has the same number {id}"), help))
}
