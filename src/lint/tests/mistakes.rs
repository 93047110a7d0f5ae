//! Test data: a project without mistakes, and the known mistakes as changes of it.

use std::sync::Arc;

use labrun_lab::diagnostic::{Code, File};

pub(crate) type Files = Vec<Arc<File>>;

macro_rules! project {
    ($name:literal) => {
        [
            ("Dockerfile", include_str!(concat!("../../../tests/projects/", $name, "/Dockerfile"))),
            ("docker-compose.yml", include_str!(concat!("../../../tests/projects/", $name, "/docker-compose.yml"))),
            ("haproxy.cfg", include_str!(concat!("../../../tests/projects/", $name, "/haproxy.cfg"))),
            ("postgres0.yml", include_str!(concat!("../../../tests/projects/", $name, "/postgres0.yml"))),
            ("postgres1.yml", include_str!(concat!("../../../tests/projects/", $name, "/postgres1.yml"))),
        ]
        .map(|(name, text)| Arc::new(File::new(name, text)))
        .to_vec()
    };
}
#[allow(unused_imports, reason = "the tests of labrun-import include this file, too")]
pub(crate) use project;

/// The project without mistakes.
pub(crate) fn clean() -> Files {
    project!("clean")
}

/// The project without mistakes, after replacing a text in one file.
pub(crate) fn changed(name: &str, from: &str, to: &str) -> Files {
    let mut files = clean();
    let file = files.iter_mut().find(|file| file.name == name).expect("a file of the project");
    assert!(file.text.contains(from), "{name} has no `{from}`");
    *file = Arc::new(File::new(name, file.text.replace(from, to)));
    files
}

/// A mistake: see [`MISTAKES`].
pub(crate) type Mistake = (&'static str, &'static str, &'static str, Code, &'static str, &'static str);

/// One mistake in the project: file, original text, replacement, expected code, expected location, and text that the
/// message or help must contain.
pub(crate) const MISTAKES: &[Mistake] = &[
    (
        "haproxy.cfg",
        "option httpchk\n",
        "option httpchk GET /health\n",
        Code::HealthCheckPassesOnReplicas,
        "haproxy.cfg:21:",
        "passes on replicas",
    ),
    (
        "haproxy.cfg",
        "option httpchk\n",
        "option httpchk GET /patroni\n",
        Code::HealthCheckPassesOnReplicas,
        "haproxy.cfg:21:",
        "to a read-only node",
    ),
    (
        "haproxy.cfg",
        "    option httpchk\n    http-check expect status 200\n",
        "    option tcp-check\n",
        Code::HealthCheckPassesOnReplicas,
        "haproxy.cfg:21:",
        "replace line 21 with `option httpchk`",
    ),
    (
        "haproxy.cfg",
        "    option httpchk\n    http-check expect status 200\n",
        "",
        Code::HealthCheckPassesOnReplicas,
        "haproxy.cfg:19:",
        "passes on replicas",
    ),
    (
        "haproxy.cfg",
        "option httpchk\n",
        "option httpchk GET /replica\n",
        Code::HealthCheckPassesOnReplicas,
        "haproxy.cfg:21:",
        "no write",
    ),
    ("haproxy.cfg", "check port 8008", "", Code::NotChecked, "haproxy.cfg:2", "always"),
    ("haproxy.cfg", "check port 8008", "check", Code::NotChecked, "haproxy.cfg:2", "check port 8008"),
    ("haproxy.cfg", " on-marked-down shutdown-sessions", "", Code::SessionsOutlive, "haproxy.cfg:2", "default-server"),
    ("haproxy.cfg", "pg-slave:5432", "pg-slav:5432", Code::WrongServer, "haproxy.cfg:2", "did you mean `pg-slave`?"),
    ("haproxy.cfg", "pg-slave:5432", "pg-slave:5434", Code::WrongServer, "haproxy.cfg:2", "`:5434` with `:5432`"),
    (
        "postgres0.yml",
        "    synchronous_mode:",
        "    synchronus_mode:",
        Code::UnreadKey,
        "postgres0.yml:",
        "did you mean `synchronous_mode`?",
    ),
    (
        "postgres0.yml",
        "postgresql:\n  listen",
        "recovery_conf:\n  restore_command: cp\npostgresql:\n  listen",
        Code::UnreadKey,
        "postgres0.yml:",
        "`recovery_conf` at the top level",
    ),
    (
        "postgres1.yml",
        "  authentication:\n",
        "  authentication:\n    parameters:\n      max_connections: 50\n",
        Code::UnreadKey,
        "postgres1.yml:",
        "`parameters` under `postgresql.authentication`",
    ),
    (
        "postgres0.yml",
        "  pg_hba:\n",
        "  postgresql:\n    use_pg_rewind: true\n  pg_hba:\n",
        Code::UnreadKey,
        "postgres0.yml:",
        "`postgresql` under `bootstrap`",
    ),
    (
        "postgres0.yml",
        "ttl: 30",
        "ttl: 25",
        Code::LeaseTiming,
        "postgres0.yml:",
        "25 is less than loop_wait 10 + 2 x retry_timeout 10 = 30",
    ),
    (
        "postgres0.yml",
        "wal_log_hints: \"on\"",
        "wal_log_hints: \"off\"",
        Code::RewindCannotWork,
        "postgres0.yml:",
        "wal_log_hints",
    ),
    (
        "postgres0.yml",
        "unix_socket_directories: /var/run/postgresql",
        "unix_socket_directories: .",
        Code::RewindCannotWork,
        "postgres0.yml:",
        "socket",
    ),
    ("postgres1.yml", "scope: my_cluster", "scope: mycluster", Code::OtherScope, "postgres1.yml:1:", "two clusters"),
    (
        "docker-compose.yml",
        "PATRONI_NAME: postgresql1",
        "PATRONI_NAME: postgresql0",
        Code::SameMember,
        "docker-compose.yml:",
        "the same member name `postgresql0`",
    ),
    ("postgres1.yml", "- zoo1:2181", "- zookeper:2181", Code::WrongDcs, "postgres1.yml:", "not a service"),
    ("postgres1.yml", "- zoo1:2181", "- zoo1:2182", Code::WrongDcs, "postgres1.yml:", "zoo1:2181"),
    (
        "postgres1.yml",
        "connect_address: pg-slave:5432",
        "connect_address: pg-master:5432",
        Code::WrongAddress,
        "postgres1.yml:",
        "pg-slave:5432",
    ),
    (
        "postgres1.yml",
        "connect_address: pg-slave:8008",
        "connect_address: localhost:8008",
        Code::WrongAddress,
        "postgres1.yml:",
        "pg-slave:8008",
    ),
    (
        "postgres1.yml",
        "connect_address: pg-slave:5432",
        "connect_address: pg-slave:5434",
        Code::WrongAddress,
        "postgres1.yml:",
        "another port",
    ),
    (
        "postgres1.yml",
        "listen: 0.0.0.0:8008",
        "listen: 127.0.0.1:8008",
        Code::WrongAddress,
        "postgres1.yml:",
        "loopback",
    ),
    (
        "postgres0.yml",
        "    - host replication replicator 0.0.0.0/0 md5\n",
        "",
        Code::KeptOut,
        "postgres0.yml:",
        "host replication replicator",
    ),
    (
        "postgres0.yml",
        "host replication replicator 0.0.0.0/0 md5",
        "host replication repl 0.0.0.0/0 md5",
        Code::KeptOut,
        "postgres0.yml:",
        "replicator",
    ),
    (
        "postgres1.yml",
        "password: rep-pass",
        "password: rep_pass",
        Code::OtherPassword,
        "postgres1.yml:",
        "password of the replication",
    ),
    (
        "docker-compose.yml",
        "      - pg-slave-data:/var/lib/postgresql/data\n",
        "      - pg-slave-data:/var/lib/pgsql\n",
        Code::NoVolume,
        "docker-compose.yml:",
        "pg-slave",
    ),
    (
        "docker-compose.yml",
        "    depends_on:\n      pg-master:\n        condition: service_healthy\n      pg-slave:\n        condition: service_healthy\n",
        "    depends_on:\n      - pg-master\n      - pg-slaev\n",
        Code::InvalidCompose,
        "docker-compose.yml:",
        "did you mean `pg-slave`?",
    ),
    (
        "docker-compose.yml",
        "127.0.0.1:5000:5432",
        "127.0.0.1:5000:5000",
        Code::NothingListens,
        "docker-compose.yml:",
        "5000",
    ),
    (
        "docker-compose.yml",
        "127.0.0.1:5434:5432",
        "127.0.0.1:5433:5432",
        Code::HostPort,
        "docker-compose.yml:",
        "`pg-master` and `pg-slave`",
    ),
    (
        "docker-compose.yml",
        "command: patroni /postgres1.yml",
        "command: patroni /etc/postgres1.yml",
        Code::NotReached,
        "docker-compose.yml:",
        "postgres1.yml",
    ),
    (
        "Dockerfile",
        "postgres1.yml /postgres1.yml\n",
        "postgres1.yml /postgres9.yml\n",
        Code::NotReached,
        "docker-compose.yml:",
        "has no such file",
    ),
];

/// Further mistakes, in the form of [`MISTAKES`].
pub(crate) const MORE_MISTAKES: &[Mistake] = &[
    (
        "postgres0.yml",
        "postgresql/15/bin",
        "postgresql/14/bin",
        Code::CannotStart,
        "postgres0.yml:",
        "postgresql/15/bin",
    ),
    (
        "docker-compose.yml",
        "/usr/local/etc/haproxy/haproxy.cfg",
        "/etc/haproxy/haproxy.cfg",
        Code::NotReached,
        "docker-compose.yml:",
        "/usr/local",
    ),
    (
        "docker-compose.yml",
        "./haproxy.cfg:",
        "./conf/haproxy.cfg:",
        Code::NotReached,
        "docker-compose.yml:",
        "no such file",
    ),
    (
        "docker-compose.yml",
        "    image: haproxy:2.4\n",
        "    image: haproxy:2.4\n    network_mode: host\n    networks: [default]\n",
        Code::InvalidCompose,
        "docker-compose.yml:",
        "both `network_mode` and `networks`",
    ),
    (
        "postgres0.yml",
        "    unix_socket_directories",
        "    max_connections: 50\n    unix_socket_directories",
        Code::UnreadKey,
        "postgres0.yml:",
        "a single node",
    ),
    (
        "postgres0.yml",
        "directories: /var/run/postgresql",
        "directories: /var/lib/postgresql/data/postgresql0/",
        Code::RewindCannotWork,
        "postgres0.yml:",
        "socket",
    ),
    (
        "postgres0.yml",
        "use_pg_rewind: true",
        "use_pg_rewind: false",
        Code::RewindCannotWork,
        "postgres0.yml:",
        "rejoin",
    ),
    (
        "postgres0.yml",
        "synchronous_mode: true",
        "synchronous_mode: true\n    synchronous_mode_strict: true",
        Code::NoSpareStandby,
        "postgres0.yml:",
        "third node",
    ),
    ("postgres0.yml", "restapi:\n", "restapi:\n  certfile: x.pem\n", Code::NotChecked, "haproxy.cfg:", "check-ssl"),
    (
        "haproxy.cfg",
        "listen postgres\n",
        "listen postgres\n    mode http\n",
        Code::WrongServer,
        "haproxy.cfg:",
        "expects HTTP",
    ),
    (
        "haproxy.cfg",
        "option httpchk\n",
        "option httpchk\n    http-check connect port 8009\n",
        Code::NotChecked,
        "haproxy.cfg:",
        "port 8009",
    ),
    ("haproxy.cfg", "pg-", "db-", Code::WrongServer, "haproxy.cfg:", "not a service"),
];
