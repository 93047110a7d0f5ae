//! Pauses and resumes PgBouncer's databases.
//!
//! PgBouncer counts a server connection that it closes during its login as a failed login. It then makes no new one for
//! `server_login_retry`, 15 s by default, and rejects clients meanwhile. `PAUSE` and `RELOAD` close such connections, and
//! a dead leader causes real failures. So a pause waits for logins in progress, and the setting is lowered for a moment
//! when the pools are resumed.

use std::path::PathBuf;
use std::time::Duration;

use super::console::{self, Console};
use super::files;
use super::record::{Record, RecordFile};
use crate::pgbouncer::{self, Configuration, Overrides, quoted};

const RETRY: &str = "server_login_retry";
/// The lowered `server_login_retry`. With zero, PgBouncer would try a server that is down without any pause.
const QUICK_RETRY: &str = "0.02";
const DEFAULT_RETRY: &str = "15";
/// How long it stays lowered.
pub const RETRY_LOWERED: Duration = Duration::from_secs(1);
/// How often and how long a pause waits for logins in progress.
const LOGIN_ATTEMPTS: usize = 50;
const LOGIN_PAUSE: Duration = Duration::from_millis(4);

/// What happens together with resuming.
#[derive(Default)]
pub struct Switch {
    pub reload: bool,
    /// The databases whose server connections are closed when their clients release them.
    pub reconnect: Vec<String>,
    /// The databases whose connections are all closed, also those of clients.
    pub kill: Vec<String>,
}

/// The running PgBouncer.
pub struct PgBouncer {
    pub file: PathBuf,
    /// The last one that could be read.
    pub configuration: Configuration,
    pub record: RecordFile,
    console: Option<Console>,
    overrides: Overrides,
}

impl PgBouncer {
    pub fn new(file: PathBuf, record: RecordFile) -> Result<PgBouncer, pgbouncer::Error> {
        Ok(PgBouncer {
            configuration: files::read(&file)?,
            file,
            record,
            console: None,
            overrides: Overrides::default(),
        })
    }

    /// Uses the console. A session in which something fails is not used again, because its answers may come late.
    async fn ask<T>(
        &mut self,
        question: impl AsyncFnOnce(&Console) -> Result<T, console::Error>,
    ) -> Result<T, console::Error> {
        let console = match self.console.take().filter(|console| !console.is_closed()) {
            Some(console) => console,
            None => Console::open(&self.file, &self.configuration).await?,
        };
        let answer = question(&console).await?;
        self.console = Some(console);
        Ok(answer)
    }

    pub async fn databases(&mut self) -> Result<Vec<console::Database>, String> {
        self.ask(Console::databases).await.map_err(|error| error.to_string())
    }

    /// The server connections of the databases that are selected.
    pub async fn servers(&mut self, is_selected: impl Fn(&str) -> bool) -> Result<Vec<console::Servers>, String> {
        let servers = self.ask(Console::servers).await.map_err(|error| error.to_string())?;
        Ok(servers.into_iter().filter(|servers| is_selected(&servers.database)).collect())
    }

    /// Notes the values from `SET`. Returns whether `server_login_retry` is lowered, which is not one of them.
    pub async fn read_settings(&mut self) -> Result<bool, String> {
        let mut settings = unless_stopped(self.ask(Console::settings).await)?;
        let is_lowered = settings.extract_if(.., |one| one.name == RETRY && one.value == QUICK_RETRY).count() > 0;
        self.overrides.see(settings, &self.configuration);
        Ok(is_lowered)
    }

    /// Returns the message for each command that PgBouncer rejects.
    async fn execute(&mut self, commands: &[String]) -> Result<Vec<Option<String>>, String> {
        let mut rejections = Vec::new();
        for batch in console::batches(commands, &self.configuration) {
            rejections.extend(unless_stopped(self.ask(async |console| console.execute(&batch).await).await)?);
        }
        Ok(rejections)
    }

    /// Pauses what `wanted` names, without waiting for transactions.
    pub async fn pause(&mut self, wanted: Record) -> Result<(), String> {
        let named = wanted.databases.iter().map(|name| format!("PAUSE {}", quoted(name)));
        let commands: Vec<_> = named.chain(wanted.all.then(|| "PAUSE".into())).collect();
        // Each batch uses up a session. They are opened first, so that the pause follows the check for logins at once.
        let mut batches = Vec::new();
        for batch in console::batches(&commands, &self.configuration) {
            let console = Console::open(&self.file, &self.configuration).await.map_err(|error| error.to_string())?;
            batches.push((console, batch));
        }
        for _ in 0..LOGIN_ATTEMPTS {
            let servers = self.servers(|name| wanted.all || wanted.databases.iter().any(|own| own == name)).await?;
            if servers.iter().all(|servers| servers.logging_in == 0) {
                break;
            }
            tokio::time::sleep(LOGIN_PAUSE).await;
        }
        // An earlier hold may not have been released.
        let earlier = Record { hold: wanted.hold.clone(), ..self.record.read().unwrap_or_default() };
        let databases = [earlier.databases.as_slice(), &wanted.databases].concat();
        self.record.write(&Record { all: wanted.all || earlier.all, databases, ..earlier.clone() })?;
        let mut rejections = Vec::new();
        for (console, batch) in batches {
            rejections.extend(console.pause(batch).await.map_err(|error| error.to_string())?);
        }
        match rejections.first() {
            // An administrator has paused everything.
            Some(rejection) if rejection.starts_with("already") => self.record.write(&earlier),
            Some(rejection) => Err(format!("PgBouncer rejects `PAUSE`: {rejection}")),
            None => Ok(()),
        }
    }

    /// Resumes what the record names. [`Self::restore`] must follow after [`RETRY_LOWERED`].
    pub async fn resume(&mut self, switch: &Switch) -> Result<(), String> {
        let is_lowered = self.read_settings().await?;
        let mut record = self.record.read().unwrap_or_default();
        let mut kept = self.overrides.values();
        record.retry = record.retry.filter(|_| is_lowered).or(kept.remove(RETRY));
        kept.retain(|_, _| switch.reload);
        let each = |command: &str, names: &[String]| -> Vec<String> {
            names.iter().map(|name| format!("{command} {}", quoted(name))).collect()
        };
        let mut paused = record.databases.clone();
        paused.extend(switch.kill.iter().filter(|name| !record.databases.contains(name)).cloned());
        // A client that connects between RELOAD and RESUME would cause a failed login. RELOAD resets the settings. KILL
        // is rejected while everything is paused, and pauses its database.
        let commands = [
            switch.reload.then(|| "RELOAD".to_owned()).into_iter().chain([set(RETRY, QUICK_RETRY)]).collect(),
            kept.iter().map(|(name, value)| set(name, value)).collect(),
            each("RECONNECT", &switch.reconnect),
            record.all.then(|| "RESUME".to_owned()).into_iter().collect(),
            each("KILL", &switch.kill),
            each("RESUME", &paused),
        ]
        .concat();
        // The clients are released even if the disk is full.
        let _ = self.record.write(&Record { databases: paused, ..record.clone() });
        // If PgBouncer was restarted, it rejects RESUME, and nothing is left to do.
        let rejections = self.execute(&commands).await?;
        if switch.reload && rejections.first() == Some(&None) {
            self.overrides.reloaded();
        }
        // Neither a value nor a rejection, which may repeat it, is logged: it can be a query with a password.
        for (name, rejection) in kept.keys().zip(rejections.iter().skip(2)) {
            match rejection {
                None => tracing::info!("kept the running value of {name}, which differs from PgBouncer's file"),
                Some(_) => tracing::warn!("RELOAD has reset {name}, and PgBouncer rejects its former value"),
            }
        }
        if self.record.write(&Record { all: false, databases: Vec::new(), ..record }).is_err() {
            self.record.remove();
        }
        match rejections.into_iter().next().flatten() {
            Some(rejection) => Err(format!("PgBouncer rejects `{}`: {rejection}", commands[0])),
            None => Ok(()),
        }
    }

    /// Gives `server_login_retry` its former value if it is still lowered, and removes the record.
    pub async fn restore(&mut self) -> Result<(), String> {
        if self.read_settings().await? {
            let former = self.record.read().and_then(|record| record.retry);
            let value = former.as_deref().or(self.configuration.setting(RETRY)).unwrap_or(DEFAULT_RETRY);
            self.execute(&[set(RETRY, value)]).await?;
        }
        self.record.remove();
        Ok(())
    }

    /// Undoes what the record names, if there is one.
    pub async fn undo(&mut self) -> Result<(), String> {
        let Some(record) = self.record.read() else { return Ok(()) };
        if record.has_paused() {
            self.resume(&Switch::default()).await?;
            tracing::info!("released the clients that were still held");
            tokio::time::sleep(RETRY_LOWERED).await;
        }
        match self.record.read() {
            Some(now) if now.hold == record.hold && !now.has_paused() => self.restore().await,
            _ => Ok(()),
        }
    }
}

fn set(name: &str, value: &str) -> String {
    format!("SET {name} = '{}'", value.replace('\'', "''"))
}

/// A PgBouncer that does not run has nothing to keep or to undo.
fn unless_stopped<T>(answer: Result<Vec<T>, console::Error>) -> Result<Vec<T>, String> {
    match answer {
        Err(console::Error::NotRunning(_)) => Ok(Vec::new()),
        answer => answer.map_err(|error| error.to_string()),
    }
}
