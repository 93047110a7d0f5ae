//! The guard against leaks: a different marker is in each place where users keep secrets. After each command that writes
//! something, no output, file or image may have one.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use regex::Regex;

use crate::attached::project::{CommandResult, docker, with_base_images};
use crate::attached::services::write;
use crate::docker::support::Sandbox;

/// Each marker begins with it. Those of fewer than six characters can only be found by their keys.
const MARKER: &str = "zq7";

const COMPOSE: &str = "\
services:
  web:
    image: haproxy:2.4
    stop_signal: SIGTERM
    env_file: .env
    environment: {DB_PASSWORD: zq7-compose, SHORT_PASSWORD: zq7a, ADMIN_PASSWORD: '${WORD}'}
    volumes:
      - ./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro
      - ./node.yml:/node.yml:ro
      - ./local.yml:/local.yml:ro
      - ./above.yml:/above.yml:ro
      - ./broken.yml:/broken.yml:ro
      - ./start.sh:/start.sh:ro
";
const HAPROXY: &str = "\
defaults
  mode http
  timeout client 5s
  timeout connect 5s
  timeout server 5s
frontend site
  bind *:8080
  stats auth admin:zq7-statistics
  http-request return status 200 content-type text/plain string shown-page
";
/// The repository of a student, with the project in a subfolder.
const REPOSITORY: [(&str, &str); 12] = [
    (".git/HEAD", "ref: refs/heads/main\n"),
    (".gitignore", "above.yml\n"),
    ("site/.gitignore", ".env\nlocal.yml\ndeploy/\n"),
    ("site/compose.yaml", COMPOSE),
    ("site/haproxy.cfg", HAPROXY),
    ("site/.env", "WORD=zq7-dotenv\nAPI_TOKEN=zq7-token\n"),
    ("site/node.yml", "name: a\nname: b\nlogin: {password: zq7-repeated}\nother:\n  password:\n    zq7b\n"),
    ("site/local.yml", "greeting: zq7-ignored\n"),
    ("site/above.yml", "greeting: zq7-ignored-above\n"),
    ("site/broken.yml", "a: [\npassword:\n  zq7-unreadable\n"),
    ("site/start.sh", "#!/bin/sh\nPGPASSWORD=zq7c psql postgres://app:zq7-url@db/app\n"),
    ("site/unused.yml", "greeting: zq7-unused\n"),
];
/// Its steps print what the service has, and the last one fails, so that there are logs and a diagnosis.
const SITE: &str = "\
lab: labrun/v1
name: site
title: A site
topology:
  nodes:
    web: {kind: service, ports: {http: 8080}}
parts:
  - id: proxy
    title: The container has no proxy
    steps:
      - {exec: {on: web, argv: [env]}, expect: [\"'proxy' not in stdout | lower | replace('haproxy', '')\"]}
  - id: words
    title: The secrets are printed
    steps:
      - {exec: {on: web, argv: [sh, -c, 'echo $DB_PASSWORD $WORD zq$((3+4))-repeated; cat /start.sh']}, expect: [code == 0]}
      - {container: {on: web}, expect: [\"'DB_PASSWORD' in variables\"]}
      - {http: {on: web, path: /}, within: 1s, expect: [body == 'other']}
";
const CLUSTER: &str = "\
lab: labrun/v1
name: archive
title: A cluster with an archive
topology:
  defaults:
    postgres:
      patroni:
        scope: archive
        postgresql:
          authentication:
            superuser: {username: postgres, password: zq7-superuser}
            replication: {username: replicator, password: zq7d}
          parameters: {archive_command: 'true --token zq7-archive --api-key=zq7e %p'}
        bootstrap: {pg_hba: [host all all 0.0.0.0/0 md5, host replication all 0.0.0.0/0 md5]}
  nodes:
    store: {kind: etcd}
    db: {kind: postgres, needs: [store]}
parts:
  - id: setting
    title: The setting is read
    steps:
      - sql: {on: db, run: \"SELECT setting FROM pg_file_settings WHERE name = 'archive_command'\"}
        expect: [count > 0]
";
/// The build proves that its steps have the logins, without naming them.
const BUILT: [(&str, &str); 4] = [
    ("built/.gitignore", "own.conf\n"),
    ("built/own.conf", "greeting zq7-ignored-in-lab\n"),
    (
        "built/lab.yaml",
        "lab: labrun/v1\nname: built\ntitle: An image\ntopology:\n  nodes:\n    app: {kind: service, build: app, files: {/own.conf: own.conf}}\n\
         parts:\n  - {id: runs, title: It runs, steps: [{exec: {on: app, argv: ['true']}, expect: [code == 0]}]}\n",
    ),
    (
        "built/app/Dockerfile",
        "FROM debian:12-slim\n# Its files would be for apt-get.\n\
         RUN apt-config dump | grep -q 'Proxy.*ann:.*@' && grep -q 'index-url.*ann:.*@' \"$PIP_CONFIG_FILE\"\n\
         CMD [\"sleep\", \"infinity\"]\n",
    ),
];

#[track_caller]
fn assert_no_marker(place: &str, text: &str) {
    let marker = Regex::new(&format!("(?m)^.{{0,200}}{MARKER}.{{0,80}}")).unwrap();
    assert!(!text.contains(MARKER), "{place}: {:?}", marker.find(text).map(|line| line.as_str()));
}

fn files_below(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let kind = entry.file_type().unwrap();
        if kind.is_dir() {
            files.extend(files_below(&entry.path()));
        } else if kind.is_file() {
            files.push(entry.path());
        }
    }
    files
}

/// Searches all files, except the copies of the user's own input that have one of these parts in their paths.
#[track_caller]
fn assert_none_in(folder: &Path, inputs: &[&str]) {
    let files = files_below(folder);
    assert!(!files.is_empty(), "{}", folder.display());
    for file in files {
        let path = file.display().to_string();
        if ["run.json", "events.jsonl"].iter().any(|name| file.ends_with(name)) {
            assert_eq!(file.metadata().unwrap().permissions().mode() & 0o077, 0, "{path}");
        }
        if !inputs.iter().any(|part| path.contains(part)) {
            assert_no_marker(&path, &String::from_utf8_lossy(&fs::read(&file).unwrap()));
        }
    }
}

#[track_caller]
fn run(mut command: Command) -> CommandResult {
    let result = CommandResult::of(command.output().unwrap());
    assert_no_marker(&format!("the output of {:?}", command.get_args()), &result.all());
    result
}

pub fn no_marker_leaves() {
    with_base_images();
    let sandbox = Sandbox::new();
    type Part = fn(&Sandbox);
    let parts: [(&str, Part); 4] = [
        ("project", of_a_project),
        ("image", of_an_image),
        ("cluster", |_| of_a_cluster()),
        ("homework", of_a_homework),
    ];
    // One leak must not hide the others.
    let leaking = parts.into_iter().filter(|(_, part)| catch_unwind(AssertUnwindSafe(|| part(&sandbox))).is_err());
    assert_eq!(Vec::from_iter(leaking.map(|(name, _)| name)), [""; 0]);
}

#[track_caller]
fn with_proxy(sandbox: &Sandbox, words: &str) -> CommandResult {
    let mut command = sandbox.command(&words.split(' ').collect::<Vec<_>>());
    command.env("DOCKER_CONFIG", sandbox.dir().join("docker"));
    run(command)
}

/// `check`, `report`, `grade` and `import`, for a user whose Docker has a proxy.
fn of_a_project(sandbox: &Sandbox) {
    let root = sandbox.dir();
    write(&root.join("class/anna"), &REPOSITORY);
    let proxies = r#"{"proxies": {"default": {"httpProxy": "http://ann:zq7-docker@127.0.0.1:9"}}}"#;
    write(root, &[("site/lab.yaml", SITE), ("docker/config.json", proxies)]);
    if let Some(home) = std::env::home_dir() {
        std::os::unix::fs::symlink(home.join(".docker/cli-plugins"), root.join("docker/cli-plugins")).unwrap();
    }

    let checked = with_proxy(sandbox, "check class/anna/site --lab ./site --to written/report");
    assert!(checked.out.contains("1 of 2 points"), "{}", checked.all());
    with_proxy(sandbox, "report --to written/again").ends(0);
    let report = ["README.md", "evidence.md"].map(|name| fs::read_to_string(root.join("written/report").join(name)));
    let report = report.map(Result::unwrap).concat();
    for shown in ["string shown-page", "DB_PASSWORD: hidden-by-labrun", "Git ignores this file", "******** ********"] {
        assert!(report.contains(shown), "{shown}: {report}");
    }

    with_proxy(sandbox, "import class/anna/site --to written/lab").ends(0);
    let graded = with_proxy(sandbox, "grade class --lab ./site --to written/marks --backend docker");
    let result =
        fs::read_to_string(root.join("written/marks/anna/result.json")).unwrap_or_else(|_| panic!("{}", graded.all()));
    let result: serde_json::Value = serde_json::from_str(&result).unwrap();
    assert_eq!(result["checks"][0]["verdict"], "pass", "{result:#}");
    assert_none_in(&root.join("written"), &["marks/anna/files/"]);
    assert_eq!(root.join("written/marks").metadata().unwrap().permissions().mode() & 0o077, 0);
    assert_none_in(&sandbox.output, &[]);
}

/// A build on a machine with the logins of a proxy and an index.
fn of_an_image(sandbox: &Sandbox) {
    write(sandbox.dir(), &BUILT);
    let offset = sandbox.offset();
    let mut command = sandbox.command(&sandbox.words("run", "./built", &offset));
    command.env("http_proxy", "http://ann:zq7-proxy@127.0.0.1:9");
    command.env("PIP_INDEX_URL", "https://ann:zq7-index@127.0.0.1:9/simple");
    run(command).ends(0);
    assert_none_in(&sandbox.output.join(&sandbox.name).join("runs"), &[]);

    let images = docker(&["images", "--quiet", &format!("{}/*app*", sandbox.name)]);
    assert_eq!(images.len(), 1, "{images:?}");
    let mut saved = Command::new("docker").args(["save", &images[0]]).stdout(Stdio::piped()).spawn().unwrap();
    let mut search = Command::new("grep");
    search.args(["-aoE", &format!("{MARKER}-(proxy|index)")]).stdin(saved.stdout.take().unwrap());
    assert_eq!(CommandResult::of(search.output().unwrap()).out, "");
    assert!(saved.wait().unwrap().success());
}

/// A lab with its own passwords for Patroni, and keys in `archive_command`.
fn of_a_cluster() {
    let sandbox = crate::support::Sandbox::new();
    write(sandbox.dir(), &[("archive/lab.yaml", CLUSTER)]);
    let [lab, report] = ["archive", "report"].map(|name| sandbox.dir().join(name).display().to_string());
    // `deploy` prints the superuser's password for its owner.
    sandbox.labrun(&["deploy", &lab, "--no-publish"]).ends(0);
    run(sandbox.command(&["verify"])).ends(0);
    run(sandbox.command(&["report", "--to", &report])).ends(0);

    let runs = sandbox.output.join("archive/runs");
    assert_none_in(&runs, &["lab.yaml"]);
    assert_eq!(runs.join("latest/lab.yaml").metadata().unwrap().permissions().mode() & 0o077, 0);
    assert_none_in(Path::new(&report), &[]);
    assert!(fs::read_to_string(runs.join("latest/run.json")).unwrap().contains("--api-key=********"));
}

/// The students' copy of an SQL homework.
fn of_a_homework(sandbox: &Sandbox) {
    run(sandbox.command(&["init", "homework", "--from", "sql"])).ends(0);
    let lab = sandbox.dir().join("homework/lab.yaml");
    fs::write(&lab, fs::read_to_string(&lab).unwrap().replace("DISTINCT city", "DISTINCT city AS zq7")).unwrap();
    run(sandbox.command(&["init", "handed-out", "--students-of", "homework"])).ends(0);
    assert_none_in(&sandbox.dir().join("handed-out"), &[]);
}

/// Its values have no keys that would reveal them. Each leads to a field of `container`.
const WITH_IGNORED_VALUES: [(&str, &str); 4] = [
    (".gitignore", ".env\ncompose.override.yaml\n"),
    (".env", "HOST=zq7-host.example\nFILE=zq7f\n"),
    (
        "compose.yaml",
        "\
services:
  web:
    image: haproxy:2.4
    command: sleep 999
    stop_signal: SIGKILL
    healthcheck: {test: 'test -n ${HOST}'}
    volumes: ['./${FILE}.conf:/etc/own.conf:ro']
",
    ),
    (
        "compose.override.yaml",
        "services:\n  web:\n    environment: {GREETING: zq7-override}\n    ports: ['80'] # zq7-comment\n",
    ),
];
/// The linter finds a value of an ignored file in another file, and a mistake in an ignored file.
const WITH_IGNORED_MISTAKES: [(&str, &str); 6] = [
    ("boris/.gitignore", ".env\n"),
    ("boris/.env", "FOLDER=zq7g\n"),
    ("boris/compose.yaml", "services:\n  web:\n    build: ./${FOLDER}-web\n"),
    ("vera/.gitignore", "compose.override.yaml\n"),
    ("vera/compose.yaml", "services:\n  web:\n    image: haproxy:2.4\n"),
    ("vera/compose.override.yaml", "services:\n  web:\n    zq7-key: 1\n"),
];
/// Its conditions see the real values, and its reasons would name them.
const CONTAINER: &str = "\
lab: labrun/v1
name: settings
title: Settings
topology: {nodes: {web: {kind: service}}}
parts:
  - {id: real, title: Real, steps: [{container: {on: web}, expect: ['healthcheck | length == 24']}]}
  - {id: health, title: Health, steps: [{container: {on: web}, expect: [\"healthcheck == 'true'\"]}]}
  - {id: variables, title: Variables, steps: [{container: {on: web}, expect: [\"environment.GREETING == 'hello'\"]}]}
  - {id: volumes, title: Volumes, steps: [{container: {on: web}, expect: ['volumes | length + ports | length == 0']}]}
";

pub fn no_value_of_an_ignored_file_leaves() {
    with_base_images();
    let sandbox = Sandbox::new();
    let root = sandbox.dir();
    write(&root.join("class/anna"), &WITH_IGNORED_VALUES);
    write(root, &[("lab/lab.yaml", CONTAINER)]);
    write(&root.join("class"), &WITH_IGNORED_MISTAKES);
    for student in ["class/boris", "class/vera"] {
        let linted = sandbox.labrun(&["lint", student]).all();
        assert!(linted.contains(MARKER), "only the terminal of `lint` has the details: {linted}");
    }

    let checked = run(sandbox.command(&["check", "class/anna", "--lab", "./lab", "--to", "written/report"])).all();
    assert!(checked.contains("1 of 4 points") && checked.contains("test -n ********"), "{checked}");
    run(sandbox.command(&["grade", "class", "--lab", "./lab", "--to", "written/marks"]));
    for (student, shown) in
        [("anna", "compose.override.yaml:4"), ("boris", "********-web"), ("vera", "compose.override.yaml:3")]
    {
        let feedback = fs::read_to_string(root.join("written/marks").join(student).join("feedback.html")).unwrap();
        assert!(feedback.contains(shown), "{feedback}");
    }
    assert_none_in(&root.join("written"), &["/files/"]);
    assert_none_in(&sandbox.output, &[]);
}

pub fn an_ignored_file_of_patroni_stays_private() {
    with_base_images();
    let sandbox = Sandbox::new();
    let project = sandbox.dir().join("class/anna");
    let parameters = "max_connections: 50\n        application_name: zq7-setting\n        zq7.key: 1";
    for name in ["Dockerfile", "compose.yaml", "haproxy.cfg", "patroni.yml"] {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/projects/working/etcd").join(name);
        let text = fs::read_to_string(source).unwrap().replace("max_connections: 50", parameters);
        write(&project, &[(name, &text.replace("retry_timeout: 5", "retry_timeout: 5\n    synchronous_mode: true"))]);
    }
    write(&project, &[(".gitignore", "patroni.yml\n")]);
    let nodes = "{store: {kind: etcd}, a: {kind: postgres}, b: {kind: postgres}}";
    let parts = "[{id: up, title: Up, steps: [{sql: {on: leader, run: SELECT 1}, within: 60s, expect: [count == 1]}]}]";
    let lab =
        format!("lab: labrun/v1\nname: up\ntitle: Up\ntopology: {{preset: ha, nodes: {nodes}}}\nparts: {parts}\n");
    write(sandbox.dir(), &[("lab/lab.yaml", &lab)]);

    for backend in ["docker", "local"] {
        let to = format!("written/{backend}");
        run(sandbox.command(&["grade", "class", "--lab", "./lab", "--to", &to, "--backend", backend])).ends(0);
        let run_folder = format!("{to}/anna/run");
        run(sandbox.command(&["report", &run_folder, "--to", &format!("{to}-report")])).ends(0);
        let stored = fs::read(sandbox.dir().join(run_folder).join("run.json")).unwrap();
        let stored: serde_json::Value = serde_json::from_slice(&stored).unwrap();
        let settings = &stored["lab"]["topology"]["defaults"]["postgres"]["patroni"];
        assert_eq!(settings["bootstrap"]["dcs"]["synchronous_mode"], true, "{settings:#}");
    }
    assert_none_in(&sandbox.dir().join("written"), &["anna/files/"]);
}
