//! The whole life of a deployment in containers.

use std::time::{Duration, Instant};

use bollard::query_parameters::RemoveContainerOptionsBuilder;
use labrun::deploy::{NodeStatus, state};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use crate::docker::faults;
use crate::docker::passes::run;
use crate::docker::support::{Sandbox, on_engine};

/// A long time limit, because the machine may be busy.
const LIMIT: Duration = Duration::from_secs(240);
const LAB: &str = "builtin:ha-postgres";

pub fn whole() {
    let sandbox = Sandbox::new();
    let doctor = sandbox.labrun(&["doctor", "--backend", "docker", "--port-offset", &sandbox.offset()]).ends(0);
    assert!(doctor.out.contains("postgres:15") && doctor.out.contains("can run the lab"), "{}", doctor.out);
    let first = run(&sandbox, LAB);
    assert!(first.err.contains("building") && first.err.contains("is ready after"), "{}\n{}", first.err, first.out);
    // The nodes, their network, volumes and image, and the gate with its image.
    assert_eq!(sandbox.in_engine().len(), 4 + 1 + 4 + 1 + 2, "{:?}", sandbox.in_engine());
    containers_match_the_lab(&sandbox);
    the_same_again_changes_nothing(&sandbox);
    a_changed_proxy_is_only_reloaded(&sandbox);
    commands_control_the_nodes(&sandbox);
    faults::of_parts(&sandbox, &["pg-slave"]);
    faults::of_ways(&sandbox);
    it_is_verified_step_by_step(&sandbox);
    a_container_that_was_removed_by_hand_is_created_again(&sandbox);
    let result = sandbox.labrun(&["destroy"]).ends(0);
    for what in
        [sandbox.container("zoo"), format!("{}_default", sandbox.name), format!("{}/my-postgres-labrun", sandbox.name)]
    {
        assert!(result.out.contains(&what), "{what}: {}", result.out);
    }
    assert_eq!(sandbox.in_engine(), Vec::<String>::new());
    sandbox.labrun(&["destroy"]).ends(6);
}

fn containers_match_the_lab(sandbox: &Sandbox) {
    on_engine(async |engine| {
        let found = engine.container(&sandbox.container("pg-slave")).inspect().await.unwrap();
        let (config, host) = (found.config.unwrap(), found.host_config.unwrap());
        assert_eq!(config.hostname.as_deref(), Some("pg-slave"));
        assert_eq!(config.stop_signal.as_deref(), Some("SIGTERM"));
        let labels = config.labels.unwrap();
        assert_eq!(labels["com.docker.compose.project"], sandbox.name);
        assert_eq!(labels["com.docker.compose.service"], "pg-slave");
        let ports = host.port_bindings.unwrap();
        let bound = ports["5432/tcp"].as_ref().unwrap();
        assert_eq!(bound.len(), 1, "{bound:?}");
        assert_eq!(bound[0].host_ip.as_deref(), Some("127.0.0.1"));
        let expected = (5434 + sandbox.offset().parse::<u16>().unwrap()).to_string();
        assert_eq!(bound[0].host_port.as_deref(), Some(expected.as_str()));
        assert_eq!(host.restart_policy.unwrap().name.unwrap().to_string(), "always");
        assert_eq!(host.binds.unwrap(), [format!("{}_pg-slave-data:/var/lib/postgresql/data", sandbox.name)]);
    });
}

fn the_same_again_changes_nothing(sandbox: &Sandbox) {
    let before = ids(sandbox);
    let again = sandbox.deploy(LAB).ends(0);
    assert!(again.out.contains("already deployed, nothing to do"), "{}", again.out);
    let users = sandbox.lab(|text| text.replace("password: rep-pass", "password: other"));
    let refused = sandbox.deploy(&users).ends(7);
    assert!(refused.err.contains("users or passwords differ"), "{}", refused.err);
    let other = sandbox.labrun(&["deploy", LAB, "--name", &sandbox.name, "--backend", "local"]).ends(7);
    assert!(other.err.contains("its backend is docker, not local"), "{}", other.err);
    assert_eq!(ids(sandbox), before);
}

fn a_changed_proxy_is_only_reloaded(sandbox: &Sandbox) {
    let before = ids(sandbox);
    let longer = sandbox.lab(|text| text.replace("maxconn: 100\n", "maxconn: 99\n"));
    let changed = sandbox.deploy(&longer).ends(0);
    assert!(changed.err.contains("haproxy.settings.maxconn: 100 → 99"), "{}", changed.err);
    assert_eq!(ids(sandbox), before);
    let again = sandbox.deploy(&longer).ends(0);
    assert!(again.out.contains("already deployed, nothing to do"), "{}", again.out);
}

fn ids(sandbox: &Sandbox) -> Vec<String> {
    on_engine(async |engine| {
        let mut ids = Vec::new();
        for node in ["zoo", "pg-master", "pg-slave", "haproxy"] {
            ids.push(engine.container(&sandbox.container(node)).inspect().await.unwrap().id.unwrap());
        }
        ids
    })
}

fn commands_control_the_nodes(sandbox: &Sandbox) {
    let result = sandbox.labrun(&["sql", "create table t (id int); insert into t values (1)"]).ends(0);
    assert_eq!(result.out, "OK\n\nOK, 1 row\n");
    let rows = sandbox.labrun(&["sql", "select * from t", "--on", "sync_standby", "--json"]).ends(0).json();
    assert_eq!(rows["results"][0]["rows"], serde_json::json!([["1"]]));
    let log = sandbox.labrun(&["logs", "leader"]).ends(0);
    assert!(log.out.contains("PostgreSQL"), "{}", log.out);

    let old = ready(sandbox)["cluster"]["leader"].as_str().unwrap().to_owned();
    sandbox.labrun(&["stop", "leader"]).ends(0);
    let code = on_engine(async |engine| engine.container(&sandbox.container(&old)).state().await.unwrap().0.exit_code);
    assert_eq!(code, Some(0), "it did not end by itself on SIGTERM");
    when(sandbox, "another leads", |status| {
        status["cluster"]["leader"].as_str().is_some_and(|leader| leader != old) && state_of(status, &old) == "stopped"
    });
    sandbox.labrun(&["start", &old]).ends(0);
    ready(sandbox);
    sandbox.labrun(&["kill", "haproxy"]).ends(0);
    assert_eq!(state_of(&sandbox.labrun(&["status", "--json"]).ends(0).json(), "haproxy"), "stopped");
    sandbox.labrun(&["restart", "haproxy"]).ends(0);
    ready(sandbox);

    let deployment = state::find(&sandbox.output, None).unwrap();
    on_engine(async |_| {
        let backend = deployment.backend();
        backend.freeze("pg-slave").await.unwrap();
        backend.freeze("pg-slave").await.unwrap();
        assert_eq!(backend.status("pg-slave").await.unwrap(), NodeStatus::Frozen);
        backend.thaw("pg-slave").await.unwrap();
        backend.thaw("pg-slave").await.unwrap();
        assert!(matches!(backend.status("pg-slave").await.unwrap(), NodeStatus::Running { .. }));
        let run = async |script: &str, limit: u64| {
            let argv = ["sh", "-c", script].map(str::to_owned);
            backend.exec("pg-slave", &argv, Duration::from_millis(limit)).await
        };
        let result = run("psql -Atc 'select 7' postgres; id -un; echo oops >&2; exit 3", 60_000).await.unwrap();
        assert_eq!((result.code, result.stdout.as_str(), result.stderr.as_str()), (Some(3), "7\npostgres\n", "oops\n"));
        let late = run("sleep 600 & sleep 600", 100).await.unwrap_err().to_string();
        assert!(late.contains("did not end within 100 ms"), "{late}");
        let left = run("cat /proc/[0-9]*/comm", 60_000).await.unwrap().stdout;
        assert!(left.contains("postgres") && !left.contains("sleep"), "{left}");
        let missing = backend.exec("pg-slave", &["./nothing".to_owned()], Duration::from_secs(60)).await.unwrap();
        assert!(missing.start_error().is_some(), "{missing:?}");
        let list = run("patronictl list", 60_000).await.unwrap();
        assert!(list.stdout.contains("| Leader "), "{list:?}");
        // labrun-agent is the first process of the container. It must reap orphaned processes.
        let orphan = "tr '\\0' ' ' < /proc/1/cmdline; (sleep 0.2 & echo $!)";
        let result = run(orphan, 60_000).await.unwrap().stdout;
        let (first, pid) = result.split_at(result.rfind(' ').unwrap());
        assert!(first.starts_with("labrun-agent"), "{result}");
        let gone = format!("while [ -e /proc/{} ]; do sleep 0.1; done", pid.trim());
        run(&gone, 60_000).await.unwrap();
    });
    ready(sandbox);
}

/// Step-by-step mode in containers: killed after a fault, healed and started again.
fn it_is_verified_step_by_step(sandbox: &Sandbox) {
    let step = |more: &[&str]| sandbox.labrun(&[&["step", "--lang", "en"], more].concat());
    let stopped = || {
        let status = sandbox.labrun(&["status", "--json"]).ends(0).json();
        ["pg-master", "pg-slave"].into_iter().filter(|node| state_of(&status, node) == "stopped").count()
    };
    step(&["--to", "failover/stop"]).ends(0);
    assert_eq!(stopped(), 1, "the leader is stopped between two commands, too");
    let lock = std::fs::read_to_string(sandbox.output.join(&sandbox.name).join("lock")).unwrap();
    kill(Pid::from_raw(lock.split_whitespace().next().unwrap().parse().unwrap()), Signal::SIGKILL).unwrap();
    when(sandbox, "the session is still running", |_| step(&["--quit"]).code == 6);
    let healed = sandbox.labrun(&["heal"]).ends(0);
    assert!(healed.out.contains("undone: stop pg-"), "{}", healed.out);
    assert_eq!(stopped(), 0);
    ready(sandbox);
    let result = step(&[]).ends(0);
    assert!(result.out.contains("setup/cluster-ready/ready"), "{}", result.out);
    step(&["--quit"]).ends(0);
}

fn a_container_that_was_removed_by_hand_is_created_again(sandbox: &Sandbox) {
    let before = ids(sandbox);
    on_engine(async |engine| {
        let options = RemoveContainerOptionsBuilder::new().force(true).build();
        engine.docker().remove_container(&sandbox.container("haproxy"), Some(options)).await.unwrap();
    });
    let missing = sandbox.labrun(&["start", "haproxy"]).ends(4);
    assert!(missing.err.contains("LR0806"), "{}", missing.err);
    for command in ["verify", "step"] {
        let refused = sandbox.labrun(&[command]).ends(4);
        assert!(refused.err.contains("LR0318") && refused.err.contains("missing nodes: haproxy"), "{}", refused.err);
    }
    sandbox.deploy(&sandbox.dir().join("lab").display().to_string()).ends(0);
    let after = ids(sandbox);
    assert_eq!(before[..3], after[..3], "the others are left alone");
    assert_ne!(before[3], after[3]);
    ready(sandbox);
}

pub fn ready(sandbox: &Sandbox) -> Value {
    when(sandbox, "ready", |status| status["ready"] == true)
}

fn state_of(status: &Value, name: &str) -> String {
    let node = status["nodes"].as_array().unwrap().iter().find(|node| node["name"] == name).unwrap();
    node["status"]["state"].as_str().unwrap().to_owned()
}

/// Waits until `holds` is true for `labrun status --json`, and returns the status.
fn when(sandbox: &Sandbox, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
    let deadline = Instant::now() + LIMIT;
    loop {
        let status = sandbox.labrun(&["status", "--json"]).ends(0).json();
        if holds(&status) {
            return status;
        }
        assert!(Instant::now() < deadline, "{what}: {status:#}");
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// Kills labrun after it has created the first node's container, and removes the deployment with and without the state
/// file. (Builds also create containers, but with names from the engine.)
pub fn killed() {
    let sandbox = Sandbox::new();
    let words = sandbox.words("deploy", LAB, "0").into_iter().take(6).chain(["--no-publish"]).collect::<Vec<_>>();
    for state_is_lost in [false, true] {
        let mut deploying = sandbox.command(&words).stdout(std::process::Stdio::null()).spawn().unwrap();
        let deadline = Instant::now() + LIMIT;
        let is_node = |what: &String| what.starts_with("container") && what.contains(&sandbox.container(""));
        while !sandbox.in_engine().iter().any(is_node) {
            assert!(Instant::now() < deadline && deploying.try_wait().unwrap().is_none(), "{:?}", sandbox.in_engine());
            std::thread::sleep(Duration::from_millis(10));
        }
        kill(Pid::from_raw(deploying.id() as i32), Signal::SIGKILL).unwrap();
        deploying.wait().unwrap();
        if state_is_lost {
            std::fs::remove_dir_all(sandbox.output.join(&sandbox.name)).unwrap();
        }
        let result = sandbox.labrun(&["destroy", "--name", &sandbox.name]).ends(0);
        assert!(result.out.contains("container"), "{}", result.out);
        assert_eq!(sandbox.in_engine(), Vec::<String>::new());
    }
}
