//! Finds the test programs in cargo's messages, and asks them for their tests.

use std::collections::BTreeMap;
use std::io::BufRead;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::rc::Rc;

use serde_json::Value;

use crate::error::Error;
use crate::needs;

pub struct Program {
    /// The name of cargo's target.
    name: String,
    executable: PathBuf,
    package_dir: PathBuf,
}

pub struct Listed {
    program: Rc<Program>,
    /// The name in its program.
    path: String,
    pub is_ignored: bool,
    /// It has `#[ignore = "slow"]`, or `#[ignore = "slow, needs …"]`.
    pub is_slow: bool,
    /// The words before its command that give it what it needs.
    prefix: &'static [&'static str],
}

impl Listed {
    pub fn name(&self) -> String {
        format!("{}::{}", self.program.name, self.path)
    }

    /// The command that runs only this test, after the words of `prefix`.
    pub fn command(&self, prefix: &[&str]) -> Command {
        let mut command = self.program.command(&[prefix, self.prefix].concat());
        command.args(["--exact", &self.path, "--nocapture", "--include-ignored"]);
        command
    }

    /// Reads the reason in its `#[ignore]`. It stays ignored only if it cannot run on this machine, or runs only on request.
    fn apply_reason(&mut self, reason: &str) -> Result<(), Error> {
        self.is_slow = reason.starts_with("slow");
        self.is_ignored = reason != "slow";
        let Some(need) = reason.trim_start_matches("slow, ").strip_prefix("needs ") else { return Ok(()) };
        self.prefix = needs::prefix(need);
        match needs::is_met(need) {
            Some(true) => self.is_ignored = false,
            Some(false) => eprintln!("{} is skipped: it needs {need}", self.name()),
            None => return Err(Error::UnknownNeed { test: self.name(), need: need.to_owned() }),
        }
        Ok(())
    }
}

/// All tests of the programs that cargo has built.
pub fn list_tests(messages: impl BufRead) -> Result<Vec<Listed>, Error> {
    let mut tests = Vec::new();
    for line in messages.lines() {
        let Some(program) = Program::from_message(&line.map_err(Error::io("standard input"))?) else { continue };
        let program = Rc::new(program);
        let ignored = program.list(&["--ignored"])?;
        let reasons = program.reasons(&ignored)?;
        for path in program.list(&[])? {
            let (is_ignored, reason) = (ignored.contains(&path), reasons.get(&path));
            let mut test = Listed { program: Rc::clone(&program), is_ignored, is_slow: false, prefix: &[], path };
            if let Some(reason) = reason {
                test.apply_reason(reason)?;
            }
            tests.push(test);
        }
    }
    Ok(tests)
}

impl Program {
    fn from_message(line: &str) -> Option<Program> {
        let message: Value = serde_json::from_str(line).ok()?;
        message["profile"]["test"].as_bool().filter(|is_test| *is_test)?;
        Some(Program {
            name: message["target"]["name"].as_str()?.to_owned(),
            executable: message["executable"].as_str()?.into(),
            package_dir: Path::new(message["manifest_path"].as_str()?).parent()?.to_owned(),
        })
    }

    /// Tests expect the folder and the variable that cargo gives them.
    fn command(&self, prefix: &[&str]) -> Command {
        let mut command = Command::new(prefix.first().map_or(self.executable.as_path(), Path::new));
        if let Some((_, options)) = prefix.split_first() {
            command.args(options).arg(&self.executable);
        }
        command.current_dir(&self.package_dir).env("CARGO_MANIFEST_DIR", &self.package_dir).stdin(Stdio::null());
        // The runner selects the tier itself.
        command.env(labrun_test_runner::TIER_VARIABLE, "full");
        command
    }

    /// Why these tests are ignored, by their paths.
    fn reasons(&self, ignored: &[String]) -> Result<BTreeMap<String, String>, Error> {
        if ignored.is_empty() {
            return Ok(BTreeMap::new());
        }
        // Only an attempt to run them prints the reasons. libtest-mimic rejects several names, but its programs have
        // already looked at the machine themselves.
        let output = self.command(&[]).args(["--format", "pretty", "--exact"]).args(ignored).output();
        let output = output.map_err(Error::io(self.executable.display()))?;
        let text = String::from_utf8_lossy(&output.stdout);
        Ok(needs::in_output(&text).map(|(path, reason)| (path.to_owned(), reason.to_owned())).collect())
    }

    fn list(&self, options: &[&str]) -> Result<Vec<String>, Error> {
        let output = self.command(&[]).args(["--list", "--format", "terse"]).args(options).output();
        let output = output.map_err(Error::io(self.executable.display()))?;
        let message = String::from_utf8_lossy(&output.stderr);
        if !output.status.success() {
            return Err(Error::List { program: self.name.clone(), message: message.into_owned() });
        }
        // A program says here why it ignores tests.
        if options.is_empty() {
            eprint!("{message}");
        }
        let text = String::from_utf8_lossy(&output.stdout);
        Ok(text.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect())
    }
}
