//! The table of rules. Each line is a file in the folder of its group, with a constant `RULE`.

use crate::Rule;

macro_rules! table {
    ($($group:ident { $($rule:ident,)* })*) => {
        $(pub(crate) mod $group {
            $(pub(crate) mod $rule;)*
        })*

        /// All rules. Their order matters only for the reference page.
        pub static RULES: &[Rule] = &[$($($group::$rule::RULE,)*)*];
    };
}

table! {
    files {
        unreadable_file,
        file_too_large,
        invalid_yaml,
        indentation_lost,
        compose_file_not_found,
        env_file_missing,
        env_file_syntax,
        script_line_ends,
        included_file_missing,
        configuration_not_in_container,
    }
    compose {
        compose_syntax,
        compose_value,
        undefined_name,
        service_option,
        relative_mount_target,
        container_name_twice,
        dependency_cycle,
        fixed_address,
        no_common_network,
        external_resource,
        port_published_twice,
        port_in_use,
        port_without_listener,
    }
    cluster {
        service_missing,
        patroni_missing,
        store_missing,
        proxy_missing,
        too_few_nodes,
    }
    images {
        dockerfile_missing,
        unknown_instruction,
        copy_source_missing,
        image_withdrawn,
        packages_archived,
        apt_key_removed,
        pip_outside_venv,
        patroni_not_in_image,
        postgres_not_in_image,
        runs_as_root,
        bin_dir,
    }
    haproxy {
        haproxy_syntax,
        haproxy_file_ends,
        haproxy_version,
        proxy_starts_first,
        unknown_server,
        health_check_role,
        health_check_expects_master,
        server_not_checked,
        server_port,
        server_protocol,
        node_without_server,
        http_mode,
        loopback_bind,
        entry_port_not_published,
        sessions_not_closed,
        short_idle_timeout,
    }
    patroni {
        ignored_key,
        key_twice,
        section_not_mapping,
        cluster_parameter_on_node,
        ignored_variable,
        variable_in_address,
        variable_taken_literally,
        setting_missing,
        invalid_value,
        value_type,
        bootstrap_missing,
        initdb_option,
        parameter_refused,
    }
    replication {
        node_name,
        different_scopes,
        listen_address,
        connect_address_missing,
        connect_address,
        rest_address,
        replication_user_missing,
        credentials_missing,
        different_credentials,
        hba_syntax,
        hba_rejects_replicas,
        hba_rejects_patroni,
        hba_rejects_clients,
    }
    failover {
        nobody_may_lead,
        no_synchronous_standby,
        watchdog_required,
        no_spare_standby,
        lease_timing,
        rewind_cannot_work,
        rewind_disabled,
    }
    data {
        data_without_volume,
        shared_data_directory,
        data_in_host_folder,
    }
    store {
        store_not_configured,
        store_address,
        second_store_ignored,
        different_stores,
        separate_store_servers,
        store_server_count,
        etcd_v2_unavailable,
        etcd_v2_obsolete,
        etcd_option,
        etcd_peers,
        etcd_client_address,
        zookeeper_variable,
    }
}
