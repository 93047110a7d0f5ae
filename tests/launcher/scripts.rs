//! What the scripts do before they have an image, with stand-ins for `docker` and `cargo`.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::process::Command;

use tempfile::TempDir;

use crate::attached::project::CommandResult;
use crate::tested_image::SOURCES;

/// A PATH with only the programs that the launcher may use.
struct Computer(TempDir);

impl Computer {
    fn new() -> Computer {
        let computer = Computer(tempfile::tempdir().unwrap());
        for program in ["cat", "dirname", "env", "id", "pwd", "readlink", "sed", "uname"] {
            symlink(format!("/usr/bin/{program}"), computer.0.path().join(program)).unwrap();
        }
        symlink(format!("{SOURCES}/labrun"), computer.0.path().join("labrun")).unwrap();
        computer
    }

    fn install(&self, program: &str, script: &str) {
        let path = self.0.path().join(program);
        fs::write(&path, format!("#!/bin/sh\n{script}")).unwrap();
        fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
    }

    fn run(&self, line: &str) -> CommandResult {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", line]).env_clear().env("PATH", self.0.path()).current_dir(self.0.path());
        CommandResult::of(shell.output().unwrap())
    }
}

pub fn no_docker() {
    let computer = Computer::new();
    assert!(computer.run("labrun run").ends(4).err.contains("Install Docker Desktop"));
    assert!(computer.run("LANG=ru_RU.UTF-8 labrun run").ends(4).err.contains("Установите Docker Desktop"));

    computer.install("docker", "echo Cannot connect to the Docker daemon >&2; exit 1");
    assert!(computer.run("LANG=ru_RU.UTF-8 labrun run --lang=en").ends(4).err.contains("start Docker Desktop"));
    assert!(computer.run("labrun run --lang ru").ends(4).err.contains("запустите Docker Desktop"));

    computer.install("docker", "echo We recommend to activate the WSL integration; exit 1");
    assert!(computer.run("labrun run").ends(4).err.contains("We recommend"));
}

pub fn builds() {
    let computer = Computer::new();
    computer.install(
        "docker",
        r#"case $1 in
        images) [ ! -e image ] || echo 1 ;;
        build | pull) echo "docker $1" >&2; [ ! -e broken ] && echo current >image ;;
        run) cat >/dev/null; [ "$(cat image)" = current ] || exit 75; echo 'echo ran' ;;
        esac"#,
    );

    let first = computer.run("labrun run").ends(0);
    assert!(first.err.contains("minutes") && first.err.contains("docker build") && first.out == "ran\n", "{first:?}");
    assert_eq!(computer.run("labrun run").all(), "ran\n\n");
    let changed = computer.run("echo old >image; labrun run").ends(0);
    assert!(changed.err.contains("have changed") && changed.out == "ran\n", "{changed:?}");

    fs::remove_file(computer.0.path().join("image")).unwrap();
    assert!(computer.run(": >broken; labrun run").ends(4).err.contains("was not built"));
    let published = computer.run("LABRUN_IMAGE=example.org/labrun labrun run").ends(4);
    assert!(published.err.contains("docker pull") && !published.err.contains("docker build"), "{published:?}");
}

pub fn killed_compiler() {
    let computer = Computer::new();
    computer.install("cargo", "echo 'error: rustc (signal: 9, SIGKILL: kill)' >&2; exit 101");
    let result =
        computer.run(&format!("PATH=$PATH:/usr/bin sh '{SOURCES}/scripts/image/compile.sh' quick dependencies out"));
    let message = result.ends(4).err;
    assert!(message.contains("Not enough memory") && message.contains("Не хватает памяти"), "{message}");
}

pub fn release_without_layer_of_libraries() {
    let computer = Computer::new();
    computer.install("cargo", "echo 'cargo was called' >&2; exit 101");
    computer.install("rustc", "echo 'host: x86_64-unknown-linux-gnu'");
    symlink(format!("{SOURCES}/scripts"), computer.0.path().join("scripts")).unwrap();
    let compile = |step: &str| computer.run(&format!("PATH=$PATH:/usr/bin sh scripts/image/compile.sh {step} out"));

    assert!(!compile("release libraries").ends(0).err.contains("cargo was called"));
    assert!(compile("release programs").ends(1).err.contains("cargo was called"));
    assert!(compile("dev libraries").ends(1).err.contains("cargo was called"));
}

pub fn old_rust() {
    let computer = Computer::new();
    symlink(format!("{SOURCES}/scripts"), computer.0.path().join("scripts")).unwrap();
    computer.install("cargo", "echo 'the installed cargo' >&2; exit 101");
    computer.install("new-cargo", "echo 'the downloaded cargo' >&2; exit 101");
    let compile = || {
        computer.run("PATH=$PATH:/usr/bin RUSTUP_UPDATE_ROOT=copy:$PWD sh scripts/image/compile.sh quick programs out")
    };

    computer.install("rustc", &format!("echo 'rustc {}.0'", env!("CARGO_PKG_RUST_VERSION")));
    assert!(compile().ends(1).err.contains("the installed cargo"));

    computer.install("rustc", "echo 'rustc 1.96.0'");
    assert!(compile().ends(4).err.contains("Check that static.rust-lang.org can be reached"));

    let mirror = format!("dist/{}-unknown-linux-gnu", std::env::consts::ARCH);
    fs::create_dir_all(computer.0.path().join(&mirror)).unwrap();
    computer
        .install(&format!("{mirror}/rustup-init"), "install -D new-cargo \"$RUSTUP_HOME/toolchains/new/bin/cargo\"");
    assert!(compile().ends(1).err.contains("the downloaded cargo"));
}
