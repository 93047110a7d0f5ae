//! A PostgreSQL node: its folder, its agent, and the operations on it.

use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::sync::Mutex;

use labrun_agent::supervise::processes_in;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use super::network::Party;
use super::process::{self, Running};
use super::rest::{Answer, Ask};
use super::wait::{ensure, until};
use super::{Program, cast, machine, settings, sql};

pub const REST_PORT: u16 = 8008;

/// A node of a cluster.
pub struct Node {
    pub name: String,
    pub address: Ipv4Addr,
    pub dir: PathBuf,
    program: Mutex<Program>,
    /// The labrun-agent program, in a place where the unprivileged user can run it.
    labrun: Mutex<PathBuf>,
    settings: Mutex<Value>,
    environment: Vec<(String, String)>,
    /// The group of the node's processes, if it has its own.
    pub group: Option<u32>,
    agent: Mutex<Option<Running>>,
}

impl Node {
    pub fn new(name: &str, address: Ipv4Addr, dir: PathBuf, program: Program, labrun: &Path, settings: Value) -> Node {
        let node = Node {
            name: name.to_owned(),
            address,
            dir,
            program: Mutex::new(program),
            labrun: Mutex::new(labrun.to_owned()),
            settings: Mutex::new(settings),
            environment: Vec::new(),
            group: None,
            agent: Mutex::new(None),
        };
        node.reconfigure(&Value::Object(serde_json::Map::new()));
        node
    }

    /// Sets an environment variable for the agent.
    pub fn environment(&mut self, name: &str, value: &str) {
        self.environment.push((name.to_owned(), value.to_owned()));
    }

    pub fn party(&self) -> Party {
        Party { address: self.address, group: self.group }
    }

    // ---- the agent's process

    pub fn program(&self) -> Program {
        *self.program.lock().unwrap()
    }

    /// Uses the agent `program` from the next start on.
    pub fn use_program(&self, program: Program) {
        *self.program.lock().unwrap() = program;
    }

    /// Uses another build of labrun-agent from the next start on.
    pub fn use_labrun(&self, program: &Path) {
        program.clone_into(&mut self.labrun.lock().unwrap());
    }

    /// Starts the agent.
    pub fn start(&self) {
        let mut command = match self.program() {
            Program::Labrun => Command::new(&*self.labrun.lock().unwrap()),
            Program::Patroni => Command::new(cast::patroni_bin().unwrap().join("patroni")),
        };
        command.arg(self.yaml()).envs(self.environment.iter().map(|(name, value)| (name, value)));
        let mut agent = self.agent.lock().unwrap();
        assert!(agent.is_none(), "{}'s agent is already running", self.name);
        *agent = Some(Running::start_in_group(command, &self.dir, &self.log_path(), self.group));
    }

    /// The agent's pid.
    pub fn agent_pid(&self) -> i32 {
        self.agent.lock().unwrap().as_ref().unwrap_or_else(|| panic!("{}'s agent is not running", self.name)).pid()
    }

    /// Sends a signal only to the agent.
    pub fn signal(&self, signal: Signal) {
        kill(Pid::from_raw(self.agent_pid()), signal).unwrap();
    }

    /// Waits until the agent ends by itself.
    pub async fn ended(&self) -> ExitStatus {
        let status = until(&format!("{}'s agent ends", self.name), async || {
            let mut agent = self.agent.lock().unwrap();
            agent.as_mut().unwrap().ended().ok_or_else(|| "it is running".to_owned())
        })
        .await;
        self.agent.lock().unwrap().take();
        status
    }

    /// Stops the agent with SIGTERM. It must end, and no process of the node may remain.
    pub async fn stop(&self) {
        self.stop_with_status().await;
    }

    /// Like [`Self::stop`], and returns how the agent has ended.
    pub async fn stop_with_status(&self) -> ExitStatus {
        self.signal(Signal::SIGTERM);
        let status = self.ended().await;
        until(&format!("all processes of {} have ended", self.name), async || {
            let left = processes_in(&self.dir);
            ensure(left.is_empty(), || format!("{left:?}"))
        })
        .await;
        status
    }

    /// Sends SIGKILL to all processes of the node, beginning with the agent.
    pub fn kill(&self) {
        let agent = self.agent.lock().unwrap().take();
        drop(agent);
        process::kill_all(&self.dir).unwrap();
    }

    /// Sends SIGKILL only to the agent.
    pub fn kill_agent(&self) {
        let agent = self.agent.lock().unwrap().take();
        drop(agent.expect("the agent is running"));
    }

    // ---- PostgreSQL's processes

    /// The postmaster's pid, from its pidfile.
    pub fn postmaster(&self) -> Option<i32> {
        std::fs::read_to_string(self.data().join("postmaster.pid")).ok()?.lines().next()?.trim().parse().ok()
    }

    /// Sends a signal only to the postmaster.
    pub fn signal_postmaster(&self, signal: Signal) {
        kill(Pid::from_raw(self.postmaster().expect("PostgreSQL is running")), signal).unwrap();
    }

    /// Sends a signal to all PostgreSQL processes, that is, those whose working directory is in the data directory.
    pub fn signal_postgres(&self, signal: Signal) {
        process::signal_all(&self.data(), signal);
    }

    /// Sends a signal to the PostgreSQL process that has `kind` in its title, such as `checkpointer`.
    pub fn signal_child(&self, kind: &str, signal: Signal) {
        let found = processes_in(&self.data()).into_iter().find(|process| process.command.contains(kind));
        let child = found.unwrap_or_else(|| panic!("{} has no {kind}", self.name));
        kill(Pid::from_raw(child.pid), signal).unwrap();
    }

    /// The WAL receiver, if it is running.
    pub fn receiver(&self) -> Option<Pid> {
        let found = processes_in(&self.data()).into_iter().find(|process| process.command.contains("walreceiver"));
        found.map(|process| Pid::from_raw(process.pid))
    }

    // ---- files

    pub fn data(&self) -> PathBuf {
        self.dir.join("data")
    }

    pub fn yaml(&self) -> PathBuf {
        self.dir.join("postgres.yml")
    }

    pub fn log_path(&self) -> PathBuf {
        self.dir.join("agent.log")
    }

    pub fn log(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(self.log_path()).unwrap_or_default()).into_owned()
    }

    /// Waits until the agent's log contains `words` at least this often.
    pub async fn logs(&self, words: &str, times: usize) {
        until(&format!("the log of {} contains {words:?}", self.name), async || {
            let found = self.log().matches(words).count();
            ensure(found >= times, || format!("{found} of {times} times"))
        })
        .await;
    }

    /// Waits until GET `path` has the status `code`.
    pub async fn answers(&self, path: &str, code: u16) {
        until(&format!("{} answers {path} with {code}", self.name), async || {
            let found = self.code(path).await?;
            ensure(found == code, || found.to_string())
        })
        .await;
    }

    /// Changes the node's YAML. The agent reads it when it starts or reloads.
    pub fn reconfigure(&self, patch: &Value) {
        let mut value = self.settings.lock().unwrap();
        settings::merge(&mut value, patch);
        settings::write(&self.yaml(), &value);
    }

    /// A PostgreSQL program that works on this node's files.
    pub fn postgres_program(&self, name: &str) -> Command {
        let mut command = Command::new(machine::postgres_bin().join(name));
        command.current_dir(&self.dir);
        if let Some(user) = machine::unprivileged_user() {
            command.uid(user.uid.as_raw()).gid(user.gid.as_raw());
        }
        command
    }

    /// PostgreSQL's log, if the YAML includes [`settings::own_log`].
    pub fn postgres_log(&self) -> String {
        std::fs::read_to_string(self.dir.join("postgres.log")).unwrap_or_default()
    }

    /// The start time of the postmaster, as reported by PostgreSQL.
    pub async fn started_at(&self) -> Result<String, String> {
        self.value("select pg_postmaster_start_time()").await
    }

    // ---- clients

    pub fn rest_address(&self) -> SocketAddr {
        SocketAddr::from((self.address, REST_PORT))
    }

    /// GET `path`.
    pub async fn get(&self, path: &str) -> Result<Answer, String> {
        Ask::new("GET", path).send(self.rest_address()).await
    }

    /// The status code of GET `path`.
    pub async fn code(&self, path: &str) -> Result<u16, String> {
        Ok(self.get(path).await?.status)
    }

    /// GET `/patroni` as JSON.
    pub async fn status(&self) -> Result<Value, String> {
        Ok(self.get("/patroni").await?.json())
    }

    /// Sends `body` as JSON, with a long time limit for the answer.
    pub async fn call(&self, method: &str, path: &str, body: &Value) -> Answer {
        let body = body.to_string();
        Ask::new(method, path).body(&body).patient().send(self.rest_address()).await.unwrap()
    }

    /// The rows that `sql` returns.
    pub async fn rows(&self, sql: &str) -> Result<Vec<Vec<String>>, String> {
        sql::rows(self.address, sql).await
    }

    /// The only value that `sql` returns; empty for NULL.
    pub async fn value(&self, sql: &str) -> Result<String, String> {
        let rows = self.rows(sql).await?;
        rows.into_iter().next().and_then(|row| row.into_iter().next()).ok_or_else(|| format!("{sql:?} returns no row"))
    }

    /// Runs `sql`, which must succeed.
    pub async fn execute(&self, sql: &str) {
        self.rows(sql).await.unwrap();
    }

    /// Whether PostgreSQL answers and is not in recovery.
    pub async fn is_primary(&self) -> Result<(), String> {
        let recovering = self.value("select pg_is_in_recovery()").await?;
        ensure(recovering == "f", || format!("{} is in recovery", self.name))
    }
}
