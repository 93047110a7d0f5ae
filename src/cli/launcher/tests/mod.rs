//! The plans for command lines, on a computer whose current folder is a temporary one.

mod compose_project;

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use clap::CommandFactory;
use labrun_deploy::{BackendKind, Deployment, Placement, state, testing};
use labrun_lab::model::Lang;
use labrun_launcher::call::{Call, Work};
use labrun_launcher::computer::Environment;
use labrun_launcher::containers::keeper_name;
use labrun_launcher::folders::CURRENT;
use labrun_launcher::plan::{Machine, Planner, Purpose, Request, Stage, Stop};
use labrun_launcher::script::Step;
use labrun_launcher::word;
use labrun_operation::launched;
use miette::Diagnostic;
use tempfile::TempDir;

use super::arguments::{Parsed, may_be_path};
use super::planning::plan;
use crate::Cli;
use crate::decision::Decision;

const DIR: &str = "/lab/output/ha-postgres";

struct Fixture {
    view: TempDir,
    variables: String,
    machine: Machine,
    /// The lines of `docker ps`.
    containers: Vec<String>,
}

impl Fixture {
    fn new() -> Fixture {
        let view = tempfile::tempdir().unwrap();
        fs::create_dir(view.path().join(CURRENT)).unwrap();
        let machine = Machine {
            free_mib: Some(4096),
            is_rootless: false,
            is_virtual: false,
            image_id: "one".to_owned(),
            random: 6,
        };
        let variables = "LABRUN_HOST_FOLDER=/lab\nLABRUN_HOST_IMAGE=labrun\nLABRUN_HOST_USER=1000 1000\n".to_owned();
        Fixture { view, variables, machine, containers: Vec::new() }
    }

    /// The reference lab runs in a keeper.
    fn deployed(change: impl FnOnce(&mut Deployment)) -> Fixture {
        let mut fixture = Fixture::new();
        fixture.start(&fixture.steps("deploy"));
        let mut deployment = testing::deployment();
        if let Placement::Local(placement) = &mut deployment.placement {
            placement.run_dir = "/.labrun/labrun-ha-postgres-1".into();
        }
        deployment.nodes.iter_mut().for_each(|node| node.published.clear());
        deployment.options.publish = false;
        change(&mut deployment);
        fs::create_dir_all(fixture.dir()).unwrap();
        fs::write(fixture.dir().join(state::STATE_FILE), serde_json::to_vec(&deployment).unwrap()).unwrap();
        fixture
    }

    fn dir(&self) -> PathBuf {
        self.view.path().join(CURRENT).join("output/ha-postgres")
    }

    /// Lists the containers that these steps start as running.
    fn start(&mut self, steps: &[Step]) {
        for step in steps {
            if let Step::Prepare(words, _) = step
                && let Some(label) = words.iter().find(|word| word.starts_with("org.labrun.launcher="))
            {
                self.containers.push(format!("container {} running {label}", words[3]));
            }
        }
    }

    fn answer(&self, request: Request, message: &str) -> (Planner, Result<(), Stop>) {
        let parsed = match &request.stage {
            Stage::Command(arguments) => Parsed::read(arguments, &request.computer).unwrap(),
            _ => None,
        };
        let input = format!("{}\n{message}", self.containers.join("\n"));
        let mut planner = Planner::new(request, Lang::En, self.machine.clone(), self.view.path(), &input);
        let result = plan(&mut planner, parsed);
        (planner, result)
    }

    /// Asks again as the script would, which finds no further folders.
    fn outcome(&self, line: &str) -> Result<Planner, String> {
        let arguments = line.split(' ').map(str::to_owned).collect();
        let mut request = Request::first(&Environment::parse(&self.variables), arguments).unwrap();
        loop {
            match self.answer(request, "") {
                (planner, Ok(())) => return Ok(planner),
                (_, Err(Stop::Refuse(error))) => return Err(error.code().unwrap().to_string()),
                (mut planner, Err(Stop::Search(missing))) => {
                    planner.search(&missing);
                    request = next_request(&planner.steps[0]);
                }
                (mut planner, Err(Stop::Create(folders))) => {
                    planner.create(&folders, false);
                    return Ok(planner);
                }
            }
        }
    }

    fn steps(&self, line: &str) -> Vec<Step> {
        self.outcome(line).unwrap().steps
    }

    /// The calls of `docker` before and for the command, one in each line.
    fn calls(&self, line: &str) -> String {
        calls(&self.steps(line))
    }
}

fn calls(steps: &[Step]) -> String {
    let lines = steps.iter().filter_map(|step| match step {
        Step::Prepare(words, _) | Step::Attempt(words) | Step::Command { arguments: words, .. } => {
            Some(words.join(" "))
        }
        Step::IfSucceeds(_, then) => Some(format!("if unused: {}", then.concat().join(" "))),
        _ => None,
    });
    Vec::from_iter(lines).join("\n")
}

fn work(words: &[String]) -> Work {
    word::decode::<Call>(words.last().unwrap()).unwrap().work
}

fn next_request(step: &Step) -> Request {
    let question = match step {
        Step::Ask(question) => question,
        Step::Prepare(_, question) => question,
        other => panic!("{other:?}"),
    };
    let Work::Plan(request) = work(&question.call) else { panic!("{question:?}") };
    *request
}

#[test]
fn every_argument_that_names_a_file_is_treated_as_a_path() {
    fn check(command: &clap::Command) {
        for argument in command.get_arguments() {
            let names = Vec::from_iter(argument.get_value_names().into_iter().flatten().map(|name| name.as_str()));
            let is_path =
                names.iter().any(|name| ["DIR", "FILE", "PATH", "LAB", "CSV", "SOURCE", "RUN"].contains(name));
            // `init --from` takes only included labs.
            assert!(!is_path || may_be_path(argument) || argument.get_id() == "from", "{command}: {argument}");
        }
        command.get_subcommands().for_each(check);
    }
    let mut command = Cli::command();
    command.build();
    check(&command);
}

#[test]
fn checks_on_an_attached_cluster_get_the_users_answer_and_options() {
    let fixture = Fixture::new();
    for line in ["verify --attach compose:.", "step --attach compose:.", "drill http://db:8008"] {
        assert!(fixture.calls(line).contains("--interactive"), "{line}");
        let agreed = format!("{line} --yes --allow-row-loss --allow-slot-loss");
        assert!(fixture.calls(&agreed).contains("docker.sock") == line.contains("compose"), "{agreed}");
    }
    assert!(!Fixture::deployed(|_| ()).calls("verify").contains("--interactive"));
}

#[test]
fn only_commands_that_need_the_engine_get_its_socket() {
    let fixture = Fixture::new();
    let needed = ["check", "grade subs --to marks", "run --backend docker", "verify --attach compose:.", "images list"];
    for line in needed {
        assert!(fixture.calls(line).contains("docker.sock"), "{line}");
    }
    let local =
        ["grade subs --to marks --course c", "grade subs --to marks --backend local", "mutate", "run", "deploy"];
    for line in local.into_iter().chain(["lint", "report", "drill http://db:8008", "--help", "unknown"]) {
        assert!(!fixture.calls(line).contains("docker.sock"), "{line}");
    }
    for line in ["status", "verify", "destroy", "deploy --backend docker"] {
        assert!(!Fixture::deployed(|_| ()).calls(line).contains("docker.sock"), "{line}");
    }
    assert_eq!(Fixture::deployed(|_| ()).outcome("deploy --backend docker --replace").unwrap_err(), "LR0954");
}

#[test]
fn only_labs_with_network_faults_or_limited_disks_get_more_rights() {
    let has_rights = |line: &str| Fixture::new().calls(line).contains("--cap-add");
    assert!(
        ["run partition", "deploy disk-full", "doctor partition", "run --checks partition"].into_iter().all(has_rights)
    );
    assert!(!["run", "doctor", "validate partition", "deploy partition --dry-run"].into_iter().any(has_rights));
}

#[test]
fn on_linux_the_relay_admits_only_the_user() {
    let mut fixture = Fixture::new();
    let Step::Prepare(relay, _) = &fixture.steps("deploy")[2] else { panic!("no relay") };
    assert!(matches!(work(relay), Work::PrivateRelay { .. }) && !relay.contains(&"--publish".to_owned()));
    assert!(relay.join(" ").contains("--network host"), "{relay:?}");

    fixture.machine.is_virtual = true;
    assert!(!fixture.calls("deploy").contains("--network host"));
}

#[test]
fn behind_open_ports_the_nodes_run_as_another_user() {
    let mut fixture = Fixture::new();
    for is_virtual in [false, true] {
        fixture.machine.is_virtual = is_virtual;
        let Step::Prepare(start, _) = &fixture.steps("deploy")[0] else { panic!("no keeper") };
        let Work::Keep(keeper) = work(start) else { panic!("{start:?}") };
        assert_eq!((keeper.user.uid, keeper.is_root_for_user), (1000, is_virtual));
    }
}

#[test]
fn ports_that_other_people_could_use_are_published_only_on_request() {
    let mut fixture = Fixture::new();
    fixture.variables.push_str("home /home/anna/\nhome /home/boris/\n");
    assert!(fixture.calls("deploy").contains("--publish"), "the relay refuses Boris");

    fixture.machine.is_virtual = true;
    assert!(!fixture.calls("deploy").contains("--publish") && !fixture.calls("run").contains("--publish"));
    assert!(fixture.calls("deploy --publish").contains("--publish 127.0.0.1:"));
}

#[test]
fn ports_are_published_on_loopback_only() {
    let fixture = Fixture::new();
    let moved = fixture.calls("deploy --port-offset 100");
    assert!(moved.contains("--publish 127.0.0.1:2281:2281"), "{moved}");
    assert_eq!(moved.matches("--publish ").count(), moved.matches("--publish 127.0.0.1:").count());
    assert!(!fixture.calls("deploy --no-publish").contains("--publish"));
    assert!(Fixture::deployed(|_| ()).calls("watch --open --port 8123").contains("--publish 127.0.0.1:8123:8123"));
}

#[test]
fn a_folder_elsewhere_is_searched_and_then_mounted() {
    let fixture = Fixture::new();
    assert_eq!(fixture.outcome("lint ../other/project").unwrap_err(), "LR0951");
    // The script has found the second choice, /other.
    fs::create_dir(fixture.view.path().join("0-1")).unwrap();
    assert!(fixture.calls("lint ../other/project").contains(r#""source=/other","target=/other""#));
}

#[test]
fn only_the_paths_of_windows_are_translated() {
    let mut fixture = Fixture::new();
    fixture.variables += "LABRUN_HOST_SYSTEM=cmd\nLABRUN_HOST_FOLDER=C:\\lab\n";
    let steps = fixture.steps(r"check .\a\b --to=C:\lab\report --author A\B");
    let Step::Command { arguments, .. } = &steps[0] else { panic!("{steps:?}") };
    let Work::Run { invocation, .. } = work(arguments) else { panic!("{arguments:?}") };
    assert_eq!(invocation.arguments.join(" "), r"check ./a/b --to=/windows/c/lab/report --author A\B");
    assert!(arguments.contains(&r"C:\lab:/windows/c/lab".to_owned()), "{arguments:?}");
}

#[test]
fn a_password_is_passed_by_its_name() {
    let mut fixture = Fixture::new();
    fixture.variables += "PGPASSWORD=secret\nAWS_KEY=secret\n";
    fs::write(fixture.view.path().join(CURRENT).join("db.yaml"), "superuser: {password_env: 'DB_PASSWORD'}").unwrap();
    let calls = fixture.calls("drill db.yaml");
    assert!(calls.contains("--env DB_PASSWORD --env PGPASSWORD") && !calls.contains("AWS_KEY"), "{calls}");
}

#[test]
fn a_terminal_is_requested_only_where_it_changes_no_stream() {
    let options = |terminals: &str, line: &str| {
        let mut fixture = Fixture::new();
        fixture.variables += &format!("LABRUN_HOST_TERMINALS={terminals}\n");
        ["--tty", "--interactive"].map(|option| fixture.calls(line).contains(option))
    };
    assert_eq!(options("012", "labs"), [true, false]);
    assert_eq!(options("02", "labs"), [false, false]);
    assert_eq!(options("012", "quiz"), [true, true]);
    assert_eq!(options("12", "quiz"), [false, true]);
}

#[test]
fn files_are_written_as_the_owner_of_the_users_folder() {
    use std::os::unix::fs::MetadataExt;
    let uid = |variables: &str, is_rootless| {
        let mut fixture = Fixture::new();
        fixture.variables += &format!("LABRUN_HOST_USER=54321 54321\n{variables}");
        fixture.machine.is_rootless = is_rootless;
        let Step::Command { arguments, .. } = &fixture.steps("labs")[0] else { panic!() };
        let Work::Run { user, .. } = work(arguments) else { panic!() };
        user.uid
    };
    assert_eq!(uid("", false), 54321);
    assert_eq!(uid("", true), 0);
    assert_eq!(uid("LABRUN_HOST_USER=0 0\nSUDO_UID=7\nSUDO_GID=7\n", false), 7);
    assert_eq!(uid("LABRUN_HOST_OWNS_FOLDER=yes\n", false), Fixture::new().view.path().metadata().unwrap().uid());
}

#[test]
fn a_stopped_keeper_is_replaced_with_the_same_volume() {
    let mut fixture = Fixture::deployed(|_| ());
    let name = keeper_name(Path::new(DIR));
    assert!(fixture.calls("status").starts_with(&format!("exec {name} ")));

    fixture.containers[0] = fixture.containers[0].replace(" running ", " exited ");
    let calls = fixture.calls("status");
    assert!(
        calls.starts_with(&format!("rm {name}\nrun ")) && calls.contains(&format!("--volume {name}:/.labrun ")),
        "{calls}"
    );
}

#[test]
fn only_deploy_moves_nodes_to_a_new_image() {
    let stops = |fixture: &mut Fixture, line: &str| {
        fixture.machine.image_id = "two".to_owned();
        fixture.calls(line).contains("\nstop ")
    };
    let mut fixture = Fixture::deployed(|_| ());
    assert!(!fixture.calls("deploy").contains("stop "));
    assert!(stops(&mut fixture, "deploy") && !stops(&mut fixture, "verify") && !stops(&mut fixture, "destroy"));

    let lock = File::create(fixture.dir().join("lock")).unwrap();
    lock.lock().unwrap();
    assert!(!stops(&mut fixture, "deploy"), "another command is running");

    let mut with_disk = Fixture::deployed(|deployment| {
        deployment.plan = labrun_deploy::sketch(&labrun_lab::load("disk-full").unwrap(), 0).unwrap();
    });
    assert!(!stops(&mut with_disk, "deploy"), "its data is in the keeper's memory");
}

#[test]
fn a_running_deployment_is_not_restarted_for_a_folder_of_another_command() {
    let fixture = Fixture::deployed(|_| ());
    fs::create_dir(fixture.view.path().join("0-0")).unwrap();
    assert_eq!(fixture.outcome("verify /elsewhere/lab").unwrap_err(), "LR0952");
}

#[test]
fn a_deployment_of_another_installation_or_folder_is_left_alone() {
    let native = Fixture::deployed(|deployment| deployment.placement = testing::deployment().placement);
    for line in ["status", "deploy", "destroy"] {
        assert_eq!(native.outcome(line).unwrap_err(), "LR0327", "{line}");
    }
    let error = state::read(&Fixture::deployed(|_| ()).dir()).unwrap_err();
    assert_eq!(error.code().unwrap().to_string(), "LR0327");

    let copied = Fixture::deployed(|_| ());
    let copy = copied.dir().with_file_name("copy");
    fs::create_dir(&copy).unwrap();
    fs::copy(copied.dir().join(state::STATE_FILE), copy.join(state::STATE_FILE)).unwrap();
    assert_eq!(copied.outcome("destroy --name copy").unwrap_err(), "LR0319");

    fs::remove_dir_all(copied.dir()).unwrap();
    assert_eq!(copied.outcome("status --name copy").unwrap_err(), "LR0320");
    assert!(copied.calls("destroy --name copy").contains(&keeper_name(Path::new(DIR))));
}

#[test]
fn too_little_memory_stops_only_a_new_deployment() {
    let mut fixture = Fixture::new();
    fixture.machine.free_mib = Some(100);
    assert_eq!(fixture.outcome("run").unwrap_err(), "LR0953");
    assert!(fixture.outcome("lint").is_ok() && fixture.outcome("doctor").is_ok());

    let mut running = Fixture::deployed(|_| ());
    running.machine.free_mib = Some(100);
    assert!(running.outcome("deploy").is_ok() && running.outcome("destroy").is_ok());
}

#[test]
fn a_taken_port_is_named_with_its_owner_and_the_empty_keeper_is_removed() {
    let fixture = Fixture::deployed(|_| ());
    let steps = fixture.steps("deploy --name second");
    let request = next_request(&steps[1]);
    assert!(matches!(request.stage, Stage::Failure { purpose: Purpose::Ports(_), .. }));

    let (planner, result) = fixture.answer(request, "Bind for 127.0.0.1:2181 failed: port is already allocated.");
    let Err(Stop::Refuse(error)) = result else { panic!("{result:?}") };
    assert!(
        error.to_string().ends_with("by zoo, is already in use by the deployment ha-postgres in /lab/output"),
        "{error}"
    );
    assert!(calls(&planner.steps).starts_with("if unused: rm --force labrun-second-"));
}

#[test]
fn the_ports_follow_the_deployment_after_a_command() {
    let fixture = Fixture::deployed(|deployment| deployment.nodes[3].published = vec![(6000, 5432)]);
    let (planner, _) = fixture.answer(next_request(fixture.steps("deploy").last().unwrap()), "");
    let calls = calls(&planner.steps);
    assert!(calls.starts_with("rm --force ") && !calls.contains("unused"), "{calls}");
    assert_eq!(Vec::from_iter(calls.split("--publish ").skip(1).map(|rest| &rest[..14])), ["127.0.0.1:6000"]);
}

#[test]
fn nodes_are_stopped_only_after_the_command_has_accepted_the_lab_and_nothing_else_runs() {
    let mut fixture = Fixture::deployed(|_| ());
    fixture.machine.image_id = "two".to_owned();
    let steps = fixture.steps("deploy");
    let [Step::Require(rehearsal), Step::Prepare(lock, _), Step::Prepare(stop, _), ..] = &steps[..] else {
        panic!("{steps:?}")
    };
    let Work::Run { invocation, .. } = work(rehearsal) else { panic!("{rehearsal:?}") };
    assert!(invocation.environment.contains_key(launched::REHEARSAL));
    assert_eq!([&lock[2], &stop[0]], ["flock", "stop"]);

    let (_, result) = fixture.answer(next_request(&steps[1]), "");
    assert!(matches!(result, Err(Stop::Refuse(error)) if error.code().unwrap().to_string() == "LR0310"));
}

#[test]
fn a_series_runs_on_the_backend_that_its_container_was_chosen_for() {
    let fixture = Fixture::deployed(|deployment| {
        let placement = serde_json::json!({
            "backend": "docker", "engine": {"unix": "/docker.sock"}, "project": "p", "owner": "o", "block": [10, 0, 0],
        });
        deployment.placement = serde_json::from_value(placement).unwrap();
    });
    assert!(fixture.calls("run").contains("docker.sock"));

    for (line, backend) in
        [("run --repeat 2", BackendKind::Local), ("run --repeat 2 --backend docker", BackendKind::Docker)]
    {
        let Step::Command { arguments, .. } = &fixture.steps(line)[0] else { panic!("{line}") };
        let Work::Run { invocation, .. } = work(arguments) else { panic!("{arguments:?}") };
        let decision: Decision = serde_json::from_str(&invocation.environment[launched::DECISION]).unwrap();
        assert_eq!((decision.name.as_str(), decision.options.backend), ("ha-postgres-series", backend));
        assert_eq!(arguments.concat().contains("docker.sock"), backend == BackendKind::Docker);
    }
}

#[test]
fn without_a_lab_the_container_is_made_for_the_one_in_the_current_folder() {
    let fixture = Fixture::new();
    let lab = "
lab: labrun/v1
name: mine
title: Mine
topology: {nodes: {db: {kind: postgres, agent: none, publish: {sql: 2999}}}}
parts: [{id: up, title: Up, steps: [{sql: {on: db, run: SELECT 1}, expect: [first == 1]}]}]
";
    fs::write(fixture.view.path().join(CURRENT).join("lab.yaml"), lab).unwrap();
    for line in ["run", "deploy"] {
        let calls = fixture.calls(line);
        assert!(calls.contains("--publish 127.0.0.1:2999:2999") && !calls.contains(":5000"), "{calls}");
    }
    assert!(fixture.calls("deploy ha-postgres").contains("--publish 127.0.0.1:5000:5000"));
}

#[test]
fn a_folder_for_results_is_created_and_then_mounted_alone() {
    let fixture = Fixture::new();
    // The script has found the second choice, /anna.
    fs::create_dir(fixture.view.path().join("0-1")).unwrap();
    let steps = fixture.steps("grade subs --course c --to /anna/marks");
    let creation = calls(&steps);
    assert!(creation.ends_with("--entrypoint mkdir labrun --parents /anna/marks"), "{creation}");

    fs::rename(fixture.view.path().join("0-1"), fixture.view.path().join("0-0")).unwrap();
    let (mut planner, result) = fixture.answer(next_request(&steps[1]), "");
    let Err(Stop::Search(missing)) = result else { panic!("{result:?}") };
    planner.search(&missing);
    let calls = calls(&fixture.answer(next_request(&planner.steps[0]), "").0.steps);
    assert!(calls.contains(r#""source=/anna/marks""#) && !calls.contains(r#""source=/anna""#), "{calls}");
}

#[test]
fn only_run_without_chosen_ports_takes_other_ones() {
    let fixture = Fixture::new();
    let after_failure = |line: &str| {
        fixture.answer(next_request(&fixture.steps(line)[1]), "Bind for 0.0.0.0:5000 failed: port is already allocated")
    };
    assert!(after_failure("deploy").1.is_err() && after_failure("run --port-offset 0").1.is_err());

    let (planner, _) = after_failure("run");
    assert_eq!(planner.notes[0].en(), "note: port 5000 is in use, so 100 is added to all ports of the lab");
    let calls = calls(&fixture.answer(next_request(&planner.steps[0]), "").0.steps);
    assert!(calls.contains("--publish 127.0.0.1:5100:5100"), "{calls}");
}

#[test]
fn a_command_without_a_deployment_learns_of_those_in_other_folders() {
    let mut fixture = Fixture::deployed(|_| ());
    fixture.variables += "LABRUN_OUTPUT=other\n";
    for line in ["status", "destroy"] {
        let Step::Command { arguments, .. } = &fixture.steps(line)[0] else { panic!("{line}") };
        let Work::Run { invocation, .. } = work(arguments) else { panic!("{arguments:?}") };
        assert_eq!(invocation.environment[launched::DEPLOYMENTS], DIR);
    }
}
