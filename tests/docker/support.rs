//! A sandbox for deployments in a shared engine. At the end of a test, nothing must be left.

use std::collections::HashMap;
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Once;
use std::sync::atomic::{AtomicU16, Ordering};

use bollard::query_parameters::{
    ListContainersOptionsBuilder, ListImagesOptionsBuilder, ListNetworksOptionsBuilder, ListVolumesOptionsBuilder,
};
use labrun::engine::{Address, Engine};
use tempfile::TempDir;

pub use crate::command_result::CommandResult;

const PREFIX: &str = "LABRUN_IMAGE_PREFIX";

pub struct Sandbox {
    dir: TempDir,
    pub output: PathBuf,
    /// The unique name of the deployment.
    pub name: String,
    offset: u16,
}

impl Sandbox {
    /// It uses the replacement images. scripts/test.sh has built them, or has chosen the official ones.
    pub fn new() -> Sandbox {
        static BUILT: Once = Once::new();
        if std::env::var_os(PREFIX).is_none() {
            BUILT.call_once(build_base_image);
        }
        let dir = tempfile::Builder::new().prefix("labrun-test-").tempdir().unwrap();
        let output = dir.path().canonicalize().unwrap().join("output");
        let offset = free_offset();
        Sandbox { dir, output, name: format!("test-{}-{offset}", std::process::id()), offset }
    }

    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// The command `labrun` with `args`, in this sandbox.
    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_labrun"));
        command.args(args).arg("--output").arg(&self.output).current_dir(self.dir.path()).stdin(Stdio::null());
        command.env(PREFIX, std::env::var_os(PREFIX).unwrap_or_else(|| "labrun-test/".into()));
        command
    }

    /// Runs labrun and waits until it ends.
    #[track_caller]
    pub fn labrun(&self, args: &[&str]) -> CommandResult {
        CommandResult::of(self.command(args).output().unwrap())
    }

    /// The arguments of `labrun deploy` or `run` for a lab, with this sandbox's name and ports.
    pub fn words<'a>(&'a self, verb: &'a str, lab: &'a str, offset: &'a str) -> Vec<&'a str> {
        vec![verb, lab, "--backend", "docker", "--name", &self.name, "--port-offset", offset]
    }

    #[track_caller]
    pub fn deploy(&self, lab: &str) -> CommandResult {
        self.labrun(&self.words("deploy", lab, &self.offset()))
    }

    pub fn offset(&self) -> String {
        self.offset.to_string()
    }

    /// The reference lab with a change to its text, in a folder of this sandbox.
    pub fn lab(&self, change: impl Fn(&str) -> String) -> String {
        let folder = self.dir.path().join("lab");
        std::fs::create_dir_all(&folder).unwrap();
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/labs/ha-postgres/lab.yaml");
        std::fs::write(folder.join("lab.yaml"), change(&std::fs::read_to_string(source).unwrap())).unwrap();
        folder.display().to_string()
    }

    /// The name of a container. It has a prefix, because the deployment's name differs from the lab's.
    pub fn container(&self, node: &str) -> String {
        format!("{}-{node}", self.name)
    }

    /// All objects of this sandbox in the engine, found by their labels.
    pub fn in_engine(&self) -> Vec<String> {
        let owner = format!(":{}", self.output.display());
        let ours = |labels: Option<HashMap<String, String>>| {
            labels.unwrap_or_default().get("org.labrun.deployment").is_some_and(|it| it.contains(&owner))
        };
        on_engine(async |engine| {
            let docker = engine.docker();
            let mut found = Vec::new();
            let options = ListContainersOptionsBuilder::new().all(true).build();
            for one in docker.list_containers(Some(options)).await.unwrap() {
                found.extend(ours(one.labels).then(|| format!("container {:?}", one.names)));
            }
            for one in docker.list_networks(Some(ListNetworksOptionsBuilder::new().build())).await.unwrap() {
                found.extend(ours(one.labels).then(|| format!("network {:?}", one.name)));
            }
            let volumes = docker.list_volumes(Some(ListVolumesOptionsBuilder::new().build())).await.unwrap();
            for one in volumes.volumes.unwrap_or_default() {
                found.extend(ours(Some(one.labels)).then(|| format!("volume {}", one.name)));
            }
            for one in docker.list_images(Some(ListImagesOptionsBuilder::new().build())).await.unwrap() {
                found.extend(ours(Some(one.labels)).then(|| format!("image {:?}", one.repo_tags)));
            }
            found
        })
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        let result = self.labrun(&["destroy", "--all"]);
        if !std::thread::panicking() {
            assert_eq!(result.code, 0, "{}", result.err);
            assert_eq!(self.in_engine(), Vec::<String>::new());
        }
    }
}

/// Builds `labrun/debian:bookworm`, and the replacements under the names that tests use.
pub fn build_base_image() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_labrun"));
    command.args(["images", "build"]).env(PREFIX, "labrun-test/");
    CommandResult::of(command.output().unwrap()).ends(0);
}

/// Whether there is an engine to test on.
pub fn engine_answers() -> bool {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async { Engine::connect(&Address::from_env()?).await }).is_ok()
}

/// Runs an action with the engine.
pub fn on_engine<T>(act: impl AsyncFnOnce(Engine) -> T) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async { act(Engine::connect(&Address::from_env().unwrap()).await.unwrap()).await })
}

/// A port offset for which all published ports of the reference lab are free.
fn free_offset() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let seed = (std::process::id() % 200) as u16 * 50;
    for _ in 0..200 {
        let offset = 12_000 + (seed + NEXT.fetch_add(10, Ordering::Relaxed)) % 10_000;
        let free = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port + offset)).is_ok();
        if [2181, 5000, 5433, 5434, 7000, 8008, 8009].into_iter().all(free) {
            return offset;
        }
    }
    panic!("no free ports");
}
