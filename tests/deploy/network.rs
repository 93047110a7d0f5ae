//! Tests the nodes' own network.

use std::net::{SocketAddr, TcpListener};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use crate::support::{CommandResult, Sandbox};

/// The standard ports of ZooKeeper, PostgreSQL, HAProxy's statistics and Patroni's REST API.
const STANDARD: [u16; 4] = [2181, 5432, 7000, 8008];

#[test]
#[ignore = "slow"]
fn a_lab_leaves_the_standard_ports_free_and_supports_network_faults() {
    let sandbox = Sandbox::new();
    // The `nft` of WSL2 refuses the family `bridge`. `ip` is in /usr/sbin, which is not in the PATH of ordinary users.
    let nft = sandbox.dir().join("nft");
    std::fs::write(&nft, "#!/bin/sh\necho 'Error: Could not process rule: Operation not supported' >&2\nexit 1\n")
        .unwrap();
    std::fs::set_permissions(nft, std::fs::Permissions::from_mode(0o755)).unwrap();
    let path = format!("{}:/usr/bin:/bin", sandbox.dir().display());
    let labrun = |args: &[&str]| CommandResult::of(sandbox.command(args).env("PATH", &path).output().unwrap());
    labrun(&["deploy", "--no-publish"]).ends(0);
    let state = sandbox.state("ha-postgres");
    for node in state["nodes"].as_array().unwrap() {
        let main: SocketAddr = node["main"].as_str().unwrap().parse().unwrap();
        for port in STANDARD {
            TcpListener::bind((main.ip(), port)).unwrap_or_else(|error| panic!("{}:{port}: {error}", main.ip()));
        }
    }

    labrun(&["fault", "isolate", "replica"]).ends(0);
    let store = state["plan"]["nodes"][0]["address"].as_str().unwrap();
    let connect = format!("exec 3<>/dev/tcp/{store}/2181");
    let cut = labrun(&["exec", "pg-slave", "--", "timeout", "1", "bash", "-c", &connect]);
    assert!(cut.err.contains("exit code 124"), "the packets disappear without an error: {}", cut.all());
    assert!(labrun(&["heal"]).ends(0).out.contains("undone: isolate pg-slave"));
    labrun(&["exec", "pg-slave", "--", "timeout", "30", "bash", "-c", &connect]).ends(0);

    // The other nodes and HAProxy must not wait for a timeout when they connect to a stopped node.
    sandbox.labrun(&["kill", "pg-slave"]).ends(0);
    let address = state["plan"]["nodes"][2]["address"].as_str().unwrap();
    let proxy = std::path::Path::new(state["nodes"][3]["dir"].as_str().unwrap()).join("supervisor.pid");
    let pid = std::fs::read_to_string(proxy).unwrap().split(' ').next().unwrap().to_owned();
    let agent = std::path::Path::new(env!("CARGO_BIN_EXE_labrun")).with_file_name("labrun-agent");
    let connect = format!("exec 3<>/dev/tcp/{address}/5432");
    let refused = Command::new(agent).args(["enter", &pid, "--", "bash", "-c", &connect]).output().unwrap();
    let error = String::from_utf8_lossy(&refused.stderr);
    assert!(error.contains("Connection refused"), "{error}");
}
