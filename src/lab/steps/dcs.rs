//! The step `dcs`.

use super::prelude::*;
use crate::expr;
use crate::text;

/// The cluster's keys in the DCS (Patroni 4.1). `members` and `optime` have further keys below them.
const KEYS: [&str; 10] =
    ["config", "failover", "failsafe", "history", "initialize", "leader", "members", "optime", "status", "sync"];

/// Read a key of the cluster in the DCS.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DcsStep {
    /// The key, such as `leader`, `sync` or `members/NAME`; a template.
    pub get: String,
    /// Whether to delete the key after reading it [default: false].
    #[serde(default)]
    pub delete: bool,
    /// The cluster (its `scope`) whose key is read; a template [default: the first one].
    #[serde(default)]
    pub of: Option<String>,
    /// A server of the store that is also asked for its `role`; a template.
    #[serde(default)]
    pub server: Option<String>,
}

impl Action for DcsStep {
    fn properties(&self) -> Properties {
        let needs = Needs { dcs: 1, ..default() };
        Properties {
            targets: &["server"],
            templates: &["get", "of"],
            clusters: &["of"],
            needs,
            runs_once: self.delete,
            ..default()
        }
    }

    fn damage(&self, _: &Known<'_>) -> Vec<Damage> {
        if !self.delete {
            return Vec::new();
        }
        // Without one of its keys, a cluster can elect another leader.
        vec![Damage::Configuration, Damage::Failover, Damage::Interruption]
    }

    fn preview(&self, fill: Fill<'_>) -> Preview {
        let key = fill(&self.get);
        let summary = match self.delete {
            true => text!("удаляет из DCS ключ `{key}`", "deletes the key `{key}` from the DCS"),
            false => text!("читает в DCS ключ `{key}`", "reads the key `{key}` from the DCS"),
        };
        let verb = if self.delete { "delete" } else { "dcs" };
        Preview::new(summary, json!({verb: {"key": key}}), None)
    }

    /// Reports a misspelled key. Other keys can exist, because clients can create them.
    fn mistakes(&self) -> Vec<Mistake> {
        let key = self.get.trim_matches('/').split('/').next().unwrap_or_default();
        let near = typo(key, KEYS).filter(|_| !expr::is_template(key) && !KEYS.contains(&key));
        let message = text!("у кластера нет ключа `{key}` в DCS", "the cluster has no key `{key}` in the DCS");
        Vec::from_iter(near.map(|near| Mistake::new(Code::UnknownName, &["get"], message, did_you_mean(near))))
    }
}
