//! The faults: how each is injected, when it has had its effect, and how it is undone.

use std::process::Command;
use std::time::Instant;

use nix::sys::signal::Signal;
use serde_json::json;
use tokio::time::{sleep_until, timeout};

use crate::harness::obstacles::{self, Obstacle, SLOT};
use crate::harness::rest::Ask;
use crate::harness::writer::Writer;
use crate::harness::{Cast, Stage, process, until, wait};
use crate::lab::Lab;
use crate::results::plan::{FROZEN, Fault, GIVE_UP, Mode, SLOW_ARCHIVE, STORE_DOWN, TAKEOVER_AFTER, TTL, Table};

impl Fault {
    /// Whether the old leader stops, so that its rejoin can be measured.
    pub fn takes_the_node(self) -> bool {
        matches!(self, Fault::Stop | Fault::Kill | Fault::KillEarly)
    }

    /// Changes the settings for this fault, and waits until they are in effect.
    pub async fn prepare(self, stage: &Stage, lab: &Lab) {
        match self.table() {
            Table::Modes => enter_mode(lab, self.mode(), stage.cast == Cast::Labrun).await,
            Table::Faults | Table::Obstacles => self.change_settings(lab, true).await,
        }
    }

    /// What holds up the switchover.
    pub async fn obstacle(self, lab: &Lab, leader: usize) -> Option<Obstacle> {
        let cluster = &lab.cluster;
        Some(match self {
            Fault::Consumer => {
                let consumer = Obstacle::consumer(cluster, leader).await;
                let sender = format!("select active_pid from pg_replication_slots where slot_name = '{SLOT}'");
                lower_priority(&cluster[leader].value(&sender).await.expect("the consumer streams"));
                consumer
            }
            Fault::BlockedReplay => Obstacle::lock(cluster, leader, 1 - leader).await,
            Fault::SlowArchive => Obstacle::slow(cluster, &["archive_command", "restore_command"], SLOW_ARCHIVE),
            _ => return None,
        })
    }

    /// Makes the cluster ready to be prepared for the next fault.
    pub async fn clean_up(self, lab: &Lab) {
        // With three nodes, the next fault has its own mode. Patroni would need several loops to restore this one first.
        if self.table() != Table::Modes {
            self.change_settings(lab, false).await;
            lab.whole(Mode::Synchronous).await;
        }
    }

    /// Changes the settings of two nodes for this fault, or back.
    async fn change_settings(self, lab: &Lab, on: bool) {
        if self == Fault::FrozenAgentAsync {
            lab.cluster.edit_config(json!({"synchronous_mode": !on})).await;
            lab.leader_confirms(&format!("select (current_setting('synchronous_standby_names') = '') = {on}")).await;
        }
        if self == Fault::Consumer {
            lab.cluster.edit_config(obstacles::permanent_slot(on)).await;
            let slots = format!("select count(*) from pg_replication_slots where slot_name = '{SLOT}'");
            for node in 0..lab.cluster.nodes.len() {
                lab.cluster.shows(node, &slots, if on { "1" } else { "0" }).await;
            }
            // The standby was restarted for its copy.
            lab.whole(Mode::Synchronous).await;
        }
        if self.is_for_labrun() {
            lab.cluster.edit_config(json!({"takeover_after": on.then_some(TAKEOVER_AFTER)})).await;
            let leader = lab.leader().await;
            until("the standby is ready to take over", async || {
                let status = lab.cluster[leader].status().await?;
                wait::ensure(status["successor"].is_string() == on, || format!("{status}"))
            })
            .await;
        }
    }

    /// Injects the fault and waits for its effect. Returns whether that came within [`Self::give_up`].
    pub async fn happen(self, stage: &Stage, lab: &Lab, leader: usize, writer: &Writer) -> bool {
        let node = &lab.cluster[leader];
        let (start, sessions) = (tokio::time::Instant::now(), writer.sessions_on(leader));
        match self {
            Fault::Stop => node.signal(Signal::SIGTERM),
            Fault::Crash => node.signal_postmaster(Signal::SIGKILL),
            Fault::Kill | Fault::KillEarly | Fault::KillSync | Fault::KillQuorum | Fault::KillAsync => node.kill(),
            Fault::Switchover | Fault::Consumer | Fault::BlockedReplay | Fault::SlowArchive => switchover(lab, leader),
            Fault::HungPostgres | Fault::HungPostgresEarly => node.signal_postgres(Signal::SIGSTOP),
            Fault::FrozenAgent => node.signal(Signal::SIGSTOP),
            Fault::CutOff | Fault::CutOffAsync => lab.cut_off(stage, Some(leader)),
            Fault::FrozenAgentAsync => {
                node.signal(Signal::SIGSTOP);
                sleep_until(start + FROZEN).await;
                return true;
            }
            Fault::StoreDown => {
                stage.store.freeze();
                sleep_until(start + STORE_DOWN).await;
                stage.store.thaw();
                // The leader may still step down until the lease that it had before has expired.
                sleep_until(start + TTL).await;
                return true;
            }
        }
        // After a crash, either node may go on. A new session shows that the old one has ended.
        let restarted = || self == Fault::Crash && writer.sessions_on(leader) > sessions;
        let replaced = || lab.others(leader).any(|other| writer.count_on(other) > 0);
        let effect = async || wait::ensure(replaced() || restarted(), String::new);
        wait::attempt(self.give_up(), effect).await.is_ok()
    }

    /// When the lease of a killed leader ends.
    pub async fn lease_ends(self, lab: &Lab) -> Option<Instant> {
        match self {
            Fault::Kill => timeout(GIVE_UP, lab.cluster.dcs.vanishes("leader")).await.ok()?.ok(),
            _ => None,
        }
    }

    /// Undoes what continues after the outage.
    pub async fn undo(self, stage: &Stage, lab: &Lab, leader: usize) {
        let node = &lab.cluster[leader];
        match self {
            Fault::Stop => {
                node.ended().await;
                node.start();
            }
            Fault::Kill | Fault::KillEarly | Fault::KillSync | Fault::KillQuorum | Fault::KillAsync => node.start(),
            Fault::HungPostgres | Fault::HungPostgresEarly => node.signal_postgres(Signal::SIGCONT),
            Fault::FrozenAgent | Fault::FrozenAgentAsync => node.signal(Signal::SIGCONT),
            Fault::CutOff | Fault::CutOffAsync => lab.cut_off(stage, None),
            Fault::Crash | Fault::Switchover | Fault::StoreDown => {}
            Fault::Consumer | Fault::BlockedReplay | Fault::SlowArchive => {}
        }
    }
}

/// A WAL sender spins while it waits for its consumer, which would slow the other clusters down.
fn lower_priority(pid: &str) {
    let mut command = Command::new("renice");
    command.args(["-n", "19", "-p", pid]);
    process::run_as_self(command, "");
    // Linux may divide the processor time between sessions first, and each process of PostgreSQL has its own.
    let _ = std::fs::write(format!("/proc/{pid}/autogroup"), "19");
}

/// Changes the replication mode of three nodes.
async fn enter_mode(lab: &Lab, mode: Mode, takes_over_early: bool) {
    let synchronous_mode = match mode {
        Mode::Synchronous => json!(true),
        Mode::Quorum => json!("quorum"),
        Mode::Asynchronous => json!(false),
    };
    let settings = json!({
        "synchronous_mode": synchronous_mode,
        "takeover_after": takes_over_early.then_some(TAKEOVER_AFTER),
        "takeover_asynchronous": (takes_over_early && mode == Mode::Asynchronous).then_some(true),
    });
    lab.cluster.edit_config(settings).await;
    lab.whole(mode).await;
    if takes_over_early {
        until("both standbys are ready to take over", async || {
            let status = lab.cluster[lab.cluster.leader().await?].status().await?;
            let group = status["takeover_group"].as_array().map_or(0, Vec::len);
            wait::ensure(group == 2 && status["successor"].is_string(), || format!("{status}"))
        })
        .await;
    }
}

/// Through the REST API, like patronictl.
fn switchover(lab: &Lab, leader: usize) {
    let body = json!({"leader": lab.cluster[leader].name}).to_string();
    let server = lab.cluster[leader].rest_address();
    // The request is only answered at the end; the clients' record determines the result.
    tokio::spawn(async move { Ask::new("POST", "/switchover").body(&body).patient().send(server).await });
}
