//! Parses the parts of haproxy.cfg that determine how clients reach the leader (HAProxy's Configuration Manual,
//! sections 2 and 4): sections, settings inherited from `defaults`, servers and health checks.
//!
//! [`read`] describes any file as well as it can, also one that HAProxy rejects. [`health`] is for acting in HAProxy's
//! place, and is exact or refuses.

mod check;
pub mod health;
mod read;
pub mod runtime;
mod words;

use std::collections::BTreeMap;
use std::ops::Range;

pub use check::Check;
pub use read::{SECTIONS, read};
pub use words::{Word, lines};

/// A configuration.
#[derive(Debug, Clone)]
pub struct Configuration {
    /// Its sections that have servers (`listen` and `backend`), in order.
    pub pools: Vec<Pool>,
    /// The ports on which it listens, in all sections.
    pub binds: Vec<Bind>,
    /// Whether the ports of all `bind` lines are known.
    pub has_all_ports: bool,
}

/// A `bind` line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bind {
    /// The port.
    pub port: u16,
    /// Its location.
    pub span: Range<usize>,
}

/// A section with servers.
#[derive(Debug, Clone)]
pub struct Pool {
    /// Its name.
    pub name: String,
    /// The location of its header.
    pub span: Range<usize>,
    /// The health check.
    pub check: Check,
    /// The location of `mode http`, if sessions are treated as HTTP in this section or in a frontend that leads to it.
    pub http: Option<Range<usize>>,
    /// The servers.
    pub servers: Vec<Server>,
    /// The ports that lead to it: those of its `bind` lines and of its frontends.
    pub binds: Vec<u16>,
}

/// A `server` line, with the settings of earlier `default-server` lines.
#[derive(Debug, Clone)]
pub struct Server {
    /// Its name.
    pub name: String,
    /// Its host name.
    pub host: String,
    /// The port for sessions.
    pub port: Option<u16>,
    /// Whether it is checked.
    pub checked: bool,
    /// The port for health checks, if it is different.
    pub check_port: Option<u16>,
    /// Whether its health check uses TLS.
    pub checks_tls: bool,
    /// Whether its sessions are closed when it is marked down.
    pub cuts_sessions: bool,
    /// Whether it is a backup server, which is only used when all others are down.
    pub backup: bool,
    /// Those of `inter`, `fastinter`, `downinter`, `fall`, `rise` and `timeout check` that are set.
    pub timings: BTreeMap<&'static str, String>,
    /// The location of the line.
    pub span: Range<usize>,
    /// The location of the address.
    pub address_span: Range<usize>,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &str) -> Configuration {
        read(text, &str::to_owned)
    }

    const REFERENCE: &str = "\
global
    maxconn 100

defaults
    mode tcp
    timeout check 5s

listen stats
    mode http
    bind *:7000
    stats enable

listen postgres
    bind *:5432
    option httpchk
    http-check expect status 200
    default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions
    server pg-master pg-master:5432 maxconn 100 check port 8008  # the first
    server pg-slave pg-slave:5432 maxconn 100 check port 8008
";

    #[test]
    fn the_reference_configuration_is_parsed() {
        let read = parsed(REFERENCE);
        assert_eq!(read.binds.iter().map(|bind| bind.port).collect::<Vec<_>>(), [7000, 5432]);
        let [pool] = read.pools.as_slice() else { panic!("{:?}", read.pools) };
        assert_eq!((pool.name.as_str(), pool.binds.as_slice()), ("postgres", [5432].as_slice()));
        let Check::Http { method, path, expect, .. } = &pool.check else { panic!("{:?}", pool.check) };
        assert_eq!((method.as_str(), path.as_str(), expect.as_deref()), ("OPTIONS", "/", Some("status 200")));
        let server = &pool.servers[0];
        assert_eq!((server.host.as_str(), server.port, server.check_port), ("pg-master", Some(5432), Some(8008)));
        assert!(server.checked && server.cuts_sessions && !server.backup);
        assert_eq!(&REFERENCE[server.address_span.clone()], "pg-master:5432");
    }

    #[test]
    fn a_server_can_name_its_check_and_the_source_of_its_options() {
        let text = "listen a\ndefault-server check port 8008\ndefault-server name spare backup\n\
                    server one one:5432 healthcheck leader\nserver two two:5432 from srv:spare\n\
                    server three three:5432 from none\nserver four four:5432 from srv:a/one\n\
                    healthcheck leader\ntype httpchk GET /primary\n";
        let pool = &parsed(text).pools[0];
        assert!(matches!(&pool.check, Check::Http { path, .. } if path == "/primary"), "{:?}", pool.check);
        let options = Vec::from_iter(pool.servers.iter().map(|server| (server.checked, server.backup)));
        assert_eq!(options, [(true, false), (false, true), (false, false), (true, false)]);
    }

    #[test]
    fn health_checks_are_found_in_all_sections() {
        let check = |text: &str| parsed(&format!("{text}    server a a:5432 check\n")).pools[0].check.clone();
        let path = |text: &str| match check(text) {
            Check::Http { method, path, .. } => format!("{method} {path}"),
            Check::Connect { span } => format!("connect {}", span.is_some()),
        };
        assert_eq!(path("defaults\n    option httpchk GET /health\nbackend b\n"), "GET /health");
        assert_eq!(path("backend b\n    option httpchk /replica\n"), "OPTIONS /replica");
        assert_eq!(path("backend b\n    option httpchk\n    http-check send meth GET uri /primary\n"), "GET /primary");
        assert_eq!(path("backend b\n    option tcp-check\n"), "connect true");
        let by_hand = "backend b\n    option tcp-check\n    tcp-check connect port 8008\n    tcp-check send GET\\ /primary\\ HTTP/1.0\\r\\n\\r\\n\n";
        assert_eq!(path(by_hand), "GET /primary");
        assert_eq!(path("backend b\n    option pgsql-check user x\n"), "connect true");
        assert_eq!(path("backend b\n"), "connect false");
    }

    #[test]
    fn a_servers_own_settings_override_the_defaults() {
        let read = parsed(
            "backend b\n    default-server check port 8008\n    server a 10.0.0.1 port 8009\n    server c c:1 no-check\n",
        );
        let [a, c] = read.pools[0].servers.as_slice() else { panic!("two servers") };
        assert_eq!((a.checked, a.port, a.check_port), (true, None, Some(8009)));
        assert!(!c.checked);
    }

    #[test]
    fn the_port_of_a_check_can_be_set_for_all_servers() {
        let ports = |text: &str| {
            let read = parsed(text);
            read.pools[0].servers.iter().map(|server| (server.check_port, server.checks_tls)).collect::<Vec<_>>()
        };
        let servers = "    server a a:5432 check port 1\n    server c c:5432 check-ssl check\n";
        let check = "backend b\n    option httpchk\n    http-check connect port 8008";
        assert_eq!(ports(&format!("{check}\n{servers}")), [(Some(8008), false), (Some(8008), false)]);
        assert_eq!(ports(&format!("{check} ssl\n{servers}")), [(Some(8008), true), (Some(8008), true)]);
        let inherited = "defaults\n    http-check connect default\nbackend b\n    option httpchk\n";
        assert_eq!(ports(&format!("{inherited}{servers}")), [(Some(1), false), (None, true)]);
        // Without `option httpchk`, HAProxy does not use the line.
        assert_eq!(ports(&format!("backend b\n    http-check connect port 8008\n{servers}"))[0].0, Some(1));
    }

    #[test]
    fn a_pool_has_the_ports_and_the_mode_of_its_frontends() {
        let text = "defaults\n    mode http\nfrontend f\n    mode tcp\n    bind *:5000\n    default_backend b\n\
                    frontend g\n    bind *:5001\n    use_backend c if TRUE\nbackend b\n    mode tcp\n    server a a:1\n\
                    backend c\n    mode tcp\n    server a a:1\nlisten d\n    bind *:5002\n    server a a:1\n";
        let read = parsed(text);
        let pools: Vec<_> = read.pools.iter().map(|pool| (pool.binds.clone(), pool.http.is_some())).collect();
        assert_eq!(pools, [(vec![5000], false), (vec![5001], true), (vec![5002], true)]);
    }

    #[test]
    fn sections_for_other_purposes_do_not_belong_to_the_section_before_them() {
        for section in SECTIONS.iter().filter(|section| !["listen", "backend", "defaults"].contains(section)) {
            let read =
                parsed(&format!("backend b\n    server a a:1\n{section} x\n    mode http\n    server log log:514\n"));
            let pools: Vec<_> = read.pools.iter().map(|pool| (pool.servers.len(), pool.http.is_some())).collect();
            assert_eq!(pools, [(1, false)], "{section}");
        }
    }

    #[test]
    fn a_section_inherits_from_the_defaults_that_it_names() {
        let text = "defaults web\n    mode http\n    default-server check\ndefaults sql from web\n    mode tcp\n    \
                    option httpchk GET /primary\ndefaults\n    option tcp-check\n\
                    backend a from sql\n    server x x:1\nbackend b from web\n    server x x:1\nbackend c\n    server x x:1\n";
        let read = parsed(text);
        let of = |pool: &Pool| (matches!(pool.check, Check::Http { .. }), pool.http.is_some(), pool.servers[0].checked);
        let pools: Vec<_> = read.pools.iter().map(of).collect();
        assert_eq!(pools, [(true, false, true), (false, true, true), (false, false, false)]);
    }

    #[test]
    fn a_template_of_servers_is_a_server() {
        let read = parsed("backend b\n    server-template pg 3 patroni:5432 check port 8008\n");
        let server = &read.pools[0].servers[0];
        assert_eq!((server.host.as_str(), server.port, server.check_port), ("patroni", Some(5432), Some(8008)));
    }
}
