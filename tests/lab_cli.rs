//! The output and exit codes of `labrun validate`, `schema`, `init` and other commands that need no deployment.

use std::path::Path;
use std::process::{Command, Output};

use serde_json::Value;

fn labrun(args: &[&str], dir: &Path) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_labrun"));
    command.args(args).current_dir(dir).env("NO_COLOR", "1").output().expect("labrun runs")
}

fn out(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn err(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn code(output: &Output) -> i32 {
    output.status.code().expect("an exit code")
}

/// Changes a lab's file.
fn changed(dir: &Path, from: &str, to: &str) {
    let output = labrun(&["init", "mine"], dir);
    assert_eq!(code(&output), 0, "{}", err(&output));
    let lab = dir.join("mine/lab.yaml");
    let text = std::fs::read_to_string(&lab).expect("the lab");
    assert!(text.contains(from), "{from}");
    std::fs::write(lab, text.replacen(from, to, 1)).expect("written");
}

#[test]
fn a_new_lab_is_valid_and_never_overwritten() {
    let dir = tempfile::tempdir().expect("a folder");
    let made = labrun(&["init", "course"], dir.path());
    assert_eq!(code(&made), 0);
    assert!(out(&made).lines().any(|line| line == "course/lab.yaml"), "{}", out(&made));
    assert!(err(&made).contains("labrun run course"), "what to do next goes to stderr");

    let sound = labrun(&["validate", "--strict", "course", "course/checks/failover.yaml", "ha-postgres"], dir.path());
    assert_eq!((code(&sound), err(&sound)), (0, String::new()));
    assert!(out(&sound).lines().all(|line| line.starts_with("ok ")) && out(&sound).lines().count() == 3);

    let again = labrun(&["init", "course"], dir.path());
    assert_eq!((code(&again), out(&again)), (2, String::new()));
    assert!(err(&again).contains("LR0130"), "{}", err(&again));
}

#[test]
fn every_error_is_reported_with_its_location() {
    let dir = tempfile::tempdir().expect("a folder");
    changed(dir.path(), "      needs: [zoo]\n", "      neds: [zoo]\n");
    let broken = labrun(&["validate", "mine"], dir.path());
    assert_eq!(code(&broken), 2);
    assert_eq!(out(&broken), "broken  mine: 1 error\n");
    for part in ["LR0105", "mine/lab.yaml:", "unknown key `neds`", "did you mean `needs`?"] {
        assert!(err(&broken).contains(part), "{part} in {}", err(&broken));
    }
    let json = labrun(&["validate", "--json", "mine", "ha-postgres"], dir.path());
    assert_eq!(code(&json), 2);
    let found: Value = serde_json::from_str(&out(&json)).expect("JSON");
    let finding = &found[0]["diagnostics"][0];
    assert_eq!((finding["code"].as_str(), finding["severity"].as_str()), (Some("LR0105"), Some("error")));
    assert!(finding["line"].as_u64() > Some(1) && finding["column"] == 7 && finding["length"] == 4, "{finding}");
    assert_eq!(found[1]["diagnostics"], Value::Array(vec![]));

    let deploy = labrun(&["deploy", "mine", "--json"], dir.path());
    assert_eq!(code(&deploy), 2, "a broken lab is not deployed");
    let error: Value = serde_json::from_str(&out(&deploy)).expect("JSON");
    assert_eq!(error["error"]["diagnostics"][0]["code"], "LR0105");
}

#[test]
fn warnings_are_errors_only_with_strict() {
    let dir = tempfile::tempdir().expect("a folder");
    changed(dir.path(), "        check_path: /\n", "        check_path: /health\n");
    let warned = labrun(&["validate", "mine"], dir.path());
    assert_eq!(code(&warned), 0);
    assert!(out(&warned).ends_with("(1 warning)\n"), "{}", out(&warned));
    assert!(err(&warned).contains("LR0131"), "{}", err(&warned));
    assert!(err(&warned).contains("the lab `mine` is valid, with a warning"), "{}", err(&warned));
    assert_eq!(code(&labrun(&["validate", "--strict", "mine"], dir.path())), 2);
}

#[test]
fn a_pooler_with_the_variables_of_patroni_is_not_linted_as_a_node() {
    let dir = tempfile::tempdir().expect("a folder");
    assert_eq!(code(&labrun(&["export", "compose", "project", "pgbouncer"], dir.path())), 0);
    let linted = labrun(&["lint", "project"], dir.path());
    assert_eq!(code(&linted), 0, "{}", err(&linted));
}

#[test]
fn schemas_are_printed_as_committed() {
    for of in ["lab", "check", "mutant", "endpoints", "run", "event", "series"] {
        let printed = labrun(&["schema", of], Path::new("."));
        let committed = format!("{}/schema/{of}.schema.json", env!("CARGO_MANIFEST_DIR"));
        if std::env::var_os("LABRUN_WRITE_SCHEMA").is_some() {
            std::fs::write(&committed, out(&printed)).expect("write");
        }
        let is_current = out(&printed) == std::fs::read_to_string(&committed).expect("committed");
        assert!(is_current, "{committed} is not current: run `LABRUN_WRITE_SCHEMA=1 cargo test schema`");
    }
}

#[test]
fn write_errors_do_not_change_the_exit_code() {
    let dir = tempfile::tempdir().expect("a folder");
    changed(dir.path(), "      needs: [zoo]\n", "      neds: [zoo]\n");
    let full = || std::fs::OpenOptions::new().write(true).open("/dev/full").expect("/dev/full");
    let run = |args: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_labrun"));
        command.args(args).current_dir(dir.path()).env("NO_COLOR", "1");
        command
    };
    // Without any output, the exit code must still be correct.
    let broken = run(&["validate", "mine"]).stderr(full()).output().expect("labrun runs");
    assert_eq!((code(&broken), out(&broken).as_str()), (2, "broken  mine: 1 error\n"));
    let lost = run(&["schema"]).stdout(full()).output().expect("labrun runs");
    assert_eq!(code(&lost), 4);
    assert!(err(&lost).contains("No space left on device"), "{}", err(&lost));
    let lost = run(&["schema"]).stdout(full()).stderr(full()).status().expect("labrun runs");
    assert_eq!(lost.code(), Some(4));
}

/// The project of a folder of `tests/projects`.
fn project(name: &str) -> String {
    format!("{}/tests/projects/{name}", env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn a_project_is_linted_with_locations_in_its_files() {
    let dir = tempfile::tempdir().expect("a folder");
    let clean = labrun(&["lint", "--strict", &project("clean")], dir.path());
    assert_eq!((code(&clean), err(&clean).as_str()), (0, ""));

    let flat = labrun(&["lint", &project("flattened")], dir.path());
    assert_eq!(code(&flat), 1);
    for part in ["LR0104", "docker-compose.yml:2:", "the likely original", "      use_pg_rewind: true"] {
        assert!(err(&flat).contains(part), "{part} in {}", err(&flat));
    }
    assert!(
        out(&flat).starts_with("broken: ") && out(&flat).trim_end().ends_with(": 3 errors, not everything was checked"),
        "{}",
        out(&flat)
    );

    let strict = labrun(&["lint", "--strict", "--json", &project("reference")], dir.path());
    assert_eq!(code(&strict), 1);
    let message: Value = serde_json::from_str(&out(&strict)).expect("JSON");
    let codes: Vec<_> =
        message["findings"].as_array().expect("a list").iter().map(|one| one["code"].as_str()).collect();
    assert!(codes.contains(&Some("LR0719")) && message["findings"][0]["severity"] == "warning", "{message}");

    let nothing = labrun(&["lint", "."], dir.path());
    assert_eq!(code(&nothing), 2);
    assert!(err(&nothing).contains("LR0721"), "{}", err(&nothing));
}

#[test]
fn a_compose_file_can_be_named_and_each_rule_is_explained_once() {
    let dir = tempfile::tempdir().expect("a folder");
    let file = format!("{}/docker-compose.yml", project("reference"));
    let named = labrun(&["lint", "-f", &file], dir.path());
    assert_eq!((code(&named), err(&named).matches("LR0706").count()), (0, 1), "{}", err(&named));
    assert!(err(&named).contains("also postgres1.yml:"), "{}", err(&named));
    let missing = labrun(&["lint", &project("reference"), "-f", "other.yml"], dir.path());
    assert!(code(&missing) == 2 && err(&missing).contains("other.yml"), "{}", err(&missing));
}

#[test]
fn compose_files_can_be_in_folders_beside_each_other() {
    let dir = tempfile::tempdir().expect("a folder");
    for (folder, service) in [("store", "etcd: {image: quay.io/coreos/etcd:v3.5.21}"), ("web", "web: {imgae: nginx}")] {
        std::fs::create_dir(dir.path().join(folder)).expect("a folder");
        std::fs::write(dir.path().join(folder).join("compose.yaml"), format!("services:\n  {service}\n"))
            .expect("a file");
    }
    let both = labrun(&["lint", "-f", "compose.yaml", "-f", "../web/compose.yaml"], &dir.path().join("store"));
    assert!(code(&both) == 1 && err(&both).contains("imgae"), "{}", err(&both));
}

#[test]
fn ports_in_use_are_only_reported_on_request() {
    let dir = tempfile::tempdir().expect("a folder");
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = listener.local_addr().expect("an address").port();
    for file in std::fs::read_dir(project("clean")).expect("the project") {
        let path = file.expect("a file").path();
        let text =
            std::fs::read_to_string(&path).expect("a text").replace("127.0.0.1:5000:", &format!("127.0.0.1:{port}:"));
        std::fs::write(dir.path().join(path.file_name().expect("a name")), text).expect("written");
    }
    let usual = labrun(&["lint", "."], dir.path());
    assert_eq!((code(&usual), err(&usual).as_str()), (0, ""));
    let asked = labrun(&["lint", "--ports", "."], dir.path());
    assert!(err(&asked).contains("LR0718") && err(&asked).contains(&port.to_string()), "{}", err(&asked));
}

#[test]
fn a_code_is_explained_in_both_languages() {
    let dir = tempfile::tempdir().expect("a folder");
    let page = labrun(&["explain", "lr0701", "--lang", "ru"], dir.path());
    assert_eq!(
        (code(&page), out(&page).lines().next()),
        (0, Some("# LR0701: проверка HAProxy проходит там, где не должна"))
    );
    let all = labrun(&["explain", "--lang", "en"], dir.path());
    assert!(
        out(&all).lines().count() > 50 && out(&all).contains("LR0719: one server of the DCS, or an even number"),
        "{}",
        out(&all)
    );
    let unknown = labrun(&["explain", "LR0799"], dir.path());
    assert_eq!(code(&unknown), 2);
    assert!(err(&unknown).contains("did you mean LR07"), "{}", err(&unknown));
}

#[test]
fn a_project_is_exported_and_imported_again() {
    let dir = tempfile::tempdir().expect("a folder");
    let exported = labrun(&["export", "compose", "project"], dir.path());
    assert_eq!(code(&exported), 0, "{}", err(&exported));
    let readme = std::fs::read_to_string(dir.path().join("project/README.md")).expect("a README");
    assert!(readme.contains("| `haproxy`: entry point, always connects to the leader | 127.0.0.1:5000 |"), "{readme}");
    let linted = labrun(&["lint", "project", "--json"], dir.path());
    let message: Value = serde_json::from_str(&out(&linted)).expect("JSON");
    let codes: Vec<_> =
        message["findings"].as_array().expect("a list").iter().filter_map(|one| one["code"].as_str()).collect();
    // The assignment itself has only one ZooKeeper server, and the socket in the data directory.
    assert!(codes.iter().all(|code| ["LR0706", "LR0719"].contains(code)), "{message}");
    let imported = labrun(&["import", "project", "--to", "course"], dir.path());
    assert_eq!((code(&imported), out(&imported).as_str()), (0, "course/lab.yaml\n"), "{}", err(&imported));
    let sound = labrun(&["validate", "--strict", "course"], dir.path());
    assert_eq!(code(&sound), 0, "{}", err(&sound));
    let lab = std::fs::read_to_string(dir.path().join("course/lab.yaml")).expect("a lab");
    assert!(lab.contains("\nname: course\n") && lab.contains("sql: 5000"), "{lab}");
    let again = labrun(&["import", "project", "--to", "course"], dir.path());
    assert_eq!(code(&again), 2);
    assert!(err(&again).contains("LR0130"), "{}", err(&again));
}

#[test]
fn bash_completes_names() {
    let dir = tempfile::tempdir().unwrap();
    let script = r#"source <("$0" completions bash)
        complete_words() { COMP_WORDS=("$0" "$@"); COMP_CWORD=$#; _labrun_names "$0" "${@: -1}"; echo "${COMPREPLY[*]}"; }
        complete_words stop lea; complete_words run quo; complete_words fault isol; complete_words rest"#;
    let mut bash = Command::new("bash");
    let output = bash.args(["-c", script, env!("CARGO_BIN_EXE_labrun")]).current_dir(dir.path()).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stdout), "leader\nquorum\nisolate\nrestart\n");
}

/// The exit code and the messages of `validate` for a small lab in which a text is replaced.
fn validated_with(from: &str, to: &str) -> (i32, String) {
    let dir = tempfile::tempdir().expect("a folder");
    std::fs::create_dir(dir.path().join("checks")).expect("a folder");
    let files = [
        ("lab.yaml", include_str!("verify/labs/greetings/lab.yaml")),
        ("checks/greets.yaml", include_str!("verify/labs/greetings/checks/greets.yaml")),
    ];
    assert!(files.iter().any(|(_, text)| text.contains(from)), "{from}");
    for (path, text) in files {
        std::fs::write(dir.path().join(path), text.replace(from, to)).expect("written");
    }
    let output = labrun(&["validate", ".", "--lang", "en"], dir.path());
    (code(&output), err(&output))
}

#[test]
fn an_unknown_name_in_the_texts_of_a_check_is_a_warning() {
    for (from, to) in [("says {{ params.word", "says {{ params.wort"), ("is polite", "is {{ .Polite }}")] {
        let (code, said) = validated_with(from, to);
        assert!(code == 0 && said.contains("with a warning") && said.contains(to), "{said}");
    }
}

#[test]
fn a_node_with_the_name_of_a_possible_role_is_one_error() {
    let (code, said) = validated_with("leader: *node", "db: {kind: postgres, agent: none}");
    assert!(code != 0 && said.contains("has an error") && said.contains("`replica` is a role"), "{said}");
}

#[test]
fn a_character_that_only_looks_right_is_named_as_the_only_error() {
    for (from, to, character, place) in [
        ("lab: ", "lab:\u{a0}", "a no-break space (U+00A0)", "lab.yaml:1:"),
        ("  nodes:", "\u{a0}\u{a0}nodes:", "U+00A0", "lab.yaml:7:"),
        ("    title", "\u{a0} \u{a0} title", "lines 15, 18", "lab.yaml:"),
        ("lang: ", "lang:\u{2009}", "U+2009", "lab.yaml:4:"),
        ("lang: ", "lang\u{ff1a} ", "instead of `:`", "lab.yaml:4:"),
        ("topology:", "\u{200b}topology:", "an invisible character (U+200B)", "lab.yaml:6:"),
        ("- id: second", "– id: second", "instead of `-`", "lab.yaml:14:"),
        ("'hello'", "‘hello’", "instead of `'`", "greets.yaml:15:"),
        ("on: replica", "on: repli\u{441}a", "instead of the Latin `c`", "greets.yaml:9:"),
        ("stdout == ", "stdout\u{a0}== ", "U+00A0", "greets.yaml:15:"),
    ] {
        let (_, said) = validated_with(from, to);
        assert!(said.contains("has an error") && said.contains(character) && said.contains(place), "{to}: {said}");
    }
}

#[test]
fn typographic_characters_in_prose_are_not_blamed() {
    let title = "title: “Greetings” — in 5\u{a0}s";
    assert_eq!(validated_with("title: Greetings", title), (0, String::new()));
    for mistake in ["\ngaol: x", "\n  goal: x", ": x"] {
        let (code, said) = validated_with("title: Greetings", &format!("{title}{mistake}"));
        assert!(code != 0 && !said.contains("U+"), "{said}");
    }
}

/// Copies the working project with etcd, with a text replaced in all its files.
fn changed_project(to: &Path, from: &str, new: &str) {
    std::fs::create_dir_all(to).expect("a folder");
    for file in std::fs::read_dir(project("working/etcd")).expect("the project").flatten() {
        let text = std::fs::read_to_string(file.path()).expect("a text");
        std::fs::write(to.join(file.file_name()), text.replace(from, new)).expect("written");
    }
}

#[test]
fn what_can_stop_a_project_comes_first_and_is_not_ok() {
    let dir = tempfile::tempdir().expect("a folder");
    changed_project(dir.path(), "- second-data:", "- ./data:");
    let linted = labrun(&["lint"], dir.path());
    assert_eq!((code(&linted), out(&linted).as_str()), (0, "doubtful: .: 2 warnings\n"));
    let advice = "compose.yaml:2:3: advice: a single etcd server is a single point of failure; use three or five [LR0719 store-server-count]";
    assert_eq!(err(&linted).lines().last(), Some(advice));
    assert_eq!(out(&labrun(&["lint", "--ignore", "data-in-host-folder"], dir.path())), "ok: .: 1 warning, 1 ignored\n");
}

#[test]
fn the_rule_of_a_finding_can_be_explained_and_ignored() {
    let dir = tempfile::tempdir().expect("a folder");
    changed_project(dir.path(), "USER postgres", "");
    let run = |args: &[&str]| labrun(args, dir.path());
    let found: Value = serde_json::from_str(&out(&run(&["lint", "--json"]))).expect("JSON");
    assert_eq!(found["findings"][0]["rule"], "runs-as-root");
    assert!(out(&run(&["explain", "runs-as-root"])).contains("- USER root\n+ USER postgres"));
    let pages: Value = serde_json::from_str(&out(&run(&["explain", "runs-as-root", "--json"]))).expect("JSON");
    assert!(pages[0]["markdown"].as_str().is_some_and(|page| page.contains("+ USER postgres")), "{pages}");
    assert!(out(&run(&["explain", "LR0722"])).contains("`runs-as-root`"));
    assert_eq!(code(&run(&["lint", "--strict", "--ignore", "runs-as-root,store-server-count"])), 0);
    for unknown in [run(&["lint", "--ignore", "run-as-root"]), run(&["explain", "run-as-root"])] {
        assert!(code(&unknown) == 2 && err(&unknown).contains("`runs-as-root`"), "{}", err(&unknown));
    }
}

#[test]
fn the_feedback_explains_the_rule_and_says_what_was_not_checked() {
    let dir = tempfile::tempdir().expect("a folder");
    changed_project(&dir.path().join("in/anna"), "USER postgres", "");
    changed_project(&dir.path().join("in/boris"), "command: patroni", "command: /start.sh");
    labrun(&["grade", "in", "--lint-only", "--to", "marks", "--lang", "en"], dir.path());
    let page = |name: &str| {
        std::fs::read_to_string(dir.path().join("marks").join(name).join("feedback.html")).expect("a page")
    };
    assert!(page("anna").contains("PostgreSQL refuses to run as root") && !page("anna").contains("cannot be pulled"));
    assert!(page("boris").contains("were not checked: the script start.sh"));
}

#[test]
fn a_health_check_without_a_space_is_imported_with_its_path() {
    let dir = tempfile::tempdir().expect("a folder");
    changed_project(&dir.path().join("project"), "GET /primary", "OPTIONS/master");
    let imported = labrun(&["import", "project", "--to", "lab"], dir.path());
    assert!(
        code(&imported) == 0 && err(&imported).contains("`/master` instead of `OPTIONS/master`"),
        "{}",
        err(&imported)
    );
}

#[test]
fn a_job_that_cannot_get_the_image_does_not_report_fewer_points() {
    let dir = tempfile::tempdir().expect("a folder");
    assert_eq!(code(&labrun(&["init", "--ci", "."], dir.path())), 0);
    // Without a host or a valid name, the download fails before it connects.
    for image in ["http:///labrun.tar.gz", "missing.tar.gz", "Not A Name"] {
        let mut job = Command::new("sh");
        let job = job.arg(dir.path().join(".labrun/check.sh")).env("LABRUN_IMAGE", image).output().expect("sh runs");
        assert!(code(&job) == 4 && err(&job).contains("nothing was checked"), "{job:?}");
    }
}

#[test]
fn a_students_file_does_not_run_as_the_superuser_by_default() {
    let dir = tempfile::tempdir().expect("a folder");
    let lab = "lab: labrun/v1\nname: sql\ntitle: SQL\ntopology: {nodes: {db: {kind: postgres, agent: none}}}\n\
               submission: {files: [solution.sql], project: project}\n\
               parts: [{id: runs, title: Runs, steps: [{sql: {on: db, file: solution.sql}, expect: [count > 0]}]}]\n";
    std::fs::write(dir.path().join("lab.yaml"), lab).expect("written");
    std::fs::create_dir(dir.path().join("project")).expect("a folder");
    std::fs::write(dir.path().join("project/compose.yaml"), "services: {db: {image: postgres}}").expect("written");
    let output = labrun(&["validate", "."], dir.path());
    assert!(code(&output) != 0 && err(&output).contains("LR0147"), "{}", err(&output));
}
