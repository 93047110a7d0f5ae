//! A file of endpoints describes any reachable cluster, node by node. It never contains passwords, only the names of
//! environment variables or files that contain them.

mod address;
mod entry;
mod file;
mod logins;
mod nodes;
mod patroni;
mod pgpass;
mod service;
#[cfg(test)]
mod tests;

use std::net::SocketAddr;
use std::path::Path;
use std::sync::LazyLock;

use serde_json::Value;

pub use self::file::{Endpoint, EndpointsFile, FORMAT, Login, TlsFiles, User};

use self::address::Address;
use self::logins::Logins;
use super::AttachError;
use super::cluster::Cluster;
use labrun_deploy::deployment::reach;
use labrun_lab::locale::counted;
use labrun_lab::model::Topology;
use labrun_lab::yaml::MAX_BYTES;
use labrun_lab::{Code, Diagnostic, Kind, Text, Validation, schema, text};
use labrun_observe::access::Server;

/// The schema of a file of endpoints. Committed as `schema/endpoints.schema.json`.
pub fn schema() -> &'static Value {
    static SCHEMA: LazyLock<Value> =
        LazyLock::new(|| schema::of::<EndpointsFile>("endpoints", "A file of endpoints for labrun (endpoints/v1)"));
    &SCHEMA
}

/// Whether a text is meant as a file of endpoints, even if it has mistakes.
pub fn is_endpoints_file(text: &str) -> bool {
    let is_format = |value: &str| value.trim_start_matches([' ', '\t', '"', '\'']).starts_with("endpoints/");
    match labrun_lab::yaml::value(text) {
        Ok(value) => value["labrun"].as_str().is_some_and(is_format),
        Err(_) => text.lines().filter_map(|line| line.strip_prefix("labrun:")).any(is_format),
    }
}

/// Reads a file of endpoints. It resolves no names and reads no passwords.
pub fn parse(path: &Path) -> Result<EndpointsFile, AttachError> {
    let bad = |why: Text| AttachError::BadEndpoints { path: path.to_owned(), why };
    let text = text(path).map_err(|error| bad(Text::of(&error)))?;
    let file: EndpointsFile = labrun_lab::yaml::typed(&text).map_err(|error| {
        // The following lines quote the file, in which somebody may have written a password.
        bad(Text::Same(error.to_string().lines().next().unwrap_or_default().trim_start_matches("error: ").to_owned()))
    })?;
    check(&file).map_err(bad)?;
    Ok(file)
}

/// The result of `labrun validate`, if `source` is a file of endpoints.
pub fn validate(source: &str) -> Option<Validation> {
    let path = Some(Path::new(source)).filter(|path| path.is_file())?;
    text(path).ok().filter(|text| is_endpoints_file(text))?;
    let (summary, diagnostics) = match parse(path) {
        Ok(file) => {
            let nodes = counted(file.nodes.len(), ["узел", "узла", "узлов"], ["node", "nodes"]);
            (Some(text!("файл с адресами: {nodes}", "file of endpoints: {nodes}")), Vec::new())
        }
        Err(error) => {
            let help = miette::Diagnostic::help(&error).map(|help| help.to_string());
            (None, vec![Diagnostic::error(Code::BadEndpoints, Text::of(&error)).maybe_advice(help.map(Text::Same))])
        }
    };
    Some(Validation {
        source: source.to_owned(),
        kind: Kind::Endpoints,
        summary: summary.as_ref().map(Text::to_string),
        diagnostics,
    })
}

/// Finds the mistakes that the file alone shows.
fn check(file: &EndpointsFile) -> Result<(), Text> {
    if file.labrun != FORMAT {
        return Err(text!(
            "указан формат `{}`, а этот labrun поддерживает `{FORMAT}`",
            "its format is `{}`, this labrun supports `{FORMAT}`",
            file.labrun
        ));
    }
    if file.scope.is_none() && file.nodes.values().any(|node| !matches!(node, Endpoint::Service { .. })) {
        return Err(text!("для кластера нужен `scope`", "a cluster needs `scope`"));
    }
    logins::check(file)?;
    for (name, text) in &file.entries {
        entry::parse(text).map_err(|why| text!("entries.{name}: {why}"))?;
    }
    nodes::check(file)
}

/// Reads a file of endpoints for a lab.
pub(crate) fn read(path: &Path, lab: &Topology) -> Result<Cluster, AttachError> {
    let file = parse(path)?;
    let stem = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let file = file.with_absolute_paths(path.parent().unwrap_or(Path::new(".")));
    Logins::for_lab(&file, &variable)
        .and_then(|logins| registered(&file, &logins, file.name.as_deref().unwrap_or(&stem), lab))
        .map_err(|why| AttachError::BadEndpoints { path: path.to_owned(), why })
}

/// Resolves the names, finds the logins, and registers how each server is reached.
pub(crate) fn describe(file: &EndpointsFile, base: &Path, name: &str, lab: &Topology) -> Result<Cluster, Text> {
    check(file)?;
    let file = file.with_absolute_paths(base);
    let logins = Logins::new(&file, &variable)?;
    registered(&file, &logins, name, lab)
}

fn registered(file: &EndpointsFile, logins: &Logins, name: &str, lab: &Topology) -> Result<Cluster, Text> {
    let cluster = nodes::cluster(file, logins, name, lab)?;
    cluster.reach.register()?;
    Ok(cluster)
}

/// Resolves the address of a REST API, and registers it with the file's login and certificates.
pub fn reach_rest(file: &EndpointsFile, base: &Path, address: &str) -> Result<SocketAddr, AttachError> {
    reach_one(file, base, address, |logins, address| logins.rest(address))
}

/// The same for an etcd server.
pub fn reach_etcd(file: &EndpointsFile, base: &Path, address: &str) -> Result<SocketAddr, AttachError> {
    reach_one(file, base, address, |logins, address| logins.etcd(address))
}

fn reach_one(
    file: &EndpointsFile,
    base: &Path,
    address: &str,
    server: impl Fn(&Logins, &Address) -> Result<Server, Text>,
) -> Result<SocketAddr, AttachError> {
    let reached = || -> Result<SocketAddr, Text> {
        let (file, address) = (file.with_absolute_paths(base), Address::parse(address)?);
        logins::check(&file)?;
        let resolved = address.resolve()?;
        reach::register(resolved, &server(&Logins::new(&file, &variable)?, &address)?)?;
        Ok(resolved)
    };
    reached().map_err(|why| AttachError::BadAccess { why })
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

/// The text of a file, which is refused before it is read where it is larger than a lab may be.
fn text(path: &Path) -> std::io::Result<String> {
    if std::fs::metadata(path)?.len() > MAX_BYTES {
        return Err(std::io::Error::other(text!(
            "файл больше {} КиБ",
            "the file is larger than {} KiB",
            MAX_BYTES / 1024
        )));
    }
    std::fs::read_to_string(path)
}
