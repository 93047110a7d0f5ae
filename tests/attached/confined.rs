//! The builds of submissions keep their results although they cannot reach the instructor's machine.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::{Value, json};

use crate::attached::project::{CommandResult, Project, with_base_images};
use crate::attached::review::Marks;
use crate::attached::services::write;

pub const TESTS: [super::Test; 3] = [
    ("homework::the_engine_contacts_no_server_for_a_submission", the_engine_contacts_no_server_for_a_submission),
    ("homework::a_dockerfile_for_buildkit_gives_the_same_image", a_dockerfile_for_buildkit_gives_the_same_image),
    ("homework::podman_needs_trust", podman_needs_trust),
];

const JOB: &str = "
lab: labrun/v1
name: job
title: A job
topology: {nodes: {job: {kind: service}}}
parts: [{id: job, title: Job, steps: [{container: {on: job}, expect: [state == 'exited', exit_code == 0], within: 20s}]}]
";
const BUILT: &str = "services: {job: {build: .}}";

/// A project and its folder, which has the lab.
fn with_lab(lab: &str) -> (Project, PathBuf) {
    with_base_images();
    let project = Project::new(None);
    let root = project.output().with_file_name("");
    write(&root, &[("lab/lab.yaml", lab)]);
    (project, root)
}

fn hand_in(root: &Path, student: &str, dockerfile: &str) {
    write(&root.join("all").join(student), &[("compose.yaml", BUILT), ("Dockerfile", dockerfile)]);
}

/// Reads a request, and answers it with the text for its first line.
fn answer(mut client: impl Read + Write, body: impl Fn(&str) -> String) {
    let head: Vec<String> =
        BufReader::new(&mut client).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let body = body(head.first().map_or("", String::as_str));
    let _ = write!(client, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}", body.len());
}

/// The address of a server of the instructor, and the number of its visits.
fn private_server() -> (String, Arc<AtomicUsize>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let visits = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&visits);
    std::thread::spawn(move || {
        for client in listener.incoming().flatten() {
            counted.fetch_add(1, Ordering::SeqCst);
            answer(client, |_| "made-up".to_owned());
        }
    });
    (address, visits)
}

fn the_engine_contacts_no_server_for_a_submission() {
    let (project, root) = with_lab(JOB);
    let (server, visits) = private_server();
    hand_in(&root, "add", &format!("FROM debian:12-slim\nARG A=tp\nADD ht$A://{server}/a /a\nCMD grep made-up /a\n"));
    hand_in(&root, "copy", &format!("FROM debian:12-slim\nCOPY --from={server}/a / /a\n"));
    hand_in(&root, "from", &format!("FROM {server}/a\n"));
    hand_in(&root, "syntax", &format!("# syntax={server}/a\nFROM debian:12-slim\nCOPY --link . /a\n"));
    hand_in(&root, "trigger", &format!("FROM debian:12-slim AS a\nONBUILD ADD http://{server}/a /a\nFROM a\n"));
    write(&root.join("all/image"), &[("compose.yaml", &format!("services: {{job: {{image: '{server}/a'}}}}"))]);

    let marks = Marks::grade(&project, &root);
    assert_eq!(visits.load(Ordering::SeqCst), 0, "{}", marks.output);
    marks.are(json!({"add": null, "copy": null, "from": null, "image": null, "syntax": null, "trigger": null}));
    assert!(marks.output.contains("add: Dockerfile:3: `ADD` downloads"), "{}", marks.output);
    assert!(marks.output.contains("6 need attention") && marks.output.contains("--trust"), "{}", marks.output);

    for student in ["copy", "from", "image", "syntax", "trigger"] {
        fs::remove_dir_all(root.join("all").join(student)).unwrap();
    }
    let trusted = project.labrun(&["grade", "all", "--lab", "lab", "--to", "marks", "--trust"]).ends(0);
    assert!(trusted.all().contains("add: 1/1") && visits.load(Ordering::SeqCst) > 0, "{}", trusted.all());
}

/// Its job succeeds only in the image that BuildKit would make.
const MODERN: &str = r#"# syntax=docker/dockerfile:1
ARG RELEASE=12
FROM debian:${RELEASE}-slim AS unused
RUN false

FROM --platform=$BUILDPLATFORM debian:${RELEASE}-slim AS tools
ARG TARGETOS
RUN <<EOF
#!/bin/bash
[[ $TARGETOS == linux ]] && echo built >/tool
EOF

FROM debian:${RELEASE}-slim
ARG RELEASE
VOLUME /data
RUN mkdir -p /data /var/cache/own && echo kept >/data/file && echo before >/var/cache/own/old
COPY --link --chmod=755 job.sh /usr/local/bin/
COPY <<EOF /etc/release
release $RELEASE
EOF
USER nobody
WORKDIR /srv/app
RUN --mount=type=cache,target=/var/cache/own,uid=65534 test ! -e /var/cache/own/old && echo cached >/var/cache/own/new
RUN --mount=type=cache,target=/var/cache/own,uid=65534 \
    --mount=source=a,target=a --mount=from=tools,source=/tool,target=/tool \
    cat /var/cache/own/new a /tool >result
RUN cat <<'EOF' >note
$HOME
EOF
COPY b c .
CMD ["job.sh"]
"#;
const JOB_OF_MODERN: &str = r#"#!/bin/sh -ex
test "$(cat result note b c /etc/release /data/file /var/cache/own/* | xargs)" = 'cached a built $HOME b c release 12 kept before'
test ! -e a -a ! -e /tool -a "$(id -un)" = nobody
grep -q ' /data ' /proc/mounts
"#;
/// It changes the volume of its base image, whose settings it needs.
const IN_VOLUME: &str = r#"FROM postgres:15
RUN chmod 750 "$PGDATA" && touch "$PGDATA/mine"
CMD test "$(stat -c %U:%a "$PGDATA")" = postgres:750 -a -e "$PGDATA/mine" && grep -q " $PGDATA " /proc/mounts && postgres -V
"#;

fn a_dockerfile_for_buildkit_gives_the_same_image() {
    let (project, root) = with_lab(JOB);
    hand_in(&root, "modern", MODERN);
    write(&root.join("all/modern"), &[("job.sh", JOB_OF_MODERN), ("a", "a\n"), ("b", "b\n"), ("c", "c\n")]);
    hand_in(&root, "volume", IN_VOLUME);
    hand_in(&root, "wrong", "FROM debian:12-slim\nUSER nobody\nWORKDIR /a/b\n\nRUN cat /no-page\n");

    let marks = Marks::grade(&project, &root);
    marks.are(json!({"modern": 1, "volume": 1, "wrong": null}));
    let failed: Value = serde_json::from_str(&marks.file_has("wrong/result.json", &["/no-page"])).unwrap();
    assert_eq!(failed["diagnosis"]["places"][0]["line"], 5, "{failed:#}");
    assert!(!marks.output.contains("--trust"), "{}", marks.output);
}

fn podman_needs_trust() {
    let (project, root) = with_lab(JOB);
    hand_in(&root, "anna", "FROM debian:12-slim\n");
    let socket = root.join("engine.sock");
    let listener = UnixListener::bind(&socket).unwrap();
    std::thread::spawn(move || {
        let version = json!({"ApiVersion": "1.41", "Components": [{"Name": "Podman Engine", "Version": "4.3.1"}]});
        for client in listener.incoming().flatten() {
            answer(client, |request| if request.contains("/version") { version.to_string() } else { "{}".to_owned() });
        }
    });

    let mut command = project.labrun_command(&["grade", "all", "--lab", "lab", "--to", "marks"]);
    command.env("DOCKER_HOST", format!("unix://{}", socket.display()));
    let refused = CommandResult::of(command.output().unwrap()).ends(4).err;
    assert!(refused.contains("LR0908") && refused.contains("--trust"), "{refused}");
    assert!(!root.join("marks/anna/result.json").exists());

    let trusted = CommandResult::of(command.arg("--trust").output().unwrap()).all();
    assert!(trusted.contains("anna: starting the cluster"), "{trusted}");
}
