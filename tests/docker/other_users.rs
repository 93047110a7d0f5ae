//! Another user of the machine cannot connect to the nodes in containers.

use std::fs;
use std::os::unix::process::CommandExt;
use std::process::Command;

use serde_json::{Value, json};

use crate::attached::project::docker;
use crate::docker::support::{CommandResult, Sandbox};
use crate::support::until;

const ROOT: u32 = 0;
/// `daemon`.
const STRANGER: u32 = 1;
/// Whoever has called `sudo`.
const PERSON: u32 = 2;

fn deploy(sandbox: &Sandbox, network: &str, port: u16) -> [String; 2] {
    let step = json!({"exec": {"on": "store", "argv": ["etcd", "--version"]}, "expect": ["code == 0"]});
    let topology = json!({"network": network, "nodes": {"store": {"kind": "etcd", "publish": {"client": port}}}});
    let parts = json!([{"id": "up", "title": "Up", "steps": [step]}]);
    let lab = json!({"lab": "labrun/v1", "name": "mine", "title": "Mine", "topology": topology, "parts": parts});
    fs::write(sandbox.dir().join("lab.yaml"), lab.to_string()).unwrap();

    let offset = sandbox.offset();
    let mut command = sandbox.command(&sandbox.words("deploy", ".", &offset));
    CommandResult::of(command.env("SUDO_UID", PERSON.to_string()).output().unwrap()).ends(0);
    let state = fs::read(sandbox.output.join(&sandbox.name).join("deployment.json")).unwrap();
    let state: Value = serde_json::from_slice(&state).unwrap();
    let published = format!("127.0.0.1:{}", port + offset.parse::<u16>().unwrap());
    [state["nodes"][0]["main"].as_str().unwrap().to_owned(), published]
}

/// Whether the user gets an answer at the container's address, and at the published port.
fn answers(user: u32, addresses: &[String; 2]) -> [bool; 2] {
    addresses.each_ref().map(|address| {
        let path = address.replace(':', "/");
        let script = format!(r"exec 3<>/dev/tcp/{path} && printf 'GET /health HTTP/1.0\r\n\r\n' >&3 && head -1 <&3");
        let asked = Command::new("bash").args(["-c", &script]).current_dir("/").uid(user).gid(user).output();
        asked.unwrap().stdout.starts_with(b"HTTP/")
    })
}

pub fn are_refused() {
    let sandbox = Sandbox::new();
    let addresses = deploy(&sandbox, "auto", 5433);
    assert_eq!([STRANGER, PERSON, ROOT].map(|user| answers(user, &addresses)), [[false; 2], [true; 2], [true; 2]]);

    // The rules end with their container, and the engine starts that with the nodes.
    let gates =
        || docker(&["ps", "--all", "--quiet", "--filter", &format!("name={}", sandbox.container("labrun_gate"))]);
    docker(&["stop", &gates()[0]]);
    assert_eq!(answers(STRANGER, &addresses), [true; 2]);
    assert_eq!(docker(&["inspect", "--format", "{{.HostConfig.RestartPolicy.Name}}", &gates()[0]]), ["always"]);
    docker(&["start", &gates()[0]]);
    until("the rules are back", || answers(STRANGER, &addresses) == [false; 2]);

    let moved = deploy(&sandbox, "auto", 5434);
    assert_eq!([STRANGER, PERSON].map(|user| answers(user, &moved)), [[false; 2], [true; 2]]);
    assert_eq!(gates().len(), 1);

    sandbox.labrun(&["destroy"]).ends(0);
    assert_eq!(answers(STRANGER, &deploy(&sandbox, "shared", 5434)), [true; 2]);
}
