//! `labrun-agent ctl`: its output is that of patronictl, and where it differs, it is stricter.

use serde_json::json;

use crate::harness::ctl::{self, Ctl};
use crate::harness::process::{self, Output};
use crate::harness::wait::ensure;
use crate::harness::{Cluster, Stage, until};

async fn run(stage: &Stage, cluster: &Cluster, program: Ctl, line: &str, editor: &str) -> Output {
    let words = shlex::split(line).unwrap();
    let words = Vec::from_iter(words.iter().map(String::as_str));
    let mut command = ctl::command(&program.program(&stage.labrun).unwrap(), &cluster[0].yaml(), &words);
    command.env("EDITOR", editor).env("TMPDIR", cluster[0].yaml().parent().unwrap());
    process::run(command, ctl::LIMIT).await
}

/// One cluster with a synchronous standby, sites, tags, a pending restart, a history, a pause and a scheduled switchover.
pub async fn same_output_as_patronictl(stage: &Stage) {
    let tags = json!({"tags": {"nofailover": true, "nosync": true, "city": "Томск", "replicatefrom": "pg1"}});
    let plan = stage.cluster(3).dcs(json!({"synchronous_mode": true})).node(2, tags);
    let cluster = plan.with(json!({"site": "east"})).node(2, json!({"site": "west"})).started().await;
    cluster.synchronous(0, &[1]).await;
    let (scope, far) = (&cluster.scope, "2199-01-01T00:00:00+00:00");
    let own = async |line: &str| {
        let output = run(stage, &cluster, Ctl::Own, line, "").await;
        assert_eq!(output.code, Some(0), "{line}: {output:?}");
    };
    own("switchover --force").await;
    cluster.synchronous(1, &[0]).await;
    own("edit-config --force -p max_connections=120 -p shared_preload_libraries=auto_explain,pg_prewarm").await;
    own(&format!("restart {scope} pg3 --force --scheduled {far} --pg-version 99.1")).await;
    own(&format!("switchover --force --candidate pg1 --scheduled {far}")).await;
    own("pause --wait").await;
    until("the list has everything", async || {
        let list = run(stage, &cluster, Ctl::Own, "list", "").await.stdout;
        let parts =
            ["Sync Standby", "city: Томск", "->120", "too long", "< 99.1", "Maintenance", "Switchover scheduled"];
        ensure(parts.iter().all(|part| list.contains(part)), || list)
    })
    .await;

    let query = r#"query -U postgres -d postgres -c "select 1 a, true b, null c, 'on' d, 1.5::float8 e" --format"#;
    let formats = ["list -f", "list -e -f", "history -f", query].into_iter();
    let formats = formats.flat_map(|line| ["pretty", "tsv", "json", "yaml"].map(|format| format!("{line} {format}")));
    let others = [
        "topology",
        "list --site east",
        "show-config",
        "dsn",
        "dsn -m pg3",
        "pause",
        "edit-config -s ttl=77",
        "switchover",
    ];
    for line in formats.chain(others.map(str::to_owned)) {
        // WAL can be written between the two.
        until(&format!("`{line}` prints the same"), async || {
            let theirs = run(stage, &cluster, Ctl::Patroni, &line, "").await;
            let ours = run(stage, &cluster, Ctl::Own, &line, "").await;
            let is_same = (theirs.code, &theirs.stdout, &theirs.stderr) == (ours.code, &ours.stdout, &ours.stderr);
            ensure(is_same, || format!("patronictl:\n{}\nlabrun-agent ctl:\n{}", theirs.text(), ours.text()))
        })
        .await;
    }
}

/// Each refusal has its reason and the exit code 1, and changes nothing.
pub async fn own_ctl_refusals(stage: &Stage) {
    let login = json!({"restapi": {"authentication": {"username": "admin", "password": "not-to-be-shown"}}});
    let plan = stage.cluster(2).with(login).dcs(json!({"synchronous_mode": true}));
    let cluster = plan.node(1, json!({"tags": {"nosync": true}})).started().await;
    let (scope, yaml) = (&cluster.scope, cluster[0].yaml());
    let refused = async |line: &str, editor: &str, reason: &str| {
        let output = run(stage, &cluster, Ctl::Own, line, editor).await;
        assert!(output.code == Some(1) && output.text().contains(reason), "{line}: {output:?}");
        assert!(output.stderr.lines().count() <= 1 && !output.text().contains("not-to-be-shown"), "{output:?}");
    };
    let rule = "pg2 cannot take over: synchronous_mode allows only a synchronous standby";
    refused("switchover --force --candidate pg2", "", rule).await;
    refused(&format!("restart {scope} pg2 nobody --force"), "", "nobody is not a member").await;
    refused(&format!("restart {scope} pg2 --force --timeout soon"), "", "Failed: restart for member pg2").await;
    refused("query -U postgres -c 'select 1 / 0'", "", "SQLSTATE 22012: division by zero").await;
    refused("list --group 1", "", "Citus").await;
    refused(&format!("-d zookeeper://{}:1 list", cluster[0].address), "", "cannot use ZooKeeper at").await;
    refused(&format!("-d etcd3://{}:1 list", cluster[0].address), "", "cannot use etcd at").await;
    refused("edit-config --force -s ttl=abc", "", "nothing was changed: `ttl`").await;

    // While the editor is open, somebody else changes a setting.
    let other = format!(
        "{} ctl -c {} edit-config --force -q -s primary_start_timeout=77",
        stage.labrun.display(),
        yaml.display()
    );
    let editor = format!("sh -c '{other}; echo \"check_timeline: true\" >> $0'");
    refused("edit-config --force", &editor, "concurrent changes; your version is kept in").await;
    let stored = cluster.dcs.json("config").await.unwrap();
    assert!(stored["primary_start_timeout"] == 77 && stored["check_timeline"].is_null() && stored["ttl"].is_u64());
    let edited = run(stage, &cluster, Ctl::Own, "edit-config --force", "sed -i s/77/78/").await;
    assert!(edited.stdout.contains("-primary_start_timeout: 77\n+primary_start_timeout: 78\n"), "{edited:?}");

    cluster[0].reconfigure(&json!({"ctl": {"authentication": {"username": "admin", "password": "wrong"}}}));
    refused("pause", "", "status code=401").await;
    assert_eq!(cluster.leader().await, Ok(0));
}
