//! The initial state.

use std::sync::Arc;

use super::{Busy, Controller, Inspection, Need, Rules, callbacks};
use crate::clock::Moment;
use crate::cluster::{DynamicConfig, json};
use crate::config::{Config, Settings};
use crate::decide::failsafe::FailsafePromise;
use crate::decide::{self, DataDir, Dcs, Facts, KnownConfig, Me, Pg, Process, Role, Upstream, UserRequests, View};

/// The state of the node when the agent starts.
#[derive(Debug, Default)]
pub struct Found {
    pub inspection: Inspection,
    /// The PID of a PostgreSQL that is already running.
    pub postmaster: Option<i32>,
    /// The dynamic configuration that an earlier agent has saved.
    pub dynamic: Option<DynamicConfig>,
    /// The transaction that created the initialize key of an interrupted bootstrap.
    pub initialize_created: Option<i64>,
    /// The upstream in a standby's configuration.
    pub standby_of: Option<Option<Upstream>>,
    /// The promise that this node gave to a leader in failsafe mode before the agent was restarted.
    pub failsafe_promise: Option<FailsafePromise>,
    /// The sessions that former agents of this very node have opened.
    pub sessions: Vec<i64>,
    /// The name under which the data was last a member.
    pub former_name: Option<String>,
    /// What they have recorded as [`decide::Identity::listed_at`].
    pub listed_at: Option<String>,
}

impl<R: Rules> Controller<R> {
    pub fn new(rules: R, config: Arc<Config>, found: Found, now: Moment) -> Controller<R> {
        let postmaster = found.postmaster;
        let stored_promise = found.failsafe_promise.as_ref().map(|promise| promise.at);
        let stored_verdict = found.inspection.old_data.clone();
        let view = view(&config, found, now);
        let callbacks = callbacks::Reported::at_start(&view);
        Controller {
            rules,
            config,
            view,
            now,
            effects: Vec::new(),
            exit: None,
            postmaster,
            job: 0,
            busy: Busy::default(),
            need: Need {
                wal_end: false,
                snapshot: true,
                observation: postmaster.is_some(),
                inspection: false,
                reload: false,
                pending_restart: false,
                snapshot_at: now,
            },
            recheck: now,
            observing_since: now,
            awake_until: now,
            callbacks,
            members: Vec::new(),
            former_session: None,
            is_disconnected: false,
            former_guards: true,
            stored_promise,
            stored_verdict,
            applied: None,
            is_config_saved: true,
            rejected: None,
            logged_status: String::new(),
            logged_group: Default::default(),
            is_watchdog_short: false,
            unreachable: String::new(),
        }
    }
}

fn view(config: &Config, found: Found, now: Moment) -> View {
    let Found { inspection, postmaster, dynamic, initialize_created, standby_of, failsafe_promise, .. } = found;
    let is_renamed = found.former_name.is_some_and(|name| name != config.name);
    let known = KnownConfig::at_start(dynamic, DynamicConfig(config.bootstrap.dcs.clone()));
    let settings = Settings::new(config, &known.value.0);
    let data = inspection.first_verdict(postmaster.is_some()).unwrap_or_default();
    let archive = decide::ArchiveFacts { wal_source: inspection.wal_source(), ..Default::default() };
    let pg = Pg {
        process: if postmaster.is_some() { Process::Up } else { Process::Down },
        role: role(&inspection, postmaster.is_some()),
        standby_signal: inspection.standby_signal,
        saved_sync_names: inspection.sync_names,
        can_rewind: inspection.control.as_ref().is_some_and(|(_, can_rewind)| *can_rewind),
        control: inspection.control.map(|(control, _)| control),
        data: inspection.data,
        unknown_server: inspection.unknown_server,
        ..Pg::default()
    };
    // A primary that is already running may go on for this long until the keys have been read.
    // (If a former agent left a guard, that guard knows when the lease ends, and stops PostgreSQL then.)
    let first_read_until = now + settings.retry_timeout + decide::margin(settings.ttl);
    // The stored promise may have replaced one to another leader.
    let replaced_promise = failsafe_promise.as_ref().map(|promise| promise.at);
    View {
        me: me(config),
        dcs: Dcs {
            name: config.dcs.name(),
            session_until: first_read_until,
            last_lease_until: first_read_until,
            session_timeout: settings.ttl.as_millis() as u64,
            ..Dcs::default()
        },
        settings,
        pg,
        job: None,
        facts: Facts {
            identity: decide::Identity::new(found.sessions, found.listed_at, is_renamed),
            data,
            archive,
            config: known,
            initialize_created,
            standby_of,
            failsafe_promise,
            replaced_promise,
            ..Facts::default()
        },
        watchdog: decide::Watchdog::default(),
        requests: UserRequests::default(),
        peers: None,
        stopping: false,
        wall: 0,
        created_at: now,
    }
}

fn role(inspection: &Inspection, runs: bool) -> Role {
    // A running server can accept writes even if the agent cannot read its control file.
    let runs_damaged = runs && matches!(inspection.data, DataDir::Damaged { .. });
    match (inspection.data.system_identifier().is_some() || runs_damaged, inspection.standby_signal) {
        (false, _) => Role::Uninitialized,
        (true, true) => Role::Replica,
        (true, false) if runs => Role::Primary,
        (true, false) => Role::Demoted,
    }
}

/// This node's name, addresses and tags, from its own file.
pub(super) fn me(config: &Config) -> Me {
    Me {
        name: config.name.clone(),
        site: config.site.clone(),
        conn_url: config.conn_url(),
        api_url: config.api_url(),
        proxy_url: config.proxy_address.as_ref().map(|address| format!("postgres://{address}/{}", config.database)),
        tags: config.tags.clone(),
        may_bootstrap: config.bootstrap.allowed,
        custom_bootstrap: config.bootstrap.custom.is_some(),
        initial_config: json::compact(&config.bootstrap.dcs),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::failsafe::Call;
    use crate::decide::testing::{NOW, replica, wanted};

    fn view_after_start(found: Found) -> View {
        let text = include_str!("../../tests/data/postgres0.yml");
        view(&crate::config::read("postgres0.yml", text, []).unwrap().0, found, NOW)
    }

    #[test]
    fn a_running_primary_is_guarded_although_its_control_file_cannot_be_read() {
        for standby_signal in [false, true] {
            let data = DataDir::Damaged { reason: "no control file".into() };
            let inspection = Inspection { data, standby_signal, ..Inspection::default() };
            let view = view_after_start(Found { inspection, postmaster: Some(42), ..Found::default() });
            assert_eq!(decide::permit(&view) == decide::Permit::Aside, standby_signal);
        }
    }

    #[test]
    fn a_restarted_agent_keeps_its_promise_although_that_leader_has_stepped_down() {
        let joins_election = |failsafe_promise| {
            let mut standby = replica();
            let facts = view_after_start(Found { failsafe_promise, ..Found::default() }).facts;
            standby.facts.failsafe_promise = facts.failsafe_promise;
            standby.facts.replaced_promise = facts.replaced_promise;
            standby.settings.failsafe_mode = true;
            let cluster = standby.dcs.cluster.as_mut().unwrap();
            (cluster.leader, cluster.members["pg2"].data.role) = (None, "demoted".into());
            standby.peers = Some(decide::Peers { asked: NOW, answers: [("pg2".into(), None)].into_iter().collect() });
            !wanted(&standby).is_empty()
        };
        assert!(joins_election(None));
        let leader = Call { name: "pg2".into(), ..Call::default() };
        assert!(!joins_election(Some(FailsafePromise { at: NOW, leader })));
    }
}
