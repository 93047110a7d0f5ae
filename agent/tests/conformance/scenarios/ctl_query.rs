//! `query` runs a statement where and how libpq would, or not at all.

use super::ctl_scripts::Shell;
use crate::harness::Stage;
use crate::harness::ctl::Ctl;

const TABLES: &str = "create schema staging; create table public.t as select 'kept' v; \
                      create table staging.t as select 'staged' v";
const DELETE: &str = "patronictl query -c 'delete from t returning v'";
const ROWS: &str = "select count(*) from public.t";

/// The settings of the session, and the guards that keep a statement from running.
pub async fn query_obeys_variables(stage: &Stage) {
    let cluster = stage.cluster(1).started().await;
    let shell = Shell::new(stage, &cluster, stage.ctl);
    cluster[0].execute(TABLES).await;
    shell.expect(&format!("PGOPTIONS='-c search_path=staging' {DELETE}"), 0, "staged").await;
    for guard in [
        "PGOPTIONS='-c default_transaction_read_only=on'",
        "PGTARGETSESSIONATTRS=standby",
        "PGTARGETSESSIONATTRS=read-only",
        "PGSSLROOTCERT=system",
        "PGCHANNELBINDING=require",
    ] {
        let output = shell.run(&format!("{guard} {DELETE}")).await;
        assert_eq!(cluster[0].value(ROWS).await.unwrap(), "1", "{guard}: {output:?}");
    }
    for (variables, statement, value) in [
        ("PGTZ=Asia/Tokyo PGOPTIONS='-c timezone=UTC'", "show timezone", "Asia/Tokyo"),
        ("PGDATESTYLE='ISO, DMY'", "show datestyle", "ISO, DMY"),
        ("PGGEQO=off PGTARGETSESSIONATTRS=read-write", "show geqo", "off"),
        ("PGAPPNAME='a report' PGPORT=none", "show application_name", "a report"),
        ("PGDATABASE=template1", "select current_database()", "template1"),
    ] {
        shell.expect(&format!("{variables} patronictl query -d '' -c '{statement}'"), 0, value).await;
    }
}

/// What cannot be obeyed is refused by its name. Values that ask for the usual behaviour are accepted.
pub async fn query_refuses_variables(stage: &Stage) {
    let cluster = stage.cluster(1).started().await;
    let shell = Shell::new(stage, &cluster, Ctl::Own);
    cluster[0].execute(TABLES).await;
    for variable in [
        "PGSERVICE=staging",
        &format!("PGHOSTADDR={}", cluster[0].address),
        "PGREQUIREAUTH=scram-sha-256",
        "PGREQUIRESSL=1",
        "PGSSLMODE=required",
        "PGSSLCERTMODE=require",
        "PGSSLMINPROTOCOLVERSION=TLSv1.3",
        "PGGSSENCMODE=require",
        "PGCLIENTENCODING=WIN1251",
    ] {
        shell.expect(&format!("{variable} {DELETE}"), 1, variable).await;
    }
    shell.expect("PGSERVICE=staging patronictl list", 0, "pg1").await;
    let usual = "PGSERVICE= PGGSSENCMODE=disable PGCLIENTENCODING=UTF8 PGCONNECT_TIMEOUT=10 PGDATA=data";
    shell.expect(&format!("{usual} {DELETE}"), 0, "kept").await;
}

/// A replica that was promoted during a pause is still no leader in the store.
pub async fn query_checks_the_role(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let shell = Shell::new(stage, &cluster, stage.ctl);
    cluster[0].execute(TABLES).await;
    cluster.caught_up(1, 0).await;
    for role in ["primary", "replica"] {
        shell.expect(&format!("patronictl query -r {role} -c 'table t'"), 0, "kept").await;
    }
    shell.expect("patronictl pause --wait", 0, "Success").await;
    cluster[1].execute("select pg_promote(false)").await;
    cluster.shows(1, "select pg_is_in_recovery()", "f").await;
    let output = shell.run(&format!("{DELETE} -r replica")).await;
    assert_eq!(cluster[1].value(ROWS).await.unwrap(), "1", "{output:?}");
}
