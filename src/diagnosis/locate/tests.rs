use serde_json::{Value, json};

use crate::*;

const COMPOSE: &str = "\
services:
  web:
    environment:
      PGPASSWORD: one
    volumes:
      - ./site.conf:/etc/web/default.conf
      - ./pages:/srv/pages
  db:
    command: server /db.conf
";
const SITE: &str = "name shop.test\nroot /srv/pages/shop\nlocation /help/\nupstream db 5432\n";

/// The lines for an error of `web`, after `change` has replaced a text in the project.
fn lines(change: (&str, &str), error: &str, step: Value) -> Vec<String> {
    let (compose, site) = (COMPOSE.replace(change.0, change.1), SITE.replace(change.0, change.1));
    let db = "port 5432\ncreate role reader password 'two'\n".replace(change.0, change.1);
    let files = [("compose.yaml", &*compose), ("site.conf", &site), ("image/default.conf", SITE), ("db.conf", &db)];
    let mount = |line: usize| {
        let (source, target) =
            compose.lines().nth(line - 1).unwrap().split_once("./").unwrap().1.split_once(':').unwrap();
        Mount { source: source.into(), target: target.into(), at: ("compose.yaml".into(), line) }
    };
    let copy = Mount { source: "image/default.conf".into(), ..mount(6) };
    let node = Node {
        name: "web".into(),
        process: Process::Exited(1),
        symptom: Some(Default::default()),
        log: Log::of(error),
        ..Node::default()
    };
    let mut found = Observations::default().of_node(&node).unwrap();
    found.locate(&Sources {
        files: files.into_iter().map(|(path, text)| SourceFile { path, text }).collect(),
        paths: &["site.conf".into(), "pages/shop/index.html".into()],
        mounts: vec![mount(6), mount(7), copy],
        service: Some(("compose.yaml".into(), 2..8)),
        step: Some(&step),
    });
    found.places.iter().map(|at| format!("{}:{}", at.file, at.line)).collect()
}

const UNCHANGED: (&str, &str) = ("\0", "");

#[test]
fn a_path_in_the_container_leads_to_the_mount_that_hides_the_copy() {
    assert_eq!(lines(UNCHANGED, "[emerg] no such option in /etc/web/default.conf:3\n", Value::Null), ["site.conf:3"]);
}

#[test]
fn a_message_of_several_lines_leads_to_the_line_that_it_quotes() {
    let error = "*** FATAL ERROR ***\nReading the file, at line 4\n>>> 'upstream db 5432'\nNo such thing\n";
    assert_eq!(lines(UNCHANGED, error, Value::Null), ["site.conf:4"]);
}

#[test]
fn a_missing_name_leads_to_its_use_and_to_the_nearest_definition() {
    let missing = "ERROR: open() \"/srv/pages/shop/index.html\" failed\n";
    assert_eq!(lines((":/srv/pages", ":/srv/pags"), missing, Value::Null), ["compose.yaml:7", "site.conf:2"]);
    let refused = "ERROR: port 5432: Connection refused\n";
    assert_eq!(lines(("port 5432", "port 5433"), refused, Value::Null), ["db.conf:1", "site.conf:4"]);
    assert_eq!(lines(("./pages", "./paes"), missing, Value::Null), ["compose.yaml:7"]);
}

#[test]
fn a_short_word_that_the_project_lacks_selects_no_line() {
    assert_eq!(lines(("name shop", "user shop"), "/usr/bin/start.sh: other: not found\n", Value::Null), [""; 0]);
}

#[test]
fn a_wrong_password_leads_to_both_sides() {
    let error = "FATAL: password authentication failed for user \"reader\"\n";
    assert_eq!(lines(("PGPASSWORD", "PGPASWORD"), error, Value::Null), ["db.conf:2", "compose.yaml:4"]);
}

#[test]
fn a_word_of_the_request_selects_only_a_line_that_almost_has_it() {
    let step = json!({"http": {"path": "/help/a", "tls": {"host": "shop.test"}}});
    let error = "[error] no handler, host: \"shop.test\"\n";
    assert_eq!(lines(UNCHANGED, error, step.clone()), [""; 0]);
    assert_eq!(lines(("/help/", "/hlp/"), error, step), ["site.conf:3"]);
}

#[test]
fn a_path_leads_to_the_line_with_its_beginning() {
    assert_eq!(lines(UNCHANGED, "ERROR: \"/srv/pages/shopindex.html\" not found\n", Value::Null), ["site.conf:2"]);
}

#[test]
fn a_missing_program_leads_to_the_command_and_not_to_words_of_the_scripts_path() {
    let error = "/usr/bin/start.sh: line 7: exec: server: not found\n";
    assert_eq!(lines(("PGPASSWORD: one", "command: server"), error, Value::Null), ["compose.yaml:4"]);
    let similar = ("port 5432", "bind *:80\npath /opt/bin");
    assert_eq!(lines(similar, "ERROR: /usr/bin/start.sh has failed\n", Value::Null), [""; 0]);
}

#[test]
fn a_file_of_another_service_has_no_related_lines() {
    let error = "FATAL: no section \"reader\"\n";
    assert_eq!(lines(("command: server /db.conf", "volumes: [./db.conf:/a]"), error, Value::Null), [""; 0]);
}
