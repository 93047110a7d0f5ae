//! Tests `labrun drill` on hosts with systemd, sshd, etcd and HAProxy, which `hosts/hosts.sh` starts in containers.

mod advice;
mod client;
mod cluster;
mod faults;
mod isolation;
mod json;
mod logins;
mod refusals;
mod rivals;
mod shapes;
mod surroundings;
mod switchover;
mod unfinished;

use std::process::Command;

use cluster::Agent::{Labrun, Patroni};
use libtest_mimic::Trial;

const TESTS: [(&str, fn()); 20] = [
    ("json::of_a_drill", json::of_a_drill),
    ("advice::only_what_was_observed", advice::only_what_was_observed),
    ("switchover::asynchronous_with_patroni", || switchover::measured("async", Patroni)),
    ("switchover::synchronous_with_patroni", || switchover::measured("sync", Patroni)),
    ("switchover::quorum_with_patroni", || switchover::measured("quorum", Patroni)),
    ("switchover::asynchronous_with_labrun_agent", || switchover::measured("async", Labrun)),
    ("switchover::synchronous_with_labrun_agent", || switchover::measured("sync", Labrun)),
    ("switchover::quorum_with_labrun_agent", || switchover::measured("quorum", Labrun)),
    ("switchover::a_client_that_stays_on_the_former_leader_is_named", switchover::client_that_stays),
    ("refusals::each_mistake_has_its_message_and_changes_nothing", refusals::each_mistake),
    ("faults::all_are_measured_and_undone", faults::all),
    ("faults::the_cluster_recovers_if_labrun_is_killed_at_any_moment", faults::killed_at_any_moment),
    ("faults::the_cluster_recovers_if_labrun_is_killed_during_a_fault", faults::killed_during_each),
    ("surroundings::nothing_else_changes_unannounced", surroundings::announced),
    ("surroundings::a_slot_in_use_is_not_destroyed", surroundings::plain_slot),
    ("shapes::delayed_and_manually_synchronous_standbys_pass", shapes::delayed_and_synchronous),
    ("shapes::a_cascade_on_patroni_3_0_passes", shapes::old_cascade),
    ("unfinished::slow_refused_and_interrupted_switchovers", unfinished::switchovers),
    ("rivals::only_one_drill_runs_at_a_time", rivals::one_at_a_time),
    ("isolation::neither_a_virtual_ip_nor_a_jump_host_reaches_the_leader", isolation::complete),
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
    let has = |program: &str| Command::new(program).arg("-V").output().is_ok();
    (!has("ssh") || !has("openssl")).then_some("ssh or openssl is not installed")
}
