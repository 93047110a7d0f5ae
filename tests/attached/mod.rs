//! Attached clusters: the reference project and twelve variants with one mistake each, started with docker-compose on
//! replacement images and verified with `labrun`.
//!
//! Every run lints all variants, which needs no engine, and verifies the most relevant ones in containers. Without an
//! engine, the latter are reported as ignored. `make attached` verifies all variants and prints a table of the
//! messages.

mod assignments;
mod class;
mod confined;
mod found;
mod graded;
mod homework;
mod json;
mod live;
mod marks;
mod messages;
mod mistakes;
mod outcomes;
mod own_assignment;
pub mod project;
mod queries;
mod review;
mod secrets;
mod services;
mod shield;
mod sql_files;
mod variants;

use libtest_mimic::Trial;

type Test = (&'static str, fn());

/// Tests that need no engine.
const TOLD: [Test; 1] = [(
    "messages::the_reference_project_has_no_errors_and_each_mistake_is_located",
    messages::the_reference_project_has_no_errors_and_each_mistake_is_located,
)];

/// Tests in containers.
const LIVE: [Test; 59] = [
    ("queries::mistakes_that_the_data_hides_go_to_the_review", queries::mistakes_that_the_data_hides_go_to_the_review),
    (
        "queries::a_lab_can_count_differences_and_says_what_was_not_tried",
        queries::a_lab_can_count_differences_and_says_what_was_not_tried,
    ),
    ("queries::ordinary_right_work_gets_its_points", queries::ordinary_right_work_gets_its_points),
    (
        "queries::a_group_has_only_queries_that_are_wrong_in_the_same_way",
        queries::a_group_has_only_queries_that_are_wrong_in_the_same_way,
    ),
    ("review::a_start_script_and_a_second_primary_are_named", review::a_start_script_and_a_second_primary_are_named),
    ("review::what_only_buildkit_builds_needs_trust", review::what_only_buildkit_builds_needs_trust),
    ("review::each_task_finds_its_query", review::each_task_finds_its_query),
    (
        "review::decisions_settle_groups_and_checks_without_a_run",
        review::decisions_settle_groups_and_checks_without_a_run,
    ),
    (
        "review::the_error_of_a_script_stands_beside_a_later_failure",
        review::the_error_of_a_script_stands_beside_a_later_failure,
    ),
    ("review::check_and_grade_give_the_same_mark", review::check_and_grade_give_the_same_mark),
    (
        "homework::mutate_changes_a_project_that_builds_its_image",
        homework::mutate_changes_a_project_that_builds_its_image,
    ),
    (
        "homework::two_designs_get_all_points_and_each_flaw_loses_its_part",
        homework::two_designs_get_all_points_and_each_flaw_loses_its_part,
    ),
    ("homework::an_attached_project_keeps_its_containers", homework::an_attached_project_keeps_its_containers),
    ("homework::an_sql_file_runs_as_with_psql", sql_files::an_sql_file_runs_as_with_psql),
    ("homework::a_class_hands_in_only_a_query", homework::a_class_hands_in_only_a_query),
    (
        "homework::a_lab_brings_the_compose_file_for_a_dockerfile",
        homework::a_lab_brings_the_compose_file_for_a_dockerfile,
    ),
    (
        "homework::mutate_names_conditions_that_cannot_fail_and_continues",
        homework::mutate_names_conditions_that_cannot_fail_and_continues,
    ),
    (
        "homework::a_project_is_started_again_and_asked_as_by_its_author",
        homework::a_project_is_started_again_and_asked_as_by_its_author,
    ),
    ("json::of_changes_of_a_solution", json::of_changes_of_a_solution),
    ("json::of_projects_in_containers", json::of_projects_in_containers),
    (
        "own_assignment::the_commands_of_the_page_print_what_it_quotes",
        own_assignment::the_commands_of_the_page_print_what_it_quotes,
    ),
    ("own_assignment::weights_and_imitations_get_final_marks", own_assignment::weights_and_imitations_get_final_marks),
    ("mistakes::a_misspelled_file_is_mounted_as_a_folder", mistakes::a_misspelled_file_is_mounted_as_a_folder),
    ("mistakes::a_standby_that_ends_is_the_labs_node", mistakes::a_standby_that_ends_is_the_labs_node),
    (
        "mistakes::a_key_that_compose_rejects_gets_zero_without_a_start",
        mistakes::a_key_that_compose_rejects_gets_zero_without_a_start,
    ),
    (
        "mistakes::a_wrong_answer_is_shown_although_the_project_reaches_outside_its_folder",
        mistakes::a_wrong_answer_is_shown_although_the_project_reaches_outside_its_folder,
    ),
    ("mistakes::equal_servers_are_tried_in_each_order", mistakes::equal_servers_are_tried_in_each_order),
    (
        "graded::a_failover_that_cannot_succeed_is_explained_after_one_run",
        graded::a_failover_that_cannot_succeed_is_explained_after_one_run,
    ),
    ("graded::an_error_that_the_run_disproves_is_withdrawn", graded::an_error_that_the_run_disproves_is_withdrawn),
    (
        "found::checks_and_faults_need_no_programs_in_the_images",
        found::checks_and_faults_need_no_programs_in_the_images,
    ),
    (
        "found::an_ambiguous_node_gives_no_mark_until_a_label_decides",
        found::an_ambiguous_node_gives_no_mark_until_a_label_decides,
    ),
    (
        "found::a_published_port_that_leads_nowhere_gets_no_points",
        found::a_published_port_that_leads_nowhere_gets_no_points,
    ),
    ("found::what_labrun_cannot_start_gives_no_mark", found::what_labrun_cannot_start_gives_no_mark),
    (
        "found::the_client_is_limited_closed_to_the_project_and_removed",
        found::the_client_is_limited_closed_to_the_project_and_removed,
    ),
    ("found::a_server_that_rejects_labrun_gives_no_mark", found::a_server_that_rejects_labrun_gives_no_mark),
    (
        "live::a_typo_is_the_projects_mistake_and_its_copy_can_be_kept",
        services::a_typo_is_the_projects_mistake_and_its_copy_can_be_kept,
    ),
    (
        "live::what_works_only_in_the_copy_is_left_to_a_person",
        services::what_works_only_in_the_copy_is_left_to_a_person,
    ),
    (
        "live::a_service_that_does_not_answer_is_shown_with_its_addresses",
        services::a_service_that_does_not_answer_is_shown_with_its_addresses,
    ),
    (
        "graded::a_delayed_standby_is_explained_by_its_own_answer",
        graded::a_delayed_standby_is_explained_by_its_own_answer,
    ),
    (
        "live::a_project_without_patroni_is_attached_graded_and_imported",
        services::a_project_without_patroni_is_attached_graded_and_imported,
    ),
    ("live::the_reference_project_passes_and_is_restored", live::the_reference_project_passes_and_is_restored),
    (
        "live::a_health_check_that_passes_on_replicas_is_reported_and_later_parts_are_skipped",
        live::a_health_check_that_passes_on_replicas_is_reported_and_later_parts_are_skipped,
    ),
    ("live::a_file_edited_after_the_build_is_reported", live::a_file_edited_after_the_build_is_reported),
    ("live::a_service_that_is_not_running_is_reported", live::a_service_that_is_not_running_is_reported),
    ("live::a_submission_is_graded_in_containers_of_its_own", live::a_submission_is_graded_in_containers_of_its_own),
    (
        "graded::compose_does_not_read_the_instructors_files_for_a_submission",
        graded::compose_does_not_read_the_instructors_files_for_a_submission,
    ),
    (
        "graded::a_project_that_scripts_put_together_gets_all_points",
        graded::a_project_that_scripts_put_together_gets_all_points,
    ),
    (
        "graded::a_cluster_whose_etcd_needs_a_password_gets_all_points",
        graded::a_cluster_whose_etcd_needs_a_password_gets_all_points,
    ),
    ("graded::the_output_of_a_failed_health_check_is_shown", graded::the_output_of_a_failed_health_check_is_shown),
    ("graded::the_log_of_a_failed_bootstrap_is_shown", graded::the_log_of_a_failed_bootstrap_is_shown),
    ("graded::a_proxy_without_statistics_gets_a_page", graded::a_proxy_without_statistics_gets_a_page),
    ("graded::an_asynchronous_cluster_gets_partial_points", graded::an_asynchronous_cluster_gets_partial_points),
    ("graded::a_proxy_without_its_file_gets_partial_points", graded::a_proxy_without_its_file_gets_partial_points),
    (
        "graded::a_failed_build_of_another_service_costs_nothing",
        graded::a_failed_build_of_another_service_costs_nothing,
    ),
    ("graded::a_proxy_that_cannot_start_gets_partial_points", graded::a_proxy_that_cannot_start_gets_partial_points),
    (
        "graded::a_cluster_whose_third_node_ends_is_left_to_a_person",
        graded::a_cluster_whose_third_node_ends_is_left_to_a_person,
    ),
    ("graded::a_quorum_behind_local_relays_gets_all_points", graded::a_quorum_behind_local_relays_gets_all_points),
    ("graded::the_nodes_start_after_zookeeper", graded::the_nodes_start_after_zookeeper),
    (
        "graded::a_generated_proxy_without_statistics_is_left_to_a_person",
        graded::a_generated_proxy_without_statistics_is_left_to_a_person,
    ),
];

pub fn trials() -> Vec<Trial> {
    let mut trials = crate::trials("attached", None, TOLD);
    trials.extend(crate::trials("attached", project::missing(), LIVE));
    trials.extend(crate::trials("attached", project::missing(), outcomes::TESTS));
    trials.extend(crate::trials("attached", project::missing(), class::TESTS));
    trials.extend(crate::trials("attached", project::missing(), marks::TESTS));
    trials.extend(crate::trials("attached", project::missing(), shield::TESTS));
    trials.extend(crate::trials("attached", project::missing(), confined::TESTS));
    trials.extend(assignments::trials());
    trials.extend(crate::trials(
        "attached",
        project::missing(),
        [
            ("secrets::no_marker_leaves", secrets::no_marker_leaves),
            ("secrets::no_value_of_an_ignored_file_leaves", secrets::no_value_of_an_ignored_file_leaves),
            ("graded::an_ignored_file_of_patroni_stays_private", secrets::an_ignored_file_of_patroni_stays_private),
        ],
    ));
    // It prints a table and checks nothing, so it runs only on request.
    trials.push(crate::trial("attached::live::twelve".to_owned(), live::twelve).with_ignored_flag(true));
    trials
}
