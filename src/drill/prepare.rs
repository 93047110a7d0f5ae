//! Turns a discovered cluster into a drill that is ready to run.

use std::net::SocketAddr;
use std::path::Path;

use futures_util::future::{join_all, try_join_all};
use labrun_attach::{Attachment, attach_endpoints};
use labrun_deploy::{Deployment, NodeAction, SshProblem, check_ssh};
use labrun_formats::config::StandbyNames;
use labrun_lab::model::{FaultKind, Text};
use labrun_lab::{Loaded, localized};
use labrun_observe::http;
use labrun_record::drill::{ClusterFacts, MemberFacts, ReplicationMode, StoreFacts};

use super::discover::{BASE, Discovery, plain_name};
use super::gate::Stakes;
use super::inventory::Inventory;
use super::lab::{DrillFault, SpecialNodes, lab};
use super::rest::{Api, LIMIT, ask_members};
use super::{DrillError, Refusal, Request, checks, claim, health, plan};

/// A drill whose checks have passed. Nothing has been changed yet.
#[derive(Debug)]
pub struct Drill {
    /// The cluster, without a store that cannot be read.
    pub found: Discovery,
    /// The member that leads now, and again at the end.
    pub leader: String,
    /// The member that the switchover promotes.
    pub candidate: String,
    /// The faults, in their order.
    pub faults: Vec<DrillFault>,
    /// The faults that `all` leaves out, and why.
    pub impossible: Vec<(DrillFault, String)>,
    /// What the report needs to know about the cluster.
    pub facts: ClusterFacts,
    /// The database user and the database.
    pub login: (String, String),
    /// The seconds after which a node undoes a fault by itself, if the nodes are controlled with ssh.
    pub undo_after: Option<u64>,
    /// Why the store is not read, if the cluster names one that labrun has a client for.
    pub store_problem: Option<String>,
    /// What the drill does to other things that were found in this cluster.
    pub stakes: Stakes,
    /// The entry points that `isolate` does not cut off, in sentences.
    pub caveats: Vec<Text>,
    /// The members that are delayed on purpose, with their delays in seconds.
    pub(crate) delayed: Vec<(String, u64)>,
    /// The cluster without its store. The leader must be restored even if labrun can no longer read that.
    pub(crate) over_rest: Deployment,
    pub(crate) nodes: SpecialNodes,
    pub(crate) loaded: Loaded,
    pub(crate) apis: Vec<Api>,
}

pub(crate) async fn attach(
    found: &Discovery,
    loaded: &Loaded,
    output: &Path,
    name: &str,
) -> Result<Attachment, DrillError> {
    Ok(attach_endpoints(&found.file()?, Path::new(BASE), loaded, output, name, "labrun drill").await?)
}

/// Checks everything that the drill needs, without changing the cluster. `scratch` is a folder for temporary files, so
/// that a plan alone neither leaves a deployment nor replaces the one of an interrupted drill.
pub async fn prepare(mut found: Discovery, request: &Request, scratch: &Path) -> Result<Drill, DrillError> {
    let apis = found.apis()?;
    let any_lab = lab(&[DrillFault::Switchover], request.limits(), &SpecialNodes::default())?;
    let over_rest = found.without_store();
    let (asked, attachment) =
        tokio::join!(ask_members(&mut found.cluster, &apis), attach(&over_rest, &any_lab, scratch, "rest"));
    // First, because the faults of another drill would be reported as those of the cluster.
    if let Ok(attachment) = &attachment {
        claim::check_free(&attachment.deployment).await?;
    }
    asked?;
    let (leader, candidate) = found.cluster.roles(request.candidate.as_deref())?;
    let (leader, candidate) = (leader.name.clone(), candidate.name.clone());
    let (attachment, leader_node) = (attachment?, found.node_of(&leader));
    let deployment = &attachment.deployment;
    let (credentials, servers, observer) =
        (deployment.credentials(), servers(&found, deployment), deployment.observer());
    // Only SQL tells which standbys are delayed. Before that, all members must at least be running.
    let all = SpecialNodes {
        delayed: deployment.postgres_nodes().map(|node| node.name.clone()).collect(),
        ..Default::default()
    };
    health::check(&any_lab, &all, &observer).await?;
    let ssh = found.file()?.ssh;
    let (_, (server, entries), (faults, impossible), store) = tokio::try_join!(
        try_join_all(apis.iter().map(|api| api.check_login(credentials.rest.as_ref()))),
        checks::check_sql(deployment, &leader_node),
        possible_faults(deployment, request, ssh.is_some()),
        async { Ok(read_store(&found, &any_lab, scratch, &leader).await) },
    )?;
    let mut inventory = Inventory::read(found.cluster.clone(), &servers, credentials).await;
    inventory.check_complete()?;
    inventory.add_unlogged(&servers, credentials).await;
    let delayed = health::delayed(&found.cluster, |name| inventory.servers.get(name).map_or(0, |it| it.delay_ms))?;
    let nodes = special_nodes(&found, &candidate, &delayed);
    health::check(&any_lab, &nodes, &observer).await?;
    if faults.contains(&DrillFault::Switchover) {
        check_standbys(&inventory, &candidate, &delayed)?;
    }
    let loaded = lab(&faults, request.limits(), &nodes)?;
    let mut stakes = Stakes::new(loaded.lab.damage(None), request.consent);
    stakes.add(&inventory, &server.database, &delayed)?;
    found.cluster.mode = inventory.cluster.mode;
    let evading = entries.iter().filter(|entry| entry.evades_isolation && faults.contains(&DrillFault::Isolate));
    let caveats = evading.map(|entry| plan::evades_isolation(&entry.facts.name)).collect();
    let listed = found.store().map(|(kind, servers)| StoreFacts { kind: kind.to_owned(), servers });
    let named = found.patroni.store.map(|kind| StoreFacts { kind: kind.trim_end_matches('3').to_owned(), servers: 0 });
    let counted = |listed: StoreFacts| {
        // One address can be a proxy, or a name for several servers.
        let told = store.clone().ok().flatten();
        StoreFacts { servers: told.unwrap_or(if listed.servers > 1 { listed.servers } else { 0 }), ..listed }
    };
    let cluster = &found.cluster;
    let members = cluster.members.iter().cloned();
    let facts = ClusterFacts {
        scope: cluster.scope.clone(),
        mode: cluster.mode,
        config: ClusterFacts::used_config(&cluster.config),
        members: members
            .map(|it| MemberFacts { name: it.name, role: it.role, tags: it.tags, version: it.version })
            .collect(),
        store: listed.map(counted).or(named),
        watchdog: found.patroni.watchdog.clone(),
        data_checksums: Some(server.data_checksums),
        wal_log_hints: Some(server.wal_log_hints),
        entries: entries.into_iter().map(|entry| entry.facts).collect(),
        differences: None,
        max_outage_ms: request.max_outage.map(|span| u64::try_from(span.0.as_millis()).unwrap_or(u64::MAX)),
        max_lost: request.max_lost,
    };
    let [ttl, ..] = cluster.timings();
    Ok(Drill {
        loaded,
        stakes,
        undo_after: ssh.map(|ssh| ssh.undo_after_s(ttl * 1000)),
        found: if store.is_ok() { found } else { found.without_store() },
        store_problem: store.err(),
        login: (server.user, server.database),
        leader,
        candidate,
        faults,
        impossible,
        facts,
        over_rest: attachment.deployment,
        caveats,
        delayed,
        nodes,
        apis,
    })
}

/// The name of each member, and the address of its PostgreSQL.
pub(crate) fn servers(found: &Discovery, deployment: &Deployment) -> Vec<(String, SocketAddr)> {
    let members = found.cluster.members.iter();
    members
        .filter_map(|member| Some((member.name.clone(), deployment.node(&found.node_of(&member.name))?.main)))
        .collect()
}

fn special_nodes(found: &Discovery, candidate: &str, delayed: &[(String, u64)]) -> SpecialNodes {
    let never_promoted = found.cluster.members.iter().filter(|member| member.priority() == 0);
    SpecialNodes {
        candidate: found.node_of(candidate),
        delayed: delayed.iter().map(|(name, _)| found.node_of(name)).collect(),
        never_promoted: never_promoted.map(|member| found.node_of(&member.name)).collect(),
    }
}

/// Without `synchronous_mode`, nobody adapts `synchronous_standby_names` to a new leader.
pub(crate) fn check_standbys(found: &Inventory, candidate: &str, delayed: &[(String, u64)]) -> Result<(), Refusal> {
    let is_managed = matches!(found.cluster.mode, ReplicationMode::Synchronous | ReplicationMode::Quorum);
    let setting = found.servers.get(candidate).map_or("", |server| &server.standby_names);
    let members =
        found.servers.keys().filter(|name| *name != candidate && delayed.iter().all(|(late, _)| late != *name));
    let standbys: Vec<_> = members.map(String::as_str).chain(found.consumers()).collect();
    match is_managed || StandbyNames::parse(setting).is_none_or(|names| names.is_satisfied_by(&standbys)) {
        true => Ok(()),
        false => Err(Refusal::NoStandbys(candidate.to_owned(), setting.replace(char::is_control, " "))),
    }
}

/// Whether the store can be read from here, and its number of servers if it tells it.
async fn read_store(found: &Discovery, loaded: &Loaded, scratch: &Path, leader: &str) -> Result<Option<usize>, String> {
    let Some((kind, _)) = found.store() else { return Ok(None) };
    let read = async {
        let attachment = attach(found, loaded, scratch, "store").await.map_err(|error| error.to_string())?;
        let view = attachment.deployment.dcs_reader(LIMIT / 2).view().await.map_err(|error| error.to_string())?;
        match view.leader.as_deref() == Some(leader) {
            true => Ok(attachment.deployment),
            false => {
                Err(localized!("в нём нет ключа лидера этого кластера", "it does not have this cluster's leader key"))
            }
        }
    };
    let deployment = tokio::time::timeout(LIMIT, read).await.map_err(|_| localized!("нет ответа", "no answer"))??;
    let lists = deployment.dcs_nodes().filter(|_| kind == "etcd").map(|node| {
        http::send(hyper::Method::POST, node.main, "/v3/cluster/member/list", None, "{}".to_owned(), LIMIT / 4)
    });
    Ok(join_all(lists).await.into_iter().find_map(|answer| Some(answer.ok()?.json()?["members"].as_array()?.len())))
}

pub(crate) fn kinds(faults: &[DrillFault]) -> Vec<FaultKind> {
    faults.iter().filter_map(|fault| fault.kind()).collect()
}

fn needs_ssh() -> String {
    localized!("нет доступа к узлам (--ssh ПОЛЬЗОВАТЕЛЬ)", "there is no access to the nodes (--ssh USER)")
}

/// The faults to run, and those of `all` that are not possible. Any member may lead when a fault's turn comes.
async fn possible_faults(
    deployment: &Deployment,
    request: &Request,
    has_ssh: bool,
) -> Result<(Vec<DrillFault>, Vec<(DrillFault, String)>), DrillError> {
    let (backend, wanted) = (deployment.backend(), request.wanted_faults());
    let on_a_node =
        |kind| deployment.postgres_nodes().find_map(|node| backend.lacks_on(&node.name, NodeAction::Fault(kind)));
    let (mut faults, mut impossible) = (Vec::new(), Vec::new());
    for &(fault, is_named) in &wanted {
        let obstacle = fault.kind().and_then(|kind| backend.lacks(kind).or_else(|| on_a_node(kind)));
        // Without ssh, the backend's reasons are about a file of endpoints, which the user of a drill need not have.
        match obstacle.map(|why| if has_ssh { why.to_string() } else { needs_ssh() }) {
            Some(why) if is_named => return Err(DrillError::Impossible { fault: fault.word(), why }),
            Some(why) => impossible.push((fault, why)),
            None => faults.push(fault),
        }
    }
    if kinds(&faults).is_empty() {
        return Ok((faults, impossible));
    }
    match check_ssh(deployment, &kinds(&faults)).await {
        Err(problem @ (SshProblem::NoFirewall { .. } | SshProblem::VirtualIp { .. }))
            if wanted.contains(&(DrillFault::Isolate, false)) =>
        {
            faults.retain(|fault| *fault != DrillFault::Isolate);
            impossible.push((DrillFault::Isolate, problem.to_string()));
            check_ssh(deployment, &kinds(&faults)).await?;
        }
        checked => checked?,
    }
    Ok((faults, impossible))
}

impl Drill {
    /// The default name of its deployment.
    pub fn name(&self) -> String {
        plain_name(&format!("drill-{}", self.facts.scope), 40)
    }
}
