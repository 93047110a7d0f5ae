//! pgbench as the client of a PgBouncer.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use nix::sys::signal::Signal;

use super::bouncer::{Bouncer, PORT, signal};
use super::switch_over;
use crate::harness::process::{self, Running};
use crate::harness::wait::ensure;
use crate::harness::{Cluster, Node, machine, sql, until};

const HISTORY: &str = "select count(*) from pgbench_history";

/// Whether to run the full load and to check the times, which needs an idle machine.
fn is_measuring() -> bool {
    std::env::var_os("LABRUN_POOLER_MEASURE").is_some_and(|value| value == "1")
}

fn pgbench(options: &str) -> Command {
    let mut command = Command::new(machine::postgres_bin().join("pgbench"));
    command.args(options.split(' ')).args(["-U", sql::SUPERUSER]).env("PGPASSWORD", sql::SUPERUSER_PASSWORD);
    command
}

pub struct Load {
    /// Each pgbench, and its folder.
    runs: Vec<(Running, PathBuf)>,
}

impl Load {
    /// Creates the tables and starts clients on each of these databases.
    pub async fn start(leader: &Node, targets: &[(&Bouncer, &str)]) -> Load {
        let scale = if is_measuring() { 10 } else { 1 };
        let initialise = pgbench(&format!("-i -q -s {scale} -h {} postgres", leader.address));
        let output = process::run(initialise, Duration::from_secs(120)).await;
        assert_eq!(output.code, Some(0), "{output:?}");
        // With -C, clients also log in while the leader changes.
        let kinds: &[&str] = if is_measuring() { &["-c 50"] } else { &["-c 8 -R 60", "-c 2 -R 20 -C"] };
        let mut runs = Vec::new();
        for (bouncer, database) in targets {
            for kind in kinds {
                let prefix = bouncer.dir.join(format!("pgbench{}", runs.len()));
                let mut command = pgbench(&format!("{kind} -n -T 3600 -h {} -p {PORT} -l", bouncer.address));
                command.arg("--log-prefix").arg(&prefix).arg(database);
                runs.push((Running::start(command, &bouncer.dir, &prefix.with_extension("log")), prefix));
            }
        }
        let mut load = Load { runs };
        load.progresses(leader).await;
        load
    }

    /// Waits until more transactions have been committed on this node.
    pub async fn progresses(&mut self, leader: &Node) {
        let count = async || leader.value(HISTORY).await.map(|count| count.parse::<u64>().unwrap());
        let before = until("the leader answers", count).await;
        // Under the full load, all waiting clients must be served, or one transaction would wait for two switchovers.
        let more = if is_measuring() { 500 } else { 20 };
        until("pgbench commits", async || {
            for (run, prefix) in &mut self.runs {
                let output = std::fs::read_to_string(prefix.with_extension("log")).unwrap();
                assert!(run.ended().is_none() && !output.contains("error"), "{output}");
            }
            ensure(count().await? >= before + more, || "it does not".to_owned())
        })
        .await;
    }

    /// Ends pgbench and checks that no transaction has failed or is lost. Returns the time of the slowest.
    pub async fn finish(mut self, leader: &Node) -> Duration {
        self.progresses(leader).await;
        let mut times = Vec::new();
        for (run, prefix) in &mut self.runs {
            // This is how pgbench learns that its time is over.
            signal(run, Signal::SIGALRM);
            let status = until("pgbench ends", async || run.ended().ok_or("it runs".to_owned())).await;
            assert!(status.success(), "{}", std::fs::read_to_string(prefix.with_extension("log")).unwrap());
            let log = std::fs::read_to_string(prefix.with_extension(run.pid().to_string())).unwrap();
            // A failed transaction has a word in the place of its time.
            times.extend(
                log.lines().map(|line| Duration::from_micros(line.split(' ').nth(2).unwrap().parse().unwrap())),
            );
        }
        assert_eq!(leader.value(HISTORY).await.unwrap(), times.len().to_string());
        let slowest = times.iter().max().copied().unwrap();
        eprintln!("{} transactions, none failed, the slowest took {} ms", times.len(), slowest.as_millis());
        slowest
    }
}

/// Switches over several times while pgbench uses these databases. Returns the last leader.
pub async fn switchovers(cluster: &Cluster, targets: &[(&Bouncer, &str)]) -> usize {
    let mut leader = cluster.ready().await;
    let mut load = Load::start(&cluster[leader], targets).await;
    for _ in 0..if is_measuring() { 20 } else { 3 } {
        leader = switch_over(cluster, leader).await;
        load.progresses(&cluster[leader]).await;
    }
    let slowest = load.finish(&cluster[leader]).await;
    if is_measuring() {
        let log = targets[0].0.log();
        let holds = log.lines().filter(|line| line.contains("released")).filter_map(|line| line.rsplit(' ').next());
        eprintln!("clients were held for {}", holds.collect::<Vec<_>>().join(", "));
        assert!(slowest <= Duration::from_secs(1), "a transaction took {slowest:?}");
    }
    leader
}

/// The dynamic configuration under load: a standby is always somewhat behind, and a slow machine has time.
pub fn settings() -> serde_json::Value {
    serde_json::json!({"maximum_lag_on_failover": 1 << 30, "pooler_pause_timeout": 20})
}
