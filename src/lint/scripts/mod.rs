//! Rules for the commands and scripts with which containers start.

mod disk;
mod early_steps;
pub(crate) mod entry;
mod exec_form;
pub(crate) mod first_lines;
mod folders;
pub(crate) mod grammar;
pub(crate) mod launches;
pub(crate) mod lines;
mod outputs;
mod plain_standbys;
mod rendered;
pub(crate) mod required;
#[cfg(test)]
mod role_tests;
mod sed;
pub(crate) mod shell;
pub(crate) mod shell_syntax;
#[cfg(test)]
mod start_tests;
mod stops;
pub(crate) mod templates;
#[cfg(test)]
mod tests;
mod trace;
mod tree;
pub(crate) mod uncertain;
pub(crate) mod utilities;
mod values;
pub(crate) mod waits;
