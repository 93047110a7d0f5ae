use std::path::Path;

use super::*;
use crate::{Code, LabError, Loaded};

const CHECK: &str =
    "check: labrun/v1\nname: logs\ntitle: t\nproves: p\nsteps: [{logs: {on: web, matches: a}, expect: [count == 1]}]\n";

/// A lab whose node `web` has these settings, with these files in its folder.
fn load(settings: &str, files: &[(&str, &str)]) -> (tempfile::TempDir, Result<Loaded, LabError>) {
    let dir = tempfile::tempdir().unwrap();
    let lab = format!(
        "lab: labrun/v1\nname: site\ntitle: t\nvars: {{api_token: abc}}\nparts: [{{id: one, title: t, checks: [{{use: logs}}]}}]\n\
         topology:\n  nodes:\n    cache: {{kind: service, image: 'redis:7', ports: {{redis: 6379}}}}\n    web: {{kind: service, {settings}}}\n"
    );
    for (path, text) in [("lab.yaml", lab.as_str()), ("checks/logs.yaml", CHECK)].iter().chain(files) {
        let path = dir.path().join("lab").join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    std::fs::write(dir.path().join("outside"), "").unwrap();
    std::os::unix::fs::symlink("../outside", dir.path().join("lab/link")).unwrap();
    let loaded = crate::load(dir.path().join("lab").to_str().unwrap());
    (dir, loaded)
}

fn planned(settings: &str, files: &[(&str, &str)]) -> (LocalNode, Container) {
    let (_dir, loaded) = load(settings, files);
    let loaded = loaded.unwrap();
    let site = Site::new(&loaded.lab.file, &loaded.library, [127, 9, 9, 0].into());
    let (node, path) = (site.topology().nodes["web"].described(), Path::new("/nodes"));
    let folders = LocalFolders { nodes: path, postgres_bin: path, new_postgres_bin: path };
    (node.local(&site, "web", folders).unwrap(), node.container(&site, "web", Purpose::Backend).unwrap())
}

#[test]
fn a_client_needs_no_command_and_has_no_ports_and_a_process_is_a_pattern() {
    let errors = |keys: &str| {
        let text = format!(
            "lab: labrun/v1\nname: a\ntitle: A\ntopology: {{nodes: {{a: {{kind: service, {keys}}}}}}}\n\
             parts: [{{id: a, title: A, steps: [{{exec: {{on: a, argv: [id]}}, expect: [code == 0]}}]}}]\n"
        );
        let found = crate::load_text("a", &text).err().into_iter().flat_map(|error| error.diagnostics);
        Vec::from_iter(found.filter(|it| !it.warning).map(|it| it.message))
    };
    assert_eq!(errors("client: true, program: {}"), [""; 0]);
    assert_eq!(errors("program: {}"), ["the first word of a command must be a program"]);
    assert_eq!(errors("client: true, image: a, ports: {a: 1}"), ["a client cannot have `ports`"]);
    assert_eq!(errors("image: a, in_project: {process: '['}"), ["`process` is not a regular expression"]);
}

#[test]
fn templates_get_the_addresses_and_folders_of_their_backend() {
    let text = "{{ node.listen }} {{ nodes.cache.address }}:{{ nodes.cache.ports.redis }} {{ node.volumes.site }}\n";
    let settings =
        "program: {command: [caddy, '{{ node.dir }}', 7], package: caddy}, files: {a.conf: a}, volumes: {site: www}";
    let ((process, files), container) = planned(settings, &[("a", text)]);
    assert_eq!(process.command, ["caddy", "/nodes/web", "7"].map(Argument::from));
    assert_eq!(files[0].content, "127.9.9.11 127.9.9.10:6379 /nodes/.volume-site\n");
    assert_eq!(container.entrypoint, ["caddy", "/lab", "7"]);
    let build = container.build.unwrap();
    assert_eq!((&*build.files[0].path, &*build.files[0].content), ("web/a.conf", "0.0.0.0 cache:6379 /lab/www\n"));
    assert!(build.dockerfile.content.contains(" caddy ") && build.dockerfile.content.contains("USER lab"));
}

#[test]
fn copies_stay_unchanged_scripts_are_executable_and_secrets_private() {
    let settings =
        "program: {command: [./run]}, files: {roles: {copy: roles}, run: run, key: {text: '{{ vars.api_token }}'}}";
    let ((process, files), _) =
        planned(settings, &[("roles/a/b.yml", "{{ item }}"), ("run", "#!/bin/sh\r\nsleep 9\r\n")]);
    let files: Vec<_> = files.iter().map(|file| (&*file.path, &*file.content, file.mode())).collect();
    assert_eq!(
        files,
        [("roles/a/b.yml", "{{ item }}", 0o644), ("run", "#!/bin/sh\nsleep 9\n", 0o755), ("key", "abc", 0o600)]
    );
    assert_eq!(process.requires, [], "the lab brings the script");
}

#[test]
fn an_image_keeps_its_own_command_and_folder() {
    let ((process, _), container) = planned("image: 'nginx:1', files: {/etc/nginx/nginx.conf: {text: a}}", &[]);
    assert_eq!(process.command, []);
    assert_eq!((container.entrypoint.len(), container.working_dir), (0, None));
    assert_eq!(
        (&*container.mounts[0].0.path, &*container.mounts[0].1),
        ("web/etc/nginx/nginx.conf", "/etc/nginx/nginx.conf")
    );
    let files = [("app/Dockerfile", "# A comment\nfrom python:3 AS base\n"), ("app/src/main.py", "")];
    let build = planned("build: ./app/", &files).1.build.unwrap();
    assert_eq!((&*build.base, &*build.files[0].path), ("python:3", "src/main.py"));
}

#[test]
fn mistakes_are_reported_before_anything_starts() {
    let files = [("bad", "{{ nodes.cach.address }}"), ("app/main.py", "")];
    for (settings, code, words) in [
        ("ports: {http: 8080}, environment: {A: b}", Code::MissingKey, "nothing to run"),
        ("program: {command: ['caddy run']}", Code::UnknownValue, "first word"),
        ("program: {command: [a], package: 'a; rm x'}", Code::BadName, "Debian package"),
        ("program: {command: [a]}, ports: {http: 80}", Code::UnknownValue, "without root"),
        ("program: {command: [a]}, files: {/etc/a: {text: a}}", Code::OutsideFolder, "absolute"),
        ("image: a, ports: {http: 80}, publish: {htpp: 8080}", Code::UnknownName, "`http`"),
        ("image: a, ready: {http: {}}", Code::UnknownName, "no ports"),
        ("image: a, ready: {log: '('}", Code::BadExpression, "regular"),
        ("image: a, files: {a: bad}", Code::UnknownName, "`nodes.cache`"),
        ("image: a, files: {a: gone}", Code::MissingFile, "`gone`"),
        ("image: a, files: {a: ../outside}", Code::OutsideFolder, "outside"),
        ("image: a, files: {a: {copy: link}}", Code::OutsideFolder, "outside"),
        ("image: a, files: {a: {copy: ..}}", Code::OutsideFolder, "outside"),
        ("image: a, files: {../a: {text: a}}", Code::OutsideFolder, "node's folder"),
        ("image: a, files: {node.json: {text: a}}", Code::BadName, "labrun itself"),
        ("image: a, files: {www/a: {text: a}}, volumes: {site: www}", Code::UnknownValue, "inside the volume"),
        ("image: a, environment: {'A B': 1}", Code::BadName, "variable"),
        ("image: a, command: caddy run", Code::WrongType, "each word"),
        ("build: app", Code::MissingFile, "no Dockerfile"),
    ] {
        let findings = load(settings, &files).1.err().unwrap_or_else(|| panic!("{settings} is accepted")).diagnostics;
        let text = format!("{} {:?}", findings[0].message, findings[0].help);
        assert!(findings[0].code == code && text.contains(words), "{settings}: {:?} {text}", findings[0].code);
    }
}

#[test]
fn steps_that_need_postgres_are_rejected() {
    for (step, message) in [
        ("fault: {do: crash, on: web}", Some("the node `web` does not support `crash`")),
        ("sql: {on: web, run: SELECT 1}", Some("the node `web` does not accept SQL")),
        ("wait: {until: {x: cluster.leader is none}}", Some("needs a node of kind `postgres`")),
        ("wait: {until: {x: vars.api_token == 'a'}}", None),
    ] {
        let check = CHECK.replace("steps: [", &format!("steps: [{{{step}}}, "));
        let findings = load("image: a", &[("checks/logs.yaml", &check)]).1.err().map(|error| error.diagnostics);
        let has = |message| findings.iter().flatten().any(|it| it.message.en().contains(message));
        assert!(message.map_or(findings.is_none(), has), "{step}: {findings:?}");
    }
}

#[test]
fn a_workload_without_paths_or_request_lacks_a_key() {
    let check = CHECK.replace("steps: [", "steps: [{workload: {start: {name: w}}}, ");
    let findings = load("image: a", &[("checks/logs.yaml", &check)]).1.err().unwrap().diagnostics;
    assert!(findings.iter().any(|it| it.code == Code::MissingKey), "{findings:?}");
}

#[test]
fn a_secret_on_a_command_line_gets_a_warning() {
    let warnings = load("image: a, command: [a, '{{ vars.api_token }}']", &[]).1.unwrap().warnings;
    assert!(warnings.iter().any(|it| it.message.en().contains("can read command lines")), "{warnings:?}");
}

#[test]
fn secrets_are_found_in_the_build_context_in_the_readiness_check_and_behind_a_dollar() {
    let settings = "build: app, environment: {A_PASSWORD: $ecret-1}, ready: {exec: [a, --token, secret-2]}";
    let files = [("app/Dockerfile", "FROM a\n"), ("app/app.conf", "password: secret-3\n")];
    assert_eq!(planned(settings, &files).1.build.unwrap().files[0].mode(), 0o600);
    let (_dir, loaded) = load(settings, &files);
    let loaded = loaded.unwrap();
    let site = Site::new(&loaded.lab.file, &loaded.library, [127, 9, 9, 0].into());
    let (_, node) = site.topology().service_nodes().last().unwrap();
    assert_eq!(Templates::new(&site, "web", node, None).secrets(node), ["$ecret-1", "abc", "secret-3", "secret-2"]);
}
