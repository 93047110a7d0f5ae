//! A user without root who has only Docker, and a folder with spaces and Cyrillic letters.

use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use tempfile::TempDir;

use crate::attached::project::{CommandResult, docker};
use crate::tested_image::{self, SOURCES};

/// The student's number, if the tests run as root.
const STUDENT: u32 = 1234;

pub struct Student {
    /// The folder around the home folder. Others beside it would count as further users of the computer.
    _homes: TempDir,
    home: PathBuf,
    /// The value of `LABRUN_IMAGE`; empty to build from the sources.
    pub image: String,
}

impl Student {
    /// With the scripts in PATH, and the image under test.
    pub fn new() -> Student {
        tested_image::build();
        let student = Student::without_labrun(tested_image::IMAGE);
        let scripts = student.home().join("bin");
        tested_image::succeeds(
            Command::new("install").arg("-D").arg(format!("{SOURCES}/labrun")).arg(scripts.join("labrun")),
        );
        student
    }

    pub fn without_labrun(image: &str) -> Student {
        let homes = tempfile::tempdir().unwrap();
        fs::set_permissions(homes.path(), fs::Permissions::from_mode(0o755)).unwrap();
        let student = Student { home: homes.path().join("anna"), _homes: homes, image: image.to_owned() };
        fs::create_dir_all(student.folder()).unwrap();
        for folder in [student.home(), &student.folder()] {
            // Only root can do that.
            let _ = chown(folder, Some(STUDENT), Some(STUDENT));
        }
        student
    }

    pub fn home(&self) -> &Path {
        &self.home
    }

    pub fn folder(&self) -> PathBuf {
        self.home().join("Мои лабы, it's 1")
    }

    /// A shell in the folder, in its own process group like the job of a terminal.
    pub fn command(&self, line: &str) -> Command {
        let mut command = Command::new("setpriv");
        if nix::unistd::Uid::effective().is_root() {
            let engine = fs::metadata("/var/run/docker.sock").map_or(0, |socket| socket.gid());
            command.args([format!("--reuid={STUDENT}"), format!("--regid={STUDENT}"), format!("--groups={engine}")]);
        }
        command.args(["sh", "-c", line]).current_dir(self.folder()).stdin(Stdio::null()).process_group(0);
        command.env_clear().envs(std::env::var_os("DOCKER_HOST").map(|host| ("DOCKER_HOST", host)));
        command.env("PATH", format!("{}/bin:/usr/local/bin:/usr/bin:/bin", self.home().display()));
        command.env("HOME", self.home()).env("LABRUN_IMAGE", &self.image).env("LABRUN_IMAGE_PREFIX", "labrun-test/");
        command
    }

    pub fn run(&self, line: &str) -> CommandResult {
        CommandResult::of(self.command(line).output().unwrap())
    }

    /// The launcher's containers and volumes for the deployment with this name in the usual output folder.
    pub fn docker_objects(&self, name: &str) -> Vec<String> {
        let filter = format!("name={}", self.keeper(name));
        let containers = docker(&["ps", "--all", "--format", "{{.Names}}", "--filter", &filter]);
        [containers, docker(&["volume", "ls", "--quiet", "--filter", &filter])].concat()
    }

    pub fn keeper(&self, name: &str) -> String {
        labrun_launcher::containers::keeper_name(&self.folder().join("output").join(name))
    }

    /// Creates the lab `my` with a cluster whose HAProxy publishes SQL on a free port, which is returned.
    pub fn create_lab(&self, launcher: &str) -> u16 {
        let port = free_port();
        self.run(&format!("{launcher} init my --from cluster && sed -i 's/sql: 5000/sql: {port}/' my/lab.yaml"))
            .ends(0);
        port
    }

    pub fn owns_everything(&self) -> bool {
        self.run("find . ! -user \"$(id -u)\"").ends(0).out.is_empty()
    }
}

impl Drop for Student {
    /// After a failure, labrun itself may be unable to clean up.
    fn drop(&mut self) {
        let home = self.home().to_string_lossy().into_owned();
        let format = "container {{.Names}} {{.State}} {{.Labels}}";
        for line in docker(&["ps", "--all", "--filter", "label=org.labrun.launcher", "--format", format]) {
            let Some(container) = labrun_launcher::containers::Container::parse(&line) else { continue };
            if container.keeper().is_some_and(|keeper| keeper.dir.to_string_lossy().contains(&home)) {
                for name in docker(&["ps", "--all", "--quiet", "--filter", &format!("name={}", container.name)]) {
                    docker(&["rm", "--force", &name]);
                }
                docker(&["volume", "rm", &container.name]);
            }
        }
    }
}

pub fn free_port() -> u16 {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port()
}

/// The answer to a request for a URL, or an empty text.
pub fn front_page(url: &str) -> String {
    let url = url.trim_start_matches("http://").split('#').next().unwrap();
    let (address, path) = url.split_once('/').unwrap_or((url, ""));
    let mut answer = String::new();
    if let Ok(mut stream) = TcpStream::connect(address) {
        let _ = write!(stream, "GET /{path} HTTP/1.0\r\nHost: {address}\r\n\r\n");
        let _ = stream.read_to_string(&mut answer);
    }
    answer
}

/// Whether PostgreSQL answers a request for TLS there. Docker accepts a connection even if nothing is behind the port.
pub fn postgres_answers(port: u16) -> bool {
    let mut answer = [0];
    let asked = TcpStream::connect(("127.0.0.1", port)).and_then(|mut stream| {
        stream.write_all(&[0, 0, 0, 8, 4, 210, 22, 47])?;
        stream.read_exact(&mut answer)
    });
    asked.is_ok() && answer == *b"N"
}
