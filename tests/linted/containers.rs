//! Runs a sample of the variants in containers. One works if clients reach only the leader, a replica follows it, and the
//! replica takes over when the leader stops.

use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use super::outcomes::{Outcomes, Stage};
use super::variants::{self, Variant};
pub use crate::attached::project::missing;
use crate::attached::project::{compose, docker, run_compose, with_base_images};

/// How many variants run, besides the two working projects, unless `LABRUN_LINT_SAMPLE` names others.
const SAMPLE: usize = 6;
const SEED: u64 = 1;

/// Prints the leader's container once a replica has streamed from it during six sessions in a row. The password is the one
/// in the variant, which can be misspelled.
const READY: &str = "n=0; while [ $n -lt 6 ]; do sleep 1; n=$((n + 1)); \
    leader=$(psql -Atc \"select pg_read_file('/etc/hostname') from pg_stat_replication where state = 'streaming' limit 1\"); \
    [ -n \"$leader\" ] || n=0; done; echo $leader";
const WRITABLE: &str = "until psql -c 'create table if not exists written ()'; do sleep 1; done";

/// A variant with its containers. They are removed when it is dropped.
struct Project<'a> {
    variant: &'a Variant,
    dir: TempDir,
    name: String,
}

impl<'a> Project<'a> {
    fn new(variant: &'a Variant, number: usize) -> Self {
        Self { variant, dir: variant.write(), name: format!("labrunlinted{}x{number}", std::process::id()) }
    }

    fn compose(&self, args: &[&str]) -> bool {
        let mut command = compose();
        command.args(["-p", &self.name]).args(args).current_dir(self.dir.path()).stdin(Stdio::null());
        run_compose(&mut command).code == 0
    }

    /// The value of a line in the variant that the client must know, too.
    fn value(&self, file: &str, after: &str, key: &str) -> Option<String> {
        let text = std::fs::read_to_string(self.dir.path().join(file)).unwrap();
        Some(text.split_once(after)?.1.split_once(key)?.1.lines().next()?.trim().to_owned())
    }

    fn client(&self, seconds: &str, script: &str) -> Child {
        let user = self.value("patroni.yml", "superuser:", "username:").unwrap_or_else(|| "postgres".to_owned());
        let password = self.value("patroni.yml", "superuser:", "password:").unwrap_or_default();
        let mut command = Command::new("docker");
        command.args(["run", "--rm", "--name", &self.name, "--network", &format!("{}_default", self.name)]);
        command.args([
            "-e",
            "PGHOST=proxy",
            "-e",
            "PGPORT=5000",
            "-e",
            "PGDATABASE=postgres",
            "-e",
            "PGCONNECT_TIMEOUT=5",
        ]);
        command.args(["-e", "PGUSER", "-e", "PGPASSWORD"]).env("PGUSER", user).env("PGPASSWORD", password);
        command.args(["postgres:15", "timeout", seconds, "sh", "-c", script]);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap()
    }

    /// Patroni exits if ZooKeeper does not answer within 15 s, and Java can need longer on a busy machine. A variant in
    /// which ZooKeeper does not listen is judged by the start that follows.
    fn start_zookeeper(&self) {
        let deadline = Instant::now() + Duration::from_secs(60);
        let listens = || self.compose(&["exec", "-T", "store", "bash", "-c", ": </dev/tcp/127.0.0.1/2181"]);
        if self.variant.name.starts_with("zookeeper") && self.compose(&["up", "-d", "store"]) {
            while !listens() && Instant::now() < deadline {
                std::thread::sleep(Duration::from_secs(1));
            }
        }
    }

    fn works(&self) -> bool {
        self.start_zookeeper();
        if !self.compose(&["up", "-d", "--build"]) {
            return false;
        }
        let mut client = self.client("150", READY);
        let label = format!("label=com.docker.compose.project={}", self.name);
        while client.try_wait().unwrap().is_none() {
            // Nothing restarts a container, and the cluster needs all of them.
            if !docker(&["ps", "--quiet", "--filter", &label, "--filter", "status=exited"]).is_empty() {
                docker(&["rm", "--force", "--volumes", &self.name]);
            }
            std::thread::sleep(Duration::from_secs(2));
        }
        let leader = String::from_utf8(client.wait_with_output().unwrap().stdout).unwrap();
        if leader.trim().is_empty() {
            return false;
        }
        docker(&["stop", leader.trim()]);
        self.client("90", WRITABLE).wait().unwrap().success()
    }
}

impl Drop for Project<'_> {
    fn drop(&mut self) {
        self.compose(&["down", "--timeout", "1", "--volumes", "--rmi", "local"]);
    }
}

/// FNV-1a, which does not change with the version of Rust.
fn rank(name: &str) -> u64 {
    name.bytes()
        .rev()
        .fold(0xcbf2_9ce4_8422_2325 ^ SEED, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
}

pub fn compare() {
    with_base_images();
    let (all, stored) = (variants::all(), Outcomes::read());
    // Without a registry, no other image can be pulled.
    let keeps_images = |variant: &&Variant| !["image:", "FROM"].iter().any(|word| variant.line.contains(word));
    // Two nodes on one volume damage the data, but chance decides whether that shows within the test.
    let is_repeatable = |variant: &&Variant| !(variant.name.ends_with(":copied") && variant.line.contains("-data:"));
    let is_accepted = |variant: &&Variant| stored.get(Stage::Program, &variant.name).is_none();
    let mut sample: Vec<&Variant> = all.iter().filter(keeps_images).filter(is_repeatable).filter(is_accepted).collect();
    sample.sort_by_key(|variant| (!variant.file.is_empty(), rank(&variant.name)));
    let selection = std::env::var("LABRUN_LINT_SAMPLE").unwrap_or_else(|_| format!("0..{}", SAMPLE + 2));
    match selection.split_once("..") {
        Some((first, end)) => sample = sample[first.parse().unwrap()..end.parse().unwrap()].to_vec(),
        // Patroni runs with much that its validation rejects, so any variant can be named.
        None => sample = all.iter().filter(|variant| selection.split(' ').any(|name| name == variant.name)).collect(),
    }
    // Its image keeps the layers that the others share.
    let cache = Project::new(&all[0], 0);
    assert!(cache.compose(&["build"]), "the image of the working project cannot be built");
    for (number, variant) in sample.into_iter().enumerate() {
        let project = Project::new(variant, number + 1);
        let works = project.works();
        assert!(works || !variant.file.is_empty(), "the project `{}` itself does not work", variant.name);
        if std::env::var_os("LABRUN_WRITE_OUTCOMES").is_some() || stored.get(Stage::Containers, &variant.name).is_some()
        {
            Outcomes::compare(Stage::Containers, &[(&project.variant.name, works)], |_| false);
        }
        let has_error = super::findings(variant).iter().any(|finding| !finding.warning);
        // A failure without an error is no defect: the linter leaves to a run what the files do not show.
        assert!(!(works && has_error), "{} `{}` works, but has an error", variant.name, variant.line);
    }
}
