//! The conformance suite: the required behaviour of an agent, tested on real servers with labrun-agent, with Patroni
//! from PyPI, and with clusters that contain both. The expectations are the same in all cases. Where labrun-agent
//! differs intentionally, the scenario explains why.
//!
//! A test is called `STORE::CAST::SCENARIO`, for example `etcd::labrun::frozen_agent`; `select.rs` decides which ones
//! are listed. The ending `::own_ctl` means `labrun-agent ctl` in place of patronictl.
//! To run a single one: `cargo test -p labrun-agent --test conformance -- --exact NAME`.

mod harness;
mod scenarios;
mod select;

use std::process::ExitCode;

use select::{Level, Scenario, Traits};

/// The table of scenarios: `name` is a function in `scenarios/`, and the words after it are its [`Traits`].
macro_rules! scenarios {
    ($($module:ident :: $name:ident $(($($word:ident),*))?;)*) => {
        const SCENARIOS: &[Scenario] = &[$(Scenario {
            name: stringify!($name),
            traits: Traits { $($($word: true,)*)? ..Traits::NONE },
            perform: |cast, store, ctl| harness::stage::perform(stringify!($name), cast, store, ctl, scenarios::$module::$name),
        }),*];
    };
}

fn main() -> ExitCode {
    harness::wait::relax();
    // Scenarios that are not selected are omitted, and those that cannot run here are listed as ignored. The standard
    // test harness cannot decide this at run time.
    let (trials, skipped) = select::trials(SCENARIOS, Level::from_environment(), &select::stores_from_environment());
    if skipped > 0 {
        eprintln!(
            "{skipped} scenarios are skipped: they need root, etcd, or Patroni (LABRUN_PATRONI_DIR is its virtual environment)"
        );
    }
    if harness::cast::released_agent().is_none() {
        eprintln!("the scenario with an older labrun-agent is skipped: LABRUN_RELEASED_AGENT names that program");
    }
    labrun_test_runner::run("conformance", trials).unwrap()
}

scenarios! {
    bootstrap::bootstrap_layout;
    bootstrap::bootstrap_order;
    bootstrap::bootstrap_race;
    rest::rest_status_matrix;
    rest::rest_replica_lag;
    rest::rest_bodies;
    rest::rest_metrics;
    rest::rest_tags;
    rest::rest_wire;
    rest::rest_config;
    rest::rest_restart_filters;
    rest_order::changes_of_one_client (labrun);
    rest_order::changes_of_several_clients (labrun);
    replication::replication;
    replication::slots_on_replicas;
    replication::late_member;
    jobs::slow_copy;
    jobs::source_of_a_copy_is_lost (labrun, network, root);
    sync::synchronous_mode;
    sync::synchronous_node_count;
    sync::synchronous_mode_changes;
    sync::only_synchronous_standbys_promote;
    sync::synchronous_standby_leaves_first;
    sync::odd_names;
    sync_names::synchronous_names_by_alter_system (labrun);
    sync_names::strict_mode_does_not_count_on_nosync (labrun);
    handover::failover_to_an_asynchronous_standby;
    handover::scheduled_switchover_with_a_slow_shutdown;
    handover::switchover_right_after_failsafe_mode (labrun);
    failover::stop_leader (mixed);
    failover::stop_leader_asynchronous;
    failover::crash_postmaster;
    failover::crash_replica;
    failover::kill_node;
    failover::restart_killed_agent;
    failover::leader_without_keys;
    failover::rejoin_with_rewind;
    failover::rejoin_while_nobody_writes;
    archive::rewind_archives_first;
    archive::rewind_restores_from_the_archive (labrun_first);
    archive::clusters_change_roles_by_an_archive;
    shared_archive::rewound_standby_archives_nothing_of_the_leader (labrun);
    shared_archive::promoted_standby_archives_no_former_timeline (labrun);
    shared_archive::half_a_file_in_the_archive (labrun);
    swap::swap_in_place (mixed);
    swap::adopt_running_leader;
    hidden_server::server_of_another_group (labrun, root);
    hidden_server::hidden_session_outlives_its_postmaster (labrun, root);
    hidden_server::server_that_cannot_be_identified (labrun, root);
    ctl::ctl_reads (ctl);
    ctl::ctl_edit_config (ctl);
    ctl::ctl_switchover (ctl);
    ctl::ctl_switchover_refused (ctl);
    ctl::ctl_failover (ctl);
    ctl::ctl_restart (ctl);
    ctl::ctl_reload (ctl);
    ctl::ctl_reinit (ctl);
    ctl::ctl_pause (ctl);
    ctl::ctl_flush (ctl);
    ctl::ctl_remove (ctl);
    own_ctl::same_output_as_patronictl (labrun, ctl);
    own_ctl::own_ctl_refusals (labrun);
    schedule::scheduled_switchover;
    schedule::scheduled_restart;
    schedule::schedule_refused;
    pause::pause_leaves_postgres_alone;
    pause::pause_outlives_agent;
    pause::timeline_of_a_standby_alone;
    pause::pause_switchover;
    pause::pause_without_store;
    pause::pause_restart_and_reinitialize;
    dynamic::dynamic_configuration;
    dynamic::dynamic_parameters_that_postgres_refuses;
    dynamic::replica_with_less_room;
    dynamic::dynamic_pg_hba;
    dynamic::log_to_a_folder;
    dynamic::local_goes_before_dynamic;
    dynamic::environment_goes_first;
    dynamic::ttl_changes;
    dynamic::validate_config;
    dynamic::generate_config;
    dynamic::namespace;
    reload::pending_restart_only_if_it_helps (labrun);
    reload::reload_loses_no_parameter (labrun);
    roles::settings_follow_the_role (labrun);
    roles::settings_of_a_standby_leader (labrun);
    roles::rewind_options (labrun);
    deployed::forms_of_deployment_tools (labrun);
    deployed::systemd_notifications (labrun);
    deployed::configuration_without_a_file (labrun);
    deployed::etcd_user_of_one_cluster (labrun, etcd);
    clients::log_that_nobody_reads (labrun);
    clients::rest_tls_with_rude_clients (labrun);
    priority::failover_priority;
    priority::tag_nofailover;
    priority::failover_after_a_race;
    priority::tags_that_contradict;
    priority::tag_noloadbalance;
    priority::tag_nosync_and_sync_priority;
    priority::tag_clonefrom;
    priority::cascading_replication;
    priority::cascading_failover;
    priority::tag_nostream;
    quorum::quorum_commit;
    quorum::quorum_of_two;
    quorum::quorum_needs_votes;
    quorum::quorum_there_and_back;
    quorum::quorum_switches;
    quorum::strict_synchronous_mode;
    quorum::maximum_lag_on_syncnode;
    slots::permanent_slots;
    slots::permanent_slots_change;
    slots::ignore_slots;
    slots::member_slots_ttl;
    slot_wal::logical_slot_on_a_new_standby (labrun);
    slot_upkeep::slots_with_unusual_tags (labrun);
    slot_upkeep::logical_slot_in_a_busy_database (labrun);
    standby_faults::standby_cluster_follows_a_raised_limit (labrun);
    standby_faults::standby_leader_fails_while_its_replica_lags (labrun);
    standby_faults::standby_cluster_after_a_remote_failover (labrun);
    standby_faults::standby_cluster_without_its_remote_primary (labrun);
    standby_faults::standby_cluster_of_a_standby (labrun);
    standby::standby_cluster;
    standby::standby_cluster_promoted;
    standby::ctl_demote_and_promote_cluster (ctl);
    custom::custom_bootstrap;
    custom::custom_bootstrap_recovers;
    custom::custom_bootstrap_fails;
    custom::post_bootstrap;
    custom::post_bootstrap_fails;
    custom::create_replica_methods;
    custom::basebackup_options;
    custom::callbacks_are_called;
    role_changes::primary_with_damaged_data (labrun);
    role_changes::roles_changed_by_hand (labrun);
    custom::pre_promote;
    custom::before_stop;
    data_directories::separate_wal_and_tablespace (labrun);
    data_directories::parent_is_not_writable (labrun);
    data_directories::data_directory_comes_and_goes (labrun);
    data_directories::damaged_data_is_repaired_or_copied (labrun);
    repairs::own_files_are_written_again (labrun);
    repairs::repairs_before_a_start (labrun);
    repairs::repairs_before_a_rewind (labrun);
    repairs::misread_password (labrun);
    data_logins::superuser_logs_in_only_locally (labrun);
    data_logins::user_of_pg_rewind (labrun);
    data_logins::recovery_settings_of_a_standby (labrun);
    data_logins::passwords_are_set_without_pgaudit (labrun);
    data_rewinds::failed_rewind_keeps_the_data (labrun);
    data_rewinds::no_copy_against_the_setting (labrun);
    data_rewinds::leader_still_in_recovery (labrun);
    data_rewinds::adopted_standby_has_diverged (labrun);
    data_rewinds::standby_receives_a_timeline_that_it_cannot_replay (labrun);
    data_rewinds::output_of_a_failed_crash_recovery (labrun);
    data_restores::custom_bootstrap_keeps_access_rules (labrun);
    data_restores::point_in_time_recovery (labrun);
    data_restores::replica_from_a_backup (labrun);
    data_restores::standby_cluster_resumes_and_rewinds (labrun);
    slow_disk::standby_with_a_slow_disk (labrun);
    slow_disk::agent_with_a_slow_disk (labrun);
    outage::short_outage;
    outage::outage_within_lease;
    outage::ensemble;
    outage::long_outage;
    outage::primary_stops_within_its_lease (labrun);
    outage::store_restarts (labrun);
    outage::failsafe_mode;
    outage::failsafe_needs_everyone;
    outage::failsafe_moves_slots_on;
    outage::failsafe_requests;
    store_loss::store_created_again (labrun);
    store_loss::agents_start_with_an_empty_store (labrun);
    store_loss::stale_member_key_with_an_open_port (labrun);
    store_loss::keys_overwritten_or_deleted (labrun);
    store_loss::sync_key_lost_with_the_leader (labrun);
    store_loss::store_restored_with_early_takeover (labrun);
    store_loss::store_restored_after_a_switchover (labrun);
    store_loss::store_created_again_unseen (labrun, network, root);
    store_loss::store_created_again_unseen_by_both (labrun, network, root);
    store_refusals::store_rejects_writes (labrun);
    watchdog::watchdog;
    watchdog::watchdog_required;
    watchdog::watchdog_before_an_early_takeover (labrun);
    watchdog::watchdog_resets_a_paused_leader (labrun);
    secure::rest_authentication (ctl);
    secure::rest_allowlist;
    secure::rest_tls (ctl);
    secure::rest_tls_required;
    secure::rest_tls_reload;
    secure::one_certificate_for_all;
    secure::odd_passwords;
    zookeeper::zookeeper_tls (ctl, zookeeper);
    zookeeper::zookeeper_acls (zookeeper);
    zookeeper::zookeeper_chroot (zookeeper);
    zookeeper::zookeeper_garbage (zookeeper);
    bad::duplicate_name;
    bad::foreign_system_identifier;
    bad::foreign_folder;
    bad::wrong_replication_password;
    bad::bad_yaml;
    bad::bad_bodies;
    bad::full_disk (root);
    bad::refusals;
    lease::frozen_agent;
    lease::killed_agent;
    lease::agent_replaced_within_lease;
    lease::killed_agent_without_store;
    lease::paused_node;
    lease::hung_postgres;
    waits::quorum_switchover_with_a_lost_standby (labrun);
    waits::switchover_is_called_off (labrun);
    waits::consumer_does_not_confirm (labrun);
    waits::consumer_would_lose_its_slot (labrun);
    waits::consumer_stalls_a_shutdown (labrun);
    waits::switchover_with_blocked_replay (labrun);
    waits::takeover_with_blocked_replay (labrun);
    waits::takeover_with_a_hung_archive (labrun);
    waits::hung_archive_in_asynchronous_mode (labrun);
    waits::slow_archive_has_the_next_timeline (labrun);
    waits::failing_archive_loses_no_wal (labrun);
    slow_waits::subscriber_inside_a_large_transaction (labrun);
    slow_waits::slow_session (labrun);
    slow_waits::slow_checkpoint (labrun);
    slow_waits::slow_candidate_of_a_switchover (labrun);
    slow_waits::slow_candidate_of_a_leader_that_ends (labrun);
    slow_waits::slow_standby_in_a_restart (labrun);
    slow_waits::slow_archive_command (labrun);
    slow_waits::slow_restore_command (labrun);
    slow_waits::slow_replay (labrun);
    shutdown::archiver_hangs (labrun);
    shutdown::shutdown_waits_for_a_frozen_standby (labrun);
    shutdown::shutdown_stalls (labrun);
    shutdown::stop_timeout (labrun);
    shutdown::silent_client_during_a_shutdown (labrun);
    shutdown::recovery_of_a_backend_takes_too_long (labrun);
    connections::all_connections_are_taken (labrun);
    connections::only_the_agent_is_delayed (labrun);
    connections::defaults_of_sessions (labrun);
    children::surroundings_of_postgres (labrun);
    children::history_follows_the_callback (labrun);
    restart::rewind_after_a_crash (labrun);
    restart::new_copy_if_rewind_fails (labrun);
    restart::killed_during_bootstrap_and_copy (labrun);
    restart::no_position_before_own_wal_is_read (labrun);
    promotion::switchover_by_the_failover_key (labrun);
    promotion::promotion_without_retry_interval (labrun);
    promotion::promotion_keeps_failing (labrun);
    setup::config_dir (labrun);
    setup::foreign_folder_without_cluster (labrun);
    setup::wrong_superuser_password (labrun);
    setup::invalid_dynamic_values (labrun);
    setup::initdb_fails (labrun);
    setup::exit_codes (labrun);
    setup::root_is_refused (labrun, root);
    takeover::early_takeover (labrun);
    takeover::no_takeover_from_a_live_leader (labrun);
    takeover::asynchronous_takeover (labrun);
    takeover::quorum_takeover_without_fencing (labrun);
    takeover::takeover_right_after_failsafe_mode (labrun);
    takeover::expired_promise_is_removed (labrun);
    route::route_without_health_checks (labrun);
    route::route_agrees_with_a_twin (labrun);
    route::route_beside_other_servers (labrun);
    route::route_in_failsafe_mode (labrun);
    pooler::pooler_switchovers (labrun);
    pooler::pooler_planned_stops (labrun);
    pooler::pooler_limits (labrun);
    pooler::pooler_mistakes (labrun);
    pooler::pooler_without_route (labrun);
    pooler::pooler_failover (labrun);
    pooler::pooler_other_pools (labrun);
    pooler::pooler_long_names (labrun);
    pooler::pooler_keeps_settings (labrun);
    pooler::pooler_before_haproxy (labrun);
    pooler::pooler_before_other_haproxy (labrun);
    pooler::pooler_with_patroni (labrun, ctl);
    pooler::pooler_with_a_released_agent (labrun, released);
    zookeeper_client::zookeeper_writes (labrun, zookeeper);
    zookeeper_client::zookeeper_3_4_writes (labrun, zookeeper);
    zookeeper_client::zookeeper_new_session (labrun, zookeeper);
    zookeeper_servers::zookeeper_sasl (labrun, zookeeper);
    zookeeper_servers::zookeeper_long_tick (labrun, zookeeper);
    zookeeper_servers::zookeeper_with_fewer_transactions (labrun, zookeeper);
    etcd_members::etcd_on_fewer_machines (labrun, etcd);
    etcd_members::etcd_members_replaced (labrun, etcd);
    etcd_login::etcd_users_and_client_certificates (labrun, etcd);
    etcd_login::etcd_certificates_renewed (labrun, etcd);
    etcd_client::etcd_writes (labrun, etcd);
    etcd_client::etcd_hung_server_and_login (labrun, etcd);
    etcd_client::etcd_new_settings (labrun, etcd);
    etcd_client::etcd_certificate (labrun, etcd);
    etcd::etcd_server_lost (labrun, etcd);
    etcd::etcd_with_patroni (labrun, etcd, ctl);
    etcd_loss::etcd_leader_hangs (labrun, etcd);
    etcd_loss::etcd_answer_is_lost (labrun, etcd);
    machines::machine_of_a_standby_lost (labrun, etcd, network, root);
    machines::machine_of_the_primary_lost (labrun, etcd, network, root);
    versions::takeover_beside_a_released_agent (labrun, network, root, released);
    versions::takeover_beside_patroni (labrun, etcd, network, root, ctl);
    faults::random_faults (network);
    faults::faults_are_noticed (network, root);
    overload::overload (overload);
}
