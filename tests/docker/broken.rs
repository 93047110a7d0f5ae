//! Errors have a code, name the cause and a remedy. A second try succeeds.

use std::collections::HashMap;
use std::net::{Ipv4Addr, TcpListener};

use bollard::models::{ContainerCreateBody, NetworkCreateRequest};
use bollard::query_parameters::{CreateContainerOptionsBuilder, RemoveContainerOptionsBuilder};

use crate::docker::engine::{Failure, failing};
use crate::docker::support::{CommandResult, Sandbox, on_engine};

const LAB: &str = "builtin:ha-postgres";

/// A lab with only ZooKeeper, which is enough for these errors.
const KEEPER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/deploy/labs/keeper");

#[track_caller]
fn fails(result: CommandResult, code: &str, words: &[&str]) {
    let result = result.ends(4);
    assert!(result.err.contains(code), "{}", result.err);
    for word in words {
        assert!(result.err.contains(word), "{word}: {}", result.err);
    }
}

pub fn taken() {
    let sandbox = Sandbox::new();
    let theirs = sandbox.container("pg-slave");
    let body = ContainerCreateBody {
        image: Some(on_engine(async |engine| labrun::images::name_in_engine(&engine, "haproxy:2.4").await.unwrap())),
        labels: Some(HashMap::from([("com.docker.compose.project".to_owned(), "homework".to_owned())])),
        ..Default::default()
    };
    on_engine(async |engine| {
        let options = CreateContainerOptionsBuilder::new().name(&theirs).build();
        engine.docker().create_container(Some(options), body).await.unwrap();
    });
    let result = sandbox.deploy(LAB);
    let left = sandbox.in_engine();
    on_engine(async |engine| {
        let there = engine.container(&theirs).state().await;
        let options = RemoveContainerOptionsBuilder::new().force(true).build();
        engine.docker().remove_container(&theirs, Some(options)).await.unwrap();
        there.expect("the object was changed");
    });
    fails(result, "LR0809", &[&theirs, "the compose project homework", "--name OTHER"]);
    assert_eq!(left, Vec::<String>::new());
    assert!(!sandbox.output.join(&sandbox.name).exists());

    let port = 5000 + sandbox.offset().parse::<u16>().unwrap();
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).unwrap();
    fails(sandbox.deploy(LAB), "LR0302", &[&port.to_string(), "haproxy"]);
    drop(listener);

    let network = format!("{}_default", sandbox.name);
    on_engine(async |engine| {
        let request = NetworkCreateRequest { name: network.clone(), ..Default::default() };
        engine.docker().create_network(request).await.unwrap();
    });
    let result = sandbox.deploy(KEEPER);
    on_engine(async |engine| engine.docker().remove_network(&network).await.expect("the object was changed"));
    fails(result, "LR0809", &[&network, "no label"]);
    sandbox.deploy(KEEPER).ends(0);
}

pub fn build() {
    let sandbox = Sandbox::new();
    let lab = sandbox.lab(str::to_owned);
    let templates = sandbox.dir().join("lab/templates/config");
    std::fs::create_dir_all(&templates).unwrap();
    let template = "FROM {{ image }}\nRUN echo this is the last line && exit 9\n";
    std::fs::write(templates.join("Dockerfile.labrun.j2"), template).unwrap();
    fails(sandbox.deploy(&lab), "LR0808", &["my-postgres-labrun", "exit 9", "this is the last line"]);
    let status = sandbox.labrun(&["destroy"]).ends(0);
    assert!(!status.out.contains("container"), "{}", status.out);
}

pub fn image() {
    let sandbox = Sandbox::new();
    let offset = sandbox.offset();
    let mut nowhere = sandbox.command(&sandbox.words("deploy", LAB, &offset));
    let result = nowhere.env("DOCKER_HOST", "unix:///nonexistent.sock").output().unwrap();
    let result = String::from_utf8(result.stderr).unwrap();
    assert!(result.contains("LR0801") && result.contains("unix:///nonexistent.sock"), "{result}");
    assert!(!sandbox.output.join(&sandbox.name).exists());
    let lab = sandbox.lab(|text| text.replace("image: haproxy:2.4", "image: localhost:1/nobody/has-this:1"));
    fails(sandbox.deploy(&lab), "LR0807", &["localhost:1/nobody/has-this:1", "docker pull"]);
}

pub fn dies() {
    let sandbox = Sandbox::new();
    let through = |socket: &std::path::Path| {
        let offset = sandbox.offset();
        let mut command = sandbox.command(&sandbox.words("deploy", KEEPER, &offset));
        let output = command.env("DOCKER_HOST", format!("unix://{}", socket.display())).output().unwrap();
        CommandResult {
            code: output.status.code().unwrap(),
            out: String::from_utf8(output.stdout).unwrap(),
            err: String::from_utf8(output.stderr).unwrap(),
        }
    };
    let full = failing(sandbox.dir(), "/containers/create", Failure::Full);
    fails(through(&full), "LR0805", &["no space left on device", "docker system df"]);
    // The state file contains the engine, so `destroy` uses the same one.
    sandbox.labrun(&["destroy"]).ends(0);
    assert_eq!(sandbox.in_engine(), Vec::<String>::new());

    let dying = failing(sandbox.dir(), "/start", Failure::Dies);
    let result = through(&dying).ends(4);
    assert!(result.err.contains("LR0804") || result.err.contains("LR0801"), "{}", result.err);
    assert!(!sandbox.in_engine().is_empty(), "it died too early");
    // The engine is available again at the same address.
    let labrun::engine::Address::Unix(real) = labrun::engine::Address::from_env().unwrap() else {
        panic!("the engine has no socket")
    };
    std::os::unix::fs::symlink(real, &dying).unwrap();
    through(&dying).ends(0);
}
