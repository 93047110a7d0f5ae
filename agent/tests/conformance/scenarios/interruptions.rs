//! Starts, restarts and stops that something else interrupts.

use std::io::Write;
use std::net::TcpStream;
use std::time::Duration;

use nix::sys::signal::Signal;
use serde_json::{Value, json};

use super::data_steps::{forced, reinitialize, script};
use super::pause::pause;
use crate::harness::rest::Ask;
use crate::harness::wait::{ensure, holds};
use crate::harness::{Node, Stage, machine, until};

/// Shell code that waits while the node's folder has the file `hang`, and shows that with the file `hangs`.
const HANG: &str = "while test -e hang; do touch hangs; sleep 0.1; done";

/// Settings with which `prelude` runs in the node's folder before each start of the server.
fn before_each_start(stage: &Stage, prelude: &str) -> Value {
    let bin = stage.folder("bin");
    for entry in std::fs::read_dir(machine::postgres_bin()).unwrap().flatten() {
        if entry.file_name() != "postgres" {
            std::os::unix::fs::symlink(entry.path(), bin.join(entry.file_name())).unwrap();
        }
    }
    let wrapper = format!("case \"$*\" in -D*--config-file=*--port=*) {prelude};; esac\nexec postgres \"$@\"");
    script(stage, "bin/postgres", &wrapper);
    json!({"postgresql": {"bin_dir": bin}})
}

/// Requests a restart, and waits until it has come to [`HANG`].
async fn begin_a_restart_that_hangs(node: &Node) {
    std::fs::write(node.dir.join("hang"), "").unwrap();
    tokio::spawn(Ask::new("POST", "/restart").body("{}").patient().send(node.rest_address()));
    until("the restart hangs", async || ensure(node.dir.join("hangs").exists(), || "it does not".to_owned())).await;
}

/// The store is lost between the stop and the start of a primary. The start does not make it a primary without the lease.
pub async fn store_is_lost_during_a_restart(stage: &Stage) {
    let cluster = stage.cluster(1).with(before_each_start(stage, HANG)).started().await;
    let node = &cluster[0];
    begin_a_restart_that_hangs(node).await;

    stage.store.stop();
    node.logs("the lease is about to expire: demoting", 1).await;
    std::fs::remove_file(node.dir.join("hang")).unwrap();
    until("PostgreSQL runs as a standby", async || {
        assert_eq!(node.value("select pg_is_in_recovery()").await?, "t", "a primary runs without the lease");
        Ok(())
    })
    .await;
    // Until the agent has seen the end of that start, it answers that the start is in progress.
    until("another restart is refused for lack of the store", async || {
        let answer = node.call("POST", "/restart", &json!({})).await;
        assert_eq!(answer.status, 503, "{}", answer.body);
        ensure(answer.body.to_string().contains("is not accessible"), || answer.body.to_string())
    })
    .await;
    assert!(node.is_primary().await.is_err(), "another restart has made it a primary");

    stage.store.start().await;
    cluster.leads(0).await;
}

/// A forced copy replaces a restart that is under way, and the end of that restart does not cancel the copy.
pub async fn reinitialize_during_a_restart(stage: &Stage) {
    let hook = script(stage, "hook.sh", HANG);
    let cluster = stage.cluster(2).node(1, json!({"postgresql": {"before_stop": hook}})).started().await;
    begin_a_restart_that_hangs(&cluster[1]).await;
    assert_eq!(cluster[1].call("POST", "/reinitialize", &json!({})).await.status, 503);
    reinitialize(&cluster, 1, forced()).await;
}

/// Neither a store that hangs nor clients that do not finish their requests keep a stopping leader writable.
pub async fn stop_with_a_hung_store_and_clients(stage: &Stage) {
    let cluster = stage.cluster(1).started().await;
    let node = &cluster[0];
    let _silent = TcpStream::connect(node.rest_address()).unwrap();
    let mut slow = TcpStream::connect(node.rest_address()).unwrap();
    slow.write_all(b"PATCH /config HTTP/1.1\r\nContent-Length: 100\r\n\r\n{").unwrap();
    node.answers("/primary", 200).await;

    stage.store.freeze();
    node.stop().await;
    let log = node.log();
    assert!(log.contains("database system is shut down"), "{log}");
    assert!(!log.contains("the lease is about to expire"), "only the end of the lease has stopped it: {log}");
}

/// If the server's program ends before it has done anything, the agent tries again, and can be stopped meanwhile.
pub async fn postgres_ends_at_once(stage: &Stage) {
    let settings = before_each_start(stage, "if test -e fail; then echo 'cannot begin' >&2; exit 1; fi");
    let cluster = stage.cluster(1).with(settings).started().await;
    let node = &cluster[0];
    node.stop().await;

    std::fs::write(node.dir.join("fail"), "").unwrap();
    node.start();
    node.logs("cannot begin", 3).await;
    node.stop().await;

    node.start();
    let failures = node.log().matches("cannot begin").count();
    node.logs("cannot begin", failures + 1).await;
    std::fs::remove_file(node.dir.join("fail")).unwrap();
    cluster.leads(0).await;
}

/// In a pause, a standby that an operator stops stays down, although its upstream has to change at that moment.
pub async fn standby_is_stopped_in_a_pause(stage: &Stage) {
    let cluster = stage.cluster(2).started().await;
    let node = &cluster[1];
    pause(&cluster, true).await;

    node.reconfigure(&json!({"tags": {"nostream": true}}));
    node.signal(Signal::SIGHUP);
    node.signal_postmaster(Signal::SIGINT);
    let is_down = async || ensure(node.postmaster().is_none(), || "its postmaster is running".to_owned());
    until("the standby has stopped", is_down).await;
    holds(Duration::from_secs(5), "the standby stays down", is_down).await;

    pause(&cluster, false).await;
    cluster.shows(1, "select pg_is_in_recovery()", "t").await;
}
