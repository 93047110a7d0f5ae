//! Builds the scripts for a node from `node.sh`, and reads their answers.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::control::shell::quoted;
use crate::{NodeStatus, Processes};

const LIBRARY: &str = include_str!("node.sh");
/// A script's first line of output. What precedes it comes from the user's login shell.
const GREETING: &str = "labrun-script-runs";
/// The folder of the scripts that undo the active faults; `DIR` in `node.sh`.
pub const UNDO_DIR: &str = "/run/labrun-drill";

/// The values that `node.sh` needs.
#[derive(Debug, Clone, Default)]
pub struct Values {
    /// The agent's unit, if the user named it.
    pub unit: Option<String>,
    /// The seconds until a fault is undone.
    pub undo_after: u64,
    /// labrun's addresses. The one from which ssh comes need not be among them: it can be a jump host.
    pub sources: BTreeSet<IpAddr>,
    /// The node's addresses that labrun uses. Others can be virtual IPs.
    pub addresses: BTreeSet<IpAddr>,
    /// The ports that labrun can still reach on an isolated node.
    pub ports: Vec<u16>,
}

/// The script that calls the function `do_CALL` of `node.sh`. Its arguments are the words of `SSH_CONNECTION`.
///
/// It is one compound command, so a shell that receives only a part of it runs nothing.
pub fn script(call: &'static str, values: &Values) -> String {
    format!(
        "{{\necho; echo {GREETING}\nssh_address=$3 ssh_port=$4\nunit={}\nundo_after={}\nsources={}\nports={}\n\
         addresses={}\nlibrary={}\neval \"$library\"\ndo_{call} </dev/null\n}}\n",
        quoted(values.unit.as_deref().unwrap_or_default()),
        values.undo_after,
        listed(&values.sources),
        listed(&values.ports),
        listed(&values.addresses),
        quoted(LIBRARY),
    )
}

fn listed(items: impl IntoIterator<Item: ToString>) -> String {
    quoted(&items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(" "))
}

/// The lines of `KEY=VALUE` that a script printed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Answer(Vec<(String, String)>);

impl Answer {
    /// `None` if the script did not start.
    pub fn of(output: &str) -> Option<Answer> {
        let mut lines = output.lines();
        lines.find(|line| *line == GREETING)?;
        let pairs = lines.filter_map(|line| line.split_once('='));
        Some(Answer(pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()))
    }

    /// All values of a key.
    pub fn all(&self, key: &str) -> Vec<&str> {
        self.0.iter().filter(|pair| pair.0 == key).map(|pair| pair.1.as_str()).collect()
    }

    /// The first value of a key, or an empty text.
    pub fn get(&self, key: &str) -> &str {
        self.0.iter().find(|pair| pair.0 == key).map_or("", |pair| pair.1.as_str())
    }

    /// The status of the unit.
    pub fn status(&self) -> NodeStatus {
        let restarts = self.get("NRestarts").parse().unwrap_or(0);
        match self.get("ActiveState") {
            "inactive" | "failed" => NodeStatus::Stopped,
            _ if self.get("SubState").starts_with("auto-restart") => {
                NodeStatus::Failing { last_exit: self.get("Result").into(), restarts }
            }
            _ => NodeStatus::Running { pid: self.get("MainPID").parse().unwrap_or(0), restarts },
        }
    }

    /// The listed processes.
    pub fn processes(&self) -> Processes {
        let mut processes = Processes::default();
        for (pid, state) in self.all("process").into_iter().filter_map(|line| line.split_once(' ')) {
            let Ok(pid) = pid.parse() else { continue };
            processes.pids.push(pid);
            processes.stopped += usize::from(matches!(state, "T" | "t"));
        }
        processes
    }
}

/// The output of a script that printed these lines.
#[cfg(test)]
pub fn printed(lines: &str) -> String {
    format!("Welcome=1\n{GREETING}\n{lines}")
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::process::{Command, Stdio};

    use super::*;

    /// `sh -n` only parses.
    fn parses(script: &str) -> bool {
        let mut sh = Command::new("sh").arg("-n").stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        sh.stdin.take().unwrap().write_all(script.as_bytes()).unwrap();
        sh.wait().unwrap().success()
    }

    #[test]
    fn only_a_complete_script_can_run() {
        let script = script("status", &Values::default());
        assert!(parses(LIBRARY) && parses(&script));
        for length in [40, script.len() / 2, script.len() - 3] {
            assert!(!parses(&script[..length]), "{length}");
        }
        assert!(LIBRARY.contains(&format!("\nDIR={UNDO_DIR}\n")));
    }

    #[test]
    fn names_stay_text() {
        let name = "a'; echo $(b) `c`\n\\";
        assert_eq!(shlex::split(&quoted(name)), Some(vec![name.to_owned()]));
        let values = Values { unit: Some(name.to_owned()), ..Values::default() };
        assert!(script("status", &values).contains(&format!("\nunit={}\n", quoted(name))));
    }

    #[test]
    fn every_fault_comes_after_its_timer() {
        let faults = [
            ("stop", "systemctl stop"),
            ("kill", "kill -s"),
            ("crash", "signal KILL"),
            ("hang", "signal STOP"),
            ("isolate", "close_firewall"),
        ];
        for (name, fault) in faults {
            let body = LIBRARY.split(&format!("\ndo_{name}() {{")).nth(1).unwrap().split("\n}").next().unwrap();
            assert!(body.find(" arm ").unwrap() < body.find(fault).unwrap(), "{name}");
        }
    }

    #[test]
    fn answers_are_read_after_the_greeting() {
        assert_eq!(Answer::of("ActiveState=active\n"), None);
        let answer = |lines| Answer::of(&printed(lines)).unwrap();
        assert_eq!(answer("").get("Welcome"), "");
        assert_eq!(answer("ActiveState=failed").status(), NodeStatus::Stopped);
        assert_eq!(answer("ActiveState=deactivating\nMainPID=7").status(), NodeStatus::Running { pid: 7, restarts: 0 });
        assert_eq!(answer("ActiveState=activating\nSubState=auto-restart").status().word(), "failing");
        assert_eq!(answer("process=5 T\nprocess=6 S").processes(), Processes { pids: vec![5, 6], stopped: 1 });
    }
}
