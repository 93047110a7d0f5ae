//! Creates a new cluster with a custom method (`bootstrap.<method>`), such as a point-in-time recovery.
//!
//! The superuser's password in the restored data is unknown. Therefore PostgreSQL first starts with access rules that
//! trust this node. They are in a file of their own, so that the operator's rules survive whatever happens meanwhile.
//! After the password has been set, PostgreSQL is restarted with its final settings.

use std::net::{IpAddr, Ipv4Addr, ToSocketAddrs};
use std::path::Path;
use std::time::Duration;

use crate::config::{Config, CustomBootstrap, RestoredRecovery, Settings};

use super::archive_end::bootstrap::{self, FailedCalls};
use super::conf::{self, Wanted};
use super::conf_files::ConfFiles;
use super::datadir::Filler;
use super::sql::{self, Connection};
use super::{Error, auto_conf, control, datadir, initdb, pending, postmaster, program};

const LOOK: Duration = Duration::from_millis(100);

/// The temporary access rules, in the data directory.
const TRUSTING: &str = "pg_hba.bootstrap.conf";

/// Runs the program. The data directory must be empty or incomplete.
pub async fn make(config: &Config, custom: &CustomBootstrap, created: i64) -> Result<(), Error> {
    let dir = &config.data_dir;
    tracing::info!("Running custom bootstrap script: {}", custom.command);
    let (arguments, (name, value)) = (arguments(config, custom), datadir::writer_variable(dir));
    let environment = [(name, value.as_str())];
    let running = program::call(&custom.command, &arguments, &environment);
    datadir::fill(config, Filler::Script, Some(created), &[], running).await?;
    if !datadir::looks_complete(dir) {
        return Err(Error::Other(format!("{} did not create a valid PostgreSQL data directory", custom.command)));
    }
    ConfFiles::of(config).restore_missing()?;
    // The first would promote PostgreSQL before it has recovered. The second has the settings of the former cluster.
    ["promote", "patroni.dynamic.json"].iter().try_for_each(|name| datadir::remove_copied(dir, name))?;
    set_signals(dir, &custom.recovery)?;
    if !custom.keeps_settings {
        auto_conf::remove_recovery(dir)?;
    }
    initdb::add_rules(config)?;
    datadir::mark_initialising(config, created, false).await
}

fn arguments(config: &Config, custom: &CustomBootstrap) -> Vec<String> {
    let mut arguments = Vec::new();
    if !custom.no_params {
        arguments.push(format!("--scope={}", config.scope));
        arguments.push(format!("--datadir={}", config.data_dir.display()));
    }
    arguments.extend(custom.arguments.iter().map(|(key, value)| format!("--{key}={value}")));
    arguments
}

fn set_signals(dir: &Path, recovery: &RestoredRecovery) -> Result<(), Error> {
    match recovery {
        RestoredRecovery::Kept => Ok(()),
        RestoredRecovery::Removed => conf::set_standby_signal(dir, false),
        RestoredRecovery::Replaced(recovery) => {
            let standby = recovery.get("standby_mode").is_some_and(|mode| mode == "on");
            conf::set_standby_signal(dir, standby)?;
            let signal = dir.join("recovery.signal");
            if !standby {
                std::fs::write(&signal, "").map_err(Error::file("write", signal))?;
            }
            Ok(())
        }
    }
}

/// The configuration for the first start.
pub async fn first_start(
    config: &Config,
    settings: &Settings,
    custom: &CustomBootstrap,
) -> Result<(Settings, Wanted), Error> {
    let rules = config.data_dir.join(TRUSTING);
    conf::replace(&rules, &trusting(config, settings).join("\n"))?;
    // Recovery refuses to start if these settings are lower than on the primary that wrote the WAL.
    let at_least = match custom.recovery {
        RestoredRecovery::Removed => Vec::new(),
        _ => control::read(config).await.map(|read| read.at_least).unwrap_or_default(),
    };
    let wanted = Wanted { restored: Some(custom.recovery.clone()), at_least, ..Wanted::default() };
    conf::write(config, settings, &wanted).await?;
    let mut settings = Settings { accepted: Default::default(), ..settings.clone() };
    settings.parameters.insert("hba_file".into(), rules.display().to_string());
    // These settings may also have been raised after the backup. A hot standby stops replaying at that point.
    if ends_by_itself(config).await {
        settings.parameters.insert("hot_standby".into(), "off".into());
        bootstrap::intercept_failures(config).await?;
    }
    Ok((settings, wanted))
}

/// Whether there is a recovery that does not wait for the operator, who would need a connection.
async fn ends_by_itself(config: &Config) -> bool {
    let has = |name: &str| config.data_dir.join(name).exists();
    if !has("recovery.signal") && !has("standby.signal") {
        return false;
    }
    if has_target(config).await {
        return pending::after_a_start(config, "recovery_target_action").await.as_deref() == Some("promote");
    }
    !has("standby.signal")
}

async fn has_target(config: &Config) -> bool {
    for kind in ["", "_time", "_lsn", "_name", "_xid"] {
        let target = pending::after_a_start(config, &format!("recovery_target{kind}")).await;
        if target.is_some_and(|target| !target.is_empty()) {
            return true;
        }
    }
    false
}

/// Access rules that trust the superuser and the replication user if they connect from this node.
fn trusting(config: &Config, settings: &Settings) -> Vec<String> {
    let (host, port) = sql::local_address(config, settings);
    let mut places = vec![("local", String::new())];
    if !host.starts_with('/') {
        let addresses = (host.as_str(), port).to_socket_addrs().into_iter().flatten();
        // Connections to all loopback addresses of IPv4 come from the first one.
        let client = |ip: IpAddr| match ip {
            IpAddr::V4(ip) => format!("{}/32", if ip.is_loopback() { Ipv4Addr::LOCALHOST } else { ip }),
            IpAddr::V6(ip) => format!("{ip}/128"),
        };
        places.extend(addresses.map(|address| ("host", client(address.ip()))));
    }
    let users = &config.authentication;
    let quoted = |name: &str| format!("\"{}\"", name.replace('"', "\"\""));
    let (superuser, replication) = (quoted(&users.superuser.username), quoted(&users.replication.username));
    let lines = places.iter().flat_map(|(kind, address)| {
        [
            format!("{kind}\treplication\t{replication}\t{address}\ttrust"),
            format!("{kind}\tall\t{superuser}\t{address}\ttrust"),
        ]
    });
    lines.collect()
}

/// Waits for `start`, which gives the PID, and then until the recovery that the program configured has finished. Returns the PID.
pub async fn recover(
    config: &Config,
    settings: &Settings,
    start: impl Future<Output = Result<i32, Error>>,
) -> Result<i32, Error> {
    let recovery = async {
        let pid = start.await?;
        recovered(config, settings, pid).await.map(|()| pid)
    };
    // PostgreSQL calls the archive before its start is complete.
    let answers = async {
        let has_target = has_target(config).await;
        let mut calls = FailedCalls::default();
        loop {
            calls.answer(config, has_target).await?;
            tokio::time::sleep(LOOK).await;
        }
    };
    tokio::select! {
        result = recovery => result,
        result = answers => result,
    }
}

async fn recovered(config: &Config, settings: &Settings, pid: i32) -> Result<(), Error> {
    loop {
        if !postmaster::is_alive(pid) {
            return Err(Error::Other("PostgreSQL stopped during recovery; see its log for the reason".into()));
        }
        if let Ok(connection) = Connection::local(config, settings).await
            && connection.text("SELECT pg_is_in_recovery()").await.is_ok_and(|answer| answer.as_deref() == Some("f"))
        {
            return Ok(());
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// Removes what only the first start needed. PostgreSQL has been stopped.
pub fn close(config: &Config, settings: &Settings) -> Result<(), Error> {
    let (dir, rules) = (&config.data_dir, ConfFiles::of(config).hba());
    // An earlier version that began this bootstrap has put the temporary rules in place of the operator's.
    let temporary = format!("{}{}\n", conf::HEAD, trusting(config, settings).join("\n"));
    if std::fs::read_to_string(&rules).is_ok_and(|text| text == temporary) {
        std::fs::copy(dir.join("pg_hba.conf.backup"), &rules).map_err(Error::file("restore", rules))?;
    }
    auto_conf::end_override(dir)?;
    auto_conf::remove_recovery(dir)?;
    bootstrap::clean_up(dir);
    datadir::remove_copied(dir, TRUSTING)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_program_gets_scope_and_data_directory_unless_no_params_is_set() {
        let text = include_str!("../../tests/data/postgres0.yml");
        let config = crate::config::read("f", text, []).unwrap().0;
        let mut custom = CustomBootstrap {
            command: "/x".into(),
            no_params: false,
            arguments: vec![("extra".into(), "word".into())],
            recovery: RestoredRecovery::Removed,
            keeps_settings: false,
        };
        let given = arguments(&config, &custom);
        assert_eq!(given[0], "--scope=my_cluster");
        assert!(given[1].starts_with("--datadir=") && given[2] == "--extra=word");
        custom.no_params = true;
        assert_eq!(arguments(&config, &custom), ["--extra=word"]);
        let settings = Settings::new(&config, &config.bootstrap.dcs);
        let rules = trusting(&config, &settings);
        assert!(rules.contains(&"host\tall\t\"postgres\"\t127.0.0.1/32\ttrust".to_owned()), "{rules:?}");
        assert_eq!(rules.len(), 4);
    }

    #[test]
    fn rules_that_an_earlier_version_has_replaced_are_restored() {
        let dir = tempfile::tempdir().unwrap();
        let mut config = crate::config::read("f", include_str!("../../tests/data/postgres0.yml"), []).unwrap().0;
        config.data_dir = dir.path().into();
        let settings = Settings::new(&config, &config.bootstrap.dcs);
        let rules = dir.path().join("pg_hba.conf");
        std::fs::write(dir.path().join("pg_hba.conf.backup"), "former").unwrap();
        let temporary = format!("{}{}\n", conf::HEAD, trusting(&config, &settings).join("\n"));
        for (found, expected) in [(temporary.as_str(), "former"), ("edited", "edited")] {
            std::fs::write(&rules, found).unwrap();
            close(&config, &settings).unwrap();
            assert_eq!(std::fs::read_to_string(&rules).unwrap(), expected);
        }
    }

    #[test]
    fn signal_files_determine_the_kind_of_recovery() {
        let dir = tempfile::tempdir().unwrap();
        let has = |name: &str| dir.path().join(name).exists();
        std::fs::write(dir.path().join("recovery.signal"), "").unwrap();
        set_signals(dir.path(), &RestoredRecovery::Kept).unwrap();
        assert!(has("recovery.signal"));
        set_signals(dir.path(), &RestoredRecovery::Removed).unwrap();
        assert!(!has("recovery.signal"));
        set_signals(dir.path(), &RestoredRecovery::Replaced(Default::default())).unwrap();
        assert!(has("recovery.signal") && !has("standby.signal"));
    }
}
