//! Looks into an attached cluster before a lab runs on it.
//!
//! Unlike a drill, a lab may meet a broken cluster, one that is still starting, or one without agents: finding that out is
//! the job of its checks. So the roles come from SQL, and a server that does not answer is no reason to refuse.

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use labrun_attach::Source;
use labrun_deploy::{DeployedNode, Deployment, Placement};
use labrun_lab::damage::Damage;
use labrun_lab::localized;
use labrun_observe::SqlError;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::{AcceptedLosses, Consent, Stakes};
use crate::checks::{self, Server};
use crate::inventory::Inventory;
use crate::prepare::check_standbys;
use crate::rest::Api;
use crate::restore::PAUSE;
use crate::{Cluster, DrillError, Refusal, claim, health};

/// How long a cluster that has just been started may take to have a primary. Only a primary shows unlogged tables.
const PATIENCE: Duration = Duration::from_secs(30);

/// A PostgreSQL node, and what it says about itself.
struct Asked<'a> {
    node: &'a DeployedNode,
    answer: Result<Server, SqlError>,
}

impl Asked<'_> {
    fn as_primary(&self) -> Option<&Server> {
        self.answer.as_ref().ok().filter(|server| !server.is_standby)
    }
}

impl Stakes {
    /// Adds what is at stake in an attached cluster, or refuses the lab. `tell` gets a line about a wait.
    pub async fn in_attached(self, deployment: &Deployment, tell: impl Fn(String)) -> Result<Stakes, DrillError> {
        self.look_into(deployment, PATIENCE, tell).await
    }

    /// Refuses a command such as `labrun kill leader` if it would cost more than it says. The command itself is the user's
    /// agreement to its `damage`.
    pub async fn check_command(
        deployment: &Deployment,
        damage: &[Damage],
        losses: AcceptedLosses,
    ) -> Result<(), DrillError> {
        let damage = damage.iter().map(|kind| (*kind, Vec::new())).collect();
        let declared = Stakes::new(damage, Consent { yes: true, losses });

        // An earlier command may have stopped the primary, so nothing waits for one.
        let stakes = declared.look_into(deployment, Duration::ZERO, |_| ()).await?;
        stakes.is_agreed_by_options().map_err(DrillError::Harmful)?;
        Ok(())
    }

    async fn look_into(
        mut self,
        deployment: &Deployment,
        patience: Duration,
        tell: impl Fn(String),
    ) -> Result<Stakes, DrillError> {
        if has_endpoints_file(deployment) {
            check_certificates(deployment).await?;
        }
        if !deployment.has_postgres() || !(self.disturbs_servers() || self.has(Damage::OwnTables)) {
            return Ok(self);
        }

        let servers = wait_for_primary(deployment, patience, tell).await;
        if self.disturbs_servers() && servers.iter().all(|server| server.as_primary().is_none()) {
            self.effects.push(localized!(
                "Основной сервер не ответил, поэтому labrun не смог поискать нежурналируемые таблицы, слоты и публикации.",
                "No primary has answered, so labrun could not look for unlogged tables, slots and publications."
            ));
        }
        if let Err(busy @ DrillError::Busy { .. }) = claim::check_free(deployment).await {
            return Err(busy);
        }
        for asked in &servers {
            let Some(primary) = asked.as_primary() else { continue };
            if self.has(Damage::OwnTables)
                && let Some(name) =
                    checks::publication_of_new_tables(asked.node, deployment.credentials(), primary).await?
            {
                return Err(DrillError::Harmful(Refusal::PublishedByLab(primary.database.clone(), name)));
            }

            let found = self.read_cluster(deployment, asked.node, &servers).await?;
            self.check_state(deployment, &found, &servers).map_err(DrillError::Harmful)?;
            self.add(&found, &primary.database, &[]).map_err(DrillError::Harmful)?;
        }
        Ok(self)
    }

    /// Reads the cluster that `primary` leads.
    async fn read_cluster(
        &self,
        deployment: &Deployment,
        primary: &DeployedNode,
        servers: &[Asked<'_>],
    ) -> Result<Inventory, DrillError> {
        let scope = deployment.cluster_of(&primary.name);
        let mut members: Vec<(String, SocketAddr)> = Vec::new();
        for asked in servers {
            if asked.answer.is_ok() && deployment.cluster_of(&asked.node.name) == scope {
                members.push((member_name(asked.node), asked.node.main));
            }
        }

        let leader = member_name(primary);
        let cluster = match described_by_agents(deployment, primary).await {
            Some(cluster) => cluster,
            None => without_agents(&leader, &members).ok_or(DrillError::Harmful(Refusal::NoLeader))?,
        };
        let mut found = Inventory::read(cluster, &members, deployment.credentials()).await;
        if let Some(why) = found.unread.get(&leader) {
            return Err(DrillError::SqlUnreachable { server: primary.name.clone(), why: why.clone() });
        }
        if self.has(Damage::Failover) {
            found.add_unlogged(&members, deployment.credentials()).await;
        }
        Ok(found)
    }

    /// Refuses a cluster in which the faults would spoil somebody's work, or would leave it without a usable leader.
    fn check_state(&self, deployment: &Deployment, found: &Inventory, servers: &[Asked<'_>]) -> Result<(), Refusal> {
        if !self.disturbs_servers() {
            return Ok(());
        }
        let is_starting = servers.iter().any(|server| server.answer.is_err());
        match found.cluster.work_in_progress() {
            // A new standby makes its first copy, which the checks wait for.
            Some(Refusal::Backup(_)) if is_starting => {}
            Some(refusal) => return Err(refusal),
            None => {}
        }

        // In a student's project, the remaining findings are mistakes, which the checks report.
        if !self.has(Damage::Failover) || !found.cluster.has_agents() || !has_endpoints_file(deployment) {
            return Ok(());
        }
        if found.cluster.is_paused {
            return Err(Refusal::Paused);
        }
        let delayed = health::delayed(&found.cluster, |name| found.servers.get(name).map_or(0, |it| it.delay_ms))?;
        match found.cluster.candidates().first() {
            Some(candidate) => check_standbys(found, &candidate.name, &delayed),
            None => Ok(()),
        }
    }
}

fn has_endpoints_file(deployment: &Deployment) -> bool {
    let Placement::Attached(placement) = &deployment.placement else { return false };
    matches!(placement.source.parse(), Ok(Source::Endpoints(_)))
}

fn member_name(node: &DeployedNode) -> String {
    node.service.member().unwrap_or(&node.name).to_owned()
}

fn api(node: &DeployedNode) -> Option<Api> {
    Some(Api { name: node.name.clone(), address: node.side? })
}

async fn ask_all(deployment: &Deployment) -> Vec<Asked<'_>> {
    let asked = deployment
        .postgres_nodes()
        .map(|node| async move { Asked { node, answer: checks::ask(node.main, deployment.credentials()).await } });
    join_all(asked).await
}

/// Every connection verifies its certificate. Without this look, a rejected one would appear as a failed check.
async fn check_certificates(deployment: &Deployment) -> Result<(), DrillError> {
    let apis: Vec<Api> = deployment.postgres_nodes().filter_map(api).collect();
    let (servers, statuses) = tokio::join!(ask_all(deployment), join_all(apis.iter().map(|api| api.status(None))));
    for asked in servers {
        if let Err(error @ SqlError::Certificate { .. }) = asked.answer {
            return Err(DrillError::Untrusted { server: asked.node.name.clone(), why: error.to_string() });
        }
    }
    for status in statuses {
        if let Err(DrillError::Certificate { server, why }) = status {
            return Err(DrillError::Untrusted { server, why });
        }
    }
    Ok(())
}

async fn wait_for_primary(deployment: &Deployment, patience: Duration, tell: impl Fn(String)) -> Vec<Asked<'_>> {
    let started = Instant::now();
    let mut has_told = false;
    loop {
        let servers = ask_all(deployment).await;
        let has_primary = servers.iter().any(|server| server.as_primary().is_some());
        // Waiting does not correct a password.
        let is_rejected = servers.iter().all(|server| server.answer.as_ref().is_err_and(SqlError::is_about_access));
        if has_primary || is_rejected || started.elapsed() >= patience {
            return servers;
        }
        if !has_told {
            tell(localized!("ожидание основного сервера", "waiting for a primary"));
            has_told = true;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// The cluster as the agent of `primary` describes it, if it has an agent that regards it as the leader.
async fn described_by_agents(deployment: &Deployment, primary: &DeployedNode) -> Option<Cluster> {
    let mut cluster = api(primary)?.cluster(None).await.ok()?;
    let leader = cluster.members.iter().find(|member| member.is_leader())?;
    if leader.name != member_name(primary) {
        return None;
    }

    let asked = cluster.members.iter().map(|member| async {
        let api = api(deployment.node_of_member(&member.name)?)?;
        api.status(None).await.ok()
    });
    let statuses: Vec<Value> = join_all(asked).await.into_iter().map(Option::unwrap_or_default).collect();
    cluster.add_statuses(&statuses);
    Some(cluster)
}

fn without_agents(leader: &str, members: &[(String, SocketAddr)]) -> Option<Cluster> {
    let rows = members
        .iter()
        .map(|(name, _)| json!({"name": name, "role": if name == leader { "leader" } else { "replica" }}));
    Cluster::of(&json!({"members": rows.collect::<Vec<_>>()}), Value::Null)
}
