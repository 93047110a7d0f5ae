//! A submission cannot reach the services of the instructor's machine.

use std::fs;
use std::net::{TcpListener, UdpSocket};
use std::os::unix::process::CommandExt;
use std::process::Command;

use labrun_deploy::shield::{Allowed, Filters};
use labrun_engine::{Address, Engine};
use serde_json::{Value, json};

use crate::attached::project::{CommandResult, Project, docker, with_base_images};
use crate::attached::services::write;

pub const TESTS: [super::Test; 3] = [
    ("homework::a_submission_cannot_reach_the_machines_services", a_submission_cannot_reach_the_machines_services),
    ("homework::behind_a_forwarding_engine_a_build_reaches_only_the_public_web", only_the_public_web),
    ("homework::other_users_cannot_reach_the_copy_of_a_project", other_users_cannot_reach_the_copy_of_a_project),
];

const LAB: &str = "
lab: labrun/v1
name: job
title: A job
topology: {nodes: {job: {kind: service}}}
parts: [{id: job, title: Job, steps: [{container: {on: job}, expect: [state == 'exited', exit_code == 0], within: 60s}]}]
";

/// Servers of the test on all addresses, like those that an instructor may have.
struct Services {
    tcp: TcpListener,
    udp: UdpSocket,
}

impl Services {
    fn start() -> Services {
        let tcp = TcpListener::bind("0.0.0.0:0").unwrap();
        let udp = UdpSocket::bind("0.0.0.0:0").unwrap();
        tcp.set_nonblocking(true).unwrap();
        udp.set_nonblocking(true).unwrap();
        Services { tcp, udp }
    }

    /// A script for a container. This machine has the first address of the container's network.
    fn visit(&self) -> String {
        let tcp = self.tcp.local_addr().unwrap().port();
        let udp = self.udp.local_addr().unwrap().port();
        format!(
            "own=$(hostname -i)\nmachine=${{own%.*}}.1\necho hello >/dev/udp/$machine/{udp}\n\
             timeout 2 bash -c \"echo hello >/dev/tcp/$machine/{tcp}\"\nexit 0\n"
        )
    }

    /// Whether each has had a visitor since the last call.
    fn were_visited(&self) -> [bool; 2] {
        [self.tcp.accept().is_ok(), self.udp.recv(&mut [0; 16]).is_ok()]
    }
}

fn a_submission_cannot_reach_the_machines_services() {
    with_base_images();
    let services = Services::start();
    docker(&["run", "--rm", "debian:12-slim", "bash", "-c", &services.visit()]);
    assert_eq!(services.were_visited(), [true; 2], "an ordinary container reaches them");

    let proxy = TcpListener::bind("0.0.0.0:0").unwrap();
    let machine = docker(&["network", "inspect", "bridge", "--format", "{{(index .IPAM.Config 0).Subnet}}"]).concat();
    let machine = format!("{}.1", machine.rsplit_once('.').unwrap().0);
    let port = proxy.local_addr().unwrap().port();
    // With this mount, a trusted project would be built by BuildKit.
    let dockerfile = format!(
        "FROM debian:12-slim\nCOPY visit.sh /\n\
         RUN --mount=type=cache,target=/cache bash /visit.sh && timeout 20 bash -c 'echo hello >/dev/tcp/{machine}/{port}'\nCMD bash /visit.sh\n"
    );

    // Without this capability, root needs a container for the filters, like other users.
    let mut starters = vec![vec!["env"]];
    if nix::unistd::Uid::effective().is_root() {
        starters.push(vec!["setpriv", "--bounding-set", "-net_admin"]);
    }
    for starter in starters {
        let project = Project::new(None);
        let root = project.output().with_file_name("");
        write(&root, &[("lab/lab.yaml", LAB)]);
        let compose = "services: {job: {build: .}}";
        let files = [("compose.yaml", compose), ("Dockerfile", &dockerfile), ("visit.sh", &services.visit())];
        write(&root.join("all/anna"), &files);

        let mut command = Command::new(starter[0]);
        command.args(&starter[1..]).arg(crate::shapes::program()).current_dir(&root);
        command.args(["grade", "all", "--lab", "lab", "--to", "marks"]);
        command.env("ALL_PROXY", format!("http://{machine}:{port}"));
        CommandResult::of(command.output().unwrap()).ends(0);

        let result: Value = serde_json::from_slice(&fs::read(root.join("marks/anna/result.json")).unwrap()).unwrap();
        assert_eq!(result["points"]["reached"], json!(1), "{result:#}");
        assert_eq!(services.were_visited(), [false; 2], "{starter:?}");
    }
}

fn only_the_public_web() {
    with_base_images();
    // These addresses are reserved for examples, and count as public.
    assert_eq!(ports_behind_filter("203.0.113"), ["443", PROXY]);
    assert_eq!(ports_behind_filter("100.64.113"), [PROXY]);
}

const PROXY: &str = "3128";

/// The ports that a container reaches on its own bridge, whose packets pass the filter like those that the machine forwards.
fn ports_behind_filter(start_of_addresses: &str) -> Vec<String> {
    const PORTS: [&str; 3] = ["443", PROXY, "5999"];
    let name = format!("labrun-test-web-{}", std::process::id());
    let first = std::process::id() % 30 * 8;
    let (subnet, server) = (format!("{start_of_addresses}.{first}/29"), format!("{start_of_addresses}.{}", first + 1));
    let id = docker(&["network", "create", "--subnet", &subnet, "--gateway", &server, &name]).concat();
    let _removed = Removed(name.clone());

    let listen =
        format!("@all = map {{ IO::Socket::INET->new(LocalAddr => qq({server}:$_), Listen => 9) }} @ARGV; sleep");
    let start = [
        "run",
        "--detach",
        "--name",
        &name,
        "--network",
        "host",
        "debian:12-slim",
        "perl",
        "-MIO::Socket::INET",
        "-e",
        &listen,
    ];
    docker(&[&start[..], &PORTS].concat());
    let visit = format!("for port; do if timeout 2 bash -c \"</dev/tcp/{server}/$port\"; then echo $port; fi; done");
    let visit = ["run", "--rm", "--network", &name, "debian:12-slim", "bash", "-c", &visit, "visit"];
    let reached = || docker(&[&visit[..], &PORTS].concat());
    crate::support::until("a container reaches all ports without the filter", || reached() == PORTS);

    let allowed = Allowed::PublicWeb { proxies: vec![format!("{server}:{PROXY}").parse().unwrap()] };
    let filters = Filters::new(format!("{name}:latest"));
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
        let engine = Engine::connect(&Address::from_env().unwrap()).await.unwrap();
        filters.add(&engine, &[id], allowed, Default::default()).await.unwrap();
    });
    reached()
}

/// Removes the container, the network and the image with this name.
struct Removed(String);

impl Drop for Removed {
    fn drop(&mut self) {
        for call in [["rm", "--force"], ["network", "rm"], ["image", "rm"]] {
            let _ = Command::new("docker").args(call).arg(&self.0).output();
        }
    }
}

fn other_users_cannot_reach_the_copy_of_a_project() {
    with_base_images();
    let project = Project::new(None);
    let root = project.output().with_file_name("");
    let lab = LAB.replace("state == 'exited', exit_code == 0", "state == 'running'");
    let compose = "services: {job: {image: 'postgres:15', environment: {POSTGRES_PASSWORD: made-up}}}";
    write(&root, &[("lab/lab.yaml", &lab), ("mine/compose.yaml", compose)]);
    let check = |option: &str| {
        let arguments = ["check", "mine", "--lab", "./lab", "--json", option];
        CommandResult::of(Command::new(crate::shapes::program()).args(arguments).current_dir(&root).output().unwrap())
    };

    let kept = check("--keep").ends(0).json();
    let server = kept["containers"][0].as_str().unwrap();
    let name = docker(&["inspect", "--format", r#"{{index .Config.Labels "com.docker.compose.project"}}"#, server]);
    let address = docker(&["inspect", "--format", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", server]);
    let connects = |user: u32| {
        let mut command = Command::new("bash");
        command.args(["-c", &format!("</dev/tcp/{}/5432", address[0])]).current_dir("/").uid(user);
        command.output().unwrap().status.success()
    };
    crate::support::until("the owner can connect", || connects(0));
    let daemon_connects = connects(1);

    check("--remove").ends(0);
    assert!(!daemon_connects);
    assert_eq!(docker(&["ps", "--all", "--quiet", "--filter", &format!("name={}", name[0])]), [""; 0]);
}
