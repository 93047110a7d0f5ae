//! The packages that `make dist` builds, with small programs. `make dist-test` installs the real ones.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

/// Runs a program in the project's folder, and returns its output.
fn run(program: &str, arguments: &[&str]) -> String {
    let mut command = Command::new(program);
    command.args(arguments).current_dir(env!("CARGO_MANIFEST_DIR")).env("DPKG_DEB_COMPRESSOR_TYPE", "none");
    let output = command.output().unwrap_or_else(|error| panic!("{program}: {error}"));
    assert!(output.status.success(), "{program}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Both programs, as scripts that start the real one, and the file of licences.
fn programs(dir: &Path) {
    for name in ["labrun", "labrun-agent"] {
        let text = format!("#!/bin/bash\nexec -a {name} '{}' \"$@\"\n", env!("CARGO_BIN_EXE_labrun"));
        std::fs::write(dir.join(name), text).unwrap();
        std::fs::set_permissions(dir.join(name), PermissionsExt::from_mode(0o755)).unwrap();
    }
    std::fs::write(dir.join("THIRD-PARTY-LICENCES"), "licences").unwrap();
}

/// The files in a list of `tar` or `dpkg-deb`, with mode and owner.
fn listed(text: &str) -> BTreeSet<String> {
    let lines = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    lines
        .filter(|words| !words[5].ends_with('/'))
        .map(|words| format!("{} {} {}", words[0], words[1], words[5]))
        .collect()
}

fn assert_contains(files: &BTreeSet<String>, expected: &[&str]) {
    for file in expected {
        assert!(files.contains(*file), "{file} is missing in {files:#?}");
    }
}

fn package(name: &str) -> (tempfile::TempDir, String, BTreeSet<String>) {
    let dir = tempfile::tempdir().unwrap();
    programs(dir.path());
    let into = dir.path().to_str().unwrap();
    run("sh", &["scripts/dist/deb.sh", name, into, "1.2.3", into]);
    let architecture = run("dpkg", &["--print-architecture"]);
    let file = format!("{into}/{name}_1.2.3_{}.deb", architecture.trim());
    let files = listed(&run("dpkg-deb", &["--contents", &file]));
    (dir, file, files)
}

#[test]
fn the_package_labrun_has_its_files_at_the_usual_places() {
    let (_dir, file, files) = package("labrun");
    assert_contains(
        &files,
        &[
            "-rwxr-xr-x root/root ./usr/bin/labrun",
            "-rw-r--r-- root/root ./usr/share/man/man1/labrun.1.gz",
            "-rw-r--r-- root/root ./usr/share/man/man1/labrun-run.1.gz",
            "-rw-r--r-- root/root ./usr/share/bash-completion/completions/labrun",
            "-rw-r--r-- root/root ./usr/share/zsh/vendor-completions/_labrun",
            "-rw-r--r-- root/root ./usr/share/fish/vendor_completions.d/labrun.fish",
            "-rw-r--r-- root/root ./usr/share/doc/labrun/copyright",
            "-rw-r--r-- root/root ./usr/share/doc/labrun/changelog.gz",
        ],
    );
    let recommended = run("dpkg-deb", &["--field", &file, "Recommends"]);
    for package in ["postgresql", "haproxy", "default-jre-headless", "libzookeeper-java"] {
        assert!(recommended.contains(package), "{recommended}");
    }
}

#[test]
fn the_package_labrun_agent_has_a_service_and_a_valid_example() {
    let (dir, file, files) = package("labrun-agent");
    assert_contains(
        &files,
        &[
            "-rwxr-xr-x root/root ./usr/bin/labrun-agent",
            "-rw-r--r-- root/root ./usr/lib/systemd/system/labrun-agent.service",
            "-rw-r--r-- root/root ./usr/lib/systemd/system/labrun-agent-route.service",
            "-rw-r--r-- root/root ./usr/lib/systemd/system/labrun-agent-pgbouncer.service",
            "-rw-r--r-- root/root ./usr/share/man/man1/labrun-agent.1.gz",
            "-rw-r--r-- root/root ./usr/share/bash-completion/completions/labrun-agent",
            "-rw-r--r-- root/root ./usr/share/zsh/vendor-completions/_labrun-agent",
            "-rw-r--r-- root/root ./usr/share/fish/vendor_completions.d/labrun-agent.fish",
        ],
    );
    let unpacked = dir.path().join("unpacked");
    run("dpkg-deb", &["--raw-extract", &file, unpacked.to_str().unwrap()]);
    assert!(unpacked.join("etc/labrun-agent").is_dir());
    let example = unpacked.join("usr/share/doc/labrun-agent/examples/config.yml");
    let text = std::fs::read_to_string(&example).unwrap();
    // The validation connects to ZooKeeper.
    let zookeeper = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let text = text
        .replace("/usr/lib/postgresql/15/bin", crate::support::postgres_bin().to_str().unwrap())
        .replace("192.0.2.11:2181", &zookeeper.local_addr().unwrap().to_string());
    std::fs::write(&example, &text).unwrap();
    let agent = dir.path().join("labrun-agent");
    let unchanged =
        std::process::Command::new(&agent).args(["--validate-config", "-i"]).arg(&example).output().unwrap();
    let said = String::from_utf8_lossy(&[unchanged.stdout, unchanged.stderr].concat()).into_owned();
    assert!(!unchanged.status.success() && said.contains("restapi.authentication.password"), "{said}");

    std::fs::write(&example, text.replace("change-me", "made-up")).unwrap();
    run(agent.to_str().unwrap(), &["--validate-config", "--ignore-listen-port", example.to_str().unwrap()]);
}

#[test]
fn the_archive_can_be_unpacked_in_usr_local() {
    let dir = tempfile::tempdir().unwrap();
    programs(dir.path());
    let into = dir.path().to_str().unwrap();
    run("sh", &["scripts/dist/tarball.sh", into, "1.2.3", into]);
    let top = format!("labrun-1.2.3-linux-{}", std::env::consts::ARCH);
    let archive = format!("{into}/{top}.tar.gz");
    let list = run("tar", &["-tvzf", &archive]);
    assert!(!list.lines().any(|line| line.starts_with('d')), "tar would change the owners of existing folders: {list}");
    let service = run("tar", &["-xOzf", &archive, &format!("{top}/share/doc/labrun/labrun-agent.service")]);
    assert!(service.contains("\nExecStart=/usr/local/bin/labrun-agent "), "{service}");
    let files = listed(&list);
    for (mode, file) in [
        ("-rwxr-xr-x", "bin/labrun"),
        ("-rwxr-xr-x", "bin/labrun-agent"),
        ("-rw-r--r--", "share/man/man1/labrun-agent.1"),
        ("-rw-r--r--", "share/zsh/site-functions/_labrun"),
        ("-rw-r--r--", "share/doc/labrun/LICENSE-APACHE"),
        ("-rw-r--r--", "share/doc/labrun/THIRD-PARTY-LICENCES"),
    ] {
        assert_contains(&files, &[&format!("{mode} root/root {top}/{file}")]);
    }
}
