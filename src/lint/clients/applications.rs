//! Rules for the services that use the cluster: the address in their variables must lead to it.

use super::connections::{self, Login};
use crate::Located;
use crate::compose::ports;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::kind::Kind;
use labrun_compose::member::split;
use labrun_compose::project::Service;
use labrun_compose::submission::Submission;

/// The most variables of one service that are looked at.
pub(crate) const MAX_VARIABLES: usize = 200;

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let clients = submission.project.services.iter().filter(|service| service.kind == Kind::Other);
    let finding = |client: &Service| {
        let mut names = client.environment.keys().take(MAX_VARIABLES);
        names.find_map(|name| wrong_address(submission, client, name))
    };
    let mut findings: Vec<_> = clients.take(100).filter_map(finding).collect();
    let logins = connections::all(submission);
    findings.extend(super::without_tls::judge(submission, &logins));
    findings.extend(super::logins::judge(submission, &logins).unwrap_or_default());
    findings.extend(super::logins::only_in_variable(submission, &logins));
    findings.extend(logins.iter().find_map(|login| fixed_node(submission, &logins, login)));
    findings
}

/// Reports an application that writes to one node, which is not always the leader.
fn fixed_node(submission: &Submission, logins: &[Login<'_>], login: &Login<'_>) -> Option<Diagnostic> {
    let (client, node) = (&login.client.name, &login.server.name);
    let names =
        format!("{client} {} {}", login.variable, login.client.image.as_deref().unwrap_or_default()).to_lowercase();
    let is_for_one = [
        "read", "replica", "_ro", "standby", "slave", "export", "monitor", "backup", "backrest", "barman", "init",
        "setup", "admin", "watch", "test", "pool", "bouncer", "pgcat",
    ]
    .iter()
    .any(|part| names.contains(part));
    // An application with further addresses can choose among them.
    let has_choice = login.has_more_hosts
        || logins.iter().any(|other| {
            other.client.name == *client && other.server.name != *node && other.server.kind != Kind::Other
        })
        || submission.members.iter().filter_map(|member| member.service.as_ref()).take(20).any(|other| {
            other.name != *node && login.client.environment.values().any(|value| value.contains(&other.name))
        });
    let has_own_name = submission
        .members
        .iter()
        .filter_map(|member| member.service.as_ref())
        .all(|other| other.aliases.is_empty() || other.aliases != login.server.aliases);
    submission
        .member_of(node)
        .filter(|_| submission.members.len() > 1 && has_own_name && !is_for_one && !has_choice)?;
    let at = login.client.variables.get(&login.variable).filter(|at| at.file == login.client.at.file)?;
    let message = localized!(
        "`{client}` всегда подключается к `{node}`: когда лидером становится другой узел, запись не проходит",
        "`{client}` always connects to `{node}`, so writes fail whenever another node is the leader"
    );
    let help = localized!(
        "укажите адрес HAProxy или перечислите все узлы с `target_session_attrs=read-write`",
        "use the address of HAProxy, or list all nodes with `target_session_attrs=read-write`"
    );
    Some(Diagnostic::warning(Code::WrongServer, message).within(submission, at).advice(help))
}

/// The host and port in a variable: a URL of PostgreSQL, or `…HOST` with the matching `…PORT`.
pub(crate) fn address(client: &Service, name: &str) -> Option<(String, Option<u16>)> {
    let value = client.environment.get(name)?;
    if let Some(start) = name.strip_suffix("HOST") {
        let port = client.environment.get(&format!("{start}PORT")).and_then(|port| port.parse().ok());
        return Some((value.clone(), port));
    }
    let (_, rest) = value.split_once("://").filter(|(scheme, _)| scheme.contains("postgres"))?;
    Some(split(rest.rsplit('@').next()?.split(['/', '?']).next()?))
}

fn wrong_address(submission: &Submission, client: &Service, name: &str) -> Option<Diagnostic> {
    // A file with variables is often shared by services that do not use all of them.
    let at = client.variables.get(name).filter(|at| at.file == client.at.file && client.network_mode.is_none())?;
    let (host, port) = address(client, name)?;
    let server = submission.service_at(&host).filter(|server| matches!(server.kind, Kind::Haproxy | Kind::Patroni))?;
    let (reason, help) = if !client.shares_network(server) && !submission.surroundings.has_external_network {
        (
            localized!("у них нет общей сети", "they have no common network"),
            localized!(
                "укажите обоим сервисам одну и ту же сеть в `networks`",
                "give both services the same entry under `networks`"
            ),
        )
    } else {
        let (port, listens) = (port?, ports::listens(submission, server)?);
        if listens.contains(&port) || server.startup.may_write_files() {
            return None;
        }
        let inner = listens.iter().find(|inner| server.host_port(**inner) == Some(port));
        let help = match inner {
            Some(inner) => localized!(
                "укажите порт {inner}; опубликованные порты между контейнерами не действуют",
                "use port {inner}; published ports are not used between containers"
            ),
            None => localized!("укажите порт, который он слушает", "use a port on which it listens"),
        };
        (localized!("порт {port} там никто не слушает", "nothing listens on port {port} there"), help)
    };
    let message = localized!(
        "`{}` не может подключиться к `{host}`: {reason}",
        "`{}` cannot reach `{host}`: {reason}",
        client.name
    );
    Some(Diagnostic::warning(Code::WrongAddress, message).within(submission, at).advice(help))
}
