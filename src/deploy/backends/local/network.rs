//! The nodes' own network: a switch, and rules that drop or delay packets.
//!
//! The nodes can still be reached from this machine: their supervisors listen on its loopback addresses and forward the
//! connections from inside the node's network. So labrun can observe a node that is cut off from all others.
//!
//! A node's disk with a limited size is kept by the switch, too. Its data disappears when the switch ends.
//!
//! `nodes/.switch/` contains the switch's pidfile and log, and the nodes' `hosts`. The rules are in the kernel and disappear with the switch.
//! Delays are implemented by processes that run in that folder.

use std::fs::DirBuilder;
use std::net::Ipv4Addr;
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use labrun_supervise::network::{Delay, Disk, HOSTS};
use labrun_supervise::pids_in;
use labrun_topology::{ConfigFile, NodePlan};
use nix::sys::signal::Signal;
use tokio::io::AsyncWriteExt;
use tokio::process::Command;
use tokio::sync::Mutex;

use super::programs::{Search, search_path};
use super::{node, place_of, supervisor};
use crate::{DeployError, Deployment, LinkFault, LocalPlacement, NetworkRule};
use labrun_lab::localized;
use labrun_operation::file_error::FileAct;
use labrun_operation::wait::{Answer, Unmet, until};

/// The switch's folder next to the nodes' folders. No node can have this name.
const SWITCH: &str = ".switch";
/// The nftables table with the rules.
const TABLE: &str = "bridge labrun";
/// The name under which labrun itself acts as the agent.
const AGENT: &str = "labrun-agent";
/// The time limit for starting the switch.
const LIMIT: Duration = Duration::from_secs(20);

/// The nodes' addresses in their own network: their loopback addresses with another first byte.
pub fn block([_, x, y]: [u8; 3]) -> [u8; 3] {
    [10, x, y]
}

/// The switch's folder.
pub fn switch_dir(nodes_dir: &Path) -> PathBuf {
    nodes_dir.join(SWITCH)
}

/// Why nodes cannot have their own network on this machine, if they cannot.
pub fn missing() -> Option<String> {
    let search = Search::from_env();
    for (program, package) in [("ip", "iproute2"), ("nft", "nftables")] {
        if search.in_path(program).is_none() {
            return Some(localized!(
                "не установлена программа `{program}` (apt-get install {package})",
                "`{program}` is not installed (apt-get install {package})"
            ));
        }
    }
    let agent = match search.agent() {
        Ok(agent) => agent,
        Err(missing) => return Some(DeployError::from(missing).to_string()),
    };
    // Creating a small network is the only reliable test: some kernels allow the namespace, but not its interfaces.
    let mut check = std::process::Command::new(agent);
    check
        .arg0(AGENT)
        .args(["switch", "--check"])
        .env("PATH", search_path())
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    match check.output() {
        Ok(output) if output.status.success() => None,
        Ok(output) => Some(String::from_utf8_lossy(&output.stderr).trim().to_owned()),
        Err(error) => Some(error.to_string()),
    }
}

/// Held while a switch starts. The nodes of a wave start at the same time, and each needs the switch.
static STARTING: Mutex<()> = Mutex::const_new(());

/// Starts the switch, if the deployment needs one and it is not running.
pub async fn ensure(deployment: &Deployment, placement: &LocalPlacement) -> Result<(), DeployError> {
    if !placement.own_network {
        return Ok(());
    }
    let dir = switch_dir(&placement.nodes_dir());
    let _starting = STARTING.lock().await;
    if supervisor::held(&dir)?.is_some() {
        return Ok(());
    }
    supervisor::kill_all(&dir).await?;
    DirBuilder::new().recursive(true).mode(0o755).create(&dir).map_err(DeployError::io(FileAct::Create, &dir))?;
    node::write_files(&[hosts(deployment)], &dir)?;
    let log = node::supervisor_log(&dir, None)?;
    let failed = |why: String| DeployError::Network { deployment: deployment.name.clone(), why };
    let mut command = Command::new(&placement.programs.agent);
    command.arg("switch").arg(&dir).args(deployment.plan.nodes.iter().map(|node| node.address.to_string()));
    for disk in disks(deployment, placement) {
        command.arg("--disk").arg(serde_json::to_string(&disk).map_err(|error| failed(error.to_string()))?);
    }
    command.current_dir(&dir).env("PATH", search_path());
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
    let mut child = command.spawn().map_err(|error| failed(error.to_string()))?;
    let stands = until(
        LIMIT,
        |_, _| (),
        || {
            let (ended, held) = (child.try_wait(), supervisor::held(&dir));
            let dir = &dir;
            async move {
                match (held, ended) {
                    (Err(error), _) => Answer::Never(error.to_string()),
                    (Ok(Some(_)), _) => Answer::Done(()),
                    (_, Ok(Some(status))) => {
                        let log = node::tail(&dir.join(node::SUPERVISOR_LOG), 5);
                        Answer::Never(localized!(
                            "коммутатор завершился ({status}): {log}",
                            "the switch ended with {status}: {log}"
                        ))
                    }
                    _ => Answer::NotYet(localized!("коммутатор ещё не готов", "the switch is not ready yet")),
                }
            }
        },
    );
    stands.await.map_err(|unmet| match unmet {
        Unmet::Never(why) => failed(why),
        timed_out => failed(timed_out.to_string()),
    })
}

/// The nodes' `/etc/hosts`: their names, then those of this machine.
fn hosts(deployment: &Deployment) -> ConfigFile {
    let nodes = deployment.plan.nodes.iter().map(|node| format!("{} {}\n", node.address, node.name));
    ConfigFile::plain(HOSTS, nodes.chain(std::fs::read_to_string("/etc/hosts")).collect())
}

/// The disks with a limited size, for the data directories of their nodes.
fn disks(deployment: &Deployment, placement: &LocalPlacement) -> Vec<Disk> {
    let limited = deployment.plan.nodes.iter().filter_map(|node| Some((node, node.disk_mib?)));
    let disk = |(node, mib): (&NodePlan, u32)| Disk {
        address: node.address,
        mib,
        folder: node::dir_of(&placement.nodes_dir(), &node.name).join("data"),
        user: placement.user.clone(),
    };
    limited.map(disk).collect()
}

/// Replaces the rules, and ends the processes for the old ones.
pub async fn set_network_rules(deployment: &Deployment, rules: &[NetworkRule]) -> Result<(), DeployError> {
    let Some(switch) = Switch::of(deployment)? else {
        // Without a switch there are no rules and no traffic.
        return if rules.is_empty() { Ok(()) } else { Err(no_switch(deployment)) };
    };
    // Processes forward the delayed packets. End the old ones before changing the rules, so that they do not forward
    // traffic that should be cut.
    for pid in switch.carriers() {
        supervisor::signal(pid, Signal::SIGKILL)?;
    }
    let addresses = Addresses(deployment);
    switch.nft(&["-f", "-"], &script(rules, &addresses)).await?;
    for rule in rules {
        let (LinkFault::Slow { ms, loss }, Some((from, to))) = (rule.fault, addresses.of(rule)) else { continue };
        switch.carry(&Delay { from, to, ms, loss })?;
    }
    Ok(())
}

/// Returns the active rules.
pub async fn network_rules(deployment: &Deployment) -> Result<Vec<NetworkRule>, DeployError> {
    let Some(switch) = Switch::of(deployment)? else { return Ok(Vec::new()) };
    let listed = switch.nft(&["list", "ruleset"], "").await?;
    let mut rules = in_force(&listed);
    rules.sort();
    // Without its process, a delayed connection is cut.
    let slow = rules.iter().filter(|rule| matches!(rule.fault, LinkFault::Slow { .. })).count();
    if slow > switch.carriers().len() {
        rules.iter_mut().for_each(|rule| rule.fault = LinkFault::Cut);
    }
    Ok(rules)
}

fn no_switch(deployment: &Deployment) -> DeployError {
    let why = localized!(
        "её коммутатор не работает; запустите узел или выполните развёртывание заново",
        "its switch is not running; start a node, or deploy again"
    );
    DeployError::Network { deployment: deployment.name.clone(), why }
}

struct Addresses<'a>(&'a Deployment);

impl Addresses<'_> {
    fn of(&self, rule: &NetworkRule) -> Option<(Ipv4Addr, Ipv4Addr)> {
        let of = |name: &str| self.0.plan.nodes.iter().find(|node| node.name == name).map(|node| node.address);
        Some((of(&rule.from)?, of(&rule.to)?))
    }
}

/// Creates a script that replaces the whole table atomically. The comments are used to read the rules back.
fn script(rules: &[NetworkRule], addresses: &Addresses<'_>) -> String {
    let mut text = format!("table {TABLE}\ndelete table {TABLE}\ntable {TABLE} {{\n  chain forward {{\n");
    text += "    type filter hook forward priority 0; policy accept;\n";
    for rule in rules {
        let Some((from, to)) = addresses.of(rule) else { continue };
        text += &format!("    ip saddr {from} ip daddr {to} drop comment \"{}\"\n", comment(rule));
    }
    text + "  }\n}\n"
}

fn comment(rule: &NetworkRule) -> String {
    let NetworkRule { from, to, fault } = rule;
    match fault {
        LinkFault::Cut => format!("{from}>{to}"),
        LinkFault::Slow { ms, loss } => format!("{from}>{to} {ms} {loss}"),
    }
}

fn in_force(listed: &str) -> Vec<NetworkRule> {
    let comments = listed.lines().filter_map(|line| line.split("comment \"").nth(1)?.split('"').next());
    let rule = |comment: &str| {
        let mut words = comment.split(' ');
        let (from, to) = words.next()?.split_once('>')?;
        let fault = match (words.next(), words.next()) {
            (Some(ms), Some(loss)) => LinkFault::Slow { ms: ms.parse().ok()?, loss: loss.parse().ok()? },
            _ => LinkFault::Cut,
        };
        Some(NetworkRule { from: from.to_owned(), to: to.to_owned(), fault })
    };
    comments.filter_map(rule).collect()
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
        let dir = switch_dir(&placement.nodes_dir());
        Ok(supervisor::held(&dir)?.map(|pid| Switch { placement, dir, pid }))
    }

    /// The processes that forward delayed packets.
    fn carriers(&self) -> Vec<i32> {
        pids_in(&self.dir).into_iter().filter(|pid| *pid != self.pid).collect()
    }

    /// A command that uses labrun-agent to run a program in the switch's network with administrator rights.
    fn within(&self) -> Command {
        let mut command = Command::new(&self.placement.programs.agent);
        command.args(["enter", &self.pid.to_string(), "--admin", "--"]);
        command.current_dir(&self.dir).env("PATH", search_path());
        command
    }

    async fn nft(&self, args: &[&str], input: &str) -> Result<String, DeployError> {
        let failed = |why: String| {
            DeployError::process(localized!("задать правила в {}", "set the rules in {}", self.dir.display()), why)
        };
        let mut command = self.within();
        // Use another working directory, because processes in the switch's folder count as forwarding processes.
        command.arg("nft").args(args).current_dir("/");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        let mut child = command.spawn().map_err(|error| failed(error.to_string()))?;
        if let Some(mut stdin) = child.stdin.take() {
            stdin.write_all(input.as_bytes()).await.map_err(|error| failed(error.to_string()))?;
        }
        let output = tokio::time::timeout(LIMIT, child.wait_with_output()).await;
        let output = output.map_err(|_| failed(localized!("nft не завершился вовремя", "nft did not end in time")))?;
        let output = output.map_err(|error| failed(error.to_string()))?;
        if output.status.success() {
            return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
        }
        Err(failed(String::from_utf8_lossy(&output.stderr).trim().to_owned()))
    }

    /// Starts a process that forwards delayed packets and continues after labrun has ended.
    fn carry(&self, delay: &Delay) -> Result<(), DeployError> {
        let failed = |error: &dyn std::fmt::Display| {
            DeployError::process(localized!("замедлить связь", "slow down a connection"), error)
        };
        let what = serde_json::to_string(delay).map_err(|error| failed(&error))?;
        let log = node::supervisor_log(&self.dir, None)?;
        let mut command = self.within();
        command.arg(&self.placement.programs.agent).args(["delay", &what]);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        command.spawn().map(drop).map_err(|error| failed(&error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_are_read_back_unchanged() {
        let mut deployment = crate::testing::deployment();
        let plan = |name: &str, last: u8| labrun_topology::NodePlan {
            name: name.into(),
            address: Ipv4Addr::new(10, 64, 0, last),
            service: labrun_topology::Service::Zookeeper { client_port: 2181 },
            entry_points: Vec::new(),
            publish: Vec::new(),
            needs: Vec::new(),
            files: Vec::new(),
            process: None,
            ready: None,
            stop_signal: None,
            container: None,
            cluster: None,
            disk_mib: None,
            starts_empty: false,
            compose_service: None,
        };
        deployment.plan.nodes = vec![plan("a", 10), plan("b", 11)];
        let rule = |from: &str, to: &str, fault| NetworkRule { from: from.into(), to: to.into(), fault };
        let rules = [rule("a", "b", LinkFault::Cut), rule("b", "a", LinkFault::Slow { ms: 200, loss: 5 })];
        let text = script(&rules, &Addresses(&deployment));
        assert!(text.contains("ip saddr 10.64.0.10 ip daddr 10.64.0.11 drop"), "{text}");
        assert_eq!(in_force(&text), rules);
        assert_eq!(in_force(&script(&[], &Addresses(&deployment))), []);
    }
}
