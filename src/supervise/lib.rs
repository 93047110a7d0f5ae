//! `labrun-agent supervise NODE.json`: runs one node as local processes, like a container.
//!
//! It keeps the node's service running, forwards its published ports, limits the size of its log, and continues after
//! the command that started it has ended. All processes of a node have their working directory inside the node's
//! folder, so that they can always be found.
//!
//! Files in the node's folder (`cwd` of the [`Spec`]):
//! * `supervisor.pid`: pid and start time of the supervisor, which holds a lock (`flock`) on it while it runs.
//! * `supervisor.json`: a [`Status`], replaced atomically on every change, or overwritten if the disk is full.
//! * the log named in the spec (stdout and stderr of the service) and one rotated file, `<log>.1`.

mod error;
mod forward;
mod gate;
mod log;
pub mod name;
mod netlink;
pub mod network;
pub mod pidfile;
pub mod ports;
mod private;
mod processes;
mod run;
mod service;
mod spec;
mod status;
mod stubs;

pub use error::Error;
pub use gate::{Gate, own_users};
pub use private::read_private;
pub use processes::{
    Process, all_pids, descendants, live, parent, pids_below, pids_in, processes_in, start_time, state, working_dir,
};
use run::become_user;
pub use run::run;
pub use spec::{Publish, Restart, Spec};
pub use status::{LastExit, STATUS_FILE, State, Status};
pub use stubs::Stubs;

/// The prefix of variables that `enter` sets for the program, without the prefix, after it has given up its privileges.
pub const PASSED_ON: &str = "LABRUN_PASS_";
