//! HAProxy in front of a cluster, with the settings of the reference lab.

use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::Command;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;

use crate::harness::process::Running;
use crate::harness::wait::ensure;
use crate::harness::{Cluster, Stage};

/// The port for clients.
pub const PORT: u16 = 5000;

pub struct Proxy {
    pub name: &'static str,
    pub address: Ipv4Addr,
    /// The group of its processes, by which the network knows its connections.
    pub group: Option<u32>,
    socket: PathBuf,
    _running: Running,
}

impl Proxy {
    /// Starts HAProxy; if `is_informed`, below `labrun-agent route`.
    pub fn start(stage: &Stage, cluster: &Cluster, is_informed: bool, group: Option<u32>) -> Proxy {
        let name = if is_informed { "route" } else { "haproxy" };
        let (dir, address) = (stage.folder(name), stage.next_address());
        let (file, socket) = (dir.join("haproxy.cfg"), dir.join("admin.sock"));
        // By default, HAProxy tries a server that refused a connection again after one second.
        let retries = if is_informed { 0 } else { 2 };
        let mut text = format!(
            "global\n    maxconn 100\n    stats socket {} level admin\ndefaults\n    mode tcp\n    retries {retries}\n    \
             timeout client 30m\n    timeout connect 4s\n    timeout server 30m\n    timeout check 5s\n\
             listen postgres\n    bind {address}:{PORT}\n    option httpchk\n    http-check expect status 200\n    \
             default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions\n",
            socket.display()
        );
        for node in &cluster.nodes {
            text += &format!("    server {} {}:5432 maxconn 100 check port 8008\n", node.name, node.address);
        }
        std::fs::write(&file, text).unwrap();
        let mut paths = ["/usr/sbin/haproxy", "/usr/local/sbin/haproxy"].into_iter();
        let program = paths.find(|path| std::fs::exists(path).unwrap()).unwrap_or("haproxy");
        let mut command = Command::new(program);
        if is_informed {
            // A copy of its own, because sharing the agents' pages would lower their memory.
            let route = dir.join("labrun-agent");
            crate::round::install(&stage.labrun, &route);
            command = Command::new(route);
            command.arg("route").arg(cluster[0].yaml()).arg("--haproxy").arg(&file).arg("--").arg(program);
        }
        command.arg("-db").arg("-f").arg(file);
        let running = Running::start_in_group(command, &dir, &dir.join("haproxy.log"), group);
        Proxy { name, address, group, socket, _running: running }
    }

    /// Whether `leader` is up and the other nodes down, with no change of any under way.
    pub async fn uses_only(&self, leader: &str) -> Result<(), String> {
        let mut text = String::new();
        let ask = async {
            let mut stream = UnixStream::connect(&self.socket).await?;
            // Type 4 selects the servers.
            stream.write_all(b"show stat -1 4 -1\n").await?;
            stream.read_to_string(&mut text).await
        };
        ask.await.map_err(|error| format!("HAProxy: {error}"))?;
        let rows = text.lines().skip(1).map(|line| line.split(',').collect::<Vec<_>>());
        let states: Vec<_> = rows.filter_map(|row| Some((*row.get(1)?, *row.get(17)?))).collect();
        let is_right = |(name, state): &(&str, &str)| *state == if *name == leader { "UP" } else { "DOWN" };
        ensure(!states.is_empty() && states.iter().all(is_right), || format!("HAProxy shows {states:?}"))
    }
}
