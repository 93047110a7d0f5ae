//! Tests `labrun drill` on hosts with systemd, sshd, etcd and HAProxy, which `hosts/hosts.sh` starts in containers.

mod advice;
mod client;
mod cluster;
mod faults;
mod refusals;
mod switchover;

use std::process::Command;

use cluster::Agent::{Labrun, Patroni};
use libtest_mimic::Trial;

const TESTS: [(&str, fn()); 11] = [
    ("advice::only_what_was_observed", advice::only_what_was_observed),
    ("switchover::asynchronous_with_patroni", || switchover::measured("async", Patroni)),
    ("switchover::synchronous_with_patroni", || switchover::measured("sync", Patroni)),
    ("switchover::quorum_with_patroni", || switchover::measured("quorum", Patroni)),
    ("switchover::asynchronous_with_labrun_agent", || switchover::measured("async", Labrun)),
    ("switchover::synchronous_with_labrun_agent", || switchover::measured("sync", Labrun)),
    ("switchover::quorum_with_labrun_agent", || switchover::measured("quorum", Labrun)),
    ("refusals::each_mistake_has_its_message_and_changes_nothing", refusals::each_mistake),
    ("faults::all_are_measured_and_undone", faults::all),
    ("faults::the_cluster_recovers_if_labrun_is_killed_at_any_moment", faults::killed_at_any_moment),
    ("faults::the_cluster_recovers_if_labrun_is_killed_during_a_fault", faults::killed_during_each),
];

pub fn trials() -> Vec<Trial> {
    crate::trials("drill", missing(), TESTS)
}

fn missing() -> Option<&'static str> {
    let engine = Command::new("docker").args(["info", "--format", "{{.SecurityOptions}}"]).output();
    let Some(engine) = engine.ok().filter(|engine| engine.status.success()) else {
        return Some("no container engine answers");
    };
    let options = String::from_utf8_lossy(&engine.stdout);
    if options.contains("rootless") {
        return Some("the addresses of a rootless engine's containers cannot be reached");
    }
    if options.contains("apparmor") {
        return Some("AppArmor does not let systemd in a container write to its cgroup");
    }
    let has = |program: &str| Command::new(program).arg("-V").output().is_ok();
    (!has("ssh") || !has("openssl")).then_some("ssh or openssl is not installed")
}
