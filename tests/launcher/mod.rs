//! The scripts `labrun` and `labrun.cmd` on a real engine.

mod deployments;
mod journey;
mod scripts;
mod student;
mod windows;

use libtest_mimic::Trial;

use crate::attached::project::missing;

pub fn trials() -> Vec<Trial> {
    let without_engine: [(&str, fn()); 5] = [
        ("a_missing_or_stopped_docker_gets_a_remedy_in_both_languages", scripts::no_docker),
        ("the_image_is_built_if_it_is_missing_or_outdated", scripts::builds),
        ("a_build_with_too_little_memory_gets_a_remedy", scripts::killed_compiler),
        ("a_release_optimises_its_programs_only_once", scripts::release_without_layer_of_libraries),
        ("the_ci_job_of_a_course_gets_a_new_enough_rust", scripts::old_rust),
    ];
    let with_engine: [(&str, fn()); 7] = [
        ("a_deployment_keeps_its_data_until_it_is_destroyed", deployments::life),
        ("commands_get_input_signals_and_pages", deployments::interaction),
        ("a_taken_port_and_a_deleted_folder_leave_nothing", deployments::leftovers),
        ("labs_get_their_rights_and_packages", deployments::special_labs),
        ("a_node_with_open_ports_cannot_reach_the_folder", deployments::behind_open_ports),
        ("a_lab_runs_in_containers", deployments::in_containers),
        ("from_the_sources_to_a_report_and_marks", journey::with_only_docker),
    ];
    let under_wine: [(&str, fn()); 1] = [("cmd_passes_arguments_and_paths_unchanged", windows::arguments_and_paths)];

    let mut trials = crate::trials("launcher::scripts", None, without_engine);
    trials.extend(crate::trials("launcher", missing(), with_engine));
    trials.extend(crate::trials("launcher::windows", missing(), under_wine));
    trials
}
