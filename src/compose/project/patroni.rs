//! Reads the parts of a Patroni configuration file that are relevant for the control questions.

use serde::Serialize;
use serde_json::Value;

/// The settings from a Patroni configuration file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Patroni {
    /// The key in the DCS that contains the dynamic settings after the bootstrap: `/service/SCOPE/config`.
    pub config_key: String,
    /// The settings under `bootstrap.dcs`, which Patroni reads only during the bootstrap (see "Bootstrap configuration"
    /// in its documentation).
    pub bootstrap_dcs: Vec<String>,
}

/// Reads a file; `None` if it is not a Patroni configuration file.
pub fn read(content: &str) -> Option<Patroni> {
    // Parsing all other files of a large repository would be slow.
    if !content.contains("scope") || !content.contains("postgresql") {
        return None;
    }
    let file = labrun_lab::yaml::of_patroni(content).ok()?;
    let scope = file.get("scope")?.as_str()?;
    file.get("postgresql")?.as_object()?;
    let namespace = file.get("namespace").and_then(Value::as_str).unwrap_or("service");
    let dcs = file.get("bootstrap").and_then(|bootstrap| bootstrap.get("dcs")).and_then(Value::as_object);
    Some(Patroni {
        config_key: format!("/{}/{scope}/config", namespace.trim_matches('/')),
        bootstrap_dcs: dcs.map(|dcs| dcs.keys().cloned().collect()).unwrap_or_default(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_patroni_file_is_recognized_by_its_contents() {
        let read_file = read("scope: c\nnamespace: /db/\nbootstrap:\n  dcs:\n    ttl: 30\npostgresql:\n  listen: x\n");
        let expected = Patroni { config_key: "/db/c/config".to_owned(), bootstrap_dcs: vec!["ttl".to_owned()] };
        assert_eq!(read_file, Some(expected));
        assert_eq!(read("services: {}\n"), None);
        assert_eq!(read("global\n  maxconn 100\n"), None);
    }
}
