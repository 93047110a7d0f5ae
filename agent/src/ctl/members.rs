//! Selects the members that a command is about.

use super::Error;
use crate::cluster::{Cluster, Member};
use crate::config;

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Role {
    Leader,
    Primary,
    StandbyLeader,
    Replica,
    Standby,
    Any,
}

impl Role {
    fn name(self) -> String {
        clap::ValueEnum::to_possible_value(&self).map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    fn includes(self, cluster: &Cluster, member: &Member) -> bool {
        let (leads, follows) = (cluster.leader_name() == Some(&member.name), member.data.role == "standby_leader");
        match self {
            Role::Leader => leads,
            Role::Primary => leads && !follows && !member.data.is_being_promoted(),
            Role::StandbyLeader => leads && follows,
            Role::Replica | Role::Standby => !leads,
            Role::Any => true,
        }
    }
}

pub fn with_role(cluster: &Cluster, role: Role) -> Vec<&Member> {
    cluster.members.values().filter(|member| role.includes(cluster, member)).collect()
}

/// The members with this role; if there are `names`, only those, in that order.
pub fn select<'c>(cluster: &'c Cluster, scope: &str, names: &[String], role: Role) -> Result<Vec<&'c Member>, Error> {
    let mut selected = if names.is_empty() { with_role(cluster, role) } else { Vec::new() };
    for name in names {
        let member = named(cluster, scope, name)?;
        if role.includes(cluster, member) && !selected.contains(&member) {
            selected.push(member);
        }
    }
    match (selected.is_empty(), names.is_empty(), role) {
        (false, ..) => Ok(selected),
        (_, true, Role::Any) => Err(Error::Refused(format!("{scope} cluster doesn't have any members"))),
        (_, true, _) => {
            Err(Error::Refused(format!("{scope} cluster doesn't have any members with the role {}", role.name())))
        }
        (_, false, _) => Err(Error::Refused(format!("No {} among provided members", role.name()))),
    }
}

pub fn named<'c>(cluster: &'c Cluster, scope: &str, name: &str) -> Result<&'c Member, Error> {
    cluster.members.get(name).ok_or_else(|| {
        let known = names(&with_role(cluster, Role::Any));
        Error::Refused(format!("{name} is not a member of cluster {scope}; its members: [{known}]"))
    })
}

pub fn names(members: &[&Member]) -> String {
    Vec::from_iter(members.iter().map(|member| member.name.as_str())).join(", ")
}

/// The members that have a REST API, in the order in which to ask them.
pub fn leader_first(cluster: &Cluster) -> Vec<&Member> {
    let mut all = [with_role(cluster, Role::Leader), with_role(cluster, Role::Replica)].concat();
    all.retain(|member| !member.data.api_url.is_empty());
    all
}

pub fn setting<'c>(cluster: &'c Cluster, name: &str) -> Option<&'c serde_json::Value> {
    cluster.config.as_ref()?.value.get(name)
}

pub fn is_paused(cluster: &Cluster) -> bool {
    config::flag(setting(cluster, "pause")) == Some(true)
}

/// Whether the sync key is in force. A standby cluster ignores the setting.
pub fn is_synchronous(cluster: &Cluster) -> bool {
    let is_on = cluster.is_quorum_mode() || config::flag(setting(cluster, "synchronous_mode")) == Some(true);
    is_on && !cluster.is_standby_cluster()
}

pub fn loop_wait(cluster: &Cluster) -> u64 {
    let written = setting(cluster, "loop_wait").and_then(|it| it.as_u64().or_else(|| it.as_str()?.parse().ok()));
    written.unwrap_or(10).min(3600)
}
