//! `labrun deploy`.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

use super::decision::{Decision, Intent};
use super::progress::ProgressDisplay;
use super::{CliError, Globals, edit, exit, lab_here, output, pause, replication, services};
use labrun_deploy::backends::local::neighbours;
use labrun_deploy::{
    BackendKind, DeployError, Deployed, DeployedNode, Deployment, Existing, Phase, Placement, Request, WrittenOptions,
    port_owner, state,
};
use labrun_lab::model::NetworkKind;
use labrun_lab::{Loaded, locale, localized};
use labrun_operation::{launched, stop};
use labrun_record::texts;

/// The reference lab.
pub const USUAL_LAB: &str = "builtin:ha-postgres";

/// Deploy a lab.
#[derive(Debug, Clone, clap::Args)]
// `run` includes these options, and two groups must not have the same name.
#[group(id = "deploy")]
pub struct Args {
    /// A lab file, a folder that contains a lab.yaml, or the name of an included lab
    /// [default: the lab.yaml in the current folder, otherwise ha-postgres]
    pub lab: Option<String>,
    /// Where to run the nodes: as local processes or in Docker containers (DOCKER_HOST selects the engine)
    /// [default: as deployed, or local; docker for a lab with `compose`]
    #[arg(long, value_name = "BACKEND")]
    pub backend: Option<BackendKind>,
    /// Add N to every published port [default: as deployed, or 0; `run` takes free ports if those are in use]
    #[arg(long, value_name = "N")]
    pub port_offset: Option<u16>,
    /// Do not publish any ports.
    #[arg(long)]
    pub no_publish: bool,
    /// Publish the ports after --no-publish, or on a computer whose other users could connect to them.
    #[arg(long, conflicts_with = "no_publish")]
    pub publish: bool,
    /// Publish ports on this address of the Docker host. A remote Docker host needs it: 0.0.0.0, or one of the host's
    /// addresses. Everyone who can reach the address can log in to the lab's servers, because the lab's passwords are
    /// not secret [default: as deployed, or 127.0.0.1]
    #[arg(long, value_name = "ADDRESS", conflicts_with = "no_publish")]
    pub publish_on: Option<IpAddr>,
    /// The user that runs the nodes if labrun runs as root [default: postgres, or nobody if there is no such user]
    #[arg(long, value_name = "NAME")]
    pub user: Option<String>,
    /// Remove a new deployment if it does not become ready, instead of keeping it for inspection.
    #[arg(long)]
    pub clean_on_failure: bool,
    /// Delete the data of nodes that are no longer in the lab, and of an image's volume that a new volume replaces.
    #[arg(long)]
    pub delete_data: bool,
    /// Delete the existing deployment with all its data, and create a new one.
    #[arg(long, conflicts_with = "delete_data")]
    pub replace: bool,
}

/// The options of `deploy`, with those that `run` does not have.
#[derive(Debug, clap::Args)]
pub struct Command {
    #[command(flatten)]
    pub deploy: Args,
    /// Print what was edited and what would be done, and change nothing.
    #[arg(long)]
    pub dry_run: bool,
}

impl Command {
    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let (loaded, decision) = self.deploy.decide(globals, Intent::Deploy)?;
        if self.dry_run {
            return edit::print_preview(globals, &self.deploy.request(globals, &loaded, &decision, "labrun deploy"));
        }
        if let Some(result) = self.deploy.rehearsal(globals, &loaded, &decision) {
            return result;
        }
        self.deploy.run(globals, &loaded, &decision).await
    }
}

impl Args {
    async fn run(self, globals: &Globals, loaded: &Loaded, decision: &Decision) -> Result<u8, CliError> {
        let deployed = self.deploy(globals, loaded, decision, "labrun deploy", ProgressDisplay::new(globals)).await?;
        let Deployed { deployment, already, edit, lock: _held, .. } = self.ready(globals, deployed).await?;
        let pauses = deployment.pauses().await;
        if globals.json {
            let mut summary = summary(&deployment, already);
            summary["replication"] = replication::json(&deployment).await;
            summary["paused"] = pause::json(&pauses);
            summary["edit"] = serde_json::json!(edit);
            summary["kept_data"] = edit::kept_data(&deployment).into();
            output::json(&summary)?;
            return Ok(exit::OK);
        }
        if already {
            output::line(&localized!(
                "{} уже развёрнут, делать ничего не нужно",
                "{} is already deployed, nothing to do",
                deployment.name
            ))?;
        }
        output::print(&next_steps(&deployment, replication::line(&deployment).await, globals))?;
        output::print(&pause::lines(&pauses, &deployment.name, globals))?;
        Ok(exit::OK)
    }

    /// Loads the lab, shows its warnings, and decides where it goes.
    pub fn decide(&self, globals: &Globals, intent: Intent) -> Result<(Loaded, Decision), CliError> {
        let loaded = labrun_lab::load(lab_here::named_or_default(self.lab.as_deref()))?;
        let decision = Decision::of_launcher().unwrap_or_else(|| {
            self.decision(intent, globals, &loaded, &globals.output, &neighbours::people_of_windows())
        });
        labrun_deploy::consent::check_lab(self.lab.as_deref(), &loaded, decision.options.backend)?;
        if !is_rehearsal() {
            output::warnings(&loaded);
            if let Some(note) = decision.note_about_ports() {
                output::message!("{note}");
            }
        }
        Ok((loaded, decision))
    }

    /// `output` is where this process can read the output folder. `people` could connect to published ports.
    pub fn decision(
        &self,
        intent: Intent,
        globals: &Globals,
        loaded: &Loaded,
        output: &Path,
        people: &[String],
    ) -> Decision {
        let name = globals.name.as_deref().unwrap_or(&loaded.lab.file.name);
        let mut written = self.written_options();
        if loaded.lab.file.topology.compose.is_some() {
            written.backend.get_or_insert(BackendKind::Docker);
        }
        let admits_all = loaded.lab.file.topology.network == NetworkKind::Shared;
        Decision::new(intent, written, name, output, if admits_all { &[] } else { people })
    }

    /// The result of the command, if the launcher only asks whether it refuses the lab.
    pub fn rehearsal(&self, globals: &Globals, loaded: &Loaded, decision: &Decision) -> Option<Result<u8, CliError>> {
        is_rehearsal().then(|| edit::check(&self.request(globals, loaded, decision, "labrun deploy")))
    }

    /// The options that the command line has.
    fn written_options(&self) -> WrittenOptions {
        WrittenOptions {
            backend: self.backend,
            port_offset: self.port_offset,
            publish: (self.publish || self.no_publish).then_some(!self.no_publish),
            publish_on: self.publish_on,
            user: self.user.clone(),
        }
    }

    fn request<'a>(
        &self,
        globals: &'a Globals,
        loaded: &'a Loaded,
        decision: &'a Decision,
        command: &'a str,
    ) -> Request<'a> {
        let existing = match (self.replace, self.delete_data) {
            (true, _) => Existing::Replace,
            (false, true) => Existing::EditAndDeleteData,
            (false, false) => Existing::Edit,
        };
        Request {
            existing,
            loaded,
            output: &globals.output,
            name: Some(&decision.name),
            options: decision.options.clone(),
            clean_on_failure: self.clean_on_failure,
            command,
        }
    }

    /// Deploys the loaded lab. The cluster may not be ready.
    pub async fn deploy(
        &self,
        globals: &Globals,
        loaded: &Loaded,
        decision: &Decision,
        command: &str,
        progress: ProgressDisplay,
    ) -> Result<Deployed, CliError> {
        edit::undo_faults(&self.request(globals, loaded, decision, command), &progress).await?;
        let mut decision = decision.clone();
        let deployed = loop {
            let request = self.request(globals, loaded, &decision, command);
            let deployed = labrun_deploy::deploy(request, &progress, stop::requested()).await;
            let next_offset = match &deployed {
                Err(error) if decision.may_move_ports => port_owner::next_offset(error, decision.options.port_offset),
                _ => None,
            };
            let Some((offset, note)) = next_offset else { break deployed };
            output::message!("{note}");
            decision.options.port_offset = offset;
        };
        progress.finish();
        if let (Err(error), false) = (&deployed, globals.json) {
            // If the disk is full, the state file still has the previous phase.
            let phases: &[Phase] = match error {
                DeployError::Disk(_) => &[Phase::Failed, Phase::Deploying],
                _ => &[Phase::Failed],
            };
            explain_what_was_kept(globals, &loaded.lab.file.name, phases);
        }
        let deployed = deployed?;
        edit::note_kept_data(globals, &deployed.deployment);
        Ok(deployed)
    }

    /// The deployment if its cluster is ready, or the error.
    async fn ready(&self, globals: &Globals, deployed: Deployed) -> Result<Deployed, DeployError> {
        let name = deployed.deployment.name.clone();
        let progress = ProgressDisplay::new(globals);
        let deployed = deployed.ready(self.clean_on_failure, &progress).await;
        progress.finish();
        if deployed.is_err() && !globals.json {
            explain_what_was_kept(globals, &name, &[Phase::Failed]);
        }
        deployed
    }
}

fn is_rehearsal() -> bool {
    std::env::var_os(launched::REHEARSAL).is_some()
}

/// A failed deployment is kept for inspection. If there is one, say how to inspect and remove it.
fn explain_what_was_kept(globals: &Globals, lab: &str, phases: &[Phase]) {
    let name = globals.name.as_deref().unwrap_or(lab);
    let dir = state::dir_of(&globals.output, name);
    if let Ok(Some(left)) = dir.and_then(|dir| state::read(&dir))
        && phases.contains(&left.phase)
    {
        let option = globals.name_option(name);
        output::message!(
            "{}",
            localized!(
                "Узлы оставлены, чтобы можно было разобраться: labrun status{option}, labrun logs УЗЕЛ{option}",
                "The nodes were kept for inspection: labrun status{option}, labrun logs NODE{option}"
            )
        );
        output::message!(
            "{}",
            localized!(
                "Удалить их вместе с данными: labrun destroy{option}",
                "To remove them with their data: labrun destroy{option}"
            )
        );
    }
}

/// The result for `--json`.
fn summary(deployment: &Deployment, already: bool) -> serde_json::Value {
    let ports = deployment.nodes.iter().map(|node| (node.name.clone(), services::addresses_json(node)));
    serde_json::json!({
        "deployment": deployment.name,
        "dir": deployment.dir,
        "phase": deployment.phase,
        "already": already,
        "ready_after_ms": deployment.ready_after_ms,
        "dsn": dsn(deployment),
        "statistics": statistics(deployment),
        "nodes": deployment.nodes,
        "ports": ports.collect::<serde_json::Map<_, _>>(),
    })
}

/// That the deployment is ready, and how long this took.
pub fn ready(deployment: &Deployment, after_ms: Option<u64>) -> String {
    let (name, ru) = (&deployment.name, if deployment.has_postgres() { "кластер готов" } else { "узлы готовы" });
    match after_ms.map(|ms| texts::time(ms, locale::lang())) {
        Some(time) => localized!("{name}: {ru} через {time}", "{name} is ready after {time}"),
        None => localized!("{name}: {ru}", "{name} is ready"),
    }
}

/// Connection strings and the commands to use next.
fn next_steps(deployment: &Deployment, mode: Option<String>, globals: &Globals) -> String {
    let option = globals.name_option(&deployment.name);
    let mut lines = vec![ready(deployment, deployment.ready_after_ms)];
    let ports: Vec<_> = services::ports(deployment).map(|(node, port, at)| (format!("{node}:{port}"), at)).collect();
    let width = ports.iter().map(|(name, _)| name.len()).fold(17, usize::max);
    let mut add = |what: &str, how: String| lines.push(format!("  {what:<width$} {how}"));
    if let Some(mode) = mode {
        add(&localized!("репликация", "replication"), mode);
    }
    let marked = |address: String| with_reach(deployment, address);
    if let Some(dsn) = dsn(deployment) {
        add(&localized!("подключение", "connect to"), marked(dsn));
    }
    for name in deployment.entry_point_names() {
        if let Ok((node, entry_point)) = deployment.entry_point(&name) {
            add(&name, marked(published_as(node, entry_point)));
        }
    }
    if let Some(pooler) = deployment.pooler() {
        add(&pooler.name, marked(address(pooler)));
    }
    if let Some(url) = statistics(deployment) {
        add(&localized!("статистика", "statistics"), marked(url));
    }
    for node in deployment.postgres_nodes() {
        add(&node.name, marked(address(node)));
    }
    for (name, address) in &ports {
        add(name, marked(address.to_string()));
    }
    if deployment.has_postgres() {
        add("SQL", format!("labrun sql{option} \"select pg_is_in_recovery()\""));
    }
    add("status", format!("labrun status{option}"));
    add(&localized!("проверить", "run checks"), format!("labrun verify{option}"));
    // A comment after a command would be an argument in cmd and in zsh.
    add(&localized!("удалить с данными", "remove with data"), "labrun destroy".to_owned() + &option);
    lines.join("\n") + "\n"
}

/// In the launcher's container, the computer reaches only the published ports, which are all on 127.0.0.1.
fn with_reach(deployment: &Deployment, address: String) -> String {
    let is_in_launcher = matches!(&deployment.placement, Placement::Local(placement) if placement.is_in_launcher());
    if !is_in_launcher || address.contains(&format!("{}:", Ipv4Addr::LOCALHOST)) {
        return address;
    }
    localized!(
        "{address}   # не опубликован: только внутри контейнера",
        "{address}   # not published: only inside the container"
    )
}

/// The connection string of the proxy, or of the first PostgreSQL node if there is no proxy.
pub fn dsn(deployment: &Deployment) -> Option<String> {
    let node = deployment.proxy().or_else(|| deployment.postgres_nodes().next())?;
    let credentials = deployment.credentials();
    let (user, password) = (&credentials.superuser, &credentials.superuser_password);
    Some(format!("postgresql://{user}:{password}@{}/postgres", address(node)))
}

fn statistics(deployment: &Deployment) -> Option<String> {
    Some(format!("http://{}/", deployment.statistics_address(deployment.proxy()?)?))
}

/// The published address of the node's SQL port, or the node's own address.
fn address(node: &DeployedNode) -> String {
    published_as(node, node.main)
}

/// The published address of a port of the node, or the address itself.
fn published_as(node: &DeployedNode, address: SocketAddr) -> String {
    let is_published = node.published.iter().any(|(host_port, _)| *host_port == address.port());
    let own = || published(node, address.port()).filter(|_| !is_published);
    own().unwrap_or_else(|| address.to_string())
}

fn published(node: &DeployedNode, port: u16) -> Option<String> {
    let (host_port, _) = node.published.iter().find(|(_, node_port)| *node_port == port)?;
    Some(format!("{}:{host_port}", Ipv4Addr::LOCALHOST))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::super::Cli;
    use super::*;
    use labrun_deploy::testing::deployment;

    fn globals(output: &str) -> Globals {
        Cli::try_parse_from(["labrun", "status", "--output", output]).unwrap().globals
    }

    #[test]
    fn a_deployment_ends_with_the_commands_to_use_next() {
        let dir = tempfile::tempdir().unwrap();
        let text = next_steps(&deployment(), Some("synchronous".into()), &globals(dir.path().to_str().unwrap()));
        insta::assert_snapshot!(text.replace(dir.path().to_str().unwrap(), "DIR"));
    }

    #[test]
    fn the_ports_of_services_are_shown_and_nothing_about_a_cluster() {
        let deployment = labrun_deploy::testing::of_services();
        let text = locale::within(labrun_lab::model::Lang::Ru, || next_steps(&deployment, None, &globals("output")));
        assert!(text.starts_with("site: узлы готовы через 5,1"), "{text}");
        let ports = "  web:http          127.0.0.1:18080\n  web:admin         127.64.0.10:2019\n  status ";
        assert!(text.contains(ports), "{text}");
        assert_eq!(summary(&deployment, false)["ports"]["web"]["admin"], "127.64.0.10:2019");
    }

    #[test]
    fn suggested_commands_select_this_deployment() {
        let dir = tempfile::tempdir().unwrap();
        for name in ["ha-postgres", "other"] {
            std::fs::create_dir(dir.path().join(name)).unwrap();
            std::fs::write(dir.path().join(name).join(labrun_deploy::state::STATE_FILE), "{}").unwrap();
        }
        let text = next_steps(&deployment(), Some("synchronous".into()), &globals(dir.path().to_str().unwrap()));
        let option = format!("labrun destroy --output {} --name ha-postgres", dir.path().display());
        assert!(text.contains(&option), "{text}");
    }

    #[test]
    fn without_published_ports_the_nodes_own_addresses_are_shown() {
        let mut deployment = deployment();
        deployment.nodes.iter_mut().for_each(|node| node.published.clear());
        assert_eq!(dsn(&deployment).unwrap(), "postgresql://postgres:postgres@127.64.0.13:5432/postgres");
        assert_eq!(statistics(&deployment).unwrap(), "http://127.64.0.13:7000/");
    }
}
