//! Says of each node whether it does its job, from what the servers answer.

use labrun_diagnosis::{Diagnosis, Layer, Node, Process};
use labrun_lab::model::Text;
use labrun_lab::{localized, text};
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::{ClusterView, sql};
use labrun_topology::Service;

use super::Concern;
use super::cause::is_up;
use crate::nodes::probe::unready_reason;
use crate::{Backend, BackendKind, Deployment};

/// How a node fails at its job.
pub enum Symptom {
    /// It does not work at all.
    Broken(Text),
    /// It answers, so only the errors of the failed check count.
    Suspected(Text),
}

/// The symptom of a node, if it has one and the failed step depends on it.
pub async fn symptom(backend: &dyn Backend, node: &Node, views: &[ClusterView], concern: &Concern) -> Option<Symptom> {
    let name = &node.name;
    let is_expected_to_work = node.process != Process::Stopped && !concern.faulted.contains(name);
    let deployed = backend.deployment().node(name).filter(|_| is_expected_to_work)?;
    // A service without ports may have done its work.
    if node.process == Process::Exited(0) && node.layer == Layer::Service && deployed.service.named_ports().is_empty() {
        return None;
    }
    let (is_asked, is_project) =
        (concern.node.as_ref() == Some(name), backend.deployment().kind() == BackendKind::Attached);
    match node.layer {
        Layer::Member if !deployed.service.is_plain() => {
            return views.iter().find_map(|view| of_member(view, name, concern)).map(Symptom::Broken);
        }
        // Without an agent, the steps of a lab decide when a server runs.
        Layer::Member if !is_project && !node.process.has_ended() => return None,
        Layer::Member => {
            if let Some(text) = views.iter().find_map(|view| of_plain_server(view, node)) {
                return Some(Symptom::Broken(text));
            }
        }
        Layer::Store if !views.is_empty() && views.iter().all(|view| view.dcs_seen && view.leader.is_some()) => {
            return None;
        }
        Layer::Proxy if !concern.uses_proxy && !is_asked => return None,
        _ => {}
    }
    let name = node.title();
    if unready_reason(backend, deployed).await.is_some() {
        return Some(Symptom::Broken(text!("{name} не отвечает", "{name} does not answer")));
    }
    // A step can reach a project's service through another one, or through the lab's client.
    let is_suspected = node.layer == Layer::Service && (is_asked || (is_project && node.log.repeats_an_error()));
    is_suspected.then(|| Symptom::Suspected(text!("{name} сообщает об ошибках", "{name} reports errors")))
}

fn of_member(view: &ClusterView, name: &str, concern: &Concern) -> Option<Text> {
    let lacks_primary = !concern.faulted.is_empty() && view.members.iter().all(|member| !member.primary);
    let member = view.member(name).filter(|member| lacks_primary || !is_up(view, member))?;
    Some(Text::each(|_| match view.leader.as_deref() {
        _ if member.state == "unreachable" => {
            localized!("агент на {name} не отвечает", "the agent of {name} does not answer")
        }
        _ if lacks_primary => {
            localized!("{name} не становится основным сервером", "{name} does not become the primary")
        }
        Some(leader) if leader != name => {
            localized!("{name} не получает WAL от лидера", "{name} does not replicate the leader")
        }
        _ if member.state == "running" => localized!("{name} работает без лидера", "{name} runs without a leader"),
        _ => localized!("PostgreSQL на {name} не запускается", "PostgreSQL does not start on {name}"),
    }))
}

fn of_plain_server(view: &ClusterView, node: &Node) -> Option<Text> {
    let (name, member) = (node.title(), view.member(&node.name).filter(|member| member.role != "down")?);
    match member.primary {
        // It may have failed to copy the data.
        true => node.process_failure().filter(|_| view.members.iter().filter(|member| member.primary).count() > 1),
        false => (member.state != "streaming").then(|| text!("{name} не получает WAL", "{name} receives no WAL")),
    }
}

/// Why a standby has WAL that it does not apply, in its own words.
pub async fn unapplied_wal(deployment: &Deployment, name: &str) -> Option<Diagnosis> {
    const QUERY: &str = "SELECT pg_is_wal_replay_paused(), nullif(current_setting('recovery_min_apply_delay'), '0') \
        WHERE pg_is_in_recovery() AND pg_last_wal_receive_lsn() > pg_last_wal_replay_lsn()";
    let node = deployment.node(name).filter(|node| matches!(node.service, Service::Postgres { .. }))?;
    let output = sql::once(node.main, deployment.credentials(), QUESTION_LIMIT, QUERY).await.ok()?;
    let [is_paused, delay] = output.rows.last()?.as_slice() else { return None };

    let (why, remedy) = if is_paused.as_deref() == Some("t") {
        let remedy =
            text!("выполните на нём `SELECT pg_wal_replay_resume()`", "run `SELECT pg_wal_replay_resume()` there");
        ("`pg_wal_replay_pause`".to_owned(), remedy)
    } else {
        let setting = format!("`recovery_min_apply_delay` = {}", delay.as_deref()?);
        (setting, text!("уберите эту настройку", "remove this setting"))
    };
    let why = labrun_diagnosis::plain(&why);
    let summary =
        text!("{name} получает WAL, но не применяет его: {why}", "{name} receives WAL, but does not apply it: {why}");
    Some(Diagnosis::of_settings(summary, &["recovery_min_apply_delay", "pg_wal_replay_pause"]).advising(remedy))
}
