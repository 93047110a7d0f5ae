//! Edits of a deployed lab, on real servers.

mod cases;
pub mod lab;
mod random;

use libtest_mimic::Trial;

pub fn trials() -> Vec<Trial> {
    let local: [(&str, fn()); 7] = [
        ("a_verdict_is_about_the_deployed_topology", cases::verdicts),
        ("nodes_come_and_go_and_sessions_stay", || cases::nodes("local")),
        ("rejected_settings_are_reverted", cases::rejected),
        ("an_edit_is_applied_after_a_reboot", cases::reboot),
        ("servers_without_agents_follow", cases::plain),
        ("a_new_node_gets_a_trusted_certificate", cases::certificates),
        ("random_edits_of_local_nodes", || random::edits("local", "labrun")),
    ];
    let in_containers: [(&str, fn()); 2] = [
        ("containers_come_and_go_and_sessions_stay", || cases::nodes("docker")),
        ("random_edits_of_containers", || random::edits("docker", "labrun")),
    ];
    let with_patroni: [(&str, fn()); 1] = [("random_edits_with_patroni", || random::edits("local", "patroni"))];
    let no_engine = (!crate::docker::support::engine_answers()).then_some("no container engine answers");
    let no_patroni = (!lab::patroni().exists()).then_some("Patroni is not installed (make patroni)");
    let groups = [
        crate::trials("editing", None, local),
        crate::trials("editing", no_engine, in_containers),
        crate::trials("editing", no_patroni, with_patroni),
    ];
    groups.into_iter().flatten().collect()
}
