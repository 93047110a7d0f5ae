//! The step `haproxy`.

use super::prelude::*;
use crate::text;
use crate::types::cluster;

/// Read HAProxy's statistics.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HaproxyStep {
    /// The HAProxy node [default: `proxy`].
    #[serde(default = "proxy")]
    pub on: String,
}

fn proxy() -> String {
    "proxy".to_owned()
}

impl Action for HaproxyStep {
    fn properties(&self) -> Properties {
        Properties { targets: &["on"], needs: Needs { postgres: 1, haproxy: 1, ..default() }, ..default() }
    }

    fn result_type() -> Type {
        let mut server = cluster::server();
        server.push(or_none("node", Type::Text, "its node, if the deployment has a node with this name"));
        server.push(field("settled", Type::Bool, "whether it was checked and is not in transition"));
        let pool = [
            field("servers", Type::list(Type::record(server)), "the servers, in the order of haproxy.cfg"),
            field("up", Type::list(Type::Text), "the names of the servers that are up"),
            field("down", Type::list(Type::Text), "the names of the other servers"),
        ];
        let ports =
            field("ports", Type::map(Type::record(pool.clone())), "the same for each other entry point, by name");
        Type::record(pool.into_iter().chain([ports]))
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        Preview::new(text!("читает статистику HAProxy", "reads HAProxy's statistics"), json!("haproxy"), None)
    }
}
