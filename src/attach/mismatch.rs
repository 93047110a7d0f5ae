//! Compares a description with the running cluster. Without this, a mistake in the description would be reported as a
//! failure of the cluster. Servers that do not answer are left to the checks.

use std::collections::BTreeSet;

use futures_util::future::{join, join_all};
use serde_json::Value;

use super::cluster::Cluster;
use labrun_formats::config::{StandbyNames, SyncMode};
use labrun_lab::declared::Declared;
use labrun_lab::model::{LabFile, ReplicationMode};
use labrun_lab::{Loaded, localized};
use labrun_observe::haproxy::{self, Page};
use labrun_observe::http;
use labrun_observe::observer::QUESTION_LIMIT;

/// The running cluster contradicts its description or the lab.
#[derive(Debug, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
pub enum Mismatch {
    /// A member belongs to another cluster.
    #[error("{}", localized!("{node} входит в кластер `{real}`, а не `{written}`",
        "{node} belongs to the cluster `{real}`, not `{written}`"))]
    #[diagnostic(code(LR0869), help("{}", localized!("укажите `scope: {real}` или исправьте адрес узла",
        "write `scope: {real}`, or correct the node's address")))]
    Scope {
        /// The node.
        node: String,
        /// The scope in the description.
        written: String,
        /// The scope that the node reports.
        real: String,
    },
    /// It is not known which section of HAProxy takes the writes.
    #[error("{}", localized!("неизвестно, какая секция HAProxy на {node} принимает запись; его секции: {sections}",
        "it is not known which section of HAProxy on {node} takes the writes; its sections: {sections}"))]
    #[diagnostic(code(LR0869), help("{}", localized!("укажите в `section` узла {node} ту из них, что обслуживает его адрес `sql`",
        "set `section` of the node {node} to the one that serves its `sql` address")))]
    Section {
        /// The node.
        node: String,
        /// The sections that have servers.
        sections: String,
    },
    /// The lab would fail only because of the replication mode.
    #[error("{}", localized!("в кластере `{scope}` асинхронная репликация, а лабораторная {lab} требует синхронной реплики",
        "the cluster `{scope}` replicates asynchronously, but the lab {lab} requires a synchronous standby"))]
    #[diagnostic(code(LR0869), help("{}", localized!(
        "это не ошибка кластера; `labrun drill` с тем же файлом измерит переключение в том режиме, который есть",
        "this is no fault of the cluster; `labrun drill` with the same file measures a failover in the mode that it has")))]
    Asynchronous {
        /// The cluster.
        scope: String,
        /// The lab's name.
        lab: String,
    },
}

/// Asks the members and HAProxy. `lab` is the lab whose expectations do not come from the cluster.
pub async fn check(cluster: &Cluster, lab: Option<&Loaded>) -> Result<(), Mismatch> {
    let is_synchronous = |lab: &&LabFile| Declared::of(lab).mode != ReplicationMode::Asynchronous;
    let strict_lab = lab.map(|lab| &lab.lab.file).filter(|lab| lab.attach.refuse_mismatch).filter(is_synchronous);
    let needs_standby = strict_lab.is_some();
    let of_kind = |kind: &'static str| cluster.nodes.iter().filter(move |node| node.service.kind() == kind);
    let members =
        of_kind("postgres").filter_map(|node| Some((&node.name, node.side?))).map(|(name, rest)| async move {
            let status = http::get(rest, "/patroni", QUESTION_LIMIT).await.ok().and_then(|answer| answer.json());
            let config = match needs_standby && status.is_some() {
                true => http::get(rest, "/config", QUESTION_LIMIT).await.ok().filter(|answer| answer.status == 200),
                false => None,
            };
            (name, status.unwrap_or_default(), config.and_then(|answer| answer.json()))
        });
    let proxy = async {
        let node = of_kind("haproxy").next()?;
        let whole = Page { section: None, ..cluster.page.clone() };
        let view = haproxy::statistics(node.side?, &whole, QUESTION_LIMIT).await.ok()?;
        // A lab's checks see the servers of all sections together, which does no harm while only one is up.
        if lab.is_some() && cluster.page.section.is_none() && view.up.len() == 1 {
            return None;
        }
        section(&node.name, cluster.page.section.as_deref(), &view.servers.into_iter().map(|it| it.section).collect())
    };
    let (members, of_proxy) = join(join_all(members), proxy).await;
    let of_scope = members.iter().find_map(|(node, status, _)| scope(node, &cluster.scope, status));
    let config = members.iter().find_map(|(_, _, config)| config.as_ref());
    let of_mode = config.filter(|config| is_asynchronous(config));
    let of_mode = of_mode
        .and(strict_lab)
        .map(|lab| Mismatch::Asynchronous { scope: cluster.scope.clone(), lab: lab.name.clone() });
    of_scope.or(of_proxy).or(of_mode).map_or(Ok(()), Err)
}

fn scope(node: &str, written: &str, status: &Value) -> Option<Mismatch> {
    let real =
        status["patroni"]["scope"].as_str().filter(|real| real.trim_matches('/') != written.trim_matches('/'))?;
    Some(Mismatch::Scope { node: node.to_owned(), written: written.to_owned(), real: real.to_owned() })
}

fn section(node: &str, written: Option<&str>, found: &BTreeSet<String>) -> Option<Mismatch> {
    let is_unclear = written.map_or(found.len() > 1, |name| !found.is_empty() && !found.contains(name));
    let sections = found.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
    is_unclear.then(|| Mismatch::Section { node: node.to_owned(), sections })
}

fn is_asynchronous(config: &Value) -> bool {
    let is_off = config.as_object().is_some_and(|config| !SyncMode::written_in(config).is_on());
    is_off && StandbyNames::written_in(&Value::Null, config).is_none()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn several_sections_need_a_choice_among_them() {
        let two = BTreeSet::from(["primary".to_owned(), "replicas".to_owned()]);
        assert!(section("lb", None, &two).unwrap().to_string().ends_with("primary, replicas"));
        assert!(section("lb", Some("primry"), &two).is_some());
        assert_eq!(section("lb", Some("primary"), &two), None);
        assert_eq!(section("lb", None, &BTreeSet::from(["only".to_owned()])), None);
    }

    #[test]
    fn every_spelling_of_the_mode_is_understood() {
        for (mode, expected) in
            [(json!(null), true), (json!("off"), true), (json!(true), false), (json!("quorum"), false)]
        {
            assert_eq!(is_asynchronous(&json!({"synchronous_mode": mode})), expected, "{mode}");
        }
        assert!(!is_asynchronous(&json!({"postgresql": {"parameters": {"synchronous_standby_names": "*"}}})));
    }
}
