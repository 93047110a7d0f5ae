//! A PostgreSQL node as local processes.

use serde_json::json;

use super::patroni::{self, NodePaths};
use super::{AgentKind, PostgresNode, REST_PORT, SQL_PORT, backups, certificates, config_name};
use crate::kinds::{
    Argument, ConfigFile, LocalFolders, LocalNode, Process, Program, Requirement, SharedFolder, Site, TemplateError,
};
use crate::settings;
use crate::topology::PostgresVersion;

pub fn plan(
    site: &Site<'_>,
    name: &str,
    node: &PostgresNode,
    folders: LocalFolders<'_>,
) -> Result<LocalNode, TemplateError> {
    let config = config(site, name, node, folders)?;
    let mut process = match settings::agent(site.defaults(), node) {
        AgentKind::Labrun => Process { command: vec![Argument::Agent, (&config.path).into()], ..Process::default() },
        AgentKind::Patroni => Process::of(real_patroni(), [&config.path]),
        AgentKind::None => return super::plain::local(site, name, node, folders),
    };
    process.requires.insert(0, Requirement::Postgres);
    let path = |file: &str| folders.nodes.join(name).join(file).display().to_string();
    let repository = folders.nodes.join(backups::FOLDER).display().to_string();
    let own = backups::Folders { repository, data: path("data"), locks: path("locks") };
    let backups = backups::config(site, backups::CONFIG.to_owned(), &own)?;
    if backups.is_some() {
        // PostgreSQL and the lab's steps start it by its name.
        let program =
            Program { variable: None, ..Program::packaged("pgbackrest", "pgBackRest", "pgbackrest", "version") };
        process.requires.push(Requirement::Program(program));
        process.environment.insert(backups::VARIABLE.to_owned(), path(backups::CONFIG));
        process.volumes.push(SharedFolder { folder: backups::FOLDER.to_owned(), link: None });
    }
    Ok((process, std::iter::once(config).chain(backups).collect()))
}

fn real_patroni() -> Program {
    let install = "python3 -m venv VENV && VENV/bin/pip install 'patroni[zookeeper]' psycopg2-binary, \
                   then LABRUN_PATRONI=VENV/bin/patroni";
    Program { install: install.to_owned(), ..Program::packaged("patroni", "Patroni", "patroni", "--version") }
}

/// The configuration of the agent.
fn config(
    site: &Site<'_>,
    name: &str,
    node: &PostgresNode,
    folders: LocalFolders<'_>,
) -> Result<ConfigFile, TemplateError> {
    let is_new = node.version == Some(PostgresVersion::New);
    let postgres_bin = if is_new { folders.new_postgres_bin } else { folders.postgres_bin };
    let dir = folders.nodes.join(name);
    let address = site.address(name);
    let place = NodePaths {
        listen: address.clone(),
        connect: address,
        sql_port: SQL_PORT,
        rest_port: REST_PORT,
        dcs: site.dcs_hosts(name, |server| site.address(server)),
        data_dir: dir.join("data").display().to_string(),
        bin_dir: Some(postgres_bin.display().to_string()),
        pgpass: dir.join("pgpass").display().to_string(),
    };
    let fragment = patroni::with_addresses(settings::patroni(site.defaults(), node), |node| site.host(node));
    let fragment = patroni::private_tmp(&fragment);
    let fragment = patroni::passwords_on_loopback(fragment);
    let fragment = match site.topology().upgrade {
        Some(_) => patroni::absolute_sockets(fragment, &dir),
        None => patroni::own_sockets(fragment, settings::agent(site.defaults(), node)),
    };
    let fragment = certificates::with_folder(fragment, site.topology(), &dir.join("certificates").to_string_lossy());
    let document = patroni::document(&fragment, node.member(name), &place);
    let content = site.render("patroni.yml", &json!({"patroni": document}))?;
    Ok(ConfigFile { path: config_name(site, name), content, secret: true })
}
