//! Rules about the structure of the sources and the docs that no compiler checks.
//!
//! A rule is a function from files to the violations in them. One test applies it to the project, and another one to
//! files that violate it.

mod checks_page;
mod code;
mod crate_layers;
mod files;
mod generated;
mod layers;
mod messages;
mod pages;
mod rust_version;
mod sources;
