//! A plan as a batch file for cmd. `labrun.cmd` stores it in a temporary folder, and calls it with the code page of UTF-8.
//!
//! It has no blocks in parentheses, because a path may contain `)`.

use super::{Question, Step, is_plain, list_containers};

/// cmd cuts a longer line.
pub const LONGEST_LINE: usize = 8191;
/// The input of the next question, and the file for its answer.
const INPUT: &str = "\"%~dpn0.txt\"";
const NEXT_PLAN: &str = "\"%~dpn0+.cmd\"";

/// A quotation mark would end the quoted text, and a line break the command. cmd has no escape that works within quotes.
pub fn can_pass(word: &str) -> bool {
    !word.contains(|c: char| c == '"' || c.is_control())
}

/// The batch file with these steps.
pub fn render(steps: &[Step]) -> String {
    let mut lines = vec!["@echo off".to_owned(), format!("type nul >{INPUT}")];
    for (number, step) in steps.iter().enumerate() {
        let done = format!("done{number}");
        lines.extend(render_step(step, &done));
        lines.push(format!(":{done}"));
    }
    lines.push("exit /b %labrun_status%".to_owned());
    lines.join("\r\n") + "\r\n"
}

/// `done` is the label after the step.
fn render_step(step: &Step, done: &str) -> Vec<String> {
    let skip_after_success = format!("if %errorlevel%==0 goto {done}");
    match step {
        Step::Prepare(arguments, on_failure) => {
            [vec![format!("{} >nul 2>{INPUT}", docker(arguments)), skip_after_success], ask(on_failure, done)].concat()
        }
        Step::Require(arguments) => vec![docker(arguments), "if not %errorlevel%==0 exit /b %errorlevel%".to_owned()],
        Step::Attempt(arguments) => vec![format!("{} >nul", docker(arguments))],
        Step::IfSucceeds(test, then) => {
            let mut lines = vec![format!("{} >nul 2>&1", docker(test)), format!("if not %errorlevel%==0 goto {done}")];
            lines.extend(then.iter().map(|arguments| format!("{} >nul", docker(arguments))));
            lines
        }
        Step::Build { find, dockerfile, build, on_failure } => {
            let lines = vec![
                format!("{} >{INPUT}", docker(find)),
                format!("for %%F in ({INPUT}) do if %%~zF gtr 0 goto {done}"),
                format!("{} >{INPUT}", docker(dockerfile)),
                format!("{} <{INPUT} 1>&2", docker(build)),
                skip_after_success,
                format!("type nul >{INPUT}"),
            ];
            [lines, ask(on_failure, done)].concat()
        }
        // The terminals of Windows open a printed address with a click.
        Step::OpenWhenWritten(_) => Vec::new(),
        Step::Command { arguments, container } => {
            let mut lines = vec![docker(arguments), "set labrun_status=%errorlevel%".to_owned()];
            if let Some(container) = container {
                let container = quote(container);
                lines.push(format!("if not %labrun_status%==0 docker kill --signal HUP {container} >nul 2>&1"));
            }
            lines
        }
        Step::Ask(question) => ask(question, done),
        Step::Exit(code) => vec![format!("exit /b {code}")],
    }
}

fn ask(question: &Question, label: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let mut mounts = String::new();
    for (number, choices) in question.choices.iter().enumerate() {
        let variable = format!("labrun_{label}_mount{number}");
        lines.push(format!("set {variable}="));
        // The last assignment counts, so the best choice comes last.
        for choice in choices.iter().rev() {
            let path = choice.path.trim_end_matches('\\').replace('%', "%%");
            let end = if choice.is_folder { "\\*" } else { "" };
            lines.push(format!("if exist \"{path}{end}\" set {variable}={}", line(&choice.mount)));
        }
        mounts += &format!(" %{variable}%");
    }
    lines.extend([
        format!("{} >>{INPUT}", docker(&list_containers())),
        format!("{}{mounts} {} <{INPUT} >{NEXT_PLAN}", docker(&question.options), line(&question.call)),
        "if not %errorlevel%==0 exit /b 4".to_owned(),
        // Without `call`, the next plan replaces this one.
        NEXT_PLAN.to_owned(),
    ]);
    lines
}

fn docker(arguments: &[String]) -> String {
    format!("docker {}", line(arguments))
}

fn line(words: &[String]) -> String {
    Vec::from_iter(words.iter().map(|word| quote(word))).join(" ")
}

/// A program reads a backslash before a quotation mark as an escape, so those at the end of the word are doubled.
fn quote(word: &str) -> String {
    if is_plain(word) {
        return word.to_owned();
    }
    let final_backslashes = &word[word.trim_end_matches('\\').len()..];
    format!("\"{}{final_backslashes}\"", word.replace('%', "%%"))
}
