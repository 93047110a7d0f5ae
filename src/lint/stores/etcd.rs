//! Rules for the addresses of etcd's servers: Patroni asks etcd for the addresses of all its servers, and then uses those.

use std::collections::HashSet;
use std::net::IpAddr;

use super::store_usage::{forwards, is_gateway, may_get_settings, may_ignore_advertised, used_etcds};
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::etcd::{self, Setting, Url};
use labrun_compose::member::Member;
use labrun_compose::project::Service;
use labrun_compose::store::Store;
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::{is_external, is_loopback};

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let is_used = submission.store().is_some_and(|(_, store)| store.is_etcd());
    // The other settings can be in a file, and the host's network has no names for containers.
    // A container in the network of another one reaches that one's loopback address.
    let shared: HashSet<_> = submission
        .members
        .iter()
        .filter_map(|member| member.service.as_ref()?.network_mode.as_ref()?.split_once(':'))
        .filter_map(|(_, name)| Some(&submission.service_at(name)?.name))
        .collect();
    let is_remote = |member: &Member| {
        member.addresses().is_some_and(|all| !all.is_empty() && all.iter().all(|address| is_external(&address.host)))
    };
    let has_remote_clients = submission.members.iter().any(is_remote);
    let is_known = |service: &&Service| {
        etcd::setting(service, "config-file").is_none()
            && (service.network_mode.is_none() || has_remote_clients)
            && !shared.contains(&service.name)
            && !is_gateway(service)
            && (service.unread_env_files.is_empty()
                || [LISTEN, ADVERTISE].iter().all(|name| etcd::setting(service, name).is_some()))
    };
    let servers = submission.etcds.iter().filter(|_| is_used).filter(is_known);
    let used = used_etcds(submission);
    let finding = |service: &Service| {
        let finding = unreachable(submission, service)
            .or_else(|| advertised(submission, service).filter(|_| service.network_mode.is_none()))?
            .warning_if(
                may_get_settings(service) || service.network_mode.is_some() || !service.unread_env_files.is_empty(),
            );
        if used.as_ref().is_none_or(|used| used.contains(service.name.as_str())) {
            return Some(finding);
        }
        let message = localized!(
            "{} (пока ни один узел не использует этот сервер)",
            "{} (no node uses this server yet)",
            finding.message
        );
        Some(Diagnostic { message, warning: true, ..finding })
    };
    servers.filter_map(finding).collect()
}

const LISTEN: &str = "listen-client-urls";
const ADVERTISE: &str = "advertise-client-urls";

/// The URLs of a setting, if none of them has an unknown value.
fn all_urls(setting: &Setting) -> Option<Vec<Url>> {
    Some(etcd::urls(setting)).filter(|urls| urls.len() == setting.text.split(',').count())
}

/// Whether a script starts etcd, which can give it any flags.
fn is_scripted(service: &Service) -> bool {
    let programs = labrun_compose::kind::started(&service.command);
    service.command.first().is_some_and(|first| !first.starts_with('-')) && !programs.iter().any(|name| name == "etcd")
}

/// How to set both addresses.
fn right(service: &Service) -> String {
    let (listen, advertise) = (url_setting(service, LISTEN, "0.0.0.0"), url_setting(service, ADVERTISE, &service.name));
    localized!("задайте {listen} и {advertise}", "set {listen} and {advertise}")
}

fn url_setting(service: &Service, flag: &str, host: &str) -> String {
    as_written(service, flag, &format!("http://{host}:{}", etcd::client_port(service)))
}

/// A setting for a help text, in the form that the server already has: etcd exits if it gets both a flag and its variable.
pub(crate) fn as_written(service: &Service, flag: &str, value: &str) -> String {
    match etcd::by_flag(service, flag) {
        Some(_) => format!("`--{flag}={}`", value.trim_matches('"')),
        None => format!("`ETCD_{}: {value}`", flag.replace('-', "_").to_uppercase()),
    }
}

/// Reports a server that other containers cannot reach.
fn unreachable(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    let listens = etcd::setting(service, LISTEN);
    // etcd's own default is the loopback address. Other images have their own defaults.
    let is_local = match &listens {
        Some(setting) => all_urls(setting)?.iter().all(|url| is_loopback(&url.host)),
        None => etcd::is_direct(service) || (etcd::is_official(service) && !is_scripted(service)),
    };
    let is_certain = listens.is_some() || etcd::is_official(service);
    let at = listens.map_or_else(|| service.at.clone(), |setting| setting.at);
    is_local.then(|| {
        let message = localized!(
            "`{}` слушает только внутри своего контейнера",
            "`{}` listens only on the loopback address of its container",
            service.name
        );
        Diagnostic::error(Code::WrongAddress, message)
            .warning_if(!is_certain)
            .at(submission.file(&at), at.span, localized!("здесь", "here"))
            .advice(right(service))
    })
}

/// Reports an advertised address that does not lead to the server.
fn advertised(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    let Some(setting) = etcd::setting(service, ADVERTISE) else { return silent(submission, service) };
    // With `use_proxies`, Patroni does not ask for the addresses.
    if submission.members.iter().all(|member| member.uses_proxies()) {
        return None;
    }
    // The published port is a common mistake.
    let ports = etcd::setting(service, LISTEN).and_then(|_| super::store::ports(Store::Etcd, service));
    let is_closed = |url: &Url| {
        service.names().any(|name| *name == url.host) && ports.as_ref().is_some_and(|ports| !ports.contains(&url.port))
    };
    let is_wrong = |url: &Url| {
        let leads_elsewhere = match submission.service_at(&url.host) {
            Some(found) => {
                !service.names().any(|name| *name == url.host)
                    && found.name != service.name
                    && !forwards(submission, found, url.port)
            }
            None => submission.is_unknown_host(Some(service), &url.host),
        };
        is_loopback(&url.host) || is_unspecified(&url.host) || leads_elsewhere || is_closed(url)
    };
    let urls = all_urls(&setting)?;
    // Patroni tries all addresses.
    let wrong = urls.first().filter(|_| urls.iter().all(is_wrong))?;
    let Setting { at, .. } = setting;
    let is_right = |other: &Service| {
        let urls = etcd::setting(other, ADVERTISE).map(|setting| etcd::urls(&setting)).unwrap_or_default();
        urls.iter().any(|url| submission.service_at(&url.host).is_some_and(|found| found.kind == other.kind))
    };
    let has_working_peer = submission.etcds.iter().any(|other| other.name != service.name && is_right(other));
    let may_be_ignored = submission.members.iter().any(may_ignore_advertised);
    let address = if is_closed(wrong) { format!("{}:{}", wrong.host, wrong.port) } else { wrong.host.clone() };
    let effect = match has_working_peer {
        true => localized!("Patroni не сможет использовать этот сервер etcd", "Patroni cannot use this server of etcd"),
        false => localized!("Patroni не сможет подключиться к etcd", "Patroni cannot connect to etcd"),
    };
    let message = localized!(
        "{effect}: `{}` сообщает клиентам адрес `{address}`",
        "{effect}: `{}` gives its clients the address `{address}`",
        service.name
    );
    Some(
        Diagnostic::error(Code::WrongAddress, message)
            .warning_if(
                has_working_peer || may_be_ignored || (is_closed(wrong) && submission.surroundings.may_have_parts()),
            )
            .at(
                submission.file(&at),
                at.span,
                localized!(
                    "в других контейнерах этот адрес ведёт не сюда",
                    "in other containers, this address does not lead here"
                ),
            )
            .advice(localized!("задайте {}", "set {}", url_setting(service, ADVERTISE, &service.name))),
    )
}

/// Reports a server that does not start, because it has to advertise an address if it has one to listen on.
fn silent(submission: &Submission, service: &Service) -> Option<Diagnostic> {
    let has_own_file = service.volumes.iter().any(|volume| volume.target.contains("conf"));
    if etcd::is_bitnami(service)
        && service.command.is_empty()
        && !has_own_file
        && !submission.members.iter().all(|member| member.uses_proxies())
    {
        let message = localized!(
            "Patroni не сможет подключиться к etcd: по умолчанию `{}` сообщает клиентам адрес 127.0.0.1",
            "Patroni cannot connect to etcd: by default, `{}` gives its clients the address 127.0.0.1",
            service.name
        );
        return Some(
            Diagnostic::warning(Code::WrongAddress, message).within(submission, &service.at).advice(right(service)),
        );
    }
    let listens = etcd::setting(service, LISTEN).filter(|listens| all_urls(listens).is_some())?;
    let is_certain = etcd::is_official(service) && !is_scripted(service);
    // The entry point of Patroni's own image adds this flag.
    let is_likely = etcd::is_direct(service)
        && (service.built_from(&submission.project.dockerfiles).is_some() || etcd::version(service).is_some());
    if !is_certain && !is_likely {
        return None;
    }
    let message = localized!(
        "`{}` не запустится: нет advertise-client-urls",
        "`{}` does not start: advertise-client-urls is missing",
        service.name
    );
    Some(
        Diagnostic::error(Code::CannotStart, message)
            .warning_if(!is_certain)
            .at(submission.file(&listens.at), listens.at.span, localized!("здесь", "here"))
            .advice(right(service)),
    )
}

fn is_unspecified(host: &str) -> bool {
    host.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified())
}
