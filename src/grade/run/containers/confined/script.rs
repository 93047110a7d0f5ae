//! The Dockerfile that labrun writes, with the origin of each line.

use serde_json::json;

use super::obstacle::{Obstacle, Reason};
use super::words;

/// The instructions for the legacy builder, one in each line.
#[derive(Debug, Default)]
pub struct Script {
    lines: Vec<Line>,
    /// Where the current stage begins.
    stage_start: usize,
    /// Whether files of mounts are in its layers, which makes the image larger than the author's.
    pub has_mounts: bool,
}

#[derive(Debug, Clone)]
pub struct Line {
    text: String,
    /// The number of the line in the author's Dockerfile.
    pub origin: usize,
    /// Whether it is no instruction of the author, but does something that BuildKit would do by itself.
    pub is_added: bool,
}

impl Line {
    fn copies(&self) -> bool {
        self.text.starts_with("COPY") || self.text.starts_with("ADD")
    }
}

impl Script {
    /// Adds an instruction of the author.
    pub fn keep(&mut self, origin: usize, text: String) {
        self.push(Line { text, origin, is_added: false });
    }

    pub fn add(&mut self, origin: usize, text: String) {
        self.push(Line { text, origin, is_added: true });
    }

    fn push(&mut self, line: Line) {
        // The legacy builder fails with "layer does not exist" if a copy directly follows one that has changed nothing.
        if line.copies() && self.lines.last().is_some_and(Line::copies) {
            self.lines.push(Line { text: "ARG LABRUN_UNUSED".to_owned(), origin: line.origin, is_added: true });
        }
        self.lines.push(line);
    }

    /// The next instruction is the `FROM` of a new stage.
    pub fn begin_stage(&mut self) {
        self.stage_start = self.lines.len();
    }

    /// Puts a stage with these instructions before the current one, and returns its name. `base` is what follows `FROM`.
    pub fn add_helper(&mut self, origin: usize, base: &str, instructions: Script) -> String {
        let name = format!("helper-{}", self.stage_start);
        let from = Line { text: format!("FROM {base} AS {name}"), origin, is_added: true };
        for line in [from].into_iter().chain(instructions.lines) {
            self.lines.insert(self.stage_start, line);
            self.stage_start += 1;
        }
        name
    }

    /// The line of a step, by the number that the builder prints.
    pub fn step(&self, number: usize) -> Option<&Line> {
        self.lines.get(number.checked_sub(1)?)
    }

    /// The file. A line break in the value of a variable would begin an instruction that nobody has checked.
    pub fn text(&self) -> Result<String, Obstacle> {
        let mut text = String::new();
        for line in &self.lines {
            if line.text.contains('\n') {
                return Err(Reason::OnlyBuildKit.at(line.origin));
            }
            text += &line.text;
            text.push('\n');
        }
        Ok(text)
    }
}

/// A `RUN` without a shell of the builder.
pub fn run<T: AsRef<str>>(command: &[T]) -> String {
    let command: Vec<&str> = command.iter().map(AsRef::as_ref).collect();
    format!("RUN {}", json!(command))
}

/// The paths of `COPY`, `ADD` or `VOLUME`, in which the builder replaces nothing.
pub fn paths<T: AsRef<str>>(paths: impl IntoIterator<Item = T>) -> String {
    let words: Vec<String> = paths.into_iter().map(|path| words::literal(path.as_ref())).collect();
    json!(words).to_string()
}

/// ` --name=value`. The builder has its own rules for quotes and spaces in options, so the value can have neither.
pub fn option(name: &str, value: &str, line: usize) -> Result<String, Obstacle> {
    let is_plain = |character: char| character.is_ascii_alphanumeric() || "_-.:/".contains(character);
    if !value.chars().all(is_plain) {
        return Err(Reason::OnlyBuildKit.at(line));
    }
    Ok(format!(" --{name}={value}"))
}
