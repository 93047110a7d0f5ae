//! The table of scenarios. Those about the WAL archive and the data directory are in [`data`].

use crate::select::{Scenario, Traits};
use crate::{harness, scenarios};

/// `name` is a function in `scenarios/`, and the words after it are its [`Traits`].
macro_rules! scenarios {
    ($($module:ident :: $name:ident $(($($word:ident),*))?;)*) => {
        pub const SCENARIOS: &[Scenario] = &[$(Scenario {
            name: stringify!($name),
            module: stringify!($module),
            traits: Traits { $($($word: true,)*)? ..Traits::NONE },
            perform: |name, cast, store, ctl| harness::stage::perform(name, cast, store, ctl, scenarios::$module::$name),
        }),*];
    };
}

pub mod data;

/// The modules whose scenarios never disturb the store or the network, and are not about the store's client.
pub const FOR_ANY_STORE: &[&str] = &[
    "archive_away",
    "archive_end",
    "archive_wait",
    "bad",
    "broken_wal",
    "checkpointer",
    "clients",
    "connections",
    "consumers",
    "ctl_query",
    "ctl_waits",
    "custom",
    "data_directories",
    "data_logins",
    "data_restores",
    "flushes",
    "lost_archive",
    "lost_slots",
    "lost_source",
    "name_clashes",
    "padding",
    "password_file",
    "preparation",
    "priority",
    "quorum",
    "repairs",
    "replaying_standby",
    "replication",
    "rest",
    "restart",
    "role_changes",
    "roles",
    "schedule",
    "server_version",
    "setup",
    "sites",
    "slot_upkeep",
    "slot_wal",
    "slots",
    "slow_disk",
    "standby",
    "standby_faults",
    "swap",
    "sync",
    "sync_names",
    "timelines",
];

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
    sites::failover_stays_at_the_site (mixed);
    sites::switchover_to_a_site (ctl);
    sites::synchronous_cross_site;
    sites::remote_only_survives_the_loss_of_a_site (labrun);
    sites::copy_from_the_own_site;
    sites::new_strict_cluster_commits_nothing_alone (labrun);
    server_version::synchronized_standby_slots;
    sync_names::synchronous_names_by_alter_system (labrun);
    sync_names::strict_mode_does_not_count_on_nosync (labrun);
    name_clashes::same_name_in_standby_site (labrun);
    name_clashes::same_name_without_slots (labrun);
    name_clashes::same_name_in_a_quorum (labrun);
    name_clashes::same_name_in_strict_mode (labrun);
    name_clashes::own_sender_without_a_slot (labrun);
    name_clashes::long_member_name (labrun);
    handover::failover_to_an_asynchronous_standby;
    handover::scheduled_switchover_with_a_slow_shutdown;
    handover::switchover_with_long_names;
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
    ctl_query::query_obeys_variables (ctl);
    ctl_query::query_refuses_variables (labrun);
    ctl_query::query_checks_the_role (ctl);
    ctl_scripts::ctl_script_habits (ctl);
    ctl_scripts::ctl_without_the_key (ctl);
    ctl_scripts::ctl_trusts_the_system (ctl);
    ctl_scripts::ctl_unmet_condition (ctl);
    ctl_scripts::ctl_named_zone (labrun);
    ctl_scripts::ctl_foreign_sections (labrun);
    ctl_waits::pause_with_a_lost_member (labrun);
    ctl_waits::reinit_that_keeps_failing (mixed);
    ctl_waits::reinit_that_is_slow (labrun);
    schedule::scheduled_switchover;
    schedule::scheduled_restart;
    schedule::schedule_refused;
    pause::pause_leaves_postgres_alone;
    pause::switchover_in_a_pause_without_the_leaders_agent (labrun);
    pause::primary_without_the_lease_hangs_after_a_pause (labrun);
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
    quorum_changes::quorum_shrinks_to_a_lagging_standby (labrun);
    quorum_changes::quorum_outlasts_its_mode (labrun);
    quorum_changes::quorum_changes_count_and_members (labrun);
    quorum_changes::second_term_of_a_leader (labrun);
    quorum::strict_synchronous_mode;
    quorum::maximum_lag_on_syncnode;
    slots::permanent_slots;
    slots::permanent_slots_change;
    slots::ignore_slots;
    slots::member_slots_ttl;
    lost_slots::lost_slots_are_replaced (labrun);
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
    standby::standby_cluster_with_a_port_for_each_host (labrun);
    standby::ctl_demote_and_promote_cluster (ctl);
    role_changes::primary_with_damaged_data (labrun);
    role_changes::roles_changed_by_hand (labrun);
    server_version::defaults_of_the_servers_version (labrun);
    slow_disk::standby_with_a_slow_disk (labrun);
    slow_disk::agent_with_a_slow_disk (labrun);
    flushes::promise_is_flushed (labrun);
    flushes::synchronous_standbys_are_flushed (labrun);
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
    store_loss::store_restored_behind_a_failsafe_leader (labrun, network, root);
    store_loss::failsafe_key_overwritten_behind_the_leader (labrun, network, root);
    store_loss::vote_from_before_the_new_sync_key (labrun, network, root);
    store_refusals::store_rejects_writes (labrun);
    store_refusals::leader_stops_after_rejected_writes (labrun);
    watchdog::watchdog;
    watchdog::watchdog_required;
    watchdog::watchdog_before_an_early_takeover (labrun);
    watchdog::watchdog_resets_a_paused_leader (labrun);
    watchdog_resets::watchdog_in_an_outage_of_the_store (labrun);
    watchdog_resets::watchdog_in_failsafe_mode (labrun);
    watchdog_resets::watchdog_after_failed_promotions (labrun);
    watchdog_resets::watchdog_during_a_slow_stop (labrun);
    watchdog_resets::watchdog_of_a_standby_leader (labrun);
    watchdog_settings::watchdog_follows_the_times (labrun);
    watchdog_settings::required_watchdog_follows_the_times (labrun);
    watchdog_settings::leader_loses_its_required_watchdog (labrun);
    watchdog_settings::watchdog_that_does_not_identify_itself (labrun);
    secure::rest_authentication (ctl);
    secure::rest_allowlist;
    secure::rest_tls (ctl);
    secure::rest_tls_required;
    secure::rest_tls_reload;
    tls_reloads::certificate_expiry_is_a_metric;
    tls_reloads::rest_tls_survives_a_bad_reload (labrun);
    secure::one_certificate_for_all;
    secure::odd_passwords;
    zookeeper::zookeeper_tls (ctl, zookeeper);
    zookeeper::zookeeper_acls (zookeeper);
    zookeeper::zookeeper_chroot (zookeeper);
    zookeeper::zookeeper_garbage (zookeeper);
    bad::duplicate_name;
    identity::twin_of_a_stalled_leader (labrun);
    identity::leader_key_taken_by_a_twin (labrun);
    identity::renamed_node_after_a_double_failure (labrun);
    identity::renamed_node_replaces_a_standby (labrun);
    identity::leader_returns_with_evidence (labrun);
    identity::leader_returns_without_evidence (labrun);
    store_loss::store_restored_while_the_agents_are_stopped (labrun);
    sync_names::standby_lost_while_the_agent_gets_no_answers (labrun);
    progress::failsafe_cluster_moves;
    progress::failsafe_cluster_moves_after_a_kill;
    progress::failsafe_node_moves;
    progress::hung_leader_is_lost;
    progress::hung_leader_is_replaced (labrun);
    progress::idle_standby_reconnects;
    progress::temporary_receiver_slot;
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
    short_lease::lease_follows_ttl_and_loop_wait (labrun, etcd);
    short_lease::node_with_a_watchdog_keeps_the_whole_lease (labrun, etcd);
    short_lease::frozen_agent_with_a_short_lease (labrun_first, mixed, etcd);
    short_lease::failsafe_mode_with_a_short_lease (mixed, etcd);
    short_lease::stalled_postgres_with_a_short_lease (labrun, etcd);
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
    preparation::sender_of_a_subscriber_times_out (labrun);
    preparation::subscriber_stalls_after_the_checks (labrun);
    preparation::commit_during_the_last_wait (labrun);
    preparation::agent_is_killed_during_the_stop (labrun);
    preparation::crash_during_the_shutdown (labrun);
    preparation::slow_subscriber_on_a_socket (labrun);
    preparation::leader_ends_after_its_subscriber (labrun);
    preparation::only_one_candidate_shows_its_slot (labrun);
    preparation::sender_of_the_candidate_times_out (labrun);
    preparation::switchover_skips_a_used_timeline (labrun);
    preparation::switchover_with_a_silent_archive (labrun);
    preparation::archiver_only_logs_its_attempts (labrun);
    consumers::switchover_with_an_abandoned_slot;
    consumers::switchover_with_a_periodic_consumer;
    consumers::consumer_confirms_only_changes (labrun);
    consumers::switchover_with_a_prompt_consumer;
    consumers::stop_with_a_periodic_consumer;
    replaying_standby::standby_that_is_ahead_is_still_replaying (labrun);
    checkpointer::standby_returns_in_a_checkpoint (labrun);
    checkpointer::voter_returns_in_a_checkpoint (labrun);
    checkpointer::standby_returns_after_a_switchover (labrun);
    checkpointer::standby_returns_in_a_spread_checkpoint (labrun);
    checkpointer::strict_promotion_in_a_restartpoint (labrun);
    leftovers::crash_long_after_a_failed_restart (labrun);
    leftovers::reinit_of_an_empty_directory (labrun);
    leftovers::leader_starts_with_a_replaced_configuration (labrun);
    leftovers::commits_of_a_bootstrap_wait_for_nobody (labrun);
    leftovers::slow_standby_reports_its_position_in_a_race (labrun);
    leftovers::leader_without_keys_answers_slowly (labrun);
    password_file::password_file_shared_with_patroni (labrun, ctl);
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
    shutdown::restart_with_a_start_timeout_of_zero (labrun);
    shutdown::silent_client_during_a_shutdown (labrun);
    shutdown::recovery_of_a_backend_takes_too_long (labrun);
    interruptions::store_is_lost_during_a_restart (labrun);
    interruptions::reinitialize_during_a_restart (labrun);
    interruptions::stop_with_a_hung_store_and_clients (labrun);
    interruptions::postgres_ends_at_once (labrun);
    interruptions::standby_is_stopped_in_a_pause (labrun);
    connections::all_connections_are_taken (labrun);
    connections::full_standby_has_the_lease (labrun);
    connections::full_primary_hangs (labrun);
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
    promotion::role_during_a_promotion (labrun);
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
    etcd_v2::moved_from_etcd_v2 (labrun, etcd, ctl, etcdctl);
    etcd_v2::moved_from_etcd_v2_with_mistakes (labrun, etcd, ctl, etcdctl);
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
