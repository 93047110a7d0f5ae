//! The address of a container engine, from `DOCKER_HOST` and related variables, or the default socket of Docker or
//! Podman.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::EngineError;
use labrun_locale::{Text, text};

/// Docker's socket.
const DOCKER: &str = "/var/run/docker.sock";
/// Podman's system socket.
const PODMAN: &str = "/run/podman/podman.sock";

/// The address of an engine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Address {
    /// A socket on this machine.
    Unix(PathBuf),
    /// A TCP port, with TLS if there is a folder of certificates.
    Tcp {
        /// `host:port`.
        host: String,
        /// The folder with `ca.pem`, `cert.pem` and `key.pem`.
        certs: Option<PathBuf>,
    },
    /// Another machine over SSH: `user@host` or `user@host:port`, as in ssh's configuration.
    Ssh(String),
}

impl std::fmt::Display for Address {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Address::Unix(path) => write!(f, "unix://{}", path.display()),
            Address::Tcp { host, .. } => write!(f, "tcp://{host}"),
            Address::Ssh(host) => write!(f, "ssh://{host}"),
        }
    }
}

impl Address {
    /// The address from `DOCKER_HOST`, `DOCKER_TLS_VERIFY` and `DOCKER_CERT_PATH`, or the default socket.
    pub fn from_env() -> Result<Address, EngineError> {
        let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
        match variable("DOCKER_HOST") {
            Some(host) => Address::parse(&host, variable("DOCKER_TLS_VERIFY").is_some(), variable("DOCKER_CERT_PATH")),
            None => Ok(Address::Unix(usual_socket(variable("XDG_RUNTIME_DIR").as_deref(), &|path| path.exists()))),
        }
    }

    /// Parses `DOCKER_HOST`. If TLS is requested without a folder of certificates, `~/.docker` is used.
    pub fn parse(host: &str, tls: bool, certs: Option<String>) -> Result<Address, EngineError> {
        let bad = |why: Text| EngineError::BadAddress { address: host.to_owned(), why };
        let (scheme, rest) =
            host.split_once("://").ok_or_else(|| bad(text!("не указана схема", "the scheme is missing")))?;
        if rest.is_empty() {
            return Err(bad(text!("после схемы ничего нет", "there is nothing after the scheme")));
        }
        let rest = rest.trim_end_matches('/');
        match scheme {
            "unix" if rest.starts_with('/') => Ok(Address::Unix(PathBuf::from(rest))),
            "unix" => Err(bad(text!("путь к сокету должен начинаться с /", "the path of a socket must start with /"))),
            "ssh" if rest.starts_with('-') || rest.contains('/') => Err(bad(text!(
                "адрес должен иметь вид пользователь@хост[:порт]",
                "it must have the form user@host[:port]"
            ))),
            "ssh" => Ok(Address::Ssh(rest.to_owned())),
            "tcp" | "http" | "https" => {
                let home = || std::env::var("HOME").ok().map(|home| format!("{home}/.docker"));
                let certs = match tls || scheme == "https" {
                    true => Some(
                        certs
                            .or_else(home)
                            .ok_or_else(|| {
                                bad(text!("для TLS нужна переменная DOCKER_CERT_PATH", "TLS requires DOCKER_CERT_PATH"))
                            })?
                            .into(),
                    ),
                    false => None,
                };
                let port = if certs.is_some() { 2376 } else { 2375 };
                let host = if rest.contains(':') { rest.to_owned() } else { format!("{rest}:{port}") };
                Ok(Address::Tcp { host, certs })
            }
            _ => Err(bad(text!("схема должна быть unix, tcp или ssh", "the scheme must be unix, tcp or ssh"))),
        }
    }

    /// Whether its published ports are on this machine's loopback interface.
    pub fn is_here(&self) -> bool {
        match self {
            Address::Unix(_) => true,
            Address::Tcp { host, .. } => {
                let name = host.rsplit_once(':').map_or(host.as_str(), |(name, _)| name).trim_matches(['[', ']']);
                name == "localhost" || name.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
            }
            Address::Ssh(_) => false,
        }
    }

    /// The host name of the machine that it runs on.
    pub fn machine(&self) -> &str {
        match self {
            Address::Unix(_) => "localhost",
            Address::Tcp { host, .. } => host.rsplit_once(':').map_or(host.as_str(), |(name, _)| name),
            Address::Ssh(host) => {
                let host = host.rsplit_once('@').map_or(host.as_str(), |(_, host)| host);
                host.rsplit_once(':').map_or(host, |(name, _)| name)
            }
        }
    }
}

/// Docker's socket, or Podman's if only that one exists. If neither exists, Docker's socket, so that the error message
/// names it.
fn usual_socket(runtime: Option<&str>, exists: &dyn Fn(&Path) -> bool) -> PathBuf {
    let own = runtime.map(Path::new);
    let candidates = [
        Some(PathBuf::from(DOCKER)),
        own.map(|dir| dir.join("docker.sock")),
        own.map(|dir| dir.join("podman/podman.sock")),
        Some(PathBuf::from(PODMAN)),
    ];
    candidates.into_iter().flatten().find(|path| exists(path)).unwrap_or_else(|| DOCKER.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(host: &str) -> Result<Address, String> {
        Address::parse(host, false, None).map_err(|error| error.to_string())
    }

    #[test]
    fn every_form_of_address_is_parsed() {
        assert_eq!(parsed("unix:///run/x.sock"), Ok(Address::Unix("/run/x.sock".into())));
        let tcp = |host: &str, certs: Option<&str>| Address::Tcp { host: host.into(), certs: certs.map(PathBuf::from) };
        assert_eq!(parsed("tcp://10.0.0.7:2375"), Ok(tcp("10.0.0.7:2375", None)));
        assert_eq!(parsed("tcp://lab"), Ok(tcp("lab:2375", None)));
        let with_tls = Address::parse("tcp://lab", true, Some("/certs".into()));
        assert_eq!(with_tls.unwrap(), tcp("lab:2376", Some("/certs")));
        assert_eq!(parsed("ssh://me@lab:2222"), Ok(Address::Ssh("me@lab:2222".into())));
        for wrong in ["lab", "unix://", "unix://x.sock", "npipe:////./pipe", "ssh://-oProxyCommand=x", "ssh://a/b"] {
            let error = parsed(wrong).unwrap_err();
            assert!(error.contains(wrong), "{error}");
        }
    }

    #[test]
    fn remote_engines_are_recognized_by_their_host_name() {
        let at = |host: &str| parsed(host).unwrap();
        for here in ["unix:///x", "tcp://localhost:1", "tcp://127.0.0.1:1", "tcp://[::1]:1"] {
            assert!(at(here).is_here(), "{here}");
        }
        for (there, name) in [("tcp://lab:1", "lab"), ("ssh://me@lab:2222", "lab"), ("ssh://lab", "lab")] {
            assert!(!at(there).is_here() && at(there).machine() == name, "{there}");
        }
    }

    #[test]
    fn podmans_socket_is_used_if_docker_has_none() {
        let there = |name: &'static str| move |path: &Path| path == Path::new(name);
        assert_eq!(usual_socket(Some("/run/user/7"), &|_| false), Path::new(DOCKER));
        let podman = "/run/user/7/podman/podman.sock";
        assert_eq!(usual_socket(Some("/run/user/7"), &there(podman)), Path::new(podman));
        assert_eq!(usual_socket(None, &there(PODMAN)), Path::new(PODMAN));
    }
}
