//! What the README and the scripts of a project do and do not provide.

use super::*;

const README: Edit = ("README.md", "", "§\n");
const MOUNTED_KEY: [Edit; 4] = [
    (PATRONI, "max_connections: 50", "{ssl: 'on', ssl_cert_file: /tls/a.crt, ssl_key_file: /tls/a.key}"),
    (COMPOSE, "/var/lib/postgresql/data\n", "/var/lib/postgresql/data\n      - .:/tls:ro\n"),
    ("a.crt", "", "x"),
    ("a.key", "", "x"),
];

#[test]
fn a_command_in_a_container_is_no_step_on_the_host() {
    let script = [START, ("start.sh", "exec", "chmod 600 /tmp/pgpass\nexec"), README];
    assert_pairs(&[&MOUNTED_KEY[..], &SCRIPT, &script].concat(), &[("", "chmod 600 a.key", "refuses /tls/a.key")]);
}

#[test]
fn supervisord_runs_the_programs_in_its_usual_folder() {
    let edits = [
        ("start.sh", "", "#!/bin/sh\nexec supervisord -n\n"),
        ("supervisor.conf", "", "[program:node]\ncommand=/node.sh\n"),
        ("node.sh", "", "#!/bin/sh\n: ${ZONE:?}\nexec patroni /etc/patroni.yml\n"),
        (DOCKERFILE, "", "COPY --chmod=755 node.sh /\nCOPY supervisor.conf §/node.conf\n"),
    ];
    assert_pairs(&[&SCRIPT[..], &edits].concat(), &[("/etc/supervisor/conf.d", "/opt", "`ZONE`")]);
}

#[test]
fn a_required_variable_from_the_shell_must_be_described() {
    let edits = [
        START,
        ("start.sh", "exec", ": ${ZONE:?}\nexec"),
        (COMPOSE, "PATRONI_NAME", "ZONE:\n      PATRONI_NAME"),
        README,
    ];
    assert_pairs(&[&SCRIPT[..], &edits].concat(), &[("", "Set `ZONE` first.", "without the variable `ZONE`")]);
}

#[test]
fn steps_that_create_a_file_have_many_forms() {
    let dotenv = [(COMPOSE, "build: .", "build: .\n    env_file: .env"), (".env.example", "", "A=1\n"), README];
    assert_pairs(&dotenv, &[("See .env.example", "Скопируйте `.env.example` в `.env`", "must be created")]);
    let renamed = [("README.md", "", "docker compose -f live.yml up\n"), ("prepare.sh", "", "§ 2>/dev/null || true\n")];
    assert_pairs(&renamed, &[("cp a b && cat live.yml", "cp compose.yaml live.yml", "has no file live.yml")]);
}

#[test]
fn the_hosts_that_a_stack_needs_must_be_described() {
    let readme = ("README.md", "", "§\ndocker stack deploy -c compose.yaml shop\n");
    for (constraint, step) in
        [("node.hostname == laptop", "Name it laptop."), ("node.labels.db==1", "docker node update --label-add db=1 a")]
    {
        let placed =
            format!("{ETCD}\n    deploy: {{placement: {{constraints: [node.role == manager, {constraint}]}}}}");
        assert_pairs(&[(COMPOSE, ETCD, placed.leak()), readme], &[("", step, "with this name or label")]);
    }
}

#[test]
fn a_part_in_another_folder_is_checked_if_the_same_instructions_start_it() {
    let project = |start: &str, network: &str| {
        let dir = written("etcd", &[]);
        let write = |path: &str, text: &str| std::fs::write(dir.path().join(path), text).unwrap();
        let text = std::fs::read_to_string(dir.path().join(COMPOSE)).unwrap();
        let (nodes, _) = text.split_once("  proxy:").unwrap();
        write(COMPOSE, &format!("{nodes}volumes: {{first-data: {{}}, second-data: {{}}}}\n"));
        write("README.md", &format!("docker compose -f compose.yaml up\n{start}\n"));
        std::fs::create_dir(dir.path().join("gate")).unwrap();
        std::fs::rename(dir.path().join(HAPROXY), dir.path().join("gate").join(HAPROXY)).unwrap();
        write("gate/Dockerfile", "FROM haproxy:2.8\nCOPY haproxy.cfg /usr/local/etc/haproxy/\nCOPY gone.txt /\n");
        let networks = format!("networks:\n  outer: {{external: true, name: {network}}}\n");
        write("gate/proxy.yml", &format!("services:\n  proxy: {{build: ., networks: [outer]}}\n{networks}"));
        assert!(warnings(&dir, "before `first`").is_empty() && warnings(&dir, "`shop_default`").is_empty());
        ["has no gone.txt", "no common network"].map(|text| warnings(&dir, text))
    };
    let start = "cd gate\ndocker compose -f proxy.yml up";
    assert_eq!(project(start, "shop_default"), [vec![true], vec![]]);
    assert_eq!(project(start, "$NET"), [vec![true], vec![]]);
    assert_eq!(project(start, "web"), [[true], [true]]);
    assert!(project("", "web").iter().all(Vec::is_empty));
}

#[test]
fn a_start_script_that_also_runs_on_the_host_provides_files() {
    let edits = [START, ("start.sh", "exec", "§\nexec"), (COMPOSE, "build: .", "build: .\n    env_file: db.env")];
    let on_host = "[ -n \"$1\" ] && echo A=1 > db.env && exec docker compose up";
    assert_pairs(&[&SCRIPT[..], &edits].concat(), &[("true", on_host, "Compose rejects")]);
}

#[test]
fn the_owner_in_chown_is_no_folder() {
    let edits = [(COMPOSE, "- first-data", "- ./postgres/first"), ("README.md", "", "chown -R postgres:postgres §\n")];
    assert_pairs(&edits, &[("/data", "postgres/first", "may not write to postgres/first")]);
}

#[test]
fn a_function_can_export_a_password() {
    let steps =
        "load() {\n  export \"$1\"=\"$(cat \"$2\")\"\n}\nload § /run/secrets/a\nexport PATRONI_SCOPE=shop\nexec";
    let edits = [START, ("start.sh", "exec", steps), (PATRONI, "      password: secret\n", "")];
    assert_pairs(&[&SCRIPT[..], &edits].concat(), &[("TOKEN", "PATRONI_SUPERUSER_PASSWORD", "superuser.password`")]);
}

#[test]
fn a_script_that_the_readme_does_not_run_provides_nothing() {
    let edits = [
        (COMPOSE, "", "networks: {default: {name: edge, external: true}}\n"),
        (COMPOSE, "PATRONI_NAME", "PATRONI_REPLICATION_PASSWORD: ${SECRET}\n      PATRONI_NAME"),
        (".env.example", "", "OTHER=a\n"),
        ("SETUP.md", "", "Run prepare.sh.\n"),
        ("prepare.sh", "", "docker network create edge\necho SECRET=a >> .env\n"),
        ("README.md", "", "cp .env.example .env\n§\ndocker compose up\n"),
    ];
    assert_pairs(
        &edits,
        &[("", "sh prepare.sh", "external network"), ("", "See SETUP.md.", "`SECRET`"), ("", "just setup", "`SECRET`")],
    );
}

#[test]
fn a_playbook_can_ask_for_the_build() {
    let edits = [
        (COMPOSE, "build: .", "build: .\n    image: postgres"),
        (
            "playbook.yml",
            "",
            "- hosts: all\n  tasks:\n    - name: Start\n      community.docker.docker_compose:\n        build: §\n",
        ),
    ];
    assert_pairs(&edits, &[("no", "yes", "pulls the official image")]);
}

#[test]
fn a_file_can_be_started_both_alone_and_as_an_override() {
    let dir = written(
        "etcd",
        &[
            ("more.yml", "", "services:\n  web: {image: nginx, depends_on: [proxy]}\n"),
            ("README.md", "", "docker compose -f more.yml up\ndocker compose -f compose.yaml -f more.yml up\n"),
        ],
    );
    let found = crate::lint_project(dir.path(), &["more.yml".to_owned()], &|_| Default::default()).unwrap();
    let rejection = found.findings.iter().find(|one| one.message.contains("Compose rejects")).unwrap();
    assert!(rejection.warning && rejection.message.contains("together with compose.yaml"));
}

#[test]
fn the_script_of_another_project_need_not_be_executable() {
    let edits = [
        ("other.yml", "", "services:\n  web:\n    image: nginx\n"),
        ("up.sh", "", "docker compose -f § up\n"),
        ("README.md", "", "Run `./up.sh`.\n"),
    ];
    assert_pairs(&edits, &[("compose.yaml", "other.yml", "not executable")]);
}
