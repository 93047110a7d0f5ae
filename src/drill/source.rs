//! Reads what the user gives a drill: a Patroni file, an endpoints file or an address.

use std::path::Path;

use labrun_attach::{endpoints, is_endpoints_file, parse};
use labrun_lab::localized;
use labrun_lab::yaml::MAX_BYTES;
use serde_json::{Value, json};

use super::DrillError;
use super::patroni_file::{PatroniFile, with_port};
use super::request::absolute;

/// What is known before the first request.
#[derive(Debug)]
pub(crate) struct Start {
    /// An endpoints file with absolute paths, which may lack members.
    pub file: Value,
    /// The REST APIs to ask for the members.
    pub rest: Vec<String>,
    /// The Patroni file, or nothing.
    pub patroni: PatroniFile,
}

pub(crate) fn read(source: &str) -> Result<Start, DrillError> {
    let path = Path::new(source);
    let bad = |why: String| DrillError::Source { given: source.to_owned(), why };
    let mut file = json!({"labrun": endpoints::FORMAT, "nodes": {}});
    if !path.exists() {
        return Ok(Start { file, rest: vec![address(source)?], patroni: PatroniFile::default() });
    }
    if path.is_file() && is_endpoints_file(&text(path).map_err(bad)?) {
        file = json!(parse(path)?.with_absolute_paths(path.parent().unwrap_or(Path::new("."))));
        let nodes = file["nodes"].as_object().into_iter().flat_map(|nodes| nodes.values());
        let mut rest: Vec<String> = nodes.filter_map(|node| node["rest"].as_str().map(str::to_owned)).collect();
        let patroni =
            file["patroni_file"].as_str().map(|path| patroni_file(Path::new(path))).transpose()?.unwrap_or_default();
        if rest.is_empty() {
            let why = localized!("в нём нет узлов `kind: postgres`", "it has no node of `kind: postgres`");
            rest.push(patroni.rest.clone().ok_or_else(|| bad(why))?);
        }
        return Ok(Start { file, rest, patroni });
    }
    let patroni = patroni_file(path)?;
    let why = localized!(
        "в нём нет restapi.connect_address или restapi.listen",
        "it has no restapi.connect_address or restapi.listen"
    );
    let rest = vec![patroni.rest.clone().ok_or_else(|| bad(why))?];
    file["patroni_file"] = absolute(path).into();
    file["scope"] = json!(patroni.scope);
    if let Some(namespace) = &patroni.namespace {
        file["namespace"] = namespace.as_str().into();
    }
    Ok(Start { file, rest, patroni })
}

/// The text of a small file.
pub(crate) fn text(path: &Path) -> Result<String, String> {
    if std::fs::metadata(path).is_ok_and(|file| file.len() > MAX_BYTES) {
        return Err(localized!("файл больше {} КиБ", "the file is larger than {} KiB", MAX_BYTES / 1024));
    }
    std::fs::read_to_string(path).map_err(|error| error.to_string())
}

fn address(source: &str) -> Result<String, DrillError> {
    if let Some((_, host)) = source.rsplit_once('@') {
        let why = localized!("в адресе не должно быть имени и пароля", "the address must not contain a login");
        return Err(DrillError::Source { given: host.to_owned(), why });
    }
    let why = match source.split_once("://") {
        Some(("http" | "https", _)) => return Ok(with_port(source, 8008)),
        Some(_) => localized!(
            "адрес REST API начинается с http:// или https://",
            "the address of a REST API begins with http:// or https://"
        ),
        None if source.contains('/') || source.ends_with(".yml") || source.ends_with(".yaml") => {
            localized!(
                "такого файла нет, или его папка недоступна",
                "there is no such file, or its folder cannot be read"
            )
        }
        None => return Ok(with_port(source, 8008)),
    };
    Err(DrillError::Source { given: source.to_owned(), why })
}

fn patroni_file(path: &Path) -> Result<PatroniFile, DrillError> {
    use labrun_formats::config::{self, Error};
    let bad = |why: String| DrillError::Source { given: path.display().to_string(), why };
    // The parser's message can quote a line with a password.
    let no_yaml = || {
        localized!("это не файл настроек Patroni в формате YAML", "it is not a valid YAML file of Patroni's settings")
    };
    let variables =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let merged = config::values(path, variables).map_err(|error| match error {
        Error::Unreadable { path, source } => {
            DrillError::Source { given: path.display().to_string(), why: source.to_string() }
        }
        Error::Yaml { file, .. } => DrillError::Source { given: file, why: no_yaml() },
        _ => bad(no_yaml()),
    })?;
    Ok(PatroniFile::of(&merged))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_gets_patronis_port_and_a_missing_file_is_not_an_address() {
        assert_eq!(read("https://db1/patroni").unwrap().rest, ["https://db1:8008"]);
        assert_eq!(read("db1:8009").unwrap().rest, ["db1:8009"]);
        assert!(read("patroni.yml").unwrap_err().to_string().contains("no such file"));
        assert!(!read("http://me:hunter2@db1").unwrap_err().to_string().contains("hunter2"));
    }

    #[test]
    fn a_patroni_file_is_named_and_its_passwords_are_not_copied() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("patroni.yml");
        let text = "scope: shop\nconsul: {host: a}\nrestapi: {listen: 'db1:1', authentication: {password: hunter2}}\n";
        std::fs::write(&path, text).unwrap();
        let start = read(path.to_str().unwrap()).unwrap();
        assert_eq!((start.rest[0].as_str(), &start.file["scope"]), ("http://db1:1", &json!("shop")));
        assert!(start.file["patroni_file"].is_string() && !start.file.to_string().contains("hunter2"));
        std::fs::write(&path, "password: [hunter2\n").unwrap();
        assert!(!read(path.to_str().unwrap()).unwrap_err().to_string().contains("hunter2"));
    }
}
