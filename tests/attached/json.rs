//! The shapes of `--json`, for the commands that need a container engine.

use std::process::Command;

use super::project::{Project, with_base_images};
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
