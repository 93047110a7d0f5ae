//! Streaming replication and commits. As in PostgreSQL, a request for WAL is accepted or refused only by timeline
//! numbers and positions. The model knows the real WAL, and reports a violation if a standby mixes the WAL of two
//! servers.

use labrun_agent_core::clock::Moment;
use labrun_agent_core::cluster::Lsn;

use crate::event::{Event, Target};
use crate::server::{Phase, Receiver, Sender, Server};
use crate::wal::WalPoint;
use crate::world::World;

/// `wal_retrieve_retry_interval`.
const RETRY: u64 = 5000;
/// `wal_receiver_timeout` and `wal_sender_timeout`.
pub const TIMEOUT: u64 = 20_000;
/// How often both ends check whether the other one still responds.
pub const KEEPALIVE: u64 = 5000;
/// If the connection is cut, the message is sent again after this time.
const RESEND: u64 = 300;

impl World {
    pub fn server(&self, node: usize) -> Option<&Server> {
        self.nodes[node].server.as_ref()
    }

    /// `node` has caught up with `from`, and is on its timeline.
    pub fn streams_from(&self, node: usize, from: usize) -> bool {
        let timeline = |node: usize| self.wal.timeline(self.nodes[node].data.tip);
        let mut senders = self.server(from).into_iter().flat_map(|server| &server.senders);
        senders.any(|sender| sender.to == node && sender.streaming) && timeline(node) == timeline(from)
    }

    /// A client commits a transaction.
    pub fn insert(&mut self, node: usize, size: u64) {
        let Some(target) = self.server_target(node) else { return };
        let Some(server) = &mut self.nodes[node].server else { return };
        let point = self.wal.append(server.inserted, size);
        server.inserted = point;
        server.commits.push_back(point);
        let delay = self.random.delay(1, 10);
        self.after(delay, target, Event::Flushed(point));
    }

    pub fn flushed(&mut self, node: usize, point: WalPoint) {
        if self.wal.end(point) > self.wal.end(self.nodes[node].data.tip) {
            self.nodes[node].data.tip = point;
            self.send_wal(node);
            self.acknowledge(node);
            self.changed = true;
        }
    }

    /// Sends all flushed WAL to the connected standbys.
    pub fn send_wal(&mut self, node: usize) {
        let tip = self.nodes[node].data.tip;
        let epoch = self.nodes[node].epochs;
        let count = self.server(node).map_or(0, |server| server.senders.len());
        for i in 0..count {
            let Some(sender) = self.server(node).map(|server| server.senders[i]) else { return };
            let at = (self.now + self.network.delay(&mut self.random, node, sender.to)).max(sender.busy_until);
            if let Some(server) = &mut self.nodes[node].server {
                server.senders[i].busy_until = at;
            }
            let target = Target::Server(sender.to, sender.epoch);
            self.after(at - self.now, target, Event::Received { from: node, epoch, point: tip });
        }
    }

    pub fn received(&mut self, node: usize, from: usize, epoch: u64, point: WalPoint) {
        if !self.network.is_open(from, node) {
            let target = Target::Server(node, self.nodes[node].epochs);
            return self.after(RESEND, target, Event::Received { from, epoch, point });
        }
        let (now, tip) = (self.now, self.nodes[node].data.tip);
        let Some(server) = &mut self.nodes[node].server else { return };
        let Some(receiver) = server.receiver.as_mut().filter(|r| (r.from, r.epoch) == (from, epoch)) else { return };
        receiver.last_heard = now;
        if !self.wal.contains(point, tip) {
            if self.wal.end(point) > self.wal.end(tip) {
                self.receives_diverged_wal(node);
            }
            return;
        }
        server.received = Some(point);
        let data = &mut self.nodes[node].data;
        data.is_restored &= self.wal.timeline(point) == self.wal.timeline(tip);
        (data.tip, data.newest_timeline) = (point, data.newest_timeline.max(self.wal.timeline(point)));
        self.changed = true;
        let (replay, back) = (self.random.delay(1, 30), self.network.delay(&mut self.random, node, from));
        self.after(replay, Target::Server(node, self.nodes[node].epochs), Event::Replayed(point));
        let confirmed = Event::Confirmed { from: node, epoch: self.nodes[node].epochs, flushed: self.wal.end(point) };
        self.after(back, Target::Server(from, epoch), confirmed);
        self.send_wal(node);
    }

    /// PostgreSQL compares timelines only by number, so it may begin to stream from another timeline with the same
    /// number. The WAL that arrives does not continue its last record. PostgreSQL detects that during replay ("record
    /// with incorrect prev-link", `ValidXLogRecordHeader` in xlogreader.c), closes the connection, and retries forever.
    fn receives_diverged_wal(&mut self, node: usize) {
        if self.knows_the_leader(node) {
            return self
                .report_violation(format!("{} has received WAL that does not continue its own", self.names[node]));
        }
        self.log_node(node, || "postgres: record with incorrect prev-link".into());
        self.close_receiver(node);
        if let Some(target) = self.server_target(node) {
            self.after(RETRY, target, Event::Connect);
        }
    }

    /// Its agent knows the current leader and its timeline, so it must prevent this. Until the leader has answered, a
    /// PostgreSQL that was suspended may reconnect to its former upstream by itself. The WAL that it then receives is
    /// never replayed.
    fn knows_the_leader(&self, node: usize) -> bool {
        let at = &self.nodes[node];
        let Some(view) = at.agent.as_ref().filter(|_| !at.agent_frozen).map(|agent| agent.view()) else { return false };
        // Without the store, the agent cannot tell whether that node still leads, and must not rewind to it.
        let cluster = view.dcs.cluster.as_ref().filter(|_| view.is_current(Moment(self.clock(node))));
        let leader = cluster.and_then(|cluster| cluster.leader.as_ref());
        let timeline = view.facts.leader_timeline.as_ref();
        let is_current = |created: i64| self.lease.created == Some(created);
        // Its former upstream may have sent the other timeline after the agent's last observation.
        let has_seen_timeline =
            view.pg.server.as_ref().is_none_or(|seen| seen.timeline >= self.wal.timeline(at.data.tip));
        has_seen_timeline
            && leader.is_some_and(|leader| is_current(leader.created))
            && timeline.is_some_and(|known| is_current(known.created))
    }

    pub fn replayed(&mut self, node: usize, point: WalPoint) {
        let at = &mut self.nodes[node];
        let (data, Some(server)) = (&mut at.data, &mut at.server) else { return };
        if self.wal.end(point) <= self.wal.end(server.replayed) || server.is_replay_paused {
            return;
        }
        if server.phase == (Phase::Starting { primary: false })
            && self.wal.branches_off_before(point, data.min_recovery)
        {
            self.log_node(node, || {
                "postgres: PANIC: unexpected timeline before reaching minimum recovery point".into()
            });
            return self.end_server(node);
        }
        server.replayed = point;
        // PostgreSQL checks the timeline where it changes (`checkTimeLineSwitch` in xlogrecovery.c). If two timelines
        // have the same number, it only compares positions.
        let consistent = self.wal.end(point) >= self.wal.end(data.min_recovery);
        if consistent && !self.wal.contains(point, data.min_recovery) {
            self.report_violation(format!("{} has pages from WAL that it has not replayed", self.names[node]));
            return;
        }
        if consistent && server.phase == (Phase::Starting { primary: false }) {
            server.phase = Phase::Standby;
        }
        if consistent && self.random.one_in(4) {
            data.min_recovery = point;
        }
    }

    pub fn confirmed(&mut self, node: usize, from: usize, epoch: u64, flushed: Lsn) {
        if !self.network.is_open(from, node) {
            let target = Target::Server(node, self.nodes[node].epochs);
            return self.after(RESEND, target, Event::Confirmed { from, epoch, flushed });
        }
        let (now, mine) = (self.now, self.wal.end(self.nodes[node].data.tip));
        let Some(server) = &mut self.nodes[node].server else { return };
        let Some(sender) = server.senders.iter_mut().find(|s| (s.to, s.epoch) == (from, epoch)) else { return };
        (sender.flushed, sender.last_heard) = (flushed.max(sender.flushed), now);
        sender.streaming |= flushed >= mine;
        if let Some(restart) = self.nodes[node].data.slots.get_mut(&self.names[from]) {
            *restart = flushed.max(*restart);
        }
        self.acknowledge(node);
        self.end_shutdown(node);
    }

    /// Acknowledges the commits that enough standbys have flushed according to the primary's settings.
    pub fn acknowledge(&mut self, node: usize) {
        let flushed = self.wal.end(self.nodes[node].data.tip);
        let Some(server) = &mut self.nodes[node].server else { return };
        if !server.is_primary() {
            return;
        }
        let safe = server.acknowledged(&self.names, flushed);
        let mut last = None;
        while let Some(point) = server.commits.front().copied().filter(|point| self.wal.end(*point) <= safe) {
            server.commits.pop_front();
            if let Err(why) = self.ledger.acknowledge(&self.wal, point, self.now) {
                return self.report_violation(format!("{} acknowledges a commit, but {why}", self.names[node]));
            }
            last = Some(point);
        }
        if let Some(what) = last.and_then(|point| self.commit_at_wrong_site(node, point)) {
            self.report_violation(what);
        }
        self.changed = true;
    }

    /// The WAL receiver requests the next WAL from its upstream.
    pub fn connect(&mut self, node: usize) {
        let Some(target) = self.server_target(node) else { return };
        let Some(server) = self.server(node) else { return };
        let ready = matches!(server.phase, Phase::Standby | Phase::Starting { primary: false });
        if !ready || server.receiver.is_some() {
            return;
        }
        let Some(from) = self.nodes[node].data.upstream else { return };
        match self.refusal(node, from) {
            Some(why) => {
                self.log_node(node, || format!("postgres: cannot stream: {why}"));
                let pause = self.random.between(RETRY / 5, RETRY);
                self.after(pause, target, Event::Connect);
            }
            None => self.stream(node, from),
        }
    }

    /// Why `from` does not send WAL to `node`.
    fn refusal(&self, node: usize, from: usize) -> Option<String> {
        let name = &self.names[from];
        let Some(upstream) = self.server(from).filter(|_| self.network.connects(node, from)) else {
            return Some(format!("{name} does not answer"));
        };
        if !upstream.answers() || self.nodes[from].server_frozen || self.nodes[from].paused || from == node {
            return Some(format!("{name} does not answer"));
        }
        if self.nodes[node].is_locked_out || self.is_outsider(node) != self.is_outsider(from) {
            return Some(format!("{name} refuses the connection"));
        }
        if self.uses_slot_on(from) && !self.nodes[from].data.slots.contains_key(&self.names[node]) {
            return Some(format!("{name} has no replication slot for this standby"));
        }
        let (mine, theirs) = (self.nodes[node].data.tip, self.nodes[from].data.tip);
        let (timeline, end) = (self.wal.timeline(mine), self.wal.end(mine));
        if timeline > self.wal.timeline(theirs) {
            return Some(format!("timeline {timeline} is newer than that of {name}"));
        }
        if timeline == self.wal.timeline(theirs) {
            return (end > self.wal.end(theirs)).then(|| format!("{end} is ahead of {name}"));
        }
        match self.wal.switchpoints(theirs).iter().find(|(number, _)| *number == timeline) {
            None => Some(format!("timeline {timeline} is not in the history of {name}")),
            Some((_, at)) if end.0 > *at => Some(format!("{end} is after the end of timeline {timeline} on {name}")),
            Some(_) => None,
        }
    }

    pub fn uses_slot_on(&self, upstream: usize) -> bool {
        self.plan.use_slots && self.remote() != Some(upstream)
    }

    fn stream(&mut self, node: usize, from: usize) {
        let (now, epoch) = (self.now, self.nodes[node].epochs);
        let upstream_epoch = self.nodes[from].epochs;
        let flushed = self.wal.end(self.nodes[node].data.tip);
        let checkpoint = self.nodes[node].data.checkpoint;
        self.with_server(node, |server| {
            server.receiver = Some(Receiver { from, epoch: upstream_epoch, last_heard: now });
            // pg_last_wal_receive_lsn() begins at the start of the requested segment.
            server.received.get_or_insert(checkpoint);
        });
        if let Some(upstream) = &mut self.nodes[from].server {
            upstream.senders.retain(|sender| sender.to != node);
            let sender = Sender { to: node, epoch, streaming: false, flushed, last_heard: now, busy_until: now };
            upstream.senders.push(sender);
        }
        self.log_node(node, || format!("postgres: streaming from node {}", from + 1));
        self.send_wal(from);
    }

    /// Ends the WAL receiver. The upstream notices that if the network works.
    pub fn close_receiver(&mut self, node: usize) {
        let Some(server) = &mut self.nodes[node].server else { return };
        let epoch = server.epoch;
        let Some(receiver) = server.receiver.take() else { return };
        if !self.network.is_open(node, receiver.from) {
            return;
        }
        if let Some(upstream) = &mut self.nodes[receiver.from].server {
            upstream.senders.retain(|sender| (sender.to, sender.epoch) != (node, epoch));
        }
        self.end_shutdown(receiver.from);
    }

    /// Checks all connections of this server. A peer that has not responded for too long is disconnected.
    pub fn keepalive(&mut self, node: usize) {
        let Some(target) = self.server_target(node) else { return };
        self.after(KEEPALIVE, target, Event::Keepalive);
        let (now, epoch) = (self.now, self.nodes[node].epochs);
        if let Some(receiver) = self.server(node).and_then(|server| server.receiver) {
            let peer = self.server(receiver.from).filter(|peer| peer.epoch == receiver.epoch);
            let linked = peer.is_some_and(|peer| peer.senders.iter().any(|s| (s.to, s.epoch) == (node, epoch)));
            let open = self.network.connects(node, receiver.from) && !self.server_hangs(receiver.from);
            match &mut self.nodes[node].server {
                Some(server) if open && linked => server.receiver = Some(Receiver { last_heard: now, ..receiver }),
                Some(server) if open || now - receiver.last_heard > self.plan.receiver_timeout => {
                    server.receiver = None;
                    self.after(1, target, Event::Connect);
                }
                _ => {}
            }
        }
        for sender in self.server(node).map_or(Vec::new(), |server| server.senders.clone()) {
            let peer = self.server(sender.to).filter(|peer| peer.epoch == sender.epoch);
            let linked = peer.is_some_and(|peer| peer.receiver.is_some_and(|r| (r.from, r.epoch) == (node, epoch)));
            let open = self.network.connects(node, sender.to) && !self.server_hangs(sender.to);
            let Some(server) = &mut self.nodes[node].server else { return };
            match open && linked {
                true => server.senders.iter_mut().filter(|s| s.to == sender.to).for_each(|s| s.last_heard = now),
                false if open || now - sender.last_heard > TIMEOUT => server.senders.retain(|s| s.to != sender.to),
                false => {}
            }
        }
        self.end_shutdown(node);
    }

    /// PostgreSQL is running on this node but does not respond.
    fn server_hangs(&self, node: usize) -> bool {
        self.nodes[node].server_frozen || self.nodes[node].paused
    }
}
