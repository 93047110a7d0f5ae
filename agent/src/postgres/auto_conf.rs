//! Settings in `postgresql.auto.conf`, which override those of the agent.
//!
//! `ALTER SYSTEM`, `pg_basebackup -R` and restore tools write them, and copies inherit them. A standby would then keep
//! streaming from a former leader, or promote itself at a recovery target.

use std::path::Path;

use super::Error;
use super::conf::{escaped, replace};
use crate::config::Parameters;

/// It marks the line of [`set_override`].
const OVERRIDE_END: &str = " # temporary, by labrun-agent\n";

/// Removes what determines the upstream and the end of recovery, and the settings in `configured`. Others, such as the
/// `restore_command` of a restore tool, stay. Returns true if the file has changed.
pub(super) fn remove_overrides(data_dir: &Path, configured: &Parameters) -> Result<bool, Error> {
    remove(data_dir, &|name| is_managed(name) || configured.contains_key(name))
}

/// Removes all recovery settings. In a restored cluster they refer to the archive of another one.
pub(super) fn remove_recovery(data_dir: &Path) -> Result<bool, Error> {
    let others = ["restore_command", "archive_cleanup_command", "recovery_end_command", "recovery_min_apply_delay"];
    remove(data_dir, &|name| is_managed(name) || others.contains(&name))
}

/// A list from `ALTER SYSTEM` would let logical consumers get changes that the synchronous standbys lack.
pub(super) fn remove_synchronized_slots(data_dir: &Path) -> Result<bool, Error> {
    remove(data_dir, &|name| name == "synchronized_standby_slots")
}

/// Adds a setting that hides those in all other files and lines. It replaces the former override.
pub(super) fn set_override(data_dir: &Path, name: &str, value: &str) -> Result<(), Error> {
    replace_override(data_dir, &format!("{name} = '{}'{OVERRIDE_END}", escaped(value)))
}

pub(super) fn end_override(data_dir: &Path) -> Result<(), Error> {
    replace_override(data_dir, "")
}

fn replace_override(data_dir: &Path, new_line: &str) -> Result<(), Error> {
    let path = data_dir.join("postgresql.auto.conf");
    let former = match std::fs::read(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Vec::new(),
        Err(error) => return Err(Error::file("read", path)(error)),
    };
    let lines = former.split_inclusive(|byte| *byte == b'\n');
    let mut text = lines.filter(|line| !line.ends_with(OVERRIDE_END.as_bytes())).collect::<Vec<_>>().concat();

    if !new_line.is_empty() && text.last().is_some_and(|byte| *byte != b'\n') {
        text.push(b'\n');
    }
    text.extend(new_line.bytes());
    if text != former {
        replace(&path, &text)?;
    }
    Ok(())
}

fn is_managed(name: &str) -> bool {
    name.starts_with("recovery_target")
        || ["primary_conninfo", "primary_slot_name", "promote_trigger_file", "standby_mode"].contains(&name)
}

fn remove(data_dir: &Path, is_unwanted: &dyn Fn(&str) -> bool) -> Result<bool, Error> {
    let path = data_dir.join("postgresql.auto.conf");
    // `ALTER SYSTEM` writes values in the encoding of its database.
    let text = std::fs::read(&path).unwrap_or_default();
    let name = |line: &[u8]| {
        let line = String::from_utf8_lossy(line);
        line.trim_start().split(['=', ' ', '\t', '\'']).next().unwrap_or_default().to_lowercase()
    };
    let lines = text.split_inclusive(|byte| *byte == b'\n');
    let (unwanted, kept): (Vec<_>, Vec<_>) = lines.partition(|line| is_unwanted(&name(line)));
    if unwanted.is_empty() {
        return Ok(false);
    }
    // The values may contain passwords.
    let names: Vec<_> = unwanted.into_iter().map(name).collect();
    tracing::warn!("removing {} from postgresql.auto.conf: the agent sets that itself", names.join(", "));
    replace(&path, &kept.concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_recovery_settings_are_removed() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("postgresql.auto.conf");
        let configured = [("recovery_min_apply_delay".to_owned(), "1s".to_owned())].into_iter().collect();
        assert!(!remove_overrides(dir.path(), &configured).unwrap() && !path.exists());
        let others = "# primary_conninfo\nwork_mem = '1MB'\nrecovery_prefetch = 'on'\n";
        let overrides = " Primary_Conninfo='host=h'\nrecovery_target_time 'now'\nrecovery_min_apply_delay = '1h'\n";
        std::fs::write(&path, format!("{overrides}{others}restore_command = 'cp'")).unwrap();
        assert!(remove_overrides(dir.path(), &configured).unwrap());
        assert_eq!(std::fs::read_to_string(&path).unwrap(), format!("{others}restore_command = 'cp'"));
        assert!(remove_recovery(dir.path()).unwrap());
        assert_eq!(std::fs::read_to_string(&path).unwrap(), others);
    }

    #[test]
    fn an_override_replaces_the_former_one_and_keeps_the_operators_command() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("postgresql.auto.conf");
        std::fs::write(&path, "restore_command = 'own'").unwrap();
        for command in ["first", "second\n"] {
            set_override(dir.path(), "restore_command", command).unwrap();
        }
        let expected = "restore_command = 'own'\nrestore_command = 'second\\n' # temporary, by labrun-agent\n";
        assert_eq!(std::fs::read_to_string(&path).unwrap(), expected);

        end_override(dir.path()).unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "restore_command = 'own'\n");
    }

    #[test]
    fn an_override_does_not_replace_a_file_that_cannot_be_read() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("postgresql.auto.conf");
        // Even root cannot read through a link that leads to itself.
        std::os::unix::fs::symlink(&path, &path).unwrap();

        assert!(set_override(dir.path(), "recovery_min_apply_delay", "0").is_err());
        assert!(path.is_symlink());
    }

    #[test]
    fn values_in_another_encoding_are_kept_and_prevent_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("postgresql.auto.conf");
        std::fs::write(&path, b"search_path = 'caf\xe9'\nprimary_conninfo = 'host=h'\n").unwrap();
        assert!(remove_recovery(dir.path()).unwrap());
        assert_eq!(std::fs::read(&path).unwrap(), b"search_path = 'caf\xe9'\n");
    }
}
