//! The messages for labs with mistakes. The snapshots contain what a user sees.

use std::fs;
use std::path::{Path, PathBuf};

use labrun::lab::{self, Code, LabError, Loaded};
use miette::{GraphicalReportHandler, GraphicalTheme};
use tempfile::TempDir;

use crate::translated;

/// A copy of the small lab, for adding mistakes.
struct Copy {
    dir: TempDir,
}

impl Copy {
    fn new() -> Self {
        let copy = Self { dir: tempfile::tempdir().expect("a folder") };
        let from = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/labs/small");
        copy_all(&from, copy.dir.path());
        copy
    }

    fn path(&self, file: &str) -> PathBuf {
        self.dir.path().join(file)
    }

    /// Replaces a text, which must occur exactly once, in one of its files.
    fn edit(self, file: &str, from: &str, to: &str) -> Self {
        let text = fs::read_to_string(self.path(file)).expect(file);
        assert_eq!(text.matches(from).count(), 1, "{from:?} must stand in {file} once");
        fs::write(self.path(file), text.replace(from, to)).expect(file);
        self
    }

    fn lab(self, from: &str, to: &str) -> Self {
        self.edit("lab.yaml", from, to)
    }

    fn load(&self) -> Result<Loaded, LabError> {
        lab::load(&self.dir.path().display().to_string())
    }

    fn broken(&self) -> LabError {
        translated::assert_in_russian(|| self.load().map(|_| ()).expect_err("a broken lab").diagnostics);
        self.load().map(|_| ()).expect_err("a broken lab")
    }

    /// The error as a user sees it.
    fn shown(&self) -> String {
        self.without_folder(&shown(&self.broken()))
    }

    fn without_folder(&self, text: &str) -> String {
        let folder = self.dir.path().display().to_string();
        text.replace(&format!("{folder}/"), "").replace(&folder, "small")
    }
}

fn copy_all(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a folder");
    for entry in fs::read_dir(from).expect("a folder") {
        let entry = entry.expect("an entry");
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_all(&entry.path(), &target);
        } else {
            fs::copy(entry.path(), target).expect("a copy");
        }
    }
}

fn shown(error: &dyn miette::Diagnostic) -> String {
    let mut text = String::new();
    let handler = GraphicalReportHandler::new_themed(GraphicalTheme::unicode_nocolor()).with_width(110);
    handler.render_report(&mut text, error).expect("rendered");
    text
}

/// Asserts the message and the exact codes.
macro_rules! reported {
    ($copy:expr, $name:expr, $codes:expr) => {
        let copy = $copy;
        let codes: Vec<Code> = copy.broken().diagnostics.iter().map(|finding| finding.code).collect();
        insta::assert_snapshot!($name, copy.shown());
        assert_eq!(codes, $codes);
    };
}

#[test]
fn the_small_lab_is_valid() {
    let loaded = Copy::new().load().expect("sound");
    assert!(loaded.warnings.is_empty(), "{:?}", loaded.warnings);
    assert_eq!(loaded.lab.parts[1].needs, [0]);
    assert_eq!(loaded.lab.parts[0].checks[0].params["rows"], "{{ vars.rows }}");
    assert_eq!(loaded.sha256.len(), 64);
}

#[test]
fn indentation_lost_in_a_file_that_is_still_yaml() {
    let copy = Copy::new();
    let flat: String = fs::read_to_string(copy.path("lab.yaml"))
        .expect("the lab")
        .lines()
        .map(|line| format!("{}\n", line.trim_start()))
        .collect();
    fs::write(copy.path("lab.yaml"), flat).expect("written");
    reported!(copy, "indentation-lost", [Code::IndentationLost]);
}

#[test]
fn indentation_lost_so_that_the_file_is_not_valid_yaml() {
    let text = lab::library::builtin("labs/ha-postgres/lab.yaml").expect("the reference lab");
    let copy = Copy::new();
    let flat: String = text.lines().map(|line| format!("{}\n", line.trim_start())).collect();
    fs::write(copy.path("lab.yaml"), flat).expect("written");
    reported!(copy, "indentation-lost-no-yaml", [Code::IndentationLost]);
}

#[test]
fn indentation_lost_at_one_place() {
    let copy = Copy::new().lab("      publish:\n        sql: 5433\n", "      publish:\n      sql: 5433\n");
    reported!(copy, "indentation-lost-once", [Code::IndentationLost]);
}

#[test]
fn not_yaml() {
    reported!(Copy::new().lab("needs: [zoo, pg-a]", "needs: [zoo, pg-a"), "not-yaml", [Code::NotYaml]);
}

#[test]
fn unknown_keys() {
    let copy = Copy::new()
        .lab("      needs: [zoo]\n", "      neds: [zoo]\n")
        .lab("vars:\n  rows: 3\n", "vars:\n  rows: 3\npublish:\n  sql: 1\nflavour: sweet\n");
    reported!(copy, "unknown-key", [Code::UnknownKey, Code::UnknownKey, Code::UnknownKey]);
}

#[test]
fn wrong_types_and_values() {
    let copy = Copy::new()
        .lab("kind: haproxy", "kind: haproxi")
        .lab("sql: 5433", "sql: \"5433\"")
        .lab("sql: 5434", "sql: 70000")
        .lab("title: Writing", "title: 7")
        .lab("needs: [write]", "needs: write");
    let codes = [Code::WrongType, Code::UnknownValue, Code::UnknownValue, Code::WrongType, Code::WrongType];
    reported!(copy, "wrong-types", codes);
}

#[test]
fn missing_and_duplicate_keys() {
    let copy = Copy::new()
        .lab("  - id: write\n    title: Writing\n", "  - title: Writing\n")
        .lab("      needs: [zoo, pg-a]\n", "      needs: [zoo, pg-a]\n      needs: [zoo]\n")
        .lab("    zoo:\n      kind: zookeeper\n", "    zoo: {}\n");
    reported!(copy, "missing-keys", [Code::MissingKey, Code::Twice, Code::MissingKey]);
}

#[test]
fn a_misspelt_role() {
    let copy = Copy::new().edit("checks/writes.yaml", "on: leader", "on: leadr");
    reported!(copy, "misspelt-role", [Code::UnknownTarget]);
}

#[test]
fn cyclic_needs() {
    let copy = Copy::new()
        .lab("      needs: [zoo]\n", "      needs: [proxy-1]\n")
        .lab("    title: Writing\n", "    title: Writing\n    needs: [read]\n");
    reported!(copy, "cyclic-needs", [Code::CyclicNeeds, Code::CyclicNeeds]);
}

#[test]
fn unknown_needs() {
    let copy = Copy::new().lab("needs: [pg-a, pg-b]", "needs: [pg-a, pg-bb]").lab("needs: [write]", "needs: [rite]");
    reported!(copy, "unknown-needs", [Code::UnknownNeed, Code::UnknownNeed]);
}

#[test]
fn parameters() {
    let copy = Copy::new()
        .lab("          rows: \"{{ vars.rows }}\"", "          row: 1")
        .lab("        with:\n          wanted: \"{{ checks.writes.written }}\"\n", "");
    reported!(copy, "parameters", [Code::UnknownParam, Code::MissingParam]);
}

#[test]
fn undefined_names() {
    let copy = Copy::new()
        .lab("{{ checks.writes.written }}", "{{ checks.writes.writen }}")
        .lab("{{ vars.rows }}", "{{ vars.row }}")
        .edit("checks/writes.yaml", "count == params.rows", "cout == params.row");
    reported!(copy, "unknown-names", [Code::UnknownName, Code::UnknownName, Code::UnknownName, Code::UnknownName]);
}

#[test]
fn bad_expressions() {
    let copy = Copy::new()
        .edit("checks/writes.yaml", "count == params.rows", "count == == 3")
        .edit("checks/reads.yaml", "first == params.wanted", "\"{{ first == 3 }}\"")
        .lab("{{ vars.rows }}", "{{ vars.rows");
    reported!(copy, "bad-expressions", [Code::BadExpression, Code::BadExpression, Code::BadExpression]);
}

#[test]
fn steps_without_exactly_one_action() {
    let copy = Copy::new()
        .edit("checks/reads.yaml", "    expect:\n", "    cluster: {}\n    expect:\n")
        .edit(
            "checks/writes.yaml",
            "  - wait:\n      until:\n        a leader: cluster.leader is not none\n",
            "  - title: x\n",
        )
        .edit("checks/writes.yaml", "within: failover", "within: failovr");
    reported!(copy, "one-action", [Code::NotOneAction, Code::NotOneAction, Code::UnknownValue]);
}

#[test]
fn invalid_workloads() {
    let workload = |paths: &str| {
        format!(
            "    workload:\n      start: {{name: w, paths: {paths}, clients: 5000, readers: 1, keys: 0}}\n  - title: x\n    wait:"
        )
    };
    let copy = Copy::new().edit(
        "checks/writes.yaml",
        "  - wait:",
        &format!("  - title: w\n{}", workload("[proxi, direct, direct]")),
    );
    reported!(copy, "workloads", [Code::UnknownValue, Code::Twice, Code::UnknownValue, Code::UnknownValue]);
}

#[test]
fn time_options_that_do_not_fit() {
    let step = |keys: &str| format!("  - title: x\n    cluster: {{}}\n{keys}");
    let steps = [
        step("    during: 5s\n    within: 5s\n    expect: [cluster.leader is none]\n"),
        step("    during: 5s\n"),
        step("    never: [cluster.leader is none]\n"),
        step("    stable_for: 5s\n    credit: 101\n"),
        "  - title: x\n    fault: {do: stop, on: leader}\n    during: 5s\n    expect: [role == 'leader']\n".to_owned(),
    ];
    let copy = Copy::new().edit("checks/writes.yaml", "  - wait:", &format!("{}  - wait:", steps.concat()));
    reported!(copy, "modes", [Code::Modes; 6]);
}

#[test]
fn faults_with_missing_or_unsupported_options() {
    let faults = [
        "{do: cut, on: leader}",
        "{do: slow, on: leader, to: replica}",
        "{do: slow, on: leader, to: replica, delay: 90s}",
        "{do: stop, on: leader, to: replica, one_way: true, loss: 5}",
        "{do: isolate, on: all}",
        "{do: cut, on: leader, to: leader}",
        "{do: hang, on: proxy}",
    ];
    let steps = faults.map(|fault| format!("  - title: x\n    fault: {fault}\n"));
    let rules = "        postgresql:\n          pg_hba: [host all all all md5]\n";
    let copy = Copy::new().lab("        postgresql:\n", rules).edit(
        "checks/writes.yaml",
        "  - wait:",
        &format!("{}  - wait:", steps.concat()),
    );
    reported!(copy, "faults", [Code::FaultShape; 9]);
}

#[test]
fn a_check_that_cannot_fail() {
    let copy = Copy::new().edit("checks/reads.yaml", "    expect:\n      - first == params.wanted\n", "").edit(
        "checks/reads.yaml",
        "      expect_error: \"25006\"\n",
        "",
    );
    reported!(copy, "vacuous", [Code::Vacuous]);
}

#[test]
fn operations_with_missing_or_unsupported_options() {
    let steps = "steps:
  - operate: {do: restart, on: leader, to: replica}
  - operate: {do: configure, on: leader}
  - operate: {do: configure, on: leader, set: {}}
  - operate: {do: switchover, on: leader, to: leader, set: {ttl: 30}}
  - operate: {do: reinitialize, on: proxy, expect_status: 200}
  - operate: {do: configure, on: leader, set: {ttl: \"{{ params.tll }}\"}}
";
    let copy = Copy::new().edit("checks/reads.yaml", "steps:\n", steps);
    let shape = [Code::FaultShape; 6];
    reported!(copy, "operations", [&shape[..], &[Code::UnknownName]].concat());
}

#[test]
fn unknown_files_and_checks() {
    let copy = Copy::new()
        .lab("use: reads", "use: read")
        .lab("files: [haproxy.cfg]", "files: [haproxy.conf]")
        .lab("answer: why", "answer: whi");
    reported!(copy, "unknown-files", [Code::MissingFile, Code::UnknownCheck, Code::MissingFile]);
}

#[test]
fn ports_names_and_formats() {
    let copy = Copy::new()
        .lab("sql: 5434", "sql: 5433")
        .lab("name: small", "name: Small Lab")
        .lab("lab: labrun/v1", "lab: labrun/v2")
        .lab("    zoo:\n", "    leader:\n")
        .lab("needs: [zoo]", "needs: [leader]")
        .lab("needs: [zoo, pg-a]", "needs: [leader, pg-a]");
    reported!(copy, "ports-and-names", [Code::WrongFormat, Code::BadName, Code::BadName, Code::PortTwice]);
}

#[test]
fn patroni_settings() {
    let copy = Copy::new()
        .lab("        scope: small\n", "        scope: small\n        name: mine\n        etcd: {hosts: a}\n")
        .lab("            ttl: 30\n", "            ttl: 25\n            postgresql: {listen: x}\n")
        .lab(
            "        postgresql:\n          authentication:\n",
            "        recovery_conf: {}\n        postgresql:\n          authentication:\n",
        )
        .lab(
            "replication: {username: replicator, password: secret}",
            "replication: {username: replicator, password: 5}",
        );
    let codes = [Code::OwnSetting, Code::OwnSetting, Code::WrongType, Code::Timing, Code::Misplaced, Code::Misplaced];
    reported!(copy, "patroni", codes);
}

#[test]
fn a_proxy_that_would_connect_to_replicas() {
    let copy = Copy::new().lab("inter: 1s", "inter: 1 s\n        check_path: /health");
    reported!(copy, "proxy", [Code::UnknownValue, Code::ProxyCheck]);
}

#[test]
fn a_health_path_is_judged_as_the_agent_answers_it() {
    let warnings = |path: &str| {
        let lab = labrun::lab::library::builtin("labs/ha-postgres/lab.yaml").unwrap();
        let lab = lab.replacen("check_path: /", &format!("check_path: {path}"), 1);
        let loaded = labrun::lab::load_text("lab", &lab).unwrap();
        Vec::from_iter(loaded.warnings.iter().map(|warning| warning.message.to_string()))
    };
    assert_eq!(warnings("/primary/"), [""; 0]);
    assert_eq!(warnings("/health"), ["`/health` also returns 200 on replicas"]);
    assert_eq!(warnings("/liveness"), ["`OPTIONS /liveness` returns 200 on no node"]);
}

#[test]
fn settings_that_show_a_mistake_are_warnings_but_other_addresses_are_errors() {
    let servers = "inter: 1s\n        mode: http\n        check: tcp\n        check_expect: \"status 200 # x\"\n        \
                   servers: [{node: pg-a, port: 5433}, {node: gone}, {node: pg-b, check: false}]";
    let copy = Copy::new()
        .lab("inter: 1s", servers)
        .lab("        scope: small\n", "        scope: small\n        zookeeper: {hosts: [zzoo]}\n");
    let warnings =
        [Code::OwnSetting, Code::ProxyCheck, Code::ProxyCheck, Code::ProxyCheck, Code::ProxyCheck, Code::ProxyCheck];
    reported!(copy, "mistakes", [&[Code::UnknownValue][..], &warnings].concat());
    let copy = Copy::new()
        .lab("inter: 1s", "inter: 1s\n        servers: [{node: 10.0.0.1}]")
        .lab("        scope: small\n", "        scope: small\n        zookeeper: {hosts: ['10.0.0.1:2181']}\n");
    reported!(copy, "other-addresses", [Code::WrongType, Code::BadName, Code::ProxyCheck]);
}

#[test]
fn missing_kinds_of_nodes() {
    let copy = Copy::new()
        .lab("    zoo:\n      kind: zookeeper\n", "")
        .lab("      needs: [zoo]\n", "")
        .lab("needs: [zoo, pg-a]", "needs: [pg-a]");
    reported!(copy, "kinds", [Code::MissingKind, Code::MissingKind, Code::MissingKind]);
}

#[test]
fn a_lab_has_one_kind_of_store() {
    let copy = Copy::new().lab("    pg-a:\n", "    store:\n      kind: etcd\n    pg-a:\n");
    reported!(copy, "two-stores", [Code::UnknownValue]);
}

#[test]
fn settings_that_do_not_fit_etcd() {
    let copy = Copy::new().lab("kind: zookeeper", "kind: etcd\n      settings: {election-timeout: 400}").lab(
        "        scope: small\n",
        "        scope: small\n        zookeeper: {hosts: [zoo]}\n        etcd3: {url: x}\n",
    );
    reported!(copy, "etcd", [Code::OwnSetting, Code::OwnSetting, Code::Timing]);
}

#[test]
fn several_at_once() {
    let copy = Copy::new()
        .lab("      needs: [zoo]\n", "      neds: [zoo]\n")
        .lab("needs: [write]", "needs: [wirte]")
        .lab("sql: 5434", "sql: 5433")
        .edit("checks/writes.yaml", "on: leader", "on: master")
        .edit("checks/reads.yaml", "first == params.wanted", "first = params.wanted");
    let codes = [Code::UnknownTarget, Code::BadExpression, Code::UnknownKey, Code::PortTwice, Code::UnknownNeed];
    let mut message: Vec<Code> = copy.broken().diagnostics.iter().map(|finding| finding.code).collect();
    insta::assert_snapshot!("several", copy.shown());
    message.sort();
    let mut expected = codes.to_vec();
    expected.sort();
    assert_eq!(message, expected);
}

#[test]
fn alias_bombs() {
    let mut bomb = String::from("lab: labrun/v1\nvars:\n  a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n");
    for level in 1..10 {
        let uses = vec![format!("*a{}", level - 1); 10].join(", ");
        bomb.push_str(&format!("  a{level}: &a{level} [{uses}]\n"));
    }
    let copy = Copy::new();
    fs::write(copy.path("lab.yaml"), bomb).expect("written");
    reported!(copy, "alias-bomb", [Code::TooLarge]);
}

#[test]
fn deep_nesting() {
    let copy = Copy::new().lab("  rows: 3\n", &format!("  rows: {}{}\n", "[".repeat(2000), "]".repeat(2000)));
    reported!(copy, "deep", [Code::TooLarge]);
}

#[test]
fn oversized_files() {
    let copy = Copy::new();
    let file = fs::File::create(copy.path("lab.yaml")).expect("created");
    file.set_len(1 << 30).expect("a gigabyte, sparse");
    reported!(copy, "oversized", [Code::TooLarge]);
}

#[test]
fn files_outside_the_folder() {
    let copy = Copy::new().lab("use: reads", "use: ../../secret");
    std::os::unix::fs::symlink("/etc/passwd", copy.path("checks/stolen.yaml")).expect("a link");
    let copy = copy.lab("use: writes", "use: stolen");
    let codes: Vec<Code> = copy.broken().diagnostics.iter().map(|finding| finding.code).collect();
    assert!(codes.iter().filter(|code| **code == Code::OutsideFolder).count() == 2, "{codes:?}");
    assert!(!copy.shown().contains("root:"), "nothing of the file is shown");
}
