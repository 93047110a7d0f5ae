//! The description of a supervised node: the contents of NODE.json.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use indexmap::IndexMap;
use serde::{Deserialize, Serialize};

use super::Error;

/// A node to keep running. Written by the runner, read by `labrun-agent supervise`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Spec {
    /// The node's name, used in messages.
    pub node: String,
    /// The service's program, as an absolute path.
    pub program: PathBuf,
    /// Its arguments, without the program's name.
    #[serde(default)]
    pub args: Vec<String>,
    /// Environment variables, in addition to those of the supervisor.
    #[serde(default)]
    pub env: IndexMap<String, String>,
    /// The node's folder: an absolute path to an existing folder, in which the service is started.
    pub cwd: PathBuf,
    /// The file for the service's stdout and stderr, relative to `cwd` or absolute.
    pub log: PathBuf,
    /// The size in bytes at which the log is rotated to `<log>.1`, which is overwritten.
    #[serde(default = "default_log_limit")]
    pub log_limit: u64,
    /// The user to run as if started by root; otherwise ignored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The network that the node is connected to; by default, that of the host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<super::network::Network>,
    /// Whether the service is restarted when it ends by itself.
    #[serde(default)]
    pub restart: Restart,
    /// Whether the processes that the service has started are killed when it ends, as in a container.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ends_as_a_whole: bool,
    /// Incomplete files that the service may leave on a full disk. They are removed before each start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stubs: Vec<super::Stubs>,
    /// Addresses that are forwarded to the node.
    #[serde(default)]
    pub publish: Vec<Publish>,
    /// The signal that stops the service: `TERM`, `INT`, `QUIT`, `USR1`, ... with or without `SIG`.
    #[serde(default = "default_stop_signal")]
    pub stop_signal: String,
    /// How long the service may take to stop, in seconds. After that all processes of the node are killed.
    #[serde(default = "default_stop_timeout")]
    pub stop_timeout_s: u64,
}

/// When the service is restarted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Restart {
    /// Always, after a pause of 0.2 s that doubles up to 5 s. After 10 s of running it is reset to 0.2 s.
    #[default]
    Always,
    /// Never: the supervisor ends when the service ends.
    Never,
}

/// A published port: TCP connections to `listen` are forwarded to `to`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Publish {
    pub listen: SocketAddr,
    pub to: SocketAddr,
}

fn default_log_limit() -> u64 {
    16 << 20
}
fn default_stop_signal() -> String {
    "TERM".into()
}
fn default_stop_timeout() -> u64 {
    30
}

impl Spec {
    /// Reads and validates NODE.json.
    pub fn load(path: &Path) -> Result<Spec, Error> {
        let text = std::fs::read(path).map_err(|source| Error::Unreadable { path: path.into(), source })?;
        let spec: Spec =
            serde_json::from_slice(&text).map_err(|source| Error::Invalid { path: path.into(), source })?;
        spec.check().map_err(|reason| Error::Meaning { path: path.into(), reason })?;
        Ok(spec)
    }

    fn check(&self) -> Result<(), String> {
        if self.node.is_empty() {
            return Err("`node` is empty".into());
        }
        for (key, path) in [("program", &self.program), ("cwd", &self.cwd)] {
            if !path.is_absolute() {
                return Err(format!("`{key}` must be an absolute path, not {}", path.display()));
            }
        }
        self.signal()?;
        Ok(())
    }

    /// `stop_signal` as a signal.
    pub(super) fn signal(&self) -> Result<nix::sys::signal::Signal, String> {
        let name = self.stop_signal.to_ascii_uppercase();
        let name = if name.starts_with("SIG") { name } else { format!("SIG{name}") };
        name.parse().map_err(|_| format!("`stop_signal`: unknown signal {}", self.stop_signal))
    }

    /// The log as an absolute path.
    pub fn log_path(&self) -> PathBuf {
        self.cwd.join(&self.log)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SMALL: &str = r#"{"node":"zoo","program":"/bin/true","cwd":"/tmp","log":"zoo.log"}"#;

    #[test]
    fn defaults_are_as_documented() {
        let spec: Spec = serde_json::from_str(SMALL).unwrap();
        assert_eq!(spec.restart, Restart::Always);
        assert_eq!(spec.stop_timeout_s, 30);
        assert_eq!(spec.signal(), Ok(nix::sys::signal::Signal::SIGTERM));
        assert_eq!(spec.log_path(), PathBuf::from("/tmp/zoo.log"));
        assert_eq!(serde_json::from_str::<Spec>(&serde_json::to_string(&spec).unwrap()).unwrap(), spec);
    }

    #[test]
    fn relative_programs_unknown_keys_and_unknown_signals_are_rejected() {
        let relative: Spec = serde_json::from_str(&SMALL.replace("/bin/true", "true")).unwrap();
        assert!(relative.check().unwrap_err().contains("absolute"));
        let misspelt = SMALL.replace("\"node\"", "\"nodes\":1,\"node\"");
        assert!(serde_json::from_str::<Spec>(&misspelt).unwrap_err().to_string().contains("nodes"));
        let mut spec: Spec = serde_json::from_str(SMALL).unwrap();
        spec.stop_signal = "SOMETHING".into();
        assert!(spec.check().unwrap_err().contains("SOMETHING"));
    }
}
