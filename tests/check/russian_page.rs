//! Runs the commands of `README.ru.md` with the launcher in PATH, and compares their output with what the page quotes.

use std::fs;
use std::process::{Command, Stdio};

use super::image::Desktop;
use crate::attached::project::CommandResult;
use crate::quotes::{Quote, quotes};
use crate::tested_image::IMAGE;

const PAGE: &str = include_str!("../../README.ru.md");
const RIGHT: &str = "option httpchk";
const WRONG: &str = "option httpchk GET /health";
const SOLUTION: &str = "SELECT DISTINCT city FROM orders; SELECT min(amount), max(amount) FROM orders; \
                        SELECT city, sum(amount) FROM orders WHERE is_paid GROUP BY city ORDER BY 2 DESC;\n";

/// Runs the command in the student's folder, with the image under test and without a terminal.
fn follow(desktop: &Desktop, quote: &Quote<'_>) {
    let line = quote.command;
    let path = format!("{}:{}", env!("CARGO_MANIFEST_DIR"), std::env::var("PATH").unwrap());
    let mut shell = Command::new("sh");
    shell.env("PATH", path).env("LABRUN_IMAGE", IMAGE).env("LABRUN_LANG", "ru");
    shell.args(["-c", line]).current_dir(desktop.folder()).stdin(Stdio::null());
    let result = CommandResult::of(shell.output().unwrap());
    let output = result.all();
    assert_eq!(result.code != 0, quote.must_fail(), "`{line}`:\n{output}");
    assert_eq!(quote.missing(&output), [""; 0], "`{line}`:\n{output}");
}

pub fn its_commands_print_what_it_quotes() {
    let quotes = quotes(PAGE);
    let [export, lint, explain, check, list, check_sql] = &quotes[..] else { panic!("{quotes:#?}") };
    let desktop = Desktop::empty();
    follow(&desktop, export);

    desktop.edit("haproxy.cfg", RIGHT, WRONG);
    follow(&desktop, lint);
    follow(&desktop, explain);
    desktop.edit("haproxy.cfg", WRONG, RIGHT);

    follow(&desktop, check);
    follow(&desktop, list);
    let report = fs::read_to_string(desktop.folder().join("report/README.md")).unwrap();
    assert!(report.contains("**Автор:** Имя Фамилия"), "{report}");

    desktop.labrun(&["init", "sql-lab", "--from", "sql"]).ends(0);
    let homework = desktop.folder().join("homework");
    fs::create_dir(&homework).unwrap();
    fs::write(homework.join("solution.sql"), SOLUTION).unwrap();
    follow(&desktop, check_sql);
    assert!(homework.join("report/README.md").exists());
}
