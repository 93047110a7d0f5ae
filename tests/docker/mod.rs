//! Tests the docker backend with a real engine. Without one, all tests are reported as ignored.
//!
//! The base images are replacements from `labrun images build`. They are built once and kept, like the engine's cache.
//! Each test checks that nothing else is left.

mod broken;
mod build_folder;
mod engine;
mod faults;
mod labs;
mod life;
mod other_users;
mod own_project;
mod passes;
mod remote;
pub mod support;

use libtest_mimic::Trial;

const TESTS: [(&str, fn()); 19] = [
    ("build_folder::a_repository_is_built_as_docker_would_build_it", build_folder::repository),
    ("labs::a_recreated_container_keeps_only_its_volume", labs::recreate),
    ("labs::services_run_in_images_with_their_packages", labs::services),
    ("labs::certificates_and_edited_files_reach_the_containers", labs::tls),
    ("labs::both_kinds_of_major_upgrade_are_measured", labs::upgrade),
    ("labs::a_standby_is_created_and_rewound_without_an_agent", labs::without_agent),
    ("labs::roles_and_commands_work_in_containers", labs::roles),
    ("life::a_cluster_in_containers_is_used_changed_repaired_and_removed", life::whole),
    ("life::destroy_removes_everything_that_a_killed_labrun_left", life::killed),
    ("own_project::the_right_program_passes_and_one_with_a_cached_address_fails", own_project::cached_address),
    ("own_project::the_copy_has_the_projects_data_and_settings_but_no_way_out", own_project::closed_copy),
    ("own_project::a_failed_start_is_reported_with_the_services_log", own_project::failed_start),
    ("passes::the_reference_lab_passes_with_patroni_and_with_both_agents", passes::patroni),
    ("broken::names_and_ports_in_use_are_reported_before_anything_is_created", broken::taken),
    ("broken::a_failed_build_is_reported_with_its_last_lines", broken::build),
    ("broken::a_missing_base_image_is_reported_with_a_remedy", broken::image),
    ("remote::tls_engines_work_and_reject_unknown_certificates", remote::tls),
    ("remote::ssh_engines_work_and_errors_of_ssh_are_shown", remote::ssh),
    ("broken::a_lost_or_full_engine_is_reported_and_a_second_try_succeeds", broken::dies),
];

pub fn trials() -> Vec<Trial> {
    let missing = (!support::engine_answers()).then_some("no container engine answers");
    let mut trials = crate::trials("docker", missing, TESTS);
    let lacks_root = (!nix::unistd::Uid::effective().is_root()).then_some("only root can be another user");
    let as_others: [(&str, fn()); 1] = [("life::other_users_are_refused", other_users::are_refused)];
    trials.extend(crate::trials("docker", missing.or(lacks_root), as_others));
    trials
}
