//! Finds settings of Patroni and PostgreSQL that start programs or name files. On the local backend, they would concern the
//! instructor's machine.

use labrun_lab::library::builtin;
use labrun_lab::model::Topology;
use serde_json::Value;

/// The reference lab, whose commands are harmless.
const REFERENCE: &str = "labs/ha-postgres/lab.yaml";
/// The endings and names of such settings.
const ENDINGS: [&str; 6] = ["_command", "_library", "_libraries", "_library_path", "_file", "_directory"];
const NAMES: [&str; 17] = [
    "before_stop",
    "bin_dir",
    "bin_name",
    "callbacks",
    "command",
    "config_dir",
    "create_replica_methods",
    "custom_conf",
    "dir",
    "external_pid_file",
    // A file of a PostgreSQL node can be a script, or the `.psqlrc` of a step.
    "files",
    "jit_provider",
    "method",
    "post_bootstrap",
    "post_init",
    "pre_promote",
    "watchdog",
];

/// The first such setting of a student that neither the labs of the course nor the reference lab have.
pub fn foreign(student: &Topology, course: &[&Topology]) -> Option<String> {
    let known = |topology: &Topology| {
        let mut found = Vec::new();
        collect(&serde_json::to_value(topology).unwrap_or_default(), &mut found);
        found
    };
    let reference = builtin(REFERENCE).unwrap_or_default();
    let own = known(student);
    let harmless: Vec<_> = course.iter().flat_map(|topology| known(topology)).collect();
    // A command of the reference lab is written on one line there.
    let is_known = |value: &Value| value.as_str().is_some_and(|text| !text.is_empty() && reference.contains(text));
    let is_foreign =
        |(key, value): &&(String, Value)| !is_known(value) && !harmless.contains(&(key.clone(), value.clone()));
    own.iter().find(is_foreign).map(|(key, _)| key.clone())
}

fn collect(value: &Value, found: &mut Vec<(String, Value)>) {
    match value {
        Value::Object(map) => {
            for (key, value) in map {
                // PostgreSQL ignores the case of a parameter's name.
                let name = key.to_lowercase();
                let is_one = NAMES.contains(&name.as_str()) || ENDINGS.iter().any(|ending| name.ends_with(ending));
                if is_one && !value.is_null() {
                    found.push((key.clone(), value.clone()));
                }
                collect(value, found);
            }
        }
        Value::Array(items) => items.iter().for_each(|item| collect(item, found)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use labrun_lab::load;
    use serde_json::json;

    use super::*;

    #[test]
    fn only_commands_that_the_course_does_not_have_are_foreign() {
        let course = load("builtin:ha-postgres").unwrap().lab.file.topology;
        assert_eq!(foreign(&course, &[&course]), None);
        let with = |parameter: &str, value: &str| {
            let mut topology = serde_json::to_value(&course).unwrap();
            topology["defaults"]["postgres"]["patroni"]["bootstrap"]["dcs"]["postgresql"]["parameters"][parameter] =
                json!(value);
            serde_json::from_value::<Topology>(topology).unwrap()
        };
        assert!(foreign(&with("Archive_Command", "curl example.org"), &[&course]).is_some());
        let archiving = with("archive_command", "curl example.org");
        assert_eq!(foreign(&archiving, &[&course]).as_deref(), Some("archive_command"));
        assert_eq!(foreign(&archiving, &[&course, &archiving]), None);
        let library = with("shared_preload_libraries", "/tmp/x.so");
        assert_eq!(foreign(&library, &[&course]).as_deref(), Some("shared_preload_libraries"));
        let mut with_file = serde_json::to_value(&course).unwrap();
        with_file["nodes"]["pg-master"]["files"] = json!({".psqlrc": {"text": "x"}});
        assert_eq!(foreign(&serde_json::from_value(with_file).unwrap(), &[&course]).as_deref(), Some("files"));
        assert_eq!(foreign(&with("work_mem", "8MB"), &[&course]), None);
    }
}
