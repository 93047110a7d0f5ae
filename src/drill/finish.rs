//! Takes a cluster for a drill, and gives it back: restores the leader, drops the table, and compares.

use std::path::Path;

use labrun_attach::Attachment;
use labrun_deploy::check_ssh;
use labrun_lab::localized;
use labrun_record::drill::Difference;
use labrun_record::{Fact, Run, Source};
use tokio::time::Instant;

use super::claim::Claim;
use super::differences::{self, change, damage};
use super::inventory::Inventory;
use super::lab::TABLE;
use super::prepare::{attach, kinds, servers};
use super::restore::{self, PAUSE, Restoration};
use super::{Drill, DrillError, Refusal, checks, health};

/// A drill that has the cluster for itself until it is dropped.
pub struct Begun<'a> {
    /// Its deployment and its lab.
    pub attachment: Attachment,
    drill: &'a Drill,
    claim: Claim,
    before: Inventory,
}

/// How a drill has left its cluster.
#[derive(Debug)]
pub struct Ending {
    /// Why the original leader does not lead a healthy cluster.
    pub problem: Option<DrillError>,
    /// All differences, first those that need action; `None` if the cluster was not compared.
    pub differences: Option<Vec<Difference>>,
}

impl Drill {
    /// Locks the deployment and the cluster. It must still be as in the plan, since a confirmation can take long.
    pub async fn begin(&self, output: &Path, name: &str) -> Result<Begun<'_>, DrillError> {
        let attachment = attach(&self.found, &self.loaded, output, name).await?;
        let deployment = &attachment.deployment;
        let (servers, credentials) = (servers(&self.found, deployment), deployment.credentials());
        let claim = Claim::take(servers.clone(), credentials).await?;
        if !kinds(&self.faults).is_empty() {
            check_ssh(deployment, &kinds(&self.faults)).await?;
        }
        let now = restore::look(&self.apis, &self.facts.scope).await?;
        if now.roles(Some(&self.candidate))?.0.name != self.leader {
            return Err(Refusal::Changed.into());
        }
        health::check(&self.loaded, &self.nodes, &self.over_rest.observer()).await?;
        checks::check_sql(deployment, &self.found.node_of(&self.leader)).await?;
        let mut before = Inventory::read(now, &servers, credentials).await;
        before.check_complete()?;
        before.add_unlogged(&servers, credentials).await;
        self.stakes.check_no_further_rows(before.filled_unlogged())?;
        Ok(Begun { attachment, drill: self, claim, before })
    }
}

impl Begun<'_> {
    /// Ends if another drill has taken the cluster. Its leader and its table must then be left alone.
    pub async fn displaced(&self) -> Ending {
        Ending { problem: Some(self.claim.lost().await), differences: None }
    }

    /// Cleans up after the run with these facts. `tell` gets a line about each thing that takes time.
    pub async fn finish(&self, facts: &[Fact], tell: impl Fn(String)) -> Ending {
        let problem = self.restore_leader(facts, &tell).await.err();
        let is_dropped = checks::drop_table(&self.attachment.deployment).await;
        let mut all = self.compare(problem.is_none(), &tell).await.unwrap_or_else(|error| {
            vec![damage("cluster", || {
                localized!(
                    "Кластер не удалось сравнить с прежним: {error}.",
                    "The cluster could not be compared: {error}."
                )
            })]
        });
        if let Some(DrillError::NotRestored { leader, why }) = &problem {
            all.push(damage("cluster", || {
                localized!(
                    "labrun не вернул исправный кластер с лидером {leader}: {why}.",
                    "labrun did not restore a healthy cluster with the leader {leader}: {why}."
                )
            }));
        }
        if !is_dropped {
            let database = &self.drill.login.1;
            all.push(change("table", || {
                localized!(
                    "Таблица {TABLE} могла остаться в базе {database}.",
                    "The table {TABLE} may be left in the database {database}."
                )
            }));
        }
        all.sort_by_key(|difference| !difference.needs_action);
        Ending { problem, differences: Some(all) }
    }

    async fn restore_leader(&self, facts: &[Fact], tell: impl Fn(String)) -> Result<(), DrillError> {
        let (Drill { apis, leader, loaded, nodes, .. }, deployment) = (self.drill, &self.attachment.deployment);
        tell(localized!(
            "ожидание исправного кластера с лидером {leader}",
            "waiting until {leader} leads a healthy cluster"
        ));
        let restoration = Restoration {
            apis,
            before: &self.before.cluster,
            original: leader,
            login: deployment.credentials().rest.as_ref(),
            patience: restore::patience(&self.before.cluster),
            leaving: leaving(facts),
        };
        let observer = self.drill.over_rest.observer();
        let health = async || health::judge(loaded, nodes, &observer.look().await);
        let tell = |member: &str| tell(localized!("переключение на {member}", "switching over to {member}"));
        restore::restore_leader(restoration, health, tell).await
    }

    /// In a cluster that `is_restored`, consumers get time to reconnect, and the agents to copy slots.
    async fn compare(&self, is_restored: bool, tell: impl Fn(String)) -> Result<Vec<Difference>, DrillError> {
        let (drill, deployment) = (self.drill, &self.attachment.deployment);
        let (servers, credentials) = (servers(&drill.found, deployment), deployment.credentials());
        let between = |after: &Inventory| differences::between(&self.before, after, &drill.delayed);
        let patience = restore::patience(&self.before.cluster);
        let (deadline, mut was_whole, mut is_told) = (Instant::now() + patience, false, false);
        let mut after = loop {
            let after = self.before.read_again(&drill.apis, &servers, credentials).await;
            let is_whole = after.as_ref().is_ok_and(|after| between(after).iter().all(|it| !it.needs_action));
            // Twice, because a consumer that fails again and again is connected for a moment each time.
            if (is_whole && was_whole) || !is_restored || (!is_whole && Instant::now() >= deadline) {
                break after?;
            }
            if !is_whole && !std::mem::replace(&mut is_told, true) {
                tell(localized!(
                    "ожидание слотов и потребителей WAL, не дольше {} с",
                    "waiting up to {} s for slots and for the consumers of WAL",
                    patience.as_secs()
                ));
            }
            was_whole = is_whole;
            tokio::time::sleep(2 * PAUSE).await;
        };
        after.add_unlogged(&servers, credentials).await;
        let tables = differences::unlogged_tables(&self.before, &after, drill.stakes.accepts_row_loss());
        Ok([between(&after), tables].concat())
    }
}

/// Removes the outages of the faults that an agent refused. They are only the usual pauses between writes.
pub fn remove_refused_outages(run: &mut Run) {
    let requests = run.facts.iter().filter_map(Fact::operation);
    for refused in requests.filter(|request| matches!(request.response.status, Some(400..500))) {
        run.outages.retain(|outage| outage.fault_at_ms != Some(refused.at));
    }
}

/// The leader that was asked for a switchover, if the run has not seen that end.
fn leaving(facts: &[Fact]) -> Option<String> {
    let at = facts.iter().rposition(|fact| matches!(fact.source, Source::Operation { .. }))?;
    let request = facts[at].operation()?;
    let mut leaders = facts[at..].iter().filter_map(|fact| fact.cluster()?.cluster.leader);
    let is_unfinished = request.response.body.as_str().is_some_and(restore::is_unfinished)
        && leaders.all(|leader| request.response.node == leader);
    request.member.filter(|_| is_unfinished)
}
