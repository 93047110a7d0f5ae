//! The step `clients`.

use super::prelude::*;
use crate::text;

/// List the clients of each PostgreSQL node of the first cluster, by user, database and `application_name`. No query text
/// leaves the servers.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClientsStep {
    /// The `sessions` of an earlier step of this kind. labrun then gives the clients of that leader 10 s to return, and
    /// names those that are on a standby or have no session. The step fails if a standby refuses the writes of a client.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub before: Value,
    /// Accept refused writes, and pass if labrun cannot find out whether there were any.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tolerate: bool,
}

impl ClientsStep {
    /// Without `pg_read_all_stats`, the `backend_type` of other users' sessions is NULL. The sessions of labrun and of the
    /// agents are left out.
    pub const QUERY: &str = "SELECT usename, datname, application_name, count(*), pg_is_in_recovery() FROM pg_stat_activity \
        WHERE usename IS NOT NULL AND datname IS NOT NULL AND coalesce(backend_type, $$client backend$$) = $$client backend$$ \
        AND application_name !~ $$^(labrun|Patroni)$$ GROUP BY 1, 2, 3 ORDER BY 1, 2, 3";
}

impl Action for ClientsStep {
    fn properties(&self) -> Properties {
        Properties {
            templates: &["before"],
            needs: Needs { postgres: 1, ..default() },
            runs_once: true,
            is_long: true,
            ..default()
        }
    }

    fn expectations(&self) -> Vec<String> {
        if self.before.is_null() {
            return Vec::new();
        }
        vec!["is_tolerated or refusing == []".to_owned()]
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        let summary =
            text!("перечисляет клиентов каждого узла PostgreSQL", "lists the clients of each PostgreSQL node");
        Preview::new(summary, json!({"clients": {}}), Some(Self::QUERY.to_owned()))
    }
}
