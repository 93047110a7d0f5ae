//! Controls nodes with the user's own `ssh`, `sudo` and systemd. Nothing is installed on them: each action sends
//! `node.sh` to a shell of root. Before a fault, that script creates a timer that undoes it.

mod backend;
mod check;
mod host;
mod network;
mod problem;
mod script;
mod shared;

pub use backend::SshBackend;
pub use check::check_ssh;
pub use network::network_ends;
pub use problem::SshProblem;
