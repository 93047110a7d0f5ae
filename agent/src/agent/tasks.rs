//! Observations, writes, chores and requests. Each is a task with a time limit that reports its result as an event.

use std::time::Duration;

use super::node::{Agent, failure};
use super::{identity, jobs};
use crate::api::peers;
use crate::clock::Moment;
use crate::controller::{Event, Inspection};
use crate::dcs::Written;
use crate::decide::{Action, AnswerLimits, Chore, ControlState, DataDir, Upstream, Write};
use crate::postgres::archive_end::expectation;
use crate::postgres::presence::{self, Presence};
use crate::postgres::wal_files::end::wal_end;
use crate::postgres::wal_files::{last_commit, overwritten};
use crate::postgres::{self, activity, conf, datadir, observe, pending, timeline};

impl Agent {
    /// Starts a task. Its result is reported as an event.
    pub(super) fn report(&self, task: impl Future<Output = Event> + Send + 'static) {
        let events = self.events.clone();
        crate::task::spawn(async move {
            let event = task.await;
            let _ = events.send(event.into()).await;
        });
    }

    pub(super) fn read_keys(&self, members: Vec<String>, leads: bool) {
        let Some(store) = self.store.clone() else { return };
        self.report(async move {
            match store.snapshot(members, leads).await {
                Ok(read) => Event::Keys { cluster: Box::new(read.cluster), session_until: read.session_until },
                Err(error) => Event::KeysNotRead(error.to_string()),
            }
        });
    }

    pub(super) fn write(&self, writes: Vec<Write>, then: Vec<Action>) {
        let Some(store) = self.store.clone() else { return };
        self.report(async move {
            let mut done = Vec::new();
            let mut failure = None;
            for write in writes {
                match store.write(&write).await {
                    Ok(Written::Initialize { created }) => done.push((write, Some(created))),
                    Ok(Written::Done) => done.push((write, None)),
                    Err(error) => {
                        failure = Some((write, error.to_string()));
                        break;
                    }
                }
            }
            Event::Written { done, failure, then }
        });
    }

    pub(super) fn check_for_duplicate(&self, api_url: String, session: i64) {
        let (access, config) = (self.peers.borrow().clone(), self.controller.config().clone());
        self.report(async move {
            let responder = identity::responder(&access, &api_url, &config.name, session).await;
            Event::DuplicateChecked(api_url, responder)
        });
    }

    pub(super) fn record_sessions(&mut self) {
        let (config, known) = (self.controller.config().clone(), self.controller.view().facts.identity.clone());
        self.recorded_address.clone_from(&known.listed_at);
        tokio::task::spawn_blocking(move || {
            if let Err(error) = identity::record_sessions(&config, &known.sessions, known.listed_at.as_deref()) {
                tracing::info!("cannot record the session for the next agent: {error}");
            }
        });
    }

    /// Once the name is this node's. Until then, the next agent must find the former one.
    pub(super) fn record_name(&mut self) {
        if self.controller.view().facts.identity.listed_at != self.recorded_address {
            self.record_sessions();
        }
        let known = &self.controller.view().facts.identity;
        if self.is_name_recorded || known.is_renamed || !known.has_used_name {
            return;
        }
        self.is_name_recorded = true;
        let config = self.controller.config().clone();
        tokio::task::spawn_blocking(move || {
            if let Err(error) = identity::record_name(&config) {
                tracing::info!("cannot record the name for the next agent: {error}");
            }
        });
    }

    pub(super) fn observe(&self, asked: Moment, limit: Duration) {
        let (config, settings) = (self.controller.config().clone(), self.controller.view().settings.clone());
        let events = self.events.clone();
        self.report(async move {
            let works = || drop(events.try_send(Event::SignOfLife.into()));
            let observation = tokio::select! {
                observation = observe::observe(&config, &settings, limit) => observation,
                never = activity::watch_for_work(&config.data_dir, works) => match never {},
            };
            Event::Observed(observation, asked)
        });
    }

    pub(super) fn read_wal(&self, positions: Vec<crate::cluster::Lsn>) {
        let config = self.controller.config().clone();
        self.report(async move { Event::WalRead(overwritten::look_for(&config.data_dir, positions).await) });
    }

    pub(super) fn inspect(&self, finds_last_commit: bool, finds_wal_end: bool) {
        let config = self.controller.config().clone();
        self.report(async move {
            let mut inspection = inspection(&config, finds_wal_end).await;
            if let Some((control, _)) = &mut inspection.control
                && finds_last_commit
                && control.state == ControlState::Unclean
            {
                match last_commit::find(&config.data_dir, control.checkpoint).await {
                    Ok(end) => control.last_commit = Some(end),
                    Err(error) => tracing::warn!("{error}"),
                }
            }
            Event::Inspected(inspection)
        });
    }

    pub(super) fn chore(&self, chore: Chore, postmaster: i32) {
        let (config, settings) = (self.controller.config().clone(), self.controller.view().settings.clone());
        self.report(async move {
            let result = jobs::chore(&config, &settings, &chore, postmaster).await;
            Event::ChoreDone { chore, result: result.map_err(failure) }
        });
    }

    pub(super) fn ask_peers(&self, list: Vec<(String, String, AnswerLimits)>) {
        let access = self.peers.borrow().clone();
        self.report(async move { Event::Peers(peers::ask(&access, list).await) });
    }

    pub(super) fn ask_leader(&self, from: Upstream, created: i64) {
        let (config, settings) = (self.controller.config().clone(), self.controller.view().settings.clone());
        self.report(async move {
            let answer = timeline::of_leader(&config, &settings, &from, created).await;
            Event::LeaderTimeline(answer.map_err(|error| error.to_string()))
        });
    }

    /// Applies new settings to PostgreSQL's configuration files, and reloads them.
    pub(super) fn apply_settings(&mut self, json: String, postmaster: Option<i32>, force: bool) {
        let (config, settings) = (self.controller.config().clone(), self.controller.view().settings.clone());
        let events = self.events.clone();
        let turn = self.settings_turns.next();
        crate::task::spawn(async move {
            let read = async {
                let turn = turn.await;
                conf::cache_dynamic(&config.data_dir, json).await?;
                if let Some(pid) = postmaster
                    && (postgres::chores::rewrite(&config, &settings).await? || force)
                {
                    drop(turn);
                    postgres::chores::reload(&config, &settings, pid).await;
                    return Ok(true);
                }
                Ok::<_, postgres::Error>(false)
            };
            match read.await {
                Ok(true) => drop(events.send(Event::Reloaded.into()).await),
                Ok(false) => {}
                Err(error) => tracing::error!("{error}"),
            }
            if postmaster.is_some() {
                let found = pending::look(&config, &settings).await.map_err(|error| error.to_string());
                let _ = events.send(Event::Pending(found).into()).await;
            }
        });
    }

    /// Calls `then` when the result is in the queue of events.
    pub(super) fn check_pending_restart(&self, then: impl FnOnce() + Send + 'static) {
        let (config, settings) = (self.controller.config().clone(), self.controller.view().settings.clone());
        let events = self.events.clone();
        crate::task::spawn(async move {
            let found = pending::look(&config, &settings).await.map_err(|error| error.to_string());
            let _ = events.send(Event::Pending(found).into()).await;
            then();
        });
    }

    pub(super) fn remove_bootstrap_marker(&self) {
        let config = self.controller.config().clone();
        crate::task::spawn(async move {
            if let Err(error) = datadir::unmark(&config).await {
                tracing::error!("{error}");
            }
        });
    }

    pub(super) fn remove_old_data(&self) {
        let config = self.controller.config().clone();
        crate::task::spawn(async move {
            match datadir::remove_old_data(&config).await {
                Ok(()) => tracing::info!("the new copy is streaming: removed the old data directory"),
                Err(error) => tracing::warn!("{error}"),
            }
        });
    }
}

/// The state of the data directory.
pub(super) async fn inspection(config: &crate::config::Config, finds_wal_end: bool) -> Inspection {
    let (mut data, control) = datadir::inspect(config).await;
    let control = control.map(|read| (read.control, read.can_rewind));
    let sync_names = crate::postgres::chores::saved_sync_names(config);
    let presence = presence::of(&config.data_dir);
    let is_unfinished_restore =
        control.as_ref().is_some_and(|(it, _)| expectation::is_unfinished_restore(&config.data_dir, it.timeline));
    // Old data is recognised by its WAL. A verdict without it would still hold when its disk has been mounted.
    let wal = config.data_dir.join("pg_wal");
    let is_stopped = matches!((&presence, &data), (Presence::Absent, DataDir::Present { .. }));
    if is_stopped && wal.is_symlink() && !wal.exists() {
        data = DataDir::Damaged { reason: format!("the folder that {} links to is missing", wal.display()) };
    }
    let wal_end = match (&presence, &data) {
        (Presence::Absent | Presence::Running(_), DataDir::Present { .. }) if finds_wal_end => {
            wal_end(&config.data_dir).await.inspect_err(|error| tracing::warn!("{error}")).ok()
        }
        _ => None,
    };
    let unknown_server = match presence {
        Presence::Unknown(reason) => Some(reason),
        Presence::Running(_) | Presence::Absent => None,
    };
    Inspection {
        data,
        control,
        standby_signal: datadir::standby_signal(&config.data_dir),
        sync_names,
        unknown_server,
        wal_end,
        is_unfinished_restore,
        old_data: if finds_wal_end { super::old_data::stored(&config.data_dir) } else { None },
    }
}
