//! The report of a student's own compose project: its pictures, commands and wording.

use labrun::lab::model::Lang;
use labrun::record::run::RoleChange;
use labrun::record::{Run, Source, Verdict};
use labrun::report::Templates;
use labrun::report::hand_in::{HandIn, Names, render};
use labrun::topology::ConfigFile;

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

#[test]
fn the_log_of_the_standby_that_the_text_quotes_is_shown() {
    assert_has(&picture(&checked(), "log-leader"), &["docker logs pg-slave"]);
}

#[test]
fn the_failover_shows_haproxy_only_after_it_has_switched() {
    let mut run = checked();
    let fact = run.facts.iter_mut().find(|fact| fact.scope.ends_with("/new-leader")).unwrap();
    fact.output = "members\n\nUP 2/3\ndisagreement: two\nerror: pg-master: silent\nerror: zoo: away".to_owned();
    let shown = picture(&run, "new-leader");
    assert_has(&shown, &["members", "disagreement: two", "zoo: away"]);
    assert!(!shown.contains("UP 2/3") && !shown.contains("silent"));
    assert_has(&picture(&run, "failover-proxy"), &["DOWN"]);
    assert_has(&hand_in(&run, Lang::En).evidence, &["UP 2/3", "silent"]);

    run.parts[3].checks[0].steps.iter_mut().find(|step| step.id == "new-leader").unwrap().verdict = Verdict::Fail;
    assert_has(&picture(&run, "new-leader"), &["UP 2/3", "silent"]);
}

#[test]
fn commands_use_the_containers_and_ports_of_the_project() {
    let made = hand_in(&checked(), Lang::En);
    let commands = [
        "$ docker stop pg-master\n",
        "$ docker exec -it pg-master psql -h haproxy -U postgres",
        // The first node is stopped by then.
        "$ docker exec -it pg-slave psql -h haproxy -U postgres",
        "$ docker exec pg-slave patronictl -c /postgres1.yml list\n",
        "$ docker exec zoo zookeeper-shell localhost:2181 get /service/my_cluster/leader\n",
        "$ docker logs pg-slave 2>&1 | grep -iE \"promot|",
        ":7000/;csv",
    ];
    assert_has(&made.evidence, &commands);
    let complete = ("report.md".to_owned(), super::report(&checked(), Lang::En).markdown);
    for (path, text) in made.files().into_iter().chain([complete]) {
        let foreign = ["labrun sql", "labrun st", "labrun logs", "http://172.20."];
        assert_eq!(foreign.iter().find(|word| text.contains(**word)), None, "{path}");
    }
    assert_eq!(made.readme.matches("labrun ran the checks").count(), 1);
}

#[test]
fn a_request_by_name_goes_to_the_published_port() {
    let mut run = checked();
    let curl = ["--resolve", "red.test:5432:172.20.0.9"].map(str::to_owned).into();
    run.facts[0].source = Source::Http { method: "GET".to_owned(), url: "https://red.test:5432/".to_owned(), curl };
    run.facts[0].node = Some("pg-slave".to_owned());
    let evidence = hand_in(&run, Lang::En).evidence;
    let command = evidence.lines().find(|line| line.contains("https://red.test:5432/")).unwrap();
    assert!(command.contains("--connect-to ::") && command.ends_with(":5434"), "{command}");
}

#[test]
fn without_names_and_ports_the_commands_use_compose() {
    let compose = "services:
  zoo: {image: zookeeper}
  pg-master: &node {image: patroni, profiles: [db], environment: {PATRONI_SUPERUSER_USERNAME: admin}}
  pg-slave: *node
  haproxy: {image: haproxy}
";
    let files = [("compose.yaml", compose), (".env", "COMPOSE_PROFILES=db\nKEY=not-for-git\n")];
    let mut run =
        Run { project: files.map(|(path, text)| ConfigFile::plain(path, text.to_owned())).into(), ..checked() };
    run.lab.parts[0].files = vec!["compose.yaml".to_owned()];
    let start = run.facts.iter_mut().find(|fact| fact.scope.ends_with("/start")).unwrap();
    start.source = Source::Fault { fault: "heal".to_owned(), command: "labrun heal".to_owned() };
    let made = hand_in(&run, Lang::En);
    assert_has(&made.readme, &["`docker compose --profile db up -d --build`"]);
    let commands = [
        "$ docker compose --profile db stop pg-master\n",
        " exec pg-slave psql -h pg-slave -U admin -d postgres",
        " exec zoo zkCli.sh -server localhost:2181 get",
        " ps -q pg-slave) \\\n  curlimages/curl -s http://pg-slave:8008/cluster\n",
    ];
    assert_has(&made.evidence, &commands);
    assert!(!made.evidence.contains("labrun heal") && !made.evidence.contains("not-for-git"));
}

#[test]
fn the_text_has_the_exception_for_bootstrap_settings_and_gives_no_orders() {
    for lang in LANGS {
        let readme = hand_in(&checked(), lang).readme;
        assert_has(&readme, &["`bootstrap.dcs`", "`patronictl edit-config`"]);
        assert!(!readme.contains("меньшите") && !readme.contains("своими настройками"), "{readme}");
    }
}
