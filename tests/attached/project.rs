//! A copy of the reference project with its own folder, containers, ports and images. Everything is removed at the end.

use std::cell::RefCell;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Once, OnceLock};

use tempfile::TempDir;

use crate::attached::variants::Variant;

pub use crate::command_result::CommandResult;

const FILES: [&str; 5] = ["Dockerfile", "docker-compose.yml", "haproxy.cfg", "postgres0.yml", "postgres1.yml"];
/// The published ports in the compose file, with placeholders that are used during edits.
const PORTS: [(&str, &str); 7] = [
    ("2181:2181", "{client}:2181"),
    ("5433:", "{sql0}:"),
    ("8008:8008", "{rest0}:8008"),
    ("5434:", "{sql1}:"),
    ("8009:", "{rest1}:"),
    ("5000:", "{entry}:"),
    ("7000:7000", "{stats}:7000"),
];

/// Docker's messages about a cached layer that was removed during a build.
pub const LOST_LAYER: [&str; 2] = ["unknown parent image ID", "No such image: sha256:"];

/// A project. When dropped, it is removed with everything that Compose created for it.
pub struct Project {
    dir: TempDir,
    pub name: String,
    started: bool,
    /// The `docker` commands that remove what `docker compose down` leaves.
    left_by_compose: RefCell<Vec<Vec<String>>>,
}

impl Project {
    /// Writes the files with the edits of a variant. Recommended packages are not installed, because they take minutes
    /// and make no difference.
    pub fn new(variant: Option<&Variant>) -> Project {
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let name = format!("labruntest{}x{number}", std::process::id());
        let dir = tempfile::Builder::new().prefix("labrun-attached-").tempdir().unwrap();
        let project = Project { dir, name, started: false, left_by_compose: RefCell::default() };
        std::fs::create_dir(project.folder()).unwrap();
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/projects/reference");
        for file in FILES {
            let mut text = std::fs::read_to_string(source.join(file)).unwrap();
            match file {
                "Dockerfile" => {
                    text = text.replace("apt-get install -y ", "apt-get install -y --no-install-recommends ")
                }
                "docker-compose.yml" => {
                    let own = format!("container_name: {}-", project.name);
                    text = text.replace("container_name: ", &own);
                    text = text.replace("my-postgres-patroni", &format!("{}-patroni", project.name));
                    for (from, to) in PORTS {
                        assert!(text.contains(from), "no {from}");
                        text = text.replace(from, to);
                    }
                }
                _ => {}
            }
            std::fs::write(project.folder().join(file), text).unwrap();
        }
        if let Some(variant) = variant {
            project.edit(variant.edits);
        }
        project.with_free_ports();
        project
    }

    pub fn folder(&self) -> PathBuf {
        self.dir.path().join("project")
    }

    pub fn output(&self) -> PathBuf {
        self.dir.path().join("output")
    }

    /// Replaces texts in files.
    pub fn edit(&self, edits: &[(&str, &str, &str)]) {
        for (file, from, to) in edits {
            let path = self.folder().join(file);
            let text = std::fs::read_to_string(&path).unwrap();
            assert!(text.contains(from), "{file} has no `{from}`");
            std::fs::write(path, text.replace(from, to)).unwrap();
        }
    }

    fn with_free_ports(&self) {
        let path = self.folder().join("docker-compose.yml");
        let mut text = std::fs::read_to_string(&path).unwrap();
        let held: Vec<TcpListener> = PORTS.iter().map(|_| TcpListener::bind("127.0.0.1:0").unwrap()).collect();
        for ((_, place), listener) in PORTS.iter().zip(&held) {
            let place = place.split_once('}').unwrap().0;
            text = text.replace(&format!("{place}}}"), &listener.local_addr().unwrap().port().to_string());
        }
        std::fs::write(path, text).unwrap();
    }

    /// Runs `docker compose up -d --build`, as in the report.
    pub fn up(&mut self) -> CommandResult {
        with_base_images();
        self.started = true;
        self.compose(&["up", "-d", "--build"])
    }

    pub fn compose(&self, args: &[&str]) -> CommandResult {
        let mut command = compose();
        command.args(["-p", &self.name]).args(args).current_dir(self.folder()).stdin(Stdio::null());
        run_compose(&mut command)
    }

    pub fn labrun_command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(crate::shapes::program());
        command.args(args).arg("--output").arg(self.output()).current_dir(self.dir.path()).stdin(Stdio::null());
        command
    }

    pub fn labrun(&self, args: &[&str]) -> CommandResult {
        CommandResult::of(self.labrun_command(args).output().unwrap())
    }

    /// The value for `--attach`.
    pub fn source(&self) -> String {
        format!("compose:{}", self.folder().display())
    }

    /// Records the image and volumes of a container for the removal at the end. Compose does not remove images
    /// that a later build untags, nor anonymous volumes that it reuses for a new container.
    pub fn forget_later(&self, container: &str) {
        let format = "{{.Image}}{{range .Mounts}} {{.Name}}{{end}}";
        let result = docker(&["inspect", "--format", format, container]);
        let mut words = result.iter().flat_map(|line| line.split_whitespace()).map(str::to_owned);
        let image = words.next().map(|image| vec!["rmi".to_owned(), image]);
        let volumes = words.map(|volume| vec!["volume".to_owned(), "rm".to_owned(), volume]);
        self.left_by_compose.borrow_mut().extend(image.into_iter().chain(volumes));
    }

    /// The states of its containers, by service.
    pub fn states(&self) -> Vec<String> {
        let format = "{{.Label \"com.docker.compose.service\"}} {{.State}}";
        let filter = format!("label=com.docker.compose.project={}", self.name);
        let mut lines = docker(&["ps", "--all", "--filter", &filter, "--format", format]);
        lines.sort();
        lines
    }
}

impl Drop for Project {
    fn drop(&mut self) {
        if !self.started {
            return;
        }
        self.compose(&["down", "--volumes", "--remove-orphans"]);
        let image = format!("{}-patroni", self.name);
        let _ = Command::new("docker").args(["rmi", &image]).output();
        for words in self.left_by_compose.borrow().iter() {
            let _ = Command::new("docker").args(words).output();
        }
        if std::thread::panicking() {
            return;
        }
        assert_eq!(self.states(), Vec::<String>::new());
        let label = format!("label=com.docker.compose.project={}", self.name);
        for what in ["network", "volume"] {
            assert_eq!(docker(&[what, "ls", "--quiet", "--filter", &label]), Vec::<String>::new(), "{what}s are left");
        }
        assert_eq!(docker(&["images", "--quiet", &image]), Vec::<String>::new());
    }
}

pub fn docker(args: &[&str]) -> Vec<String> {
    let result = CommandResult::of(Command::new("docker").args(args).stdin(Stdio::null()).output().unwrap());
    result.out.lines().map(str::to_owned).collect()
}

/// The words that start Compose: the program in `LABRUN_COMPOSE`, or else the one that labrun would choose.
pub fn compose_words() -> &'static [String] {
    static WORDS: OnceLock<Vec<String>> = OnceLock::new();
    WORDS.get_or_init(|| match std::env::var("LABRUN_COMPOSE") {
        Ok(program) => vec![program],
        Err(_) if has_version(Command::new("docker").arg("compose")) => vec!["docker".to_owned(), "compose".to_owned()],
        Err(_) => vec!["docker-compose".to_owned()],
    })
}

pub fn compose() -> Command {
    let mut command = Command::new(&compose_words()[0]);
    command.args(&compose_words()[1..]);
    command
}

/// Runs Compose, and once more if its build has lost a cached layer, because another test has removed an image.
pub fn run_compose(command: &mut Command) -> CommandResult {
    let result = CommandResult::of(command.output().unwrap());
    let has_lost_layer = result.code != 0 && LOST_LAYER.iter().any(|words| result.all().contains(words));
    if has_lost_layer { CommandResult::of(command.output().unwrap()) } else { result }
}

fn has_version(command: &mut Command) -> bool {
    command.arg("version").stdin(Stdio::null()).output().is_ok_and(|output| output.status.success())
}

/// What is missing for these tests: an engine or Compose.
pub fn missing() -> Option<&'static str> {
    static MISSING: OnceLock<Option<&str>> = OnceLock::new();
    *MISSING.get_or_init(find_missing)
}

fn find_missing() -> Option<&'static str> {
    if !has_version(&mut Command::new("docker")) {
        return Some("no container engine answers");
    }
    (!has_version(&mut compose())).then_some("Compose is not installed")
}

/// Pulls the images that students' projects name. No test gives their names to replacements.
pub fn with_base_images() {
    static MADE: Once = Once::new();
    MADE.call_once(|| {
        for image in ["postgres:15", "postgres:17", "haproxy:2.4", "debian:12-slim", "confluentinc/cp-zookeeper:7.7.1"]
        {
            let exists = || !docker(&["images", "--quiet", image]).is_empty();
            if !exists() {
                docker(&["pull", "--quiet", image]);
                assert!(
                    exists(),
                    "{image} cannot be pulled; `labrun images build --official-names` creates a replacement with this name"
                );
            }
        }
    });
}
