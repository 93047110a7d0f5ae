//! The user's own compose project, with a cluster in place of its PostgreSQL.

use std::fs;
use std::net::TcpListener;
use std::process::Command;

use super::support::{CommandResult, Sandbox};
use crate::attached::project::docker;

const PASSWORD: &str = "pa55-of-the-project";

/// A sandbox with the project, and with the lab that `labrun init` writes for it.
fn project() -> Sandbox {
    let sandbox = Sandbox::new();
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/docker/project/.");
    CommandResult::of(Command::new("cp").args(["-r", source]).arg(sandbox.dir()).output().unwrap()).ends(0);
    fs::write(sandbox.dir().join(".env"), format!("NOTES_PASSWORD={PASSWORD}\n")).unwrap();
    // The user's own database, which the copy must neither use nor change.
    fs::create_dir(sandbox.dir().join("data")).unwrap();
    fs::write(sandbox.dir().join("data/PG_VERSION"), "9.6\n").unwrap();

    sandbox.labrun(&["init", "failover", "--from", "application", "--compose", "compose.yaml"]).ends(0);
    assert!(fs::read_to_string(sandbox.dir().join("failover/lab.yaml")).unwrap().lines().count() <= 20);
    edit(&sandbox, "failover/lab.yaml", "# stored:", "faults: [switchover]\n          stored:");
    edit(&sandbox, "failover/lab.yaml", "# write:", "write:");
    edit(&sandbox, "failover/lab.yaml", r#"/orders, json: {number: "{{ id }}"}"#, r#""/orders/{{ id }}""#);
    sandbox
}

fn edit(sandbox: &Sandbox, file: &str, from: &str, to: &str) {
    let path = sandbox.dir().join(file);
    let text = fs::read_to_string(&path).unwrap();
    assert!(text.contains(from), "{text}");
    fs::write(path, text.replace(from, to)).unwrap();
}

pub fn cached_address() {
    let sandbox = project();
    sandbox.labrun(&["run", "failover"]).ends(0);
    let machine = fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
    let label = format!("label=org.labrun.deployment={}:{}", machine.trim(), sandbox.output.join("failover").display());
    let built = || docker(&["images", "--quiet", "--filter", &label, "*/web-app"]);
    let first_image = built();

    // The second run must not test the copy that the first one has left.
    edit(&sandbox, "web.env", "GREETING", "RESOLVE_ONCE");
    let output = sandbox.labrun(&["run", "failover"]).ends(1).all();
    assert!(output.contains("read-only transaction"), "{output}");
    assert_eq!((first_image.len(), &first_image), (1, &built()), "the build has used its cache");

    let search = Command::new("grep").args(["-rl", PASSWORD]).arg(sandbox.output.join("failover/runs")).output();
    assert_eq!(CommandResult::of(search.unwrap()).ends(1).out, "");
}

pub fn closed_copy() {
    let sandbox = project();
    sandbox.labrun(&["deploy", "failover"]).ends(0);
    let on = |node: &str, script: &str| sandbox.labrun(&["exec", node, "--", "bash", "-c", script]);

    let status = sandbox.labrun(&["status"]).ends(0).out;
    assert!(status.contains("worker-2") && !status.contains("migrate"), "{status}");
    assert_eq!(on("web-app", "echo $GREETING").ends(0).out, "from the env file\n");
    assert!(sandbox.labrun(&["logs", "worker-2"]).ends(0).out.contains("worker hello"));

    let query = "SELECT answer, current_setting('max_connections'), current_setting('work_mem') FROM seeded";
    for host in ["db", "pg-2"] {
        assert_eq!(on("web-app", &format!("psql -h {host} -Atc \"{query}\"")).ends(0).out, "42|77|7MB\n");
    }
    assert!(on("web-app", "PGPASSWORD=wrong psql -c ''").ends(1).all().contains("password authentication failed"));

    // The gateway is this machine.
    let listener = TcpListener::bind("0.0.0.0:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let visit = format!("own=$(hostname -i); timeout 2 bash -c \"</dev/tcp/${{own%.*}}.1/{port}\"");
    assert!(on("web-app", &visit).ends(1).err.contains("exit code 124"));

    assert!(!sandbox.dir().join("app/written").exists());
    assert_eq!(fs::read_dir(sandbox.dir().join("data")).unwrap().count(), 1);

    // This copy can have the user's own rows by now.
    assert!(sandbox.labrun(&["run", "failover"]).all().contains("LR0312"));
}

pub fn failed_start() {
    let sandbox = project();
    edit(&sandbox, "initdb/seed.sql", "SELECT 42", "SELECT no_such_column");
    let error = sandbox.labrun(&["deploy", "failover"]).ends(1).err;
    assert!(error.contains("LR0823") && error.contains("no_such_column"), "{error}");

    edit(&sandbox, "initdb/seed.sql", "no_such_column", "42");
    edit(&sandbox, "compose.yaml", "number bigint", "number no_such_type");
    let error = sandbox.labrun(&["deploy", "failover"]).ends(1).err;
    assert!(error.contains("migrate") && error.contains("no_such_type"), "{error}");
}
