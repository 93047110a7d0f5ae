//! Steps whose conditions are true although they prove nothing, and steps that are repeated, on local services.

use std::fs;

use labrun::lab::model::Lang;
use labrun::record::{Run, Verdict};

use crate::support::Sandbox;

const IDLE: &str = "{kind: service, program: {command: [sleep, infinity]}}";

/// Runs a lab with one part for each list of steps, and compares the verdicts and a part of each reason.
fn assert_verdicts(topology: &str, parts: &[(&str, Verdict, &str)]) -> Run {
    let sandbox = Sandbox::new();
    let written =
        parts.iter().enumerate().map(|(at, (steps, ..))| format!("- {{id: p{at}, title: P, steps: {steps}}}\n"));
    let path = sandbox.dir().join("lab.yaml");
    let start = format!("lab: labrun/v1\nname: own\ntitle: Own\nlang: en\ntopology: {topology}\nparts:\n");
    fs::write(&path, start + &String::from_iter(written)).unwrap();
    let output = sandbox.labrun(&["run", path.to_str().unwrap(), "--lang", "en"]).all();
    let read = |file: &str| fs::read_to_string(sandbox.output.join("own/runs/latest").join(file)).expect(&output);
    let run: Run = serde_json::from_str(&read("run.json")).unwrap();
    for (part, (steps, verdict, words)) in run.parts.iter().zip(parts) {
        let reason = part.checks[0].reason.as_ref().map_or("", |reason| reason.get(Lang::En));
        assert!(part.verdict == *verdict && reason.contains(words), "{steps}: {:?}: {reason}", part.verdict);
    }
    assert!(!read("report.en.md").is_empty());
    run
}

/// A server that counts its requests and returns their paths.
fn web() -> String {
    let script = "import http.server as h, itertools, sys\nn = itertools.count(1)\nclass A(h.BaseHTTPRequestHandler):\n \
        def do_GET(s):\n  s.send_response(200); s.end_headers()\n  \
        s.wfile.write(('{\"state\": \"error\"}' if s.path == '/json' else f'{s.path} n{next(n) % 3}').encode())\n \
        do_POST = do_GET\nh.HTTPServer((sys.argv[1], 8000), A).serve_forever()";
    let (command, script) = ("[/usr/bin/python3, a.py, '{{ node.listen }}']", serde_json::Value::from(script));
    format!(
        "{{kind: service, program: {{command: {command}}}, ports: {{http: 8000}}, files: {{a.py: {{text: {script}}}}}}}"
    )
}

#[test]
fn lost_writes_fail_unless_a_condition_reads_them() {
    let steps = |stop: &str| {
        format!(
            "[workload: {{start: {{name: w, commands: {{on: a, write: [echo, '{{{{ id }}}}'], list: ['true']}}}}}}, \
             wait: {{until: {{few: workload.w.commands.acked >= 3}}}}, {{workload: {{stop: w}}, {stop}]"
        )
    };
    let later = "capture: {gone: lost_count}}, {exec: {on: a, argv: ['true']}, expect: [gone > 0]}";
    assert_verdicts(
        &format!("{{nodes: {{a: {IDLE}}}}}"),
        &[
            (&steps("expect: [acked >= 3], capture: {gone: lost_count}}"), Verdict::Fail, "`expect: [lost_count <= "),
            (&steps("expect: [lost_count > 0]}"), Verdict::Pass, ""),
            (&steps(later), Verdict::Pass, ""),
        ],
    );
}

#[test]
fn a_dead_server_and_a_futile_fault_prove_nothing() {
    let outage = |stop: &str| {
        format!(
            "[fault: {{do: start, on: web}}, workload: {{start: {{name: v, http: {{on: web, path: /}}}}}}, \
             wait: {{until: {{few: workload.v.http.acked >= 3}}}}, fault: {{do: kill, on: web}}, \
             wait: {{until: {{early: workload.v.http.silent_ms > 1500}}}}, {{workload: {{stop: v}}, {stop}]"
        )
    };
    let later = "capture: {ms: paths.http.gap_ms}}, {exec: {on: a, argv: ['true']}, expect: [ms < 60000]}";
    let run = assert_verdicts(
        &format!("{{nodes: {{a: {IDLE}, web: {}}}}}", web()),
        &[
            (&outage("expect: [paths.http.gap_ms < 60000]}"), Verdict::Inconclusive, "had not ended"),
            (&outage(later), Verdict::Inconclusive, "had not ended"),
            (
                "[{fault: {do: stop, on: web}, expect: [node == 'web']}]",
                Verdict::Inconclusive,
                "down after the step p1/p1/fault-4",
            ),
            ("[{logs: {on: web, matches: ERROR}, expect: [count == 0]}]", Verdict::Inconclusive, "web is stopped"),
            (
                "[{exec: {on: a, argv: ['true']}, expect: [code == 0]}], finally: [fault: {do: stop, on: web}]",
                Verdict::Pass,
                "",
            ),
        ],
    );
    let mut without_effect = run.facts.iter().filter(|fact| ["p0/p0/fault-1", "p2/p2/fault-1"].contains(&&*fact.scope));
    assert!(without_effect.clone().count() == 2 && without_effect.all(|fact| fact.output.contains("already")));
}

#[test]
fn a_running_node_whose_command_fails_has_an_unknown_role() {
    let topology = format!(
        "{{nodes: {{a: &idle {IDLE}, b: *idle, c: *idle}}, roles: [\
         {{of: [a], argv: [sh, -c, 'cat role || {{ echo mistyped; exit 2; }}'], matches: {{master: ^master}}}}, \
         {{of: [b], argv: [sh, -c, '[ ! -e slow ] || sleep 9; echo x'], matches: {{late: x}}, within: 1s}}, \
         {{of: [c], argv: [sh, -c, '[ ! -e slow ] || sleep 2.2; echo x'], matches: {{slow: x}}, within: 30s}}]}}"
    );
    let role = "exec: {on: a, argv: [sh, -c, echo master >role]}, {exec: {on: master, argv: [rm, role]}, within: 9s}";
    assert_verdicts(
        &topology,
        &[
            ("[{roles: {}, during: 1s, never: [roles.master | length > 1]}]", Verdict::Inconclusive, "mistyped"),
            ("[{roles: {}, expect: [role_of.a == 'down']}]", Verdict::Inconclusive, "mistyped"),
            (&format!("[{role}, {{roles: {{}}, within: 9s, expect: [role_of.a == 'down']}}]"), Verdict::Pass, ""),
            (
                "[exec: {on: b, argv: [touch, slow]}, {exec: {on: late, argv: [ls]}, expect: [code == 0]}]",
                Verdict::Inconclusive,
                "no answer within 1",
            ),
            (
                "[exec: {on: c, argv: [touch, slow]}, {exec: {on: slow, argv: [ls]}, expect: [code == 0]}]",
                Verdict::Pass,
                "",
            ),
        ],
    );
}

#[test]
fn requests_are_repeated_and_counted_and_absence_is_real() {
    let (get, post) = ("http: {on: web, path: /", "http: {on: web, path: /, method: POST");
    let run = assert_verdicts(
        &format!("{{nodes: {{web: {}}}}}", web()),
        &[
            (&format!("[{{{post}}}, within: 20s, expect: [\"'n0' in body\"]}}]"), Verdict::Fail, "lacks `once: false`"),
            (&format!("[{{{post}, once: false}}, within: 20s, expect: [\"'n0' in body\"]}}]"), Verdict::Pass, ""),
            (
                &format!(
                    "[{{{get}, expect_body: n.}}, repeat: 7, expect: [\"answers == {{'n0': 2, 'n1': 3, 'n2': 2}}\"]}}]"
                ),
                Verdict::Pass,
                "",
            ),
            (&format!("[{{{get}}}, repeat: 3, expect: [\"'n0' not in body\"]}}]"), Verdict::Fail, "/ n0"),
            (
                &format!("[{{{get}}}, repeat: 4, expect: [results | map(attribute='status') | sum == 800]}}]"),
                Verdict::Pass,
                "",
            ),
            (
                "[{exec: {on: web, argv: [seq, '30000']}, repeat: 9, expect: [results | length == 9]}]",
                Verdict::Inconclusive,
                "too large",
            ),
            (
                "[{http: {on: web, path: '/{{ run.random }}'}, expect: [run.random in body], capture: {word: run.random}}]",
                Verdict::Pass,
                "",
            ),
            (&format!("[{{{get}json}}, expect: [\"'error' not in body\"]}}]"), Verdict::Inconclusive, "body | tojson"),
            (&format!("[{{{get}}}, expect: [json.error is not defined]}}]"), Verdict::Inconclusive, "no JSON object"),
            (&format!("[{{{get}}}, expect: [\"'Server' not in headers\"]}}]"), Verdict::Fail, "Server"),
        ],
    );
    let word_of = |started| labrun::record::run::run_values(&run.id, started)["random"].clone();
    let word = &run.parts[6].checks[0].captures["word"];
    assert!(*word == word_of(&run.started) && *word != word_of("2026-01-01T00:00:00Z"));
}

#[test]
#[ignore = "needs the right to mount"]
fn local_nodes_find_each_other_by_name() {
    let step = "[{exec: {on: a, argv: [getent, hosts, a, peer-b, localhost]}, expect: [\"nodes['peer-b'].address in stdout\"]}]";
    assert_verdicts(
        &format!("{{network: separate, nodes: {{a: {IDLE}, peer-b: {IDLE}}}}}"),
        &[(step, Verdict::Pass, "")],
    );
}

#[test]
fn a_postgres_node_has_its_files() {
    let node = "{kind: postgres, agent: none, files: {sql/a.sql: {text: \"SELECT '{{ node.name }}'\"}}}";
    let step = "[{exec: {on: db, argv: [psql, -Atf, sql/a.sql]}, repeat: 2, expect: [\"answers == {'db': 2}\"]}, \
                {sql: {on: db, run: SELECT 7}, repeat: 2, expect: [\"answers == {'7': 2}\"]}]";
    assert_verdicts(&format!("{{nodes: {{db: {node}}}}}"), &[(step, Verdict::Pass, "")]);
}

#[test]
fn the_lab_for_grading_is_that_of_its_page_and_says_what_it_lacks() {
    let sandbox = Sandbox::new();
    let (lab, export) = (sandbox.dir().join("grading").display().to_string(), sandbox.dir().join("export"));
    sandbox.labrun(&["init", &lab, "--from", "grading"]).ends(0);
    let (page, written) =
        (include_str!("../../docs/instructors/assignment.md"), fs::read_to_string(format!("{lab}/lab.yaml")));
    assert!(page.contains(written.unwrap().split_once("title:").unwrap().1));
    for command in [&["run", &lab][..], &["export", "compose", export.to_str().unwrap(), &lab]] {
        let output = sandbox.labrun(command).ends(2).all();
        assert!(output.contains("LR0205") && output.contains("`web2`"), "{output}");
    }
    assert!(!export.exists() && !sandbox.output.join("grading").exists());
}

#[test]
fn a_service_that_crashes_under_a_check_fails_it_unless_the_lab_accepts_that() {
    let sandbox = Sandbox::new();
    let script = "import http.server as h, os, sys\nclass A(h.BaseHTTPRequestHandler):\n def do_GET(s):\n  \
        if not os.path.exists('crashed'): open('crashed', 'w'); os._exit(1)\n  \
        os.remove('crashed'); s.send_response(200); s.end_headers()\nh.HTTPServer((sys.argv[1], 8000), A).serve_forever()";
    let mut lab = serde_json::json!({
        "lab": "labrun/v1", "name": "crash", "title": "A server that crashes at every second request",
        "topology": {"nodes": {"web": {
            "kind": "service",
            "program": {"command": ["/usr/bin/python3", "a.py", "{{ node.listen }}"]},
            "ports": {"http": 8000},
            "files": {"a.py": {"text": script}},
        }}},
        "parts": [{"id": "up", "title": "Up", "steps": [{"http": {"on": "web", "path": "/", "expect_status": 200}, "within": "60s"}]}],
    });
    let file = sandbox.dir().join("lab.yaml");
    std::fs::write(&file, lab.to_string()).unwrap();
    let out = sandbox.labrun(&["run", "."]).ends(1).out;
    assert!(out.contains("web ended once by itself") && out.contains("risk: `accept_ends: [web]`"), "{out}");

    lab["accept_ends"] = serde_json::json!(["wep"]);
    std::fs::write(&file, lab.to_string()).unwrap();
    let said = sandbox.labrun(&["validate", "."]).all();
    assert!(said.contains("there is no service `wep`"), "{said}");

    lab["accept_ends"] = serde_json::json!(["web"]);
    std::fs::write(&file, lab.to_string()).unwrap();
    let out = sandbox.labrun(&["run", "."]).ends(0).out;
    assert!(out.contains("accepted by `accept_ends: [web]`: during the check `up`, web ended"), "{out}");
}
