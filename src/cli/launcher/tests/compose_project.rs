//! The plan for a lab that refers to a compose project.

use std::fs;

use labrun_launcher::folders::CURRENT;

use super::Fixture;

#[test]
fn a_lab_with_a_compose_project_gets_the_engine_and_the_projects_folder() {
    let fixture = Fixture::new();
    let folder = fixture.view.path().join(CURRENT).join("failover");
    fs::create_dir(&folder).unwrap();
    let lab = "lab: labrun/v1\nname: a\ntitle: A\ntopology:
  compose: {files: [../compose.yaml], replace: db}
  nodes: {etcd: {kind: etcd}, pg-1: {kind: postgres}, db: {kind: dns}}
parts: [{id: a, title: A, steps: [{sql: {on: db, run: SELECT 1}, expect: [first == 1]}]}]";
    fs::write(folder.join("lab.yaml"), lab).unwrap();
    fs::create_dir(folder.with_file_name("output")).unwrap();

    let calls = fixture.calls("run failover");
    for words in ["docker.sock", "--network host", "\"source=/lab\""] {
        assert!(calls.contains(words), "{words}: {calls}");
    }
}
