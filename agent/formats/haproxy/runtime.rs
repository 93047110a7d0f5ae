//! Parses the answers of HAProxy's runtime socket (HAProxy's Management Guide, section 9.3).

use core::net::IpAddr;
use std::time::Duration;

/// Bits of `srv_check_state` and `srv_agent_state`.
const ENABLED: u8 = 0x04;
const PAUSED: u8 = 0x08;

/// A server as HAProxy uses it now: after templates, variables, DNS and the operator's commands.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RunningServer {
    pub section: String,
    pub name: String,
    /// The numbers of the section and of the server.
    pub ids: (u32, u32),
    /// The host name in the configuration.
    pub host: Option<String>,
    /// The address for sessions; `None` for a name that is not resolved, and for a Unix socket.
    pub address: Option<IpAddr>,
    pub port: Option<u16>,
    pub check_address: Option<IpAddr>,
    pub check_port: Option<u16>,
    /// Whether its health check runs. It does not in maintenance, or after `disable health`.
    pub is_checked: bool,
    pub has_agent_check: bool,
}

/// The answer to `show servers state`; `None` if it is something else, or from a version before 2.4.
pub fn servers(answer: &str) -> Option<Vec<RunningServer>> {
    let mut lines = answer.lines().skip_while(|line| !line.starts_with("# "));
    let columns: Vec<&str> = lines.next()?.split(' ').skip(1).collect();
    let server = |line: &str| {
        let values: Vec<&str> = line.split(' ').collect();
        let value = |name: &str| values.get(columns.iter().position(|column| *column == name)?).copied();
        let port = |name: &str| Some(value(name)?.parse().ok().filter(|port| *port != 0));
        let address = |name: &str| Some(value(name)?.parse().ok().filter(|ip: &IpAddr| !ip.is_unspecified()));
        let runs = |name: &str| Some(value(name)?.parse::<u8>().ok()? & (ENABLED | PAUSED) == ENABLED);
        Some(RunningServer {
            section: value("be_name")?.to_owned(),
            name: value("srv_name")?.to_owned(),
            ids: (value("be_id")?.parse().ok()?, value("srv_id")?.parse().ok()?),
            host: value("srv_fqdn").filter(|host| *host != "-").map(str::to_owned),
            address: address("srv_addr")?,
            port: port("srv_port")?,
            check_address: address("srv_check_addr")?,
            check_port: port("srv_check_port")?,
            is_checked: runs("srv_check_state")?,
            has_agent_check: runs("srv_agent_state")?,
        })
    };
    lines.take_while(|line| !line.is_empty()).map(server).collect()
}

/// The process ID and the age of HAProxy, from the answer to `show info`. A reload starts a new process.
pub fn process(answer: &str) -> Option<(u32, Duration)> {
    let value = |name: &str| answer.lines().find_map(|line| line.strip_prefix(name));
    Some((value("Pid: ")?.parse().ok()?, Duration::from_secs(value("Uptime_sec: ")?.parse().ok()?)))
}

/// Why HAProxy keeps a server down even if it gives the expected answer, from the answer to `show stat … typed`.
/// `set server … health up` would override this.
pub fn objection(answer: &str) -> Option<&'static str> {
    let has = |field: &str, value: &str| answer.lines().any(|line| line.contains(field) && line.ends_with(value));
    if has(".status.", "DOWN (agent)") {
        return Some("its agent check says that it is down");
    }
    // OpenSSL has its own rules for ciphers, versions and certificates.
    has(".check_status.", "L6RSP").then_some("the TLS handshake of its own health check fails")
}

#[cfg(test)]
mod tests {
    use super::*;

    const COLUMNS: &str =
        "1\n# be_id be_name srv_id srv_name srv_addr srv_check_state srv_agent_state srv_fqdn srv_port";

    #[test]
    fn servers_have_the_addresses_and_checks_that_haproxy_uses_now() {
        let answer = format!(
            "{COLUMNS} srv_check_port srv_check_addr\n3 pg 1 a 10.0.0.1 7 22 pg1 5432 8008 fd00::1\n3 pg 2 b - 14 0 - 0 0 -\n\n"
        );
        let [a, b]: [RunningServer; 2] = servers(&answer).unwrap().try_into().unwrap();
        assert_eq!((a.ids, a.host.as_deref(), a.port, a.check_port), ((3, 1), Some("pg1"), Some(5432), Some(8008)));
        assert_eq!((a.address, a.check_address), ("10.0.0.1".parse().ok(), "fd00::1".parse().ok()));
        assert!(a.is_checked && a.has_agent_check);
        assert_eq!(b, RunningServer { section: "pg".into(), name: "b".into(), ids: (3, 2), ..Default::default() });
    }

    #[test]
    fn a_list_without_the_addresses_of_the_checks_is_not_used() {
        assert_eq!(servers(&format!("{COLUMNS}\n3 pg 1 a 10.0.0.1 6 0 - 5432\n")), None);
        assert_eq!(servers("Permission denied\n"), None);
    }

    #[test]
    fn an_agent_check_or_a_failed_handshake_keeps_a_server_down() {
        let of = |status: &str, check: &str| {
            objection(&format!("S.3.1.17.status.1:SGP:str:{status}\nS.3.1.36.check_status.1:MOP:str:{check}\n"))
        };
        assert!(of("DOWN (agent)", "L7OK").is_some() && of("DOWN", "* L6RSP").is_some());
        assert_eq!([of("DOWN", "L7STS"), of("DOWN", "L4CON")], [None, None]);
    }
}
