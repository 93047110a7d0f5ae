//! Verification step by step on real servers: clients keep writing between two commands, a failed step can be corrected and
//! repeated, and faults are undone however the session ends.

use std::path::{Path, PathBuf};

use labrun::lab::model::Lang;
use labrun::record::{Run, Verdict};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use crate::support::{CommandResult, Sandbox, until};

const NAME: &str = "stepped";

/// A test folder with an editable copy of the lab.
struct Stepped {
    sandbox: Sandbox,
    lab: PathBuf,
}

impl Stepped {
    fn new() -> Stepped {
        let sandbox = Sandbox::new();
        let lab = sandbox.dir().join("lab");
        let from = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/verify/labs/stepped");
        std::fs::create_dir_all(lab.join("checks")).unwrap();
        for file in ["lab.yaml", "checks/switch.yaml", "checks/after.yaml"] {
            std::fs::copy(from.join(file), lab.join(file)).unwrap();
        }
        Stepped { sandbox, lab }
    }

    fn deployed() -> Stepped {
        let stepped = Stepped::new();
        stepped.sandbox.labrun(&["deploy", stepped.lab.to_str().unwrap(), "--no-publish"]).ends(0);
        stepped
    }

    /// Whether the newest run waits for its step `new`.
    fn waits(&self) -> bool {
        let events = std::fs::read_to_string(self.sandbox.output.join(NAME).join("runs/latest/events.jsonl"));
        let of_new = |line: &str| line.contains("\"event\":\"waiting\"") && line.contains("/new\"");
        events.unwrap_or_default().lines().any(of_new)
    }

    /// The existing runs.
    fn runs(&self) -> Vec<PathBuf> {
        let folders = std::fs::read_dir(self.sandbox.output.join(NAME).join("runs")).into_iter().flatten().flatten();
        folders
            .map(|folder| folder.path())
            .filter(|path| path.join("events.jsonl").exists() && !path.is_symlink())
            .collect()
    }

    fn edit(&self, file: &str, from: &str, to: &str) {
        let path = self.lab.join(file);
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.contains(from), "{from:?} is not in {}", path.display());
        std::fs::write(&path, text.replace(from, to)).unwrap();
    }

    fn step(&self, more: &[&str]) -> CommandResult {
        self.sandbox.labrun(&[&["step", "--lang", "en"], more].concat())
    }

    /// The state of a step according to `labrun steps`.
    fn state(&self, scope: &str) -> String {
        let listed = self.sandbox.labrun(&["steps", "--json"]).ends(0).json();
        let parts = listed["parts"].as_array().unwrap().iter();
        let checks = parts.flat_map(|part| part["checks"].as_array().unwrap());
        let mut steps = checks.flat_map(|check| check["steps"].as_array().unwrap());
        steps.find(|step| step["scope"] == scope).unwrap()["state"].as_str().unwrap().to_owned()
    }

    fn folder(&self) -> PathBuf {
        self.sandbox.output.join(NAME).join("runs/latest").canonicalize().unwrap()
    }

    fn run(&self) -> Run {
        serde_json::from_slice(&std::fs::read(self.folder().join("run.json")).unwrap()).unwrap()
    }

    /// How many operations the clients have completed so far.
    fn operations(&self) -> usize {
        let history = std::fs::read_to_string(self.folder().join("history.jsonl")).unwrap();
        history.lines().filter(|line| line.contains("\"line\":\"end\"")).count()
    }

    /// The session's process, which holds the lock.
    fn session(&self) -> Pid {
        self.session_on(NAME)
    }

    fn session_on(&self, name: &str) -> Pid {
        let lock = std::fs::read_to_string(self.sandbox.output.join(name).join("lock")).unwrap();
        assert!(lock.contains("labrun step"), "{lock}");
        Pid::from_raw(lock.split_whitespace().next().unwrap().parse().unwrap())
    }

    fn node_states(&self) -> Vec<String> {
        let status = self.sandbox.labrun(&["status", "--json", "--name", NAME]).ends(0).json();
        let nodes = status["nodes"].as_array().unwrap().iter();
        nodes.map(|node| node["status"]["state"].as_str().unwrap_or("?").to_owned()).collect()
    }
}

fn notes(run: &Run) -> String {
    run.notes.iter().map(|note| note.get(Lang::En)).collect::<Vec<_>>().join("\n")
}

#[test]
#[ignore = "slow"]
fn a_session_runs_step_by_step_and_a_failed_step_can_be_corrected_and_repeated() {
    let stepped = Stepped::deployed();
    assert_eq!(stepped.state("first/switch/who"), "todo");
    let shown = stepped.step(&["--dry-run"]).ends(0);
    assert!(
        shown.out.contains("queries the state of the whole cluster") && shown.out.contains("at most 60 s"),
        "{}",
        shown.out
    );
    assert!(!stepped.sandbox.output.join(NAME).join("runs").exists(), "nothing was started");
    stepped.sandbox.labrun(&["step", "--quit"]).ends(6);

    let result = stepped.step(&[]).ends(0);
    assert!(result.out.contains("[1/7]") && result.out.contains("next: first/switch/writers"), "{}", result.out);
    assert_eq!(
        (stepped.state("first/switch/who"), stepped.state("first/switch/writers")),
        ("pass".into(), "next".into())
    );
    stepped.sandbox.labrun(&["verify"]).ends(5);
    stepped.step(&["--to", "switch/nothing"]).ends(2);
    stepped.step(&["--again"]).ends(2);
    stepped.step(&["--to", "switch/enough"]).ends(0);

    // Clients keep writing while there is no command.
    let then = stepped.operations();
    until("the clients do not write between two commands", || stepped.operations() > then + 100);

    let shown = stepped.sandbox.labrun(&["step", "--dry-run", "--lang", "ru"]).ends(0);
    assert!(shown.out.contains("leader: сейчас это pg-") && shown.out.contains("writers"), "{}", shown.out);
    assert_eq!(stepped.node_states(), ["running"; 3], "the step was only shown");
    let result = stepped.step(&[]).ends(0);
    assert!(result.out.contains("fault `stop`: SIGTERM"), "{}", result.out);
    stepped.step(&[]).ends(0);

    let result = stepped.step(&[]).ends(1);
    assert!(result.out.contains("expected `first == 41`, but first = 42"), "{}", result.out);
    assert!(result.out.contains("did not pass; repeat it: labrun step --again"), "{}", result.out);
    assert_eq!(stepped.state("first/switch/sum"), "fail");
    assert_eq!(stepped.run().verdict, Verdict::Fail, "the partial run is stored");
    stepped.step(&["--again"]).ends(1);
    let writing = stepped.operations();
    until("the clients stopped when the step failed", || stepped.operations() > writing + 10);
    stepped.edit("checks/switch.yaml", "first == 41", "first == (");
    let result = stepped.step(&["--again"]).ends(2);
    assert!(result.err.contains("the edited lab has errors"), "{}", result.err);
    stepped.edit("checks/switch.yaml", "first == (", "first == 42");
    stepped.edit("checks/switch.yaml", "Who leads", "Who leads now");
    let result = stepped.step(&["--again"]).ends(0);
    assert!(result.err.contains("`switch/who` was edited after it ran"), "{}", result.err);

    let result = stepped.step(&["--all"]).ends(0);
    assert!(result.out.contains("verdict: pass, points: 2/2"), "{}", result.out);
    let run = stepped.run();
    assert_eq!(run.verdict, Verdict::Pass);
    let sum = run.parts[0].checks[0].steps.iter().find(|step| step.id == "sum").unwrap();
    assert_eq!(sum.earlier.iter().map(|one| one.verdict).collect::<Vec<_>>(), [Verdict::Fail; 2]);
    for message in ["step by step", "`switch/sum` was repeated", "`switch/who` was edited after it ran"] {
        assert!(notes(&run).contains(message), "{message} in {}", notes(&run));
    }
    let outage = run.outages.iter().find(|outage| outage.path == "direct").unwrap();
    assert!(outage.closed && outage.fault == "stop" && outage.phases.len() > 1, "{outage:?}");
    assert_eq!(run.parts[1].checks[0].params["node"], run.parts[0].checks[0].captures["old_leader"]);
    stepped.sandbox.labrun(&["report", "--lang", "en"]).ends(0);
    let report = std::fs::read_to_string(stepped.folder().join("report.en.md")).unwrap();
    let russian = std::fs::read_to_string(stepped.folder().join("report.ru.md")).unwrap();
    assert!(russian.starts_with("# Отчёт"), "{russian}");
    assert!(report.contains("was repeated"), "{report}");
    stepped.sandbox.labrun(&["recheck"]).ends(0);
    assert_eq!(stepped.node_states(), ["running"; 3], "the stopped node runs again");
}

#[test]
#[ignore = "slow"]
fn a_session_that_is_ended_killed_or_destroyed_cleans_up() {
    let stepped = Stepped::deployed();
    stepped.step(&["--to", "switch/stop"]).ends(0);
    assert_eq!(stepped.node_states().iter().filter(|state| *state == "running").count(), 2);
    kill(stepped.session(), Signal::SIGKILL).unwrap();
    until("the session is still there", || stepped.sandbox.labrun(&["step", "--quit"]).code == 6);
    let killed = stepped.run();
    assert_ne!(killed.verdict, Verdict::Pass);
    assert_eq!(killed.parts[0].checks[0].verdict, Verdict::Inconclusive);
    assert_eq!(killed.parts[0].checks[0].steps.len(), 4, "completed steps are stored");
    assert!(
        notes(&killed).contains("these checks were not completed and prove nothing: `switch`, `after`"),
        "{}",
        notes(&killed)
    );
    stepped.sandbox.labrun(&["report", "--lang", "en"]).ends(0);
    let report = std::fs::read_to_string(stepped.folder().join("report.en.md")).unwrap();
    assert!(report.contains("were not completed and prove nothing"), "{report}");
    let healed: Value = stepped.sandbox.labrun(&["heal", "--json"]).ends(0).json();
    assert_eq!(healed.as_array().unwrap().len(), 1, "{healed}");

    // A new session starts with the first step, and `--quit` ends it cleanly.
    stepped.step(&["--to", "switch/stop"]).ends(0);
    let result = stepped.step(&["--quit"]).ends(0);
    assert!(result.out.contains("verdict: inconclusive"), "{}", result.out);
    assert_eq!(stepped.node_states(), ["running"; 3], "the fault is undone");
    assert!(notes(&stepped.run()).contains("interrupted"), "{}", notes(&stepped.run()));

    // Restarting a check undoes its faults, and its earlier result no longer counts.
    stepped.step(&["--to", "switch/stop"]).ends(0);
    let result = stepped.step(&["--again", "switch"]).ends(0);
    assert!(result.out.contains("[1/7]"), "{}", result.out);
    assert_eq!(stepped.node_states(), ["running"; 3]);
    assert_eq!(stepped.state("first/switch/writers"), "next");
    stepped.step(&["--again", "after"]).ends(2);

    stepped.step(&["--to", "switch/enough"]).ends(0);
    let result = stepped.sandbox.labrun(&["destroy"]).ends(0);
    assert!(result.out.contains("is removed"), "{}", result.out);
    stepped.sandbox.assert_nothing_left();
    assert_eq!(stepped.run().parts[0].checks[0].verdict, Verdict::Inconclusive, "the run was stored before");
}

/// Adds a `finally` step to the check; `switch/tidy` inserts a row.
fn add_finally(stepped: &Stepped) {
    let judge = "expect: [\"lost == []\"]\n";
    let tidy = "finally:\n  - id: tidy\n    title: Tidying up\n    \
                sql: {on: leader, run: \"CREATE TABLE IF NOT EXISTS tidied (at int); INSERT INTO tidied VALUES (1)\"}\n";
    stepped.edit("checks/switch.yaml", judge, &format!("{judge}{tidy}"));
}

fn tidied(stepped: &Stepped) -> String {
    stepped.sandbox.labrun(&["sql", "--on", "leader", "SELECT count(*) AS rows FROM tidied"]).ends(0).out
}

#[test]
#[ignore = "slow"]
fn finally_steps_are_listed_and_run_however_the_session_ends() {
    let stepped = Stepped::new();
    add_finally(&stepped);
    stepped.sandbox.labrun(&["deploy", stepped.lab.to_str().unwrap(), "--no-publish"]).ends(0);
    stepped.step(&["--to", "switch/sum"]).ends(1);
    assert_eq!(stepped.state("first/switch/tidy"), "todo", "the failed step can still be repeated");
    // The failure is accepted and the later steps are skipped, so this is the last step.
    let result = stepped.step(&[]).ends(1);
    assert!(
        result.out.contains("first/switch/tidy  [8/8]") && result.out.contains("INSERT INTO tidied"),
        "{}",
        result.out
    );
    assert!(tidied(&stepped).contains('1'), "{}", tidied(&stepped));
    let check = &stepped.run().parts[0].checks[0];
    assert_eq!(check.verdict, Verdict::Fail, "a finally step does not improve the verdict");
    assert_eq!(check.steps.last().map(|step| (step.id.as_str(), step.verdict)), Some(("tidy", Verdict::Pass)));
    assert_eq!(stepped.node_states(), ["running"; 3]);

    // No further commands follow.
    let before = stepped.folder();
    stepped.step(&["--patience", "4s", "--to", "switch/stop"]).ends(0);
    let session = stepped.session();
    until("the session does not end by itself", || kill(session, None).is_err());
    assert_ne!(stepped.folder(), before);
    let run = stepped.run();
    assert_eq!(run.verdict, Verdict::Inconclusive);
    assert!(notes(&run).contains("the session ended because there was no command for 4 s"), "{}", notes(&run));
    let done: Vec<&str> = run.parts[0].checks[0].steps.iter().map(|step| step.id.as_str()).collect();
    assert_eq!(done, ["who", "writers", "enough", "stop", "tidy"]);
    assert!(tidied(&stepped).contains('2'), "{}", tidied(&stepped));
    assert_eq!(stepped.node_states(), ["running"; 3], "the fault is undone");
    stepped.sandbox.labrun(&["step", "--quit"]).ends(6);
}

#[test]
#[ignore = "slow"]
fn ctrl_c_ends_the_session_cleanly() {
    let stepped = Stepped::deployed();
    stepped.edit("checks/switch.yaml", "cluster.leader != old_leader", "cluster.leader == 'nobody'");
    stepped.step(&["--to", "switch/stop"]).ends(0);
    let mut stepping = stepped.sandbox.command(&["step"]).spawn().unwrap();
    until("the step does not wait", || stepped.waits());
    kill(Pid::from_raw(stepping.id() as i32), Signal::SIGINT).unwrap();
    assert_eq!(stepping.wait().unwrap().code(), Some(130));
    assert_eq!(stepped.node_states(), ["running"; 3], "the fault is undone");
    assert_eq!(stepped.run().verdict, Verdict::Inconclusive);
    stepped.sandbox.labrun(&["step", "--quit"]).ends(6);
    stepped.edit("checks/switch.yaml", "cluster.leader == 'nobody'", "cluster.leader != old_leader");
    an_attached_cluster_supports_the_same_commands(&stepped);
}

/// An endpoints file for the same cluster, with its ports and with commands for its nodes.
fn described(stepped: &Stepped) -> String {
    let output = &stepped.sandbox.output;
    let mut text = "labrun: endpoints/v1\nscope: stepped\nsuperuser: {password_file: password}\nnodes:\n".to_owned();
    for node in stepped.sandbox.state(NAME)["nodes"].as_array().unwrap() {
        let (name, main) = (node["name"].as_str().unwrap(), node["main"].as_str().unwrap());
        let ports = match node["side"].as_str() {
            Some(side) => format!("kind: postgres, member: {name}, sql: \"{main}\", rest: \"{side}\""),
            None => format!("kind: zookeeper, client: \"{main}\""),
        };
        let command = |act: &str| {
            let labrun = env!("CARGO_BIN_EXE_labrun");
            format!("{act}: [{labrun}, {act}, {name}, --output, {}, --name, {NAME}]", output.display())
        };
        text += &format!("  its-{name}: {{{ports}, commands: {{{}, {}}}}}\n", command("stop"), command("start"));
    }
    std::fs::write(stepped.sandbox.dir().join("password"), "postgres\n").unwrap();
    let file = stepped.sandbox.dir().join("theirs.yaml");
    std::fs::write(&file, text).unwrap();
    file.display().to_string()
}

fn a_missing_command_is_reported_before_anything_starts(stepped: &Stepped, file: &str, lab: &str) {
    let text = std::fs::read_to_string(file).unwrap();
    let without = stepped.sandbox.dir().join("without.yaml");
    std::fs::write(&without, text.replace("stop: [", "freeze: [")).unwrap();
    let result = stepped.sandbox.labrun(&["verify", "--attach", without.to_str().unwrap(), lab]).ends(2);
    assert!(result.err.contains("LR0504") && result.err.contains("no command to stop its-pg-"), "{}", result.err);
    assert!(!stepped.sandbox.output.join("without/runs").exists(), "nothing was started");
    stepped.sandbox.labrun(&["destroy", "--name", "without"]).ends(0);
}

fn an_attached_cluster_supports_the_same_commands(stepped: &Stepped) {
    let (file, lab) = (described(stepped), stepped.lab.display().to_string());
    let theirs = ["--name", "theirs"];
    a_missing_command_is_reported_before_anything_starts(stepped, &file, &lab);
    let shown = stepped.step(&["--dry-run", "--attach", &file, &lab]).ends(0);
    assert!(shown.err.contains("attached to theirs; nodes of the lab stepped"), "{}", shown.err);
    assert!(shown.out.contains("queries the state of the whole cluster"), "{}", shown.out);
    stepped.step(&["--attach", &file, &lab, "--yes"]).ends(0);
    // An edit cannot add damage to the plan that was agreed.
    stepped.edit("checks/switch.yaml", "SELECT 40 + 2", "DELETE FROM orders");
    assert!(stepped.step(&["--attach", &file]).ends(2).err.contains("not in the plan"));
    stepped.edit("checks/switch.yaml", "DELETE FROM orders", "SELECT 40 + 2");
    // `--attach` alone selects the same session; edits also apply to the attached nodes.
    stepped.edit("checks/switch.yaml", "Clients write", "Clients of ours write");
    let result = stepped.step(&["--attach", &file]).ends(0);
    assert!(result.out.contains("[2/7]") && result.out.contains("Clients of ours write"), "{}", result.out);
    let listed = stepped.sandbox.labrun(&["steps", "--json", "--attach", &file]).ends(0).json();
    assert_eq!(listed["parts"][0]["checks"][0]["steps"][1]["state"], "pass", "{listed}");
    stepped.step(&[&["--to", "switch/stop"][..], &theirs].concat()).ends(0);
    let running = || stepped.node_states().iter().filter(|state| *state == "running").count();
    assert_eq!(running(), 2);

    // A killed session leaves the leader stopped; the next session starts it first.
    let kill_session = || {
        kill(stepped.session_on("theirs"), Signal::SIGKILL).unwrap();
        until("the session is still there", || stepped.step(&[&["--quit"][..], &theirs].concat()).code == 6);
    };
    kill_session();
    let result = stepped.step(&[&["--yes", "--to", "switch/enough"][..], &theirs].concat()).ends(0);
    assert!(result.err.contains("left faults behind; undone: stop its-pg-"), "{}", result.err);
    assert_eq!(running(), 3);
    stepped.step(&theirs).ends(0);
    assert_eq!(running(), 2);
    kill_session();

    // `destroy` leaves an attached cluster as it was.
    stepped.sandbox.labrun(&[&["destroy"][..], &theirs].concat()).ends(0);
    assert_eq!(stepped.node_states(), ["running"; 3]);
    let tables = "SELECT count(*) AS labruns FROM pg_tables WHERE tablename LIKE 'labrun%'";
    let left = stepped.sandbox.labrun(&["sql", "--on", "leader", "--json", tables]).ends(0).json();
    assert_eq!(left["results"][0]["rows"], serde_json::json!([["0"]]), "{left}");
}

#[test]
#[ignore = "slow"]
fn edited_checks_need_no_new_deployment_and_other_edits_are_reported() {
    let stepped = Stepped::deployed();
    let verify = || stepped.sandbox.labrun(&["verify", "--lang", "en"]);
    let result = verify().ends(1);
    assert!(result.all().contains("expected `first == 41`"), "{}", result.all());
    stepped.edit("checks/switch.yaml", "first == 41", "first == 42");
    stepped.edit("lab.yaml", "The second part", "The other part");
    let result = verify().ends(0);
    assert!(!result.err.contains("new deployment"), "{}", result.err);
    assert_eq!(stepped.run().parts[1].title.get(Lang::En), "The other part");

    stepped.step(&[]).ends(0);
    stepped.edit("lab.yaml", "ttl: 20", "ttl: 25");
    let result = stepped.step(&[]).ends(2);
    assert!(result.err.contains("bootstrap.dcs.ttl: 20 → 25"), "{}", result.err);
    stepped.step(&["--quit"]).ends(0);
    let result = stepped.sandbox.labrun(&["verify", "--lang", "en", "--only", "second"]).ends(7);
    assert!(result.err.contains("ttl: 20 → 25") && result.err.contains("labrun deploy "), "{}", result.err);
    stepped.edit("lab.yaml", "ttl: 25", "ttl: 20");

    // Without a running node there is nothing to verify.
    let runs = stepped.runs().len();
    stepped.sandbox.labrun(&["kill", "zoo", "pg-a", "pg-b"]).ends(0);
    for command in [&["verify"][..], &["step"], &["step", "--dry-run"]] {
        let refused = stepped.sandbox.labrun(command).ends(4);
        let message = ["LR0318", "none of its nodes is running", "labrun deploy ", "--no-publish"];
        assert!(message.iter().all(|message| refused.err.contains(message)), "{}", refused.err);
    }
    assert_eq!(stepped.runs().len(), runs, "nothing was started");
}

#[test]
#[ignore = "slow"]
fn an_interrupted_series_ends_and_stores_its_runs() {
    let stepped = Stepped::new();
    stepped.edit("checks/switch.yaml", "cluster.leader != old_leader", "cluster.leader == 'nobody'");
    stepped.edit("checks/switch.yaml", "within: failover", "within: 20s");
    let lab = stepped.lab.to_str().unwrap().to_owned();
    let args = ["run", &lab, "--no-publish", "--repeat", "2", "--lang", "en"];
    let mut running = stepped.sandbox.command(&args).spawn().unwrap();
    until("the second run does not reach its fault", || stepped.runs().len() == 2 && stepped.waits());
    kill(Pid::from_raw(running.id() as i32), Signal::SIGINT).unwrap();
    assert_eq!(running.wait().unwrap().code(), Some(130));
    let series = stepped.sandbox.output.join(NAME).join("runs/series");
    let series = std::fs::read_dir(series).unwrap().next().unwrap().unwrap().path();
    let kept: Value = serde_json::from_slice(&std::fs::read(series.join("series.json")).unwrap()).unwrap();
    let verdicts: Vec<&str> =
        kept["runs"].as_array().unwrap().iter().map(|run| run["verdict"].as_str().unwrap()).collect();
    assert_eq!(verdicts, ["fail", "inconclusive"]);
    assert!(series.join("series.md").exists());
    assert_eq!(stepped.node_states(), ["running"; 3], "the fault is undone");
    stepped.sandbox.labrun(&["destroy"]).ends(0);
    stepped.sandbox.assert_nothing_left();
}
