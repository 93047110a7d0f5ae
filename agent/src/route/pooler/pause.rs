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
use crate::pgbouncer::{self, Configuration, quoted};

/// The lowered `server_login_retry`. With zero, PgBouncer would try a server that is down without any pause.
const QUICK_RETRY: &str = "SET server_login_retry = '0.02'";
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
}

impl PgBouncer {
    pub fn new(file: PathBuf, record: RecordFile) -> Result<PgBouncer, pgbouncer::Error> {
        Ok(PgBouncer { configuration: files::read(&file)?, file, record, console: None })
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

    /// Pauses what `wanted` names, without waiting for transactions.
    pub async fn pause(&mut self, wanted: Record) -> Result<(), String> {
        let console = Console::open(&self.file, &self.configuration).await.map_err(|error| error.to_string())?;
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
        self.record.write(&Record { hold: wanted.hold, all: wanted.all || earlier.all, databases })?;
        let named = wanted.databases.iter().map(|name| format!("PAUSE {}", quoted(name)));
        let commands = named.chain(wanted.all.then(|| "PAUSE".into())).collect();
        let rejections = console.pause(commands).await.map_err(|error| error.to_string())?;
        match rejections.first() {
            // An administrator has paused everything.
            Some(rejection) if rejection.starts_with("already") => self.record.write(&earlier),
            Some(rejection) => Err(format!("PgBouncer rejects `PAUSE`: {rejection}")),
            None => Ok(()),
        }
    }

    /// Resumes what the record names. [`Self::restore`] must follow after [`RETRY_LOWERED`].
    pub async fn resume(&mut self, switch: &Switch) -> Result<(), String> {
        let record = self.record.read().unwrap_or_default();
        let each = |command: &str, names: &[String]| -> Vec<String> {
            names.iter().map(|name| format!("{command} {}", quoted(name))).collect()
        };
        let mut paused = record.databases.clone();
        paused.extend(switch.kill.iter().filter(|name| !record.databases.contains(name)).cloned());
        // A client that connects between RELOAD and RESUME would cause a failed login. RELOAD resets the setting. KILL
        // is rejected while everything is paused, and pauses its database.
        let commands = [
            switch.reload.then(|| "RELOAD".to_owned()).into_iter().chain([QUICK_RETRY.to_owned()]).collect(),
            each("RECONNECT", &switch.reconnect),
            record.all.then(|| "RESUME".to_owned()).into_iter().collect(),
            each("KILL", &switch.kill),
            each("RESUME", &paused),
        ]
        .concat();
        // The clients are released even if the disk is full.
        let _ = self.record.write(&Record { databases: paused, ..record.clone() });
        // If PgBouncer was restarted, it rejects RESUME, and nothing is left to do.
        let rejections = match self.ask(async |console| console.execute(&commands).await).await {
            Err(console::Error::NotRunning(_)) => Vec::new(),
            answer => answer.map_err(|error| error.to_string())?,
        };
        if self.record.write(&Record { hold: record.hold, ..Record::default() }).is_err() {
            self.record.remove();
        }
        match rejections.into_iter().next().flatten() {
            Some(rejection) => Err(format!("PgBouncer rejects `{}`: {rejection}", commands[0])),
            None => Ok(()),
        }
    }

    /// Gives `server_login_retry` the value in the file, and removes the record.
    pub async fn restore(&mut self) -> Result<(), String> {
        let value = self.configuration.setting("server_login_retry").unwrap_or(DEFAULT_RETRY).replace('\'', "''");
        let command = [format!("SET server_login_retry = '{value}'")];
        match self.ask(async |console| console.execute(&command).await).await {
            Ok(_) | Err(console::Error::NotRunning(_)) => self.record.remove(),
            Err(error) => return Err(error.to_string()),
        }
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
