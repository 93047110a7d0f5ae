//! Tests with whole projects. `cases` has the functions that change a working project and compare the findings.

mod cases;
mod causes;
mod certainty;
mod compose;
mod compose_values;
mod damaged_files;
mod equivalent_forms;
mod examples;
mod forms;
mod labs;
mod mistakes;
mod model;
mod newer_versions;
mod proxies;
mod routing;
mod scripts;
mod settings;
mod store_usage;
mod stores;
mod styles;
mod typical;
mod unusual_forms;
