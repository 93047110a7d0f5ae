//! Runs a generated project with Compose, and observes what each command does to its containers.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Stdio;

use serde_json::Value;
use tempfile::TempDir;

use super::projects::Generated;
use crate::attached::project::{CommandResult, compose, docker, run_compose};
use crate::support::until;

/// The nodes after each command. All files and variables are edited after the first start.
pub struct Observed {
    /// What `docker inspect` says about each service's container.
    pub created: BTreeMap<String, Value>,
    pub started: Nodes,
    pub restarted: Nodes,
    pub after_up: Nodes,
    pub after_build: Nodes,
}

pub type Nodes = BTreeMap<String, Running>;

pub struct Running {
    pub container: String,
    pub image_id: String,
    /// The environment of its process, with the marks of everything that it has read.
    environment: String,
}

impl Running {
    /// Whether it has the `old` or the `new` text of a file.
    pub fn has(&self, path: &str, version: &str) -> bool {
        self.environment.contains(&format!("<{path}={version}>"))
    }
}

/// Compose 1 ignores `pull_policy`.
pub fn knows_pull_policy() -> bool {
    let version = CommandResult::of(compose().args(["version", "--short"]).output().unwrap());
    !version.out.starts_with("1.")
}

pub fn of(project: &Generated) -> Observed {
    let started = Started { project, dir: tempfile::tempdir().unwrap() };
    for (path, text) in project.files() {
        started.write(&path, &text);
    }
    started.compose(&["up", "--no-start"]);
    let created = started.containers();

    // The containers that run publish nothing, so other tests can use the same ports.
    started.write("compose.yaml", &project.compose(false));
    let first = started.nodes_after(&["up", "-d"]);

    for (path, text) in project.files().into_iter().chain([("compose.yaml".to_owned(), project.compose(false))]) {
        started.write(&path, &text.replace("=old>", "=new>"));
    }
    Observed {
        created,
        started: first,
        restarted: started.nodes_after(&["restart"]),
        after_up: started.nodes_after(&["up", "-d"]),
        after_build: started.nodes_after(&["up", "-d", "--build"]),
    }
}

/// A project in the engine. When dropped, it is removed with its images.
struct Started<'p> {
    project: &'p Generated,
    dir: TempDir,
}

impl Started<'_> {
    fn write(&self, path: &str, text: &str) {
        let path = self.dir.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    fn try_compose(&self, args: &[&str]) -> CommandResult {
        let mut command = compose();
        command.args(["-p", &self.project.name]).args(args).current_dir(self.dir.path()).stdin(Stdio::null());
        run_compose(&mut command)
    }

    fn compose(&self, args: &[&str]) {
        self.try_compose(args).ends(0);
    }

    fn containers(&self) -> BTreeMap<String, Value> {
        let label = format!("label=com.docker.compose.project={}", self.project.name);
        let ids = docker(&["ps", "--all", "--quiet", "--filter", &label]);
        let args: Vec<_> = ["inspect"].into_iter().chain(ids.iter().map(String::as_str)).collect();

        let mut by_service = BTreeMap::new();
        for found in serde_json::from_str::<Vec<Value>>(&docker(&args).concat()).unwrap() {
            let service = found["Config"]["Labels"]["com.docker.compose.service"].as_str().unwrap();
            by_service.insert(service.to_owned(), found);
        }
        by_service
    }

    fn nodes_after(&self, args: &[&str]) -> Nodes {
        self.compose(args);
        let containers = self.containers();
        let mut nodes = Nodes::new();
        for node in &self.project.nodes {
            let found = &containers[&node.name];
            let container = found["Id"].as_str().unwrap().to_owned();
            let mut environment = String::new();
            until("the node has read its settings", || {
                environment = docker(&["exec", &container, "cat", "/proc/1/environ"]).concat();
                environment.contains("STARTED_WITH=")
            });
            let image_id = found["Image"].as_str().unwrap().to_owned();
            nodes.insert(node.name.clone(), Running { container, image_id, environment });
        }
        nodes
    }
}

impl Drop for Started<'_> {
    fn drop(&mut self) {
        self.try_compose(&["down"]);
        for image in docker(&["images", "--quiet", "--filter", &format!("label={}", self.project.name)]) {
            docker(&["rmi", "--force", &image]);
        }
    }
}
