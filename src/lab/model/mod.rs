//! The types of the lab format `labrun/v1`: `lab.yaml` and the files in `checks/`.
//!
//! These types define the format: serde parses them, and `labrun schema` derives the JSON Schema from them. They
//! represent the file as written; [`crate::Lab`] is the validated lab.

mod check;
mod condition;
pub mod in_place;
mod lab;

pub use crate::duration::{Budget, Deadline, Span};
pub use crate::steps::*;
pub use crate::topology::{
    AgentKind, Backups, Certificate, ComposeProject, DcsKind, DiskSize, EtcdDefaults, EtcdNode, EtcdPublish,
    EtcdSettings, HaproxyCheck, HaproxyDefaults, HaproxyMode, HaproxyNode, HaproxyPort, HaproxyPublish, HaproxyRoute,
    HaproxyServer, HaproxySettings, HaproxyTarget, NetworkKind, Node, NodeDefaults, PgbouncerDefaults, PgbouncerNode,
    PgbouncerPublish, PgbouncerRoute, PgbouncerSettings, PoolMode, PostgresDefaults, PostgresNode, PostgresPublish,
    PostgresVersion, Preset, RoleGroup, Topology, Upgrade, ZookeeperDefaults, ZookeeperNode, ZookeeperPublish,
    ZookeeperSettings, output_pattern,
};
pub use check::{CheckFile, CheckFiles, CheckLevel, Param, REPEATED, Step, named_steps};
pub use condition::{DescribedCondition, StepCondition};
pub use lab::{
    About, Attach, CheckUse, Expects, Experiment, Figure, LabFile, Part, Question, ReplicationMode, Submission,
    TitlePage,
};
pub use labrun_locale::{Lang, Text};

/// The only format version that this labrun supports.
pub const FORMAT: &str = "labrun/v1";
