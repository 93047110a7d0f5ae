//! A cluster on the test hosts, and the commands of its operator. When dropped, the hosts are removed.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::command_result::CommandResult;
use crate::support::{processes_of, until};

const LABRUN: &str = env!("CARGO_BIN_EXE_labrun");
const LOGINS: [&str; 6] = ["superuser", "replication", "app", "rest", "etcd", "stats"];
/// Longer than a fault's timer and the recovery after it.
const RECOVERY: Duration = Duration::from_secs(300);

/// The options with which an operator without the Patroni file logs in. The workload has no superuser rights.
pub const OWN_LOGINS: &str = "--ca tls/ca.crt --rest-user patroni --rest-password-file passwords/rest \
                              --user app --database shop --password-file passwords/app";

#[derive(Clone, Copy, PartialEq)]
pub enum Agent {
    Patroni,
    Labrun,
}

pub struct Cluster {
    dir: TempDir,
}

impl Cluster {
    /// A healthy cluster that `db1` leads. The mode is `async`, `sync` or `quorum`.
    pub fn start(mode: &str, agent: Agent) -> Cluster {
        crate::attached::project::with_base_images();
        let cluster = Cluster { dir: tempfile::Builder::new().prefix("labrun-drill-").tempdir().unwrap() };
        let mut up = cluster.script("up");
        up.arg(mode);
        let programs = tempfile::tempdir().unwrap();
        if agent == Agent::Labrun {
            let copy = programs.path().join("labrun-agent");
            crate::portable::copy_with_libraries(&Path::new(LABRUN).with_file_name("labrun-agent"), &copy);
            up.arg(copy);
        }
        CommandResult::of(up.output().unwrap()).ends(0);
        cluster
    }

    /// A cluster with the shortest lease that Patroni accepts.
    pub fn quick(mode: &str) -> Cluster {
        let cluster = Cluster::start(mode, Agent::Patroni);
        cluster.patronictl("edit-config --force -s ttl=20 -s loop_wait=2 -s retry_timeout=5");
        cluster
    }

    #[track_caller]
    pub fn patronictl(&self, words: &str) {
        self.on("db1", &format!("patronictl -c /etc/patroni.yml {words}"));
    }

    /// Changes a member's file with a script of sed, and restarts its agent.
    pub fn reconfigure(&self, host: &str, script: &str) {
        self.on(host, &format!("sed -i '{script}' /etc/patroni.yml && systemctl restart patroni"));
    }

    /// Runs statements as the superuser.
    #[track_caller]
    pub fn sql(&self, host: &str, database: &str, statements: &str) -> String {
        self.on(host, &psql(database, statements))
    }

    /// Waits until a query in the database `postgres` has this result. The server may be down meanwhile.
    #[track_caller]
    pub fn until_sql(&self, host: &str, query: &str, result: &str) {
        let line = format!("({}\n) || true", psql("postgres", query));
        eventually(&format!("{host}: {query} = {result}"), || self.on(host, &line) == result);
    }

    /// The first page of the last drill's report, and the differences in its `run.json`: their kinds, with `!` if they
    /// need action.
    pub fn last_result(&self) -> (String, Vec<String>) {
        let read = |name: &str| self.read(&format!("output/drill-staging/runs/latest/{name}"));
        let page = read("report.en.md").split("## Evidence").next().unwrap().replace('\\', "");
        eprintln!("{page}");
        let run: serde_json::Value = serde_json::from_str(&read("run.json")).unwrap();
        let differences = run["drill"]["differences"].as_array().unwrap().iter();
        let kinds = differences
            .map(|it| format!("{}{}", it["kind"].as_str().unwrap(), if it["needs_action"] == true { "!" } else { "" }));
        (page, kinds.collect())
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    pub fn script(&self, verb: &str) -> Command {
        let mut command = Command::new("sh");
        command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/drill/hosts/hosts.sh"));
        command.arg(verb).arg(self.dir.path()).stdin(Stdio::null());
        command
    }

    /// Runs a line of the shell as root, and returns its output.
    #[track_caller]
    pub fn on(&self, host: &str, line: &str) -> String {
        let output = self.script("on").args([host, "sh", "-c", line]).output().unwrap();
        CommandResult::of(output).ends(0).out.trim().to_owned()
    }

    /// The tables of both databases on a member.
    pub fn tables(&self, host: &str) -> String {
        let query = "SELECT schemaname, relname FROM pg_stat_user_tables ORDER BY 1, 2";
        self.on(host, &format!("for name in postgres shop; do runuser -u postgres -- psql -XAtc '{query}' $name; done"))
    }

    /// Waits until no fault is left, both replicas stream and clients can write. Returns the leader.
    #[track_caller]
    pub fn leader_when_healthy(&self) -> String {
        let deadline = Instant::now() + RECOVERY;
        loop {
            let health = CommandResult::of(self.script("healthy").output().unwrap());
            if health.code == 0 {
                return health.out.trim().to_owned();
            }
            assert!(Instant::now() < deadline, "the cluster is not healthy: {}", health.all());
            std::thread::sleep(Duration::from_secs(1));
        }
    }

    /// Starts `labrun drill`. In the words, `{db1}` and the like stand for the addresses of the hosts.
    pub fn spawn_drill(&self, words: &str) -> Child {
        self.command("", words).spawn().unwrap()
    }

    /// The same as a command. The names of its files `output`, `stdout` and `stderr` begin with `prefix`.
    pub fn command(&self, prefix: &str, words: &str) -> Command {
        let path = |name: &str| self.path(&format!("{prefix}{name}"));
        let env = self.read("env");
        let values = env.lines().filter_map(|line| line.split_once('='));
        let words = values.fold(words.to_owned(), |words, (name, value)| words.replace(&format!("{{{name}}}"), value));
        let mut command = Command::new(crate::shapes::program());
        command.arg("drill").args(words.split_whitespace()).arg("--output").arg(path("output"));
        // Without the logins of the person who runs the tests.
        command.env_clear().env("PATH", std::env::var_os("PATH").unwrap()).env("HOME", self.dir.path());
        let file = |name| std::fs::File::create(path(name)).unwrap();
        command.env("LC_ALL", "C").current_dir(self.dir.path());
        command.stdin(Stdio::null()).stdout(file("stdout")).stderr(file("stderr"));
        command
    }

    /// Runs `labrun drill`, and asserts that no password appears in a command line, the output or a stored file.
    #[track_caller]
    pub fn drill(&self, words: &str) -> CommandResult {
        self.wait(self.spawn_drill(words))
    }

    /// The same for a drill that was started.
    #[track_caller]
    pub fn wait(&self, mut labrun: Child) -> CommandResult {
        let status = loop {
            if let Some(status) = labrun.try_wait().unwrap() {
                break status;
            }
            for password in self.passwords() {
                assert_eq!(processes_of(&password), Vec::<String>::new());
            }
            std::thread::sleep(Duration::from_millis(250));
        };
        for name in ["stdout", "stderr", "output"] {
            self.assert_no_password_in(&self.path(name));
        }
        eprintln!("{}{}", self.read("stdout"), self.read("stderr"));
        CommandResult { code: status.code().unwrap_or(-1), out: self.read("stdout"), err: self.read("stderr") }
    }

    fn passwords(&self) -> [String; 6] {
        LOGINS.map(|login| self.read(&format!("passwords/{login}")).trim().to_owned())
    }

    /// Reads a file, or all files below a folder.
    pub fn assert_no_password_in(&self, path: &Path) {
        for entry in std::fs::read_dir(path).into_iter().flatten() {
            self.assert_no_password_in(&entry.unwrap().path());
        }
        if path.is_file() {
            let text = String::from_utf8_lossy(&std::fs::read(path).unwrap()).into_owned();
            for (login, password) in LOGINS.iter().zip(self.passwords()) {
                assert!(!text.contains(&password), "{} has the password of {login}", path.display());
            }
        }
    }
}

pub fn psql(database: &str, statements: &str) -> String {
    format!("runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1 {database} <<'END'\n{statements}\nEND")
}

/// Like [`until`], for a condition that is expensive to check.
#[track_caller]
pub fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    until(what, || {
        let holds = holds();
        if !holds {
            std::thread::sleep(Duration::from_millis(300));
        }
        holds
    });
}

pub fn signal(labrun: &Child, name: &str) {
    assert!(Command::new("kill").args(["-s", name, &labrun.id().to_string()]).status().unwrap().success());
}

#[track_caller]
pub fn assert_says(text: &str, phrases: &[&str]) {
    // Errors are wrapped, with a bar at the start of each line.
    let joined = text.split_whitespace().filter(|word| !["│", "|"].contains(word)).collect::<Vec<_>>().join(" ");
    for phrase in phrases {
        assert!(joined.contains(phrase), "no `{phrase}` in:\n{text}");
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let removed = CommandResult::of(self.script("down").output().unwrap());
        if !std::thread::panicking() {
            removed.ends(0);
        }
    }
}
