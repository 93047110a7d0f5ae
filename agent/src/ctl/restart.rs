//! `restart`, and `flush`, which cancels what is scheduled.

use serde_json::{Map, Value};

use super::error::unless_failed;
use super::members::{self, is_paused};
use super::operate::{confirm_members, report, shown};
use super::options::{Flush, Restart};
use super::remote::{LIMIT, LONG_LIMIT, Remote};
use super::terminal::{ask, require, say};
use super::{Error, time};
use crate::cluster::{Cluster, Failover, Member};
use crate::decide::Write;

pub async fn restart(remote: &Remote, options: &Restart) -> Result<(), Error> {
    let (cluster, force) = (remote.keys().await?, options.members.force);
    let mut selected = shown(remote, &cluster, &options.members.members, options.members.role)?;
    let schedule =
        time::schedule(options.scheduled.as_deref(), force, "When should the restart take place (e.g. {}) ")?;
    selected.retain(|member| !options.pending || schedule.is_some() || member.data.pending_restart);
    if options.any && !selected.is_empty() {
        selected = vec![selected[jiff::Timestamp::now().as_microsecond() as usize % selected.len()]];
    }
    let question = match &schedule {
        None => format!("Are you sure you want to restart members {}?", members::names(&selected)),
        Some(_) if options.pending => {
            "The nodes needing a restart will be identified at the scheduled time, and might be \
                                       different from the ones showing pending restart right now. Is this fine?"
                .to_owned()
        }
        Some(at) => {
            let (names, at) = (members::names(&selected), at.replace('T', " "));
            format!("Are you sure you want to schedule restart of members {names} at {at}?")
        }
    };
    require(force, &question, if schedule.is_some() { "Aborted scheduled restart" } else { "Aborted restart" })?;
    let body = request(&cluster, options, schedule.clone())?;
    let mut has_failed = false;
    for member in selected {
        if force && schedule.is_some() && member.data.scheduled_restart.is_some() {
            has_failed |= cancel_restart(remote, member).await?;
        }
        let (name, reply) = (&member.name, remote.call(member, "POST restart", Some(&body), LONG_LIMIT).await?);
        // A member that --pending or --pg-version excludes has nothing to do.
        has_failed |= reply.code >= 300 && reply.text != "restart conditions are not satisfied";
        match reply.code {
            200 => say(format!("Success: restart on member {name}"))?,
            202 => say(format!("Success: restart scheduled on member {name}"))?,
            409 => say(format!("Failed: another restart is already scheduled on member {name}"))?,
            _ => _ = report("restart", member, &reply)?,
        }
    }
    unless_failed(has_failed)
}

fn request(cluster: &Cluster, options: &Restart, schedule: Option<String>) -> Result<Value, Error> {
    let version = match &options.pg_version {
        Some(version) => version.clone(),
        None if options.members.force => String::new(),
        None => ask("Restart if the PostgreSQL version is less than provided (e.g. 9.5.2) ", Some(""))?,
    };
    let is_version = version.contains('.') && version.split('.').all(|part| part.parse::<u16>().is_ok());
    if !version.is_empty() && !is_version {
        return Err(Error::Refused(format!("Invalid PostgreSQL version: {version}")));
    }
    if schedule.is_some() && is_paused(cluster) {
        return Err(Error::refused("Can't schedule restart in the paused state"));
    }
    let fields = [
        ("restart_pending", options.pending.then_some(Value::Bool(true))),
        ("postgres_version", (!version.is_empty()).then(|| version.into())),
        ("schedule", schedule.map(Value::from)),
        ("timeout", options.timeout.clone().map(Value::from)),
    ];
    Ok(Map::from_iter(fields.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?)))).into())
}

async fn cancel_restart(remote: &Remote, member: &Member) -> Result<bool, Error> {
    report("flush scheduled restart", member, &remote.call(member, "DELETE restart", None, LIMIT).await?)
}

pub async fn flush(remote: &Remote, options: &Flush) -> Result<(), Error> {
    let names = match options.words.split_last() {
        Some((action, _)) if action == "switchover" => return cancel_switchover(remote).await,
        Some((action, names)) if action == "restart" => names,
        _ => return Err(Error::refused("the last word must be `restart` or `switchover`")),
    };
    let (cluster, mut has_failed) = (remote.keys().await?, false);
    let selected = shown(remote, &cluster, names, options.role)?;
    confirm_members(options.force, "flush", &selected)?;
    for member in selected {
        match member.data.scheduled_restart {
            Some(_) => has_failed |= cancel_restart(remote, member).await?,
            None => say(format!("No scheduled restart for member {}", member.name))?,
        }
    }
    unless_failed(has_failed)
}

async fn cancel_switchover(remote: &Remote) -> Result<(), Error> {
    let cluster = remote.keys().await?;
    let Some(key) = cluster.failover.as_ref().filter(|key| key.value.scheduled_at.is_some()) else {
        return say("No pending scheduled switchover");
    };
    for member in members::leader_first(&cluster) {
        match remote.call(member, "DELETE switchover", None, LIMIT).await {
            Ok(reply) if reply.code == 200 => return say(format!("Success: {}", reply.text)),
            // The store must not be a way around a login that is refused.
            Ok(reply) if reply.code < 500 => return say(format!("Failed: {}", reply.text)).and(Err(Error::Reported)),
            Ok(reply) => say(format!("Failed: member={}, status_code={}, ({})", member.name, reply.code, reply.text))?,
            Err(error) => say(format!("Failed: {error}"))?,
        }
    }
    say(time::stamped(&format!("Could not find any accessible member of cluster {}", remote.name)))?;
    remote.write(&Write::Failover { failover: Failover::default(), version: Some(key.version) }).await?;
    say("Success: scheduled switchover deleted")
}
