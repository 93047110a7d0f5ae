//! The shapes of `--json`, for the commands that need a container engine.

use std::process::Command;

use super::project::{Project, with_base_images};
use super::services::write;
use crate::shapes::{LANGUAGES, Shapes};

const PROJECTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/projects/assignments/nginx-tls");

pub fn of_projects_in_containers() {
    with_base_images();
    let mut shapes = Shapes::new("containers");
    for lang in LANGUAGES {
        let user = Project::new(None);
        let class = user.output().with_file_name("class");
        std::fs::create_dir(&class).unwrap();
        let projects = ["mounted", "root-for-alias"].map(|name| format!("{PROJECTS}/{name}"));
        assert!(Command::new("cp").arg("-r").args(projects).arg(class).status().unwrap().success());
        for words in [
            "images",
            "check class/mounted --lab nginx-tls",
            "check class/root-for-alias --lab nginx-tls",
            "grade class --lab nginx-tls --checks nginx-tls --to marks",
        ] {
            let arguments: Vec<_> = words.split(' ').chain(["--json", "--lang", lang]).collect();
            shapes.add(words, &user.labrun(&arguments));
        }
    }
    shapes.compare();
}

pub fn of_changes_of_a_solution() {
    with_base_images();
    let lab = "lab: labrun/v1
name: lab
title: Lab
topology: {nodes: {app: {kind: service}}}
parts: [{id: closed, title: Closed, steps: [{container: {on: app}, expect: ['ports == []']}]}]
";
    let compose = "services: {app: {image: 'postgres:15', command: sleep 600}}\n";
    let (mut shapes, user) = (Shapes::new("mutate"), Project::new(None));
    let files =
        [("lab/lab.yaml", lab), ("right/compose.yaml", compose), ("right/a.conf", "size 1\n"), ("wrong/a.conf", "")];
    write(&user.output().with_file_name(""), &files);
    for words in ["mutate lab --project right --runs 2", "mutate lab --project wrong"] {
        for lang in LANGUAGES {
            let arguments: Vec<_> = words.split(' ').chain(["--json", "--lang", lang]).collect();
            shapes.add(words, &user.labrun(&arguments));
        }
    }
    shapes.compare();
}
