//! `/switchover` and `/failover`: checks whether the request is possible, writes the failover key and reports the
//! result.

use std::time::Duration;

use serde_json::{Map, Value};

use super::answer::Answer;
use super::{Shared, current, http, peers, schedule};
use crate::cluster::{Cluster, Failover};
use crate::config::SyncMode;
use crate::decide::{ANY_VERSION, Preparation, View, Write};

/// The result is awaited for twice this time, or twice loop_wait if that is longer.
const OUTCOME_TIMEOUT: Duration = Duration::from_secs(10);

/// A request for a switchover or failover.
#[derive(Debug)]
struct Handover {
    switchover: bool,
    leader: Option<String>,
    candidate: Option<String>,
    /// Only without a candidate.
    site: Option<String>,
    schedule: Option<schedule::Scheduled>,
}

impl Handover {
    fn action(&self) -> &'static str {
        if self.switchover { "switchover" } else { "failover" }
    }
}

pub(super) async fn ask(switchover: bool, request: &mut http::Request, shared: &Shared) -> Result<Answer, Answer> {
    let body = request.json(false).await?;
    let view = current::or_last(shared).await;
    let handover = read(switchover, &body, view.settings.pause)?;
    tracing::info!(
        "received {} request with leader={} candidate={} site={} scheduled_at={}",
        handover.action(),
        handover.leader.as_deref().unwrap_or("None"),
        handover.candidate.as_deref().unwrap_or("None"),
        handover.site.as_deref().unwrap_or("None"),
        handover.schedule.as_ref().map_or("None", |schedule| schedule.text.as_str()),
    );
    let none = Cluster::default();
    let cluster = view.dcs.cluster.as_ref().unwrap_or(&none);
    if handover.schedule.is_none() {
        possible(&handover, &view, cluster, shared).await?;
    }
    Ok(perform(handover, cluster, shared).await)
}

/// Parses the request and rejects it if it can never be fulfilled.
fn read(switchover: bool, body: &Map<String, Value>, paused: bool) -> Result<Handover, Answer> {
    let text = |key: &str| body.get(key).and_then(Value::as_str).map(str::to_owned).filter(|text| !text.is_empty());
    let leader = text("leader");
    let candidate = text("candidate").or_else(|| text("member"));
    let site = text("site").filter(|_| candidate.is_none());
    let scheduled_at = body.get("scheduled_at").filter(|value| crate::config::flag(Some(value)) != Some(false));
    let scheduled_at = scheduled_at.filter(|value| !value.is_null() && value.as_str() != Some(""));
    let no = |why: &str| Err(Answer::text(400, why));
    if !switchover && candidate.is_none() {
        return no("Failover could be performed only to a specific candidate");
    }
    if switchover && leader.is_none() {
        return no("Switchover could be performed only from a specific leader");
    }
    let schedule = match scheduled_at {
        None => None,
        Some(_) if !switchover => return no("Failover can't be scheduled"),
        Some(_) if paused => return no("Can't schedule switchover in the paused state"),
        Some(at) => Some(schedule::parse(at.as_str().unwrap_or_default(), "switchover", jiff::Timestamp::now())?),
    };
    if paused && candidate.is_none() {
        return no("Switchover is possible only to a specific candidate in a paused state");
    }
    if leader == candidate {
        return no("Switchover target and source are the same");
    }
    if !switchover && leader.is_some() {
        tracing::warn!("received failover request with leader specified - performing switchover instead");
    }
    Ok(Handover { switchover: switchover || leader.is_some(), leader, candidate, site, schedule })
}

/// Checks whether any candidate could take over now.
async fn possible(handover: &Handover, view: &View, cluster: &Cluster, shared: &Shared) -> Result<(), Answer> {
    let (members, insist) = candidates(handover, view, cluster).map_err(|why| Answer::text(412, &why))?;
    let access = shared.peers.borrow().clone();
    let list = members.into_iter().map(|(name, url)| (name, url, crate::decide::AnswerLimits::USUAL)).collect();
    let answers = peers::ask(&access, list).await.answers;

    // A standby with old data withholds its position, but an operator can choose it if nobody leads.
    let has_no_primary = cluster.leader.is_none() || cluster.unpromoted_leader().is_some();
    let is_forced = !handover.switchover && handover.candidate.is_some() && has_no_primary;
    let runs = |peer: &crate::decide::Peer| {
        peer.position.is_some() || peer.is_primary || (is_forced && peer.timeline.is_some())
    };
    let able = answers.values().flatten().any(|peer| peer.may_lead && runs(peer));
    if able { Ok(()) } else { Err(Answer::text(412, &insist)) }
}

/// The names and addresses of the candidates, and the message if none of them is suitable; or an error if there are no
/// candidates.
fn candidates(handover: &Handover, view: &View, cluster: &Cluster) -> Result<(Vec<(String, String)>, String), String> {
    let action = handover.action();
    if handover.leader.as_deref().is_some_and(|leader| cluster.leader_name() != Some(leader)) {
        return Err("leader name does not match".into());
    }
    let sync = cluster.sync();
    let synchronous = view.settings.sync_mode != SyncMode::Off && !cluster.is_quorum_mode();
    let is_sync = |name: &str| sync.has_standby(name);
    let mut members: Vec<_> = cluster.members.values().collect();
    match &handover.candidate {
        Some(candidate) => {
            if handover.switchover && synchronous && !is_sync(candidate) {
                return Err("candidate name does not match with sync_standby".into());
            }
            members.retain(|member| member.name == *candidate);
            if members.is_empty() {
                return Err("candidate does not exists".into());
            }
        }
        None if synchronous => {
            members.retain(|member| is_sync(&member.name));
            if members.is_empty() {
                return Err(format!("{action} is not possible: can not find sync_standby"));
            }
        }
        None => {
            members.retain(|member| cluster.leader_name() != Some(&member.name) && !member.data.api_url.is_empty());
            if members.is_empty() {
                return Err(format!("{action} is not possible: cluster does not have members except leader"));
            }
        }
    }
    if let Some(site) = &handover.site {
        members.retain(|member| member.data.site.as_ref() == Some(site));
        if members.is_empty() {
            let needed = if synchronous { "synchronous standby" } else { "replica" };
            return Err(format!("{action} is not possible: the site {site} has no {needed}"));
        }
    }
    let list = members.into_iter().map(|member| (member.name.clone(), member.data.api_url.clone())).collect();
    Ok((list, format!("{action} is not possible: no good candidates have been found")))
}

async fn perform(handover: Handover, cluster: &Cluster, shared: &Shared) -> Answer {
    let scheduled_at = handover.schedule.as_ref().map(|schedule| schedule.text.clone());
    let failover = Failover {
        leader: handover.leader.clone(),
        candidate: handover.candidate.clone(),
        site: handover.site.clone(),
        scheduled_at,
    };
    let plan = |cluster: &Cluster| {
        // As in Patroni, a user's request replaces the key regardless of its content.
        let version = cluster.failover.as_ref().map(|_| ANY_VERSION);
        (Some(Write::Failover { failover: failover.clone(), version }), Answer::text(202, "Switchover scheduled"))
    };
    match current::change(shared, &plan).await {
        None => Answer::text(503, "failed to write failover key into DCS"),
        Some(scheduled) if handover.schedule.is_some() => scheduled,
        Some(_) => watch(&handover, &failover, cluster, shared).await,
    }
}

/// Waits for the result and reports it with Patroni's messages. The view already contains the request.
async fn watch(handover: &Handover, request: &Failover, before: &Cluster, shared: &Shared) -> Answer {
    let mut views = shared.view.clone();
    let patience = views.borrow().settings.loop_wait.max(OUTCOME_TIMEOUT) * 2;
    let outcome = views.wait_for(|view| {
        let Some(cluster) = view.dcs.cluster.as_ref().filter(|_| view.dcs.reachable) else { return false };
        let is_dropped = cluster.failover().is_none() && cluster.leader.is_some() && !request.ends_a_wait(before);
        is_dropped || request.new_leader(before, cluster).is_some()
    });
    let passive = if handover.switchover { "Switchover" } else { "Failover" };
    let expires = async {
        // The leader's checks and what follows them have their own limits.
        let mut views = shared.view.clone();
        tokio::time::sleep(patience).await;
        if views.borrow().facts.preparation != Preparation::NotBegun {
            let _ = views.wait_for(|view| !matches!(view.facts.preparation, Preparation::RunningSince(_))).await;
            let outage = crate::decide::patience(&views.borrow());
            tokio::time::sleep(outage + patience).await;
        }
    };
    let view = tokio::select! {
        Ok(view) = async { outcome.await.map(|view| view.clone()) } => view,
        () = expires => return Answer::text(503, &format!("{passive} status unknown")),
    };
    let leader = view.dcs.cluster.as_ref().and_then(|cluster| request.new_leader(before, cluster));
    let site = leader.and_then(|leader| view.dcs.cluster.as_ref()?.members.get(leader)?.data.site.as_deref());
    match leader {
        Some(leader) => Answer::text(200, &result_text(handover, leader, site)),
        None => match &view.facts.preparation {
            Preparation::Refused(why) => Answer::text(503, &format!("{passive} failed: {why}")),
            _ => Answer::text(503, &format!("{passive} failed")),
        },
    }
}

/// Only the requested node or site is a success: a script may go on to shut the other site down.
fn result_text(handover: &Handover, leader: &str, leaders_site: Option<&str>) -> String {
    let (done, capitalised) = if handover.switchover { ("switched", "Switched") } else { ("failed", "Failed") };
    let missed = match (&handover.candidate, &handover.site) {
        (Some(candidate), _) if candidate != leader => candidate.clone(),
        (None, Some(site)) if Some(site.as_str()) != leaders_site => format!("the site {site}"),
        _ => return format!("Successfully {done} over to \"{leader}\""),
    };
    format!("{capitalised} over to \"{leader}\" instead of \"{missed}\"")
}

pub(super) async fn cancel(shared: &Shared) -> Answer {
    let plan = |cluster: &Cluster| match cluster.failover.as_ref().filter(|key| key.value.scheduled_at.is_some()) {
        Some(key) => {
            let write = Write::Failover { failover: Failover::default(), version: Some(key.version) };
            (Some(write), Answer::text(200, "scheduled switchover deleted"))
        }
        None => (None, Answer::text(404, "no switchover is scheduled")),
    };
    current::change(shared, &plan).await.unwrap_or_else(|| Answer::error(409, "Conflict"))
}

#[cfg(test)]
mod tests {
    use super::super::answer::Body;
    use super::*;
    use crate::cluster::Sync;
    use crate::decide::testing;

    fn response(answer: Answer) -> (u16, String) {
        let Body::Text(text) = answer.body else { panic!("{answer:?}") };
        (answer.code, text)
    }

    fn refused(switchover: bool, body: &str, paused: bool) -> (u16, String) {
        let body: Map<String, Value> = serde_json::from_str(body).unwrap();
        response(read(switchover, &body, paused).unwrap_err())
    }

    #[test]
    fn a_leader_at_another_site_is_no_success() {
        let body = serde_json::from_str(r#"{"leader": "pg1", "site": "b"}"#).unwrap();
        let handover = read(true, &body, false).unwrap();
        assert_eq!(result_text(&handover, "pg3", Some("b")), r#"Successfully switched over to "pg3""#);
        assert_eq!(result_text(&handover, "pg2", Some("a")), r#"Switched over to "pg2" instead of "the site b""#);
    }

    #[test]
    fn invalid_requests_are_rejected_with_patronis_messages_in_the_same_order() {
        for (switchover, body, paused, code, text) in [
            (false, r#"{"foo": 1}"#, false, 400, "Failover could be performed only to a specific candidate"),
            (
                false,
                r#"{"member": "b", "scheduled_at": "2199-01-01T00:00:00Z"}"#,
                false,
                400,
                "Failover can't be scheduled",
            ),
            (true, r#"{"candidate": "b"}"#, false, 400, "Switchover could be performed only from a specific leader"),
            (true, r#"{"leader": "a", "candidate": "a"}"#, false, 400, "Switchover target and source are the same"),
            (
                true,
                r#"{"leader": "a", "scheduled_at": "2199-01-01T00:00:00Z"}"#,
                true,
                400,
                "Can't schedule switchover in the paused state",
            ),
            (
                true,
                r#"{"leader": "a"}"#,
                true,
                400,
                "Switchover is possible only to a specific candidate in a paused state",
            ),
            (
                true,
                r#"{"leader": "a", "scheduled_at": 5}"#,
                false,
                422,
                "Unable to parse scheduled timestamp. It should be in an unambiguous format, e.g. ISO 8601",
            ),
        ] {
            assert_eq!(refused(switchover, body, paused), (code, text.to_owned()), "{body}");
        }
        let body: Map<String, Value> = serde_json::from_str(r#"{"leader": "a", "candidate": "b"}"#).unwrap();
        assert!(read(false, &body, false).unwrap().switchover, "a failover from a leader is a switchover");
    }

    #[test]
    fn candidates_depend_on_the_synchronous_mode() {
        let ask = |view: &View, switchover, leader: Option<&str>, candidate: Option<&str>| {
            let (leader, candidate) = (leader.map(Into::into), candidate.map(Into::into));
            let handover = Handover { switchover, leader, candidate, site: None, schedule: None };
            candidates(&handover, view, view.dcs.cluster.as_ref().unwrap())
        };
        let view = testing::primary();
        let names = |list: Result<(Vec<(String, String)>, String), String>| {
            list.map(|(list, _)| list.into_iter().map(|(name, _)| name).collect::<Vec<_>>())
        };
        assert_eq!(names(ask(&view, true, Some("pg1"), None)).unwrap(), ["pg2"]);
        assert_eq!(names(ask(&view, true, Some("pg2"), None)).unwrap_err(), "leader name does not match");
        let why = "candidate name does not match with sync_standby";
        assert_eq!(names(ask(&view, true, Some("pg1"), Some("pg9"))).unwrap_err(), why);
        assert_eq!(names(ask(&view, false, None, Some("pg9"))).unwrap_err(), "candidate does not exists");
        let mut view = testing::primary();
        testing::set_sync(&mut view, Sync::new("pg1", []));
        let why = "switchover is not possible: can not find sync_standby";
        assert_eq!(names(ask(&view, true, Some("pg1"), None)).unwrap_err(), why);
        view.settings.sync_mode = SyncMode::Off;
        assert_eq!(names(ask(&view, true, Some("pg1"), None)).unwrap(), ["pg2"]);
        view.dcs.cluster.as_mut().unwrap().members.shift_remove("pg2");
        let why = "switchover is not possible: cluster does not have members except leader";
        assert_eq!(names(ask(&view, true, Some("pg1"), None)).unwrap_err(), why);
    }
}
