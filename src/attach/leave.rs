//! Restores an attached cluster after the verification: starts the nodes that were running before, and drops labrun's
//! tables.

use std::collections::BTreeMap;

use labrun_deploy::{BackendKind, Deployment, NodeStatus};
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_observe::Sql;
use labrun_observe::observer::QUESTION_LIMIT;

/// The tables of labs that the user may drop.
const OF_LABS: &str = "tablename LIKE 'labrun\\_%' AND pg_has_role(tableowner, 'USAGE')";
/// The table of a drill. Its database has other users, whose tables can have any name.
const OF_DRILL: &str = "tablename = 'labrun_drill' AND schemaname = current_schema() AND tableowner = current_user";

/// The state of every node before the verification.
#[derive(Debug, Clone, Default)]
pub struct Before(BTreeMap<String, bool>);

/// Records the state of an attached cluster.
pub async fn before(deployment: &Deployment) -> Option<Before> {
    if deployment.kind() != BackendKind::Attached {
        return None;
    }
    let backend = deployment.backend();
    let mut ran = BTreeMap::new();
    for node in &deployment.nodes {
        let runs = matches!(backend.status(&node.name).await, Ok(NodeStatus::Running { .. }));
        ran.insert(node.name.clone(), runs);
    }
    Some(Before(ran))
}

impl Before {
    /// Restores that state, and returns notes about what was restored and what could not be.
    pub async fn restore(&self, deployment: &Deployment) -> Vec<Text> {
        let backend = deployment.backend();
        let mut notes = Vec::new();
        for node in self.0.iter().filter(|(_, ran)| **ran).map(|(name, _)| name) {
            let undone = match backend.status(node).await {
                Ok(NodeStatus::Running { .. } | NodeStatus::Failing { .. }) | Err(_) => continue,
                Ok(NodeStatus::Frozen) => backend.thaw(node).await,
                Ok(NodeStatus::Stopped) => backend.start(node).await,
            };
            notes.push(match undone {
                Ok(()) => text!(
                    "{node} снова запущен, как до проверки",
                    "{node} was started again, because it was running before"
                ),
                Err(error) => {
                    text!("не удалось снова запустить {node}: {error}", "could not start {node} again: {error}")
                }
            });
        }
        for client in &deployment.plan.clients {
            // While it runs, `docker compose down` cannot remove the network. `labrun destroy` reports what is left.
            let _ = backend.kill(client).await;
        }
        notes.extend(tables(deployment).await);
        notes
    }
}

/// Drops the tables that a killed labrun may have left. Does nothing if the cluster is not running.
pub async fn tidy(deployment: &Deployment) -> Option<Text> {
    match before(deployment).await?.0.values().any(|runs| *runs) {
        true => tables(deployment).await,
        false => None,
    }
}

/// Drops the tables of the checks. If there is no leader, they stay and a note says so.
async fn tables(deployment: &Deployment) -> Option<Text> {
    deployment.postgres_nodes().next()?;
    let leader = deployment.observer().look().await.leader;
    let Some(leader) = leader.as_deref().and_then(|leader| deployment.node(leader)) else {
        return Some(tables_left(text!("лидера нет", "there is no leader")));
    };
    let sql = match Sql::connect(leader.main, deployment.credentials(), QUESTION_LIMIT).await {
        Ok(sql) => sql,
        Err(error) => return Some(tables_left(error)),
    };
    let own = if deployment.is_drill() { OF_DRILL } else { OF_LABS };
    let drop = format!(
        "SET lock_timeout = '2s'; DO $$ DECLARE t record; BEGIN FOR t IN SELECT schemaname, tablename FROM pg_tables \
         WHERE {own} LOOP EXECUTE format('DROP TABLE %I.%I', t.schemaname, t.tablename); END LOOP; END $$"
    );
    sql.run(&drop).await.err().map(tables_left)
}

fn tables_left(why: impl std::fmt::Display) -> Text {
    text!("таблицы labrun_* могли остаться в базе: {why}", "tables named labrun_* may be left in the database: {why}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_lab::model::Lang;

    #[test]
    fn the_note_about_tables_has_the_error_in_its_own_language() {
        let note = tables_left(labrun_observe::SqlError::TimedOut { address: "127.0.0.1:1".parse().unwrap(), ms: 5 });
        assert!(note.get(Lang::Ru).ends_with("нет ответа за 5 мс"), "{note:?}");
        assert!(note.en().ends_with("no answer within 5 ms"), "{note:?}");
    }
}
