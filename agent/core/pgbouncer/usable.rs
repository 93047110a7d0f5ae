//! Recognises configurations with which no client could be held, or with which held clients could not be released.

use super::{Configuration, Pool};

/// Why a valid configuration cannot be used.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unusable {
    #[error("with `so_reuseport`, only a Unix socket leads to the same PgBouncer process each time")]
    SharedPort,
    #[error("nobody can use the admin console, because it has neither `admin_users` nor a Unix socket")]
    NoConsole,
    #[error("the pool {0} leads to a Unix socket or to several hosts, so it cannot follow the leader")]
    NoAddress(String),
}

impl Unusable {
    pub fn remedy(&self) -> &'static str {
        match self {
            Unusable::SharedPort => "give each PgBouncer process its own folder in `unix_socket_dir`",
            Unusable::NoConsole => "set `admin_users`, or set `unix_socket_dir` and run this as PgBouncer's user",
            Unusable::NoAddress(_) => "use a PgBouncer whose pools name the leader, or a proxy that leads to it",
        }
    }
}

impl Configuration {
    /// The folder of the Unix socket; `None` if there is none, or if it is in the abstract namespace.
    pub fn socket_folder(&self) -> Option<&str> {
        Some(self.setting("unix_socket_dir").unwrap_or("/tmp"))
            .filter(|name| !name.is_empty() && !name.starts_with('@'))
    }

    /// Whether a connection to the port may reach another process. `RESUME` could then miss the one that was paused.
    pub fn shares_port(&self) -> bool {
        self.setting("so_reuseport").is_some_and(|value| value != "0")
    }

    /// `named` has the pools that the user has selected. Entries that do not exist may be added later.
    pub fn check(&self, named: &[String]) -> Result<(), Unusable> {
        if self.socket_folder().is_none() {
            if self.shares_port() {
                return Err(Unusable::SharedPort);
            }
            if self.list("admin_users").next().is_none() && self.setting("auth_type") != Some("any") {
                return Err(Unusable::NoConsole);
            }
        }
        let has_no_address = |pool: &Pool| pool.address().is_none();
        let has_no_other = named.is_empty() && self.pools.iter().all(has_no_address);
        match self.pools.iter().find(|pool| has_no_address(pool) && (has_no_other || named.contains(&pool.name))) {
            Some(pool) => Err(Unusable::NoAddress(pool.name.clone())),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pgbouncer::ini::tests::parsed;

    fn check(entries: &str, settings: &str, named: &[String]) -> Result<(), Unusable> {
        parsed(format!("[databases]\n{entries}\n[pgbouncer]\n{settings}").as_bytes()).check(named)
    }

    #[test]
    fn the_console_of_this_process_must_be_within_reach() {
        for (settings, expected) in [
            ("so_reuseport = 1\nunix_socket_dir = /run/pgbouncer-2", Ok(())),
            ("so_reuseport = 1\nunix_socket_dir = @two\nadmin_users = a", Err(Unusable::SharedPort)),
            ("so_reuseport = 0\nunix_socket_dir =\nadmin_users = a", Ok(())),
            ("unix_socket_dir =", Err(Unusable::NoConsole)),
            ("unix_socket_dir =\nauth_type = any", Ok(())),
        ] {
            assert_eq!(check("", settings, &[]), expected, "{settings}");
        }
    }

    #[test]
    fn pools_for_the_local_node_are_an_error_if_they_are_selected_or_the_only_ones() {
        let (local, refused) = ("local = host=/var/run/postgresql", Err(Unusable::NoAddress("local".into())));
        let both = format!("{local}\napp = host=a");
        assert_eq!(check(local, "", &[]), refused);
        assert_eq!(check(&both, "", &["local".into()]), refused);
        assert_eq!(check(&both, "", &[]), Ok(()));
    }
}
