//! Creates and removes deployments: the [`Backend`] trait, its implementations, and the state file.

pub mod backends;
pub mod compose_copy;
pub mod consent;
mod control;
pub mod deployment;
pub mod disk;
pub mod doctor;
pub mod edit;
pub mod error;
mod nodes;
mod paths;
mod placement;
pub mod port_owner;
mod readiness;
mod remove;
mod request;
pub mod server_parameters;
mod start;
pub mod state;
mod state_file;
/// For the tests of this crate and of others.
#[doc(hidden)]
pub mod testing;

pub use backends::attached::ssh::{SshProblem, check_ssh, network_ends};
pub use backends::certificates::for_exported_services as exported_certificates;
pub use backends::containers::portable;
pub use backends::containers::{LISTEN_LIMIT, START_LIMIT, client, shield, start_order};
pub use backends::local;
pub use control::container::ContainerFacts;
pub use control::log::{LogPart, LogSink};
pub use control::program::{GiveUp, ProgramEnd};
pub use control::shell::{Reply, Shell};
pub use control::{
    Backend, ExecOutput, LinkFault, NetworkRule, NodeAction, NodeStatus, ProcessGroup, ProcessSignal, Processes,
    no_container, trial, whole_node,
};
pub use deployment::reach::{Entry, Reach};
pub use deployment::{
    AttachedPlacement, BackendKind, DeployedNode, Deployment, DockerPlacement, Endpoint, LocalPlacement, NodeCommands,
    NodeControl, NodeLocation, Options, Phase, Placement, Programs, SshSettings,
};
pub use edit::{Edit, EditError, WrittenOptions};
pub use error::DeployError;
pub use nodes::probe::{LISTENING_COMMAND, accepts_connections, listening, listening_in, unready_reason};
pub use nodes::watch::NodeWatch;
pub use nodes::waves::{lacks_quorum, until_answers};
pub use placement::{needs_own_network, sketch, sketch_for};
pub use readiness::cluster::until_ready;
pub use readiness::completeness::{advice_if_stopped, all_run, check_complete, command as deploy_command};
pub use readiness::diagnosis::{Awaited, Concern, Watch, locate, proxy_mistake};
pub use readiness::unready::Unready;
pub use remove::{destroy, destroy_locked};
pub use request::{Existing, RUN_COMMAND, Request};
pub use start::{Deployed, deploy, preview};
pub use state::location::{self, Location};
pub use state::lock::{self, Lock};

pub use labrun_operation::progress::Progress;
pub use labrun_supervise::Gate;
