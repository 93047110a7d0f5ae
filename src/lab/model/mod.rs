//! The types of the lab format `labrun/v1`: `lab.yaml` and the files in `checks/`.
//!
//! These types define the format: serde parses them, and `labrun schema` derives the JSON Schema from them. They
//! represent the file as written; [`crate::Lab`] is the validated lab.

mod certificate;
mod check;
mod compose;
mod condition;
mod duration;
mod lab;
mod roles;
mod storage;
mod topology;
mod upgrade;

pub use crate::kinds::haproxy::{
    HaproxyCheck, HaproxyDefaults, HaproxyMode, HaproxyNode, HaproxyPort, HaproxyPublish, HaproxyRoute, HaproxyServer,
    HaproxySettings, HaproxyTarget,
};
pub use crate::kinds::pgbouncer::{
    PgbouncerDefaults, PgbouncerNode, PgbouncerPublish, PgbouncerRoute, PgbouncerSettings, PoolMode,
};
pub use crate::kinds::postgres::{AgentKind, PostgresDefaults, PostgresNode, PostgresPublish};
pub use crate::kinds::{
    DcsKind, EtcdDefaults, EtcdNode, EtcdPublish, EtcdSettings, Node, NodeDefaults, ZookeeperDefaults, ZookeeperNode,
    ZookeeperPublish, ZookeeperSettings,
};
pub use crate::steps::*;
pub use certificate::Certificate;
pub use check::{CheckFile, CheckFiles, CheckLevel, Param, REPEATED, Step, named_steps};
pub use compose::ComposeProject;
pub use condition::{DescribedCondition, StepCondition};
pub use duration::{Budget, Deadline, Span};
pub use lab::{
    About, Attach, CheckUse, Expects, Experiment, Figure, LabFile, Part, Question, ReplicationMode, Submission,
    TitlePage,
};
pub use labrun_locale::{Lang, Text};
pub use roles::{RoleGroup, output_pattern};
pub use storage::{Backups, DiskSize};
pub use topology::{NetworkKind, Preset, Topology};
pub use upgrade::{PostgresVersion, Upgrade};

/// The only format version that this labrun supports.
pub const FORMAT: &str = "labrun/v1";
