//! The running HAProxy: its servers with their health checks, and the command that changes their state.

use std::fmt;
use std::time::{Duration, SystemTime};

use super::Error;
use super::notices::Notices;
use super::router::Report;
use super::socket::Socket;
use super::source::Source;
use crate::clock::{self, Moment};
use crate::haproxy::health::{HealthCheck, Sections};
use crate::haproxy::runtime::{self, RunningServer};

/// HAProxy reports its age in whole seconds.
const ROUNDING: Duration = Duration::from_secs(2);

/// A server whose health check can be performed in HAProxy's place.
#[derive(Clone, PartialEq)]
pub struct Server {
    pub running: RunningServer,
    pub check: HealthCheck,
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.running.section, self.running.name)
    }
}

/// The configuration with which a process of HAProxy has started.
struct Loaded {
    pid: u32,
    /// When it was read. A younger process is another one, even if it has the same ID in its container.
    at: Moment,
    text: String,
    sections: Sections,
}

pub struct Proxy {
    source: Source,
    socket: Socket,
    loaded: Option<Loaded>,
    /// The last message about a failure, so that it is not repeated.
    complaint: Option<String>,
}

impl Proxy {
    /// Checks the configuration. HAProxy does not have to run yet.
    pub fn open(source: Source) -> Result<Proxy, Error> {
        Ok(Proxy { socket: Socket::new(source.validate()?), source, loaded: None, complaint: None })
    }

    pub async fn wait(&self) {
        self.socket.wait().await;
    }

    /// The servers that HAProxy has now; `None` if they are not known.
    pub async fn servers(&mut self, notices: &mut Notices) -> Option<Vec<Server>> {
        let running = match self.running().await {
            Ok(running) => running,
            Err(complaint) => {
                self.complain(complaint);
                // A new configuration can have another socket.
                if let Ok(path) = self.source.validate() {
                    self.socket.path = path;
                }
                return None;
            }
        };
        let (mut servers, mut unsupported) = (Vec::new(), Vec::new());
        for running in running.iter().filter(|server| self.source.includes(&server.section)) {
            match HealthCheck::of(running, &self.loaded.as_ref()?.sections) {
                Ok(check) => servers.push(Server { running: running.clone(), check }),
                Err(reason) => unsupported.push((running, reason.to_string())),
            }
        }
        notices.left_alone(unsupported);
        Some(servers)
    }

    async fn running(&mut self) -> Result<Vec<RunningServer>, String> {
        let (pid, age) = runtime::process(&self.socket.info().await?).ok_or_else(|| self.unexpected())?;
        if !self.loaded.as_ref().is_some_and(|old| old.pid == pid && age + ROUNDING > clock::now().since(old.at)) {
            self.load(pid, age).await?;
        }
        runtime::servers(&self.socket.execute("show servers state").await?).ok_or_else(|| self.unexpected())
    }

    fn unexpected(&self) -> String {
        format!("{} is not a runtime socket of HAProxy 2.4 or later with `level admin`", self.socket.path.display())
    }

    /// Reads the configuration of a new process. HAProxy cannot show its health checks, so the files have to be those
    /// with which it has started.
    async fn load(&mut self, pid: u32, age: Duration) -> Result<(), String> {
        let (text, changed) = self.source.read().map_err(|error| error.to_string())?;
        let is_younger = SystemTime::now().duration_since(changed).is_ok_and(|file_age| file_age < age);
        if is_younger && self.loaded.as_ref().is_none_or(|old| old.text != text) {
            let path = self.source.path.display();
            return Err(format!(
                "{path} has changed since HAProxy read it, so nothing is done until HAProxy is reloaded"
            ));
        }
        let environment = if text.contains('$') { self.socket.execute("show env").await? } else { String::new() };
        self.loaded = Some(Loaded { pid, at: clock::now(), sections: Sections::read(&text, &environment), text });
        Ok(())
    }

    /// Sets the state of a server. If this fails, HAProxy's own checks do it later.
    pub async fn report(&mut self, report: &Report, notices: &mut Notices) {
        match self.set(report, notices).await {
            Ok(()) => self.complaint = None,
            Err(complaint) => self.complain(complaint),
        }
    }

    /// Whether the last command has succeeded.
    pub fn obeys(&self) -> bool {
        self.complaint.is_none()
    }

    async fn set(&self, Report { server, is_up }: &Report, notices: &mut Notices) -> Result<(), String> {
        if *is_up && (server.running.has_agent_check || server.check.tls.is_some()) {
            let (section, id) = server.running.ids;
            // Type 4 selects servers.
            let status = self.socket.execute(&format!("show stat {section} 4 {id} typed")).await?;
            if let Some(objection) = runtime::objection(&status) {
                notices.left_alone(vec![(&server.running, objection.to_owned())]);
                return Ok(());
            }
        }
        let state = if *is_up { "up" } else { "down" };
        let answer = self.socket.execute(&format!("set server {server} health {state}")).await?;
        if !answer.is_empty() {
            return Err(format!("HAProxy rejects `set server`: {answer}"));
        }
        tracing::info!("{server} is {state}");
        Ok(())
    }

    fn complain(&mut self, complaint: String) {
        if self.complaint.as_ref() != Some(&complaint) {
            tracing::warn!("{complaint}; its own health checks continue");
        }
        self.complaint = Some(complaint);
    }
}
