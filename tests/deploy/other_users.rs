//! Another user of the machine gets nothing from a running lab.

use std::fs::{self, Permissions};
use std::io::{BufRead, BufReader, Write};
use std::net::SocketAddr;
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use crate::support::{CommandResult, Sandbox, free_offset, postgres_bin};

const ROOT: u32 = 0;
/// `daemon`, who never runs nodes.
const STRANGER: u32 = 1;
const NOBODY: u32 = 65534;

/// A sandbox of this user with the lab `mine`.
fn with_lab(owner: u32, topology: Value) -> Sandbox {
    let sandbox = Sandbox::new();
    let step = json!({"exec": {"on": "store", "argv": ["true"]}, "expect": ["code == 0"]});
    let parts = json!([{"id": "up", "title": "Up", "steps": [step]}]);
    let lab = json!({"lab": "labrun/v1", "name": "mine", "title": "Mine", "topology": topology, "parts": parts});
    fs::write(sandbox.dir().join("lab.yaml"), lab.to_string()).unwrap();
    fs::create_dir(&sandbox.output).unwrap();
    chown(&sandbox.output, Some(owner), Some(owner)).unwrap();
    sandbox
}

/// A store and a server with this line of `pg_hba`.
fn cluster(access_rule: &str) -> Value {
    let login = json!({"username": "postgres", "password": "made-up"});
    let replication = json!({"username": "replicator", "password": "made-up"});
    let patroni = json!({
        "scope": "mine",
        "bootstrap": {"dcs": {"ttl": 30}, "pg_hba": [access_rule]},
        "postgresql": {"authentication": {"superuser": login, "replication": replication}},
    });
    let server = json!({"kind": "postgres", "needs": ["store"], "publish": {"sql": 5433}, "patroni": patroni});
    json!({"nodes": {"store": {"kind": "etcd"}, "db": server}})
}

fn run_as(user: u32, command: &mut Command) -> CommandResult {
    CommandResult::of(command.uid(user).gid(user).output().unwrap())
}

/// Whether the user gets an answer from SQL, from the REST API and from the store.
fn answers(user: u32, sandbox: &Sandbox) -> [bool; 3] {
    let nodes = sandbox.state("mine")["nodes"].take();
    let sql: SocketAddr = nodes[1]["main"].as_str().unwrap().parse().unwrap();
    let mut psql = Command::new(postgres_bin().join("psql"));
    psql.arg(format!("host={} port={} user=postgres", sql.ip(), sql.port())).args(["-XAtc", "SELECT 6 * 7"]);
    let has_row = run_as(user, psql.env("PGPASSWORD", "made-up").current_dir("/")).out.contains("42");
    [has_row, answers_http(user, &nodes[1]["side"]), answers_http(user, &nodes[0]["main"])]
}

fn answers_http(user: u32, address: &Value) -> bool {
    let path = address.as_str().unwrap().replace(':', "/");
    let script = format!(r"exec 3<>/dev/tcp/{path} && printf 'GET /health HTTP/1.0\r\n\r\n' >&3 && head -1 <&3");
    run_as(user, Command::new("bash").args(["-c", &script]).current_dir("/")).out.starts_with("HTTP/")
}

fn deploy(sandbox: &Sandbox) -> Command {
    sandbox.command(&["deploy", ".", "--port-offset", &free_offset().to_string()])
}

#[test]
#[ignore = "slow, needs root"]
fn only_the_owner_and_root_get_answers() {
    // The second rule needs nodes with loopback addresses.
    for access_rule in ["host all all all md5", "host all all 127.0.0.0/8 md5"] {
        let sandbox = with_lab(NOBODY, cluster(access_rule));
        run_as(NOBODY, &mut deploy(&sandbox)).ends(0);
        assert_eq!(answers(STRANGER, &sandbox), [false; 3], "{access_rule}");
        assert_eq!([NOBODY, ROOT].map(|user| answers(user, &sandbox)), [[true; 3]; 2], "{access_rule}");
        run_as(NOBODY, &mut sandbox.command(&["verify"])).ends(0);
        run_as(NOBODY, &mut sandbox.command(&["destroy"])).ends(0);
    }
}

#[test]
#[ignore = "slow, needs root"]
fn after_sudo_the_person_behind_it_gets_answers() {
    const PERSON: u32 = 2;
    let sandbox = with_lab(ROOT, cluster("host all all all md5"));
    run_as(ROOT, deploy(&sandbox).env("SUDO_UID", PERSON.to_string())).ends(0);
    assert_eq!([PERSON, STRANGER].map(|user| answers(user, &sandbox)), [[true; 3], [false; 3]]);
}

#[test]
#[ignore = "needs root"]
fn without_namespaces_a_lab_needs_a_machine_without_other_people() {
    let sandbox = with_lab(NOBODY, json!({"nodes": {"store": {"kind": "etcd"}}}));
    let real = Path::new(env!("CARGO_BIN_EXE_labrun")).with_file_name("labrun-agent");
    let agent = sandbox.dir().join("labrun-agent");
    fs::write(&agent, format!("#!/bin/sh\n[ \"$1\" != switch ] && exec '{}' \"$@\"\n", real.display())).unwrap();
    fs::set_permissions(&agent, Permissions::from_mode(0o755)).unwrap();
    let homes = sandbox.dir().join("home");
    for name in ["anna", "boris"] {
        fs::create_dir_all(homes.join(name)).unwrap();
    }
    let mut command = deploy(&sandbox);
    command.env("LABRUN_AGENT", &agent).env("HOME", homes.join("anna"));

    // Until now, the second folder has belonged to root, like `lost+found`.
    run_as(NOBODY, &mut command).ends(0);
    run_as(NOBODY, &mut sandbox.command(&["destroy"])).ends(0);
    chown(homes.join("boris"), Some(4321), None).unwrap();
    let refused = run_as(NOBODY, &mut command).ends(4).err;
    assert!(refused.contains("LR0333") && refused.contains("boris"), "{refused}");

    let lab = sandbox.dir().join("lab.yaml");
    let shared = fs::read_to_string(&lab).unwrap().replace(r#""topology":{"#, r#""topology":{"network":"shared","#);
    fs::write(lab, shared).unwrap();
    run_as(NOBODY, &mut command).ends(0);
    run_as(NOBODY, &mut sandbox.command(&["destroy"])).ends(0);
}

#[test]
#[ignore = "needs root"]
fn only_the_owner_can_read_the_live_page() {
    let sandbox = with_lab(ROOT, json!({"nodes": {"store": {"kind": "etcd"}}}));
    run_as(ROOT, &mut deploy(&sandbox)).ends(0);
    let mut watch = sandbox.command(&["watch", "--open", "--json"]).stdout(Stdio::piped()).spawn().unwrap();
    let mut line = String::new();
    // The page ends when its output is closed.
    BufReader::new(watch.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
    let told = serde_json::from_str::<Value>(&line).unwrap();
    let address = told["address"].as_str().unwrap();
    let own_path = told["url"].as_str().unwrap().split(address).nth(1).unwrap().split('#').next().unwrap();

    // Others can find the port, but not the path.
    let answered = [own_path, "/"].map(|path| {
        let mut stream = std::net::TcpStream::connect(address).unwrap();
        write!(stream, "GET {path} HTTP/1.0\r\nHost: {address}\r\n\r\n").unwrap();
        std::io::read_to_string(stream).unwrap().contains("<html")
    });
    drop(watch.stdout.take());
    watch.wait().unwrap();
    assert_eq!(answered, [true, false]);
}
