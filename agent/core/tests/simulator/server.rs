//! A running PostgreSQL. All of this state is lost when its processes end.

use std::collections::VecDeque;

use labrun_agent_core::cluster::Lsn;

use crate::checkpointer::Checkpointer;
use crate::wal::WalPoint;

/// The phase of a running PostgreSQL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// In recovery, and refuses connections.
    Starting {
        primary: bool,
    },
    Standby,
    /// A standby during its promotion.
    Promoting,
    Primary,
    /// Shutting down, without clients. `primary`: it was a primary before.
    Stopping {
        primary: bool,
    },
}

#[derive(Debug)]
pub struct Server {
    /// The number of this start of PostgreSQL on the node.
    pub epoch: u64,
    pub phase: Phase,
    /// Primary: the end of the WAL in memory.
    pub inserted: WalPoint,
    /// Standby: the last replayed record.
    pub replayed: WalPoint,
    /// Standby: the last record that a WAL receiver has flushed since the start.
    pub received: Option<WalPoint>,
    pub receiver: Option<Receiver>,
    pub senders: Vec<Sender>,
    /// `synchronous_standby_names` as sessions show it, and as the WAL senders apply it.
    pub names_shown: String,
    pub names_obeyed: String,
    pub checkpointer: Checkpointer,
    /// Commits that are not acknowledged yet.
    pub commits: VecDeque<WalPoint>,
    /// It was promoted in pause mode, so no guard watches this promotion.
    pub promoted_in_pause: bool,
    /// This primary has begun to recover by itself, after the crash of a backend.
    pub has_restarted_itself: bool,
    /// The checkpoint after the promotion has finished.
    pub checkpointed: bool,
    /// The standby that commits wait for although it lags too far behind, and since when.
    pub lags: Option<(usize, u64)>,
    /// The shutdown checkpoint that a stop waits for the standbys to receive.
    pub shutdown: Option<WalPoint>,
    /// The effects of `interventions`.
    pub waits_for_clients: bool,
    pub has_backup_tool: bool,
    pub is_replay_paused: bool,
    pub obstacles: crate::obstacles::Obstacles,
}

/// The WAL receiver's connection.
#[derive(Debug, Clone, Copy)]
pub struct Receiver {
    pub from: usize,
    pub epoch: u64,
    pub last_heard: u64,
}

/// A WAL sender's connection.
#[derive(Debug, Clone, Copy)]
pub struct Sender {
    pub to: usize,
    pub epoch: u64,
    /// It has caught up: its state is "streaming", not "catchup".
    pub streaming: bool,
    pub flushed: Lsn,
    pub last_heard: u64,
    /// When the last message that was sent will arrive. Messages do not overtake each other.
    pub busy_until: u64,
}

impl Server {
    pub fn new(epoch: u64, primary: bool, data: &crate::data::Data) -> Server {
        Server {
            epoch,
            phase: Phase::Starting { primary },
            inserted: data.tip,
            replayed: data.checkpoint,
            received: None,
            receiver: None,
            senders: Vec::new(),
            names_shown: data.names_in_force(),
            names_obeyed: data.names_in_force(),
            checkpointer: Checkpointer::new(&data.names_in_force()),
            commits: VecDeque::new(),
            promoted_in_pause: false,
            has_restarted_itself: false,
            checkpointed: true,
            lags: None,
            shutdown: None,
            waits_for_clients: false,
            has_backup_tool: false,
            is_replay_paused: false,
            obstacles: Default::default(),
        }
    }

    pub fn answers(&self) -> bool {
        matches!(self.phase, Phase::Standby | Phase::Promoting | Phase::Primary)
    }

    pub fn is_primary(&self) -> bool {
        self.phase == Phase::Primary
    }

    /// Up to which position commits are acknowledged (PostgreSQL's syncrep.c): what is flushed here and, with
    /// synchronous standbys, on the required number of standbys that stream.
    pub fn acknowledged(&self, names: &[String], flushed: Lsn) -> Lsn {
        let setting = SyncNames::parse(&self.names_obeyed);
        if !self.checkpointer.makes_commits_wait {
            return flushed;
        }
        // No WAL sender releases the commits.
        if setting.count == 0 {
            return Lsn(0);
        }
        let streaming = self.senders.iter().filter(|sender| sender.streaming);
        let mut ranked: Vec<_> = streaming.filter_map(|s| Some((setting.rank(&names[s.to])?, s.flushed))).collect();
        ranked.extend(setting.rank("backup").filter(|_| self.has_backup_tool).map(|rank| (rank, flushed)));
        match setting.any {
            true => ranked.sort_by_key(|(_, flushed)| std::cmp::Reverse(*flushed)),
            false => ranked.sort_by_key(|(rank, _)| *rank),
        }
        match ranked.get(..setting.count) {
            Some(chosen) => chosen.iter().map(|(_, flushed)| *flushed).fold(flushed, Lsn::min),
            None => Lsn(0),
        }
    }

    /// A sender's `sync_priority` and `sync_state` in pg_stat_replication.
    pub fn sync_state(&self, names: &[String], sender: &Sender) -> (i32, &'static str) {
        let setting = SyncNames::parse(&self.names_obeyed);
        let rank = |sender: &Sender| setting.rank(&names[sender.to]);
        let Some(mine) = rank(sender) else { return (0, "async") };
        if setting.any {
            return (1, "quorum");
        }
        let better = self.senders.iter().filter(|s| s.streaming && rank(s).is_some_and(|rank| rank < mine)).count();
        let chosen = sender.streaming && better < setting.count;
        (mine as i32 + 1, if chosen { "sync" } else { "potential" })
    }

    /// How many standbys each commit waits for, and out of which ones. With `*` no particular standby is guaranteed.
    pub fn required_standbys(&self) -> (usize, Vec<String>) {
        let setting = SyncNames::parse(&self.names_obeyed);
        let wildcard = setting.listed.iter().any(|name| name == "*");
        let listed = if wildcard || !self.checkpointer.makes_commits_wait { Vec::new() } else { setting.listed };
        (setting.count.min(listed.len()), listed)
    }
}

/// A value of `synchronous_standby_names`, with simple names only.
struct SyncNames {
    any: bool,
    count: usize,
    listed: Vec<String>,
}

impl SyncNames {
    fn parse(setting: &str) -> SyncNames {
        let (head, list) = match setting.split_once('(') {
            Some((head, list)) => (head.to_ascii_lowercase(), list.trim().trim_end_matches(')')),
            None => (String::new(), setting),
        };
        let plain = |name: &str| name.trim().trim_matches('"').to_owned();
        let listed: Vec<_> = list.split(',').map(plain).filter(|name| !name.is_empty()).collect();
        let count = head.split_whitespace().find_map(|word| word.parse().ok()).unwrap_or(1);
        SyncNames { any: head.contains("any"), count: if listed.is_empty() { 0 } else { count }, listed }
    }

    fn rank(&self, name: &str) -> Option<usize> {
        self.listed.iter().position(|listed| listed == "*" || listed == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::Data;
    use crate::wal::Wal;

    fn names() -> Vec<String> {
        vec!["pg1".into(), "pg2".into(), "pg3".into()]
    }

    fn primary(names: &str, flushed: [u64; 2]) -> Server {
        let mut server = Server::new(1, true, &Data::empty(&Wal::new()));
        server.names_obeyed = names.into();
        server.checkpointer = Checkpointer::new(names);
        for (i, flushed) in flushed.into_iter().enumerate() {
            let flushed = Lsn(flushed);
            server.senders.push(Sender { to: i + 1, epoch: 1, streaming: true, flushed, last_heard: 0, busy_until: 0 });
        }
        server
    }

    #[test]
    fn a_commit_waits_for_the_first_streaming_standbys_of_the_list() {
        let up_to = |server: Server| server.acknowledged(&names(), Lsn(100)).0;
        assert_eq!(up_to(primary("", [10, 20])), 100);
        assert_eq!(up_to(primary("pg2", [10, 20])), 10);
        assert_eq!(up_to(primary("2 (pg2,pg3)", [10, 20])), 10);
        assert_eq!(up_to(primary("FIRST 1 (\"pg3\",pg2)", [10, 20])), 20);
        assert_eq!(up_to(primary("pg9", [10, 20])), 0);
        assert_eq!(up_to(primary("ANY 1 (pg2,pg3)", [10, 20])), 20);
        assert_eq!(up_to(primary("ANY 2 (pg2,pg3)", [10, 20])), 10);
        let mut away = primary("FIRST 1 (pg3,pg2)", [10, 20]);
        away.senders[1].streaming = false;
        assert_eq!(away.sync_state(&names(), &away.senders[0]), (2, "sync"));
        assert_eq!(away.sync_state(&names(), &away.senders[1]).1, "potential");
        assert_eq!(up_to(away), 10);
    }

    #[test]
    fn the_required_standbys_are_read_from_the_setting() {
        let required = |names: &str| primary(names, [0; 2]).required_standbys();
        let both = || vec!["pg2".to_owned(), "pg3".to_owned()];
        assert_eq!(required("2 (pg2,pg3)"), (2, both()));
        assert_eq!(required("FIRST 1 (pg2,pg3)"), (1, both()));
        assert_eq!(required("ANY 1 (pg2,pg3)"), (1, both()));
        assert_eq!(required("ANY 1 (*)"), (0, Vec::new()));
        assert_eq!(required("pg2"), (1, vec!["pg2".to_owned()]));
    }
}
