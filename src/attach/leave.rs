//! Restores an attached cluster after the verification: starts the nodes that were running before, and drops labrun's
//! tables.

use std::collections::BTreeMap;
use std::path::PathBuf;

use labrun_deploy::{BackendKind, Deployment, NodeStatus};
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_observe::Sql;
use labrun_observe::observer::QUESTION_LIMIT;

/// The tables with names like those of labs that the user may drop.
const OF_LABS: &str = "tablename LIKE 'labrun\\_%' AND pg_has_role(tableowner, 'USAGE')";
/// The table of a drill. Its database has other users, whose tables can have any name.
const OF_DRILL: &str = "tablename = 'labrun_drill' AND schemaname = current_schema() AND tableowner = current_user";

/// The file with the OIDs of the tables that had such names before the verification, and so belong to the user. It exists
/// until labrun has dropped its own tables, so a later command can do that for a labrun that was killed.
const USERS_TABLES: &str = "users-tables.json";

/// Whether each node ran before the verification.
#[derive(Debug, Clone, Default)]
pub struct Before(BTreeMap<String, bool>);

/// Records the state of an attached cluster.
pub async fn before(deployment: &Deployment) -> Option<Before> {
    let before = running_nodes(deployment).await?;
    if deployment.has_postgres()
        && !file_of_users_tables(deployment).exists()
        && let Ok(sql) = connect_to_leader(deployment).await
        && let Ok(tables) = find_tables(&sql, OF_LABS).await
    {
        // Without the file, no table is dropped, and a note says so.
        let oids: Vec<String> = tables.into_keys().collect();
        let _ = std::fs::write(file_of_users_tables(deployment), serde_json::json!(oids).to_string());
    }
    Some(before)
}

async fn running_nodes(deployment: &Deployment) -> Option<Before> {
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
    let may_have_left = deployment.is_drill() || file_of_users_tables(deployment).exists();
    if !may_have_left || !running_nodes(deployment).await?.0.values().any(|runs| *runs) {
        return None;
    }
    tables(deployment).await
}

/// Drops the tables of the checks. If that is not possible, they stay and a note says so.
async fn tables(deployment: &Deployment) -> Option<Text> {
    deployment.postgres_nodes().next()?;
    drop_own_tables(deployment).await.err().map(tables_left)
}

async fn drop_own_tables(deployment: &Deployment) -> Result<(), Text> {
    let sql = connect_to_leader(deployment).await?;
    let mut tables = find_tables(&sql, if deployment.is_drill() { OF_DRILL } else { OF_LABS }).await?;
    let file = file_of_users_tables(deployment);
    if !deployment.is_drill() && !tables.is_empty() {
        let listed = std::fs::read(&file).ok().and_then(|bytes| serde_json::from_slice::<Vec<String>>(&bytes).ok());
        let Some(of_user) = listed else {
            return Err(text!(
                "неизвестно, какие из них были там до проверки",
                "it is not known which of them were there before the checks"
            ));
        };
        tables.retain(|oid, _| !of_user.contains(oid));
    }

    if !tables.is_empty() {
        let names = tables.into_values().collect::<Vec<_>>().join(", ");
        sql.run(&format!("SET lock_timeout = '2s'; DROP TABLE {names}")).await.map_err(|error| Text::of(&error))?;
    }
    let _ = std::fs::remove_file(file);
    Ok(())
}

fn file_of_users_tables(deployment: &Deployment) -> PathBuf {
    deployment.dir.join(USERS_TABLES)
}

async fn connect_to_leader(deployment: &Deployment) -> Result<Sql, Text> {
    let leader = deployment.observer().look().await.leader;
    let Some(leader) = leader.as_deref().and_then(|leader| deployment.node(leader)) else {
        return Err(text!("лидера нет", "there is no leader"));
    };
    Sql::connect(leader.main, deployment.credentials(), QUESTION_LIMIT).await.map_err(|error| Text::of(&error))
}

/// The quoted names of the tables that fulfil the condition, by their OIDs. A table that a check creates anew gets another OID.
async fn find_tables(sql: &Sql, condition: &str) -> Result<BTreeMap<String, String>, Text> {
    let question = format!(
        "SELECT c.oid, format('%I.%I', schemaname, tablename) FROM pg_tables \
         JOIN pg_namespace n ON nspname = schemaname JOIN pg_class c ON relnamespace = n.oid AND relname = tablename \
         WHERE relpersistence <> 't' AND {condition}"
    );
    let found = sql.run(&question).await.map_err(|error| Text::of(&error))?;
    let mut tables = BTreeMap::new();
    for row in found.rows {
        if let [Some(oid), Some(name)] = row.as_slice() {
            tables.insert(oid.clone(), name.clone());
        }
    }
    Ok(tables)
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
