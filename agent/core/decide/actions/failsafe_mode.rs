//! What the leader and its members do in failsafe mode. [`failsafe`] explains why that is safe.

use indexmap::IndexMap;

use crate::clock::Moment;
use crate::cluster::Cluster;
use crate::decide::actions::decision::{Action, Chore, Decision, Write};
use crate::decide::actions::slot_upkeep;
use crate::decide::verdicts::{failsafe, slots};
use crate::decide::view::failsafe::Call;
use crate::decide::view::{JobKind, Process, View};

/// The failsafe key with all members and their REST addresses, if this node has to write it.
pub fn key(view: &View, cluster: &Cluster) -> Option<Write> {
    if !view.settings.failsafe_mode {
        return None;
    }
    let known = cluster.members.values().filter(|member| !member.data.api_url.is_empty());
    let mut members: IndexMap<_, _> = known.map(|member| (member.name.clone(), member.data.api_url.clone())).collect();
    members.entry(view.me.name.clone()).or_insert_with(|| view.me.api_url.clone());
    let key = cluster.failsafe.as_ref();
    let version = key.map(|key| key.version);
    (key.map(|key| &key.value) != Some(&members)).then_some(Write::Failsafe { members, version })
}

/// We are the leader, and the DCS is unavailable: ask the members when a third of the lease has passed, and from then
/// on every loop_wait or more often.
pub fn ask(view: &View, now: Moment) -> Option<Decision> {
    let cluster = view.dcs.cluster.as_ref()?;
    let led = cluster.leader_name() == Some(&view.me.name);
    let stops = view.job.as_ref().is_some_and(|job| job.kind == JobKind::Stop);
    let serves = view.pg.process == Process::Up && view.pg.is_primary() && !stops && !view.stopping;
    let key = cluster.failsafe.as_ref().filter(|key| key.value.contains_key(&view.me.name))?;
    if !view.settings.failsafe_mode || view.settings.pause || !led || !serves {
        return None;
    }
    let wait = now.until(failsafe::due(view, now));
    if !wait.is_zero() {
        return Some(in_between(view, cluster, now).recheck(wait));
    }
    let members = failsafe::named(view, key).into_iter().filter(|(name, _)| *name != view.me.name).collect();
    let call = Call {
        name: view.me.name.clone(),
        conn_url: view.me.conn_url.clone(),
        api_url: view.me.api_url.clone(),
        slots: view.pg.server.as_ref().map(|server| slots::published(view, cluster, server)).unwrap_or_default(),
    };
    let ask = Action::AskFailsafe { members, call };
    let mut decision = in_between(view, cluster, now);
    if !failsafe::is_active(view, now) {
        decision.status = format!("{} is not accessible: asking all members in failsafe mode", view.dcs.name);
    }
    Some(decision.then(ask))
}

/// What the leader does in the meantime, and its status. Slots of members that stream from other nodes are advanced to
/// the positions that these members have reported. No slots are created or dropped, because the known state of the DCS
/// is outdated.
fn in_between(view: &View, cluster: &Cluster, now: Moment) -> Decision {
    let mut decision = Decision::wait(match (failsafe::is_active(view, now), view.facts.failsafe_refusals) {
        (true, 0) => {
            "continue to run as a leader because failsafe mode is enabled and all members are accessible".into()
        }
        (true, _) => "failsafe mode: not all members are accessible; asking them once more before demoting".into(),
        (false, _) => format!("{} is not accessible", view.dcs.name),
    });
    if let Some(server) = view.pg.server.as_ref().filter(|_| failsafe::is_active(view, now)) {
        let mut cluster = cluster.clone();
        for (name, position) in &view.facts.failsafe_positions {
            if let Some(member) = cluster.members.get_mut(name) {
                member.data.xlog_location = member.data.xlog_location.max(Some(*position));
            }
        }
        decision.actions = slot_upkeep::chores(view, &cluster, server).into_iter().filter_map(only_advances).collect();
    }
    decision
}

/// The leader cannot reach the DCS, and we follow it because of our promise. Slots are advanced to the positions that
/// the leader has reported, so that they do not hold back WAL. No slots are created or dropped, because the known state
/// of the DCS is outdated.
pub fn follow(view: &View, now: Moment) -> Option<Decision> {
    let leader = failsafe::promised_leader(view, now)?;
    let mut cluster = view.dcs.cluster.clone()?;
    let server = view.pg.server.as_ref().filter(|server| server.in_recovery)?;
    if view.job.is_some() || view.settings.pause {
        return None;
    }
    if let Some(status) = &mut cluster.status {
        status.value.slots = Some(leader.slots.clone());
    }
    let mut decision = Decision::wait(format!("following {} in failsafe mode", leader.name));
    decision.actions = slot_upkeep::chores(view, &cluster, server).into_iter().filter_map(only_advances).collect();
    Some(decision.recheck(view.settings.loop_wait))
}

fn only_advances(action: Action) -> Option<Action> {
    match action {
        Action::Chore(Chore::Slots { advance, .. }) if !advance.is_empty() => {
            Some(Chore::Slots { create: Vec::new(), drop: Vec::new(), advance }.into())
        }
        Action::Chore(Chore::LogicalSlots { advance, .. }) if !advance.is_empty() => {
            Some(Chore::LogicalSlots { create: Vec::new(), advance }.into())
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests;
