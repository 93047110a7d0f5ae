//! labrun's container image with the program under test, and a project on a computer that has only Docker Desktop.

use std::fs::{self, File, Permissions};
use std::os::unix::fs::{PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use tempfile::TempDir;

use crate::attached::project::{self, CommandResult, docker};

/// It stays, like the base images, because its packages take minutes to install.
pub const IMAGE: &str = "labrun/tested:latest";
pub const SOCKET: &str = "/var/run/docker.sock:/var/run/docker.sock";
/// The owner of the project, if the tests run as root.
const STUDENT: u32 = 1234;

fn succeeds(command: &mut Command) {
    CommandResult::of(command.stdin(Stdio::null()).output().unwrap()).ends(0);
}

/// Builds the image from the Dockerfile of the release.
fn build() {
    let lock = File::create(Path::new(env!("CARGO_TARGET_TMPDIR")).join("tested-image.lock")).unwrap();
    lock.lock().unwrap();
    crate::docker::support::build_base_image();
    project::with_base_images();
    let context = tempfile::tempdir().unwrap();
    for file in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts/dist/image")).unwrap().flatten() {
        fs::copy(file.path(), context.path().join(file.file_name())).unwrap();
    }
    fs::set_permissions(context.path().join("labrun-in-container"), Permissions::from_mode(0o755)).unwrap();
    for licence in ["LICENSE-APACHE", "LICENSE-MIT", "THIRD-PARTY-LICENCES"] {
        fs::write(context.path().join(licence), "").unwrap();
    }
    let download = concat!(env!("CARGO_MANIFEST_DIR"), "/scripts/dist/compose.sh");
    succeeds(Command::new("sh").arg(download).arg(context.path().join("docker-compose")));
    let (labrun, dockerfile) = (context.path().join("labrun"), context.path().join("Dockerfile"));
    succeeds(Command::new("strip").arg("-o").arg(&labrun).arg(env!("CARGO_BIN_EXE_labrun")));
    crate::portable::copy_with_libraries(&labrun, &labrun);
    fs::write(&dockerfile, fs::read_to_string(&dockerfile).unwrap() + "COPY labrun-libs /opt/labrun-libs\n").unwrap();
    let options =
        ["build", "--build-arg", "BASE=labrun/debian:bookworm", "--label", "org.labrun.tested", "--tag", IMAGE];
    succeeds(Command::new("docker").args(options).arg(context.path()));
    let settings = include_str!("../../scripts/dist/test/settings.sh");
    succeeds(Command::new("docker").args(["run", "--rm", IMAGE, "sh", "-euc", settings]));
    docker(&["image", "prune", "--force", "--filter", "label=org.labrun.tested"]);
}

/// A student's folder. The images that were built from it are removed at the end.
pub struct Desktop {
    dir: TempDir,
}

impl Desktop {
    pub fn empty() -> Desktop {
        build();
        let desktop = Desktop { dir: tempfile::tempdir().unwrap() };
        fs::create_dir_all(desktop.folder()).unwrap();
        desktop
    }

    /// With the project of `labrun export compose`.
    pub fn exported() -> Desktop {
        let desktop = Desktop::empty();
        succeeds(Command::new(env!("CARGO_BIN_EXE_labrun")).args(["export", "compose"]).arg(desktop.folder()));
        desktop
    }

    /// The engine knows nothing about the path under which labrun sees it.
    pub fn folder(&self) -> PathBuf {
        self.dir.path().join("Мои документы/лаба 1")
    }

    pub fn edit(&self, file: &str, from: &str, to: &str) {
        let text = fs::read_to_string(self.folder().join(file)).unwrap();
        assert!(text.contains(from), "{file} has no `{from}`");
        fs::write(self.folder().join(file), text.replace(from, to)).unwrap();
    }

    /// Gives the files the line ends of Windows, takes their modes, and lets a student own them.
    pub fn as_on_windows(&self) {
        // Only root can do that.
        let _ = chown(self.folder(), Some(STUDENT), Some(STUDENT));
        for file in fs::read_dir(self.folder()).unwrap().flatten().map(|file| file.path()).filter(|path| path.is_file())
        {
            fs::write(&file, fs::read_to_string(&file).unwrap().replace('\n', "\r\n")).unwrap();
            fs::set_permissions(file, Permissions::from_mode(0o644)).unwrap();
        }
    }

    /// The documented command, without a terminal. Its client passes signals on.
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("docker");
        command.args(["run", "--rm", "-v", SOCKET, "-v", &format!("{}:/work", self.folder().display()), IMAGE]);
        command.args(arguments).stdin(Stdio::null());
        command
    }

    pub fn labrun(&self, arguments: &[&str]) -> CommandResult {
        CommandResult::of(self.command(arguments).output().unwrap())
    }

    fn owner(&self) -> String {
        format!("check-{}", &labrun::grade::course::digest(self.folder().as_os_str().as_encoded_bytes())[..8])
    }

    /// The containers, networks and volumes of its checks.
    pub fn started(&self) -> Vec<String> {
        let label = format!("label=com.docker.compose.project=labrun-{}", self.owner());
        let lists = [&["ps", "--all"][..], &["network", "ls"], &["volume", "ls"]];
        lists.iter().flat_map(|list| docker(&[list, &["--quiet", "--filter", &label][..]].concat())).collect()
    }
}

impl Drop for Desktop {
    fn drop(&mut self) {
        let images = format!("reference=labrun-grade/labrun-{}", self.owner());
        for image in docker(&["images", "--format", "{{.Repository}}:{{.Tag}}", "--filter", &images]) {
            docker(&["rmi", &image]);
        }
        if !std::thread::panicking() {
            assert_eq!(self.started(), Vec::<String>::new());
        }
    }
}
