//! HAProxy's configuration on disk: one file, or a folder of them.

use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::Error;
use crate::haproxy::{self, Check};

/// Where HAProxy's configuration is, and which part of it is used.
#[derive(Clone)]
pub struct Source {
    pub path: PathBuf,
    /// Instead of the socket in the configuration.
    pub socket: Option<PathBuf>,
    /// Instead of all sections.
    pub sections: Vec<String>,
}

impl Source {
    /// The text of all files, and the time of the last change.
    pub fn read(&self) -> Result<(String, SystemTime), Error> {
        read(&self.path).map_err(|source| Error::Unreadable { path: self.path.clone(), source })
    }

    /// Checks that there can be anything to do, and returns the runtime socket. HAProxy does not have to run yet.
    pub fn validate(&self) -> Result<PathBuf, Error> {
        let (text, path) = (self.read()?.0, self.path.clone());
        let mut pools = haproxy::read(&text, &expand).pools;
        pools.retain(|pool| may_ask_rest_api(&pool.check) && pool.servers.iter().any(|one| one.checked));
        if pools.is_empty() {
            return Err(Error::NoChecks { path });
        }
        if let Some(section) = self.sections.iter().find(|section| pools.iter().all(|pool| pool.name != **section)) {
            return Err(Error::NoSection { path, section: section.clone() });
        }
        let socket = || haproxy::lines(&text, &expand).find_map(|line| admin_socket(&line));
        self.socket.clone().or_else(socket).ok_or(Error::NoSocket { path })
    }

    /// The ports on which HAProxy leads to the leader.
    pub fn leader_ports(&self) -> Vec<u16> {
        let text = self.read().map(|(text, _)| text).unwrap_or_default();
        let mut pools = haproxy::read(&text, &expand).pools;
        pools.retain(|pool| self.includes(&pool.name) && may_ask_rest_api(&pool.check) && asks_for_leader(&pool.check));
        pools.into_iter().flat_map(|pool| pool.binds).collect()
    }

    pub fn includes(&self, section: &str) -> bool {
        self.sections.is_empty() || self.sections.iter().any(|selected| selected == section)
    }
}

fn expand(variable: &str) -> String {
    std::env::var(variable.trim_matches(['$', '{', '}'])).unwrap_or_else(|_| variable.to_owned())
}

fn asks_for_leader(check: &Check) -> bool {
    matches!(check, Check::Http { path, .. } if crate::health_path::HealthPath::of_get(path).is_for_leader())
}

/// Reads a folder like `haproxy -f`: the visible files `*.cfg`, in the order of their names.
fn read(path: &Path) -> io::Result<(String, SystemTime)> {
    let mut files = vec![path.to_owned()];
    if path.is_dir() {
        files = std::fs::read_dir(path)?.map(|entry| Ok(entry?.path())).collect::<io::Result<_>>()?;
        files.retain(|file| {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            name.ends_with(".cfg") && !name.starts_with('.') && file.is_file()
        });
        files.sort();
    }
    let (mut text, mut changed) = (String::new(), SystemTime::UNIX_EPOCH);
    for file in files {
        // Comments can have any encoding.
        text += &String::from_utf8_lossy(&std::fs::read(&file)?);
        text.push('\n');
        changed = changed.max(file.metadata()?.modified()?);
    }
    Ok((text, changed))
}

/// Whether it is an HTTP check, and does not plainly exclude the status 200 as `expect status 503` does.
fn may_ask_rest_api(check: &Check) -> bool {
    let Check::Http { expect, .. } = check else { return false };
    let words: Vec<&str> = expect.iter().flat_map(|expect| expect.split_whitespace()).collect();
    let ["status", codes] = words.as_slice() else { return true };
    let mut ranges = codes.split(',').map(|part| part.split_once('-').unwrap_or((part, part)));
    ranges.any(|(first, last)| (first..=last).contains(&"200"))
}

/// The path in a line about a runtime socket that can change the state of servers.
fn admin_socket(line: &[haproxy::Word]) -> Option<PathBuf> {
    let words: Vec<&str> = line.iter().map(|word| word.text.as_str()).collect();
    let ["stats", "socket", path, options @ ..] = words.as_slice() else { return None };
    let is_admin = options.windows(2).any(|pair| pair == ["level", "admin"]);
    // Without the prefix, a relative path is a host name.
    let path = path.strip_prefix("unix@").or_else(|| path.starts_with('/').then_some(path))?;
    is_admin.then(|| path.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    const GLOBAL: &str = "global\nstats socket /run/user.sock level user\nstats socket unix@admin.sock level admin\n";
    const BACKENDS: &str =
        "backend writes\noption httpchk\nserver a a:5432 check\nbackend other\nserver c c:80 check\n";

    fn source(path: &Path) -> Source {
        Source { path: path.into(), socket: None, sections: Vec::new() }
    }

    #[test]
    fn a_configuration_that_cannot_be_used_is_reported() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("haproxy.cfg");
        assert!(matches!(source(&path).validate(), Err(Error::Unreadable { .. })));
        std::fs::write(&path, "listen a\n    server a a:5432 check\n").unwrap();
        assert!(matches!(source(&path).validate(), Err(Error::NoChecks { .. })));
        std::fs::write(&path, GLOBAL.replace("unix@", "") + BACKENDS).unwrap();
        assert!(matches!(source(&path).validate(), Err(Error::NoSocket { .. })));
        let only =
            |section: &str| Source { socket: Some("/x".into()), sections: vec![section.into()], ..source(&path) };
        assert_eq!(only("writes").validate().unwrap(), Path::new("/x"));
        assert!(only("writes").includes("writes") && !only("writes").includes("other"));
        assert!(matches!(only("other").validate(), Err(Error::NoSection { section, .. }) if section == "other"));
    }

    #[test]
    fn a_configuration_whose_only_check_excludes_the_status_200_cannot_be_used() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("haproxy.cfg");
        for (codes, is_usable) in [("503", false), ("201-299,503", false), ("503,200", true), ("100-299", true)] {
            let check = format!("option httpchk\nhttp-check expect status {codes}");
            std::fs::write(&path, GLOBAL.to_owned() + &BACKENDS.replace("option httpchk", &check)).unwrap();
            assert_eq!(matches!(source(&path).validate(), Err(Error::NoChecks { .. })), !is_usable, "{codes}");
        }
    }

    #[test]
    fn a_folder_is_read_like_haproxy_does() {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in [("b.cfg", BACKENDS), ("a.cfg", GLOBAL), ("a.cfg.old", "old"), (".c.cfg", "hidden")] {
            std::fs::write(dir.path().join(name), text).unwrap();
        }
        assert_eq!(source(dir.path()).read().unwrap().0, format!("{GLOBAL}\n{BACKENDS}\n"));
        assert_eq!(source(dir.path()).validate().unwrap(), Path::new("admin.sock"));
    }
}
