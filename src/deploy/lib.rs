//! Creates and removes deployments: the [`Backend`] trait, its implementations, and the state file.

mod answers;
mod attached;
pub mod backend;
mod certificates;
mod clusters;
mod containers;
mod create;
pub mod deployment;
mod differences;
pub mod disk;
mod docker;
pub mod doctor;
mod entry_points;
pub mod error;
mod layout;
pub mod local;
pub mod location;
pub mod lock;
pub mod log;
mod observed;
mod placement;
mod ready;
mod remove;
mod settled;
pub mod state;
mod state_file;
mod tail;
/// For the tests of this crate and of others.
#[doc(hidden)]
pub mod testing;
pub mod trial;
mod unready;
mod waves;
mod whole;

pub use backend::{
    Backend, ExecOutput, LinkFault, NetworkRule, NodeAction, NodeStatus, ProcessGroup, ProcessSignal, Processes,
    whole_node,
};
pub use create::{Deployed, Request, all_run, deploy};
pub use deployment::{
    AttachedPlacement, BackendKind, DeployedNode, Deployment, DockerPlacement, Endpoint, LocalPlacement, NodeCommands,
    NodeControl, NodeLocation, Options, Phase, Placement, Programs,
};
pub use error::DeployError;
pub use local::Local;
pub use location::Location;
pub use lock::Lock;
pub use log::{LogPart, LogSink};
pub use placement::{sketch, sketch_for};
pub use ready::until_ready;
pub use remove::{destroy, destroy_locked};
pub use settled::{proxy_mistake, until_still};
pub use unready::Unready;
pub use waves::{lacks_quorum, until_answers};
pub use whole::check_whole;

pub use labrun_operation::progress::Progress;
