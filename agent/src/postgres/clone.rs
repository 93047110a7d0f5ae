//! Creates a replica with the first of the `create_replica_methods` that succeeds; by default, with pg_basebackup.

use crate::config::{Config, ListOption, ReplicaMethod, ReplicaScript, Settings};
use crate::decide::Upstream;

use super::conf_files::ConfFiles;
use super::datadir::Filler;
use super::login::{self, Login};
use super::source::{self, IsReplaced};
use super::{Error, conninfo, datadir, durable, pgpass, program, tablespaces};

/// Options that the agent sets itself.
const OWN: [&str; 11] = [
    "pgdata",
    "format",
    "wal-method",
    "xlog-method",
    "gzip",
    "version",
    "dbname",
    "host",
    "port",
    "username",
    "password",
];

/// Fills the data directory, which must be empty or incomplete. Without a source, only methods that do not need a
/// leader are used. After a failure the directory is empty, unless the method keeps the data. `created` identifies the
/// initialize key if the copy starts a standby cluster.
pub async fn clone(
    config: &Config,
    settings: &Settings,
    from: Option<&Upstream>,
    created: Option<i64>,
    is_replaced: IsReplaced<'_>,
) -> Result<(), Error> {
    let mut outside = Vec::new();
    if let Some(from) = from {
        pgpass::write(config, from)?;
        outside = tablespaces::of_copy(config, from, &settings.basebackup).await;
    }
    let mut failure = Error::Other("all of the create_replica_methods need a running member".into());
    for method in settings.replica_methods().iter().filter(|method| from.is_some() || !method.needs_leader()) {
        let (name, made) = match (method, from) {
            (ReplicaMethod::Script(script), _) => {
                let filler = if script.keep_data { Filler::Incremental } else { Filler::Script };
                let running = async {
                    run_script(config, script, from).await?;
                    // The copy counts as complete from now on, whether the script has flushed it or not.
                    durable::flush(&config.data_dir).await
                };
                (script.name.as_str(), datadir::fill(config, filler, created, &outside, running).await)
            }
            (ReplicaMethod::Basebackup, Some(from)) => {
                let (filler, running) =
                    (Filler::builtin(&settings.basebackup), basebackup(config, settings, from, is_replaced));
                let made = datadir::fill(config, filler, created, &outside, running).await;
                ("basebackup", login::note(Login::replication(config, from), made))
            }
            (ReplicaMethod::Basebackup, None) => continue,
        };
        failure = Error::Other(format!("none of the usable create_replica_methods succeeded; the last one was {name}"));
        match made {
            Ok(()) => {
                tracing::info!("replica has been created using {name}");
                ConfFiles::of(config).restore_missing()?;
                // With this file, PostgreSQL would be promoted immediately.
                datadir::remove_copied(&config.data_dir, "promote")?;
                return match created {
                    Some(created) => datadir::mark_initialising(config, created, true).await,
                    None => datadir::unmark(config).await,
                };
            }
            Err(error @ Error::Login(_)) => failure = error,
            Err(error) => tracing::error!("Error creating replica using method {name}: {error}"),
        }
        if !keeps_data(method) {
            datadir::remove_unfinished(config).await?;
        }
    }
    Err(failure)
}

/// Removes what a cancelled copy has left behind, unless the next attempt can reuse it.
pub async fn clean_up(config: &Config, settings: &Settings) {
    if let Err(error) = datadir::clean_up(config, settings.replica_methods().iter().any(keeps_data)).await {
        tracing::warn!("{error}");
    }
}

fn keeps_data(method: &ReplicaMethod) -> bool {
    matches!(method, ReplicaMethod::Script(script) if script.keep_data)
}

/// The environment of a program that copies the data.
fn environment(config: &Config) -> Vec<(&'static str, String)> {
    let mut variables = pgpass::environment(config, &config.authentication.replication);
    variables.push(datadir::writer_variable(&config.data_dir));
    variables
}

/// A source whose machine is lost closes no connection. After a minute, `wal_sender_timeout` would also end the copy.
const KEEPALIVES: &str = " keepalives_idle=30 keepalives_interval=10 keepalives_count=3";

async fn basebackup(
    config: &Config,
    settings: &Settings,
    from: &Upstream,
    is_replaced: IsReplaced<'_>,
) -> Result<(), Error> {
    let mut command = program::command(&config.program("pg_basebackup"));
    command.arg(format!("--pgdata={}", config.data_dir.display())).args(["-X", "stream"]);
    command.arg(format!("--dbname={}{KEEPALIVES}", conninfo::source(config, from))).envs(environment(config));
    let options = settings.basebackup.iter().filter(|option| is_allowed(option));
    // A fast checkpoint gets the new replica ready sooner, unless the configuration sets another mode.
    if !settings.basebackup.iter().any(|option| option.name == "checkpoint") {
        command.arg("--checkpoint=fast");
    }
    let flush = !settings.basebackup.iter().any(|option| option.name == "no-sync");
    if flush {
        command.arg("--no-sync");
    }
    command.args(options.map(ListOption::argument)).arg("--no-password");
    tracing::debug!("calling pg_basebackup with {:?}", command.as_std().get_args().collect::<Vec<_>>());
    source::run(command, from, settings.ttl, is_replaced).await?;
    if flush {
        durable::flush(&config.data_dir).await?;
    }
    Ok(())
}

/// Rejects options that would break the copy, including compression that the client would have to undo.
fn is_allowed(option: &ListOption) -> bool {
    let compressed = option.name == "compress" && !option.value.as_ref().is_some_and(|v| v.starts_with("server"));
    let allowed = !OWN.contains(&option.name.as_str()) && !compressed;
    if !allowed {
        tracing::error!("{} option for basebackup is not allowed", option.name);
    }
    allowed
}

async fn run_script(config: &Config, script: &ReplicaScript, from: Option<&Upstream>) -> Result<(), Error> {
    let source = from.map(|from| conninfo::source(config, from)).unwrap_or_default();
    let environment =
        if from.is_some() { environment(config) } else { vec![datadir::writer_variable(&config.data_dir)] };
    let environment: Vec<_> = environment.iter().map(|(name, path)| (*name, path.as_str())).collect();
    program::call(&script.command, &arguments(config, script, &source), &environment).await?;
    datadir::looks_complete(&config.data_dir)
        .then_some(())
        .ok_or_else(|| Error::Other(format!("{} did not create a valid PostgreSQL data directory", script.command)))
}

fn arguments(config: &Config, script: &ReplicaScript, source: &str) -> Vec<String> {
    let mut arguments = script.arguments.clone();
    if !script.no_params {
        let data_dir = config.data_dir.display().to_string();
        for (key, value) in
            [("scope", config.scope.as_str()), ("role", "replica"), ("datadir", &data_dir), ("connstring", source)]
        {
            match arguments.iter_mut().find(|(name, _)| name == key) {
                Some((_, old)) => *old = value.to_owned(),
                None => arguments.push((key.to_owned(), value.to_owned())),
            }
        }
    }
    arguments.into_iter().map(|(key, value)| format!("--{key}={value}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config() -> Config {
        let text = include_str!("../../tests/data/postgres0.yml");
        crate::config::read("f", text, []).unwrap().0
    }

    fn script(no_params: bool) -> ReplicaScript {
        ReplicaScript {
            name: "mine".into(),
            command: "mine".into(),
            no_params,
            no_leader: false,
            keep_data: false,
            arguments: vec![("extra".into(), "word".into()), ("scope".into(), "theirs".into())],
        }
    }

    #[test]
    fn scripts_get_the_same_arguments_as_from_patroni() {
        let mut config = config();
        config.data_dir = "/d".into();
        assert_eq!(
            arguments(&config, &script(false), "host=h"),
            ["--extra=word", "--scope=my_cluster", "--role=replica", "--datadir=/d", "--connstring=host=h"]
        );
        assert_eq!(arguments(&config, &script(true), "host=h"), ["--extra=word", "--scope=theirs"]);
    }

    #[test]
    fn options_are_checked_in_a_mapping_as_in_a_list() {
        let config = config();
        for given in [serde_json::json!({"format": "tar"}), serde_json::json!([{"format": "tar"}])] {
            let dynamic = serde_json::json!({"postgresql": {"basebackup": given}});
            let options = Settings::new(&config, dynamic.as_object().unwrap()).basebackup;
            assert_eq!(options.iter().map(is_allowed).collect::<Vec<_>>(), [false]);
        }
    }

    #[test]
    fn options_that_would_break_the_copy_are_ignored() {
        let option = |name: &str, value: Option<&str>| ListOption { name: name.into(), value: value.map(Into::into) };
        assert!(is_allowed(&option("max-rate", Some("100M"))));
        assert!(is_allowed(&option("compress", Some("server-gzip"))));
        assert!(!is_allowed(&option("compress", Some("9"))));
        assert!(!is_allowed(&option("pgdata", Some("/x"))));
    }

    #[tokio::test]
    async fn methods_are_tried_in_order_and_leftovers_are_removed_in_between() {
        let root = tempfile::tempdir().unwrap();
        let mut config = config();
        (config.data_dir, config.pgpass) = (root.path().join("data"), root.path().join("pgpass"));
        let mut settings = Settings::new(&config, &config.bootstrap.dcs);
        let dir = config.data_dir.display().to_string();
        let method = |command: String, no_leader: bool| {
            ReplicaMethod::Script(ReplicaScript { command, no_leader, ..script(true) })
        };
        let fails = format!("/bin/sh -c 'mkdir {dir} && touch {dir}/half; exit 1'");
        let works = format!(
            "/bin/sh -c 'mkdir {dir} {dir}/global && touch {dir}/PG_VERSION {dir}/global/pg_control {dir}/promote'"
        );
        settings.replica_methods = vec![ReplicaMethod::Basebackup, method(fails.clone(), true), method(works, true)];
        super::clone(&config, &settings, None, None, &|_| false).await.unwrap();
        assert!(config.data_dir.join("PG_VERSION").exists() && !config.data_dir.join("promote").exists());

        std::fs::remove_dir_all(&config.data_dir).unwrap();
        settings.replica_methods = vec![method(fails, true)];
        assert!(super::clone(&config, &settings, None, None, &|_| false).await.is_err());
        assert_eq!(std::fs::read_dir(&config.data_dir).unwrap().count(), 0);
        settings.replica_methods = vec![ReplicaMethod::Basebackup];
        assert!(
            super::clone(&config, &settings, None, None, &|_| false)
                .await
                .unwrap_err()
                .to_string()
                .contains("need a running member")
        );
    }
}
