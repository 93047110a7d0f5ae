//! Turns the project's PostgreSQL service into the lab's cluster.
//!
//! The first node starts as that service, with its own entry point, so the image creates the users and databases and runs `initdb.d`.
//! labrun then asks the running server for its settings, wherever they came from, and stops it. The agent adopts this data.

use std::collections::BTreeMap;
use std::time::Duration;

use labrun_engine::container::Container;
use labrun_lab::kinds::AGENT_PATH;
use labrun_lab::{Text, text};
use labrun_operation::wait::{Answer, Unmet, until};
use labrun_topology::Credentials;
use serde::Deserialize;
use serde_json::json;

use super::members::{Member, Role};
use super::{ProjectCopy, ProjectError};
use crate::backends::containers::files::{ROOT, put};
use crate::backends::containers::stop_limit;
use crate::backends::local::programs::Search;
use crate::nodes::watch::log_excerpt;
use crate::portable::PortableProgram;
use crate::{Backend, DeployError, DeployedNode, Deployment, NodeStatus, Progress, accepts_connections};

pub const NODE_SCRIPT: &str = "/.labrun/node.sh";
/// The variable with the path of the agent's configuration.
pub const CONFIG_VARIABLE: &str = "PATRONICTL_CONFIG_FILE";
/// The file from which the node's script reads the path of the data directory.
const DATA_DIRECTORY: &str = "/.labrun/data-directory";

/// `initdb.d` can load a large dump.
const START_LIMIT: Duration = Duration::from_mins(30);
const SESSION_LIMIT: Duration = Duration::from_secs(30);
const QUERY_LIMIT: Duration = Duration::from_mins(1);

/// `ALTER SYSTEM` keeps its settings in the data directory, where they stay.
const DESCRIBE: &str = "SELECT json_build_object(
    'data_dir', current_setting('data_directory'),
    'bin_dir', (SELECT setting FROM pg_config WHERE name = 'BINDIR'),
    'rules', pg_read_file(current_setting('hba_file')),
    'settings', (SELECT json_object_agg(name, setting) FROM pg_settings
        WHERE source IN ('command line', 'configuration file') AND coalesce(sourcefile, '') NOT LIKE '%.auto.conf'))";

/// The settings that the agent or the replication needs for itself.
const OF_CLUSTER: &str = "cluster_name config_file data_directory external_pid_file hba_file hot_standby ident_file \
                          listen_addresses port synchronous_standby_names wal_log_hints";
/// With these values, there could be no standby.
const WITHOUT_STANDBYS: [(&str, &str); 3] =
    [("wal_level", "minimal"), ("max_wal_senders", "0"), ("max_replication_slots", "0")];
/// labrun reads the server's errors in the container's log.
const FOR_LOG: [(&str, &str); 2] = [("logging_collector", "off"), ("log_destination", "stderr")];

/// What the project's own server says about itself.
#[derive(Debug, Deserialize)]
pub(super) struct Server {
    data_dir: String,
    bin_dir: String,
    /// The text of its `pg_hba.conf`.
    rules: String,
    settings: BTreeMap<String, String>,
}

fn servers(copy: &ProjectCopy) -> impl Iterator<Item = &Member> {
    copy.members.iter().filter(|member| member.role == Role::Server)
}

/// Copies labrun-agent and the entry point into the nodes. The agent brings its libraries, so the image needs no build.
pub async fn install_agents(copy: &ProjectCopy) -> Result<(), DeployError> {
    let agent = PortableProgram::read(&Search::from_env().agent_for_images()?)?;
    let programs = agent.files(AGENT_PATH);
    let mut files: Vec<_> = programs.iter().map(|(path, content)| (path.as_str(), *content, 0o755)).collect();
    files.push((NODE_SCRIPT, include_bytes!("node.sh"), 0o644));

    for member in servers(copy) {
        put(&copy.engine.container(&copy.container(&member.node)), &files, ROOT).await?;
    }
    Ok(())
}

/// Waits for the server on the node `first`, stops it, and gives each node its configuration.
pub async fn hand_over(
    copy: &ProjectCopy,
    deployment: &Deployment,
    first: &str,
    progress: &dyn Progress,
) -> Result<(), DeployError> {
    let backend = deployment.backend();
    let node = deployment.known(first)?;
    let name = copy.container(first);
    let container = copy.engine.container(&name);

    let adopted = async {
        until_listening(&*backend, node, progress).await?;
        adopt(&container, node.main.port(), deployment.credentials()).await
    };
    let (server, owner) = match adopted.await {
        Ok(found) => found,
        Err(why) => {
            let evidence = log_excerpt(&*backend, first).await;
            // Its next start would find a data directory, and go on without the rest of `initdb.d`.
            container.stop(stop_limit(&node.service)).await?;
            return Err(ProjectError::NotStarted { service: copy.plan.project.replace.clone(), why, evidence }.into());
        }
    };
    container.stop(stop_limit(&node.service)).await?;

    for member in servers(copy) {
        let Some(planned) = deployment.planned(&member.node).and_then(|node| node.config()) else { continue };
        let config = configuration(&planned.content, &server, deployment.credentials()).map_err(|why| {
            DeployError::process(
                text!("создать конфигурацию узла {}", "create the configuration of {}", member.node),
                why,
            )
        })?;
        let files =
            [(planned.path.as_str(), config.as_bytes(), 0o600), (DATA_DIRECTORY, server.data_dir.as_bytes(), 0o644)];
        put(&copy.engine.container(&copy.container(&member.node)), &files, owner).await?;
    }
    Ok(())
}

/// While the image creates the data, its server does not listen in the network.
async fn until_listening(backend: &dyn Backend, node: &DeployedNode, progress: &dyn Progress) -> Result<(), Text> {
    let port = node.main.port();
    let waited = until(
        START_LIMIT,
        |reason, _| progress.waiting(reason),
        || async {
            let is_open = accepts_connections(node.main).await;
            match backend.status(&node.name).await {
                Ok(NodeStatus::Running { restarts: 0, .. }) if is_open => return Answer::Done(()),
                Ok(NodeStatus::Running { restarts: 0, .. }) => {}
                Ok(_) => {
                    return Answer::Never(text!(
                        "он завершился при первом запуске",
                        "it has ended during its first start"
                    ));
                }
                Err(error) => return Answer::Never(Text::of(error)),
            }
            match other_port(backend, node).await {
                Some(other) => Answer::Never(text!(
                    "он слушает порт {other}, а не {port}; напишите в `compose` `port: {other}`",
                    "it listens on port {other}, not on {port}; write `port: {other}` in `compose`"
                )),
                None => Answer::NotYet(text!("порт {port} ещё закрыт", "port {port} is still closed")),
            }
        },
    );
    waited.await.map_err(|unmet| match unmet {
        Unmet::Never(why) => why,
        timed_out => Text::of(timed_out),
    })
}

/// The port that the server has opened instead of the expected one.
async fn other_port(backend: &dyn Backend, node: &DeployedNode) -> Option<u16> {
    let tables = backend.exec(&node.name, &crate::LISTENING_COMMAND.map(str::to_owned), QUERY_LIMIT).await.ok()?.stdout;
    let open: Vec<u16> =
        crate::listening_in(&tables)?.iter().filter(|it| !it.ip().is_loopback()).map(|it| it.port()).collect();
    if open.contains(&node.main.port()) { None } else { open.first().copied() }
}

/// Creates labrun's users. Returns the server's description, and the user and group that own its data.
async fn adopt(container: &Container<'_>, port: u16, users: &Credentials) -> Result<(Server, (u64, u64)), Text> {
    // The server opens its port a moment before it accepts sessions.
    let described = until::<_, Text, _, _, _>(
        SESSION_LIMIT,
        |_, _| {},
        || async { query(container, port, DESCRIBE).await.map_or_else(Answer::NotYet, Answer::Done) },
    );
    let server: Server = serde_json::from_str(&described.await.map_err(Text::of)?).map_err(Text::of)?;

    let statements = [
        // Passwords must not appear in the server's log.
        "SET log_statement TO none; SET log_min_duration_statement TO -1; SET password_encryption TO 'scram-sha-256';"
            .to_owned(),
        create_user(&users.superuser, &users.superuser_password, "SUPERUSER"),
        create_user(&users.replication, &users.replication_password, "REPLICATION"),
    ];
    query(container, port, &statements.join("\n")).await?;

    let owner = container.owner(&format!("{}/PG_VERSION", server.data_dir)).await;
    let owner = owner.ok_or_else(|| text!("в {} нет его данных", "its data is not in {}", server.data_dir))?;
    Ok((server, owner))
}

fn create_user(name: &str, password: &str, option: &str) -> String {
    format!("CREATE USER \"{}\" {option} PASSWORD '{}';", name.replace('"', "\"\""), password.replace('\'', "''"))
}

async fn query(container: &Container<'_>, port: u16, statements: &str) -> Result<String, Text> {
    let argv = ["/bin/sh", "-c", include_str!("psql.sh")].map(str::to_owned);
    let variables = [format!("LABRUN_PORT={port}"), format!("LABRUN_SQL={statements}")];
    let ran = container.exec(&argv, &variables, QUERY_LIMIT).await.map_err(Text::of)?;
    if ran.code == Some(0) {
        return Ok(ran.stdout);
    }
    let error = ran.stderr.lines().next().unwrap_or_default();
    Err(text!(
        "labrun не может подготовить его к репликации от имени POSTGRES_USER: {error}",
        "labrun cannot prepare it for replication as POSTGRES_USER: {error}"
    ))
}

/// The agent's planned configuration, with the server's paths, access rules and settings. The lab's own settings come first.
pub(super) fn configuration(planned: &str, server: &Server, users: &Credentials) -> Result<String, Text> {
    let mut config = labrun_lab::yaml::of_patroni(planned).map_err(Text::of)?;

    let mut rules = vec![
        format!("host all \"{}\" all scram-sha-256", users.superuser),
        format!("host replication \"{}\" all scram-sha-256", users.replication),
    ];
    let of_project = server.rules.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    rules.extend(of_project.map(str::to_owned));

    let own = &mut config["postgresql"];
    own["data_dir"] = json!(server.data_dir);
    own["bin_dir"] = json!(server.bin_dir);
    if own["pg_hba"].is_null() {
        own["pg_hba"] = json!(rules);
    }

    let parameters = &mut config["bootstrap"]["dcs"]["postgresql"]["parameters"];
    let settings = server.settings.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    for (name, value) in FOR_LOG.into_iter().chain(settings) {
        let is_usable =
            !OF_CLUSTER.split_whitespace().any(|own| own == name) && !WITHOUT_STANDBYS.contains(&(name, value));
        if is_usable && parameters.get(name).is_none() {
            parameters[name] = json!(value);
        }
    }
    labrun_lab::kinds::yaml(&config).map_err(Text::of)
}
