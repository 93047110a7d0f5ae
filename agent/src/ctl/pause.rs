//! `pause` and `resume`.

use std::time::Duration;

use serde_json::{Value, json};

use super::Error;
use super::members::{self, is_paused};
use super::remote::{LIMIT, Remote, Reply};
use super::terminal::{say, warn};
use crate::cluster::Cluster;

pub async fn set(remote: &Remote, pause: bool, wait: bool) -> Result<(), Error> {
    let cluster = remote.keys().await?;
    if is_paused(&cluster) == pause {
        return Err(Error::refused(if pause { "Cluster is already paused" } else { "Cluster is not paused" }));
    }
    let action = if pause { "pause" } else { "resume" };
    let reply = patch(remote, &cluster, &json!({"pause": pause.then_some(true)})).await?;
    if reply.code != 200 {
        say(format!("Failed: {action} cluster management status code={}, ({})", reply.code, reply.text))?;
        return Err(Error::Reported);
    }
    if wait {
        say(format!("'{action}' request sent, waiting until it is recognized by all nodes"))?;
        until_noticed(remote, pause, 2 * members::loop_wait(&cluster) + 5).await?;
    }
    say(format!("Success: cluster management is {action}d"))
}

/// Changes the dynamic configuration through the first member that answers. A patch can be sent twice.
pub async fn patch(remote: &Remote, cluster: &Cluster, patch: &Value) -> Result<Reply, Error> {
    for member in members::leader_first(cluster) {
        match remote.call(member, "PATCH config", Some(patch), LIMIT).await {
            Ok(reply) => return Ok(reply),
            Err(error) => warn(&format!("Warning: {error}")),
        }
    }
    Err(Error::refused("Can not find accessible cluster member"))
}

async fn until_noticed(remote: &Remote, pause: bool, seconds: u64) -> Result<(), Error> {
    let end = tokio::time::Instant::now() + Duration::from_secs(seconds);
    loop {
        let cluster = remote.keys().await?;
        let late = Vec::from_iter(cluster.members.values().filter(|member| member.data.pause != pause));
        if late.is_empty() {
            return Ok(());
        }
        if tokio::time::Instant::now() >= end {
            let text = format!("the change is stored, but {} did not notice it in {seconds} s", members::names(&late));
            // A replica that is down reads the setting when it starts. A silent leader may yet stop its PostgreSQL.
            for member in late {
                if cluster.leader_name() == Some(&member.name) || remote.status(member).await.is_ok() {
                    return Err(Error::Refused(text));
                }
            }
            warn(&format!("Warning: {text}, and cannot be reached"));
            return Ok(());
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}
