//! Cuts and delays the connections between nodes with their own network.
//!
//! The sender gets a permanent neighbour entry that gives the receiver the sender's own MAC address. The switch never sends a
//! frame back through the port that it came from, so the packets disappear without an error. This needs no firewall, of which
//! the kernels of WSL2 and Docker Desktop lack parts. For a delay, a process in the switch's folder forwards these packets.
//! The entries and the processes are the only state, and they disappear with the switch.

use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use futures_util::future::try_join_all;
use labrun_supervise::network::{Delay, NIC, hardware, is_kept};
use labrun_supervise::pids_in;
use labrun_topology::NodePlan;
use nix::sys::signal::Signal;
use tokio::process::Command;

use super::network::switch_dir;
use super::programs::search_path;
use super::{node, place_of, supervisor};
use crate::{DeployError, Deployment, LinkFault, LocalPlacement, NetworkRule};
use labrun_lab::{Text, text};

/// The time limit for a program.
const LIMIT: Duration = Duration::from_secs(20);

/// Replaces the rules, and ends the processes for the old ones.
pub async fn set_network_rules(deployment: &Deployment, rules: &[NetworkRule]) -> Result<(), DeployError> {
    let Some(switch) = Switch::of(deployment)? else {
        // Without a switch there are no rules and no traffic.
        return if rules.is_empty() { Ok(()) } else { Err(no_switch(deployment)) };
    };
    // End them first, so that they do not forward traffic that should be cut.
    for pid in switch.carriers() {
        supervisor::signal(pid, Signal::SIGKILL)?;
    }
    let nodes = &deployment.plan.nodes;
    let address = |name: &str| nodes.iter().find(|node| node.name == name).map(|node| node.address);
    let receivers = |node: &NodePlan| {
        rules.iter().filter(|rule| rule.from == node.name).filter_map(|rule| address(&rule.to)).collect()
    };
    try_join_all(nodes.iter().map(|node| switch.cut_only(node, receivers(node)))).await?;
    for rule in rules {
        if let (LinkFault::Slow { ms, loss }, Some(from), Some(to)) =
            (rule.fault, address(&rule.from), address(&rule.to))
        {
            switch.carry(&Delay { from, to, hardware: hardware(to), ms, loss })?;
        }
    }
    Ok(())
}

/// Returns the active rules, sorted.
pub async fn network_rules(deployment: &Deployment) -> Result<Vec<NetworkRule>, DeployError> {
    let Some(switch) = Switch::of(deployment)? else { return Ok(Vec::new()) };
    let nodes = &deployment.plan.nodes;
    let cut = try_join_all(nodes.iter().map(|node| switch.cut_from(node))).await?;
    let delays = Vec::from_iter(switch.carriers().into_iter().filter_map(delay_of));
    let mut rules = Vec::new();
    for (from, receivers) in nodes.iter().zip(cut) {
        for to in nodes.iter().filter(|node| receivers.contains(&node.address)) {
            let delay = delays.iter().find(|delay| (delay.from, delay.to) == (from.address, to.address));
            let fault = delay.map_or(LinkFault::Cut, |delay| LinkFault::Slow { ms: delay.ms, loss: delay.loss });
            rules.push(NetworkRule { from: from.name.clone(), to: to.name.clone(), fault });
        }
    }
    rules.sort();
    Ok(rules)
}

/// The last argument of a process that forwards packets.
fn delay_of(pid: i32) -> Option<Delay> {
    let command = std::fs::read_to_string(format!("/proc/{pid}/cmdline")).ok()?;
    serde_json::from_str(command.split_terminator('\0').next_back()?).ok()
}

fn no_switch(deployment: &Deployment) -> DeployError {
    let why = text!(
        "её коммутатор не работает; запустите узел или выполните развёртывание заново",
        "its switch is not running; start a node, or deploy again"
    );
    DeployError::Network { deployment: deployment.name.clone(), why }
}

/// A running switch.
struct Switch<'a> {
    placement: &'a LocalPlacement,
    dir: PathBuf,
    pid: i32,
}

impl<'a> Switch<'a> {
    fn of(deployment: &'a Deployment) -> Result<Option<Switch<'a>>, DeployError> {
        let placement = place_of(deployment)?;
        if !placement.own_network {
            return Ok(None);
        }
        let dir = switch_dir(&placement.nodes_dir());
        Ok(supervisor::held(&dir)?.map(|pid| Switch { placement, dir, pid }))
    }

    /// The processes that forward delayed packets.
    fn carriers(&self) -> Vec<i32> {
        pids_in(&self.dir).into_iter().filter(|pid| *pid != self.pid).collect()
    }

    /// The arguments of `labrun-agent enter` for a node. With the switch of an older version, a stopped node has no network.
    fn place(&self, node: &NodePlan) -> Result<Option<Vec<String>>, DeployError> {
        let keeper = supervisor::held(&super::network::keeper_dir(&self.placement.nodes_dir(), node.address))?;
        if let Some(keeper) = keeper.filter(|keeper| is_kept(*keeper, node.address)) {
            return Ok(Some(vec![keeper.to_string(), "--node".to_owned(), node.address.to_string()]));
        }
        let supervisor = supervisor::held(&node::dir_of(&self.placement.nodes_dir(), &node.name))?;
        Ok(supervisor.map(|pid| vec![pid.to_string()]))
    }

    /// The addresses to which a node's packets are cut.
    async fn cut_from(&self, node: &NodePlan) -> Result<Vec<Ipv4Addr>, DeployError> {
        let Some(place) = self.place(node)? else { return Ok(Vec::new()) };
        let listed = self.run(&place, &format!("ip -4 neigh show dev {NIC} nud permanent")).await?;
        let ours = listed.lines().filter(|line| line.contains(&hardware(node.address)));
        Ok(ours.filter_map(|line| line.split(' ').next()?.parse().ok()).collect())
    }

    /// Cuts a node's packets to these addresses, and to no others. A cut that remains is never interrupted.
    async fn cut_only(&self, node: &NodePlan, wanted: Vec<Ipv4Addr>) -> Result<(), DeployError> {
        let Some(place) = self.place(node)? else { return Ok(()) };
        let (now, wrong) = (self.cut_from(node).await?, hardware(node.address));
        let added = wanted.iter().filter(|to| !now.contains(to));
        let added = added.map(|to| format!("ip neigh replace {to} lladdr {wrong} dev {NIC} nud permanent"));
        let removed = now.iter().filter(|to| !wanted.contains(to)).map(|to| format!("ip neigh del {to} dev {NIC}"));
        let commands = Vec::from_iter(added.chain(removed));
        try_join_all(commands.iter().map(|command| self.run(&place, command))).await.map(drop)
    }

    /// A command that uses labrun-agent to run a program in a network with administrator rights.
    fn within(&self, place: &[String]) -> Command {
        let mut command = Command::new(&self.placement.programs.agent);
        command.arg("enter").args(place).args(["--admin", "--"]).env("PATH", search_path()).stdin(Stdio::null());
        command
    }

    async fn run(&self, place: &[String], words: &str) -> Result<String, DeployError> {
        let failed = |why: Text| {
            DeployError::process(text!("задать правила в {}", "set the rules in {}", self.dir.display()), why)
        };
        let mut command = self.within(place);
        // Processes in the switch's folder count as forwarding processes.
        command.args(words.split(' ')).current_dir("/").kill_on_drop(true);
        let output = tokio::time::timeout(LIMIT, command.output()).await;
        let output = output.map_err(|_| failed(text!("`{words}` не завершается", "`{words}` did not end in time")))?;
        let output = output.map_err(|error| failed(Text::of(&error)))?;
        if output.status.success() {
            return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
        }
        Err(failed(Text::Same(String::from_utf8_lossy(&output.stderr).trim().to_owned())))
    }

    /// Starts a process that forwards delayed packets and continues after labrun has ended.
    fn carry(&self, delay: &Delay) -> Result<(), DeployError> {
        let failed = |error: &dyn std::fmt::Display| {
            DeployError::process(text!("замедлить связь", "slow down a connection"), error)
        };
        let what = serde_json::to_string(delay).map_err(|error| failed(&error))?;
        let log = node::supervisor_log(&self.dir, None)?;
        let mut command = self.within(&[self.pid.to_string()]);
        command.arg(&self.placement.programs.agent).args(["delay", &what]);
        command.current_dir(&self.dir).stdout(Stdio::null()).stderr(log);
        command.spawn().map(drop).map_err(|error| failed(&error))
    }
}
