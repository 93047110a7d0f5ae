//! The check `application` on real servers, for what no request shows: transactions, locks, listeners and restarts. The model of
//! the unit tests has more cases, but cannot show that PostgreSQL understands labrun's statements.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use super::survival::edit;
use crate::command_result::CommandResult;
use crate::support::Sandbox;

const SCHEMA: &str = "CREATE TABLE orders (number bigint); CREATE TABLE lines (number bigint);";
const RULE: &str = "never: {order-without-line: SELECT number FROM orders EXCEPT SELECT number FROM lines}";

fn starting_lab() -> Sandbox {
    let sandbox = Sandbox::new();
    sandbox.labrun(&["init", "x", "--from", "application"]).ends(0);
    sandbox
}

/// The program `shop.py` with these mistakes, and a check with these further options.
fn deployed_shop(bugs: &str, options: &[&str]) -> Sandbox {
    let sandbox = starting_lab();
    let folder = sandbox.dir().join("x");
    fs::write(folder.join("files/app.py"), include_str!("shop.py")).unwrap();
    fs::write(folder.join("files/schema.sql"), SCHEMA).unwrap();

    let lab = folder.join("lab.yaml");
    edit(&lab, "{<<: *database,", &format!("{{<<: *database, BUGS: '{bugs}',"));
    edit(&lab, "probe: {on: app, path: /notifications}", &options.join("\n          "));
    sandbox.labrun(&["deploy", "./x"]).ends(0);
    sandbox
}

fn assert_has(text: &str, phrases: &[&str]) {
    for phrase in phrases {
        assert!(text.contains(phrase), "{phrase}: {text}");
    }
}

#[test]
#[ignore = "slow"]
fn half_a_transaction_breaks_a_rule_and_is_a_failed_test_for_ci() {
    let sandbox = deployed_shop("repeats-one-statement", &[RULE, "faults: [mid-transaction]"]);
    let rule = "the query `order-without-line` of `never` returns (";
    assert_has(&sandbox.labrun(&["verify"]).ends(1).out, &[rule, "connects/s"]);

    let junit = sandbox.labrun(&["report", "--format", "junit"]).out;
    assert_has(&junit, &["mid-transaction: half a transaction", "repeat the whole transaction", "error in order"]);
    sandbox.labrun(&["report"]);
    let report = fs::read_to_string(sandbox.output.join("x/runs/latest/report.en.md")).unwrap();
    assert!(report.contains("error in order") && !report.to_lowercase().contains("points"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_lost_lock_and_a_lost_listener_are_found_without_any_request() {
    let sandbox = deployed_shop("listener-begins-once scheduler-begins-once", &["faults: [switchover]"]);
    let lab = sandbox.dir().join("x/lab.yaml");
    edit(&lab, "write: {", "# write: {");
    edit(&lab, "stored: SELECT", "# stored: SELECT");
    let phrases = ["held before it: 7 (the client scheduler)", "not on the leader after it: the client listener"];
    assert_has(&sandbox.labrun(&["verify"]).ends(1).out, &phrases);
}

#[test]
#[ignore = "slow"]
fn a_program_that_ends_on_purpose_passes_repeated_faults_if_the_lab_tolerates_that() {
    let options = [RULE, "faults: [switchover, mid-transaction]", "repeat: 2", "tolerate: [ends]"];
    let out = deployed_shop("ends", &options).labrun(&["verify"]).ends(0).out;
    assert_has(&out, &["switchover, round 2", "ends (accepted)", "accepted by `tolerate: [ends]`"]);
}

#[test]
#[ignore = "slow"]
fn a_large_compressed_dump_with_foreign_owners_is_loaded() {
    let sandbox = starting_lab();
    let rows: String = (1..=200_000_u64).map(|number| format!("{}\n", number * 7_919 % 1_000_003)).collect();
    let dump = format!(
        "\\restrict key\nSET transaction_timeout = 0;\n\\unrestrict key\nCREATE DATABASE production WITH TEMPLATE = template0;\n\
         \\connect production\nCREATE TABLE public.orders (number bigint PRIMARY KEY);\n\
         ALTER TABLE public.orders OWNER TO \"Shop Owner\";\nCOPY public.orders (number) FROM stdin;\n{rows}\\.\n\
         GRANT SELECT ON TABLE public.orders TO reporting;\n"
    );
    assert!(dump.len() > 1 << 20);

    let files = sandbox.dir().join("x/files");
    fs::write(files.join("dump"), dump).unwrap();
    let compressed = Command::new("gzip").arg("-c").arg(files.join("dump")).output().unwrap();
    fs::write(files.join("schema.sql"), compressed.stdout).unwrap();
    sandbox.labrun(&["deploy", "./x"]).ends(0);
    assert_has(&sandbox.labrun(&["sql", "--database", "shop", "SELECT count(*) FROM orders"]).ends(0).out, &["200000"]);
}

#[test]
fn mistakes_in_the_options_are_found_before_the_run() {
    for (from, to, message) in [
        ("write: {", "# write: {", "`stored` needs `write`"),
        ("database: shop\n", "tolerate: [hangs]\n", "`tolerate` must be a list of `ends`"),
        ("database: shop\n", "repeat: 0\n", "`repeat` must be a number from 1 to 100"),
        ("database: shop\n", "never: SELECT 1\n", "`never` must be a mapping of names to queries"),
    ] {
        let sandbox = starting_lab();
        edit(&sandbox.dir().join("x/lab.yaml"), from, to);
        assert_has(&sandbox.labrun(&["validate", "./x"]).ends(2).all(), &[message]);
    }
}

#[test]
fn the_job_beside_a_lab_runs_that_lab_and_keeps_its_results_and_its_exit_code() {
    let sandbox = starting_lab();
    let dir = sandbox.dir();
    edit(&dir.join("x/lab.yaml"), "      needs: [schema]\n", "      needs: [schema]\n      image: shop\n");
    sandbox.labrun(&["init", "--ci", "."]).ends(0);
    assert!(fs::read_to_string(dir.join(".github/workflows/labrun.yml")).unwrap().contains("sh .labrun/run.sh"));
    assert!(!dir.join(".labrun/check.sh").exists());

    // In place of labrun, which would need an engine. Its fifth argument is the output folder.
    let stand_in = "#!/bin/sh\nmkdir -p \"$5/x/runs/latest\"\necho \"$*\" >\"$5/x/runs/latest/junit.xml\"\nexit 3\n";
    fs::create_dir(dir.join("bin")).unwrap();
    fs::write(dir.join("bin/labrun"), stand_in).unwrap();
    fs::set_permissions(dir.join("bin/labrun"), fs::Permissions::from_mode(0o755)).unwrap();

    let mut job = Command::new("sh");
    job.arg(dir.join(".labrun/run.sh")).env("PATH", format!("{}:/usr/bin:/bin", dir.join("bin").display()));
    CommandResult::of(job.output().unwrap()).ends(3);
    let arguments = fs::read_to_string(dir.join("ci-report/x/junit.xml")).unwrap();
    assert!(arguments.starts_with("run --clean") && arguments.ends_with("./x --backend docker\n"), "{arguments}");
}

#[test]
fn an_import_that_leaves_out_the_application_does_not_succeed() {
    let sandbox = Sandbox::new();
    let project = sandbox.dir().join("project");
    fs::create_dir(&project).unwrap();
    fs::write(project.join("Dockerfile"), "FROM python:3 AS production\n").unwrap();
    let compose = "services:\n  cache: {image: 'redis:7'}\n  web: {build: {context: ., target: production}}\n";
    fs::write(project.join("compose.yaml"), compose).unwrap();

    let output = sandbox.labrun(&["import", "project", "--to", "lab"]).ends(1).all();
    assert!(output.contains("the lab is incomplete: it lacks `web`") && !output.contains("labrun run"), "{output}");
}
