//! Rules for the flags and variables of etcd whose form it rejects, and for servers that get in each other's way.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use super::ensemble::Failure;
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::etcd::{self, Setting};
use labrun_compose::kind::last_part;
use labrun_compose::origin;
use labrun_compose::project::{Service, is_open};
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::{is_loopback, is_unassigned};

const URLS: [&str; 4] =
    ["listen-client-urls", "advertise-client-urls", "listen-peer-urls", "initial-advertise-peer-urls"];
const NUMBERS: [&str; 5] =
    ["heartbeat-interval", "election-timeout", "quota-backend-bytes", "snapshot-count", "max-request-bytes"];
/// The common flags that take a value only after `=`.
const SWITCHES: [&str; 6] =
    ["enable-v2", "auto-tls", "peer-auto-tls", "client-cert-auth", "peer-client-cert-auth", "force-new-cluster"];

/// Why etcd exits before it starts a server.
pub(crate) fn rejected(server: &Service) -> Option<Failure> {
    let rules = [stray_word, url, number, choice, list_of_peers, without_name, without_certificate];
    rules.iter().find_map(|rule| rule(server))
}

pub(super) fn known(server: &Service, flag: &str) -> Option<Setting> {
    etcd::setting(server, flag).filter(|setting| !etcd::is_computed(&setting.text))
}

pub(super) fn invalid(setting: Setting, flag: &str, help: String) -> Failure {
    (setting.at, localized!("у `{flag}` недопустимое значение", "`{flag}` has an invalid value"), help)
}

fn stray_word(server: &Service) -> Option<Failure> {
    let (program, words) = server.command.split_first()?;
    let is_plain = |word: &String| !word.trim().is_empty() && !word.contains(['$', ';', '&', '|', '<', '>', '\\']);
    if last_part(program) != "etcd" || !words.first()?.starts_with('-') || !words.iter().all(is_plain) {
        return None;
    }
    let mut words = words.iter();
    while let Some(word) = words.next() {
        let flag = word.trim_start_matches('-').split('=').next()?;
        if !word.starts_with('-') || flag.contains(' ') {
            let help = localized!(
                "пишите каждый флаг одним словом `--флаг=значение`, без пробелов в значении, комментариев и `\\` в конце строки",
                "write each flag as one word, `--flag=value`, without spaces in the value, comments, or `\\` at the end of a line"
            );
            let word = word.escape_debug();
            return Some((
                server.at.clone(),
                localized!("`{word}` — не флаг etcd", "`{word}` is not a flag of etcd"),
                help,
            ));
        }
        let has_value = words.as_slice().first().is_some_and(|next| !next.starts_with('-'));
        if has_value && !word.contains('=') && !SWITCHES.contains(&flag) {
            words.next();
        }
    }
    None
}

fn url(server: &Service) -> Option<Failure> {
    let is_wrong =
        |url: &str| url.trim().strip_prefix("http://").is_some_and(|rest| rest.contains('/') || !rest.contains(':'));
    let help = || {
        localized!(
            "каждый адрес должен заканчиваться портом: `http://хост:порт`",
            "each address must end with its port: `http://host:port`"
        )
    };
    URLS.into_iter().find_map(|flag| {
        Some(invalid(known(server, flag).filter(|setting| setting.text.split(',').any(is_wrong))?, flag, help()))
    })
}

fn number(server: &Service) -> Option<Failure> {
    let has_unit = |setting: &Setting| {
        setting.text.starts_with(|c| ('1'..='9').contains(&c)) && setting.text.ends_with(char::is_alphabetic)
    };
    if let Some((flag, setting)) =
        NUMBERS.into_iter().find_map(|flag| Some((flag, known(server, flag).filter(has_unit)?)))
    {
        let help = localized!(
            "напишите число без единицы: время — в миллисекундах, размер — в байтах",
            "write a number without a unit: a time in milliseconds, a size in bytes"
        );
        return Some(invalid(setting, flag, help));
    }
    let is_word = |setting: &Setting| ["yes", "on", "\"true\"", "'true'"].contains(&setting.text.as_str());
    let has_v2 = etcd::version(server).is_some_and(|version| version < (3, 6)) && !etcd::is_bitnami(server);
    if let Some(setting) = etcd::by_variable(server, "enable-v2").filter(|setting| has_v2 && is_word(setting)) {
        return Some(invalid(
            setting,
            "enable-v2",
            localized!(
                "значением должно быть слово true; в `- ИМЯ=значение` кавычки входят в значение",
                "the value must be the word true; in `- NAME=value`, quotes belong to the value"
            ),
        ));
    }
    let (heartbeat, election) = (etcd::setting(server, NUMBERS[0]), etcd::setting(server, NUMBERS[1]));
    let time = |setting: &Option<Setting>, default: u64| {
        setting.as_ref().map_or(Some(default), |setting| setting.text.parse().ok())
    };
    let least = time(&heartbeat, 100)?.saturating_mul(5);
    let at = election.as_ref().or(heartbeat.as_ref())?.at.clone();
    (time(&election, 1000)? < least).then(|| {
        let reason = localized!(
            "`election-timeout` меньше пяти `heartbeat-interval`",
            "`election-timeout` is less than five times `heartbeat-interval`"
        );
        (
            at,
            reason,
            localized!("задайте `election-timeout` не меньше {least}", "set `election-timeout` to at least {least}"),
        )
    })
}

/// Checks the flags that take one of a few words. Older versions ignore the variable for the level.
fn choice(server: &Service) -> Option<Failure> {
    etcd::version(server).filter(|version| *version >= (3, 4))?;
    let (levels, modes) = (["info", "debug", "warn", "error", "dpanic", "panic", "fatal"], ["periodic", "revision"]);
    [("log-level", &levels[..]), ("auto-compaction-mode", &modes[..])].into_iter().find_map(|(flag, words)| {
        let setting = known(server, flag)
            .filter(|setting| !setting.text.is_empty() && !words.contains(&setting.text.to_lowercase().as_str()))?;
        Some(invalid(setting, flag, localized!("допустимые значения: {}", "valid values: {}", words.join(", "))))
    })
}

/// Bitnami's scripts rewrite the list.
fn list_of_peers(server: &Service) -> Option<Failure> {
    let list = known(server, "initial-cluster").filter(|_| !etcd::is_bitnami(server))?;
    let name = known(server, "name")?.text;
    let (items, mut urls) = (|| list.text.split(',').filter_map(|item| item.split_once('=')), HashSet::new());
    let help = if items().any(|(own, _)| own != name && own.trim() == name) {
        localized!(
            "уберите пробелы и переводы строк из списка: они входят в имена",
            "remove the spaces and line breaks from the list: they belong to the names"
        )
    } else if items().any(|(_, url)| !url.contains("://")) {
        localized!("начните каждый адрес с `http://`", "start each address with `http://`")
    } else if items().any(|(_, url)| !urls.insert(url)) {
        localized!("дайте каждому серверу свой адрес", "give each server its own address")
    } else {
        return None;
    };
    Some(invalid(list, "initial-cluster", help))
}

/// Only a server with a name of its own derives `initial-cluster` from its address.
fn without_name(server: &Service) -> Option<Failure> {
    let advertised = known(server, "initial-advertise-peer-urls").filter(|_| etcd::is_official(server))?;
    let is_set = ["name", "initial-cluster", "discovery", "discovery-srv"]
        .iter()
        .any(|flag| etcd::setting(server, flag).is_some());
    let is_local = etcd::urls(&advertised).iter().all(|url| is_loopback(&url.host) || url.host == "0.0.0.0");
    let reason = localized!(
        "`initial-advertise-peer-urls` задан без `name` и `initial-cluster`",
        "`initial-advertise-peer-urls` is set without `name` and `initial-cluster`"
    );
    (!is_set && !is_local).then(|| (advertised.at, reason, localized!("задайте `name`", "set `name`")))
}

fn without_certificate(server: &Service) -> Option<Failure> {
    [("listen-client-urls", ""), ("listen-peer-urls", "peer-")].into_iter().find_map(|(flag, prefix)| {
        let urls = known(server, flag).filter(|urls| urls.text.contains("https://") && etcd::is_official(server))?;
        let has_one =
            ["cert-file", "auto-tls"].iter().any(|name| etcd::setting(server, &format!("{prefix}{name}")).is_some());
        let reason =
            localized!("для `https://` в `{flag}` нет сертификата", "`https://` in `{flag}` has no certificate");
        let help = localized!(
            "задайте `{prefix}cert-file` и `{prefix}key-file`",
            "set `{prefix}cert-file` and `{prefix}key-file`"
        );
        (!has_one).then_some((urls.at, reason, help))
    })
}

/// Reports what probably keeps a server out of its cluster. Each rule names only its first server.
pub(crate) fn likely(submission: &Submission, servers: &[&Service]) -> Vec<Diagnostic> {
    let (mut folders, mut by_rule) = (HashMap::new(), BTreeMap::new());
    for server in servers.iter().take(20) {
        let of_addresses = foreign_address(server)
            .or_else(|| same_port(server))
            .or_else(|| closed_port(server))
            .or_else(|| other_list(servers[0], server));
        // In a swarm, each host has its own folders and volumes.
        let shared = shared_folder(server, &mut folders).filter(|_| !submission.surroundings.is_swarm);
        let failures = [of_addresses, shared].into_iter().chain(super::etcd_start::failures(submission, server));
        for (rule, failure) in failures.enumerate() {
            let Some((at, reason, help)) = failure else { continue };
            let message = localized!(
                "`{}`, вероятно, не сможет работать: {reason}",
                "`{}` probably cannot work: {reason}",
                server.name
            );
            by_rule.entry(rule).or_insert_with(|| {
                Diagnostic::warning(Code::CannotStart, message).within(submission, &at).advice(help)
            });
        }
    }
    by_rule.into_values().collect()
}

fn foreign_address(server: &Service) -> Option<Failure> {
    ["listen-client-urls", "listen-peer-urls"].into_iter().find_map(|flag| {
        let setting = known(server, flag)?;
        let host = etcd::urls(&setting).into_iter().find(|url| is_unassigned(server, &url.host))?.host;
        let reason =
            localized!("файл compose не даёт ему адрес {host}", "the compose file does not give it the address {host}");
        Some((setting.at, reason, localized!("напишите в `{flag}` `0.0.0.0`", "write `0.0.0.0` in `{flag}`")))
    })
}

/// A socket for `0.0.0.0` takes its port on all addresses.
fn same_port(server: &Service) -> Option<Failure> {
    let clients = known(server, "listen-client-urls")?;
    let further = ["listen-peer-urls", "listen-metrics-urls"].into_iter().filter_map(|flag| known(server, flag));
    let further: Vec<_> = further.flat_map(|setting| etcd::urls(&setting)).collect();
    let urls = etcd::urls(&clients);
    let port = urls.iter().find(|url| url.host == "0.0.0.0")?.port;
    // One address can be listed for both `http` and `https`.
    let others = urls.iter().filter(|url| url.host != "0.0.0.0");
    let reason = localized!("он дважды открывает порт {port}", "it opens port {port} twice");
    let help = localized!(
        "оставьте один адрес на порт: `0.0.0.0` включает и `127.0.0.1`",
        "keep one address for each port: `0.0.0.0` includes `127.0.0.1`"
    );
    others.chain(&further).any(|url| url.port == port).then_some((clients.at, reason, help))
}

fn closed_port(server: &Service) -> Option<Failure> {
    let (listens, peers) = (known(server, "listen-peer-urls")?, etcd::peers(server));
    let (_, own) = peers.iter().find(|(_, url)| peers.len() > 1 && server.names().any(|name| *name == url.host))?;
    let port = own.port;
    let reason = localized!(
        "другие серверы обращаются к порту {port}, который он не слушает",
        "the other servers use port {port}, on which it does not listen"
    );
    let help = localized!(
        "укажите один порт в `listen-peer-urls` и `initial-cluster`",
        "use the same port in `listen-peer-urls` and `initial-cluster`"
    );
    etcd::urls(&listens).iter().all(|url| url.port != port).then_some((listens.at, reason, help))
}

/// The identifier of a new cluster depends on the addresses in the list.
fn other_list(first: &Service, server: &Service) -> Option<Failure> {
    let addresses = |server: &Service| {
        known(server, "initial-cluster")
            .filter(|_| known(server, "initial-cluster-state").is_none_or(|state| state.text == "new"))?;
        Some(etcd::peers(server).into_iter().map(|(_, url)| (url.host, url.port)).collect::<BTreeSet<_>>())
    };
    let (ours, theirs) = (addresses(server)?, addresses(first)?);
    let reason = localized!(
        "его `initial-cluster` не такой, как у `{}`",
        "its `initial-cluster` differs from that of `{}`",
        first.name
    );
    let help = localized!("задайте всем серверам один список", "give all servers the same list");
    let at = known(server, "initial-cluster")?.at;
    (ours != theirs && !ours.is_disjoint(&theirs)).then_some((at, reason, help))
}

fn shared_folder<'a>(server: &'a Service, folders: &mut HashMap<(&'a str, String), &'a str>) -> Option<Failure> {
    let data = known(server, "data-dir")?.text;
    let (volume, rest) = origin::mount(server, &data)?;
    let source =
        volume.source.as_deref().filter(|source| !source.is_empty() && !is_open(source) && !source.contains("{{"))?;
    let first = folders.insert((source, rest.to_owned()), &server.name)?;
    let reason = localized!("у `{first}` та же папка данных", "`{first}` has the same data folder");
    Some((volume.at.clone(), reason, localized!("дайте каждому серверу свой том", "give each server its own volume")))
}

#[cfg(test)]
mod tests {
    use crate::tests::cases::{COMPOSE, reports};

    #[test]
    fn servers_in_a_swarm_can_have_the_same_folder() {
        let servers = (
            COMPOSE,
            "services:\n",
            "services:
  a: {image: 'quay.io/coreos/etcd:v3.5.21', command: etcd --data-dir /d, volumes: ['/srv/etcd:/d']}
  b: {image: 'quay.io/coreos/etcd:v3.5.21', command: etcd --data-dir /d, volumes: ['/srv/etcd:/d']}
",
        );
        let placed = (COMPOSE, "b: {", "b: {deploy: {placement: {constraints: [node.labels.id == 2]}}, ");
        assert!(reports(&[servers], "the same data folder"));
        assert!(!reports(&[servers, placed], "the same data folder"));
    }
}
