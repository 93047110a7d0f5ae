//! Runs jobs and chores. When a job is cancelled, its task is dropped and its programs are killed.

use std::path::Path;
use std::sync::Arc;

use tokio::sync::mpsc::Sender;

use super::{Event, vanished};
use crate::api::poolers::PlannedStop;
use crate::cluster::Lsn;
use crate::config::{Config, NOBODY, ReplicaMethod, Settings};
use crate::controller;
use crate::decide::is_source_replaced;
use crate::decide::{Chore, DataDir, HOW_TO_FORCE, Handover, Job, StartAs, StopMode, Upstream, View};
use crate::guard::SentOrder;
use crate::postgres::archive_plan::Archive;
use crate::postgres::conf::Wanted;
use crate::postgres::operator::Operator;
use crate::postgres::postmaster::{self, Postmaster};
use crate::postgres::server_log::LogPosition;
use crate::postgres::{
    Error, archive, archive_wait, chores, clone, custom, datadir, initdb, promote, rewind, slots, start, stop,
};
use crate::postgres::{replay, unarchived};

pub(super) struct Context {
    pub(super) config: Arc<Config>,
    pub(super) settings: Settings,
    pub(super) events: Sender<Event>,
    pub(super) views: tokio::sync::watch::Receiver<Arc<View>>,
    /// The PID of the running PostgreSQL.
    pub(super) pid: Option<i32>,
    pub(super) synchronous: bool,
    /// A user has asked for a new copy from the leader, and so not from a backup.
    pub(super) from_leader: bool,
    pub(super) archive: Archive,
    pub(super) handover: Handover,
    /// The guard's last order, which covers this job.
    pub(super) guarded: SentOrder,
}

/// Whether the job stops PostgreSQL and has time to prepare that. A stop that the lease requires has none, and cancels
/// one that has.
pub(super) fn is_planned_stop(job: &Job) -> bool {
    matches!(job, Job::Restart(_) | Job::Stop { mode: StopMode::Fast { checkpoint: true } })
}

pub(super) async fn run(context: &Context, job: &Job, planned: Option<PlannedStop>) -> Result<(), Error> {
    let (config, settings) = (&*context.config, &context.settings);
    // PostgreSQL must not become writable before the guard has confirmed its deadline. Otherwise nothing would stop it
    // if this process were suspended now.
    if matches!(job, Job::Promote | Job::Start(StartAs::Primary) | Job::Restart(StartAs::Primary)) {
        context.guarded.clone().confirmed().await;
    }
    let is_replaced = |from: &Upstream| is_source_replaced(&context.views.borrow(), from);
    match job {
        Job::Bootstrap { created } => bootstrap(context, *created).await,
        Job::Clone { from, created, .. } if context.from_leader => {
            let replica_methods = vec![ReplicaMethod::Basebackup];
            let settings = Settings { replica_methods, standby_cluster: None, ..settings.clone() };
            clone::clone(config, &settings, from.as_ref(), *created, &is_replaced).await
        }
        Job::Clone { from, created, .. } => clone::clone(config, settings, from.as_ref(), *created, &is_replaced).await,
        Job::Start(how) => start(context, how).await,
        Job::Stop { mode } => {
            let limit = settings.primary_stop_timeout.filter(|_| context.synchronous);
            if let Some(pid) = context.pid {
                let call_off = |why| async move {
                    let _ = context
                        .events
                        .send(controller::Event::CalledOff(format!("{why}. {HOW_TO_FORCE}")).into())
                        .await;
                };
                let plan = stop::Plan { limit, handover: &context.handover, call_off };
                stop::stop_when(config, settings, pid, *mode, plan, hold_clients(planned)).await;
            } else {
                clone::clean_up(config, settings).await;
            }
            Ok(())
        }
        Job::Promote => match context.pid {
            Some(pid) => promote::promote(config, settings, pid, context.archive, &operator(context)).await,
            None => Err(Error::Other("PostgreSQL is down".into())),
        },
        Job::CrashRecover => rewind::crash_recover(config, settings).await,
        Job::Rewind { from, .. } => rewind::rewind(config, settings, from, &is_replaced).await,
        Job::SetAside => {
            postmaster::wait_for_orphans(&config.data_dir).await?;
            unarchived::keep(config).await;
            let patroni_removes_it = settings.replace_if_diverged || settings.replace_if_rewind_fails;
            let old_data = if patroni_removes_it { datadir::OldData::Removed } else { datadir::OldData::Kept };
            datadir::set_aside(config, old_data).await
        }
        Job::CopySlots { names, from, follow } => copy_slots(context, names, from, follow).await,
        Job::Restart(how) => restart(context, how, planned).await,
        Job::Discard => discard(context).await,
    }
}

fn operator(context: &Context) -> Operator {
    let events = context.events.clone();
    Operator::new(context.views.clone(), move |is_waiting| {
        events.try_send(controller::Event::WaitsForArchive(is_waiting).into()).is_ok()
    })
}

/// Waits until the poolers hold their clients, if the stop is a planned one.
async fn hold_clients(planned: Option<PlannedStop>) -> Option<PlannedStop> {
    planned.as_ref()?.wait_for_poolers().await;
    planned
}

/// Bootstraps a new cluster. If that fails, the data directory is renamed, so that the next attempt begins from
/// scratch.
async fn bootstrap(context: &Context, created: i64) -> Result<(), Error> {
    let result = new_cluster(context, created).await;
    if result.is_err() {
        let config = &*context.config;
        if let Some(pid) = postmaster::running(&config.data_dir) {
            stop::stop(config, &context.settings, pid, StopMode::Immediate, None).await;
        }
        datadir::keep_failed(config).await?;
    }
    result
}

/// Runs initdb or a custom method, starts PostgreSQL and creates the users. Steps that are already done are skipped.
async fn new_cluster(context: &Context, created: i64) -> Result<(), Error> {
    let (config, settings) = (&*context.config, &context.settings);
    let (data, _) = datadir::inspect(config).await;
    let exists = matches!(data, DataDir::Initialising { .. });
    if exists && settings.standby_cluster.is_some() {
        // A copy of the remote primary only has to be announced. As a primary it would leave that one's timeline.
        return datadir::mark_initialising(config, created, true).await;
    }
    if exists {
        // The data directory is from an earlier attempt. If this one is interrupted, the next agent must recognise the
        // initialize key as its own.
        datadir::mark_initialising(config, created, false).await?;
    }
    match &config.bootstrap.custom {
        None => {
            if !exists {
                initdb::initdb(config, created).await?;
            }
            let pid = match context.pid {
                Some(pid) => pid,
                None => start_new_cluster(context).await?,
            };
            initdb::populate(config, settings).await?;
            if settings.sync_mode.is_strict() {
                // Only a start makes the setting hold for each commit at once; a reload reaches the processes one by one.
                stop::stop(config, settings, pid, StopMode::Fast { checkpoint: false }, None).await;
                start_populated_cluster(context).await?;
            }
        }
        Some(method) => {
            if !exists {
                custom::make(config, method, created).await?;
            }
            let pid = match context.pid {
                Some(pid) => custom::recover(config, settings, async { Ok(pid) }).await?,
                None => {
                    let (first, wanted) = custom::first_start(config, settings, method).await?;
                    custom::recover(config, settings, start_with(context, &first, &wanted)).await?
                }
            };
            initdb::populate(config, settings).await?;
            stop::stop(config, settings, pid, StopMode::Fast { checkpoint: true }, None).await;
            custom::close(config, settings)?;
            start_populated_cluster(context).await?;
        }
    }
    datadir::mark_initialising(config, created, true).await
}

/// The slots are read before PostgreSQL is stopped. It is started again even if writing them fails.
async fn copy_slots(
    context: &Context,
    names: &[String],
    from: &Upstream,
    follow: &Option<Upstream>,
) -> Result<(), Error> {
    let (config, settings) = (&*context.config, &context.settings);
    let states = slots::fetch(config, settings, from, names).await?;
    if let Some(pid) = context.pid {
        stop::stop(config, settings, pid, StopMode::Fast { checkpoint: false }, None).await;
    }
    let result = slots::put(&config.data_dir, &states);
    start(context, &StartAs::Standby(follow.clone())).await?;
    result
}

/// A primary starts with its former synchronous_standby_names. Commits wait until the agent has checked them.
async fn start(context: &Context, how: &StartAs) -> Result<(), Error> {
    let names = match chores::saved_sync_names(&context.config) {
        Some(names) => strict_names(context, names),
        // The file was replaced, as in a new container. The sync key may name standbys, which must miss no commit.
        None if context.settings.sync_mode.is_on() => NOBODY.to_owned(),
        None => chores::sync_names_in_file(&context.config),
    };
    start_waiting_for(context, how, &names).await.map(|_| ())
}

/// There is no standby yet that the commits of `post_bootstrap` could wait for.
async fn start_new_cluster(context: &Context) -> Result<i32, Error> {
    start_waiting_for(context, &StartAs::Primary, &chores::sync_names_in_file(&context.config)).await
}

/// From here on, the commits are those of clients.
async fn start_populated_cluster(context: &Context) -> Result<i32, Error> {
    let names = strict_names(context, chores::sync_names_in_file(&context.config));
    start_waiting_for(context, &StartAs::Primary, &names).await
}

/// In strict mode, no primary may acknowledge a commit alone, not even until the agent has chosen its standbys.
fn strict_names(context: &Context, names: String) -> String {
    if names.is_empty() && context.settings.sync_mode.is_strict() { NOBODY.to_owned() } else { names }
}

async fn start_waiting_for(context: &Context, how: &StartAs, names: &str) -> Result<i32, Error> {
    let config = &*context.config;
    // The rules never ask for that, but a user can request a restart.
    datadir::check_startable(config).await?;
    if matches!(how, StartAs::Standby(_)) && context.settings.standby_cluster.is_some() {
        archive::shutdown_checkpoint(config, context.settings.ttl).await;
    }
    let wanted = start::wanted(config, how, names).await;
    start_with(context, &context.settings, &wanted).await
}

/// Starts PostgreSQL and waits until it is ready. Returns its PID.
async fn start_with(context: &Context, settings: &Settings, wanted: &Wanted) -> Result<i32, Error> {
    let config = &*context.config;
    postmaster::wait_for_orphans(&config.data_dir).await?;
    let log = LogPosition::now(&config.data_dir);
    let postmaster = start::spawn(config, settings, wanted).await?;
    let pid = postmaster.pid;
    watch(postmaster, &config.data_dir, context.events.clone());
    if let Some(Some(_)) = wanted.standby {
        begins_to_follow(config, settings, pid);
    }
    start::ready(config, settings, wanted, pid, &log).await?;
    if let Some(Some(_)) = wanted.standby {
        archive_wait::warn_in_advance(config, settings);
    }
    Ok(pid)
}

fn begins_to_follow(config: &Config, settings: &Settings, pid: i32) {
    replay::hurry_to_stream(config, settings, pid);
    unarchived::rescue(config, pid);
}

async fn restart(context: &Context, how: &StartAs, planned: Option<PlannedStop>) -> Result<(), Error> {
    let (config, settings) = (&*context.config, &context.settings);
    if let Some(pid) = context.pid {
        let limit = settings.primary_stop_timeout.filter(|_| context.synchronous);
        let plan = stop::Plan { limit, handover: &Handover::default(), call_off: |_| async {} };
        stop::stop_when(config, settings, pid, StopMode::Fast { checkpoint: true }, plan, hold_clients(planned)).await;
    } else {
        // While it exists, health checks ignore this job.
        drop(planned);
    }
    start(context, how).await
}

/// Stops PostgreSQL and marks the data directory as worthless. It is emptied when a new copy is made.
async fn discard(context: &Context) -> Result<(), Error> {
    let (config, settings) = (&*context.config, &context.settings);
    if let Some(pid) = context.pid {
        stop::stop(config, settings, pid, StopMode::Immediate, None).await;
    }
    postmaster::wait_for_orphans(&config.data_dir).await?;
    datadir::give_up(config).await
}

/// Reports the postmaster's start and its end.
pub(super) fn watch(postmaster: Postmaster, data_dir: &Path, events: Sender<Event>) {
    let pid = postmaster.pid;
    let vanished = crate::task::spawn(vanished::stop_without_data(data_dir.to_owned(), pid));
    // This must not wait: if the job is cancelled, the controller must still know the postmaster.
    let _ = events.try_send(controller::Event::PostmasterStarted(pid).into());
    crate::task::spawn(async move {
        postmaster.ended().await;
        vanished.abort();
        let _ = events.send(controller::Event::PostmasterEnded(pid).into()).await;
    });
}

/// Runs a chore. Some return a WAL position.
pub(super) async fn chore(config: &Config, settings: &Settings, chore: &Chore, pid: i32) -> Result<Option<Lsn>, Error> {
    match chore {
        Chore::SyncNamesWithoutSql(names) => {
            chores::set_sync_names_without_sql(config, settings, names, pid).await.map(|()| None)
        }
        Chore::SyncNames(names) => chores::set_sync_names(config, settings, names, pid).await,
        Chore::WatchCheckpointer => chores::watch_checkpointer(config, settings, pid).await,
        Chore::Slots { create, drop, advance } => {
            slots::physical(config, settings, create, drop, advance).await.map(|()| None)
        }
        Chore::LogicalSlots { create, advance } => {
            slots::logical(config, settings, create, advance).await.map(|()| None)
        }
        Chore::Checkpoint => chores::checkpoint(config, settings).await.map(|()| None),
        Chore::RetryStreaming { startup } => {
            postmaster::signal(*startup, nix::sys::signal::Signal::SIGHUP);
            // The leader's promotion may have taken longer than this standby was hurried.
            if !replay::is_hurrying() {
                replay::hurry_to_stream(config, settings, pid);
            }
            Ok(None)
        }
        Chore::WriteWal => chores::write_wal(config, settings).await.map(|()| None),
        Chore::ResumeReplay => chores::resume_replay(config, settings).await.map(|()| None),
        Chore::Follow(upstream) => {
            chores::follow(config, settings, upstream.clone(), pid).await?;
            if upstream.is_some() {
                begins_to_follow(config, settings, pid);
            }
            Ok(None)
        }
    }
}
