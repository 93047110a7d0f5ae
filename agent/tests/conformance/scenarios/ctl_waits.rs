//! When `--wait` of `labrun-agent ctl` ends, and with which exit code.

use serde_json::json;

use super::ctl_scripts::Shell;
use crate::harness::ctl::Ctl;
use crate::harness::{Stage, machine};

const REINIT: &str = "patronictl reinit $SCOPE pg2 --force --wait";

/// While its key remains, a lost replica is a reason for a warning, and a lost leader for a failure.
pub async fn pause_with_a_lost_member(stage: &Stage) {
    let cluster = stage.cluster(3).dcs(json!({"ttl": 120})).started().await;
    let shell = Shell::new(stage, &cluster, Ctl::Own);
    cluster[2].kill();
    shell.expect("patronictl pause --wait", 0, "pg3 did not notice it").await;
    cluster[0].kill();
    shell.expect("patronictl resume --wait", 1, "pg1 did not notice it").await;
}

/// The command gives up, and the member does not.
pub async fn reinit_that_keeps_failing(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    cluster[0].execute("alter user replicator nologin").await;
    Shell::new(stage, &cluster, Ctl::Own).expect(REINIT, 1, "its log").await;
    cluster[0].execute("alter user replicator login").await;
    cluster.streams(1).await;
}

/// Two copies fail, and the third takes longer than the minute for which a member may be stopped.
pub async fn reinit_that_is_slow(stage: &Stage) {
    let dir = stage.folder("copy");
    let script = format!(
        "#!/bin/sh\ncd {}\necho >> calls\ncase $(wc -l < calls) in 2|3) sleep 3; exit 1;; 4) sleep 65;; esac\n\
         exec {}/pg_basebackup -c fast --no-sync -D \"${{3#*=}}\" -d \"${{4#*=}}\"\n",
        dir.display(),
        machine::postgres_bin().display()
    );
    stage.script(&dir.join("copy"), &script);
    let method = json!({"postgresql": {"create_replica_methods": ["slow"], "slow": {"command": dir.join("copy")}}});
    let cluster = stage.cluster(2).node(1, method).started().await;
    Shell::new(stage, &cluster, Ctl::Own).expect(REINIT, 0, "Reinitialize is completed on: pg2").await;
    assert_eq!(std::fs::read_to_string(dir.join("calls")).unwrap().lines().count(), 4);
    cluster.streams(1).await;
}
