//! The results of steps. Each is one struct: serde makes the JSON that expressions read and runs store, and `Type::of`
//! makes the type with which conditions are validated. The comment of a field is its line in the reference.
//!
//! A field that a run of an earlier version lacks gets its default. Words such as roles are strings: a run masks every
//! text that contains a password, and that must not make the rest of a result unreadable.

pub mod application;
mod chaos;
pub mod clients;
mod cluster;
mod container;
mod dcs;
mod edit;
mod entry_points;
mod exec;
mod fault;
mod file_error;
mod haproxy;
mod http;
mod logs;
mod of_steps;
mod other_data;
mod partial;
mod roles;
mod setting;
mod sql;
mod sql_file;
mod started_workload;
mod stopped_workload;
pub mod survival;
mod targets;
pub mod workload;

pub use self::{
    chaos::*, cluster::*, container::*, dcs::*, edit::*, entry_points::*, exec::*, fault::*, file_error::*, haproxy::*,
    http::*, logs::*, of_steps::*, other_data::*, partial::*, roles::*, setting::*, sql::*, sql_file::*,
    started_workload::*, stopped_workload::*, targets::*,
};

/// What the file of a result uses.
mod prelude {
    pub(super) use std::collections::BTreeMap;

    pub(super) use indexmap::IndexMap;
    pub(super) use schemars::JsonSchema;
    pub(super) use serde::{Deserialize, Serialize};
    pub(super) use serde_json::Value;

    pub(super) use crate::{Text, text};
}
