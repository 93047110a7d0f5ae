//! `promote-cluster` and `demote-cluster`.

use std::time::Duration;

use serde_json::{Map, Value, json};

use super::options::Demote;
use super::remote::Remote;
use super::terminal::{require, say};
use super::{Error, list, pause, time};
use crate::cluster::Cluster;

/// How many seconds the leader has to change its role.
const PATIENCE: u32 = 600;

pub async fn demote(remote: &Remote, options: &Demote) -> Result<(), Error> {
    if options.host.is_none() && options.port.is_none() && options.restore_command.is_none() {
        return Err(Error::refused("At least --host, --port or --restore-command should be specified"));
    }
    let fields = [
        ("host", json!(options.host)),
        ("port", json!(options.port)),
        ("primary_slot_name", json!(options.primary_slot_name)),
        ("application_name", json!(options.application_name)),
        ("restore_command", json!(options.restore_command)),
    ];
    let given = fields.into_iter().filter(|(_, value)| !value.is_null()).map(|(key, value)| (key.to_owned(), value));
    change(remote, Some(given.collect()), options.force).await
}

/// Sets or removes the section `standby_cluster`, and waits for the leader.
pub async fn change(remote: &Remote, section: Option<Map<String, Value>>, force: bool) -> Result<(), Error> {
    let (action, noun, wanted) =
        if section.is_some() { ("demote", "demotion", "standby_leader") } else { ("promote", "promotion", "primary") };
    let cluster = remote.keys().await?;
    let leader = cluster.leader_member();
    let leader = leader.ok_or_else(|| Error::Refused(format!("Cluster has no leader, {noun} is not possible")))?;
    if leader.data.role == wanted {
        return Err(Error::refused("Cluster is already in the required state"));
    }
    say("Current cluster topology")?;
    list::show(remote, &cluster)?;
    let question = format!("Are you sure you want to {action} {} cluster?", remote.name);
    require(force, &question, &format!("Aborted cluster {noun}"))?;
    let reply = pause::patch(remote, &cluster, &json!({"standby_cluster": section})).await?;
    if reply.code != 200 {
        let scope = &remote.name;
        return Err(Error::Refused(format!(
            "Failed to {action} {scope} cluster: status code={}, ({})",
            reply.code, reply.text
        )));
    }
    for _ in 0..PATIENCE {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let now = remote.keys().await?;
        // The former primary may still be stopping.
        let former_runs = now.members.get(&leader.name).is_none_or(|former| former.data.is_running());
        if former_runs && now.leader_member().is_some_and(|it| it.data.role == wanted && it.data.is_running()) {
            say(format!("{} cluster is successfully {action}d", time::now()))?;
            return list::show(remote, &now);
        }
        say(progress(&now))?;
    }
    Err(Error::Refused(format!("the change is stored, but the {noun} has not ended after {PATIENCE} s")))
}

fn progress(cluster: &Cluster) -> String {
    let leader = cluster.leader_member().map(|leader| (leader.data.role.as_str(), leader.data.state.as_str()));
    let (unlocked, (role, state)) =
        (if leader.is_none() { "True" } else { "False" }, leader.unwrap_or(("None", "None")));
    format!("{} cluster is unlocked: {unlocked}, leader role: {role}, leader state: {state}", time::now())
}
