//! The samplers: each queries one service repeatedly and stores its observations when they change.

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::FutureExt;
use hyper::Method;
use tokio::task::JoinHandle;

use super::roles::member_of;
use super::{Pace, Samples, clusters, plain};
use crate::Cancel;
use labrun_deploy::Deployment;
use labrun_observe::dcs::Changed;
use labrun_observe::haproxy::Page;
use labrun_observe::{Dcs, DcsView, ObserveError, Sql, SqlError, SqlOutput, haproxy, http};
use labrun_record::outage::election::Field;
use labrun_record::outage::{NodeState, Port, SampleData};
use labrun_topology::Credentials;

/// The time limit of a query; a service that does not answer within it counts as down.
pub(super) const LIMIT: Duration = Duration::from_secs(2);

/// The time limit of a health check; HAProxy would not wait longer either.
const REST_LIMIT: Duration = Duration::from_secs(1);
/// How long to wait for the report of a change that a read has already shown. Without one, the server with the watch
/// fails.
const OVERTAKEN: Duration = Duration::from_millis(300);
/// The interval between two queries of the candidates while a workload runs.
const CANDIDATES: Duration = Duration::from_secs(1);

/// Whether the node is in recovery, and its timeline: on a primary that of its WAL, on a standby that of the WAL it
/// receives.
const WORD: &str = "SELECT pg_is_in_recovery(), CASE WHEN pg_is_in_recovery() \
     THEN coalesce((SELECT received_tli FROM pg_stat_wal_receiver), (SELECT timeline_id FROM pg_control_checkpoint())) \
     ELSE ('x' || substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8))::bit(32)::int END";

/// Starts the samplers: one for the keys, one for the candidates, two for each PostgreSQL node, and one for the proxy.
pub(super) fn spawn(deployment: &Deployment, samples: &Samples, pace: &Pace, stop: &Cancel) -> Vec<JoinHandle<()>> {
    let mut tasks = Vec::new();
    if let Some(side) = deployment.proxy().and_then(|node| node.side) {
        let page = deployment.statistics_page();
        tasks.push(tokio::spawn(proxy(side, page, samples.clone(), pace.clone(), stop.clone())));
    }
    if deployment.is_plain() {
        for cluster in deployment.clusters().into_iter().map(|scope| deployment.plain_nodes(scope)) {
            for node in &cluster {
                let (nodes, credentials) = ((node.clone(), cluster.clone()), deployment.credentials().clone());
                tasks.push(tokio::spawn(plain::server(
                    nodes,
                    credentials,
                    samples.clone(),
                    pace.clone(),
                    stop.clone(),
                )));
            }
        }
        return tasks;
    }
    if deployment.has_postgres() || deployment.dcs_nodes().next().is_some() {
        let dcs = deployment.dcs_reader(LIMIT);
        tasks.push(tokio::spawn(keys(dcs, samples.clone(), pace.clone(), stop.clone())));
    }
    // Without the store itself, it is unknown why a candidate did not take the key.
    if deployment.dcs_nodes().next().is_some() {
        let asked = deployment.main_members().filter_map(|node| {
            let (name, member) = member_of(node)?;
            Some((name, member, node.side?))
        });
        let dcs = deployment.dcs_reader(LIMIT);
        tasks.push(tokio::spawn(candidates(dcs, asked.collect(), samples.clone(), pace.clone(), stop.clone())));
    }
    let clusters = deployment.clusters();
    if clusters.len() > 1 {
        for scope in clusters {
            let dcs = deployment.dcs_reader_of(scope, LIMIT);
            tasks.push(tokio::spawn(clusters::keys(
                dcs,
                scope.to_owned(),
                samples.clone(),
                pace.clone(),
                stop.clone(),
            )));
        }
    }
    for node in deployment.postgres_nodes() {
        if let Some(side) = node.side {
            tasks.push(tokio::spawn(rest(node.name.clone(), side, samples.clone(), pace.clone(), stop.clone())));
        }
        let (name, address, credentials) = (node.name.clone(), node.main, deployment.credentials().clone());
        tasks.push(tokio::spawn(word(name, address, credentials, samples.clone(), pace.clone(), stop.clone())));
    }
    tasks
}

/// Reads the keys at every interval, and immediately when the DCS reports a change of the leader key.
async fn keys(dcs: Dcs, samples: Samples, pace: Pace, stop: Cancel) {
    let mut last = None;
    let mut watch: Option<Changed> = None;
    // The holder at the previous read.
    let mut previous: Option<Option<String>> = None;
    while !stop.is_cancelled() {
        if watch.is_none() {
            // If the DCS does not answer, the next interval tries again.
            watch = dcs.watch("leader").await.ok();
        }
        let view = async {
            let leader = dcs.get("leader").await?.map(|key| key.data);
            let sync = dcs.get("sync").await?.map(|key| key.value());
            Ok::<_, ObserveError>(DcsView { leader, sync, ..DcsView::default() })
        };
        let view = view.await;
        // The watch reports a change before the new value is recorded. So if the key was deleted and created again since
        // the last read, this shows that it was free in between.
        let leader = view.as_ref().ok().map(|view| view.leader.clone());
        let is_new = previous.is_some() && leader.is_some() && previous != leader;
        previous = leader.or(previous);
        let reported = match &mut watch {
            Some(changed) if is_new && dcs.reads_overtake_watches() => {
                tokio::time::timeout(OVERTAKEN, changed).await.ok()
            }
            Some(changed) => changed.now_or_never(),
            None => None,
        };
        if let Some(deleted) = reported {
            watch = None;
            keep_freed(&dcs, &samples, &mut last, deleted).await;
            // The value just read may be older than the change, and would show the old holder as a new one.
            continue;
        }
        // If the DCS does not answer, nothing is known: the last holder may still hold the key.
        if let Ok(view) = view {
            let sync = view.sync_standbys();
            keep_change(&samples, &mut last, SampleData::Keys { leader: view.leader, sync });
        }
        let Some(changed) = &mut watch else {
            pace.rest(&stop).await;
            continue;
        };
        tokio::select! {
            deleted = changed => {
                watch = None;
                // Another member may have acquired the key before it is read again.
                keep_freed(&dcs, &samples, &mut last, deleted).await;
            }
            () = pace.rest(&stop) => {}
        }
    }
}

/// Records that the leader key was free, if it was deleted and its holder has changed.
///
/// labrun-agent moves its key to a new session of ZooKeeper by deleting and creating it in one transaction. A watch reports
/// this as a deletion, although the key was never free.
async fn keep_freed(dcs: &Dcs, samples: &Samples, last: &mut Option<SampleData>, deleted: bool) {
    if let (true, Some(SampleData::Keys { leader, sync })) = (deleted, last.clone())
        && dcs.get("leader").await.is_ok_and(|key| key.map(|key| key.data) != leader)
    {
        keep_change(samples, last, SampleData::Keys { leader: None, sync });
    }
}

/// Queries the state of each candidate for the leader key while a workload runs, because then an election may happen.
async fn candidates(dcs: Dcs, nodes: Vec<(String, String, SocketAddr)>, samples: Samples, pace: Pace, stop: Cancel) {
    let mut last = None;
    while !stop.is_cancelled() {
        if pace.is_busy() {
            let status = async { dcs.get("status").await.ok().flatten().map(|key| key.value()) };
            let asked = nodes.iter().map(|(_, _, side)| http::get(*side, "/patroni", REST_LIMIT));
            let (view, status, received) = tokio::join!(dcs.view(), status, futures_util::future::join_all(asked));
            let nodes = nodes.iter().zip(received).map(|((node, member, _), answer)| {
                (node.clone(), member.clone(), answer.ok().and_then(|answer| answer.json()))
            });
            let leader_lsn = status.as_ref().and_then(|status| status.get("optime")?.as_u64());
            let field = Field { dcs: view.ok(), leader_lsn, nodes: nodes.collect() };
            keep_change(&samples, &mut last, SampleData::Candidates(Box::new(field)));
        }
        tokio::select! {
            () = tokio::time::sleep(CANDIDATES) => {}
            () = stop.cancelled() => {}
        }
    }
}

/// Whether the node's agent reports it as the primary, with the same request as HAProxy's health check.
async fn rest(node: String, side: SocketAddr, samples: Samples, pace: Pace, stop: Cancel) {
    let mut last = None;
    while !stop.is_cancelled() {
        let answer = http::request(Method::OPTIONS, side, "/primary", REST_LIMIT).await;
        let primary = answer.ok().map(|answer| answer.status == 200);
        keep_change(&samples, &mut last, SampleData::Rest { node: node.clone(), primary });
        pace.rest_after_request(&stop).await;
    }
}

async fn word(node: String, address: SocketAddr, credentials: Credentials, samples: Samples, pace: Pace, stop: Cancel) {
    let (mut last, mut last_port) = (None, None);
    let mut session: Option<Sql> = None;
    while !stop.is_cancelled() {
        if session.is_none() {
            let opened = Sql::connect(address, &credentials, LIMIT).await;
            let port = match &opened {
                Err(SqlError::Refused { sqlstate, .. }) if sqlstate == "57P03" => Port::Refusing,
                Err(SqlError::Broken { .. }) => Port::Closed,
                _ => Port::Other,
            };
            keep_change(&samples, &mut last_port, SampleData::Port { node: node.clone(), port });
            session = opened.ok();
        }
        let answer = match &session {
            Some(open) => open.run(WORD).await.map_err(Some),
            None => Err(None),
        };
        let word = match answer {
            Ok(output) => read(&output),
            // At the moment of its promotion, a node rejects one half of the query or the other.
            Err(Some(SqlError::Refused { sqlstate, .. })) if sqlstate == "55000" => continue,
            Err(_) => None,
        };
        if word.is_none() {
            session = None;
        }
        keep_change(&samples, &mut last, SampleData::Node { node: node.clone(), word });
        pace.rest(&stop).await;
    }
}

async fn proxy(side: SocketAddr, page: Page, samples: Samples, pace: Pace, stop: Cancel) {
    let mut last = None;
    while !stop.is_cancelled() {
        let view = haproxy::statistics(side, &page, LIMIT).await.ok();
        let (up, ports) = view.map(|view| (view.up, view.ports)).unzip();
        let ports = ports.unwrap_or_default().into_iter().map(|(name, port)| (name, port.up)).collect();
        keep_change(&samples, &mut last, SampleData::Proxy { up, ports });
        pace.rest_after_request(&stop).await;
    }
}

fn keep_change(samples: &Samples, last: &mut Option<SampleData>, seen: SampleData) {
    if last.as_ref() != Some(&seen) {
        samples.keep(seen.clone());
        *last = Some(seen);
    }
}

fn read(output: &SqlOutput) -> Option<NodeState> {
    let row = output.rows.first()?;
    let in_recovery = row.first()?.as_deref()? == "t";
    let timeline = row.get(1)?.as_deref().and_then(|text| text.parse().ok());
    Some(NodeState { in_recovery, timeline })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_recovery_state_and_the_timeline_are_read() {
        let row = |cells: [Option<&str>; 2]| SqlOutput {
            rows: vec![cells.iter().map(|cell| cell.map(str::to_owned)).collect()],
            ..SqlOutput::default()
        };
        assert_eq!(read(&row([Some("f"), Some("12")])), Some(NodeState { in_recovery: false, timeline: Some(12) }));
        assert_eq!(read(&row([Some("t"), None])), Some(NodeState { in_recovery: true, timeline: None }));
        assert_eq!(read(&SqlOutput::default()), None);
    }
}
