//! The same on running containers.

use labrun::record::{Run, Verdict};

use crate::attached::project::{CommandResult, Project, docker, with_base_images};
use crate::attached::variants::{TWELVE, Variant};

/// Starts and verifies the project.
fn verified(project: &mut Project, variant: Option<&Variant>) -> CommandResult {
    let up = project.up();
    assert_eq!(up.code, 0, "{}", up.all());
    if let Some(variant) = variant {
        project.edit(variant.edits_later);
    }
    project.labrun(&["verify", "--yes", "--lang", "en", "--attach", &project.source()])
}

fn run(project: &Project) -> Run {
    let file = project.output().join(&project.name).join("runs/latest/run.json");
    serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap()
}

fn variant(name: &str) -> &'static Variant {
    TWELVE.iter().find(|variant| variant.name == name).unwrap()
}

/// Asserts that one part failed, and that every other part passed or was skipped because of it.
fn only_consequences(run: &Run) -> Vec<String> {
    let failed: Vec<_> = run.parts.iter().filter(|part| part.verdict == Verdict::Fail).collect();
    assert!(failed.len() <= 1, "{:?}", failed.iter().map(|part| &part.id).collect::<Vec<_>>());
    for part in &run.parts {
        let expected = [Verdict::Pass, Verdict::Fail, Verdict::Skipped];
        assert!(expected.contains(&part.verdict), "{}: {:?} {:?}", part.id, part.verdict, part.reason);
    }
    failed.iter().map(|part| part.id.clone()).collect()
}

pub fn the_reference_project_passes_and_is_restored() {
    let mut project = Project::new(None);
    let result = verified(&mut project, None);
    assert_eq!(result.code, 0, "{}", result.all());
    for line in ["  zoo          zoo", "  pg-master    pg-master", "  haproxy      haproxy"] {
        assert!(result.err.contains(line), "{}", result.err);
    }
    let seen = run(&project);
    assert!(seen.parts.iter().all(|part| part.verdict == Verdict::Pass) && seen.parts.len() == 5);
    assert_eq!(seen.backend, "attached");
    assert!(project.states().iter().all(|state| state.ends_with(" running")), "{:?}", project.states());
    let left =
        project.labrun(&["sql", "--on", "leader", "select count(*) from pg_tables where tablename like 'labrun%'"]);
    assert!(left.out.contains(" 0") && !left.out.contains("labrun"), "{}", left.all());
    // The report shows the student's own files.
    let report = project.labrun(&["report", "--lang", "en"]);
    assert_eq!(report.code, 0, "{}", report.all());
    let page = project.output().join(&project.name).join("runs/latest/report.en.md");
    let page = std::fs::read_to_string(page).unwrap();
    assert!(page.contains("COPY postgres0.yml /postgres0.yml"), "the Dockerfile is not in the report");
    the_commands_with_a_prompt_print_the_same_form(&project);
    docker_compose_does_what_the_experiments_showed(&project, &seen);
    // `destroy` removes labrun's files, but not the containers.
    assert_eq!(project.labrun(&["destroy"]).code, 0);
    assert!(project.states().iter().all(|state| state.ends_with(" running")), "{:?}", project.states());
}

/// The cluster has changed since, so only the letters of the first line are compared.
fn the_commands_with_a_prompt_print_the_same_form(project: &Project) {
    let evidence = project.output().join(&project.name).join("runs/latest/evidence.en.md");
    let evidence = std::fs::read_to_string(evidence).unwrap();
    let form = |text: &str| String::from_iter(text.lines().next().unwrap().chars().filter(|c| c.is_alphabetic()));
    let terminals = Vec::from_iter(evidence.split("```console\n$ ").skip(1).map(|it| it.split_once('\n').unwrap()));
    for program in ["docker stop", "docker start", "patronictl", "psql", "ON CONFLICT"] {
        assert!(terminals.iter().any(|(command, _)| command.contains(program)), "no {program} in {evidence}");
    }
    // labrun has removed its tables, and the nodes must keep running.
    let is_repeatable = |command: &str| !command.contains(" labrun_") && !command.contains("docker stop");
    for (command, output) in terminals.into_iter().filter(|(command, _)| is_repeatable(command)) {
        let ran = std::process::Command::new("sh").args(["-c", command]).env("PGPASSWORD", "postgres").output();
        assert_eq!(form(&CommandResult::of(ran.unwrap()).ends(0).out), form(output), "{command}");
    }
}

/// The control questions are tested on a copy, through the engine's API. Check that docker-compose gives the same
/// results for the project.
fn docker_compose_does_what_the_experiments_showed(project: &Project, seen: &Run) {
    for tried in &seen.tried {
        assert_eq!(tried.verdict, Verdict::Pass, "{tried:?}");
    }
    let shown = |step: &str| {
        let scope = format!("questions/edit-yaml/{step}");
        let fact = seen.facts.iter().find(|fact| fact.scope == scope).unwrap();
        (fact.value["same_image"].as_bool().unwrap(), fact.value["edited"].as_bool().unwrap())
    };
    let container = format!("{}-pg-slave", project.name);
    let image = || docker(&["inspect", "--format", "{{.Image}}", &container]);
    let edited = || docker(&["exec", &container, "cat", "/postgres1.yml"]).contains(&"# an edit".to_owned());
    let before = image();
    project.forget_later(&container);
    project.edit(&[("postgres1.yml", "scope: my_cluster", "# an edit\nscope: my_cluster")]);
    for (step, args) in [
        ("restart", &["restart", "pg-slave"][..]),
        ("up", &["up", "-d", "--no-deps", "--force-recreate", "pg-slave"]),
        ("build", &["up", "-d", "--no-deps", "--build", "pg-slave"]),
    ] {
        let result = project.compose(args);
        assert_eq!(result.code, 0, "{}", result.all());
        assert_eq!((image() == before, edited()), shown(step), "{step}");
    }
}

pub fn a_health_check_that_passes_on_replicas_is_reported_and_later_parts_are_skipped() {
    let variant = variant("check-patroni");
    let mut project = Project::new(Some(variant));
    let result = verified(&mut project, Some(variant));
    assert_ne!(result.code, 0, "{}", result.all());
    assert!(result.err.contains("LR0701"), "{}", result.err);
    assert_eq!(only_consequences(&run(&project)).len(), 1);
}

pub fn a_file_edited_after_the_build_is_reported() {
    let variant = variant("not-rebuilt");
    let mut project = Project::new(Some(variant));
    let up = project.up();
    assert_eq!(up.code, 0, "{}", up.all());
    project.edit(variant.edits_later);
    let result = project.labrun(&["verify", "--lang", "en", "--only", "setup", "--attach", &project.source()]);
    assert!(result.err.contains(variant.words), "{}", result.all());
}

pub fn a_service_that_is_not_running_is_reported() {
    let project = Project::new(None);
    let result = project.labrun(&["verify", "--attach", &project.source()]);
    assert_eq!(result.code, 6, "{}", result.all());
    assert!(result.err.contains("LR0861") && result.err.contains("docker compose up -d --build"), "{}", result.err);
}

pub fn a_submission_is_graded_in_containers_of_its_own() {
    with_base_images();
    let project = Project::new(None);
    let (submissions, marks) = (project.output().join("submissions"), project.output().join("marks"));
    std::fs::create_dir_all(&submissions).unwrap();
    std::fs::rename(project.folder(), submissions.join("anna")).unwrap();
    let [from, to] = [&submissions, &marks].map(|path| path.to_str().unwrap());
    let result = project.labrun(&["grade", from, "--to", to, "--backend", "docker", "--lang", "en"]);
    assert_eq!(result.code, 0, "{}", result.all());
    let table = std::fs::read_to_string(marks.join("marks.csv")).unwrap();
    assert!(table.lines().nth(1).unwrap().starts_with("anna,5,5,graded,no"), "{table}\n{}", result.all());
    let run: Run = serde_json::from_slice(&std::fs::read(marks.join("anna/run/run.json")).unwrap()).unwrap();
    assert_eq!(run.backend, "attached");
    assert!(run.timing.other.contains_key("synchronous_mode"), "the settings in effect are read: {:?}", run.timing);
    // Other tests can start containers at the same time, but these have the names of the submission.
    let left = docker(&["ps", "--all", "--format", "{{.Names}}", "--filter", "name=-anna"]);
    assert_eq!(left, Vec::<String>::new());
    assert_eq!(docker(&["images", "--quiet", "--filter", "reference=labrun-grade/g*-anna"]), Vec::<String>::new());
}

/// Verifies all twelve variants and prints a table of the messages: `make attached`.
pub fn twelve() {
    let mut table =
        String::from("| variant | mistake | lint | verify: parts | result |\n| --- | --- | --- | --- | --- |\n");
    let only = std::env::var("LABRUN_VARIANT").ok();
    for variant in TWELVE.iter().filter(|variant| only.as_ref().is_none_or(|only| only == variant.name)) {
        let mut project = Project::new(Some(variant));
        let result = verified(&mut project, Some(variant));
        let parts = match project.output().join(&project.name).join("runs/latest/run.json").exists() {
            true => run(&project)
                .parts
                .iter()
                .map(|part| format!("{} {:?}", part.id, part.verdict))
                .collect::<Vec<_>>()
                .join(", "),
            false => format!("not begun (exit code {})", result.code),
        };
        let wanted = |line: &&str| line.contains(variant.words) || variant.code.is_some_and(|code| line.contains(code));
        let words = result.err.lines().chain(result.out.lines()).find(wanted).unwrap_or("nothing").replace('|', "\\|");
        let row = format!(
            "| {} | {} | {} | {parts} | {} |\n",
            variant.name,
            variant.mistake,
            variant.code.unwrap_or("-"),
            words.trim()
        );
        eprint!("{row}");
        table += &row;
        std::fs::write("target/attached-result-".to_owned() + variant.name + ".txt", result.all()).ok();
    }
    println!("{table}");
}
