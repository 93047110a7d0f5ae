//! Errors have a clear message, a remedy and the right exit code, and leave nothing behind.

use std::net::{Ipv4Addr, TcpListener};

use labrun::deploy::Lock;

use crate::support::{CommandResult, Sandbox, free_offset, lab};

#[test]
fn a_port_in_use_is_reported_before_any_node_starts() {
    let sandbox = Sandbox::new();
    let offset = free_offset();
    let _busy = TcpListener::bind((Ipv4Addr::LOCALHOST, 5000 + offset)).unwrap();
    let result = sandbox.labrun(&["deploy", &lab("reference"), "--port-offset", &offset.to_string()]).ends(4);
    let port = format!("port {} on 127.0.0.1, published by haproxy, is already in use by", 5000 + offset);
    assert!(result.err.contains(&port), "{}", result.err);
    assert!(result.err.contains(&format!("(pid {})", std::process::id())), "{}", result.err);
    assert!(result.err.contains("--port-offset"), "{}", result.err);
    sandbox.assert_nothing_left();
    assert!(!sandbox.output.join("reference").exists());
}

#[test]
fn a_missing_program_is_reported_with_its_package() {
    let sandbox = Sandbox::new();
    for (variable, program, install) in [
        ("LABRUN_HAPROXY", "haproxy", "apt-get install haproxy"),
        ("LABRUN_JAVA", "java", "apt-get install"),
        ("LABRUN_ZOOKEEPER", "zookeeper", "apt-get install"),
        ("LABRUN_POSTGRES_BIN", "PostgreSQL", "apt-get install postgresql"),
        ("LABRUN_AGENT", "labrun-agent", "unset LABRUN_AGENT"),
    ] {
        let mut command = sandbox.command(&["deploy", &lab("reference"), "--no-publish"]);
        let result = CommandResult::of(command.env(variable, "/nonexistent").output().unwrap()).ends(4);
        assert!(result.err.contains(&format!("{program} is not installed")), "{}", result.err);
        assert!(result.err.contains(install), "{}", result.err);
        let doctor =
            CommandResult::of(sandbox.command(&["doctor", "--json"]).env(variable, "/nonexistent").output().unwrap());
        let found = doctor.ends(4).json()["findings"].clone();
        let missing: Vec<_> = found.as_array().unwrap().iter().filter(|found| found["level"] == "error").collect();
        assert!(missing.iter().any(|found| found["remedy"].as_str().unwrap().contains(install)), "{missing:?}");
    }
    sandbox.assert_nothing_left();
}

#[test]
fn a_missing_program_of_another_lab_is_reported_with_its_package() {
    let sandbox = Sandbox::new();
    for (lab, variable, package) in
        [("ha-postgres-etcd", "LABRUN_ETCD", "etcd-server"), ("pgbouncer", "LABRUN_PGBOUNCER", "pgbouncer")]
    {
        for command in ["deploy", "doctor"] {
            let mut command = sandbox.command(&[command, lab]);
            let result = CommandResult::of(command.env(variable, "/nonexistent").output().unwrap()).ends(4);
            assert!(result.all().contains(&format!("apt-get install {package}")), "{}", result.all());
        }
    }
    sandbox.assert_nothing_left();
}

#[test]
fn a_failing_service_is_reported_with_its_log() {
    let sandbox = Sandbox::new();
    let failing = sandbox.dir().join("java");
    std::fs::write(&failing, "#!/bin/sh\necho java: not found; exit 3\n").unwrap();
    std::fs::set_permissions(&failing, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    let keeper = lab("keeper");
    let deploy = |more: &[&str]| {
        let args = [&["deploy", &keeper, "--no-publish"], more].concat();
        CommandResult::of(sandbox.command(&args).env("LABRUN_JAVA", &failing).output().unwrap()).ends(4)
    };
    let result = deploy(&[]);
    assert!(result.err.contains("zoo is not ready") && result.err.contains("java: not found"), "{}", result.err);
    assert!(result.err.contains("labrun destroy"), "{}", result.err);
    assert_eq!(sandbox.state("keeper")["phase"], "failed");
    assert!(!sandbox.processes().is_empty(), "it was to be left for a look");
    sandbox.labrun(&["destroy"]).ends(0);
    deploy(&["--clean-on-failure"]);
    sandbox.assert_nothing_left();
}

#[test]
fn a_locked_deployment_is_reported_with_the_holder_of_the_lock() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab("keeper"), "--no-publish"]).ends(0);
    let lock = Lock::take(&sandbox.output.join("keeper"), "labrun verify").unwrap();
    let keeper = lab("keeper");
    for args in [&["destroy"][..], &["stop", "zoo"], &["deploy", &keeper, "--no-publish"], &["verify"]] {
        let result = sandbox.labrun(args).ends(5);
        let holder = format!("`labrun verify` (pid {})", std::process::id());
        assert!(result.err.contains(&holder), "{}", result.err);
    }
    // Commands that only read need no lock.
    sandbox.labrun(&["status"]).ends(0);
    drop(lock);
    sandbox.labrun(&["destroy"]).ends(0);
}

#[test]
fn destroy_works_with_an_invalid_state_file() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab("keeper"), "--no-publish"]).ends(0);
    std::fs::write(sandbox.output.join("keeper/deployment.json"), "{\"format\":").unwrap();
    let result = sandbox.labrun(&["status"]).ends(4);
    assert!(result.err.contains("is not valid") && result.err.contains("destroy"), "{}", result.err);
    assert!(!sandbox.processes().is_empty());
    sandbox.labrun(&["destroy"]).ends(0);
    sandbox.assert_nothing_left();
}

#[test]
fn destroy_ends_the_processes_of_a_deleted_folder() {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["deploy", &lab("keeper"), "--no-publish"]).ends(0);
    std::fs::remove_dir_all(sandbox.output.join("keeper")).unwrap();
    assert!(!sandbox.processes().is_empty());
    sandbox.labrun(&["destroy", "--name", "keeper"]).ends(0);
    sandbox.assert_nothing_left();
}

#[test]
fn missing_deployments_and_nodes_are_reported() {
    let sandbox = Sandbox::new();
    let result = sandbox.labrun(&["status"]).ends(6);
    assert!(result.err.contains("labrun deploy"), "{}", result.err);
    sandbox.labrun(&["destroy", "--name", "other"]).ends(6);
    sandbox.labrun(&["deploy", &lab("keeper"), "--name", "../elsewhere"]).ends(2);
    sandbox.labrun(&["deploy", "no-such-lab"]).ends(2);
    sandbox.labrun(&["report"]).ends(6);
    sandbox.labrun(&["destroy", "--all"]).ends(0);
}

#[test]
fn errors_are_json_with_the_json_option() {
    let sandbox = Sandbox::new();
    let error = sandbox.labrun(&["status", "--json"]).ends(6).json()["error"].clone();
    assert_eq!((error["code"].as_str(), error["exit_code"].as_u64()), (Some("LR0308"), Some(6)));
}
