//! `labrun stop|start|kill|restart NODE…`, and how roles are resolved to nodes.

use jiff::Timestamp;

use super::progress::ProgressDisplay;
use super::{CliError, Globals, exit, gate, output};
use labrun_deploy::{Backend, DeployError, Deployment, Lock, NodeStatus, Progress};
use labrun_drill::gate::AcceptedLosses;
use labrun_lab::model::FaultKind;
use labrun_lab::{clusters, localized, places, pooler};
use labrun_operation::file_error::FileAct;
use labrun_verify::faults::journal::{self, Entry, FaultSpec, Journal, State};
use labrun_verify::roles::ServiceRoles;

/// Stop, start, kill or restart nodes.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Nodes or roles: leader, sync_standby, replica, proxy, pooler, dcs. In a lab with several clusters, also leader@CLUSTER.
    /// host:NAME and zone:NAME mean all nodes there.
    #[arg(required = true, value_name = "NODE")]
    nodes: Vec<String>,
}

/// Stop, kill or restart nodes.
#[derive(Debug, clap::Args)]
pub struct StopArgs {
    #[command(flatten)]
    nodes: Args,
    #[command(flatten)]
    losses: AcceptedLosses,
}

/// The action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Act {
    /// Send SIGTERM and wait.
    Stop,
    /// Start it and wait until its service answers.
    Start,
    /// Send SIGKILL.
    Kill,
    /// Stop, then start.
    Restart,
}

impl Act {
    /// The name of the command.
    fn verb(self) -> &'static str {
        match self {
            Act::Stop => "stop",
            Act::Start => "start",
            Act::Kill => "kill",
            Act::Restart => "restart",
        }
    }

    /// The message when it is done.
    fn done(self, node: &str) -> String {
        match self {
            Act::Stop => localized!("{node} остановлен", "{node} is stopped"),
            Act::Start => localized!("{node} запущен", "{node} is started"),
            Act::Kill => localized!("{node} убит", "{node} is killed"),
            Act::Restart => localized!("{node} перезапущен", "{node} is restarted"),
        }
    }
}

impl StopArgs {
    pub async fn run(self, globals: &Globals, act: Act) -> Result<u8, CliError> {
        self.nodes.run(globals, act, self.losses).await
    }
}

impl Args {
    pub async fn start(self, globals: &Globals) -> Result<u8, CliError> {
        self.run(globals, Act::Start, AcceptedLosses::default()).await
    }

    async fn run(self, globals: &Globals, act: Act, losses: AcceptedLosses) -> Result<u8, CliError> {
        let deployment = globals.deployment()?;
        let verb = act.verb();
        let _lock = Lock::take(&deployment.dir, &format!("labrun {verb}"))?;
        // Resolve all roles before the first action, which can change them.
        let (mut selectors, mut nodes) = (Vec::new(), Vec::new());
        for asked in &self.nodes {
            nodes.extend(resolve_group(&deployment, asked, act == Act::Start).await?);
            selectors.resize(nodes.len(), asked);
        }
        if act != Act::Start {
            gate::pass_fault(&deployment, FaultKind::Stop, &nodes, losses).await?;
        }

        let (backend, began) = (deployment.backend(), Timestamp::now());
        if act == Act::Kill {
            // No node may react to the end of another one.
            futures_util::future::try_join_all(nodes.iter().map(|node| backend.kill(node))).await?;
        }
        for (asked, node) in selectors.into_iter().zip(&nodes) {
            match act {
                Act::Stop => backend.stop(node).await?,
                Act::Kill => {}
                Act::Restart => {
                    backend.stop(node).await?;
                    backend.start(node).await?;
                }
                Act::Start => backend.start(node).await?,
            }
            match act {
                Act::Stop => record(&deployment, (FaultKind::Stop, began), node, asked)?,
                Act::Kill => record(&deployment, (FaultKind::Kill, began), node, asked)?,
                Act::Start | Act::Restart => undone(&deployment, node)?,
            }
        }
        // Nodes can depend on each other, so wait only after all of them were started.
        for node in &nodes {
            if matches!(act, Act::Start | Act::Restart) {
                until_answers(globals, &*backend, node).await?;
            }
            if !globals.json {
                output::line(&act.done(node))?;
            }
        }
        if globals.json {
            output::json(&serde_json::json!({"action": verb, "nodes": nodes}))?;
        }
        Ok(exit::OK)
    }
}

/// Waits until the service of a started node answers, unless it depends on servers of the DCS that are not running.
async fn until_answers(globals: &Globals, backend: &dyn Backend, node: &str) -> Result<(), CliError> {
    let deployment = backend.deployment();
    let node = deployment.known(node)?;
    if labrun_deploy::lacks_quorum(backend, node).await {
        if !globals.json {
            let dcs = deployment.dcs().name();
            output::message!(
                "{}",
                localized!(
                    "{}: узел ждёт, пока заработает большинство узлов {dcs}",
                    "{} waits for a majority of the {dcs} nodes",
                    node.name
                )
            );
        }
        return Ok(());
    }
    let progress = ProgressDisplay::new(globals);
    progress.stage(&localized!("ждём ответа узла {}", "waiting until {} answers", node.name));
    Ok(labrun_deploy::until_answers(backend, node, &progress).await?)
}

/// Records which node was stopped in a role, so that `start` finds it after another node has taken over the role. The
/// node was stopped on purpose, so this is not a fault that `heal` or a verification undoes.
fn record(
    deployment: &Deployment,
    (kind, began): (FaultKind, Timestamp),
    node: &str,
    asked: &str,
) -> Result<(), CliError> {
    if asked == node {
        return Ok(());
    }
    let entry = Entry {
        id: format!("hand-{}", Timestamp::now().as_microsecond()),
        state: State::Undone,
        spec: FaultSpec::to_node(kind, node),
        role: Some(asked.to_owned()),
        at: began.to_string(),
    };
    let written = Journal::of(&deployment.dir).write(&entry);
    Ok(written.map_err(DeployError::io(FileAct::Write, deployment.dir.join(journal::FILE)))?)
}

/// Starting a node undoes the fault that had stopped it.
fn undone(deployment: &Deployment, node: &str) -> Result<(), CliError> {
    let journal = Journal::of(&deployment.dir);
    let kept = |error| DeployError::io(FileAct::Write, deployment.dir.join(journal::FILE))(error);
    for entry in journal.pending().map_err(kept)? {
        let ended = entry.spec.kind.is_start() || matches!(entry.spec.kind, FaultKind::Stop | FaultKind::Kill);
        if ended && entry.spec.nodes == [node] {
            journal.write(&Entry { state: State::Undone, ..entry }).map_err(kept)?;
        }
    }
    Ok(())
}

/// Resolves `asked` to the node to start: for a role, the node that was stopped in it. If there is none, the node that has
/// the role now.
pub async fn resolve_stopped(deployment: &Deployment, asked: &str) -> Result<String, CliError> {
    if deployment.node(asked).is_some() {
        return Ok(asked.to_owned());
    }
    let (backend, mut stopped) = (deployment.backend(), Vec::new());
    for node in &deployment.nodes {
        if backend.status(&node.name).await? == NodeStatus::Stopped {
            stopped.push(node.name.clone());
        }
    }
    let (role, cluster) = deployment.role_in_cluster(asked)?;
    stopped.retain(|node| deployment.cluster_of(node) == cluster);
    // The journal contains the role as it was written, or without its cluster.
    let (journal, unread) =
        (Journal::of(&deployment.dir), DeployError::io(FileAct::Read, deployment.dir.join(journal::FILE)));
    let found = journal.stopped_as(asked, &stopped).and_then(|found| match found {
        Some(node) => Ok(Some(node)),
        None => journal.stopped_as(role, &stopped),
    });
    match found.map_err(unread)? {
        Some(node) => Ok(node),
        None => resolve(deployment, places::split(asked).map_or(asked, |(_, role)| role)).await,
    }
}

/// Resolves `asked` to the nodes that it means now: `all@CLUSTER` is every PostgreSQL node of a cluster.
pub async fn resolve_all(deployment: &Deployment, asked: &str) -> Result<Vec<String>, CliError> {
    match deployment.whole_cluster(asked) {
        Some(members) => Ok(members?),
        None => resolve_group(deployment, asked, false).await,
    }
}

/// The nodes of `host:NAME` or `zone:NAME`, or the one node of another target. For a start, `host:leader` is the host that
/// was stopped as such.
pub async fn resolve_group(deployment: &Deployment, asked: &str, is_start: bool) -> Result<Vec<String>, CliError> {
    let (groups, group) = (deployment.plan.groups(), places::split(asked));
    if let Some(named) = group.and_then(|(kind, name)| places::find(&groups, kind, name)) {
        return Ok(named.nodes.clone());
    }
    let role = group.map_or(asked, |(_, role)| role);
    let node = if is_start { resolve_stopped(deployment, asked).await? } else { resolve(deployment, role).await? };
    let Some((kind, _)) = group else { return Ok(vec![node]) };
    let found = groups.into_iter().find(|group| group.kind == kind && group.has(&node));
    let why = localized!(": у узла {node} нет зоны", ": {node} has no zone");
    found.map(|group| group.nodes).ok_or_else(|| CliError::NoOne { role: asked.to_owned(), why })
}

/// Resolves `asked`, a node's name or a role, to the node that it means now.
pub async fn resolve(deployment: &Deployment, asked: &str) -> Result<String, CliError> {
    if deployment.node(asked).is_some() {
        return Ok(asked.to_owned());
    }
    if let Some(found) = ServiceRoles::new(deployment, None).find(asked).await {
        return found.map_err(|why| CliError::NoOne { role: asked.to_owned(), why: format!(": {why}") });
    }
    let (role, cluster) = deployment.role_in_cluster(asked)?;
    if clusters::ROLES.contains(&role) {
        if !deployment.has_postgres() {
            return Err(CliError::NoPostgres { what: asked.to_owned(), deployment: deployment.name.clone() });
        }
        let view = deployment.observer_of(cluster).look().await;
        let standby_leader = || view.members.iter().find(|member| member.role == clusters::STANDBY_LEADER);
        let found = match role {
            "leader" => view.leader.clone(),
            "sync_standby" => view.sync_standbys.first().cloned(),
            clusters::STANDBY_LEADER => standby_leader().map(|member| member.node.clone()),
            _ => view.replica().cloned(),
        };
        let why = view
            .troubles
            .first()
            .or(view.disagreements.first().filter(|_| view.is_plain))
            .map(|trouble| format!(": {trouble}"))
            .unwrap_or_default();
        return found.ok_or_else(|| CliError::NoOne { role: asked.to_owned(), why });
    }
    let found = match asked {
        "proxy" => deployment.proxy().map(|node| node.name.clone()),
        pooler::ROLE => deployment.pooler().map(|node| node.name.clone()),
        "dcs" => deployment.main_store().next().map(|node| node.name.clone()),
        _ => return Ok(deployment.known(asked)?.name.clone()),
    };
    found.ok_or_else(|| CliError::NoOne {
        role: asked.to_owned(),
        why: localized!(": в лабораторной нет такого узла", ": the lab has no such node"),
    })
}
