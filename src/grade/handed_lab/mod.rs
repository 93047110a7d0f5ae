//! Submissions that are labs: a student's `lab.yaml` with `answers.yaml`. Only the topology and the answers are used.
//!
//! A lab file is untrusted. Its cluster runs without the other files of its folder, because its own templates could write
//! any configuration. The files of its services are only validated and compared.

pub mod services;

use std::path::Path;
use std::sync::Arc;

use labrun_lab::answers;
use labrun_lab::diagnostic::File;
use labrun_lab::library::{LAB_FILE, in_folder};
use labrun_lab::model::Topology;
use labrun_lab::{Diagnostic, LabError, Library, Loaded, load_text, load_text_in, yaml};
use serde_json::{Value, json};

use crate::course::Course;
use crate::digest::digest;
use crate::examine::mistake;
use crate::mark::Mistake;

fn text(dir: &Path) -> Result<String, Diagnostic> {
    let file = in_folder(dir).file(LAB_FILE)?;
    Ok(file.map(|file| file.text.clone()).unwrap_or_default())
}

/// Loads the lab of a student. Mistakes outside the topology, such as an unknown check, have no effect. If it has services,
/// the result has the files of the course.
pub fn load(dir: &Path, course: &Course) -> Result<Loaded, LabError> {
    let text = text(dir).map_err(|finding| LabError { lab: LAB_FILE.to_owned(), diagnostics: vec![finding] })?;
    let topology = parse(&text).map(|mut lab| lab["topology"].take()).unwrap_or_default();
    let mut nodes = topology["nodes"].as_object().into_iter().flat_map(|nodes| nodes.values());
    if !nodes.any(|node| node["kind"] == "service") {
        return load_text(LAB_FILE, &text)
            .or_else(|error| only_topology(&topology).or_else(|| in_given_lab(topology, course)).ok_or(error));
    }
    // The errors of the second attempt are not shown, because they could quote the instructor's files.
    let loaded = load_text_in(in_folder(dir), &text).or_else(|error| in_given_lab(topology, course).ok_or(error))?;
    Ok(Loaded { library: course.visible().library.clone(), ..loaded })
}

/// The content of a lab file.
fn parse(text: &str) -> Option<Value> {
    Some(yaml::parse(&Arc::new(File::new(LAB_FILE, text))).ok()?.to_value()).filter(Value::is_object)
}

/// The topology in the lab that students got. No built-in check fits every lab with services, or with a single server.
fn in_given_lab(topology: Value, course: &Course) -> Option<Loaded> {
    let mut lab = parse(&course.visible().source_text)?;
    lab["topology"] = topology;
    // A corrected topology no longer has the warnings about its mistake.
    lab["accept_warnings"] = json!([]);
    load_text_in(course.visible().library.clone(), &lab.to_string()).ok()
}

/// A topology as data, with what each service runs instead of the names of its files.
fn content(topology: &Topology, library: &Library) -> Value {
    let mut content = serde_json::to_value(topology).unwrap_or_default();
    for (name, node) in topology.service_nodes() {
        content["nodes"][name]["files"] = json!(services::program(node, library));
    }
    content
}

/// The topology in a lab with a single check, which every cluster with a standby can have.
fn only_topology(topology: &Value) -> Option<Loaded> {
    let lab = json!({
        "lab": "labrun/v1",
        "name": "topology",
        "title": "Topology",
        "lang": "en",
        "topology": topology,
        "parts": [{"id": "any", "title": "Any", "checks": [{"use": "replication"}]}],
    });
    // JSON is also YAML.
    load_text(LAB_FILE, &lab.to_string()).ok()
}

/// The mistakes because of which the lab cannot be started. Warnings can be the mistake that students have to find, so they
/// are left out.
pub fn examine(dir: &Path, course: &Course) -> Vec<Mistake> {
    let found = load(dir, course).map_err(|error| error.diagnostics).err().unwrap_or_default();
    let mut mistakes: Vec<_> = found.iter().filter(|finding| !finding.warning).map(mistake).collect();
    for file in mistakes.iter_mut().filter_map(|mistake| mistake.file.as_mut()) {
        *file = Path::new(file).strip_prefix(dir).unwrap_or(Path::new(file)).display().to_string();
    }
    mistakes
}

/// Whether the lab is still as the student got it: the same topology, and no answers.
pub fn is_untouched(dir: &Path, course: &Course) -> bool {
    let given = content(&course.visible().lab.file.topology, &course.visible().library);
    !has_answers(dir, course)
        && load(dir, course).is_ok_and(|own| content(&own.lab.file.topology, &in_folder(dir)) == given)
}

/// Whether the student has written anything into the file of answers.
fn has_answers(dir: &Path, course: &Course) -> bool {
    let mut findings = Vec::new();
    let answers = answers::read(&in_folder(dir), &course.graded().lab.file.questions, &mut findings);
    !answers.is_empty() || !findings.is_empty()
}

/// Whether the lab still has a wrong setting with which students got it. A failure is then no surprise.
pub fn has_given_mistake(dir: &Path, course: &Course) -> bool {
    fn remains(own: &Value, given: &Value, correct: &Value) -> bool {
        match (given.as_object(), correct.as_object()) {
            _ if given == correct => false,
            (Some(keys), Some(_)) => {
                let mut keys = keys
                    .keys()
                    .map(String::as_str)
                    .chain(correct.as_object().into_iter().flat_map(|keys| keys.keys().map(String::as_str)));
                keys.any(|key| remains(&own[key], &given[key], &correct[key]))
            }
            _ => own == given,
        }
    }
    let (Some(correct), Ok(own)) = (course.correct(), load(dir, course)) else { return false };
    let [given, correct] =
        [&course.visible().lab.file.topology, correct].map(|lab| content(lab, &course.visible().library));
    remains(&content(&own.lab.file.topology, &in_folder(dir)), &given, &correct)
}

/// The digest of what is graded. Other files of the submission can change without a new run.
pub fn digest_of(dir: &Path, course: &Course) -> String {
    let part = |name: &str| digest(&std::fs::read(dir.join(name)).unwrap_or_default());
    let mut parts = vec![part(LAB_FILE), part(answers::FILE)];
    if let Ok(own) = load(dir, course) {
        let programs = own.lab.file.topology.service_nodes().map(|(_, node)| services::program(node, &in_folder(dir)));
        parts.extend(programs.map(|program| json!(program).to_string()));
    }
    digest(parts.join(" ").as_bytes())
}

/// The first setting with a line break or another control character that the lab of the course does not have. In a
/// configuration file, such a text could add any other setting.
pub fn with_control_character(student: &Topology, course: &Topology) -> Option<String> {
    fn find(own: &Value, course: &Value, key: &str) -> Option<String> {
        match own {
            Value::String(text) => (text.contains(char::is_control) && own != course).then(|| key.to_owned()),
            Value::Array(items) => items.iter().enumerate().find_map(|(place, item)| find(item, &course[place], key)),
            Value::Object(keys) => keys.iter().find_map(|(key, value)| {
                let is_key = key.contains(char::is_control);
                if is_key { Some(key.escape_default().to_string()) } else { find(value, &course[key.as_str()], key) }
            }),
            _ => None,
        }
    }
    let value = |topology| serde_json::to_value(topology).unwrap_or_default();
    find(&value(student), &value(course), "topology")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use labrun_lab::library::builtin;

    use super::*;
    use crate::intake::project::lab_folders;

    fn write(dir: &Path, edit: (&str, &str)) {
        let text = builtin("labs/ha-postgres/lab.yaml").unwrap();
        assert!(text.contains(edit.0), "{}", edit.0);
        fs::create_dir_all(dir).unwrap();
        fs::write(dir.join(LAB_FILE), text.replacen(edit.0, edit.1, 1)).unwrap();
    }

    #[test]
    fn the_lab_is_found_by_its_name_even_if_it_has_mistakes() {
        let dir = tempfile::tempdir().unwrap();
        write(&dir.path().join("labs/01"), ("topology:", "topology"));
        write(&dir.path().join("labs/02"), ("name: ha-postgres", "name: other"));
        write(&dir.path().join("output/ha-postgres/runs/1"), ("topology:", "topology:"));
        fs::write(dir.path().join("output/ha-postgres/runs/1").join("run.json"), "{}").unwrap();
        assert_eq!(lab_folders(dir.path(), "ha-postgres"), [dir.path().join("labs/01")]);
        let course = Course::load("builtin:ha-postgres", None).unwrap();
        let examine = |dir: &Path| examine(dir, &course);
        let mistakes = examine(&dir.path().join("labs/01"));
        assert!(mistakes.iter().any(|mistake| mistake.line.is_some() && !mistake.is_warning), "{mistakes:?}");
        assert!(examine(&dir.path().join("labs/02")).is_empty());
        write(&dir.path().join("labs/03"), ("use: routing", "use: my-own-check"));
        assert!(examine(&dir.path().join("labs/03")).is_empty(), "only the topology counts");
        write(&dir.path().join("labs/03"), ("needs: [zoo]", "needs: [zo]"));
        assert!(!examine(&dir.path().join("labs/03")).is_empty());
    }

    #[test]
    fn a_lab_with_a_change_or_an_answer_is_not_untouched() {
        let instructor = tempfile::tempdir().unwrap();
        let question = "questions:\n  - {id: port, ask: {ru: \"Порт?\", en: \"Which port?\"}}\n";
        write(instructor.path(), ("questions:\n", question));
        let course = Course::of_lab(instructor.path()).unwrap();
        let student = tempfile::tempdir().unwrap();
        write(student.path(), ("title:", "# a comment\ntitle:"));
        assert!(is_untouched(student.path(), &course));
        fs::write(student.path().join(answers::FILE), "port: 1\n").unwrap();
        assert!(!is_untouched(student.path(), &course));
        fs::remove_file(student.path().join(answers::FILE)).unwrap();
        write(student.path(), ("synchronous_mode: true", "synchronous_mode: false"));
        assert!(!is_untouched(student.path(), &course));
    }

    #[test]
    fn the_given_mistake_is_recognized_among_other_changes() {
        let instructor = tempfile::tempdir().unwrap();
        let mistake = ("synchronous_mode: true", "synchronous_mode: false");
        write(instructor.path(), mistake);
        fs::rename(instructor.path().join(LAB_FILE), instructor.path().join(crate::course::GIVEN)).unwrap();
        write(instructor.path(), ("ttl: 30", "ttl: 30"));
        let course = Course::of_lab(instructor.path()).unwrap();
        let student = tempfile::tempdir().unwrap();
        write(student.path(), mistake);
        assert!(has_given_mistake(student.path(), &course));
        write(student.path(), ("ttl: 30", "ttl: 40"));
        assert!(!has_given_mistake(student.path(), &course));
    }

    #[test]
    fn a_setting_cannot_contain_other_settings() {
        let course = load_text("a", builtin("labs/ha-postgres/lab.yaml").unwrap()).unwrap().lab.file.topology;
        assert_eq!(with_control_character(&course, &course), None);
        let mut own = serde_json::to_value(&course).unwrap();
        own["defaults"]["haproxy"]["settings"]["check_path"] = Value::from("/\n    external-check command /bin/sh");
        let own = serde_json::from_value(own).unwrap();
        assert_eq!(with_control_character(&own, &course).as_deref(), Some("check_path"));
    }
}
