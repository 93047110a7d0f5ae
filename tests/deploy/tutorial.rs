//! Runs the commands of the tutorial on real servers, and compares their output with what the page quotes.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use crate::quotes::{Quote, quotes};
use crate::support::{CommandResult, Sandbox};

const PAGE: &str = include_str!("../../docs/students/tutorial.md");
/// `labrun` for the shell. Its nodes publish no ports, so that other tests can run at the same time.
const LABRUN: &str = r#"labrun() { if [ "$1" = run ]; then "$LABRUN" "$@" --no-publish; else "$LABRUN" "$@"; fi; }"#;
/// How long `labrun status` is repeated.
const LIMIT: Duration = Duration::from_secs(120);

/// The quoted lines that the output lacks. With `swapped`, the PostgreSQL nodes have each other's roles.
fn missing<'q>(quote: &'q Quote<'_>, output: &str, swapped: bool) -> Vec<&'q str> {
    quote.missing(&if swapped { swap_nodes(output) } else { output.to_owned() })
}

fn swap_nodes(text: &str) -> String {
    let swap = |text: &str, one, other| text.replace(one, "\0").replace(other, one).replace('\0', other);
    swap(&swap(text, "pg-master", "pg-slave"), "postgresql0", "postgresql1")
}

/// Runs a command line in the sandbox's folder, with the default output folder.
fn shell(sandbox: &Sandbox, line: &str) -> CommandResult {
    let labrun = sandbox.command(&[]);
    let mut shell = Command::new("sh");
    shell.arg("-c").arg(format!("{LABRUN}\n{line}")).current_dir(sandbox.dir()).stdin(Stdio::null());
    shell.env("LABRUN", labrun.get_program()).env_remove("LABRUN_OUTPUT").env_remove("LABRUN_CLEAN");
    for (name, value) in labrun.get_envs() {
        match value {
            Some(value) => shell.env(name, value),
            None => shell.env_remove(name),
        };
    }
    CommandResult::of(shell.output().unwrap())
}

#[test]
#[ignore = "slow"]
fn the_commands_of_the_tutorial_print_what_it_quotes() {
    let quotes = quotes(PAGE);
    assert!(quotes.iter().any(|quote| quote.command == "labrun stop leader"), "{quotes:#?}");
    let sandbox = Sandbox::new();
    // Either node can be the first leader of a new cluster. Once the output has shown which, that must not change.
    let mut swapped = Vec::new();
    for quote in quotes {
        if swapped.is_empty() || quote.command.starts_with("labrun run") {
            swapped = vec![false, true];
        }
        let deadline = Instant::now() + LIMIT;
        loop {
            let result = shell(&sandbox, quote.command);
            let (code, output) = (result.code, result.all());
            assert_eq!(code != 0, quote.must_fail(), "`{}` ended with {code}:\n{output}", quote.command);
            let fits = |swapped: &bool| missing(&quote, &output, *swapped).is_empty();
            if swapped.iter().any(fits) {
                swapped.retain(fits);
                break;
            }
            let is_repeated = quote.command == "labrun status" && Instant::now() < deadline;
            assert!(
                is_repeated,
                "`{}` did not print {:#?}:\n{output}",
                quote.command,
                missing(&quote, &output, swapped[0])
            );
            std::thread::sleep(Duration::from_millis(250));
        }
    }
    sandbox.assert_nothing_left();
}

#[test]
#[ignore = "slow"]
fn output_that_differs_from_the_quote_is_found() {
    let quotes = quotes("```sh\nx\n```\n```console\n$ a\n…\n| pg-master | UP | …\npoints: 5/5, 1.5 s\n$ b\n```\ntext");
    let [quote, last] = &quotes[..] else { panic!("{quotes:#?}") };
    assert_eq!(*last, Quote { command: "b", lines: Vec::new() });
    let output = "more\n| pg-master   | UP | 200 |\npoints: 5/5, 20.1 s";
    assert_eq!(missing(quote, output, false), [""; 0]);
    assert_eq!(missing(quote, output, true), ["| pg-master | UP | …"]);
    assert_eq!(missing(quote, &output.replace("5/5", "4/5"), false), ["points: 5/5, 1.5 s"]);
}
