//! Finds where a loss breaks the paths from the clients to the leader, and what would mend them.

use super::flaws::{Flaw, Missing, elsewhere};
use super::routes::{Goal, Route, Routes};
use crate::places::Group;
use crate::{Text, text};

fn flaw(reason: Text, remedy: Text) -> Flaw {
    Flaw { missing: Missing::Route, reason, remedy }
}

/// The routes for writes after a loss. They are the same under every leader, and costly to find in a large design.
pub(super) struct Remains<'r> {
    /// Where clients connect, with the routes that are lost.
    entries: Vec<&'r Route>,
    /// The routes that their sessions can still pass.
    left: Vec<&'r Route>,
}

impl Routes {
    pub(super) fn without(&self, lost: &Group) -> Remains<'_> {
        let entries = self.for_writes();
        Remains { left: self.reached_from(&entries, &lost.nodes), entries }
    }

    /// Why clients cannot reach this leader without the lost nodes or, if there is no leader, why they could reach none.
    pub(super) fn broken_by(&self, lost: &Group, remains: &Remains, leader: Option<&str>) -> Option<Flaw> {
        let Remains { entries, left } = remains;
        let first = entries.first()?;
        if entries.iter().all(|route| lost.has(route.node())) {
            let names = Vec::from_iter(entries.iter().map(|route| route.node())).join(", ");
            return Some(flaw(
                text!("без {names} не осталось точки входа", "no entry point is left without {names}"),
                text!("добавьте такой же узел, как {}, {}", "add a node like {} {}", first.node(), elsewhere(lost)),
            ));
        }

        let leader = leader?;
        if left.iter().any(|route| route.connects_to(leader)) {
            return None;
        }

        // The last step of a path is lost: the leader's own PgBouncer.
        let is_next = |route: &Route| {
            entries.iter().any(|it| it.at == route.at) || left.iter().any(|it| it.connects_to(&route.at))
        };
        let own_pooler = self.all().iter().find(|route| route.goal == Goal::Node(leader.to_owned()) && is_next(route));
        if let Some(Route { at: pooler, .. }) = own_pooler {
            return Some(flaw(
                text!(
                    "пока лидер — {leader}, клиенты попадают на него только через {pooler}",
                    "while {leader} leads, clients reach it only through {pooler}"
                ),
                text!("разместите {pooler} на одном хосте с {leader}", "put {pooler} on the same host as {leader}"),
            ));
        }

        for route in left {
            let mut lost_next = self.behind(route).filter(|next| lost.has(next.node()));
            if let Some(next) = lost_next.find(|next| self.leads_to(next, leader, &[])) {
                return Some(self.broken_step(route, next, lost, leader));
            }
        }

        let last = left.last()?;
        let remedy = match last.balancer {
            Some(_) => text!("добавьте его в `servers` у {}", "add it to the `servers` of {}", last.at),
            None => text!("направьте {} на HAProxy", "point {} to HAProxy", last.at),
        };
        Some(flaw(
            text!(
                "ни одна из оставшихся точек входа не ведёт на {leader}",
                "no remaining entry point leads to {leader}"
            ),
            remedy,
        ))
    }

    /// The flaw of a route that is left, but passes its sessions on to one that is lost.
    fn broken_step(&self, from: &Route, to: &Route, lost: &Group, leader: &str) -> Flaw {
        let is_spare = |route: &&Route| {
            route.goal == Goal::Leader
                && route.balancer.is_some() == to.balancer.is_some()
                && self.leads_to(route, leader, &lost.nodes)
        };
        let spare = self.all().iter().find(is_spare).map(|route| &route.at);

        let name = &from.at;
        let remedy = match (spare, &from.balancer) {
            (Some(spare), None) => text!("напишите у {name} `to: {spare}`", "write `to: {spare}` for {name}"),
            (Some(spare), Some(_)) => {
                text!("добавьте {spare} в `servers` у {name}", "add {spare} to the `servers` of {name}")
            }
            (None, _) => text!(
                "добавьте такой же узел, как {}, на хост узла {name} и направьте {name} на него",
                "add a node like {} on the host of {name}, and point {name} to it",
                to.node()
            ),
        };
        flaw(text!("{name} подключается к {}", "{name} connects to {}", to.at), remedy)
    }
}
