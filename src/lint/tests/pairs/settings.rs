//! Pairs for Patroni's settings.

use super::*;

#[test]
fn settings_with_which_no_cluster_forms_are_reported() {
    let value = "with this value";
    assert_pairs(
        &[(PATRONI, "  nofailover: false", "  §")],
        &[
            ("nofailover: 'false'", "nofailover: no", value),
            ("- nofailover: false", "nofailover: false", value),
            ("a: b\nlog: {dir: /tmp, file_size: 10MB}", "a: b\nlog: {dir: /tmp, file_size: 10}", value),
        ],
    );
    assert_pairs(
        &[(PATRONI, "  authentication:", "  §\n  authentication:")],
        &[
            ("create_replica_methods: basebackup", "create_replica_methods: [basebackup]", value),
            ("parameters: {datestyle: YYYY-MM-DD}", "parameters: {datestyle: ymd}", value),
            (
                "parameters: {synchronous_standby_names: ANY 1 first}",
                "parameters: {synchronous_standby_names: ANY 1 (first)}",
                value,
            ),
            ("parameters: {shared_preload_libraries: \"'lo'\"}", "parameters: {shared_preload_libraries: 'lo'}", value),
            ("database: shop", "database: postgres", "does not create it"),
            ("basebackup: {max-rate: 100MB}", "basebackup: {max-rate: 100M}", "pg_basebackup refuses"),
        ],
    );
    assert_pairs(
        &[(PATRONI, "    ttl", "    §\n    ttl")],
        &[
            ("slots: [a]", "slots: {a: {type: physical}}", value),
            ("standby_cluster: {host: first}", "standby_cluster: {host: db.example.org}", "there is no leader"),
        ],
    );
    assert_pairs(&[(PATRONI, "secret", "§")], &[("''", "a", value)]);
    assert_pairs(&[(PATRONI, "data-checksums", "wal-segsize: §")], &[("64MB", "'64'", "initdb cannot run")]);
    assert_pairs(
        &[(PATRONI, "    superuser:", "    rewind: {username: postgres, password: §}\n    superuser:")],
        &[("other", "secret", "different passwords")],
    );
    assert_pairs(
        &[(COMPOSE, "PATRONI_NAME", "§\n      PATRONI_NAME")],
        &[
            ("LANG: ru_RU.UTF-8", "LANG: C.UTF-8", "has no locale"),
            ("PATRONI_REPLICATION_SSLMODE: require", "PATRONI_REPLICATION_SSLMODE: prefer", "needs TLS"),
        ],
    );
    assert_pairs(
        &[
            (COMPOSE, "build: .", "build: .\n    network_mode: host"),
            (PATRONI, "0.0.0.0:5432", "127.0.0.1:5432"),
            (COMPOSE, "first:5432", "§:5432"),
        ],
        &[("10.0.0.5", "127.0.0.1", "but gives other nodes")],
    );
}

#[test]
fn the_sql_file_of_post_init_is_checked() {
    let edits = |sql, path| {
        [
            (PATRONI, "  initdb:", "  post_init: sh /init.sh\n  initdb:"),
            (DOCKERFILE, "", "COPY init.sh init.sql /\n"),
            ("init.sh", "", "psql -v ON_ERROR_STOP=1 -f "),
            ("init.sh", "", path),
            ("init.sql", "", sql),
        ]
    };
    assert_pairs(&edits("SELECT 1;", "§"), &[("/opt/init.sql", "/init.sql", "container has no")]);
    assert_pairs(&edits("CREATE EXTENSION §;", "/init.sql"), &[("uuid-ossp", "\"uuid-ossp\"", "double quotes")]);
}

#[test]
fn another_mistake_does_not_hide_a_wrong_address() {
    let (address, pair) = ((PATRONI, "store:2379", "store:§"), ("2399", "2379", "does not listen on port"));
    assert_pairs(&[address, (COMPOSE, "build: .", "build: .\n    env_file: secrets.env")], &[pair]);
    assert_pairs(
        &[(COMPOSE, "    command:", "    command: patroni\n    command:"), (COMPOSE, "second:5432", "§:5432")],
        &[("first", "second", "is not the address")],
    );
}

#[test]
fn a_file_that_the_user_copies_from_an_example_replaces_the_variable() {
    let edits = [
        (COMPOSE, "/postgresql/data\n", "/postgresql/data\n      - ./own.yml:/own.yml\n"),
        (COMPOSE, "PATRONI_NAME", "PATRONI_CONFIGURATION: /own.yml\n      PATRONI_NAME"),
        (COMPOSE, "patroni /etc/patroni.yml", "patroni§"),
        (DOCKERFILE, "COPY --chown=postgres patroni.yml /etc/patroni.yml\n", ""),
        (".gitignore", "", "own.yml\n"),
        ("own.example.yml", "", "scope: a\nrestapi: {}\netcd3: {host: 'stroe:2379'}\n"),
    ];
    assert_pairs(&edits, &[("", " /own.yml", "must be a mapping")]);
    assert!(reports(&[&edits[..], &[(COMPOSE, "§", " /own.yml")]].concat(), "`stroe`"));
}

#[test]
fn dynamic_parameters_in_the_wrong_form_do_not_stop_a_cluster() {
    for (line, text) in [("  - max_connections: 50", "must be a mapping"), ("max_connections: 50", "does not read")] {
        let dir = written("etcd", &[(PATRONI, "  max_connections: 50", line)]);
        assert_eq!(warnings(&dir, text), [true], "{line}");
        assert!(!warnings(&dir, "").contains(&false), "{line}");
    }
}

#[test]
fn a_placeholder_matters_only_where_patroni_uses_it() {
    let kept = "stays as it is written";
    assert_pairs(&[(PATRONI, "  data_dir:", "  §: ${A}\n  data_dir:")], &[("pgpass", "primary_conninfo", kept)]);
    let method = (PATRONI, "  data_dir:", "  create_replica_methods: [§]\n  own: {stanza: '${A}'}\n  data_dir:");
    assert_pairs(&[method], &[("own", "basebackup", kept)]);
    let edits = [(PATRONI, "0.0.0.0:8008", "${§}"), (COMPOSE, "build: .", "build: .\n    env_file: .env")];
    assert_pairs(&edits, &[("LISTEN", "PATRONI_RESTAPI_LISTEN", kept)]);
}

#[test]
fn a_variable_that_nothing_replaces_is_another_password() {
    let edits = [
        (COMPOSE, "PATRONI_NAME", "PATRONI_SUPERUSER_PASSWORD: a\n      PATRONI_NAME"),
        (PATRONI, "    superuser:", "    rewind: {username: postgres, password: '§'}\n    superuser:"),
    ];
    assert_pairs(&edits, &[("${PATRONI_SUPERUSER_PASSWORD}", "a", "has different passwords")]);
}

#[test]
fn the_script_after_the_bootstrap_creates_roles_or_needs_them() {
    let edits = [
        (DOCKERFILE, "", "COPY --chmod=755 init.sh /\n"),
        (PATRONI, "  initdb:", "  post_init: /init.sh\n  users: {app: {password: a}}\n  initdb:"),
        ("init.sh", "", "#!/bin/bash\n§\npsql \"$1\" -c \"CREATE DATABASE a OWNER replicator\"\necho done\n"),
    ];
    assert_pairs(
        &edits,
        &[
            ("", "psql \"$1\" -c 'CREATE USER app'", "does not create `app`"),
            ("set -o errexit", "set -u", "does not exist yet"),
            ("set -ue", "set -e\nset +o errexit", "does not exist yet"),
        ],
    );
}

#[test]
fn the_tag_of_an_image_can_name_a_patroni_that_creates_users() {
    let edits = [
        (DOCKERFILE, "postgres:15", "shop/patroni:§"),
        (PATRONI, "  initdb:", "  users: {app: {password: a}}\n  initdb:"),
    ];
    assert_pairs(&edits, &[("4.0.1", "3.1.2", "does not read `users`")]);
}
