//! Rules for the settings of Patroni and PostgreSQL, and for the data of the nodes.

pub(crate) mod access;
pub(crate) mod addresses;
pub(crate) mod bootstrap;
mod bootstrap_sql;
#[cfg(test)]
pub(crate) mod certainty_tests;
pub(crate) mod cloning;
pub(crate) mod data;
pub(crate) mod early_roles;
mod empty_settings;
mod fatal_values;
pub(crate) mod hba;
pub(crate) mod hba_logins;
mod hba_networks;
pub(crate) mod intended;
pub(crate) mod keys;
pub(crate) mod libraries;
pub(crate) mod modes;
pub(crate) mod node_users;
pub(crate) mod other_hosts;
pub(crate) mod parameters;
pub(crate) mod plain;
pub(crate) mod postgres_conf;
mod preparation;
pub(crate) mod privileges;
pub(crate) mod recovery;
pub(crate) mod resources;
#[cfg(test)]
mod setting_tests;
pub(crate) mod settings;
pub(crate) mod shared_data;
mod spilo_start;
pub(crate) mod spilo_users;
#[cfg(test)]
mod tests;
pub(crate) mod tls;
pub(crate) mod values;
pub(crate) mod variables;
pub(crate) mod written;
