//! Labs whose services have only ports: the page "Grade your own assignment", and a lab that was written from it.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use crate::attached::project::{CommandResult, Project, with_base_images};
use crate::attached::services::write;
use crate::quotes::quotes;

const PAGE: &str = include_str!("../../docs/instructors/assignment.md");
const WEIGHTS: &str = include_str!("../labs/weights/lab.yaml");
const DEFAULTS: &str =
    "defaults\n  mode http\n  timeout connect 1s\n  timeout client 5s\n  timeout server 5s\nlisten a\n  bind *:80\n";

/// Writes a project with this many web servers, and a balancer with these lines.
fn write_project(dir: &Path, (balancer, lines): (&str, &str), servers: usize) {
    let service = |name: &str, lines: &str| {
        write(dir, &[(&format!("{name}.cfg"), &format!("{DEFAULTS}{lines}"))]);
        format!("  {name}:\n    image: haproxy:2.4\n    volumes: ['./{name}.cfg:/usr/local/etc/haproxy/haproxy.cfg']\n")
    };
    let names = Vec::from_iter((1..=servers).map(|number| format!("web{number}")));
    let page =
        |name: &String| service(name, &format!("  http-request return content-type text/html string <p>{name}</p>\n"));
    let (front, backends) = (service(balancer, lines), String::from_iter(names.iter().map(page)));
    let needs = names.join(", ");
    write(dir, &[("compose.yaml", &format!("services:\n{front}    depends_on: [{needs}]\n{backends}"))]);
}

/// The lines with which HAProxy itself gives these answers in turn.
fn imitation(answers: &[u8]) -> String {
    let answer = |(turn, server)| {
        let test = format!("sc_get_gpc0(0),mod({}) eq {turn}", answers.len());
        format!("  http-request return content-type text/html string <p>web{server}</p> if {{ {test} }}\n")
    };
    "  stick-table type integer size 1 store gpc0\n  http-request track-sc0 int(1)\n  http-request sc-inc-gpc0(0)\n"
        .to_owned()
        + &String::from_iter(answers.iter().enumerate().map(answer))
}

pub fn the_commands_of_the_page_print_what_it_quotes() {
    with_base_images();
    let project = Project::new(None);
    let root = project.output().with_file_name("");
    let correct = "  balance roundrobin\n  server a web1:80\n  server b web2:80\n";
    write_project(&root.join("solution"), ("lb", correct), 2);
    write_project(&root.join("submissions/anna"), ("lb", correct), 2);
    write_project(&root.join("submissions/boris"), ("lb", &imitation(&[1, 2])), 2);
    for quote in quotes(PAGE) {
        let mut shell = Command::new("sh");
        shell
            .arg("-c")
            .arg(format!("labrun() {{ \"$LABRUN\" \"$@\" --lang en; }}\n{}", quote.command))
            .current_dir(&root);
        let result = CommandResult::of(shell.env("LABRUN", env!("CARGO_BIN_EXE_labrun")).output().unwrap());
        let output = result.all();
        assert_eq!(result.code != 0, quote.must_fail(), "`{}`:\n{output}", quote.command);
        assert_eq!(quote.missing(&output), [""; 0], "`{}`:\n{output}", quote.command);
    }
}

pub fn weights_and_imitations_get_final_marks() {
    with_base_images();
    let project = Project::new(None);
    let root = project.output().with_file_name("");
    let one_host = "  http-request deny unless { hdr(host) -i shop.test }\n";
    let weights = |[a, b, c]: [u8; 3]| {
        format!(
            "{one_host}  server a web1:80 weight {a}\n  server b web2:80 weight {b}\n  server c web3:80 weight {c}\n"
        )
    };
    let imitated = format!("{one_host}{}", imitation(&[1, 1, 2, 2, 2, 3, 3, 3, 3]));
    let projects = [
        ("correct", weights([2, 3, 4]), 3, 4, "points"),
        ("wrong", weights([2, 4, 3]), 3, 1, "The weights are wrong"),
        ("itself", imitated.clone(), 3, 1, "HAProxy must not answer by itself"),
        ("alone", imitated, 0, 1, "has no container for the node"),
    ];
    write(&root, &[("lab/lab.yaml", WEIGHTS)]);
    for (name, lines, servers, ..) in &projects {
        write_project(&root.join("all").join(name), ("front", lines), *servers);
    }
    let output = project.labrun(&["grade", "all", "--lab", "lab", "--to", "marks", "--lang", "en"]).all();
    for (name, _, _, points, sentence) in projects {
        let read = |file: &str| fs::read_to_string(root.join("marks").join(name).join(file)).expect(&output);
        let result: Value = serde_json::from_str(&read("result.json")).unwrap();
        assert_eq!((&result["status"], &result["points"]["reached"]), (&json!("graded"), &json!(points)), "{result:#}");
        assert!(read("feedback.html").contains(sentence), "{}", read("feedback.html"));
    }
}
