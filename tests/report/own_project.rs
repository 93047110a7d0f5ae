//! The report of a student's own compose project: its pictures, commands and wording.

use labrun::lab::model::{Lang, Text};
use labrun::record::run::RoleChange;
use labrun::record::{Run, Transcript, Verdict};
use labrun::report::Templates;
use labrun::report::hand_in::{HandIn, Names, render};
use labrun::topology::{ConfigFile, Service};

use super::{LANGS, fixture};

/// As `labrun check` records it: on a copy with its own addresses and without published ports.
fn checked() -> Run {
    let text = serde_json::to_string(&fixture::passed()).unwrap().replace("127.64.1.", "172.20.0.");
    let mut run = Run { backend: "attached".to_owned(), ..serde_json::from_str(&text).unwrap() };
    run.nodes.iter_mut().for_each(|node| node.published.clear());
    run
}

fn hand_in(run: &Run, lang: Lang) -> HandIn {
    let made = render(run, lang, &Templates::builtin(), &Names::default()).unwrap();
    assert!(made.failures.is_empty(), "{:?}", made.failures);
    made
}

fn picture(run: &Run, name: &str) -> String {
    hand_in(run, Lang::En).files().into_iter().find(|(path, _)| path.contains(name)).expect(name).1
}

fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
}

#[test]
fn the_first_picture_has_the_roles_of_the_started_cluster_and_the_ports_of_the_project() {
    let mut run = checked();
    run.timeline.iter_mut().for_each(|change| change.at_ms += 2_000);
    run.timeline.insert(0, RoleChange { at_ms: 40, node: "pg-slave".into(), role: "down".into(), timeline: None });
    assert_has(&picture(&run, "topology"), &[">sync standby<", ">replication<", "5434→5432", "127.0.0.1:5000"]);
}

/// Gives the step a transcript of a command in the container `copy-pg-slave-1`.
fn transcribe(run: &mut Run, step: &str, verb: &str, argv: &[&str], output: &str) {
    let (node, container) = ("pg-slave".to_owned(), "copy-pg-slave-1".to_owned());
    let argv = argv.iter().map(|word| word.to_string()).collect();
    let fact = run.facts.iter_mut().find(|fact| fact.scope.ends_with(step)).unwrap();
    fact.transcript = Some(Transcript { verb: verb.to_owned(), node, container, argv, output: output.to_owned() });
}

#[test]
fn a_stored_run_without_transcripts_has_no_prompt() {
    let made = hand_in(&checked(), Lang::En);
    assert_has(&made.readme, &["labrun's own observations", "| pg-slave | leader |", "following a leader"]);
    for (path, text) in made.files() {
        assert!(!text.contains(">$<") && !text.contains("\n$ ") && !text.contains("labrun sql"), "{path}");
    }
    assert_eq!(made.readme.matches("labrun ran the checks").count(), 1);
    assert!(made.readme.matches("observation").count() == 1 && !made.readme.contains("stop pg-master"));
    assert!(hand_in(&checked(), Lang::Ru).readme.contains("остановке Patroni удаляет"));
}

#[test]
fn a_failed_step_is_shown_with_all_that_labrun_saw() {
    let mut run = checked();
    let fact = run.facts.iter_mut().find(|fact| fact.scope.ends_with("/new-leader")).unwrap();
    fact.output = "members\n\nUP 2/3\nerror: pg-master: silent".to_owned();
    assert!(!hand_in(&run, Lang::En).readme.contains("UP 2/3"));
    run.parts[3].checks[0].steps.iter_mut().find(|step| step.id == "new-leader").unwrap().verdict = Verdict::Fail;
    assert_eq!(hand_in(&run, Lang::En).readme.matches("UP 2/3\nerror: pg-master: silent").count(), 1);
}

#[test]
fn transcripts_have_the_names_of_the_project() {
    let mut run = checked();
    transcribe(&mut run, "/stop", "stop", &[], "copy-pg-slave-1\n");
    transcribe(&mut run, "/new-leader", "exec", &["patronictl", "list"], "| Member |");
    assert_has(
        &picture(&run, "new-leader"),
        &["docker stop pg-slave<", ">pg-slave<", "docker exec pg-slave patronictl list", "| Member |"],
    );

    let compose = "services:\n  pg-slave: {image: patroni, profiles: [db]}\n";
    let files = [("compose.yaml", compose), (".env", "COMPOSE_PROFILES=db\nKEY=not-for-git\n")];
    run.project = files.map(|(path, text)| ConfigFile::plain(path, text.to_owned())).into();
    run.lab.parts[0].files = vec!["compose.yaml".to_owned()];
    let made = hand_in(&run, Lang::En);
    assert_has(&made.readme, &["`docker compose --profile db up -d --build`"]);
    assert_has(&made.evidence, &["$ docker compose --profile db exec pg-slave patronictl list\n| Member |"]);
    assert!(!made.evidence.contains("$ docker compose --profile db stop") && !made.evidence.contains("not-for-git"));
}

#[test]
fn the_text_has_the_exception_for_bootstrap_settings_and_gives_no_orders() {
    for lang in LANGS {
        let readme = hand_in(&checked(), lang).readme;
        assert_has(&readme, &["`bootstrap.dcs`", "`patronictl edit-config`"]);
        assert!(!readme.contains("меньшите") && !readme.contains("своими настройками"), "{readme}");
    }
}

#[test]
fn a_statistics_page_that_labrun_has_added_is_named_and_not_needed_by_hand() {
    let mut run = checked();
    let made = hand_in(&run, Lang::En);
    assert!(made.by_hand.contains("servers_up") && !made.readme.contains("labrun added"));

    let proxy = run.nodes.iter_mut().find(|node| node.name == "haproxy").unwrap();
    proxy.service = Service::Haproxy { sql_port: 5000, stats_port: 28404 };
    run.changes_in_copy = vec![Text::of("The checks ran on a copy.")];
    let made = hand_in(&run, Lang::En);
    assert_has(
        &made.readme,
        &["The checks ran on a copy.", "haproxy (the project has no statistics page, so labrun added one)"],
    );
    assert_has(&made.by_hand, &["until accepts_writes haproxy:5000"]);
    assert!(!made.by_hand.contains("28404"), "{}", made.by_hand);
}

#[test]
fn the_answers_follow_the_route_through_the_proxy_and_need_no_file_of_patroni() {
    let mut run = checked();
    let proxy = run.nodes.iter_mut().find(|node| node.name == "haproxy").unwrap();
    proxy.service = Service::Haproxy { sql_port: 5000, stats_port: 7000 };
    let compose = "services:\n  pg-master: {build: .}\n  haproxy: {image: haproxy, ports: ['5432:5000']}\n";
    run.project = vec![ConfigFile::plain("compose.yaml", compose.to_owned())];
    let made = hand_in(&run, Lang::En);
    assert_has(&made.readme, &["| `haproxy` | 5000 (entry point) | `ports` (", ") | `5432` |"]);
    assert!(made.unanswered.is_empty() && !made.readme.contains("An edit of"), "the Dockerfile is missing");
}

#[test]
fn by_hand_the_leader_of_the_run_is_restored_also_without_a_file_of_patroni() {
    let mut run = checked();
    let compose = "services:\n  zoo: {image: zookeeper}\n  pg-master: {build: .}\n  pg-slave: {build: .}\n  haproxy: {image: haproxy}\n";
    run.project = vec![ConfigFile::plain("compose.yaml", compose.to_owned())];
    assert_has(&hand_in(&run, Lang::En).by_hand, &["pg-slave:8008/switchover -d ", r#""candidate":"postgresql0""#]);
}
