//! From the sources to a report and marks, with the real Dockerfile. It replaces the image `labrun`.

use std::fs;
use std::process::Command;

use super::student::{Student, postgres_answers};
use crate::attached::project::{docker, with_base_images};
use crate::tested_image::{SOURCES, succeeds};

const SOLUTION: &str = "SELECT DISTINCT city FROM orders; SELECT min(amount), max(amount) FROM orders; \
                        SELECT city, sum(amount) FROM orders WHERE is_paid GROUP BY city ORDER BY 2 DESC;";

pub fn with_only_docker() {
    with_base_images();
    let student = Student::without_labrun("");
    publish_sources(&student);
    docker(&["rmi", "--no-prune", "labrun:latest"]);

    student.run("git clone --quiet --config core.autocrlf=true ~/labrun .").ends(0);
    let first = student.run("./labrun run --no-publish --clean").ends(0);
    assert!(first.err.contains("Building labrun's image") && first.out.contains("points: 5/5"), "{}", first.all());

    let port = student.create_lab("./labrun");
    student.run("./labrun deploy my && ./labrun sql 'CREATE TABLE kept ()'").ends(0);
    student.run("sed -i 's/^    pg-2: .*/&\\n    pg-3: {kind: postgres}/' my/lab.yaml").ends(0);
    let edited = student.run("./labrun deploy my && ./labrun verify && ./labrun report --to report").ends(0);
    assert!(!edited.err.contains("image") && postgres_answers(port), "{}", edited.err);
    assert!(fs::read_to_string(student.folder().join("report/README.md")).unwrap().contains("pg-3"));

    let rebuilt = student.run("echo '# edited' >>labs/tls/lab.yaml && ./labrun deploy my").ends(0);
    let compiled = Vec::from_iter(rebuilt.err.split("Compiling").skip(1));
    assert!(compiled.len() == 2 && compiled.iter().all(|rest| rest.contains(" labrun")), "{}", rebuilt.err);
    student.run("./labrun sql 'TABLE kept' && ./labrun destroy").ends(0);
    assert_eq!(student.docker_objects("my"), [""; 0]);

    student.run("./labrun init sql-lab --from sql && mkdir -p handed-in/anna").ends(0);
    student.run(&format!("echo '{SOLUTION}' >handed-in/anna/solution.sql")).ends(0);
    student.run("./labrun check handed-in/anna --lab sql-lab --to checked").ends(0);
    student.run("./labrun grade handed-in --lab sql-lab --to marks").ends(0);
    assert!(student.folder().join("marks/anna/feedback.html").exists() && student.owns_everything());

    // As after unpacking a zip on Windows: no repository and no execute bits.
    docker(&["rmi", "--no-prune", "labrun:latest"]);
    student.run("git archive --format=zip --output ~/labrun.zip HEAD && unzip -q ~/labrun.zip -d ~/unpacked").ends(0);
    student.run("find ~/unpacked -type f -exec chmod 644 {} +").ends(0);
    let unpacked = student.run("cd ~/unpacked && sh labrun run nginx-tls --no-publish && sh labrun destroy").ends(0);
    assert!(unpacked.err.contains("sh labrun status"), "{}", unpacked.err);
}

/// Makes a repository of the files as they are now, committed or not.
fn publish_sources(student: &Student) {
    let archive = student.home().join("sources.tar");
    let mut tar = Command::new("tar");
    succeeds(
        tar.args(["--exclude=./target", "--exclude=./output", "--exclude=./.git", "-C", SOURCES, "-cf"])
            .arg(&archive)
            .arg("."),
    );
    let commit = "git -c user.name=labrun -c user.email=labrun@localhost commit --quiet --message sources";
    student
        .run(&format!("mkdir ~/labrun && cd ~/labrun && tar -xf ~/sources.tar && git init -q && git add . && {commit}"))
        .ends(0);
}
