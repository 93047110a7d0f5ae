//! A plan as a list of steps, and its text for the user's shell.

mod cmd;
pub mod sh;
#[cfg(test)]
mod tests;

use labrun_lab::text;

use crate::LauncherError;
use crate::computer::System;

/// The arguments of one call of `docker`.
pub type Arguments = Vec<String>;

/// A step of a plan. The script's exit code is that of [`Step::Command`], or 0.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Runs `docker` without its output. If it fails, the script ends with the answer to the question, which gets the message.
    Prepare(Arguments, Box<Question>),
    /// Runs `docker` with all its output. If it fails, the script ends with its exit code.
    Require(Arguments),
    /// Runs `docker` with only its errors shown, and continues in any case.
    Attempt(Arguments),
    /// Attempts further calls only if the first one succeeds.
    IfSucceeds(Arguments, Vec<Arguments>),
    /// Builds an image unless it exists.
    Build {
        /// Prints something if the image exists.
        find: Arguments,
        /// Prints the Dockerfile.
        dockerfile: Arguments,
        /// Builds the image from its input.
        build: Arguments,
        /// What explains a failure.
        on_failure: Box<Question>,
    },
    /// Opens this file in the browser, as soon as the command has written it.
    OpenWhenWritten(String),
    /// Runs the user's command.
    Command {
        /// The call.
        arguments: Arguments,
        /// The container to end if the call ends without it, such as after its reader has closed the pipe.
        container: Option<String>,
    },
    /// Ends the script with the answer to the question.
    Ask(Question),
    /// Ends the script.
    Exit(u8),
}

/// A call of the planner, which answers with the next script. It gets the list of the launcher's containers as its input.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Question {
    /// `run` and its options.
    pub options: Arguments,
    /// The first choice of each list that exists is mounted too.
    pub choices: Vec<Vec<Choice>>,
    /// The image and its argument.
    pub call: Arguments,
}

/// A path of the computer that may exist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Choice {
    /// The path.
    pub path: String,
    /// Whether it has to be a folder.
    pub is_folder: bool,
    /// The options that mount it.
    pub mount: Arguments,
}

/// The script for the shell of this system. It is an error if that shell cannot pass a word to `docker` unchanged.
pub fn render(steps: &[Step], system: System) -> Result<String, LauncherError> {
    let can_pass = if system == System::Cmd { cmd::can_pass } else { sh::can_pass };
    if let Some(word) = steps.iter().flat_map(Step::words).find(|word| !can_pass(word)) {
        return Err(unpassable(word));
    }
    if system != System::Cmd {
        return Ok(sh::render(steps));
    }

    let script = cmd::render(steps);
    if script.lines().any(|line| line.chars().count() > cmd::LONGEST_LINE) { Err(too_long()) } else { Ok(script) }
}

impl Step {
    /// All texts that the step puts into a script.
    fn words(&self) -> Vec<&String> {
        match self {
            Step::Prepare(arguments, question) => arguments.iter().chain(question.words()).collect(),
            Step::Require(arguments) | Step::Attempt(arguments) => arguments.iter().collect(),
            Step::IfSucceeds(test, then) => test.iter().chain(then.iter().flatten()).collect(),
            Step::Build { find, dockerfile, build, on_failure } => {
                [find, dockerfile, build].into_iter().flatten().chain(on_failure.words()).collect()
            }
            Step::OpenWhenWritten(path) => vec![path],
            Step::Command { arguments, container } => arguments.iter().chain(container).collect(),
            Step::Ask(question) => question.words().collect(),
            Step::Exit(_) => Vec::new(),
        }
    }
}

impl Question {
    fn words(&self) -> impl Iterator<Item = &String> {
        let of_choices = self.choices.iter().flatten().flat_map(|choice| choice.mount.iter().chain([&choice.path]));
        self.options.iter().chain(&self.call).chain(of_choices)
    }
}

fn unpassable(word: &str) -> LauncherError {
    let shown = String::from_iter(word.chars().map(|c| if c.is_control() { char::REPLACEMENT_CHARACTER } else { c }));
    LauncherError::Unsupported {
        why: text!(
            "оболочка не может передать имя с кавычкой или управляющим символом: {shown}",
            "the shell cannot pass a name with a quotation mark or a control character: {shown}"
        ),
        remedy: text!(
            "если вы не вводили это имя, оно взято из лабораторной или из deployment.json в папке output; исправьте его там",
            "if you have not typed this name, it is from the lab or from a deployment.json in the output folder; correct it there"
        ),
    }
}

fn too_long() -> LauncherError {
    LauncherError::Unsupported {
        why: text!("команда слишком длинная для cmd", "the command is too long for cmd"),
        remedy: text!(
            "длинный SQL передавайте из файла: labrun sql --file ФАЙЛ",
            "pass long SQL from a file: labrun sql --file FILE"
        ),
    }
}

fn list_containers() -> Arguments {
    let filter = format!("label={}", crate::containers::LABEL);
    words(["ps", "--all", "--filter", &filter, "--format", crate::containers::LIST_FORMAT])
}

/// The arguments with these words.
pub fn words<const N: usize>(words: [&str; N]) -> Arguments {
    words.map(str::to_owned).to_vec()
}

fn is_plain(word: &str) -> bool {
    !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "_-./:".contains(c))
}
