//! The passwords of the package's example and of `--generate-sample-config`, which everybody knows.

use super::reader::{Reader, scalar};
use super::sample::PLACEHOLDER;
use super::{Config, Error, Warning};

const KNOWN: [&str; 2] = ["change-me", PLACEHOLDER];

/// The passwords of a configuration that are placeholders.
#[derive(Default)]
pub(super) struct Placeholders {
    /// Those with which the agent does not start.
    pub(super) refused: Vec<Error>,
    /// Those of users that the database already has.
    pub(super) in_use: Vec<Warning>,
}

pub(super) fn find(reader: &Reader<'_>, config: &Config) -> Placeholders {
    let mut found = Placeholders::default();
    found.refused.extend(error_at(reader, &["restapi", "authentication", "password"]));

    // A refusal would not change the password in an existing database, but would stop a cluster that Patroni has run.
    let has_database = config.data_dir.join("PG_VERSION").exists();
    for user in ["superuser", "replication", "rewind"] {
        let Some(error) = error_at(reader, &["postgresql", "authentication", user, "password"]) else { continue };
        if has_database {
            found.in_use.extend(Warning::of(error));
        } else {
            found.refused.push(error);
        }
    }
    found
}

fn error_at(reader: &Reader<'_>, path: &[&str]) -> Option<Error> {
    let password = scalar(reader.get(path)?)?;
    if !KNOWN.contains(&password.as_str()) {
        return None;
    }
    Some(reader.wrong(path, "is still the placeholder of an example: choose your own password"))
}

#[cfg(test)]
mod tests {
    use crate::config::{load, read};

    const EXAMPLE: &str = include_str!("../../../scripts/dist/labrun-agent/config.yml");

    #[test]
    fn the_example_has_a_rest_login_and_starts_only_with_other_passwords() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("config.yml");
        let example = EXAMPLE.replace("/var/lib/postgresql/15/my_cluster", dir.path().to_str().unwrap());
        let load_with = |changed_passwords| {
            std::fs::write(&file, example.replacen("change-me", "made-up", changed_passwords)).unwrap();
            load(&file, []).map(|(_, warnings)| warnings.len()).map_err(|error| error.to_string())
        };

        for (changed, key) in ["restapi.authentication", "superuser", "replication"].into_iter().enumerate() {
            let error = load_with(changed).unwrap_err();
            assert!(error.contains(&format!("{key}.password` is still the placeholder")), "{error}");
        }
        assert_eq!(load_with(3), Ok(0));
        assert!(read("config.yml", EXAMPLE, []).is_ok(), "the linter still reads such a file");

        // An existing database keeps running, but the REST API is never opened with the placeholder.
        std::fs::write(dir.path().join("PG_VERSION"), "15\n").unwrap();
        assert_eq!(load_with(1), Ok(2));
        assert!(load_with(0).is_err());
    }
}
