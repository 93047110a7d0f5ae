use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use labrun_lab::model::Lang;
use tempfile::TempDir;

use super::*;

const LAB: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/deploy/labs/services");

/// A copy of the lab with services, in which a text is replaced.
fn edited(file: &str, from: &str, to: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    assert!(Command::new("cp").arg("-r").arg(format!("{LAB}/.")).arg(dir.path()).status().unwrap().success());
    edit(&dir.path().join(file), from, to);
    dir
}

fn edit(file: &Path, from: &str, to: &str) {
    let text = fs::read_to_string(file).unwrap_or_default();
    assert!(text.contains(from), "{from}");
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, text.replacen(from, to, 1)).unwrap();
}

fn prepared(student: &Path, course: &Course) -> Result<Loaded, String> {
    let subject = Subject {
        root: std::path::Path::new(""),
        order: 0,
        has_writable_mounts: false,
        permit: None,
        project: student,
        name: "anna",
        output: student,
        runs: student,
        logs: student,
        sources: &Default::default(),
        limit: Duration::ZERO,
    };
    prepare(&subject, course).map(|(loaded, _)| loaded).map_err(|ran| match *ran {
        Ran::Unsuitable(why) => why.get(Lang::En).to_owned(),
        _ => panic!("another result"),
    })
}

#[test]
fn a_service_with_anything_of_a_students_own_goes_to_a_person() {
    let course = Course::of_lab(Path::new(LAB)).unwrap();
    for (file, from, to, service) in [
        ("lab.yaml", "[./write]", "[touch, mine]", "writer"),
        ("lab.yaml", "environment: {", "environment: {LD_PRELOAD: mine.so, ", "writer"),
        ("lab.yaml", "{exec: [./visit]}", "{exec: [touch, mine]}", "visitor"),
        ("lab.yaml", "tools: {bash: bash}", "tools: {mine: bash}", "web"),
        ("lab.yaml", "{copy: files/write}", "{text: mine}", "writer"),
        ("lab.yaml", "{copy: files/write}", "{copy: given.yaml}", "writer"),
        ("lab.yaml", "{site: www}", "{site: bin}", "web"),
        ("lab.yaml", "  nodes:\n", "  nodes:\n    mine: {kind: service, program: {command: [touch, mine]}}\n", "mine"),
        ("files/write", "echo written", "touch mine", "writer"),
        ("files/haproxy.cfg", "defaults", "program mine\n    command touch mine\ndefaults", "web"),
    ] {
        let student = edited(file, from, to);
        fs::write(student.path().join("given.yaml"), "").unwrap();
        let why = prepared(student.path(), &course).unwrap_err();
        assert!(why.starts_with(&format!("the service `{service}` or its files differ")), "{to}: {why}");
        assert!(!handed_lab::is_untouched(student.path(), &course), "{to}");
        assert_ne!(handed_lab::digest_of(student.path(), &course), handed_lab::digest_of(Path::new(LAB), &course));
    }
}

#[test]
fn values_templates_and_checks_of_a_student_have_no_effect() {
    let course = Course::of_lab(Path::new(LAB)).unwrap();
    let student = edited("lab.yaml", "greeting: hello", "greeting: $(mine)");
    edit(&student.path().join("lab.yaml"), "http: 8080", "http: 9090");
    let roles = "  roles: [{of: [web], argv: [touch, mine], matches: {up: a}}]\n  nodes:\n";
    edit(&student.path().join("lab.yaml"), "  nodes:\n", roles);
    edit(&student.path().join("templates/config/Dockerfile.service.j2"), "", "mine");
    edit(&student.path().join("checks/served.yaml"), "steps:", "mine:");
    edit(&student.path().join("files/write"), "\n", "\r\n");
    assert!(handed_lab::examine(student.path(), &course).is_empty());
    let plan = labrun_deploy::sketch(&prepared(student.path(), &course).unwrap(), 0).unwrap();
    let plan = serde_json::to_string(&plan).unwrap();
    assert!(!plan.contains("mine") && plan.contains("hello from writer") && plan.contains(":9090"), "{plan}");
}

#[test]
fn a_student_can_correct_a_file_to_the_instructors_text() {
    let instructor = edited("files/wrong", "", "#!/bin/sh\nexit 1\n");
    let given = fs::read_to_string(instructor.path().join("lab.yaml")).unwrap().replace("files/write", "files/wrong");
    fs::write(instructor.path().join(crate::course::GIVEN), given).unwrap();
    let course = Course::of_lab(instructor.path()).unwrap();
    let student = edited("lab.yaml", "files/write", "files/wrong");
    let started = |text: &str| {
        fs::copy(instructor.path().join(text), student.path().join("files/wrong")).unwrap();
        let plan = labrun_deploy::sketch(&prepared(student.path(), &course).unwrap(), 0).unwrap();
        (
            serde_json::to_string(&plan).unwrap().contains("exit 1"),
            handed_lab::has_given_mistake(student.path(), &course),
        )
    };
    assert_eq!((started("files/wrong"), started("files/write")), ((true, true), (false, false)));
}

#[test]
fn a_students_password_cannot_reach_the_script_of_a_service() {
    let service = "\n  nodes:\n    app: {kind: service, program: {command: [sleep, infinity]}}\n";
    let lab = labrun_lab::library::builtin("labs/ha-postgres/lab.yaml").unwrap().replacen("\n  nodes:\n", service, 1);
    let [instructor, student] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    fs::write(instructor.path().join("lab.yaml"), &lab).unwrap();
    let course = Course::of_lab(instructor.path()).unwrap();
    let with = |password: &str| {
        assert!(lab.contains("password: postgres"));
        let own = lab.replace("password: postgres", &format!("password: '{password}'"));
        fs::write(student.path().join("lab.yaml"), own).unwrap();
        prepared(student.path(), &course).map(drop)
    };
    assert_eq!(with("other"), Ok(()));
    assert!(with("$(touch mine)").unwrap_err().contains("`superuser`"));
}

#[test]
fn the_services_of_a_compose_project_need_containers() {
    let why = prepared(Path::new(LAB), &Course::load(LAB, None).unwrap()).unwrap_err();
    assert!(why.contains("--backend docker"), "{why}");
}
