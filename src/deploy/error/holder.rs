//! The command that has a deployment's lock, as the error of another command names it.

use std::fmt;

use labrun_operation::launched;

/// The holder of a lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Holder {
    /// The process.
    pub pid: i32,
    /// Its command.
    pub command: String,
}

impl Holder {
    /// The end of a sentence that says how to stop it. A pid of the launcher's container means another process outside.
    pub fn how_to_stop(&self) -> String {
        match launched::get() {
            Some(_) => {
                labrun_lab::localized!(" или нажмите Ctrl-C в его терминале", ", or press Ctrl-C in its terminal")
            }
            None => labrun_lab::localized!(" или остановите его: kill {}", ", or stop it: kill {}", self.pid),
        }
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match launched::get() {
            Some(_) => write!(f, "`{}`", self.command),
            None => write!(f, "`{}` (pid {})", self.command, self.pid),
        }
    }
}
