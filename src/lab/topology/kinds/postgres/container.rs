//! A PostgreSQL node in a container.
//!
//! Compose projects use Patroni in place of labrun-agent, so that they run without labrun. The docker backend uses the lab's agent. Nodes with
//! the same base image and agent share an image, which contains their configuration files.

use serde_json::json;

use super::patroni::{self, NodePaths};
use super::{AgentKind, PostgresNode, REST_PORT, backups, certificates, config_name, position, sql_port};
use crate::expr::types::{Type, field, optional};
use crate::kinds::launch::{without_nulls, words};
use crate::kinds::{AGENT_FILE, Build, ConfigFile, Container, Purpose, Site, TemplateError};
use crate::settings::{self, major_version};
use crate::topology::PostgresVersion;

/// PostgreSQL's home in its official images, owned by its user.
pub(super) const POSTGRES_HOME: &str = "/var/lib/postgresql";

pub fn plan(site: &Site<'_>, name: &str, node: &PostgresNode, purpose: Purpose) -> Result<Container, TemplateError> {
    let agent_of = |node: &PostgresNode| match purpose {
        Purpose::Report | Purpose::Export if !node.is_plain(site.topology()) => AgentKind::Patroni,
        _ => settings::agent(site.defaults(), node),
    };
    let (base, agent) = (node.base_image(site.topology()), agent_of(node));
    let config = config(site, name, node)?;
    let (template, word, program, health) = match agent {
        AgentKind::Patroni => ("Dockerfile", "patroni", "patroni", health_by_curl()),
        AgentKind::Labrun => ("Dockerfile.labrun", "labrun", AGENT_FILE, health_by_bash()),
        AgentKind::None => return super::plain::in_container(site, name, node),
    };
    let nodes = site.topology().postgres_nodes();
    let sharing = nodes.filter(|(_, other)| other.base_image(site.topology()) == base && agent_of(other) == agent);
    let context = without_nulls(json!({
        "image": base,
        "files": sharing.map(|(other, _)| config_name(site, other)).collect::<Vec<_>>(),
        "dcs": site.dcs_hosts(name, str::to_owned).0,
        "backups": site.topology().backups.is_some(),
        "upgrade": site.topology().upgrade.map(|upgrade| upgrade.to),
    }));
    let users = patroni::credentials(&settings::patroni(site.defaults(), node));
    let environment = [
        ("POSTGRES_USER", users.superuser.as_str()),
        ("POSTGRES_PASSWORD", &users.superuser_password),
        ("PATRONI_NAME", node.member(name)),
    ];
    let mut container = Container {
        image: format!("my-postgres-{word}{}", number(site, base, '-')),
        environment: environment.into_iter().map(|(name, value)| (name.to_owned(), json!(value))).collect(),
        volumes: vec![(volume_of(name), data_volume(base))],
        command: vec![program.to_owned(), format!("/{}", config.path)],
        health,
        build: Some(Build {
            base: base.to_owned(),
            agent: Some(agent),
            context: None,
            dockerfile: ConfigFile::plain(dockerfile(site, base), site.render(template, &context)?),
            files: vec![config],
            folder: None,
        }),
        ..Container::default()
    };
    let folders = backups::Folders::in_container(data_dir(base, position(site, name)));
    if let Some(config) = backups::config(site, backups_name(site, name), &folders)? {
        container.volumes.push((backups::VOLUME.to_owned(), backups::REPOSITORY_PATH.to_owned()));
        container.mounts.push((config, backups::CONFIG_PATH.to_owned()));
    }
    Ok(container)
}

/// The paths of the node's files in the compose project.
pub fn project_files(site: &Site<'_>, name: &str, node: &PostgresNode) -> Vec<String> {
    let backups = site.topology().backups.as_ref().map(|_| backups_name(site, name));
    [dockerfile(site, node.base_image(site.topology())), config_name(site, name)].into_iter().chain(backups).collect()
}

fn dockerfile(site: &Site<'_>, base: &str) -> String {
    format!("Dockerfile{}", number(site, base, '.'))
}

/// Each node has its own configuration of pgBackRest, because the data directories differ.
fn backups_name(site: &Site<'_>, name: &str) -> String {
    format!("pgbackrest{}.conf", position(site, name))
}

/// The end of names that belong to a base image: nothing for the lab's first one, then its number.
fn number(site: &Site<'_>, base: &str, separator: char) -> String {
    let images = site.topology().postgres_nodes().map(|(_, node)| node.base_image(site.topology()));
    match images.take_while(|image| *image != base).collect::<std::collections::BTreeSet<_>>().len() {
        0 => String::new(),
        before => format!("{separator}{}", before + 1),
    }
}

/// The configuration of the agent.
fn config(site: &Site<'_>, name: &str, node: &PostgresNode) -> Result<ConfigFile, TemplateError> {
    let (image, index) = (node.base_image(site.topology()), position(site, name));
    let upgrade = site.topology().upgrade.filter(|_| node.version == Some(PostgresVersion::New));
    let place = NodePaths {
        listen: "0.0.0.0".to_owned(),
        connect: name.to_owned(),
        sql_port: sql_port(site.topology()),
        rest_port: REST_PORT,
        dcs: site.dcs_hosts(name, str::to_owned),
        data_dir: data_dir(image, index),
        bin_dir: upgrade.map(|upgrade| upgrade.to).or(major_version(image)).map(bin_dir),
        pgpass: format!("/tmp/pgpass{index}"),
    };
    let fragment = patroni::with_addresses(settings::patroni(site.defaults(), node), str::to_owned);
    let fragment = certificates::with_folder(fragment, site.topology(), "/certificates");
    let document = patroni::document(&fragment, node.member(name), &place);
    let content = site.render("patroni.yml", &json!({"patroni": document}))?;
    Ok(ConfigFile { path: config_name(site, name), content, secret: true })
}

/// The data directory of the node at this position, inside its volume.
fn data_dir(image: &str, index: usize) -> String {
    format!("{}/postgresql{index}", data_volume(image))
}

/// The folder of PostgreSQL's programs in its official images.
pub fn bin_dir(major: u32) -> String {
    format!("/usr/lib/postgresql/{major}/bin")
}

/// The name of the volume with a node's data.
pub fn volume_of(name: &str) -> String {
    format!("{name}-data")
}

/// Where the data volume is mounted; the data directory is inside it. It must be a folder that exists in the image and
/// belongs to PostgreSQL's user, because a new volume gets its owner. The official images before PostgreSQL 18 have their
/// volume at `data` in PostgreSQL's home. Later ones have it at the home itself, and no folder `data`. The home exists in
/// all of them, so it is also right for images of an unknown version, such as `postgres:latest`.
pub(super) fn data_volume(image: &str) -> String {
    match major_version(image) {
        Some(..18) => format!("{POSTGRES_HOME}/data"),
        _ => POSTGRES_HOME.to_owned(),
    }
}

fn health_by_curl() -> Vec<String> {
    words(&format!("CMD curl -fsS -o /dev/null http://localhost:{REST_PORT}/health"))
}

/// The same without curl.
fn health_by_bash() -> Vec<String> {
    let request = "printf 'GET /health HTTP/1.0\\r\\n\\r\\n' >&3 && grep -q ' 200 ' <&3";
    [words("CMD bash -c"), vec![format!("exec 3<>/dev/tcp/127.0.0.1/{REST_PORT} && {request}")]].concat()
}

pub fn template_values() -> Type {
    Type::record([
        field("image", Type::Text, "the base image"),
        field("files", Type::list(Type::Text), "the configuration files to copy"),
        optional("dcs", Type::Text, "the extra of Patroni's package for the store: `zookeeper` or `etcd3`"),
        field("backups", Type::Bool, "whether the lab has a repository for backups"),
        optional("upgrade", Type::Number, "the version of PostgreSQL to install in addition"),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_data_volume_belongs_to_postgres_in_images_of_every_version() {
        for image in ["postgres:15", "postgres:17.6-trixie", "registry:5000/postgres:13@sha256:18ab"] {
            assert_eq!(data_volume(image), "/var/lib/postgresql/data", "{image}");
        }
        for image in [
            "postgres:18",
            "postgres:18.1-bookworm",
            "postgres:latest",
            "registry:5000/postgres",
            "postgres@sha256:15ab",
        ] {
            assert_eq!(data_volume(image), "/var/lib/postgresql", "{image}");
        }
        assert_eq!(
            (major_version("postgres@sha256:15ab"), major_version("postgres:16.4@sha256:15ab")),
            (None, Some(16))
        );
    }
}
