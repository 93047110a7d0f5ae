//! The nodes' own network: the switch. Its faults are in `super::links`.
//!
//! The nodes can still be reached from this machine: their supervisors listen on its loopback addresses and forward the
//! connections from inside the node's network. So labrun can observe a node that is cut off from all others,
//! and the supervisors can refuse other users.
//!
//! A node's disk with a limited size is kept by the switch, too. Its data disappears when the switch ends.
//!
//! `nodes/.switch/` contains the switch's pidfile and log, and the nodes' `hosts`. The network of a node that was added
//! to a running switch is kept by an extension: a process of the same kind, in `nodes/.switch-N/`.

use std::fs::DirBuilder;
use std::net::Ipv4Addr;
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use labrun_supervise::name::hosts_line;
use labrun_supervise::network::{Disk, HOSTS, is_kept};
use labrun_topology::{ConfigFile, NodePlan, Service};
use tokio::process::Command;
use tokio::sync::Mutex;

use super::programs::{Search, search_path};
use super::{node, supervisor};
use crate::{DeployError, Deployment, LocalPlacement};
use labrun_lab::{Text, text};
use labrun_operation::file_error::FileAct;
use labrun_operation::wait::{Answer, Unmet, until};

/// The switch's folder next to the nodes' folders. No node can have this name.
const SWITCH: &str = ".switch";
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

fn extension_dir(nodes_dir: &Path, address: Ipv4Addr) -> PathBuf {
    nodes_dir.join(format!("{SWITCH}-{}", address.octets()[3]))
}

/// The folder of the process that keeps the network of this address.
pub fn keeper_dir(nodes_dir: &Path, address: Ipv4Addr) -> PathBuf {
    let extension = extension_dir(nodes_dir, address);
    if extension.is_dir() { extension } else { switch_dir(nodes_dir) }
}

/// Makes a place for a node in a running switch, and gives all nodes the current names.
pub fn admit(deployment: &Deployment, nodes_dir: &Path, address: Ipv4Addr) -> Result<(), DeployError> {
    if address.is_loopback() {
        return Ok(());
    }
    let dir = switch_dir(nodes_dir);
    let Some(switch) = supervisor::held(&dir)? else { return Ok(()) };
    write_hosts(deployment, &dir)?;
    let extension = extension_dir(nodes_dir, address);
    let link = extension.join(HOSTS);
    if is_kept(switch, address) || link.is_symlink() {
        return Ok(());
    }
    let made = DirBuilder::new().recursive(true).mode(0o755).create(&extension);
    made.and_then(|()| std::os::unix::fs::symlink(dir.join(HOSTS), &link))
        .map_err(DeployError::io(FileAct::Create, link))
}

/// Why nodes cannot have their own network on this machine, if they cannot.
pub fn missing() -> Option<Text> {
    if is_withheld() {
        return Some(text!(
            "контейнер получает права на неё, только если в лабораторной есть сетевые сбои, ограниченные диски или \
             `network: separate` в разделе `topology`",
            "a container gets the rights for it only if the lab has network faults, limited disks, or `network: separate` \
             under `topology`"
        ));
    }
    let search = Search::from_env();
    if search.in_path("ip").is_none() {
        return Some(text!(
            "не установлена программа `ip` (apt-get install iproute2)",
            "`ip` is not installed (apt-get install iproute2)"
        ));
    }
    let agent = match search.agent() {
        Ok(agent) => agent,
        Err(missing) => return Some(Text::of(DeployError::from(missing))),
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
        Ok(_) if is_restricted() => Some(text!(
            "AppArmor запрещает пользовательские пространства имён, как в Ubuntu 24.04; запустите ту же команду через sudo",
            "AppArmor restricts user namespaces, as on Ubuntu 24.04; run the same command with sudo"
        )),
        Ok(output) => Some(Text::Same(String::from_utf8_lossy(&output.stderr).trim().to_owned())),
        Err(error) => Some(Text::of(&error)),
    }
}

/// Whether the launcher has started this container without the right to create networks, because its lab needs none.
pub fn is_withheld() -> bool {
    const SYS_ADMIN: u64 = 1 << 21;
    let status = || std::fs::read_to_string("/proc/self/status").ok();
    let allowed =
        || u64::from_str_radix(status()?.lines().find_map(|line| line.strip_prefix("CapBnd:"))?.trim(), 16).ok();
    labrun_operation::launched::get().is_some() && allowed().is_some_and(|allowed| allowed & SYS_ADMIN == 0)
}

fn is_restricted() -> bool {
    let setting = std::fs::read_to_string("/proc/sys/kernel/apparmor_restrict_unprivileged_userns");
    !nix::unistd::Uid::effective().is_root() && setting.is_ok_and(|value| value.trim() == "1")
}

/// Held while a switch starts. The nodes of a wave start at the same time, and each needs the switch.
static STARTING: Mutex<()> = Mutex::const_new(());

/// Starts the switch, if the deployment needs one and it is not running.
pub async fn ensure(deployment: &Deployment, placement: &LocalPlacement) -> Result<(), DeployError> {
    if !placement.is_private() {
        return Ok(());
    }
    let nodes_dir = placement.nodes_dir();
    let dir = switch_dir(&nodes_dir);
    // Nodes with loopback addresses use the switch's own namespace.
    let addresses = deployment.plan.nodes.iter().map(|node| node.address).filter(|address| !address.is_loopback());
    let (own, added): (Vec<_>, Vec<_>) = addresses.partition(|address| keeper_dir(&nodes_dir, *address) == dir);
    let _starting = STARTING.lock().await;
    let switch = match supervisor::held(&dir)? {
        Some(switch) => switch,
        None => {
            let folders = supervisor::folders_in(&nodes_dir);
            for folder in folders.iter().filter(|folder| crate::paths::name_of(folder).starts_with(SWITCH)) {
                supervisor::kill_all(folder).await?;
            }
            DirBuilder::new()
                .recursive(true)
                .mode(0o755)
                .create(&dir)
                .map_err(DeployError::io(FileAct::Create, &dir))?;
            write_hosts(deployment, &dir)?;
            let mut arguments = Vec::from_iter(own.iter().map(Ipv4Addr::to_string));
            for disk in disks(deployment, placement) {
                arguments.extend(["--disk".to_owned(), serde_json::json!(disk).to_string()]);
            }
            start(deployment, &placement.programs.agent, &dir, &arguments).await?
        }
    };
    for address in added {
        let dir = extension_dir(&nodes_dir, address);
        if supervisor::held(&dir)?.is_none() {
            supervisor::kill_all(&dir).await?;
            // The deployment's own agent can be of a version without extensions.
            let arguments = [address.to_string(), format!("--extend={switch}")];
            start(deployment, &Search::from_env().agent()?, &dir, &arguments).await?;
        }
    }
    Ok(())
}

/// Starts a switch or an extension, and returns its process.
async fn start(deployment: &Deployment, agent: &Path, dir: &Path, arguments: &[String]) -> Result<i32, DeployError> {
    let log = node::supervisor_log(dir, None)?;
    let failed = |why: Text| DeployError::Network { deployment: deployment.name.clone(), why };
    let mut command = Command::new(agent);
    command.arg0(AGENT).arg("switch").arg(dir).args(arguments).current_dir(dir).env("PATH", search_path());
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
    let mut child = command.spawn().map_err(|error| failed(Text::of(&error)))?;
    let stands = until(
        LIMIT,
        |_, _| (),
        || {
            let (ended, held) = (child.try_wait(), supervisor::held(dir));
            async move {
                match (held, ended) {
                    (Err(error), _) => Answer::Never(Text::of(error)),
                    (Ok(Some(pid)), _) => Answer::Done(pid),
                    (_, Ok(Some(status))) => {
                        let log = node::tail(&dir.join(node::SUPERVISOR_LOG), 5);
                        Answer::Never(text!(
                            "коммутатор завершился ({status}): {log}",
                            "the switch ended with {status}: {log}"
                        ))
                    }
                    _ => Answer::NotYet(text!("коммутатор ещё не готов", "the switch is not ready yet")),
                }
            }
        },
    );
    stands.await.map_err(|unmet| match unmet {
        Unmet::Never(why) => failed(why),
        timed_out => failed(Text::of(&timed_out)),
    })
}

/// Writes the nodes' `/etc/hosts`: their names, then those of this machine.
fn write_hosts(deployment: &Deployment, dir: &Path) -> Result<(), DeployError> {
    let path = dir.join(HOSTS);
    let former = std::fs::read_to_string(&path).unwrap_or_default();
    let nodes = deployment.plan.nodes.iter().map(|node| match node.service {
        // A moving name keeps the address that its node has given it.
        Service::Dns { .. } => hosts_line(address_in(&former, &node.name).unwrap_or(node.address), &node.name),
        _ => format!("{} {}\n", node.address, node.name),
    });
    let text: String = nodes.chain(std::fs::read_to_string("/etc/hosts")).collect();
    if text != former {
        node::write_files(&[ConfigFile::plain(HOSTS, text)], dir)?;
    }

    if deployment.plan.moving_name().is_some()
        && let Some(user) = super::user::known(super::place_of(deployment)?.user.as_deref())?
    {
        node::own(&path, &user)?;
    }
    Ok(())
}

fn address_in(hosts: &str, name: &str) -> Option<Ipv4Addr> {
    let line = hosts.lines().find(|line| line.split_whitespace().nth(1) == Some(name))?;
    line.split_whitespace().next()?.parse().ok()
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
