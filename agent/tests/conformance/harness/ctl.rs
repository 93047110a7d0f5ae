//! patronictl from PyPI, and `labrun-agent ctl`.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use serde_json::Value;

use super::cast;
use super::process::Output;

/// A switchover with patronictl can take more than twenty seconds.
pub const LIMIT: Duration = Duration::from_secs(120);

/// The program that a scenario uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ctl {
    Patroni,
    Own,
}

impl Ctl {
    /// `labrun` is labrun-agent. `None` if Patroni is not installed.
    pub fn program(self, labrun: &Path) -> Option<PathBuf> {
        if self == Ctl::Patroni {
            return Some(cast::patroni_bin()?.join("patronictl"));
        }
        let link = labrun.with_file_name("patronictl");
        if !link.exists() {
            std::os::unix::fs::symlink(labrun, &link).unwrap();
        }
        Some(link)
    }
}

/// A command of this program that uses `yaml`.
pub fn command(program: &Path, yaml: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(program);
    // A wide terminal, so that tables are not wrapped.
    command.arg("-c").arg(yaml).args(arguments).env("COLUMNS", "400").env("LC_ALL", "C.UTF-8");
    command.env("PGPASSWORD", super::sql::SUPERUSER_PASSWORD);
    command
}

impl Output {
    /// Standard output as JSON (`-f json`).
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.stdout).unwrap_or_else(|error| panic!("not JSON ({error}): {self:?}"))
    }

    /// Standard output and standard error.
    pub fn text(&self) -> String {
        format!("{}{}", self.stdout, self.stderr)
    }
}
