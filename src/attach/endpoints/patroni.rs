//! The logins and certificates in a Patroni file and in the `PATRONI_*` variables, which take precedence.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::file::absolute;
use super::logins::{Given, Variables};
use labrun_formats::config;
use labrun_lab::{Text, text};

const SUPERUSER: &str = "postgresql/authentication/superuser";

/// What Patroni's settings say about each kind of server.
#[derive(Default)]
pub struct Patroni {
    /// The superuser.
    pub sql: Given,
    /// The REST API.
    pub rest: Given,
    /// etcd.
    pub etcd: Given,
    /// Whether etcd's `protocol` is `https`.
    pub is_etcd_encrypted: bool,
}

/// Reads the file or the folder, if there is one, and the variables.
pub fn read(path: Option<&Path>, variables: Variables) -> Result<Patroni, Text> {
    let Some(path) = path else { return Ok(of(&Value::Null, Path::new("."), variables)) };
    let settings = if path.is_dir() { merged(path)? } else { of_file(path)? };
    Ok(of(&settings, path.parent().unwrap_or(Path::new(".")), variables))
}

fn of_file(path: &Path) -> Result<Value, Text> {
    let shown = path.display();
    let text = super::text(path).map_err(|error| text!("{shown}: {error}"))?;
    config::value(&text).map_err(|error| {
        // The parser's message quotes the file, which contains passwords.
        let line = error.location().map(|at| format!(":{}", at.line())).unwrap_or_default();
        text!("{shown}{line}: ошибка в YAML", "{shown}{line}: this is not valid YAML")
    })
}

/// The settings of all files of a folder.
fn merged(folder: &Path) -> Result<Value, Text> {
    let invalid = |file: String| text!("{file}: ошибка в YAML", "{file}: this is not valid YAML");
    config::values(folder, []).map_err(|error| match error {
        config::Error::Unreadable { path, source } => text!("{}: {source}", path.display()),
        config::Error::Yaml { file, .. } => invalid(file),
        _ => invalid(folder.display().to_string()),
    })
}

fn of(settings: &Value, folder: &Path, variables: Variables) -> Patroni {
    let written = |section: &str, key: &str| match settings.pointer(&format!("/{section}/{key}"))? {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    };
    let text = |section: &str, key: &str| {
        let owner = if section == SUPERUSER { "superuser" } else { section.trim_end_matches("/authentication") };
        let variable = variables(&format!("PATRONI_{owner}_{key}").to_uppercase());
        variable.filter(|text| !text.is_empty()).or_else(|| written(section, key))
    };
    let path = |section: &str, key: &str| text(section, key).map(|path| absolute(folder, Path::new(&path)));
    let given = |login: &str, section: &str, [ca, cert, key]: [&str; 3]| Given {
        username: text(login, "username"),
        password: text(login, "password"),
        ca: path(section, ca),
        client: path(section, cert).map(|cert| (cert, path(section, key))),
    };
    let http = |section: &str, ca: &str| {
        let mut found = given(&format!("{section}/authentication"), section, [ca, "certfile", "keyfile"]);
        let joined = written(section, "auth").filter(|_| found.username.is_none());
        if let Some((user, password)) = joined.as_deref().and_then(|joined| joined.split_once(':')) {
            (found.username, found.password) = (Some(user.to_owned()), Some(password.to_owned()));
        }
        found
    };
    let mut server = http("restapi", "cafile");
    // The server's own certificate is only needed where clients must show one, and often only Patroni can read its key.
    if text("restapi", "verify_client").is_none_or(|mode| mode == "none") {
        server.client = None;
    }
    let rest = http("ctl", "cacert").or(server);
    let mut sql = given(SUPERUSER, SUPERUSER, ["sslrootcert", "sslcert", "sslkey"]);
    // Patroni's own connection is local and rarely names an authority. The cluster usually has only one.
    let of_server = written("postgresql/parameters", "ssl_ca_file").map(PathBuf::from).filter(|ca| ca.is_absolute());
    let is_readable = |ca: &PathBuf| std::fs::File::open(ca).is_ok();
    sql.ca = sql.ca.or_else(|| of_server.into_iter().chain(rest.ca.clone()).find(is_readable));
    let etcd = |section: &str| given(section, section, ["cacert", "cert", "key"]);
    let protocol = text("etcd3", "protocol").or_else(|| text("etcd", "protocol"));
    Patroni { sql, rest, etcd: etcd("etcd3").or(etcd("etcd")), is_etcd_encrypted: protocol.as_deref() == Some("https") }
}
