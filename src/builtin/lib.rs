//! The files that are compiled into `labrun`. Only the program depends on this crate, so an edit of them compiles no
//! other library again.

/// The files with their paths from the project's root, sorted by path.
pub static FILES: &[(&str, &str)] = &include!(concat!(env!("OUT_DIR"), "/files.rs"));
