//! Rules for the configuration file of etcd. With one, etcd ignores its other flags and variables.

use std::net::IpAddr;
use std::ops::Range;

use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic, File};
use crate::lab::localized;
use crate::lab::yaml::{self, Data, Node};
use labrun_compose::etcd::{self, Setting, Url};
use labrun_compose::origin::{self, Origin};
use labrun_compose::project::{FilePosition, Service, is_open};
use labrun_compose::store::Store;
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::is_loopback;

const TEXTS: [&str; 7] = [
    "name",
    "listen-client-urls",
    "advertise-client-urls",
    "listen-peer-urls",
    "initial-advertise-peer-urls",
    "initial-cluster",
    "auto-compaction-retention",
];
const NUMBERS: [&str; 4] = ["heartbeat-interval", "election-timeout", "quota-backend-bytes", "snapshot-count"];

/// The location in the file, the reason, and the help text.
type Failure = (Range<usize>, String, String);

/// All findings are warnings: versions differ in what they accept, and scripts can write the file.
pub(crate) fn judge(submission: &Submission, server: &Service) -> Option<Vec<Diagnostic>> {
    let path = etcd::setting(server, "config-file").filter(|path| !is_open(&path.text))?;
    if !(etcd::is_official(server) || etcd::is_direct(server)) || server.startup.may_write_files() {
        return None;
    }
    let finding = |reason: String, help: String| {
        let message = localized!(
            "`{}`, вероятно, не сможет работать: {reason}",
            "`{}` probably cannot work: {reason}",
            server.name
        );
        Diagnostic::warning(Code::CannotStart, message).advice(help)
    };
    let is_mounted = origin::mount(server, &path.text).is_some();
    let source = match origin::of(&submission.project, &submission.folder, server, &path.text) {
        Origin::Project(source) => source,
        Origin::Unknown if is_mounted || !etcd::is_official(server) || !path.text.starts_with('/') => return None,
        Origin::FailingCopy => return None,
        Origin::Unknown | Origin::Nowhere | Origin::MissingMount(..) => {
            let reason = localized!("в контейнере нет файла {}", "its container has no file {}", path.text);
            let help = localized!("подключите туда файл проекта", "mount a file of the project there");
            return Some(vec![finding(reason, help).within(submission, &path.at)]);
        }
    };
    let file = submission.source(&source)?;
    let tree = yaml::parse(file).ok()?;
    let urls = |key: &str| {
        let text = tree.get(key).and_then(Node::text).unwrap_or("http://localhost:2379").to_owned();
        etcd::urls(&Setting { text, at: path.at.clone() })
    };
    let of_start = form(&tree)
        .or_else(|| name(&tree))
        .or_else(|| addresses(submission, server, &tree, &urls))
        .or_else(|| like_variables(submission, server, file, &tree));
    let of_api = without_api(submission, server, &tree).filter(|_| tree.text().is_none());
    Some(of_start.into_iter().chain(of_api).map(|(span, reason, help)| finding(reason, help).on(file, span)).collect())
}

/// Applies the rules for a server's variables to the same settings in its file.
fn like_variables(submission: &Submission, server: &Service, file: &File, tree: &Node) -> Option<Failure> {
    let mut assumed =
        Service { command: vec!["etcd".to_owned()], at: FilePosition::of(file, &(0..0)), ..server.clone() };
    assumed.environment.clear();
    for entry in tree.entries().iter().take(200) {
        let name = format!("ETCD_{}", entry.key.replace('-', "_").to_uppercase());
        // In a file, the certificates have other keys.
        let value = entry.value.scalar().unwrap_or_default().replace("https://", "http://");
        assumed.environment.insert(name.clone(), value);
        assumed.variables.insert(name, FilePosition::of(file, &entry.key_span));
    }
    super::ensemble::of_etcd(submission, &assumed).map(|(at, reason, help)| (at.span, reason, help))
}

/// With a file, etcd 3.4 also turns off the gateway through which Patroni uses the API v3.
fn without_api(submission: &Submission, server: &Service, tree: &Node) -> Option<Failure> {
    let key = match (submission.store()?.1, etcd::version(server)?) {
        (Store::EtcdV2, (3, 4 | 5)) => "enable-v2",
        (Store::Etcd, (3, 4)) => "enable-grpc-gateway",
        _ => return None,
    };
    let reason = localized!("API, который нужен Patroni, выключен", "the API that Patroni needs is disabled");
    let help = localized!("напишите в файле `{key}: true`", "write `{key}: true` in the file");
    tree.get(key).and_then(Node::scalar).is_none_or(|value| value == "false").then_some((0..0, reason, help))
}

fn form(tree: &Node) -> Option<Failure> {
    if tree.text().is_some() {
        let help = localized!(
            "пишите настройки как `name: значение`, без `ETCD_` и `=`",
            "write settings as in `name: value`, without `ETCD_` and `=`"
        );
        return Some((0..0, localized!("в его файле нет ключей YAML", "its file has no keys of YAML"), help));
    }
    tree.entries().iter().find_map(|entry| {
        let (key, data) = (entry.key.as_str(), &entry.value.data);
        let help = match data {
            Data::List(_) if TEXTS.contains(&key) => {
                localized!("напишите одну строку с запятыми", "write one string, with commas")
            }
            Data::Number(_) if key == "auto-compaction-retention" => {
                localized!("возьмите его в кавычки", "put it in quotes")
            }
            Data::Text(text) if TEXTS.contains(&key) && text.contains("${") => {
                localized!(
                    "напишите само значение: etcd не подставляет переменные",
                    "write the value itself: etcd does not replace variables"
                )
            }
            Data::Text(text) if NUMBERS.contains(&key) && !text.contains('_') => {
                localized!("напишите число без кавычек и единицы", "write a number without quotes or a unit")
            }
            Data::Text(text) if key == "enable-v2" && text == "true" => {
                localized!("уберите кавычки", "remove the quotes")
            }
            _ => return None,
        };
        Some((
            entry.key_span.clone(),
            localized!("у `{key}` недопустимое значение", "`{key}` has an invalid value"),
            help,
        ))
    })
}

fn name(tree: &Node) -> Option<Failure> {
    let (name, list) = (tree.get("name")?.text()?, tree.get("initial-cluster")?);
    let mut names = list.text().filter(|text| !text.is_empty())?.split(',').filter_map(|item| item.split('=').next());
    let reason =
        localized!("в `initial-cluster` нет его имени `{name}`", "`initial-cluster` does not have its name `{name}`");
    let help = localized!(
        "имена в списке должны совпадать с `name` серверов",
        "the names in the list must match the `name` of each server"
    );
    (!names.any(|own| own.trim() == name)).then(|| (list.span.clone(), reason, help))
}

fn addresses(
    submission: &Submission,
    server: &Service,
    tree: &Node,
    urls: &dyn Fn(&str) -> Vec<Url>,
) -> Option<Failure> {
    let place = |key: &str| tree.entry(key).map_or(0..0, |entry| entry.key_span.clone());
    let is_name = |url: &Url| !is_loopback(&url.host) && url.host.trim_matches(['[', ']']).parse::<IpAddr>().is_err();
    if let Some(key) = ["listen-client-urls", "listen-peer-urls"].into_iter().find(|key| urls(key).iter().any(is_name))
    {
        let reason = localized!("в `{key}` нужен IP-адрес, а не имя", "`{key}` needs an IP address, not a name");
        return Some((place(key), reason, localized!("напишите 0.0.0.0", "write 0.0.0.0")));
    }
    let is_local = |key: &&str| {
        let urls = urls(key);
        let is_advertised = *key == "advertise-client-urls";
        !urls.is_empty()
            && urls.iter().all(|url| is_loopback(&url.host) || (is_advertised && url.host == "0.0.0.0"))
            && !(is_advertised && submission.members.iter().all(|member| member.uses_proxies()))
    };
    let is_shared = submission.project.services.iter().any(|service| service.network_mode.is_some());
    let key = ["listen-client-urls", "advertise-client-urls"].into_iter().find(is_local).filter(|_| !is_shared)?;
    let host = if key == "listen-client-urls" { "0.0.0.0" } else { &server.name };
    let reason = localized!(
        "с таким `{key}` другие контейнеры до него не достанут",
        "with this `{key}`, other containers do not reach it"
    );
    let help = localized!(
        "напишите в файле `{key}: http://{host}:2379`; с файлом etcd не читает флаги и переменные",
        "write `{key}: http://{host}:2379` in the file; with a file, etcd ignores flags and variables"
    );
    Some((place(key), reason, help))
}
