//! The step `operate`: the requests of Patroni's REST API that change something.

use super::edit::mask_passwords;
use super::prelude::*;
use crate::clusters::{self, ALL};
use crate::text;

/// An operation of an agent, with Patroni's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Operation {
    /// Switch the leader role to another node: `POST /switchover`.
    Switchover,
    /// Restart the node's PostgreSQL, but not the agent: `POST /restart`.
    Restart,
    /// Copy the standby's data from another node again: `POST /reinitialize`.
    Reinitialize,
    /// Change the cluster's dynamic configuration: `PATCH /config`.
    Configure,
    /// Let the agent read its configuration file again: `POST /reload`.
    Reload,
}

impl Operation {
    /// Its name in labs.
    pub fn word(self) -> &'static str {
        match self {
            Operation::Switchover => "switchover",
            Operation::Restart => "restart",
            Operation::Reinitialize => "reinitialize",
            Operation::Configure => "configure",
            Operation::Reload => "reload",
        }
    }

    /// What it can damage for good.
    pub(super) fn damage(self) -> Vec<Damage> {
        match self {
            Operation::Switchover => Damage::OF_FAILOVER.into(),
            Operation::Restart => vec![Damage::Interruption],
            Operation::Reinitialize => vec![Damage::Data, Damage::Interruption],
            Operation::Configure | Operation::Reload => vec![Damage::Configuration],
        }
    }

    /// The method and path of the REST request.
    pub fn call(self) -> (&'static str, &'static str) {
        match self {
            Operation::Switchover => ("POST", "/switchover"),
            Operation::Restart => ("POST", "/restart"),
            Operation::Reinitialize => ("POST", "/reinitialize"),
            Operation::Configure => ("PATCH", "/config"),
            Operation::Reload => ("POST", "/reload"),
        }
    }
}

/// Request an operation from a node's agent through its REST API. The status of the response must be below 400, unless
/// `expect_status` specifies another one or an expression uses `status`. Later steps check the effect. The default time
/// limit is that of a failover; `within` changes it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OperateStep {
    /// The operation.
    #[serde(rename = "do")]
    pub operation: Operation,
    /// The node whose agent gets the request: a role or a node. For `switchover`, this is the current leader.
    pub on: String,
    /// For `switchover`: the new leader, a role or a node [default: the agents choose].
    #[serde(default)]
    pub to: Option<String>,
    /// For `configure`: the settings to change in the dynamic configuration. `null` removes a key. Strings are
    /// templates.
    #[serde(default)]
    pub set: Option<Map<String, Value>>,
    /// The expected status.
    #[serde(default)]
    pub expect_status: Option<u16>,
}

impl Action for OperateStep {
    fn properties(&self) -> Properties {
        Properties {
            targets: &["on", "to"],
            templates: &["set"],
            needs: Needs::cluster(if self.operation == Operation::Switchover { 2 } else { 1 }),
            runs_once: true,
            changes_roles: true,
            waits: true,
            ..default()
        }
    }

    fn damage(&self, _: &Known<'_>) -> Vec<Damage> {
        self.operation.damage()
    }

    fn preview(&self, fill: Fill<'_>) -> Preview {
        let (word, (method, path)) = (self.operation.word(), self.operation.call());
        let set = self.set.as_ref().map(|set| fill(&json!(set).to_string()));
        let request = format!("{method} {path}{}", set.as_ref().map(|set| format!(" {set}")).unwrap_or_default());
        let summary = text!("отправляет агенту запрос `{word}`", "sends the agent the request `{word}`");
        Preview::new(summary, json!({"operate": {"operation": word, "set": set}}), Some(request))
    }

    fn expectations(&self) -> Vec<String> {
        self.expect_status.iter().map(|status| format!("status == {status}")).collect()
    }

    fn mask(&mut self) {
        self.set.iter_mut().for_each(mask_passwords);
    }

    /// An operation must have exactly the options that its kind supports.
    fn mistakes(&self) -> Vec<Mistake> {
        let OperateStep { operation, on, to, set, .. } = self;
        let word = operation.word();
        let mut wrong = Vec::new();
        if to.is_some() && *operation != Operation::Switchover {
            wrong.push(("to", text!("`{word}` не принимает `to`", "`{word}` does not support `to`")));
        }
        match (set, operation) {
            (None, Operation::Configure) => {
                wrong.push(("do", text!("для `{word}` нужен ключ `set`", "`{word}` requires `set`")))
            }
            (Some(set), Operation::Configure) if set.is_empty() => {
                wrong.push(("set", text!("для `{word}` в `set` ничего не указано", "`set` of `{word}` is empty")));
            }
            (Some(_), Operation::Switchover | Operation::Restart | Operation::Reinitialize | Operation::Reload) => {
                wrong.push(("set", text!("`{word}` не принимает `set`", "`{word}` does not support `set`")));
            }
            _ => {}
        }
        if to.as_ref() == Some(on) {
            wrong.push(("to", text!("узел не может переключиться сам на себя", "a node cannot switch over to itself")));
        }
        if matches!(clusters::split(on), (ALL, Some(_))) {
            wrong.push((
                "on",
                text!("`{word}` получает агент одного узла", "`{word}` is a request to the agent of one node"),
            ));
        }
        if matches!(on.as_str(), "proxy" | "pooler" | "dcs" | "dcs_leader" | "dcs_follower") || on == ALL {
            wrong.push((
                "on",
                text!("для `{word}` нужен агент, а у `{on}` его нет", "`{word}` needs an agent, and `{on}` has none"),
            ));
        }
        let help = text!(
            "`switchover` принимает `to`, для `configure` нужен `set`, а `restart`, `reinitialize` и `reload` настроек \
             не имеют",
            "`switchover` supports `to`, `configure` requires `set`, `restart`, `reinitialize` and `reload` have no options"
        );
        wrong.into_iter().map(|(key, words)| Mistake::new(Code::FaultShape, &[key], words, &help)).collect()
    }
}
