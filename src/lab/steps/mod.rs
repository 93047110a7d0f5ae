//! The kinds of steps, one file each: the options, and an [`Action`] that tells the rest of labrun what they mean.
//!
//! `on` is a role (`leader`, `sync_standby`, `replica`, `proxy`, `pooler`, `dcs`), a node's name, or an expression that
//! returns one. Roles are resolved when the step runs. In a lab with several clusters, they belong to the first one, and
//! `ROLE@CLUSTER` selects a role in another one.

mod action;
mod application;
mod chaos;
mod clients;
mod cluster;
mod container;
pub mod damage;
mod dcs;
mod edit;
mod entry_points;
mod exec;
mod fault;
mod haproxy;
mod http;
mod logs;
mod model_query;
mod operate;
mod roles;
mod setting;
mod sql;
mod survival;
mod targets;
mod wait;
mod workload;

use std::ops::{Deref, DerefMut};

use self::prelude::{Deserialize, JsonSchema, Serialize, Value};
pub use self::{
    action::*, application::*, chaos::*, clients::*, cluster::*, container::*, dcs::*, edit::*, entry_points::*,
    exec::*, fault::*, haproxy::*, http::*, logs::*, model_query::*, operate::*, roles::*, setting::*, sql::*,
    survival::*, targets::*, wait::*, workload::*,
};

/// What the file of a step uses.
mod prelude {
    pub(super) use indexmap::IndexMap;
    pub(super) use schemars::JsonSchema;
    pub(super) use serde::{Deserialize, Serialize};
    pub(super) use serde_json::{Map, Value, json};

    pub(super) use crate::damage::{Damage, Known};
    pub(super) use crate::diagnostic::{Code, did_you_mean, listed, nearest, typo};
    pub(super) use crate::steps::action::*;

    pub(super) use crate::expr::types::Type;

    pub(super) fn default<T: Default>() -> T {
        T::default()
    }
}

macro_rules! register {
    ($($(#[doc = $doc:tt])+ $variant:ident($options:ident) = $key:tt,)+) => {
        /// The action of a step, which is the key with the same name.
        #[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
        #[allow(clippy::large_enum_variant, reason = "a lab has few steps")]
        pub enum StepAction {
            $($(#[doc = $doc])+ #[serde(rename = $key)] $variant($options),)+
        }

        impl StepAction {
            /// The keys of all kinds.
            pub const KINDS: &[&str] = &[$($key),+];

            /// Its key in a check.
            pub fn kind(&self) -> &'static str {
                match self { $(StepAction::$variant(_) => $key,)+ }
            }
        }

        impl Deref for StepAction {
            type Target = dyn Action;

            fn deref(&self) -> &Self::Target {
                match self { $(StepAction::$variant(step) => step,)+ }
            }
        }

        impl DerefMut for StepAction {
            fn deref_mut(&mut self) -> &mut Self::Target {
                match self { $(StepAction::$variant(step) => step,)+ }
            }
        }
    };
}

register! {
    /// Run SQL.
    Sql(SqlStep) = "sql",
    /// Send a request to the REST API of an agent, or to another HTTP endpoint of a node.
    Http(HttpStep) = "http",
    /// Read the DCS.
    Dcs(DcsStep) = "dcs",
    /// Read HAProxy's statistics.
    Haproxy(HaproxyStep) = "haproxy",
    /// Read the state of the whole cluster from the DCS, the REST APIs and `pg_stat_replication`.
    Cluster(ClusterStep) = "cluster",
    /// Test every declared entry point of HAProxy and PgBouncer.
    EntryPoints(EntryPointsStep) = "entry_points",
    /// Read a setting of PostgreSQL on every node that may lead.
    Setting(SettingStep) = "setting",
    /// Ask the services for their roles.
    Roles(RolesStep) = "roles",
    /// Run a program on a node.
    Exec(ExecStep) = "exec",
    /// Change a node's configuration file.
    Edit(EditStep) = "edit",
    /// Read a node's log.
    Logs(LogsStep) = "logs",
    /// Read a node's container: its compose service, its image and its state.
    Container(ContainerStep) = "container",
    /// Inject a fault or undo faults.
    Fault(FaultStep) = "fault",
    /// Request an operation from an agent: a switchover, a restart or a new configuration.
    Operate(OperateStep) = "operate",
    /// Inject random faults, one after another.
    Chaos(ChaosStep) = "chaos",
    /// Lose each host and each zone under each possible leader, while clients write.
    Survival(SurvivalStep) = "survival",
    /// Send requests to an application while its database fails over, and compare the answers with the stored rows.
    Application(ApplicationStep) = "application",
    /// List the clients of each PostgreSQL node, and compare them with those before a fault.
    Clients(ClientsStep) = "clients",
    /// Compare the outage and the lost writes of a workload with their limits.
    Targets(TargetsStep) = "targets",
    /// Wait until conditions hold for the cluster.
    Wait(WaitStep) = "wait",
    /// Start a workload, or stop and evaluate it.
    Workload(WorkloadStep) = "workload",
}

impl StepAction {
    /// The options with these names (see [`Properties`]) that are set, each with its path from the step.
    pub fn options(&self, names: &[&'static str]) -> Vec<(Vec<&'static str>, Value)> {
        let all = serde_json::to_value(self).unwrap_or_default();
        let option = |name: &&'static str| {
            let value = all[self.kind()].pointer(&format!("/{name}")).filter(|value| !value.is_null())?;
            Some(([self.kind()].into_iter().chain(name.split('/')).collect(), value.clone()))
        };
        names.iter().filter_map(option).collect()
    }

    /// Its targets as they are written, each with its path from the step.
    pub fn targets(&self) -> Vec<(Vec<&'static str>, String)> {
        let options = self.options(self.properties().targets).into_iter();
        let mut targets = Vec::new();
        for (path, value) in options {
            let Some(on) = value.as_str() else { continue };
            let each = if matches!(self, StepAction::Fault(_)) { FaultStep::each_target(on) } else { vec![on] };
            targets.extend(each.into_iter().map(|on| (path.clone(), on.to_owned())));
        }
        targets
    }

    /// The texts of the options that are templates.
    pub fn template_texts(&self) -> Vec<String> {
        self.options(self.properties().templates).into_iter().map(|(_, value)| value.to_string()).collect()
    }

    /// Whether the action can be repeated until the expectations hold.
    pub fn is_repeatable(&self) -> bool {
        !self.properties().runs_once
    }

    /// Whether the action can be interrupted. A single fault is completed, so that it is known what to undo.
    pub fn can_be_broken_off(&self) -> bool {
        self.is_repeatable() || self.properties().is_long
    }
}
