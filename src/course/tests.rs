//! Checks the course for every included lab, also for new ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use serde_json::Value;

use super::*;
use labrun_grade::course::{Course, labs};
use labrun_lab::answers::{Grade, grade};
use labrun_lab::library::builtin_labs;
use labrun_lab::validate;

static EXERCISES: LazyLock<Vec<Exercise>> = LazyLock::new(|| exercises(Lang::En, load_outline).unwrap());

#[test]
fn every_included_lab_is_a_task_with_a_mistake_that_a_mutant_describes() {
    let known: Vec<&str> = EXERCISES.iter().map(|exercise| exercise.entry.name.as_str()).collect();
    let missing: Vec<&str> = builtin_labs().filter(|lab| !known.contains(lab)).collect();
    assert_eq!(missing, EXCLUDED_LABS, "a lab needs a mutant in `MUTANTS` that changes only `topology` in lab.yaml");
    for exercise in EXERCISES.iter() {
        let mutants = labrun_mutants::of(&exercise.loaded.library).unwrap();
        let mistake = &exercise.mistake;
        assert!(mutants.iter().any(|mutant| mutant.name == mistake.mutant.name), "{}", exercise.folder);
        // The lab with the mistake has the same checks, so the one that must detect the mutant also runs for students.
        assert_eq!(exercise.given()["parts"], mistake.lab["parts"], "{}", exercise.folder);
        assert_eq!(exercise.given()["topology"], mistake.lab["topology"], "{}", exercise.folder);
        assert_ne!(exercise.given()["topology"], exercise.solution()["topology"], "{}", exercise.folder);
    }
    let mut names: Vec<String> = catalogue(Lang::En).unwrap().into_iter().map(|entry| entry.name).collect();
    names.retain(|name| !EXCLUDED_LABS.contains(&name.as_str()));
    assert_eq!(known, names, "the order is that of the catalogue");
}

#[test]
fn each_mutant_changes_only_the_topology_and_has_the_listed_warnings() {
    let (mut listed, mut found) = (BTreeSet::new(), BTreeSet::new());
    for Exercise { loaded, mistake, entry, .. } in EXERCISES.iter() {
        let mut text = loaded.source_text.clone();
        for edit in &mistake.mutant.edits {
            text = labrun_mutants::edited(&text, edit).unwrap();
        }
        assert_eq!(mistake::content(&text).as_ref(), Some(&mistake.lab), "{}", entry.name);

        // JSON is also YAML.
        let wrong = mistake::with_expectations(&mistake.lab, loaded).to_string();
        let warnings = labrun_lab::load_text(&entry.name, &wrong).unwrap().warnings;
        found.extend(warnings.iter().map(|warning| (&entry.name, warning.code.to_string())));
        listed.extend(mistake.warnings.iter().map(|code| (&entry.name, code.clone())));
    }
    assert_eq!(listed, found, "correct `WARNINGS` in mistake.rs");
}

#[test]
fn the_outlines_give_the_same_course_as_the_whole_labs() {
    let whole = |name: &str| {
        let loaded = labrun_lab::load(&format!("builtin:{name}"))?;
        Ok(Outline { content: mistake::content(&loaded.source_text).unwrap(), loaded })
    };
    let of_whole_labs = exercises(Lang::En, whole).unwrap();
    for lang in [Lang::En, Lang::Ru] {
        let (short, long) = (files(&EXERCISES, lang).unwrap(), files(&of_whole_labs, lang).unwrap());
        assert_eq!(short.len(), long.len());
        for (short, long) in short.iter().zip(&long) {
            assert_eq!((&short.path, &short.text), (&long.path, &long.text));
        }
    }
}

/// The settings of all nodes with the defaults for their kind, by their paths.
fn effective(lab: &Value) -> BTreeMap<String, Value> {
    fn collect(value: &Value, path: String, all: &mut BTreeMap<String, Value>) {
        match value.as_object() {
            Some(keys) => keys.iter().for_each(|(key, value)| collect(value, format!("{path}.{key}"), all)),
            None => drop(all.insert(path, value.clone())),
        }
    }
    let mut all = BTreeMap::new();
    for (key, value) in
        lab["topology"].as_object().unwrap().iter().filter(|(key, _)| !["defaults", "nodes"].contains(&key.as_str()))
    {
        collect(value, key.clone(), &mut all);
    }
    for (name, node) in lab["topology"]["nodes"].as_object().unwrap() {
        collect(&lab["topology"]["defaults"][node["kind"].as_str().unwrap()], name.clone(), &mut all);
        collect(node, name.clone(), &mut all);
    }
    all
}

#[test]
fn the_accepted_answers_name_the_one_setting_that_differs() {
    let mut labs = BTreeMap::<String, usize>::new();
    for exercise in EXERCISES.iter() {
        let (given, solution) = (effective(&exercise.given()), effective(&exercise.solution()));
        let differing: Vec<&String> =
            given.keys().chain(solution.keys()).filter(|path| given.get(*path) != solution.get(*path)).collect();
        let accepted: Vec<String> =
            serde_json::from_value(exercise.solution()["questions"][0]["accept"].clone()).unwrap();
        if let Some(node) = &exercise.mistake.missing_node {
            let follows = |path: &&String| path.starts_with(&format!("{node}.")) || path.ends_with(".needs");
            assert!(accepted.contains(node) && differing.iter().all(follows), "{}: {differing:?}", exercise.folder);
            continue;
        }
        let names: Vec<&String> = accepted.iter().filter(|name| !name.contains('.')).collect();
        let [name] = names.as_slice() else { panic!("{}: {names:?}", exercise.folder) };
        let is_it = |path: &&String| path.split('.').any(|key| key == name.as_str());
        assert!(!differing.is_empty() && differing.iter().all(is_it), "{}: {name}, but {differing:?}", exercise.folder);
        *labs.entry(name.to_string()).or_default() += 1;
    }
    assert_eq!(labs["standby_cluster"], 1);
    // It is the topic of three labs.
    labs.remove("synchronous_mode");
    assert!(labs.values().all(|count| *count <= 2), "{labs:?}");
}

#[test]
fn all_labs_are_valid_and_the_accepted_answers_are_correct() {
    let dir = tempfile::tempdir().unwrap();
    let course = dir.path().join("course");
    create(&course, Lang::En, None).unwrap();
    let folders = labs(&course.join(INSTRUCTOR));
    assert_eq!(folders.len(), EXERCISES.len());
    for (lab, exercise) in folders.iter().zip(EXERCISES.iter()) {
        let name = lab.file_name().unwrap();
        let students = validate(&course.join(STUDENTS).join("labs").join(name).display().to_string());
        assert!(students.is_sound(), "{name:?}: {:?}", students.diagnostics);
        let own = validate(&lab.display().to_string());
        assert!(own.diagnostics.is_empty(), "{name:?}: {:?}", own.diagnostics);
        let course = Course::of_lab(lab).unwrap();
        let checks = course.graded().lab.parts.iter().flat_map(|part| &part.checks);
        assert_eq!(checks.filter(|check| check.hidden).count(), 1, "{name:?}");
        // labrun grade reads the answers that belong to the questions of the instructor.
        let mut graded = course.graded().clone();
        course.complete(&mut graded, lab);
        let facts = labrun_compose::project::facts(&labrun_deploy::sketch(&graded, 0).unwrap().project);
        let grades = grade(&graded.lab.file.questions, &graded.answers, &facts);
        assert!(grades.iter().all(|answer| answer.grade != Grade::Wrong), "{}: {grades:?}", exercise.folder);
        assert!(grades.iter().any(|answer| answer.grade == Grade::Correct), "{}: {grades:?}", exercise.folder);
    }
}

#[test]
fn the_folder_for_students_contains_no_solution() {
    for lang in [Lang::En, Lang::Ru] {
        let mut all = files::of_students(&EXERCISES, lang).unwrap();
        let count = all.len();
        all.extend(files::of_instructor(&EXERCISES, lang).unwrap());
        let texts: BTreeMap<&str, &str> =
            all[..count].iter().map(|file| (file.path.as_str(), file.text.as_str())).collect();
        for exercise in EXERCISES.iter() {
            let title = exercise.mistake.mutant.title.get(lang);
            for (path, text) in &texts {
                assert!(path.starts_with(STUDENTS) && !path.contains("checks/"), "{path}");
                assert!(!text.contains(title), "{path} contains `{title}`");
            }
            let own = format!("{STUDENTS}/labs/{}/", exercise.folder);
            let lab = mistake::content(texts[format!("{own}lab.yaml").as_str()]).unwrap();
            let keys = ["id", "ask", "choices"];
            for question in lab["questions"].as_array().unwrap() {
                assert!(question.as_object().unwrap().keys().all(|key| keys.contains(&key.as_str())), "{question}");
            }
            let answers = mistake::content(texts[format!("{own}answers.yaml").as_str()]).unwrap();
            assert!(answers.as_object().unwrap().values().all(serde_json::Value::is_null), "{answers}");
        }
        // Every name of a value in the templates was replaced.
        let capitals = ["LAB_", "FIRST_LAB", "LABS\n", "MISTAKES\n", "COURSE_LANG"];
        for file in all.iter().filter(|file| file.path.ends_with(".md") || file.path.contains("/ci/")) {
            let left = capitals.iter().find(|word| file.text.contains(**word));
            assert!(!file.text.is_empty() && left.is_none(), "{}: {left:?}", file.path);
        }
    }
}
