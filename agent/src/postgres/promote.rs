//! Promotes a standby to a primary. PostgreSQL first replays all WAL that it has or can restore, and the cluster has no
//! writes meanwhile.

use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use tokio::task::JoinSet;

use crate::config::{Config, Settings};
use crate::decide::{Choice, StopMode};

use super::archive_patience::SLOW_ARCHIVE;
use super::archive_plan::{self, Archive};
use super::hung_call::HangWatch;
use super::operator::{self, Operator};
use super::replay_progress::ReplayProgress;
use super::server_log::LogPosition;
use super::wal_files::overwritten;
use super::{Error, archive_wait, control, free_timeline, kept, marks, postmaster, program, replay, restore, stop};

const LOOK: Duration = Duration::from_millis(10);
/// The same once the promotion is slow. Each check then reads all of /proc.
const LOOK_CLOSELY: Duration = Duration::from_millis(50);
/// PostgreSQL logs every login and every statement that fails.
const AFTER_AN_ERROR: Duration = Duration::from_millis(250);

const STATE: &str = "SELECT pg_is_in_recovery()::text, pid, wait_event, pg_last_wal_replay_lsn(), \
    current_setting('restore_command') \
    FROM (SELECT) AS server LEFT JOIN pg_stat_get_activity(NULL) ON backend_type = 'startup'";

/// Requests the promotion like `pg_ctl promote`, and waits until the server accepts writes.
pub async fn promote(
    config: &Config,
    settings: &Settings,
    pid: i32,
    archive: Archive,
    operator: &Operator,
) -> Result<(), Error> {
    replay::stop_hurrying();
    if archive != Archive::Tried {
        check_replayed_wal(config).await.inspect_err(|_| operator.show_waiting(false))?;
    }
    let (mut archive, mut accepted_codes) =
        archive_plan::wait_before_promotion(config, settings, pid, archive, operator).await?;
    if let Some(line) = &settings.hooks.pre_promote {
        tracing::info!("the promotion waits for the script pre_promote");
        let ended = program::call(line, &[], &[]).await;
        let status = ended.as_ref().map_or_else(ToString::to_string, |()| "0".into());
        tracing::info!("pre_promote script `{line}` exited with {status}");
        ended?;
        // The former leader may have archived more before the script has fenced it.
        (archive, accepted_codes) =
            archive_plan::wait_before_promotion(config, settings, pid, archive, operator).await?;
    }
    if let Err(error) = marks::disown_left_timelines(&config.data_dir) {
        tracing::warn!("PostgreSQL may archive a WAL file of a former leader: {error}");
    }
    let is_known = matches!(archive, Archive::ForTimeline(next) if free_timeline::use_answer(config, next));
    let archive = if is_known { Archive::Unneeded } else { archive };
    match &accepted_codes {
        Some(codes) => {
            restore::show_errors(&config.data_dir, codes).map_err(Error::file("write to", &config.data_dir))?
        }
        None => restore::hide_errors(&config.data_dir),
    }
    let log = LogPosition::now(&config.data_dir);
    let trigger = config.data_dir.join("promote");
    std::fs::write(&trigger, "").map_err(Error::file("write", &trigger))?;
    postmaster::signal(pid, Signal::SIGUSR1);
    let begun = Instant::now();
    let mut wait = Wait {
        config,
        settings,
        archive,
        hang_watch: HangWatch::new(&config.data_dir, settings),
        question: JoinSet::new(),
        logged: Vec::new(),
    };
    let mut progress = ReplayProgress::new();
    loop {
        if !postmaster::is_alive(pid) {
            if let Some(bytes) = control::read(config).await.ok().and_then(|read| read.segment_size) {
                restore::require_size(bytes);
            }
            return Err(log.ended_during("the promotion"));
        }
        let state = async { kept::connection(config, settings).await?.rows(STATE).await }.await;
        let Ok([row]) = state.as_deref() else {
            wait.log("PostgreSQL to answer");
            tokio::time::sleep(AFTER_AN_ERROR).await;
            continue;
        };
        let text = |column: usize| row.get(column).unwrap_or_default();
        if text(0) == "false" {
            wait.check_archive_afterwards(text(4));
            return Ok(());
        }
        let is_slow = begun.elapsed() >= replay::GRACE;
        let waits_for_archive = is_slow && Wait::has_call_running(text(1), text(2), text(4)).await;
        operator.show_waiting(waits_for_archive);
        match operator.choice().filter(|_| waits_for_archive) {
            Some(Choice::ThisNode) => wait.abandon_archive(),
            Some(Choice::Another(candidate)) => {
                // Only a stop takes the request for a promotion back.
                stop::stop(config, settings, pid, StopMode::Immediate, None).await;
                return Err(operator::yields_to(&candidate));
            }
            None => {}
        }
        match (text(1).parse(), text(2)) {
            // The process notices the promotion, but still sleeps until wal_retrieve_retry_interval (5 s) has passed since
            // it last requested WAL. This happens when the former primary has just stopped.
            (Ok(startup), "RecoveryRetrieveRetryInterval" | "RecoveryWalStream") => {
                postmaster::signal(startup, Signal::SIGHUP);
            }
            (Ok(startup), _) if waits_for_archive => wait.shorten_call(startup, text(4)).await,
            (Ok(_), event) if is_slow => wait.shorten(event).await,
            _ => {}
        }
        // Nothing shows how far that command is.
        if text(2) != "RecoveryEndCommand" {
            progress.stop_if_stalled(config, settings, pid, text(3)).await?;
        }
        tokio::time::sleep(if is_slow { LOOK_CLOSELY } else { LOOK }).await;
    }
}

/// A standby reconnects by itself to a former primary that was restored and started, and takes that WAL in place of its own.
/// Its promotion would crash, and the recovery after that would replay the other WAL. Until then it still shows the commits.
async fn check_replayed_wal(config: &Config) -> Result<(), Error> {
    let Some(connection) = kept::existing(config) else { return Ok(()) };
    let query = "SELECT pg_last_wal_replay_lsn() WHERE current_setting('wal_block_size') = '8192'";
    let answer = connection.text(query).await.ok().flatten();
    let Some(replayed) = answer.and_then(|text| text.parse().ok()) else { return Ok(()) };

    if overwritten::lacks_replayed_record(&config.data_dir, replayed).await {
        return Err(Error::Other(format!(
            "this standby has replayed WAL up to {replayed}, but its file now has other records, as from a primary with old \
             data. A promotion or a restart would lose commits that it still shows. Save them with pg_dump, and then choose \
             a node with `labrun-agent ctl failover`"
        )));
    }
    Ok(())
}

/// The wait for the end of the promotion.
struct Wait<'a> {
    config: &'a Config,
    settings: &'a Settings,
    archive: Archive,
    hang_watch: HangWatch,
    /// Asks the archive which timelines it has.
    question: JoinSet<()>,
    logged: Vec<&'static str>,
}

impl Wait<'_> {
    fn log(&mut self, awaited: &'static str) {
        if !self.logged.contains(&awaited) {
            tracing::info!("the promotion waits for {awaited}");
            self.logged.push(awaited);
        }
    }

    /// `startup` and `event` are the pid and the wait event of the startup process, and `line` is the `restore_command`.
    async fn has_call_running(startup: &str, event: &str, line: &str) -> bool {
        match (startup.parse(), event) {
            (Ok(_), "RestoreCommand") => true,
            // Before PostgreSQL 15, commands have no wait event.
            (Ok(startup), "") => !line.is_empty() && restore::is_running(startup).await,
            _ => false,
        }
    }

    /// Names what else the startup process waits for, and ends it if that is safe.
    async fn shorten(&mut self, event: &str) {
        match event {
            "RecoveryEndCommand" => self.log("`recovery_end_command`"),
            "CheckpointStart" | "CheckpointDone" => self.log("a checkpoint"),
            _ => {
                self.log("the replay of WAL");
                let _ = replay::end_blocking_sessions(self.config, self.settings, "the promotion").await;
            }
        }
    }

    /// The same for a call of the `restore_command` in `line`.
    async fn shorten_call(&mut self, startup: i32, line: &str) {
        match self.archive {
            Archive::Needed(_) => self.log(SLOW_ARCHIVE),
            _ if !restore::is_interruptible(line) => self.log("`restore_command`, which the agent cannot interrupt"),
            Archive::Wanted | Archive::Tried => {
                self.log(SLOW_ARCHIVE);
                self.hang_watch.end_hung_call(startup, "the promotion").await;
            }
            Archive::ForTimeline(next) => {
                self.log("`restore_command`, to learn whether the archive already has the next timeline");
                if self.question.try_join_next().is_some() {
                    self.archive = Archive::Unneeded;
                } else if self.question.is_empty() {
                    let (config, line) = (self.config.clone(), line.to_owned());
                    self.question.spawn(async move { free_timeline::ask_now(&config, &line, next).await });
                }
            }
            Archive::Unneeded => match restore::interrupt(startup).await {
                true => self.log("`restore_command`: interrupting it, because this node has all acknowledged commits"),
                false => self.log("`restore_command`"),
            },
            Archive::Abandoned => {
                restore::interrupt(startup).await;
            }
        }
    }

    fn abandon_archive(&mut self) {
        if !matches!(self.archive, Archive::Abandoned | Archive::Unneeded) {
            self.archive = archive_plan::abandon(self.config);
        }
    }

    /// PostgreSQL takes most failures for a missing file, so a promotion that has ended does not show that the archive works.
    fn check_archive_afterwards(&self, line: &str) {
        if line.is_empty() {
            return;
        }
        match self.archive {
            Archive::ForTimeline(next) => {
                crate::task::spawn(free_timeline::ask_afterwards(self.config.clone(), line.to_owned(), next));
            }
            Archive::Wanted | Archive::Tried if !self.hang_watch.has_hung() => {
                crate::task::spawn(archive_wait::warn_afterwards(self.config.clone(), line.to_owned()));
            }
            Archive::Needed(_) | Archive::Wanted | Archive::Tried | Archive::Unneeded | Archive::Abandoned => {}
        }
    }
}
