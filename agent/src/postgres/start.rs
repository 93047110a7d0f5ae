//! Starts PostgreSQL as a primary or as a standby.

use std::time::{Duration, Instant};

use crate::config::{Config, Settings};
use crate::decide::StartAs;

use super::conf::{self, Wanted};
use super::postmaster::{self, Postmaster, Readiness};
use super::server_log::LogPosition;
use super::{Error, auto_conf, control, kept, login, marks, repair};

/// The interval of checks whether PostgreSQL has started.
const LOOK: Duration = Duration::from_millis(15);
/// A standby that is not yet consistent counts as started after this time, because it may wait a long time for WAL.
/// Until it is consistent, postmaster.pid says `starting` if `hot_standby` is on, and `standby` otherwise.
const STANDBY_MAY_WAIT: Duration = Duration::from_secs(2);

/// The configuration for the next start.
pub async fn wanted(config: &Config, how: &StartAs, sync_names: &str) -> Wanted {
    match how {
        StartAs::Primary => Wanted { sync_names: sync_names.to_owned(), ..Wanted::default() },
        StartAs::Standby(upstream) => {
            let control = control::read(config).await;
            Wanted {
                sync_names: String::new(),
                standby: Some(upstream.clone()),
                at_least: control.map(|read| read.at_least).unwrap_or_default(),
                restored: None,
            }
        }
    }
}

/// Writes the configuration and starts the postmaster, without waiting until it is ready.
pub async fn spawn(config: &Config, settings: &Settings, wanted: &Wanted) -> Result<Postmaster, Error> {
    repair::data_directory(config, wanted.standby.is_some()).await?;
    conf::write(config, settings, wanted).await?;
    if wanted.standby.is_some() {
        marks::disown_copied(config).await?;
        // An agent that was killed during a promotion may have left one.
        auto_conf::end_override(&config.data_dir)?;
    }
    repair::for_clients(config, settings).await;
    login::retry_all();
    super::restore::hide_errors(&config.data_dir);
    // After a custom bootstrap, the required signal files already exist.
    if wanted.restored.is_none() {
        conf::set_standby_signal(&config.data_dir, wanted.standby.is_some())?;
    }
    if wanted.standby.is_some() {
        // Without this file, the data would pass for a primary's after a power loss.
        let signal = config.data_dir.join("standby.signal");
        super::off_the_loop(move || super::durable::flush_name(&signal).map_err(Error::file("flush", &signal))).await?;
    }
    postmaster::spawn(config, settings, wanted)
}

/// Waits until the postmaster accepts connections or, as a standby, only waits for WAL.
pub async fn ready(
    config: &Config,
    settings: &Settings,
    wanted: &Wanted,
    pid: i32,
    log: &LogPosition,
) -> Result<(), Error> {
    let begun = Instant::now();
    loop {
        if !postmaster::is_alive(pid) {
            return Err(with_remedy(config, wanted, log.ended_during("startup")).await);
        }
        match postmaster::readiness(&config.data_dir) {
            // The agent takes its connection before the clients have taken all of them.
            Some(Readiness::Ready) => match kept::connection(config, settings).await {
                // A server that rejects the login is running.
                Ok(_) | Err(Error::Login(_)) => return Ok(()),
                // The server is running, but may for example have no free connections.
                Err(error) if begun.elapsed() > STANDBY_MAY_WAIT => {
                    tracing::warn!("PostgreSQL has started, but the agent cannot connect: {error}");
                    return Ok(());
                }
                Err(_) => {}
            },
            Some(readiness) if may_wait_for_wal(readiness, wanted) && begun.elapsed() > STANDBY_MAY_WAIT => {
                return Ok(());
            }
            _ => {}
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// After pg_resetwal, only a primary can start. The agent does not make one of it: its WAL begins after that of all other
/// nodes, so it would win every election, whatever it has lost.
async fn with_remedy(config: &Config, wanted: &Wanted, error: Error) -> Error {
    if wanted.standby.is_none() || !control::read(config).await.is_ok_and(|read| read.has_minimal_wal) {
        return error;
    }
    Error::Other(format!(
        "{error}. The control file has wal_level=minimal, as after pg_resetwal, so this data cannot start as a standby. \
         If another node has the data, run `labrun-agent ctl reinit`. Otherwise stop the agent, delete standby.signal, \
         run `postgres --single -D {} template1 </dev/null`, and start the agent",
        config.data_dir.display()
    ))
}

/// Whether a server in this state may be a standby that needs more WAL before it accepts connections.
fn may_wait_for_wal(readiness: Readiness, wanted: &Wanted) -> bool {
    match readiness {
        Readiness::Standby => true,
        Readiness::Starting => wanted.standby.is_some(),
        Readiness::Ready | Readiness::Stopping => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_standby_may_wait_for_wal_and_a_primary_must_finish_its_recovery() {
        let (primary, standby) = (Wanted::default(), Wanted { standby: Some(None), ..Wanted::default() });
        assert!(may_wait_for_wal(Readiness::Starting, &standby));
        assert!(may_wait_for_wal(Readiness::Standby, &standby));
        assert!(!may_wait_for_wal(Readiness::Starting, &primary));
        assert!(!may_wait_for_wal(Readiness::Ready, &standby));
    }
}
