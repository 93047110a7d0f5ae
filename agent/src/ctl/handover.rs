//! `switchover` and `failover`.

use std::time::Duration;

use serde_json::json;

use super::members::{self, Role, is_paused, is_synchronous};
use super::remote::{LONG_LIMIT, Remote};
use super::terminal::{ask, require, say};
use super::{Error, list, obstacles, options, time};
use crate::cluster::{Cluster, Failover, Member};
use crate::decide::{ANY_VERSION, Write};

pub async fn switchover(remote: &Remote, options: &options::Switchover) -> Result<(), Error> {
    let (cluster, scope, force) = (begin(remote).await?, &remote.name, options.failover.force);
    let current = cluster.leader_name().ok_or_else(|| Error::refused("This cluster has no leader"))?;
    let leader = match &options.leader {
        Some(leader) => leader.clone(),
        None if force => current.to_owned(),
        None => ask(if cluster.is_standby_cluster() { "Standby Leader" } else { "Primary" }, Some(current))?,
    };
    if leader != current {
        return Err(Error::Refused(format!("Member {leader} is not the leader of cluster {scope}")));
    }
    let candidate = candidate(&cluster, scope, "switchover", &options.failover)?;
    let question = "When should the switchover take place (e.g. {} ) ";
    let scheduled_at = time::schedule(options.scheduled.as_deref(), force, question)?;
    let (action, refusal) = match &scheduled_at {
        Some(_) if is_paused(&cluster) => return Err(Error::refused("Can't schedule switchover in the paused state")),
        Some(at) => (format!("schedule switchover of cluster {scope} at {at}"), "Aborting scheduled switchover"),
        None => (format!("switchover cluster {scope}"), "Aborting switchover"),
    };
    let site = options.failover.site.clone().filter(|_| candidate.is_none());
    let request = Failover { leader: Some(leader), candidate, site, scheduled_at };
    let moves = change_of_site(&cluster, &request);
    require(force, &format!("Are you sure you want to {action}, demoting current leader {current}{moves}?"), refusal)?;
    perform(remote, &cluster, request).await
}

pub async fn failover(remote: &Remote, options: &options::Failover) -> Result<(), Error> {
    let (cluster, scope) = (begin(remote).await?, &remote.name);
    let missing = || Error::refused("Failover could be performed only to a specific candidate");
    let name = candidate(&cluster, scope, "failover", options)?.ok_or_else(missing)?;
    if is_synchronous(&cluster) && cluster.sync().is_active() && !cluster.sync().names(&name) {
        let question = format!("Are you sure you want to failover to the asynchronous node {name}?");
        require(options.force, &question, "Aborting failover")?;
    }
    let demoted = match cluster.leader_name() {
        Some(leader) if leader == name => format!(", promoting {name} without the WAL that only its archive has"),
        Some(leader) => format!(", demoting current leader {leader}"),
        None => String::new(),
    };
    let request = Failover { candidate: Some(name), ..Failover::default() };
    let moves = change_of_site(&cluster, &request);
    let question = format!("Are you sure you want to failover cluster {scope}{demoted}{moves}?");
    require(options.force, &question, "Aborting failover")?;
    perform(remote, &cluster, request).await
}

/// The end of the question, if the leader is going to leave its site.
fn change_of_site(cluster: &Cluster, request: &Failover) -> String {
    let candidate = request.candidate.as_ref().and_then(|name| cluster.members.get(name));
    let target = candidate.map_or(request.target_site(), |member| member.data.site.as_deref());
    match (cluster.current_site(), target) {
        (Some(from), Some(to)) if from != to => format!(", and move the leader from site {from} to site {to}"),
        _ => String::new(),
    }
}

async fn begin(remote: &Remote) -> Result<Cluster, Error> {
    let cluster = remote.keys().await?;
    say("Current cluster topology")?;
    list::show(remote, &cluster)?;
    Ok(cluster)
}

/// The member that the user has chosen, if any.
fn candidate(
    cluster: &Cluster,
    scope: &str,
    action: &str,
    options: &options::Failover,
) -> Result<Option<String>, Error> {
    let unpromoted = cluster.unpromoted_leader().filter(|_| action == "failover");
    let mut replicas = members::with_role(cluster, Role::Replica);
    replicas.extend(unpromoted);
    if let Some(site) = &options.site {
        replicas.retain(|member| member.data.site.as_ref() == Some(site));
        if replicas.is_empty() {
            return Err(Error::Refused(format!("No candidates found to {action} to: the site {site} has no replica")));
        }
    }
    if !replicas.iter().any(|it| it.data.may_lead()) {
        let why = if replicas.is_empty() { "there is no replica" } else { "all replicas are tagged as nofailover" };
        return Err(Error::Refused(format!("No candidates found to {action} to: {why}")));
    }
    let name = match &options.candidate {
        Some(name) => name.clone(),
        None if options.force => String::new(),
        None => ask(&offer(cluster, &replicas, action == "switchover"), Some(""))?,
    };
    if name.is_empty() {
        Ok(None)
    } else if cluster.leader_name() == Some(&name) && unpromoted.is_none() {
        Err(Error::Refused(format!("Member {name} is already the leader of cluster {scope}")))
    } else if !members::named(cluster, scope, &name)?.data.may_lead() {
        Err(Error::Refused(format!("Member {name} of cluster {scope} is tagged as nofailover")))
    } else if let Some(site) = options.site.as_ref().filter(|_| replicas.iter().all(|member| member.name != name)) {
        Err(Error::Refused(format!("Member {name} is not at the site {site}")))
    } else {
        Ok(Some(name))
    }
}

/// The question for a candidate. It names none that the mode excludes.
fn offer(cluster: &Cluster, replicas: &[&Member], is_switchover: bool) -> String {
    let is_able = |it: &Member| it.data.may_lead() && (!is_switchover || obstacles::is_allowed_by_mode(cluster, it));
    let mut names = Vec::from_iter(replicas.iter().filter(|it| is_able(it)).map(|it| format!("'{}'", it.name)));
    names.sort();
    format!("Candidate [{}]", names.join(", "))
}

async fn perform(remote: &Remote, cluster: &Cluster, request: Failover) -> Result<(), Error> {
    let (action, title) =
        if request.leader.is_some() { ("switchover", "Switchover") } else { ("failover", "Failover") };
    let Some(member) = answering(remote, cluster).await else {
        say(time::stamped(&format!("Could not {action} using Patroni api, falling back to DCS")))?;
        return through_store(remote, cluster, request).await;
    };
    let mut body = json!({"candidate": request.candidate});
    for (key, value) in [("leader", &request.leader), ("site", &request.site), ("scheduled_at", &request.scheduled_at)]
    {
        value.iter().for_each(|value| body[key] = json!(value));
    }
    // If the answer is lost, the request may have arrived. So it is not sent again.
    let reply = remote.call(member, &format!("POST {action}"), Some(&body), LONG_LIMIT).await?;
    if ![200, 202].contains(&reply.code) {
        // The leader may still be stopping, so a script must not conclude that it stays.
        if reply.text.contains("status unknown") {
            say(format!("{title} result unknown, details: {}, {}", reply.code, reply.text))?;
            return Err(Error::Reported);
        }
        say(format!("{title} failed, details: {}, {}", reply.code, reply.text))?;
        let lacks_reason = [412, 503].contains(&reply.code) && !reply.text.starts_with(&format!("{title} failed: "));
        return Err(if lacks_reason { explained(remote, &request).await } else { Error::Reported });
    }
    say(time::stamped(&reply.text))?;
    list::show(remote, &remote.keys().await?)?;
    // Another member has become the leader.
    super::error::unless_failed(reply.text.contains("\" instead of \""))
}

/// Any member accepts the request, so one that hangs is passed over.
async fn answering<'c>(remote: &Remote, cluster: &'c Cluster) -> Option<&'c Member> {
    for member in members::leader_first(cluster) {
        if remote.call(member, "GET liveness", None, crate::api::peers::LIMIT).await.is_ok() {
            return Some(member);
        }
    }
    None
}

/// Stores the request, and waits until the agents have dealt with it.
async fn through_store(remote: &Remote, before: &Cluster, request: Failover) -> Result<(), Error> {
    let version = before.failover.as_ref().map(|_| ANY_VERSION);
    remote.write(&Write::Failover { failover: request.clone(), version }).await?;
    for _ in 0..members::loop_wait(before).max(10) * 3 {
        let now = remote.keys().await?;
        let new = request.new_leader(before, &now);
        if request.scheduled_at.is_some() || new.is_some() {
            list::show(remote, &now)?;
            let is_other = new.zip(request.candidate.as_deref()).is_some_and(|(new, wanted)| new != wanted);
            return super::error::unless_failed(is_other);
        }
        if now.failover().is_none() && now.leader.is_some() && !request.ends_a_wait(before) {
            return Err(Error::refused("the agents have rejected the request; the leader's log has the reason"));
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    Err(Error::refused("the request is stored, but no agent has carried it out yet"))
}

/// Why the candidates cannot take over.
async fn explained(remote: &Remote, request: &Failover) -> Error {
    let Ok(cluster) = remote.keys().await else { return Error::Reported };
    let mut reasons = Vec::new();
    for member in members::with_role(&cluster, Role::Replica) {
        if request.candidate.as_ref().is_none_or(|name| *name == member.name) {
            let mut found = obstacles::of(&cluster, member, request.leader.is_some());
            found.extend(match remote.status(member).await {
                Ok(status) => obstacles::of_status(&status),
                Err(error) => Some(error.to_string()),
            });
            reasons
                .extend((!found.is_empty()).then(|| format!("{} cannot take over: {}", member.name, found.join("; "))));
        }
    }
    if reasons.is_empty() {
        return Error::refused("the keys show no obstacle; the leader's log has the reason");
    }
    Error::Refused(reasons.join(". "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{DynamicConfig, MemberData, Sync, Versioned};

    #[test]
    fn a_switchover_offers_only_synchronous_standbys() {
        let member = |name: &str| Member { name: name.into(), session: 0, data: MemberData::default() };
        let (pg2, pg3) = (member("pg2"), member("pg3"));
        let offered = |mode: &str, is_switchover| {
            let config = DynamicConfig::parse(json!({"synchronous_mode": mode}).to_string().as_bytes());
            let config = config.map(|value| Versioned { value, version: 0 });
            let sync = Some(Versioned { value: Sync::new("pg1", ["pg3".into()]), version: 0 });
            offer(&Cluster { config, sync, ..Cluster::default() }, &[&pg3, &pg2], is_switchover)
        };

        assert_eq!(offered("on", true), "Candidate ['pg3']");
        for (mode, is_switchover) in [("on", false), ("off", true), ("quorum", true)] {
            assert_eq!(offered(mode, is_switchover), "Candidate ['pg2', 'pg3']", "{mode}");
        }
    }
}
