//! The command line and environment of a node's service.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use indexmap::IndexMap;
use labrun_supervise::network::Network;
use labrun_supervise::{Publish, Restart, Spec, Stubs};

use super::addresses::endpoints;
use super::network;
use crate::deployment::LOG_FILE;
use crate::{DeployError, DeployedNode, LocalPlacement, Programs};
use labrun_lab::kinds::{Argument, TruncatedFiles};
use labrun_lab::text;
use labrun_topology::NodePlan;

pub const SYSTEM_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Describes the service for the supervisor of the node in `dir`.
pub fn spec(
    node: &NodePlan,
    deployed: &DeployedNode,
    dir: &Path,
    placement: &LocalPlacement,
) -> Result<Spec, DeployError> {
    let process = node.process.clone().unwrap_or_default();
    let mut words = process.command.iter().map(|argument| resolved(argument, &placement.programs));
    let program = words.next().ok_or_else(|| {
        let why = text!("в его плане нет команды", "its plan has no command");
        DeployError::process(text!("запустить {}", "start {}", node.name), why)
    })?;
    let to = |port: u16| SocketAddr::from((node.address, port));
    let published = node.publish.iter().map(|port| Publish {
        listen: SocketAddr::from((Ipv4Addr::LOCALHOST, port.host_port)),
        to: to(port.node_port),
    });
    let mut publish: Vec<Publish> = published.collect();
    if placement.is_private() {
        // This machine also needs the ports that the lab does not publish.
        let own = endpoints(node, placement.block);
        let reached = deployed.addresses().zip(own.all()).map(|(listen, own)| Publish { listen, to: to(own.port()) });
        let additional: Vec<Publish> = reached.filter(|port| !publish.contains(port)).collect();
        publish.extend(additional);
    }
    let network = placement.is_private().then(|| Network {
        switch: network::keeper_dir(dir.parent().unwrap_or(dir), node.address),
        address: node.address,
    });
    let mut env = environment(dir, &placement.programs);
    env.extend(process.environment.clone());
    Ok(Spec {
        node: node.name.clone(),
        program: absolute(&program, dir, &env),
        args: words.collect(),
        env,
        cwd: dir.to_owned(),
        log: LOG_FILE.into(),
        log_limit: 16 << 20,
        user: placement.user.clone(),
        network,
        restart: Restart::Always,
        // PostgreSQL must outlive its agent, which takes it over after the restart.
        ends_as_a_whole: node.service.member().is_none() || node.service.is_plain(),
        stubs: process.truncated.iter().map(stubs).collect(),
        publish,
        stop_signal: node.stop_signal().to_owned(),
        stop_timeout_s: node.service.description().stop_limit_s,
    })
}

/// The complete environment of a node's processes. Nothing is inherited, because variables such as `PG*` and
/// `PATRONI_*` change the behavior of PostgreSQL and Patroni.
pub fn environment(dir: &Path, programs: &Programs) -> IndexMap<String, String> {
    let bin = programs.postgres_bin.iter().chain(&programs.search_folders).map(|bin| format!("{}:", bin.display()));
    let bin: String = bin.collect();
    let mut env = IndexMap::from([
        ("PATH".to_owned(), format!("{bin}{SYSTEM_PATH}")),
        ("HOME".to_owned(), dir.display().to_string()),
        ("LANG".to_owned(), "C.UTF-8".to_owned()),
    ]);
    for kept in ["TZ", "RUST_LOG"] {
        if let Ok(value) = std::env::var(kept) {
            env.insert(kept.to_owned(), value);
        }
    }
    env
}

fn stubs(files: &TruncatedFiles) -> Stubs {
    Stubs { dir: (&files.dir).into(), prefix: files.prefix.clone(), header: files.header }
}

/// The path of a program, as a shell in `dir` would find it.
fn absolute(program: &str, dir: &Path, env: &IndexMap<String, String>) -> PathBuf {
    let folders = env.get("PATH").filter(|_| !program.contains('/')).into_iter().flat_map(std::env::split_paths);
    folders
        .map(|folder| dir.join(folder).join(program))
        .find(|path| path.is_file())
        .unwrap_or_else(|| dir.join(program))
}

/// A word of the command, with the paths of this machine.
fn resolved(argument: &Argument, programs: &Programs) -> String {
    let text = |path: &PathBuf| path.display().to_string();
    match argument {
        Argument::Text(text) => text.clone(),
        Argument::Program(file) => programs.named.get(file).and_then(Option::as_ref).map_or_else(|| file.clone(), text),
        Argument::Agent => text(&programs.agent),
        Argument::ZookeeperJars => programs.zookeeper.iter().map(text).collect::<Vec<_>>().join(":"),
    }
}
