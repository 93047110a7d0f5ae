use std::net::IpAddr;

use labrun_compose::etcd;
use labrun_compose::project::Service;
use labrun_yaml::diagnostic::{Code, did_you_mean, typo};

use crate::context::Context;
use crate::problem::{Problem, write_instead};
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::stores;
use crate::stores::{Failure, etcd_value};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "etcd-option",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "etcd exits in each of these cases: a flag is unknown; an address lacks its protocol or its port; the \
             same setting is given both as a flag and as an environment variable.",
        ru: "etcd завершается в каждом из этих случаев: флаг неизвестен; в адресе не хватает протокола или порта; \
             одна и та же настройка задана и флагом, и переменной окружения.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "ETCD_LISTEN_PEER_URLS=0.0.0.0:2380",
        right: "ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380",
        setup: &[],
    },
    check: |context| context.each_service(check),
};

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

fn check(context: &Context, server: &Service) -> Option<Problem> {
    // Older versions accept more.
    etcd::version(server).filter(|version| *version >= (3, 3) && stores::is_known_etcd(server))?;
    let failure = wrong_flag(server).or_else(|| FLAGS.into_iter().find_map(|flag| wrong_value(server, flag)))?;
    Some(stores::cannot_work(context, server, failure))
}

fn wrong_flag(server: &Service) -> Option<Failure> {
    let mut flags = etcd::arguments(server).iter().filter_map(|word| word.strip_prefix("--")?.split('=').next());
    flags.find_map(|flag| {
        if let Some(variable) = etcd::by_variable(server, flag) {
            return Some((
                variable.at,
                text!("`{flag}` задан и флагом, и переменной", "`{flag}` is set by both a flag and a variable"),
                text!("оставьте одно из двух", "keep one of the two"),
            ));
        }
        if flag == "enable-v2" && etcd::version(server) >= Some((3, 6)) {
            return Some((
                server.at.clone(),
                text!("у etcd 3.6 нет флага `--enable-v2`", "etcd 3.6 has no flag `--enable-v2`"),
                text!("удалите его и используйте в Patroni `etcd3`", "remove it, and use `etcd3` in Patroni"),
            ));
        }
        let near = typo(flag, FLAGS).filter(|near| *near != flag && flag != "wal-dir")?;
        Some((
            server.at.clone(),
            text!("у etcd нет флага `--{flag}`", "etcd has no flag `--{flag}`"),
            did_you_mean(&format!("--{near}")),
        ))
    })
}

fn wrong_value(server: &Service, flag: &str) -> Option<Failure> {
    let setting = etcd_value(server, flag)?;
    let has_url = |is_such: fn(&str) -> bool| flag.ends_with("-urls") && setting.text.split(',').any(is_such);
    let lacks_port =
        |url: &str| url.trim().strip_prefix("http://").is_some_and(|rest| rest.contains('/') || !rest.contains(':'));
    let is_name =
        |url: &etcd::Url| url.host.parse::<IpAddr>().is_err() && !["", "localhost"].contains(&url.host.as_str());
    let help = if has_url(|url| url.starts_with(['"', '\''])) {
        text!("уберите кавычки: здесь они входят в значение", "remove the quotes: here they belong to the value")
    } else if has_url(|url| !url.contains("://")) {
        text!("начните каждый адрес с `http://`", "start each address with `http://`")
    } else if has_url(lacks_port) {
        text!(
            "каждый адрес должен заканчиваться портом: `http://хост:порт`",
            "each address must end with its port: `http://host:port`"
        )
    } else if flag.starts_with("listen-") && etcd::urls(&setting).iter().any(is_name) {
        text!("напишите `0.0.0.0` вместо имени", "write `0.0.0.0` instead of the name")
    } else if flag == "initial-cluster-state" && !["new", "existing"].contains(&setting.text.as_str()) {
        write_instead("new")
    } else if flag == "listen-client-urls" && etcd::setting(server, "advertise-client-urls").is_none() {
        let right = format!("ETCD_ADVERTISE_CLIENT_URLS=http://{}:{}", server.name, etcd::client_port(server));
        return Some((
            setting.at,
            text!("нет advertise-client-urls", "advertise-client-urls is missing"),
            write_instead(&right),
        ));
    } else {
        return None;
    };
    Some((setting.at, text!("у `{flag}` недопустимое значение", "`{flag}` has an invalid value"), help))
}
