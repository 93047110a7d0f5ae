//! A model of a primary and its standbys that executes [`super::next_step`] step by step, while the mode, the number of
//! synchronous standbys and the available nodes change. At any time, every node that could win a leader race must have
//! all acknowledged commits. When there are no more changes, all available standbys must become synchronous.

use proptest::prelude::*;

use crate::cluster::{Lsn, Sync};
use crate::config::SyncMode;
use crate::decide::testing::*;
use crate::decide::verdicts::sync::setting::{self, Promise};
use crate::decide::*;

const STANDBYS: [&str; 4] = ["pg2", "pg3", "pg4", "pg5"];

#[derive(Debug, Clone)]
enum Event {
    /// The primary writes, and the commit waits for standbys.
    Commit,
    /// A streaming standby flushes this much more WAL.
    Flush {
        standby: usize,
        by: u64,
    },
    Connect(usize),
    Disconnect(usize),
    Mode(SyncMode),
    Count(usize),
    /// The agent makes a decision and starts to execute it.
    Step,
    /// The changed setting takes effect.
    Applied,
    /// The agent is killed and restarted.
    RestartAgent,
}

struct Model {
    view: View,
    key: Sync,
    written: u64,
    /// The flushed position of each standby.
    flushed: [u64; 4],
    connected: [bool; 4],
    /// The settings that commits may follow now: the current one and the one that is being applied.
    applied: String,
    pending: Option<String>,
    acknowledged: u64,
    changes: usize,
}

impl Model {
    fn new() -> Model {
        let mut view = primary();
        view.settings.sync_mode = SyncMode::Quorum { strict: false };
        view.facts.sync_setting = None;
        let server = view.pg.server.as_mut().unwrap();
        (server.sync_names, server.wal_senders) = (String::new(), Vec::new());
        for (i, name) in STANDBYS.iter().enumerate() {
            add_member(&mut view, name, &format!("127.0.1.{}", i + 2));
        }
        let key = Sync::new("pg1", []);
        let (applied, pending) = (String::new(), None);
        Model {
            view,
            key,
            written: 100,
            flushed: [0; 4],
            connected: [false; 4],
            applied,
            pending,
            acknowledged: 0,
            changes: 0,
        }
    }

    fn handle(&mut self, event: &Event) {
        match event {
            Event::Commit => self.written += 1,
            Event::Flush { standby, by } if self.connected[*standby] => {
                self.flushed[*standby] = (self.flushed[*standby] + by).min(self.written);
            }
            Event::Flush { .. } => {}
            Event::Connect(standby) => self.connected[*standby] = true,
            Event::Disconnect(standby) => self.connected[*standby] = false,
            Event::Mode(mode) => self.view.settings.sync_mode = *mode,
            Event::Count(count) => self.view.settings.sync_node_count = *count,
            Event::Step => self.step(),
            Event::Applied => self.apply(),
            Event::RestartAgent => self.view.facts.sync_setting = None,
        }
        self.acknowledge();
    }

    fn step(&mut self) {
        self.observe();
        let cluster = self.view.dcs.cluster.clone().unwrap();
        let step = super::next_step(&self.view, &cluster, self.view.pg.server.as_ref().unwrap());
        match step.action {
            Some(Action::Write(Write::Sync { sync, .. })) => {
                assert_ne!(sync, self.key, "a write that changes nothing");
                self.key = sync;
                self.changes += 1;
            }
            Some(Action::Chore(Chore::SyncNames(names))) if self.pending.is_none() => {
                self.pending = Some(names);
                self.view.facts.sync_setting = None;
                self.changes += 1;
            }
            Some(Action::Chore(_)) | None => {}
            other => panic!("{other:?}"),
        }
    }

    fn observe(&mut self) {
        let state = |standby: usize| {
            let promise = setting::promise(&self.applied);
            match (promise.of.iter().any(|name| name == STANDBYS[standby]), self.applied.starts_with("ANY")) {
                (false, _) => "async",
                (true, true) => "quorum",
                (true, false) => "sync",
            }
        };
        let senders = (0..4).filter(|i| self.connected[*i]).map(|i| WalSender {
            application_name: STANDBYS[i].into(),
            state: "streaming".into(),
            sync_state: state(i).into(),
            flushed: Lsn(self.flushed[i]),
            ..WalSender::default()
        });
        let senders = senders.collect();
        let server = self.view.pg.server.as_mut().unwrap();
        (server.wal_senders, server.sync_names, server.written) = (senders, self.applied.clone(), Lsn(self.written));
        set_sync(&mut self.view, self.key.clone());
    }

    fn apply(&mut self) {
        if let Some(names) = self.pending.take() {
            self.acknowledge();
            self.applied = names.clone();
            self.view.facts.sync_setting = Some(SyncSetting { names, since: Lsn(self.written) });
        }
    }

    /// Acknowledges all commits that the least strict of the settings allows.
    fn acknowledge(&mut self) {
        for names in [Some(&self.applied), self.pending.as_ref()].into_iter().flatten() {
            self.acknowledged = self.acknowledged.max(self.flushed_by(&setting::promise(names)));
        }
    }

    fn flushed_by(&self, promise: &Promise) -> u64 {
        let connected = (0..4).filter(|i| self.connected[*i] && promise.of.iter().any(|name| name == STANDBYS[*i]));
        let mut flushed_by: Vec<_> = connected.map(|i| self.flushed[i]).collect();
        flushed_by.sort_by_key(|flushed| std::cmp::Reverse(*flushed));
        match promise.count {
            0 => self.written,
            count => flushed_by.get(count - 1).copied().unwrap_or(0),
        }
    }

    /// Reports a standby that could win a leader race although it lacks an acknowledged commit. It gets the votes of
    /// all nodes that are not ahead of it, as if the others were unreachable.
    fn unsafe_winner(&self) -> Option<String> {
        let position = |name: &str| match STANDBYS.iter().position(|standby| *standby == name) {
            Some(standby) => self.flushed[standby],
            None => self.written,
        };
        let pool: Vec<_> = self.key.standbys.iter().map(String::as_str).chain(["pg1"]).collect();
        let winner = STANDBYS.iter().find(|name| {
            let votes = pool.iter().filter(|voter| *voter != *name && position(voter) <= position(name)).count();
            let own = usize::from(pool.contains(name));
            votes + own > self.key.quorum as usize && position(name) < self.acknowledged
        })?;
        Some(format!(
            "{winner} has {}, acknowledged is {}, by {:?} and '{}' (then {:?})",
            position(winner),
            self.acknowledged,
            self.key,
            self.applied,
            self.pending
        ))
    }

    /// All standbys catch up, and the agent continues until there is nothing left to do.
    fn settle(&mut self) -> usize {
        for round in 0..20 {
            self.handle(&Event::Applied);
            for standby in 0..4 {
                self.handle(&Event::Flush { standby, by: u64::MAX / 2 });
            }
            let before = self.changes;
            self.handle(&Event::Step);
            assert_eq!(self.unsafe_winner(), None);
            if self.changes == before {
                return round;
            }
        }
        panic!("no end: {:?}, '{}'", self.key, self.applied);
    }
}

fn event() -> impl Strategy<Value = Event> {
    let mode = prop_oneof![
        3 => Just(SyncMode::Quorum { strict: false }),
        1 => Just(SyncMode::Quorum { strict: true }),
        2 => Just(SyncMode::On { strict: false }),
        1 => Just(SyncMode::On { strict: true }),
    ];
    prop_oneof![
        6 => Just(Event::Commit),
        8 => (0..4usize, 1..4u64).prop_map(|(standby, by)| Event::Flush { standby, by }),
        2 => (0..4usize).prop_map(Event::Connect),
        2 => (0..4usize).prop_map(Event::Disconnect),
        1 => mode.prop_map(Event::Mode),
        1 => (1..4usize).prop_map(Event::Count),
        12 => Just(Event::Step),
        6 => Just(Event::Applied),
        1 => Just(Event::RestartAgent),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn every_possible_winner_of_a_race_has_all_acknowledged_commits(events in prop::collection::vec(event(), 0..150)) {
        let mut model = Model::new();
        for event in &events {
            model.handle(event);
            prop_assert_eq!(model.unsafe_winner(), None, "after {:?}", event);
        }
        model.settle();
        let connected = (0..4).filter(|i| model.connected[*i]).count();
        let count = model.view.settings.sync_node_count.min(connected);
        let (voters, quorum) = match model.view.settings.sync_mode {
            SyncMode::Quorum { .. } => (connected, connected - count),
            _ => (count, 0),
        };
        prop_assert_eq!((model.key.standbys.len(), model.key.quorum as usize), (voters, quorum));
        let mode = model.view.settings.sync_mode;
        let strict = matches!(mode, SyncMode::On { strict: true } | SyncMode::Quorum { strict: true });
        prop_assert_eq!(setting::promise(&model.applied).count, count.max(usize::from(strict)));
    }
}

/// Checks that the property would detect each of these mistakes.
#[test]
fn the_model_detects_a_key_that_is_ahead_of_the_setting() {
    let mut model = Model::new();
    for event in [Event::Connect(0), Event::Connect(1), Event::Commit] {
        model.handle(&event);
    }
    assert_eq!(model.unsafe_winner(), None);
    model.key = Sync { quorum: 1, ..Sync::new("pg1", ["pg2".into(), "pg3".into()]) };
    assert!(model.unsafe_winner().is_some());
}
