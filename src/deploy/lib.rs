//! Creates and removes deployments: the [`Backend`] trait, its implementations, and the state file.

pub mod backends;
pub mod compose_copy;
pub mod consent;
pub mod deployment;
pub mod disk;
pub mod doctor;
pub mod edit;
pub mod error;
pub mod port_owner;
mod readiness;
mod remove;
pub mod server_parameters;
mod start;
pub mod state;
/// For the tests of this crate and of others.
#[doc(hidden)]
pub mod testing;
pub mod trial;

pub use backends::attached::ssh::{SshProblem, SshSettings, check_ssh, network_ends};
pub use backends::containers::portable;
pub use backends::containers::{ContainerFacts, LISTEN_LIMIT, START_LIMIT, client, shield, start_order};
pub use backends::log::{LogPart, LogSink};
pub use backends::program::{GiveUp, ProgramEnd};
pub use backends::shell::{Reply, Shell};
pub use backends::{
    Backend, ExecOutput, LinkFault, NetworkRule, NodeAction, NodeStatus, ProcessGroup, ProcessSignal, Processes, local,
    no_container, whole_node,
};
pub use deployment::reach::{Entry, Reach};
pub use deployment::{
    AttachedPlacement, BackendKind, DeployedNode, Deployment, DockerPlacement, Endpoint, LocalPlacement, NodeCommands,
    NodeControl, NodeLocation, Options, Phase, Placement, Programs,
};
pub use edit::{Edit, EditError, Existing, WrittenOptions};
pub use error::DeployError;
pub use readiness::cluster::until_ready;
pub use readiness::completeness::{advice_if_stopped, check_complete, command as deploy_command};
pub use readiness::diagnosis::{Awaited, Concern, NodeWatch, Watch, locate, proxy_mistake};
pub use readiness::probe::{LISTENING_COMMAND, accepts_connections, listening, listening_in, unready_reason};
pub use readiness::unready::Unready;
pub use remove::{destroy, destroy_locked};
pub use start::certificates::for_exported_services as exported_certificates;
pub use start::placement::{needs_own_network, sketch, sketch_for};
pub use start::waves::{lacks_quorum, until_answers};
pub use start::{Deployed, RUN_COMMAND, Request, all_run, deploy, preview};
pub use state::location::{self, Location};
pub use state::lock::{self, Lock};

pub use labrun_operation::progress::Progress;
pub use labrun_supervise::Gate;
