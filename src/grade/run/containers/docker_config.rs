//! Docker's configuration without its `proxies`. Compose and `docker build` would put these, with their passwords, into every
//! container of a submission.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use serde_json::Value;
use tempfile::TempDir;

const FILE: &str = "config.json";

/// The folder of the user's configuration.
pub fn of_user() -> Option<PathBuf> {
    match std::env::var_os("DOCKER_CONFIG").filter(|folder| !folder.is_empty()) {
        Some(folder) => Some(folder.into()),
        None => Some(std::env::home_dir()?.join(".docker")),
    }
}

/// A folder to use instead of `folder`, if that has proxies. It keeps the logins for registries, and the plugins.
pub fn without_proxies(folder: &Path) -> io::Result<Option<TempDir>> {
    // Docker, too, does without a file that it cannot read.
    let text = fs::read(folder.join(FILE)).unwrap_or_default();
    let Some(Ok(Value::Object(mut settings))) = serde_json::Deserializer::from_slice(&text).into_iter().next() else {
        return Ok(None);
    };
    let count = settings.len();
    // Go accepts a key in any case.
    settings.retain(|key, _| !key.eq_ignore_ascii_case("proxies"));
    if settings.len() == count {
        return Ok(None);
    }

    let copy =
        tempfile::Builder::new().prefix("labrun-docker-").permissions(Permissions::from_mode(0o700)).tempdir()?;
    fs::write(copy.path().join(FILE), Value::Object(settings).to_string())?;
    for entry in fs::read_dir(folder.canonicalize()?)? {
        let entry = entry?;
        if entry.file_name() != FILE {
            symlink(entry.path(), copy.path().join(entry.file_name()))?;
        }
    }
    Ok(Some(copy))
}

#[cfg(test)]
#[test]
fn the_copy_is_private_and_has_everything_but_the_proxies() {
    let dir = tempfile::tempdir().unwrap();
    assert!(without_proxies(dir.path()).unwrap().is_none());
    fs::create_dir(dir.path().join("cli-plugins")).unwrap();
    fs::write(dir.path().join(FILE), r#"{"auths": {"a": {}}, "Proxies": {"default": {"httpProxy": "x"}}}"#).unwrap();
    let copy = without_proxies(dir.path()).unwrap().unwrap();
    assert_eq!(fs::read_to_string(copy.path().join(FILE)).unwrap(), r#"{"auths":{"a":{}}}"#);
    assert!(copy.path().join("cli-plugins").is_dir());
    assert_eq!(copy.path().metadata().unwrap().permissions().mode() & 0o077, 0);
}
