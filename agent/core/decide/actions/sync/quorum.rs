//! Quorum mode: a commit waits for any `count` of the standbys, and a node needs enough of their votes to take over
//! (Patroni's quorum commit).
//!
//! Two rules make every single step safe, whatever state the last leader or the last run of this agent has left.
//! Therefore no sequence of steps has to be completed:
//!
//! * The setting may be changed to one that the key *covers*: whichever `count` nodes of the setting have a commit,
//!   every group that is large enough to win includes at least one of them.
//! * The key may be changed to a *stricter* one, with which no node can win that could not have won with the old one.
//!   It may also be changed to a key that covers the current setting, if each winning group also includes a node that
//!   has everything that was acknowledged before that setting.

use crate::cluster::{Cluster, Sync};
use crate::decide::actions::decision::{Action, Chore, Write};
use crate::decide::actions::sync::step::Step;
use crate::decide::verdicts::sync::names::Names;
use crate::decide::verdicts::sync::setting::Promise;
use crate::decide::verdicts::sync::{in_force, pick, setting};
use crate::decide::view::{Server, View};

/// The sync key: the nodes that have a vote besides the leader, and how many votes a node needs besides its own.
#[derive(Debug, Clone, PartialEq, Default)]
struct Key {
    voters: Names,
    quorum: usize,
}

impl Key {
    fn of(sync: &Sync) -> Key {
        Key { voters: sync.standbys.iter().cloned().collect(), quorum: sync.quorum as usize }
    }

    /// Whether every winning group has all commits that are acknowledged under `promise`. The leader has all of them,
    /// so only groups without it matter.
    fn covers(&self, promise: &Promise) -> bool {
        self.quorum >= self.voters.len().min(self.voters.with(&promise.of) - promise.count)
    }

    fn is_stricter_than(&self, old: &Key) -> bool {
        self.voters.is_empty() || self.quorum >= old.quorum + self.voters.outside(&old.voters)
    }
}

/// Whether every node that the key lets win has the commits that are acknowledged under the setting `names`. In normal
/// synchronous mode the quorum is 0, so commits must wait for each standby in the key.
pub fn is_covered(sync: &Sync, names: &str) -> bool {
    Key::of(sync).covers(&setting::promise(names))
}

/// What is known about the current setting.
struct InForce {
    promise: Promise,
    /// The standbys that have everything that was acknowledged before it.
    confirmed: Names,
}

/// The next step. `Sync` already contains this node as the leader.
pub fn next_step(view: &View, cluster: &Cluster, server: &Server) -> Step {
    let key = Key::of(&cluster.sync());
    let able = pick::able(view, cluster, server.written, &server.wal_senders);
    // Nodes that may not become the leader would only make it harder to get enough votes. They are used only if there
    // are too few others.
    let count = view.settings.sync_node_count;
    let mut active = Vec::new();
    for able in &able {
        if able.member.data.may_lead() || active.len() < count {
            active.push(able.member.name.clone());
        }
    }
    let of: Names = active.into_iter().collect();
    let goal = Promise { count: count.min(of.len()), of };
    let in_force = in_force::effect(view, server).since().map(|since| {
        let has_all = able.iter().filter(|able| able.position >= since);
        let confirmed = has_all.map(|able| able.member.name.clone()).collect();
        InForce { promise: setting::promise(&server.sync_names), confirmed }
    });
    let names = if goal.count == 0 { in_force::names_without_standbys(view) } else { setting::any_of(&goal) };
    let set = in_force.is_some() && server.sync_names == names;
    match next(&key, in_force.as_ref(), set, &goal) {
        Next::Key(key) => Step::act(write(view, cluster, key)),
        Next::Setting => Step::act(Chore::SyncNames(names)),
        Next::Wait => Step { action: None, pending: true },
        Next::Nothing => Step { action: None, pending: false },
    }
}

fn write(view: &View, cluster: &Cluster, key: Key) -> Action {
    let sync = Sync::new(&view.me.name, key.voters.into_vec());
    let version = cluster.sync.as_ref().map(|sync| sync.version);
    Write::Sync { sync: Sync { quorum: key.quorum as u32, ..sync }, version }.into()
}

#[derive(Debug, PartialEq)]
enum Next {
    Key(Key),
    /// Change the setting to the goal.
    Setting,
    /// Wait until the standbys have caught up.
    Wait,
    Nothing,
}

/// `in_force` is `None` while the current setting is uncertain. `set` means that it equals the goal.
fn next(key: &Key, in_force: Option<&InForce>, set: bool, goal: &Promise) -> Next {
    let may_become = |new: &Key| {
        let proven =
            in_force.is_some_and(|now| new.covers(&now.promise) && new.voters.outside(&now.confirmed) <= new.quorum);
        new.is_stricter_than(key) || proven
    };
    let final_key = Key { voters: goal.of.clone(), quorum: goal.of.len() - goal.count };
    if *key != final_key && may_become(&final_key) {
        return Next::Key(final_key);
    }
    if !set {
        return match key.covers(goal) {
            true => Next::Setting,
            false => Next::Key(strict_enough(key, goal)),
        };
    }
    if *key == final_key {
        return Next::Nothing;
    }
    // Some standbys have not caught up yet; until then more votes are needed.
    let unsure = in_force.map_or(goal.of.len(), |now| goal.of.outside(&now.confirmed));
    let interim = Key { quorum: unsure.max(final_key.quorum), ..final_key };
    let better = key.voters.is_empty() && interim.quorum < interim.voters.len() && may_become(&interim);
    if better { Next::Key(interim) } else { Next::Wait }
}

/// A key with the same voters and enough votes to cover `goal`; only the leader if that would need all votes.
fn strict_enough(key: &Key, goal: &Promise) -> Key {
    let quorum = key.quorum.max(key.voters.with(&goal.of) - goal.count);
    if quorum < key.voters.len() { Key { quorum, ..key.clone() } } else { Key::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(quorum: usize, voters: &[&str]) -> Key {
        Key { voters: voters.iter().copied().collect(), quorum }
    }

    fn promise(count: usize, of: &[&str]) -> Promise {
        Promise { count, of: of.iter().copied().collect() }
    }

    /// All steps from `key` and `setting` to `goal`, if all standbys of the goal catch up immediately.
    fn steps(mut key: Key, mut setting: Promise, goal: Promise) -> Vec<String> {
        let mut steps = Vec::new();
        let mut sure = true;
        for _ in 0..10 {
            let in_force = sure.then(|| InForce { promise: setting.clone(), confirmed: goal.of.clone() });
            match next(&key, in_force.as_ref(), sure && setting == goal, &goal) {
                Next::Key(new) => {
                    assert_ne!(new, key);
                    key = new;
                    steps.push(format!("{} of {}", key.quorum, key.voters.clone().into_vec().join(",")));
                }
                Next::Setting => {
                    (setting, sure) = (goal.clone(), true);
                    steps.push(setting::any_of(&setting));
                }
                Next::Wait => panic!("waits, after {steps:?}"),
                Next::Nothing => return steps,
            }
        }
        panic!("no end: {steps:?}");
    }

    #[test]
    fn the_first_standbys_are_added_to_the_setting_first() {
        let found = steps(key(0, &[]), promise(0, &[]), promise(1, &["a", "b"]));
        assert_eq!(found, ["ANY 1 (a,b)", "1 of a,b"]);
    }

    #[test]
    fn another_standby_is_added_in_an_order_that_is_safe() {
        let found = steps(key(0, &["a"]), promise(1, &["a"]), promise(1, &["a", "b"]));
        assert_eq!(found, ["1 of a,b", "ANY 1 (a,b)"]);
        let found = steps(key(0, &["a"]), promise(1, &["a"]), promise(2, &["a", "b"]));
        assert_eq!(found, ["ANY 2 (a,b)", "0 of a,b"]);
    }

    #[test]
    fn a_standby_is_removed_from_the_setting_first_unless_it_is_the_last_one() {
        let found = steps(key(1, &["a", "b"]), promise(1, &["a", "b"]), promise(1, &["b"]));
        assert_eq!(found, ["ANY 1 (b)", "0 of b"]);
        let found = steps(key(0, &["a", "b"]), promise(2, &["a", "b"]), promise(1, &["b"]));
        assert_eq!(found, ["0 of b", "ANY 1 (b)"]);
        let found = steps(key(0, &["a"]), promise(1, &["a"]), promise(0, &[]));
        assert_eq!(found, ["0 of ", ""]);
    }

    #[test]
    fn a_replacement_gets_its_vote_only_after_it_has_caught_up() {
        let found = steps(key(0, &["a"]), promise(1, &["a"]), promise(1, &["b"]));
        assert_eq!(found, ["0 of ", "ANY 1 (b)", "0 of b"]);
        let found = steps(key(1, &["a", "b", "c"]), promise(2, &["a", "b", "c"]), promise(2, &["b", "c", "d"]));
        assert_eq!(found, ["2 of a,b,c", "ANY 2 (b,c,d)", "1 of b,c,d"]);
    }

    #[test]
    fn confirmations_increase_before_votes_decrease_and_votes_increase_before_confirmations_decrease() {
        let (one, two) = (promise(1, &["a", "b"]), promise(2, &["a", "b"]));
        assert_eq!(steps(key(1, &["a", "b"]), one.clone(), two.clone()), ["ANY 2 (a,b)", "0 of a,b"]);
        assert_eq!(steps(key(0, &["a", "b"]), two, one), ["1 of a,b", "ANY 1 (a,b)"]);
    }

    #[test]
    fn after_normal_synchronous_mode_the_setting_is_rewritten_even_with_the_same_standbys() {
        let goal = promise(1, &["a"]);
        let in_force = InForce { promise: goal.clone(), confirmed: goal.of.clone() };
        assert_eq!(next(&key(0, &["a"]), Some(&in_force), false, &goal), Next::Setting);
    }

    #[test]
    fn more_votes_are_needed_while_a_standby_has_not_caught_up() {
        let goal = promise(2, &["a", "b"]);
        let caught_up = |names: &[&str]| InForce { promise: goal.clone(), confirmed: names.iter().copied().collect() };
        assert_eq!(next(&key(0, &[]), Some(&caught_up(&[])), true, &goal), Next::Wait);
        assert_eq!(next(&key(0, &[]), Some(&caught_up(&["b"])), true, &goal), Next::Key(key(1, &["a", "b"])));
        assert_eq!(next(&key(1, &["a", "b"]), Some(&caught_up(&["b"])), true, &goal), Next::Wait);
        assert_eq!(
            next(&key(1, &["a", "b"]), Some(&caught_up(&["B", "a"])), true, &goal),
            Next::Key(key(0, &["a", "b"]))
        );
    }

    #[test]
    fn an_uncertain_setting_is_applied_again_before_the_key_relies_on_it() {
        let goal = promise(1, &["a"]);
        assert_eq!(next(&key(0, &[]), None, false, &goal), Next::Setting);
        assert_eq!(next(&key(0, &["a"]), None, false, &goal), Next::Setting);
    }
}
