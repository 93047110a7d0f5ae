//! Every word of a plan arrives at `docker` as that word, or the plan is refused.

use std::process::Command;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::{Choice, Question, Step, render, words};
use crate::computer::System;

/// Mostly the characters that mean something to a shell.
const HOSTILE: &str = r#"[a-cя \t\r\n\x00\x1a"'`$%!^&|<>()\\;,=*?~#-]{0,8}"#;
/// The same without those that either writer refuses.
const PASSABLE: &str = r"[a-cя '`$%!^&|<>()\\;,=*?~#-]{0,8}";

fn any_words() -> impl Strategy<Value = Vec<String>> {
    prop::collection::vec(prop_oneof![1 => HOSTILE, 4 => PASSABLE], 1..4)
}

/// The arguments that a program gets from a line of a batch file, by the rules of cmd and then of Microsoft's C runtime.
/// `None` if cmd would do more than start the program.
fn arguments_in_cmd(line: &str) -> Option<Vec<String>> {
    let pieces = Vec::from_iter(line.split("%%"));
    if pieces.iter().any(|piece| piece.contains('%')) {
        return None;
    }
    let line = pieces.join("%");
    if line.split('"').step_by(2).any(|unquoted| unquoted.contains(['&', '|', '<', '>', '^', '(', ')'])) {
        return None;
    }

    let mut arguments = Vec::new();
    let mut word: Option<String> = None;
    let mut is_quoted = false;
    let mut backslashes = 0;
    for character in line.chars().chain([' ']) {
        match character {
            '\\' => {
                backslashes += 1;
                continue;
            }
            '"' if backslashes % 2 == 1 => return None,
            '"' => {
                *word.get_or_insert_default() += &"\\".repeat(backslashes / 2);
                is_quoted = !is_quoted;
            }
            ' ' if !is_quoted => arguments.extend(word.take().map(|word| word + &"\\".repeat(backslashes))),
            other => *word.get_or_insert_default() += &format!("{}{other}", "\\".repeat(backslashes)),
        }
        backslashes = 0;
    }
    Some(arguments)
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 300,
        rng_seed: RngSeed::Fixed(111),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_word_passes_sh_unchanged_or_is_refused(arguments in any_words()) {
        let Ok(script) = render(&[Step::Require(arguments.clone())], System::Linux) else {
            prop_assert!(arguments.concat().contains('\0'));
            return Ok(());
        };
        let script = format!("docker() {{ printf '%s\\0' \"$@\"; }}\n{script}");
        let output = Command::new("sh").args(["-c", &script]).output().unwrap();
        let printed = String::from_utf8(output.stdout).unwrap();
        prop_assert_eq!(Vec::from_iter(printed.split_terminator('\0')), arguments);
    }

    #[test]
    fn a_word_passes_cmd_unchanged_or_is_refused(arguments in any_words()) {
        let Ok(script) = render(&[Step::Require(arguments.clone())], System::Cmd) else {
            prop_assert!(arguments.concat().contains(['"', '\t', '\r', '\n', '\0', '\x1a']));
            return Ok(());
        };
        let line = script.lines().find_map(|line| line.strip_prefix("docker ")).unwrap();
        prop_assert_eq!(arguments_in_cmd(line), Some(arguments));
    }
}

#[test]
fn a_path_that_is_only_looked_for_cannot_become_a_command_either() {
    for path in ["C:\\x\necho MARK", "C:\\x\" rem & echo MARK & rem \"\\lab"] {
        let choices = vec![vec![Choice { path: path.to_owned(), is_folder: false, mount: Vec::new() }]];
        let question = Question { options: words(["run"]), choices, call: words(["image"]) };
        assert!(render(&[Step::Ask(question)], System::Cmd).is_err(), "{path}");
    }
}
