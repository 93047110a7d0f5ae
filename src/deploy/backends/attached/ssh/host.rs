//! Runs a script on one node, and tells from the output of ssh why that failed.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use tokio::process::Command;

use super::script::{Answer, Values, script};
use super::{SshProblem, shared};
use crate::{DeployedNode, Deployment, SshSettings};
use labrun_lab::{Text, text};
use labrun_observe::sql;
use labrun_operation::output::LimitedOutput;

/// The command on the node. It is constant, and means the same in every login shell. sudo removes `SSH_CONNECTION`
/// from the environment.
const ROOT_SHELL: &str = "sh -c 'if [ \"$(id -u)\" = 0 ]; then exec sh -s -- $SSH_CONNECTION; fi; \
                          LC_ALL=C exec sudo -n sh -s -- $SSH_CONNECTION'";
/// How host keys are checked is left to the user's configuration.
const OPTIONS: [&str; 7] = [
    "BatchMode=yes",
    "ConnectTimeout=6",
    "ServerAliveInterval=5",
    "ServerAliveCountMax=3",
    "ClearAllForwardings=yes",
    "RemoteCommand=none",
    "LogLevel=ERROR",
];
/// The exit code of ssh for its own errors.
const SSH_FAILED: i32 = 255;
const SQL_LIMIT: Duration = Duration::from_secs(4);

/// A node that is controlled with ssh.
#[derive(Debug, Clone)]
pub struct Host {
    /// The node's name.
    pub node: String,
    host: String,
    settings: SshSettings,
    values: Values,
}

impl Host {
    /// The node at this host.
    pub fn new(deployment: &Deployment, node: &DeployedNode, host: &str, settings: &SshSettings) -> Host {
        let values = Values {
            unit: settings.unit.clone(),
            undo_after: settings.undo_after_s(deployment.plan.timing.ttl_ms),
            sources: node.addresses().filter_map(own_address_towards).collect(),
            addresses: node.addresses().map(|address| address.ip()).collect(),
            ports: node.addresses().map(|address| address.port()).collect(),
        };
        Host { node: node.name.clone(), host: host.to_owned(), settings: settings.clone(), values }
    }

    /// The same with both ends of labrun's connection as PostgreSQL sees them. They differ behind NAT or a tunnel.
    pub async fn with_observed_addresses(&self, deployment: &Deployment) -> Host {
        let mut host = self.clone();
        let question = "SELECT host(inet_client_addr()), host(inet_server_addr())";
        if let Some(node) = deployment.node(&self.node)
            && let Ok(output) = sql::once(node.main, deployment.credentials(), SQL_LIMIT, question).await
        {
            let address = |at: usize| output.rows.first()?.get(at)?.as_deref()?.parse::<IpAddr>().ok();
            host.values.sources.extend(address(0));
            host.values.addresses.extend(address(1));
        }
        host
    }

    /// The options that the user chose.
    fn chosen(&self) -> Vec<String> {
        let SshSettings { user, port, config, .. } = &self.settings;
        let config = config.as_ref().map(|config| config.display().to_string());
        let options = [("-F", config), ("-l", user.clone()), ("-p", port.map(|port| port.to_string()))];
        options.into_iter().filter_map(|(option, value)| Some([option.to_owned(), value?])).flatten().collect()
    }

    fn arguments(&self) -> Vec<String> {
        let options = OPTIONS.into_iter().flat_map(|option| ["-o", option]).chain(["-T", "-a", "-x"]);
        options.map(str::to_owned).chain(self.chosen()).chain(["--".to_owned(), self.host.clone()]).collect()
    }

    /// The command with which the user can try the login.
    fn login_command(&self) -> String {
        let words: Vec<String> =
            ["ssh".to_owned()].into_iter().chain(self.chosen()).chain([self.host.clone()]).collect();
        shlex::try_join(words.iter().map(String::as_str)).unwrap_or_else(|_| words.join(" "))
    }

    /// Runs the function `do_CALL` of `node.sh` as root.
    pub async fn run(&self, call: &'static str, limit: Duration) -> Result<Answer, SshProblem> {
        let arguments = self.arguments();
        let socket = shared::socket(&arguments);
        let mut command = Command::new("ssh");
        command.args(["-o", "ControlMaster=no", "-S"]).arg(socket.as_deref().unwrap_or(Path::new("none")));
        command.args(&arguments).arg(ROOT_SHELL).process_group(0).kill_on_drop(true);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().map_err(|error| SshProblem::NoProgram { why: Text::of(&error) })?;
        let (input, out, err) = (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let send = async {
            if let Some(mut input) = input {
                // If ssh has already ended, its output says why.
                let _ = input.write_all(script(call, &self.values).as_bytes()).await;
            }
        };
        let ended = async { tokio::join!(send, LimitedOutput::of(out), LimitedOutput::of(err), child.wait()) };
        let Ok(((), out, err, status)) = tokio::time::timeout(limit, ended).await else {
            let why = text!("нет ответа за {} с", "no answer within {} s", limit.as_secs());
            return Err(SshProblem::Unreachable { node: self.node.clone(), why, command: self.login_command() });
        };
        let answer = self.outcome(status.ok().and_then(|status| status.code()), &out.end().0, &err.end().0)?;
        // Only now, so that a rejected login is not tried twice.
        if let Some(socket) = &socket {
            shared::keep_open(socket, &arguments);
        }
        Ok(answer)
    }

    fn outcome(&self, code: Option<i32>, stdout: &str, stderr: &str) -> Result<Answer, SshProblem> {
        let (node, command) = (self.node.clone(), self.login_command());
        let last = stderr.lines().map(str::trim).rfind(|line| !line.is_empty());
        let why = match (last, code) {
            (Some(line), _) => {
                line.chars().filter(|letter| !letter.is_control()).take(300).collect::<String>().as_str().into()
            }
            (None, Some(code)) => text!("код завершения {code}", "exit code {code}"),
            (None, None) => text!("ssh завершён сигналом", "a signal ended ssh"),
        };
        let says = |texts: &[&str]| texts.iter().any(|text| stderr.contains(text));
        Err(match (code, Answer::of(stdout)) {
            (Some(0), Some(answer)) => return Ok(answer),
            (Some(SSH_FAILED), _) if says(&["Host key verification failed"]) => {
                let why = match says(&["HAS CHANGED"]) {
                    true => text!("ключ изменился", "the key has changed"),
                    false => why,
                };
                SshProblem::HostKey { node, why, command }
            }
            (Some(SSH_FAILED), _) if says(&["Permission denied (", "Too many authentication failures"]) => {
                SshProblem::Login { node, why, command }
            }
            (Some(SSH_FAILED), _) => SshProblem::Unreachable { node, why, command },
            (_, None) if says(&["sudo", "is not allowed to execute"]) => SshProblem::Sudo { node, why },
            (_, Some(answer)) if answer.get("problem") == "virtual-ip" => {
                SshProblem::VirtualIp { node, program: answer.get("announcer").to_owned() }
            }
            (_, answer) => match answer.unwrap_or_default().get("problem") {
                "no-systemd" => SshProblem::NoSystemd { node },
                "no-firewall" => SshProblem::NoFirewall { node },
                "no-unit" => SshProblem::NoUnit { node, why: self.no_unit() },
                "two-units" => {
                    let why = text!("активны и patroni, и labrun-agent", "both patroni and labrun-agent are active");
                    SshProblem::NoUnit { node, why }
                }
                _ => SshProblem::Failed { node, why, command },
            },
        })
    }

    fn no_unit(&self) -> Text {
        match &self.settings.unit {
            Some(unit) => text!("`{unit}` не является именем юнита", "`{unit}` is not the name of a unit"),
            None => text!("не активен ни patroni, ни labrun-agent", "neither patroni nor labrun-agent is active"),
        }
    }
}

/// The address from which this machine connects to `peer`. No packet is sent.
pub fn own_address_towards(peer: SocketAddr) -> Option<IpAddr> {
    let any: IpAddr = if peer.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect(peer).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

#[cfg(test)]
mod tests {
    use miette::Diagnostic;

    use super::super::script::printed;
    use super::*;

    fn host(name: &str) -> Host {
        let settings = SshSettings { user: Some("admin".into()), port: Some(2222), ..SshSettings::default() };
        Host { node: "db1".into(), host: name.into(), settings, values: Values::default() }
    }

    #[test]
    fn a_host_is_never_an_option_and_host_keys_are_left_to_the_user() {
        let arguments = host("-V").arguments().join(" ");
        assert!(arguments.ends_with("-l admin -p 2222 -- -V") && arguments.contains("BatchMode=yes"));
        assert!(!arguments.contains("HostKey") && !arguments.contains("KnownHosts"));
        assert_eq!(host("db1").login_command(), "ssh -l admin -p 2222 db1");
    }

    #[test]
    fn each_cause_has_its_own_code() {
        let cases = [
            (255, String::new(), "ssh: connect to host db1 port 22: Connection refused", "LR0881"),
            (255, String::new(), "ssh: connect to host db1 port 22: Permission denied", "LR0881"),
            (255, String::new(), "Host key verification failed.\r\n", "LR0882"),
            (255, String::new(), "admin@db1: Permission denied (publickey).", "LR0883"),
            (1, String::new(), "sudo: a password is required", "LR0884"),
            (127, String::new(), "sh: 1: exec: sudo: not found", "LR0884"),
            (1, printed("problem=no-systemd"), "", "LR0885"),
            (1, printed("problem=two-units"), "", "LR0886"),
            (1, printed("problem=no-firewall"), "", "LR0887"),
            (1, printed(""), "sudo: unable to resolve host db1\ncannot stop patroni.service", "LR0889"),
            (0, "a forced command".to_owned(), "", "LR0889"),
        ];
        for (code, stdout, stderr, expected) in cases {
            let problem = host("db1").outcome(Some(code), &stdout, stderr).unwrap_err();
            assert_eq!(problem.code().unwrap().to_string(), expected, "{stdout} {stderr}");
        }
        assert!(host("db1").outcome(Some(0), &printed(""), "sudo: unable to resolve host db1").is_ok());
    }
}
