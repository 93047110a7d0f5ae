//! Commands that meet a deployment which they did not create.

use crate::support::{Sandbox, free_offset};

/// A sandbox in which the lab in its folder is deployed as `mine`, with a published port.
fn deployed() -> Sandbox {
    let sandbox = Sandbox::new();
    let lab = format!(
        "lab: labrun/v1\nname: mine\ntitle: T\n\
         topology: {{nodes: {{db: {{kind: postgres, agent: none, publish: {{sql: {}}}}}}}}}\n\
         parts: [{{id: a, title: A, steps: [{{sql: {{on: db, run: SELECT 1}}, expect: [first == 1]}}]}}]",
        5000 + free_offset()
    );
    std::fs::write(sandbox.dir().join("lab.yaml"), lab).unwrap();
    sandbox.labrun(&["deploy", "."]).ends(0);
    sandbox
}

#[test]
#[ignore = "slow"]
fn a_series_leaves_it_alone() {
    let sandbox = deployed();
    sandbox.labrun(&["sql", "CREATE TABLE kept ()"]).ends(0);
    let all = sandbox.labrun(&["run", ".", "--repeat", "2"]).ends(0).all();
    assert!(all.contains("passed 2 / 2") && all.contains("temporary deployment mine-series"), "{all}");
    sandbox.labrun(&["sql", "TABLE kept"]).ends(0);
}

#[test]
fn clean_removes_only_what_the_command_has_created() {
    let sandbox = deployed();
    sandbox.labrun(&["sql", "CREATE TABLE kept ()"]).ends(0);
    for option in ["--clean", "--clean-on-success"] {
        let said = sandbox.labrun(&["run", ".", option]).ends(0).err;
        assert!(said.contains("mine existed before this command"), "{said}");
        sandbox.labrun(&["sql", "TABLE kept"]).ends(0);
    }
    sandbox.labrun(&["run", ".", "--replace", "--clean"]).ends(0);
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn a_port_conflict_names_it_even_without_its_folder() {
    let (first, second) = (deployed(), Sandbox::new());
    let is_named = || {
        let error = second.labrun(&["deploy", first.dir().to_str().unwrap()]).ends(4).err;
        let error = Vec::from_iter(error.split_whitespace()).join(" ");
        let command = format!("with its data: labrun destroy --output {} --name mine", first.output.display());
        assert!(error.contains("LR0302") && error.contains(&command), "{error}");
    };
    is_named();
    std::fs::remove_dir_all(&first.output).unwrap();
    is_named();
    first.labrun(&["destroy", "--name", "mine"]).ends(0);
    first.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn run_takes_other_ports_unless_the_user_has_chosen_them() {
    let (first, second) = (deployed(), Sandbox::new());
    let lab = first.dir().to_str().unwrap().to_owned();
    assert!(second.labrun(&["run", &lab, "--port-offset", "0"]).ends(4).err.contains("LR0302"));
    let moved = second.labrun(&["run", &lab, "--clean"]).ends(0).err;
    assert!(moved.contains("is in use by the deployment mine") && moved.contains("100 is added"), "{moved}");
    assert!(second.output.join(".gitignore").exists());
}

#[test]
fn a_stopped_one_is_named_with_the_command_that_starts_it() {
    let sandbox = deployed();
    let advice = "mine is stopped; start it: labrun deploy ";
    assert!(!sandbox.labrun(&["status"]).ends(0).out.contains(advice));
    sandbox.labrun(&["stop", "db"]).ends(0);
    assert!(sandbox.labrun(&["status"]).ends(0).out.contains(advice));
    assert!(sandbox.labrun(&["sql", "--on", "db", "SELECT 1"]).ends(8).err.contains(advice));
}
