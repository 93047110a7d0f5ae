//! The commands of labrun. Everything else is in crates of its own, which are available here as modules.
//!
//! `docs/architecture.md` shows how they depend on each other.

pub mod cli;
pub mod course;
pub mod explain;
pub mod mutants;

pub use {
    labrun_attach as attach, labrun_deploy as deploy, labrun_engine as engine, labrun_grade as grade,
    labrun_images as images, labrun_import as import, labrun_lab as lab, labrun_live as live,
    labrun_observe as observe, labrun_operation as operation, labrun_record as record, labrun_report as report,
    labrun_topology as topology, labrun_verify as verify,
};
