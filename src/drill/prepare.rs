//! Turns a discovered cluster into a drill that is ready to run, and cleans up after it.

use std::path::Path;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use labrun_attach::{Attachment, attach_endpoints};
use labrun_deploy::{Deployment, NodeAction, SshProblem, check_ssh};
use labrun_lab::model::FaultKind;
use labrun_lab::{Loaded, localized};
use labrun_observe::http;
use labrun_record::drill::{ClusterFacts, MemberFacts, StoreFacts};

use super::cluster::Refusal;
use super::discover::{BASE, Discovery, plain_name};
use super::lab::{DrillFault, lab};
use super::rest::{Api, LIMIT, ask_members};
use super::{DrillError, Request, checks, restore};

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
    loaded: Loaded,
    apis: Vec<Api>,
}

async fn attach(found: &Discovery, loaded: &Loaded, output: &Path, name: &str) -> Result<Attachment, DrillError> {
    Ok(attach_endpoints(&found.file()?, Path::new(BASE), loaded, output, name, "labrun drill").await?)
}

/// Checks everything that the drill needs, without changing the cluster. `scratch` is a folder for temporary files, so
/// that a plan alone neither leaves a deployment nor replaces the one of an interrupted drill.
pub async fn prepare(mut found: Discovery, request: &Request, scratch: &Path) -> Result<Drill, DrillError> {
    let apis = found.apis()?;
    ask_members(&mut found.cluster, &apis).await?;
    let (leader, candidate) = found.cluster.roles(request.candidate.as_deref())?;
    let (leader, candidate) = (leader.name.clone(), candidate.name.clone());
    let (leader_node, candidate_node) = (found.node_of(&leader), found.node_of(&candidate));
    let any_lab = lab(&[DrillFault::Switchover], request.limits(), &candidate_node)?;
    let over_rest = found.without_store();
    let attachment = attach(&over_rest, &any_lab, scratch, "rest").await?;
    let deployment = &attachment.deployment;
    let login = deployment.credentials().rest.as_ref();
    let ssh = found.file()?.ssh;
    let (_, (server, entries), (faults, impossible), store) = tokio::try_join!(
        try_join_all(apis.iter().map(|api| api.check_login(login))),
        checks::check_sql(deployment, &leader_node),
        possible_faults(deployment, request, ssh.is_some()),
        async { Ok(read_store(&found, &any_lab, scratch, &leader).await) },
    )?;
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
        entries,
        max_outage_ms: request.max_outage.map(|span| u64::try_from(span.0.as_millis()).unwrap_or(u64::MAX)),
        max_lost: request.max_lost,
    };
    let [ttl, ..] = cluster.timings();
    Ok(Drill {
        loaded: lab(&faults, request.limits(), &candidate_node)?,
        undo_after: ssh.map(|ssh| ssh.undo_after_s(ttl * 1000)),
        found: if store.is_ok() { found } else { over_rest },
        store_problem: store.err(),
        login: (server.user, server.database),
        leader,
        candidate,
        faults,
        impossible,
        facts,
        apis,
    })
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

fn kinds(faults: &[DrillFault]) -> Vec<FaultKind> {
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
        match obstacle.map(|why| if has_ssh { why } else { needs_ssh() }) {
            Some(why) if is_named => return Err(DrillError::Impossible { fault: fault.word(), why }),
            Some(why) => impossible.push((fault, why)),
            None => faults.push(fault),
        }
    }
    if kinds(&faults).is_empty() {
        return Ok((faults, impossible));
    }
    match check_ssh(deployment, &kinds(&faults)).await {
        Err(problem @ SshProblem::NoFirewall { .. }) if wanted.contains(&(DrillFault::Isolate, false)) => {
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

    /// Creates and locks the deployment. The cluster must still be as in the plan, since a confirmation can take long.
    pub async fn begin(&self, output: &Path, name: &str) -> Result<Attachment, DrillError> {
        let attachment = attach(&self.found, &self.loaded, output, name).await?;
        if !kinds(&self.faults).is_empty() {
            check_ssh(&attachment.deployment, &kinds(&self.faults)).await?;
        }
        let now = restore::look(&self.apis, &self.facts.scope).await?;
        match now.roles(Some(&self.candidate))?.0.name == self.leader {
            true => Ok(attachment),
            false => Err(Refusal::Changed.into()),
        }
    }

    /// Makes the original leader lead again. `tell` gets the name of each member that is promoted for this.
    pub async fn restore_leader(&self, deployment: &Deployment, tell: impl Fn(&str)) -> Result<(), DrillError> {
        let [ttl, loop_wait, _] = self.found.cluster.timings();
        let patience = Duration::from_secs(ttl + 3 * loop_wait + 30);
        let login = deployment.credentials().rest.as_ref();
        restore::restore_leader(&self.apis, &self.found.cluster, &self.leader, login, patience, tell).await
    }

    /// Drops the drill's table, and returns whether it is gone.
    pub async fn drop_table(&self, deployment: &Deployment) -> bool {
        checks::drop_table(deployment).await
    }
}
