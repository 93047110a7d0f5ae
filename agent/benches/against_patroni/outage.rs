//! The measurement of one fault: how long no write is acknowledged, and which acknowledged writes are lost.

use std::time::{Duration, Instant};

use tokio::sync::MutexGuard;
use tokio::time::{sleep, sleep_until};

use crate::harness::writer::{self, Writer};
use crate::harness::{Stage, until, wait};
use crate::lab::{IS_SYNCHRONOUS, Lab, Way};
use crate::logs::Logs;
use crate::machine::Meter;
use crate::results::busy::Usage;
use crate::results::figures::Values;
use crate::results::plan::{Fault, LOOP_WAIT, PACE_ALONE, PACE_BESIDE, Table, name};
use crate::schedule::Schedule;

/// How long before the fault the clients start, in a cluster that is measured alone and in one beside others.
const LEAD_ALONE: Duration = Duration::from_millis(750);
const LEAD_BESIDE: Duration = Duration::from_millis(1500);
/// How many acknowledged writes show that a way works.
const ENOUGH: usize = 3;

pub struct Outage<'a> {
    pub fault: Fault,
    /// Whether the other clusters wait meanwhile.
    pub is_alone: bool,
    /// How long after the leader's contact with the store it is injected.
    pub moment: Duration,
    pub stage: &'a Stage,
    pub lab: &'a Lab,
    pub schedule: &'a Schedule,
    pub logs: &'a Logs<'a>,
}

impl<'a> Outage<'a> {
    pub async fn measure(&self) -> (Values, Usage) {
        let Outage { fault, is_alone, stage, lab, .. } = *self;
        let ways = &lab.ways(fault);
        fault.prepare(stage, lab).await;
        let turn = self.wait_for_the_moment().await;
        let due = Instant::now() + self.lead();
        let meter = Meter::start();
        let leader = lab.leader().await;
        let writer = lab.writer(leader, ways, if is_alone { PACE_ALONE } else { PACE_BESIDE }).await;
        all_ways_work(&writer, ways).await;
        let obstacle = fault.obstacle(lab, leader).await;
        sleep_until(due.into()).await;

        let injected = Instant::now();
        self.mark(injected, &format!("injected on {}", lab.cluster[leader].name));
        let (had_effect, lease_ended) = tokio::join!(fault.happen(stage, lab, leader, &writer), fault.lease_ends(lab));
        let before = counts(&writer, ways);
        // A short burst of other work would vanish in the average of the whole measurement. Looking takes processor
        // time too, so it waits until the clients that are not behind a slow proxy are back.
        sleep(Duration::from_millis(500)).await;
        let early = meter.usage();
        let left = fault.give_up().saturating_sub(injected.elapsed());
        let _ = wait::attempt(left, async || all_work(&writer, ways, &before)).await;
        let recovered = working(&writer, ways, &before);
        assert!(had_effect || !recovered[0], "the fault had no effect: the old leader still acknowledges writes");

        if !is_alone && fault != Fault::FrozenAgentAsync && obstacle.is_none() {
            self.schedule.repairs.pass().await;
        }
        let undone = Instant::now();
        self.mark(undone, "undone");
        drop(obstacle);
        fault.undo(stage, lab, leader).await;
        // The clients go on, because an old leader that comes back may acknowledge writes that are then lost.
        lab.streams().await;
        let rejoin = async {
            if fault.takes_the_node() {
                lab.leader_confirms(IS_SYNCHRONOUS).await;
                return Some(undone.elapsed());
            }
            None
        };
        let end = async {
            all_ways_work(&writer, ways).await;
            let (record, usage) = (writer.finish(), meter.usage());
            let present = writer::present(lab.cluster[lab.leader().await].address).await;
            // From here on, the cluster only waits for the next loops of its agents.
            drop(turn);
            (record, usage, present.expect("the leader can be read"))
        };
        let (rejoin, (record, usage, present)) = tokio::join!(rejoin, end);

        let mut values = Values::new();
        let mut add = |figure: &str, value| values.insert(figure.to_owned(), value);
        for ((way, clients), recovered) in ways.iter().cloned().zip(recovered) {
            let pause = record.longest_pause(injected, |index| clients.contains(&index));
            let (from, to) = pause.expect("all ways have worked before and after the fault");
            self.mark(from, &format!("no writes, {way}, from here"));
            self.mark(to, &format!("no writes, {way}, to here"));
            add(way, recovered.then(|| (to - from).as_secs_f64()));
            if let ("direct", Some(ended)) = (way, lease_ended) {
                add("reaction", recovered.then(|| to.saturating_duration_since(ended).as_secs_f64()));
            }
        }
        if let Some(rejoin) = rejoin {
            add("rejoin", Some(rejoin.as_secs_f64()));
        }
        let is_node = |name: &String| lab.cluster.nodes.iter().any(|node| node.name == *name);
        let has_two_primaries = record.overlaps().iter().any(|(one, other)| is_node(one) && is_node(other));
        add("two-primaries", Some(has_two_primaries.into()));
        add("lost", Some(record.lost(&present).len() as f64));
        add("acknowledged", Some(record.acknowledged.len() as f64));
        (values, Usage { others: usage.others.max(early.others), ..usage })
    }

    fn lead(&self) -> Duration {
        if self.is_alone { LEAD_ALONE } else { LEAD_BESIDE }
    }

    /// Waits until it is [`Self::lead`] before the right moment in the leader's loop, and the other clusters allow the fault.
    /// A cluster that is refused tries again one loop later, so nobody waits for a moment while it has the turn.
    async fn wait_for_the_moment(&self) -> Option<MutexGuard<'a, ()>> {
        // An early takeover does not wait for a loop, and without moments no time passes between two turns.
        if self.is_alone && self.fault.table() == Table::Modes {
            return Some(self.schedule.turn.lock().await);
        }
        // Nor does a switchover, because its request wakes the leader.
        if self.fault.table() == Table::Obstacles {
            self.schedule.repairs.pass().await;
            return None;
        }
        let cluster = &self.lab.cluster;
        loop {
            let seen = until("the leader tells when it has reached the store", async || {
                let status = cluster[cluster.leader().await?].status().await?;
                status["dcs_last_seen"].as_f64().ok_or_else(|| status.to_string())
            })
            .await;
            // The agents cut off the fraction of the second.
            let due = seen + 0.5 + self.moment.as_secs_f64() - self.lead().as_secs_f64();
            let left = due - jiff::Timestamp::now().as_duration().as_secs_f64();
            sleep(Duration::from_secs_f64(left.rem_euclid(LOOP_WAIT.as_secs_f64()))).await;
            if self.is_alone {
                if let Ok(turn) = self.schedule.turn.try_lock() {
                    return Some(turn);
                }
            } else if self.schedule.faults.try_pass() {
                return None;
            }
        }
    }

    fn mark(&self, instant: Instant, what: &str) {
        self.logs.mark(instant, &format!("{}: {what}", name(&self.fault)));
    }
}

/// The acknowledged writes of each way.
fn counts(writer: &Writer, ways: &[Way]) -> Vec<usize> {
    ways.iter().map(|(_, clients)| clients.clone().map(|client| writer.count_on(client)).sum()).collect()
}

/// Which ways have acknowledged writes since `before`.
fn working(writer: &Writer, ways: &[Way], before: &[usize]) -> Vec<bool> {
    counts(writer, ways).into_iter().zip(before).map(|(now, before)| now >= before + ENOUGH).collect()
}

fn all_work(writer: &Writer, ways: &[Way], before: &[usize]) -> Result<(), String> {
    let all = !working(writer, ways, before).contains(&false);
    wait::ensure(all, || format!("{before:?} -> {:?}", counts(writer, ways)))
}

async fn all_ways_work(writer: &Writer, ways: &[Way]) {
    let before = counts(writer, ways);
    until("writes are acknowledged, directly and through HAProxy", async || all_work(writer, ways, &before)).await;
}
