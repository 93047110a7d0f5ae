//! A submission cannot reach the services of the instructor's machine.

use std::fs;
use std::net::{TcpListener, UdpSocket};
use std::os::unix::process::CommandExt;
use std::process::Command;

use serde_json::{Value, json};

use crate::attached::project::{CommandResult, Project, docker, with_base_images};
use crate::attached::services::write;

pub const TESTS: [super::Test; 2] = [
    ("homework::a_submission_cannot_reach_the_machines_services", a_submission_cannot_reach_the_machines_services),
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
