//! PostgreSQL without Patroni, beside a cluster.

use super::*;

const STANDBY: Edit = (
    COMPOSE,
    "  proxy:\n",
    "  main: {image: postgres:15}\n  replica:\n    image: postgres:15\n    user: postgres\n    \
     command: sh -c 'pg_basebackup -h main -D /var/lib/postgresql/data -R && postgres'\n  proxy:\n",
);

#[test]
fn a_copy_needs_its_signal_file() {
    let message = "nothing creates standby.signal";
    assert_pairs(
        &[STANDBY, (COMPOSE, "-R", "§")],
        &[("-P", "-PR", message), ("", "&& touch /var/lib/postgresql/data/standby.signal", message)],
    );
}

#[test]
fn the_official_image_accepts_no_replication() {
    let edits = [
        STANDBY,
        (COMPOSE, "main: {", "main: {volumes: [./a.sh:/docker-entrypoint-initdb.d/a.sh], "),
        ("a.sh", "", "§\n"),
    ];
    assert_pairs(
        &edits,
        &[("createuser a", "echo 'host replication a all md5' >> $PGDATA/pg_hba.conf", "accepts no replication from")],
    );
}

#[test]
fn a_node_may_not_have_the_data_of_another_server() {
    let edits = [(
        COMPOSE,
        "  proxy:\n",
        "  main: {image: postgres:15, volumes: [first-data:/d], environment: [PGDATA=/d/§]}\n  proxy:\n",
    )];
    assert_pairs(&edits, &[("pgdata", "other", "`first` and `main` have the same data directory")]);
}

#[test]
fn the_variables_of_patroni_need_an_image_with_it() {
    let edits = [(DOCKERFILE, "", "FROM postgres:15\nCMD [\"postgres\"]\n"), NO_COMMAND, (COMPOSE, "PATRONI_", "§")];
    assert_pairs(&edits, &[("PATRONI_", "OWN_", "the image of `first` has no Patroni")]);
}
