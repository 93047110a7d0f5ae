//! The private files from which PostgreSQL's programs and the WAL receiver read passwords. If keys have passwords,
//! there is a service file (`<pgpass>.service`) beside the password file.
//!
//! By default, all agents of a user have the same password file. So each writes only its own lines, and keeps the others.
//! Patroni does not: whenever it finds a line that is not its own, it overwrites the file and reloads its PostgreSQL.

use std::io::{ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use crate::config::{Config, Credentials};
use crate::decide::Upstream;

use super::datadir::with_suffix;
use super::{Error, rewind_user};

/// The sections of the service file.
pub(super) const REPLICATION: &str = "replication";
pub(super) const REWIND: &str = "rewind";

/// The path of the last password file, and this agent's lines in it. It is locked while the file is written.
static WRITTEN: Mutex<Option<(PathBuf, String)>> = Mutex::new(None);

/// Writes the passwords for `upstream`: those of the replication user and of pg_rewind's user. Without passwords, as
/// with Kerberos or certificates, no file is needed.
pub(super) fn write(config: &Config, upstream: &Upstream) -> Result<(), Error> {
    let text: String = users(config).into_iter().filter_map(|(_, user)| line(upstream, user)).collect();
    let mut written = WRITTEN.lock().unwrap_or_else(PoisonError::into_inner);
    let former = written.as_ref().filter(|(path, _)| *path == config.pgpass).map_or("", |(_, lines)| lines);
    if !text.is_empty() {
        replace(&config.pgpass, &merged(&read(&config.pgpass), former, &text))?;
    }
    *written = Some((config.pgpass.clone(), text));
    write_services(config)
}

/// When the WAL receiver needs its password. It reads the file only when it connects.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Needed {
    Now,
    Later,
}

/// Puts this agent's lines back into the password file. Returns true if it has written the file. (The service file is
/// written before each use.)
pub(super) fn restore(needed: Needed) -> Result<bool, Error> {
    let written = WRITTEN.lock().unwrap_or_else(PoisonError::into_inner);
    let Some((path, own)) = written.as_ref().filter(|(_, own)| !own.is_empty()) else { return Ok(false) };

    let found = read(path);
    // Each repair would make a Patroni that shares the file overwrite it again, and reload its PostgreSQL.
    if needed == Needed::Later && is_private(path) && has_only_others_lines(&found, own) {
        return Ok(false);
    }

    let wanted = merged(&found, "", own);
    if is_intact(path, &wanted) {
        return Ok(false);
    }
    replace(path, &wanted)?;
    tracing::warn!("repaired {}: it was lost, changed or not private, and is written again", path.display());
    Ok(true)
}

/// Whether another program has overwritten the file with the passwords for its own servers.
fn has_only_others_lines(file: &str, own: &str) -> bool {
    let own_keys: Vec<&str> = own.lines().filter_map(key).collect();
    let found_keys: Vec<&str> = file.lines().filter_map(key).collect();
    !found_keys.is_empty() && !found_keys.iter().any(|found| own_keys.contains(found))
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

/// The file with the lines `own` in place of `former`. It keeps its order if it has them already, so that two agents do not
/// take turns in rewriting it.
fn merged(file: &str, former: &str, own: &str) -> String {
    let own_keys: Vec<&str> = own.lines().filter_map(key).collect();
    let mut lines = Vec::new();
    for line in file.lines() {
        let Some(key) = key(line) else { continue };
        let is_own = own.lines().any(|own| own == line);
        let is_outdated = own_keys.contains(&key) || former.lines().any(|former| former == line);
        if is_own || !is_outdated {
            lines.push(line);
        }
    }

    // libpq takes the first line that matches.
    let unhidden: Vec<&str> = lines.iter().copied().take_while(|line| !may_hide_others(line)).collect();
    if !own.lines().all(|line| unhidden.contains(&line)) {
        lines.retain(|line| own.lines().all(|own| own != *line));
        lines.splice(0..0, own.lines());
    }
    lines.iter().map(|line| format!("{line}\n")).collect()
}

/// The part `host:port:database:user` of a line; `None` if it has fewer fields.
fn key(line: &str) -> Option<&str> {
    let mut fields = 0;
    let mut characters = line.char_indices();
    while let Some((at, character)) = characters.next() {
        match character {
            '\\' => drop(characters.next()),
            ':' if fields == 3 => return Some(&line[..at]),
            ':' => fields += 1,
            _ => {}
        }
    }
    None
}

/// An agent's lines have a `*` only for the database. Any other line could hide one of them.
fn may_hide_others(line: &str) -> bool {
    let fields: Vec<&str> = key(line).unwrap_or_default().rsplit(':').collect();
    let has_any_database = fields.get(1) == Some(&"*");
    !has_any_database || fields.iter().filter(|field| **field == "*").count() > 1
}

fn is_intact(path: &Path, text: &str) -> bool {
    text.is_empty() || (is_private(path) && std::fs::read_to_string(path).is_ok_and(|old| old == text))
}

/// libpq ignores a password file to which others have access.
fn is_private(path: &Path) -> bool {
    path.metadata().is_ok_and(|found| found.permissions().mode() & 0o077 == 0)
}

/// Writes the passwords of the users' keys.
pub(super) fn write_services(config: &Config) -> Result<(), Error> {
    let section = |(name, user): (&str, &Credentials)| {
        user.options.key_password().map(|password| format!("[{name}]\nsslpassword={password}\n"))
    };
    replace(&service_file(config), &users(config).into_iter().filter_map(section).collect::<String>())
}

fn users(config: &Config) -> [(&'static str, &Credentials); 2] {
    [(REPLICATION, &config.authentication.replication), (REWIND, rewind_user(config))]
}

/// The environment variables that point a program to these files. For a user without a password in the configuration,
/// libpq looks in its own places, such as `~/.pgpass`.
pub(super) fn environment(config: &Config, user: &Credentials) -> Vec<(&'static str, String)> {
    let passwords = user.password.as_ref().map(|_| ("PGPASSFILE", config.pgpass.display().to_string()));
    let services = user.options.key_password().map(|_| ("PGSERVICEFILE", service_file(config).display().to_string()));
    passwords.into_iter().chain(services).collect()
}

fn service_file(config: &Config) -> PathBuf {
    with_suffix(&config.pgpass, ".service")
}

fn replace(path: &Path, text: &str) -> Result<(), Error> {
    if is_intact(path, text) {
        return Ok(());
    }
    if let Some(folder) = path.parent() {
        // A failure shows below, with the name of the file.
        let _ = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(folder);
    }
    // Replaced atomically, so that a WAL receiver reads either the old or the new file.
    let fresh = with_suffix(path, &format!(".{}.new", std::process::id()));
    let _ = std::fs::remove_file(&fresh);
    match write_private(&fresh, text).and_then(|()| std::fs::rename(&fresh, path)) {
        // The file may be the only thing in its folder that belongs to our user.
        Err(error) if error.kind() == ErrorKind::PermissionDenied && path.is_file() => {
            let private = std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600));
            private.and_then(|()| std::fs::write(path, text))
        }
        written => written,
    }
    .map_err(Error::file("write the password file", path))
}

/// Creates a file that only our user can read.
pub(super) fn write_private(path: &Path, text: &str) -> std::io::Result<()> {
    std::fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?.write_all(text.as_bytes())
}

fn line(upstream: &Upstream, user: &Credentials) -> Option<String> {
    let password = user.password.as_ref()?;
    let escaped = |text: &str| text.replace('\\', "\\\\").replace(':', "\\:");
    let mut servers = upstream.port.with_hosts(&upstream.host);
    // For its default socket directory, libpq looks for `localhost`.
    if let Some((_, port)) = servers.iter().find(|(host, _)| host.contains('/')) {
        servers.push(("localhost", *port));
    }
    let login = format!("{}:{}", escaped(&user.username), escaped(password));
    Some(servers.into_iter().map(|(host, port)| format!("{}:{port}:*:{login}\n", escaped(host))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_of_keys_are_written_to_a_private_file() {
        let dir = tempfile::tempdir().unwrap();
        let with_key = "username: replicator\n      sslpassword: 'of the key'";
        let text = include_str!("../../tests/data/postgres0.yml").replace("username: replicator", with_key);
        let mut config = crate::config::read("f", &text, []).unwrap().0;
        config.pgpass = dir.path().join("pgpass0");
        write(&config, &Upstream { host: "h".into(), port: 1.into() }).unwrap();
        let (name, file) = environment(&config, &config.authentication.replication).remove(1);
        assert_eq!(name, "PGSERVICEFILE");
        assert_eq!(std::fs::read_to_string(&file).unwrap(), "[replication]\nsslpassword=of the key\n");
        assert_eq!(std::fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn without_passwords_no_file_is_written_and_libpq_uses_its_own() {
        let mut config = crate::config::read("f", include_str!("../../tests/data/postgres0.yml"), []).unwrap().0;
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("file"), "").unwrap();
        config.pgpass = dir.path().join("file/pgpass");
        let upstream = Upstream { host: "h".into(), port: 1.into() };
        config.authentication.superuser.password = None;
        assert_eq!(environment(&config, rewind_user(&config)), []);
        assert!(write(&config, &upstream).unwrap_err().to_string().contains("file/pgpass"));
        config.authentication.replication.password = None;
        write(&config, &upstream).unwrap();
    }

    #[test]
    fn two_agents_keep_each_others_lines_and_then_leave_the_file_alone() {
        let (one, other) = ("a:1:*:u:p\n", "\\:\\:1:2:*:u:q\n");
        let both = merged(&merged("", "", one), "", other);
        assert_eq!(both, format!("{other}{one}"));
        assert_eq!(merged(&both, "", one), both);
        assert_eq!(merged(&both, other, other), both);
    }

    #[test]
    fn an_agent_replaces_its_former_lines_and_whatever_would_hide_its_own() {
        let own = "a:1:*:u:p\n";
        assert_eq!(merged("b:1:*:u:p\nc:1:*:u:q\n", "b:1:*:u:p\n", own), "a:1:*:u:p\nc:1:*:u:q\n");
        assert_eq!(merged("a:1:*:u:old\ngarbage\n", "", own), own);
        for hiding in ["*:1:*:u:x\n", "a:1:replication:u:x\n"] {
            assert_eq!(merged(&format!("{hiding}{own}"), "", own), format!("{own}{hiding}"));
        }
    }

    #[test]
    fn a_file_of_another_program_is_told_from_a_damaged_one() {
        let own = "a:1:*:u:p\n";
        assert!(has_only_others_lines("b:1:*:u:q\n", own));
        for damaged in ["", "garbage\n", "a:1:*:u:old\n", "b:1:*:u:q\na:1:*:u:old\n"] {
            assert!(!has_only_others_lines(damaged, own), "{damaged}");
        }
    }

    #[test]
    fn each_host_has_a_line_and_a_socket_directory_also_counts_as_localhost() {
        let user = Credentials { username: "u".into(), password: Some("p".into()), ..Credentials::default() };
        let lines = line(&Upstream { host: "a, /run".into(), port: 1.into() }, &user).unwrap();
        assert_eq!(lines, "a:1:*:u:p\n/run:1:*:u:p\nlocalhost:1:*:u:p\n");
    }

    #[test]
    fn the_file_is_private_and_special_characters_are_escaped() {
        let dir = tempfile::tempdir().unwrap();
        let text = include_str!("../../tests/data/postgres0.yml").replace("rep-pass", "'a:b\\c'");
        let mut config = crate::config::read("f", &text, []).unwrap().0;
        config.pgpass = dir.path().join("pgpass0");
        let upstream = Upstream { host: "::1".into(), port: 5433.into() };
        write(&config, &upstream).unwrap();
        let written = std::fs::read_to_string(&config.pgpass).unwrap();
        assert_eq!(written, "\\:\\:1:5433:*:replicator:a\\:b\\\\c\n\\:\\:1:5433:*:postgres:postgres\n");
        let mode = std::fs::metadata(&config.pgpass).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
    }
}
