//! The lab that `labrun init --compose` writes: which service is PostgreSQL, and which one gets the requests.

use std::path::{Path, PathBuf};

use labrun_lab::diagnostic::listed;
use labrun_lab::kinds::postgres::SQL_PORT;
use labrun_lab::{Text, text};
use labrun_topology::compose::absolute;
use serde_json::Value;

use super::ProjectError;
use super::members::{free_name, node_name};
use super::program::Compose;
use super::resolved::{Project, Service, Source, unescaped};
use super::services::looks_like_job;
use crate::DeployError;

/// Words in the names of images that run PostgreSQL.
const SERVERS: [&str; 8] =
    ["postgres", "postgis", "timescaledb", "pgvect", "vchord", "paradedb", "pgautoupgrade", "citus"];
/// Words in the names of images that only work with it.
const TOOLS: [&str; 11] = [
    "adminer",
    "backup",
    "cloudbeaver",
    "exporter",
    "flower",
    "meta",
    "pgadmin",
    "pgbouncer",
    "pgweb",
    "postgrest",
    "grafana",
];
/// The usual names of the service that takes requests.
const APPLICATIONS: [&str; 5] = ["api", "app", "backend", "server", "web"];
/// The ports of the usual debuggers.
const DEBUGGERS: [u16; 5] = [2345, 5005, 5678, 9229, 9230];
/// A lab reads these names as roles.
const ROLES: [&str; 3] = ["leader", "replica", "all"];

/// A lab for a project.
#[derive(Debug)]
pub struct NewLab {
    /// The text of its file.
    pub text: String,
    /// What was found in the project.
    pub summary: Text,
}

/// The lab with this name in the folder `dir`, for the project with these compose files.
pub async fn new_lab(name: &str, dir: &Path, files: &[PathBuf]) -> Result<NewLab, DeployError> {
    let mut files: Vec<PathBuf> = files.iter().map(|file| absolute(file)).collect();
    if let [only] = &files[..] {
        files.extend(override_of(only));
    }
    let project = Compose::find().await?.resolve(&files).await?;

    let dir = absolute(dir);
    let paths: Vec<String> = files.iter().map(|file| relative(file, &dir).display().to_string()).collect();
    Ok(for_project(name, &paths, &project)?)
}

/// The file that `docker compose up` reads in addition.
fn override_of(file: &Path) -> Option<PathBuf> {
    let stem = file.file_stem()?.to_str().filter(|stem| ["compose", "docker-compose"].contains(stem))?;
    ["yaml", "yml"]
        .into_iter()
        .map(|ending| file.with_file_name(format!("{stem}.override.{ending}")))
        .find(|path| path.is_file())
}

fn relative(file: &Path, dir: &Path) -> PathBuf {
    let mut path = PathBuf::new();
    for above in dir.ancestors() {
        if let Ok(rest) = file.strip_prefix(above) {
            return path.join(rest);
        }
        path.push("..");
    }
    file.to_owned()
}

pub(super) fn for_project(name: &str, files: &[String], project: &Project) -> Result<NewLab, ProjectError> {
    let (replaced, server) = database(project)?;
    let without: Vec<&String> =
        project.services.iter().filter(|(_, it)| controls_engine(it)).map(|(name, _)| name).collect();
    let application = application(project, replaced, &without);

    let mut compose = format!("files: {}, replace: {}", list(files), scalar(replaced));
    if let Some(port) = server_port(server).filter(|port| *port != SQL_PORT) {
        compose += &format!(", port: {port}");
    }
    if !without.is_empty() {
        compose += &format!(", without: {}", list(&without));
    }

    let names_of_others: Vec<String> = project
        .services
        .keys()
        .filter(|name| *name != replaced)
        .flat_map(|name| [project.names_of(name), vec![node_name(name)]].concat())
        .collect();
    let is_taken = |name: &str| names_of_others.iter().any(|other| other == name) || ROLES.contains(&name);
    let entry = free_name(&node_name(replaced), is_taken);
    let [store, first, second] = ["etcd", "pg-1", "pg-2"].map(|name| {
        free_name(name, |name| {
            is_taken(name) || project.names_of(replaced).iter().any(|own| own == name) || name == entry
        })
    });

    let target = application.map_or_else(|| "SERVICE".to_owned(), |(name, _)| node_name(name));
    let (node, write) = match application.map(|(_, service)| http_port(service)) {
        Some(Some(port)) => (
            format!("    {target}: {{kind: service, ports: {{http: {port}}}}}\n"),
            format!("{{on: {target}, method: POST, path: /orders, json: {{number: \"{{{{ id }}}}\"}}}}"),
        ),
        found => (
            found.map_or_default(|_| format!("    {target}: {{kind: service}}\n")),
            format!("{{on: {target}, argv: [./order, \"{{{{ id }}}}\"]}}"),
        ),
    };
    let database = server
        .variable("POSTGRES_DB")
        .or_else(|| server.variable("POSTGRES_USER"))
        .unwrap_or_else(|| "postgres".to_owned());

    let text = format!(
        "lab: labrun/v1
name: {name}
title: {{ru: Моё приложение при смене лидера, en: My application during a failover}}
topology:
  compose: {{{compose}}}
  nodes:
    {store}: {{kind: etcd}}
    {first}: {{kind: postgres}}
    {second}: {{kind: postgres}}
    {entry}: {{kind: dns, delay: 5s}}
{node}parts:
  - id: failover
    checks:
      - use: application
        with:
          database: {}
          # write: {write}
          # stored: SELECT number FROM orders
",
        scalar(&database)
    );
    Ok(NewLab { text, summary: summary(project, replaced, &without) })
}

fn summary(project: &Project, replaced: &String, without: &[&String]) -> Text {
    let others = project.services.keys().filter(|name| *name != replaced && !without.contains(name));
    let others = listed(others.map(String::as_str));
    let found = text!(
        "кластер заменит сервис `{replaced}`; без изменений будут работать: {others}",
        "a cluster replaces the service `{replaced}`; these run unchanged: {others}"
    );
    if without.is_empty() {
        return found;
    }
    text!(
        "{found}; не запускаются, потому что управляют Docker: {}",
        "{found}; these are left out, because they control Docker: {}",
        listed(without.iter().map(|name| name.as_str()))
    )
}

/// Of several PostgreSQL servers, this is the one that most services use.
fn database(project: &Project) -> Result<(&String, &Service), ProjectError> {
    let servers =
        project.services.iter().filter(|(name, service)| is_server(service) && !project.waits_for_end_of(name));
    let best = servers
        .rev()
        .max_by_key(|(name, _)| project.services.values().filter(|other| uses(other, name, project)).count());
    best.ok_or_else(|| ProjectError::Mismatch {
        why: text!("в проекте нет сервиса PostgreSQL", "the project has no PostgreSQL service"),
        help: text!(
            "его сервисы: {}; если база данных в другом файле, повторите --compose, а если в профиле, задайте COMPOSE_PROFILES",
            "its services are {}; if the database is in another file, repeat --compose, and if it is in a profile, set COMPOSE_PROFILES",
            listed(project.services.keys().map(String::as_str))
        ),
    })
}

fn is_server(service: &Service) -> bool {
    let command = service.words("command").unwrap_or_default();
    let runs_client = command.iter().chain(service.words("entrypoint").iter().flatten()).any(|word| {
        word.split_whitespace()
            .any(|program| ["psql", "pg_dump", "pg_restore", "createdb", "pg_basebackup"].contains(&program))
    });
    image_names(service).iter().any(|image| has_word(image, &SERVERS) && !has_word(image, &TOOLS)) && !runs_client
}

/// The last part of its image's name, or of the base of its Dockerfile's last stage.
fn image_names(service: &Service) -> Vec<String> {
    let base = service.build.as_ref().and_then(|build| {
        let text = |key: &str| build.get(key).and_then(Value::as_str).map(unescaped);
        let path = Path::new(&text("context")?).join(text("dockerfile").unwrap_or_else(|| "Dockerfile".to_owned()));
        let dockerfile = text("dockerfile_inline").or_else(|| std::fs::read_to_string(path).ok())?;
        let last = labrun_lab::dockerfile::stages(&dockerfile).pop()?;
        Some(labrun_lab::dockerfile::base_and_name(&last.arguments).0.to_owned())
    });
    let names = service.image.iter().chain(&base);
    names.filter_map(|image| image.rsplit('/').next()?.split([':', '@']).next()).map(str::to_ascii_lowercase).collect()
}

fn has_word(name: &str, words: &[&str]) -> bool {
    words.iter().any(|word| name.contains(word))
}

/// Whether a service depends on this one, or has one of its names in a variable.
fn uses(service: &Service, name: &str, project: &Project) -> bool {
    let names = project.names_of(name);
    let values = service.environment.values().filter_map(Value::as_str);
    let mut words = values.flat_map(|value| value.split(['@', ':', '/', '=', ';', ' ']));
    service.depends_on.contains_key(name) || words.any(|word| names.iter().any(|own| own == word))
}

fn controls_engine(service: &Service) -> bool {
    service.volumes.iter().any(|mount| matches!(&mount.source, Source::Path(path) if path.ends_with("docker.sock")))
}

fn server_port(server: &Service) -> Option<u16> {
    let command = server.words("command").unwrap_or_default();
    let after_option = command.array_windows().find_map(|[option, value]| (option == "-p").then_some(value.as_str()));
    let as_setting = command.iter().find_map(|word| word.trim_start_matches("--").strip_prefix("port="));
    after_option.or(as_setting).map(str::to_owned).or_else(|| server.variable("PGPORT"))?.parse().ok()
}

fn http_port(service: &Service) -> Option<u16> {
    service.container_ports().into_iter().find(|port| !DEBUGGERS.contains(port))
}

/// The service that most probably takes requests and writes to the database.
fn application<'p>(project: &'p Project, database: &String, without: &[&String]) -> Option<(&'p String, &'p Service)> {
    let candidates = project.services.iter().filter(|(name, service)| {
        let is_job = project.waits_for_end_of(name) || (looks_like_job(name) && http_port(service).is_none());
        let is_tool = image_names(service)
            .iter()
            .any(|image| has_word(image, &TOOLS) && image != "postgrest" && image != "metabase");
        *name != database && !without.contains(name) && !is_job && !is_tool && service.replicas() > 0
    });
    // Of equal ones, the first wins.
    candidates.rev().max_by_key(|(name, service)| {
        let has_usual_name = node_name(name).split('-').any(|word| APPLICATIONS.contains(&word));
        (uses(service, database, project), http_port(service).is_some(), has_usual_name, service.build.is_some())
    })
}

fn list(items: &[impl AsRef<str>]) -> String {
    format!("[{}]", items.iter().map(|item| scalar(item.as_ref())).collect::<Vec<_>>().join(", "))
}

/// A text in YAML, in quotation marks only where it needs them.
fn scalar(text: &str) -> String {
    let is_plain = text.chars().all(|c| c.is_ascii_alphanumeric() || "._/-".contains(c));
    let stays_text = serde_saphyr::from_str::<Value>(text).is_ok_and(|value| value == text);
    if is_plain && stays_text { text.to_owned() } else { Value::from(text).to_string() }
}
