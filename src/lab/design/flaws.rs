//! What a host or a zone takes with it of all that writes need. This is a prediction: it gives warnings, and explains a loss
//! that was seen to be fatal, but it never decides a verdict.

use super::broken_routes::Remains;
use super::rules::{commits, store};
use super::{Design, Member, Roles};
use crate::places::{Group, GroupKind};
use crate::{Text, text};

/// What is missing after a loss.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Missing {
    StoreMajority,
    /// A node that may lead and can reach the store.
    Candidate,
    /// A standby that commits wait for.
    Confirmation,
    /// A path from the clients to the leader.
    Route,
}

/// Why a loss stops writes.
#[derive(Debug, Clone, PartialEq)]
pub struct Flaw {
    pub missing: Missing,
    pub reason: Text,
    pub remedy: Text,
}

/// Where a node would not be lost with this group.
pub(super) fn elsewhere(lost: &Group) -> Text {
    match lost.kind {
        GroupKind::Host => text!("на другом хосте", "on another host"),
        GroupKind::Zone => text!("в другой зоне", "in another zone"),
    }
}

fn prefer_remote() -> Text {
    text!("задайте `synchronous_cross_site: prefer_remote`", "set `synchronous_cross_site: prefer_remote`")
}

fn names(members: &[&Member]) -> String {
    Vec::from_iter(members.iter().map(|member| member.node.as_str())).join(", ")
}

impl Design {
    /// Why writes cannot go on without these nodes, under any leader. It has the first flaw of each kind.
    pub fn predicted_flaws(&self, lost: &Group) -> Vec<Flaw> {
        let mut all: Vec<Flaw> = Vec::new();
        let remains = self.routes.without(lost);
        for leader in self.possible_leaders() {
            let roles = self.roles_with_standbys_in(lost, &leader.node);
            // Each possible successor has its own turn in this loop.
            let leader_after = if lost.has(&leader.node) { None } else { Some(leader.node.as_str()) };
            for flaw in self.flaws_with(lost, &remains, &roles, leader_after) {
                if all.iter().all(|known| known.missing != flaw.missing) {
                    all.push(flaw);
                }
            }
        }
        all
    }

    /// Why writes cannot go on without these nodes. `leader_after` leads after the loss, if that is known.
    pub fn flaws(&self, lost: &Group, before: &Roles, leader_after: Option<&str>) -> Vec<Flaw> {
        self.flaws_with(lost, &self.routes.without(lost), before, leader_after)
    }

    fn flaws_with(&self, lost: &Group, remains: &Remains, before: &Roles, leader_after: Option<&str>) -> Vec<Flaw> {
        let all = [
            self.lost_majority(lost).or_else(|| self.lost_known_servers(lost, before)),
            self.lost_candidates(lost, before),
            leader_after.and_then(|leader| self.lost_confirmations(lost, leader)),
            self.routes.broken_by(lost, remains, leader_after),
        ];
        all.into_iter().flatten().collect()
    }

    fn members_outside(&self, lost: &Group) -> Vec<&Member> {
        self.members.iter().filter(|member| !lost.has(&member.node)).collect()
    }

    /// In failsafe mode, the leader goes on without its store as long as all members answer.
    fn needs_store(&self, lost: &Group) -> bool {
        !self.settings.failsafe_mode || self.members.iter().any(|member| lost.has(&member.node))
    }

    fn lost_majority(&self, lost: &Group) -> Option<Flaw> {
        let all = self.store.len();
        let left = self.store.iter().filter(|server| !lost.has(server)).count();
        if left == all || left >= store::majority(all) || !self.needs_store(lost) {
            return None;
        }

        let name = self.store_name;
        let reason = match (left, all) {
            (0, 1) => text!("потерян единственный сервер {name}", "the only {name} server is lost"),
            (1, _) => text!("остался 1 из {all} серверов {name}", "1 of {all} {name} servers is left"),
            _ => text!("осталось {left} из {all} серверов {name}", "{left} of {all} {name} servers are left"),
        };
        let remedy = self.remedy_for_store(lost.kind);
        Some(Flaw { missing: Missing::StoreMajority, reason, remedy })
    }

    /// The store works, but neither the leader nor a node that may replace it knows a server that is left.
    fn lost_known_servers(&self, lost: &Group, before: &Roles) -> Option<Flaw> {
        let needs_sync_standby = matches!(self.settings.sync_mode, super::SyncMode::On { .. });
        let can_lead_now =
            |node: &String| !needs_sync_standby || *node == before.leader || before.sync_standbys.contains(node);
        let candidates =
            Vec::from_iter(self.possible_leaders().filter(|it| !lost.has(&it.node) && can_lead_now(&it.node)));
        let has_server =
            |member: &&Member| member.known_servers.as_ref().is_none_or(|all| all.iter().any(|it| !lost.has(it)));
        if candidates.is_empty() || candidates.iter().any(has_server) || !self.needs_store(lost) {
            return None;
        }

        let store = self.store_name;
        let nodes = names(&candidates);
        Some(Flaw {
            missing: Missing::Candidate,
            reason: text!(
                "у {nodes} потеряны все серверы {store} из `hosts`",
                "no {store} server in `hosts` of {nodes} is left"
            ),
            remedy: text!("перечислите там все серверы", "list all servers there"),
        })
    }

    fn lost_candidates(&self, lost: &Group, before: &Roles) -> Option<Flaw> {
        if !lost.has(&before.leader) {
            return None;
        }
        let flaw = |reason, remedy| Some(Flaw { missing: Missing::Candidate, reason, remedy });
        let elsewhere = elsewhere(lost);
        let add_node = text!("добавьте узел PostgreSQL {elsewhere}", "add a PostgreSQL node {elsewhere}");

        let left = self.members_outside(lost);
        if left.is_empty() {
            let reason = text!("в кластере не осталось узлов PostgreSQL", "the cluster has no PostgreSQL node left");
            return flaw(reason, add_node);
        }

        if self.possible_leaders().all(|member| lost.has(&member.node)) {
            let reason = text!("теги не позволяют {} стать лидером", "tags keep {} from taking over", names(&left));
            return flaw(reason, text!("измените теги или {add_node}", "change the tags, or {add_node}"));
        }

        // A standby outside the group has every commit only if those inside cannot confirm one on their own.
        let lost_standbys = before.sync_standbys.iter().filter(|node| lost.has(node)).count();
        if lost_standbys == 0 || lost_standbys < self.confirmations().min(before.sync_standbys.len()) {
            return None;
        }
        let count = self.members.iter().filter(|it| it.tags.may_confirm() && lost.has(&it.node)).count();
        let reason =
            text!("вместе с лидером потеряна синхронная реплика", "a synchronous standby is lost with the leader");
        if lost.kind == GroupKind::Zone && self.member(&before.leader).is_some_and(|leader| leader.site.is_some()) {
            return flaw(reason, prefer_remote());
        }
        flaw(
            reason,
            text!(
                "разместите эту реплику {elsewhere} или задайте synchronous_node_count: {count}",
                "put that standby {elsewhere}, or set synchronous_node_count to {count}"
            ),
        )
    }

    fn lost_confirmations(&self, lost: &Group, leader: &str) -> Option<Flaw> {
        let flaw = |reason, remedy| Some(Flaw { missing: Missing::Confirmation, reason, remedy });
        let mut standbys = self.members_outside(lost);
        if standbys.len() == self.members.len() {
            return None;
        }
        standbys.retain(|member| member.node != leader);

        let confirming = standbys.iter().filter(|standby| self.may_confirm(standby, leader)).count();
        if commits::stops_writes(self.settings.sync_mode, confirming) {
            if standbys.iter().any(|standby| standby.tags.may_confirm()) {
                let reason = text!(
                    "в строгом режиме записи ждут реплику на площадке, где её не осталось",
                    "strict mode waits for a standby at a site that has none left"
                );
                return flaw(reason, prefer_remote());
            }
            let add_node = text!("добавьте узел PostgreSQL {}", "add a PostgreSQL node {}", elsewhere(lost));
            return flaw(
                text!(
                    "в строгом режиме не осталось реплики для подтверждения записей",
                    "strict mode has no standby left to confirm writes"
                ),
                match names(&standbys) {
                    tagged if tagged.is_empty() => add_node,
                    tagged => text!(
                        "разрешите {tagged} быть синхронной репликой (тег `nosync`) или {add_node}",
                        "let {tagged} be a synchronous standby (the tag `nosync`), or {add_node}"
                    ),
                },
            );
        }

        let named = self.members.iter().find(|member| member.node == leader)?.named_standbys.as_ref()?;
        if named.is_satisfied_by(&Vec::from_iter(standbys.iter().map(|standby| standby.name.as_str()))) {
            return None;
        }
        flaw(
            text!(
                "записи на {leader} ждут реплик из `synchronous_standby_names`, а их осталось слишком мало",
                "commits on {leader} wait for the standbys in `synchronous_standby_names`, and too few of them are left"
            ),
            text!(
                "замените этот параметр на `synchronous_mode: true`",
                "replace that parameter with `synchronous_mode: true`"
            ),
        )
    }
}
