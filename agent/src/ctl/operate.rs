//! `reload`, `reinit`, `remove` and `version`, and what all operations on members have in common.

use std::time::{Duration, Instant};

use serde_json::json;

use super::error::unless_failed;
use super::format::Format;
use super::members::{self, Role};
use super::options::{Members, Reinit};
use super::remote::{LIMIT, LONG_LIMIT, Remote, Reply};
use super::terminal::{ask, confirm, require, say};
use super::{Error, list};
use crate::cluster::{Cluster, Member};

/// How long a member that is initialized again may be stopped or silent.
const PATIENCE: Duration = Duration::from_secs(60);
/// How often it may begin to copy, and how often to start.
const ATTEMPTS: usize = 3;

/// Shows the cluster, and selects members.
pub fn shown<'c>(
    remote: &Remote,
    cluster: &'c Cluster,
    names: &[String],
    role: Role,
) -> Result<Vec<&'c Member>, Error> {
    let selected = members::select(cluster, &remote.name, names, role)?;
    list::show(remote, cluster)?;
    Ok(selected)
}

pub fn confirm_members(force: bool, action: &str, selected: &[&Member]) -> Result<(), Error> {
    let question = format!("Are you sure you want to {action} members {}?", members::names(selected));
    require(force, &question, &format!("Aborted {action}"))
}

/// Prints the result of a request, and returns whether it has failed.
pub fn report(action: &str, member: &Member, reply: &Reply) -> Result<bool, Error> {
    let (name, has_failed) = (&member.name, reply.code >= 300);
    say(match has_failed {
        true => format!("Failed: {action} for member {name}, status code={}, ({})", reply.code, reply.text),
        false => format!("Success: {action} for member {name}"),
    })?;
    Ok(has_failed)
}

pub async fn reload(remote: &Remote, options: &Members) -> Result<(), Error> {
    let cluster = remote.keys().await?;
    let selected = shown(remote, &cluster, &options.members, options.role)?;
    confirm_members(options.force, "reload", &selected)?;
    let (mut has_failed, wait) = (false, members::loop_wait(&cluster));
    for member in selected {
        let (name, reply) = (&member.name, remote.call(member, "POST reload", None, LIMIT).await?);
        match reply.code {
            200 => say(format!("No changes to apply on member {name}"))?,
            202 => {
                say(format!("Reload request received for member {name} and will be processed within {wait} seconds"))?
            }
            _ => has_failed |= report("reload", member, &reply)?,
        }
    }
    unless_failed(has_failed)
}

pub async fn reinit(remote: &Remote, options: &Reinit) -> Result<(), Error> {
    let cluster = remote.keys().await?;
    let mut selected = shown(remote, &cluster, &options.members, Role::Replica)?;
    if options.members.is_empty() {
        if options.force {
            return Err(Error::refused("name the members to reinitialize"));
        }
        let name =
            ask(&format!("Which member do you want to reinitialize [{}]?", members::names(&selected)), Some(""))?;
        selected = members::select(&cluster, &remote.name, &[name], Role::Replica)?;
    }
    confirm_members(options.force, "reinitialize", &selected)?;
    let mut started = Vec::new();
    for member in &selected {
        let mut force = options.force;
        loop {
            let body = json!({"force": force, "from_leader": options.from_leader});
            let reply = remote.call(member, "POST reinitialize", Some(&body), LONG_LIMIT).await?;
            if !report("reinitialize", member, &reply)? {
                started.push(*member);
                break;
            }
            let is_busy = reply.text.ends_with(" already in progress");
            if force || !is_busy || !confirm("Do you want to cancel it and reinitialize anyway?")? {
                break;
            }
            force = true;
        }
    }
    if options.wait && !started.is_empty() {
        say(format!("Waiting for reinitialize to complete on: {}", members::names(&started)))?;
        for member in &started {
            until_running(remote, member).await?;
            say(format!("Reinitialize is completed on: {}", member.name))?;
        }
    }
    unless_failed(started.len() < selected.len())
}

/// A copy may take any time. The REST API reports no failures, but a state that begins again is another attempt.
async fn until_running(remote: &Remote, member: &Member) -> Result<(), Error> {
    let (mut busy_at, mut states) = (Instant::now(), Vec::<String>::new());
    // The member answers the request before it stops PostgreSQL.
    tokio::time::sleep(Duration::from_secs(2)).await;
    loop {
        let state = remote.status(member).await.map(|status| status["state"].as_str().unwrap_or_default().to_owned());
        states.extend(state.as_ref().ok().cloned());
        states.dedup();
        match state.as_deref() {
            Ok("running") => return Ok(()),
            Ok(step @ ("creating replica" | "starting"))
                if states.iter().filter(|it| *it == step).count() > ATTEMPTS =>
            {
                let name = &member.name;
                return Err(Error::Refused(format!("{name} is `{step}` again after {ATTEMPTS} failures; see its log")));
            }
            Ok("creating replica" | "starting" | "stopping") => busy_at = Instant::now(),
            _ if busy_at.elapsed() < PATIENCE => {}
            _ => return Err(Error::Refused(format!("{} is `{}`; its log has the reason", member.name, state?))),
        }
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
}

pub async fn remove(remote: &Remote, format: Format) -> Result<(), Error> {
    let (cluster, scope) = (remote.keys().await?, &remote.name);
    let table = list::members(scope, &cluster, list::Style::of(format));
    say(table.strip_suffix('\n').unwrap_or(&table))?;
    let expect = |question: &str, expected: &str, refusal: &str| match ask(question, None)? == expected {
        true => Ok(()),
        false => Err(Error::refused(refusal)),
    };
    expect("Please confirm the cluster name to remove", scope, "Cluster names specified do not match")?;
    let question =
        format!("You are about to remove all information in DCS for {scope}, please type: \"Yes I am aware\"");
    expect(&question, "Yes I am aware", "You did not exactly type \"Yes I am aware\"")?;
    if let Some(leader) = cluster.leader_name().filter(|leader| !leader.is_empty()) {
        let question = "This cluster currently is healthy. Please specify the leader name to continue";
        expect(question, leader, "You did not specify the current leader of the cluster")?;
    }
    remote.remove().await
}

pub async fn versions(remote: &Remote, names: &[String]) -> Result<(), Error> {
    say("")?;
    let (cluster, mut has_failed) = (remote.keys().await?, false);
    for member in members::select(&cluster, &remote.name, names, Role::Any)? {
        let described = remote.status(member).await.map(|status| {
            let postgres =
                status["server_version"].as_u64().map(|it| format!(" PostgreSQL {}.{}", it / 10_000, it % 100));
            format!("Patroni {}{}", status["patroni"]["version"].as_str().unwrap_or("?"), postgres.unwrap_or_default())
        });
        has_failed |= described.is_err();
        say(format!(
            "{}: {}",
            member.name,
            described.unwrap_or_else(|error| format!("failed to get version: {error}"))
        ))?;
    }
    unless_failed(has_failed)
}
