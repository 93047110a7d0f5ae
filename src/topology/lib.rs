//! Turns a [`crate::lab::Lab`] into a [`Plan`]: start order, addresses, ports and rendered configuration files.

use labrun_lab as lab;

pub mod compose;
mod containers;
pub mod edit;
mod error;
mod make;
pub mod plan;
mod private_words;
mod project;
pub mod secrets;
mod timing;

pub use compose::ComposePlan;
pub use containers::plan as plan_container;
pub use error::PlanError;
pub use lab::MAX_NODES;
pub use lab::kinds::postgres::{Credentials, volume_of};
pub use lab::kinds::{AGENT_FILE, ConfigFile, Service, node_address};
pub use make::{
    PlanOptions, PlanPlace, check_exportable, check_runnable, node_ports, plan, plan_keeping, sketch, uses_agent,
    whole_project,
};
pub use plan::{ContainerPlan, EntryPoint, ImagePlan, NodePlan, Plan, Publish, RolesPlan, Timing};
pub use timing::{REPORTED_SETTINGS, timing};

#[cfg(test)]
mod tests;
