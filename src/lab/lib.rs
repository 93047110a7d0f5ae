//! The lab format: the model of `lab.yaml`, its validation and its JSON Schema.

pub mod answers;
pub mod catalogue;
pub mod declared;
pub mod design;
mod duration;
mod faults;
mod files;
mod init;
mod load;
mod meaning;
pub mod model;
mod one_of;
pub mod order;
pub mod results;
pub mod schema;
pub mod steps;
pub mod templates;
mod topology;
pub mod types;
mod valid;
mod validate;

pub use faults::table as fault_table;
pub use files::library::Library;
pub use files::new_folder::{NewFile, add_to_folder, into_new_folder};
pub use files::{dockerfile, encoding, library, on_disk};
pub use init::{FOR_GRADING, REFERENCE, init, name_of, students_copy, valid_name, write_lab};
pub use labrun_expr as expr;
pub use labrun_formats::health_path::HealthPath;
pub use labrun_locale as locale;
pub use labrun_locale::{Bilingual, Text, bilingual, localized, text};
pub use labrun_yaml as yaml;
pub use labrun_yaml::diagnostic::{Code, Diagnostic, LabError};
pub use labrun_yaml::{diagnostic, indentation, secrets};
pub use load::{
    Outline, for_projects, included_check, load, load_changed, load_outline, load_text, load_text_in, on_topology,
    with_checks_of, with_topology,
};
pub use meaning::{MAX_NODES, RESERVED, ROLES, reserved_roles};
pub use model::in_place;
pub use steps::damage;
pub use topology::kinds::haproxy::entry_points;
pub use topology::kinds::pgbouncer::pooler;
pub use topology::kinds::project_files;
pub use topology::{clusters, kinds, patroni_keys, places, settings, stores};
pub use valid::resolve::check_as_run;
pub use valid::{Check, ChecksFrom, Lab, Loaded, Part};
pub use validate::{Kind, Validation, validate};

#[cfg(test)]
mod expression_tests;
#[cfg(test)]
mod tests;
