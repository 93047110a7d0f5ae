//! Recognises the files whose names do not say what they are, such as `bin/start`, `node.docker` or `env/db`.

use crate::folder::TEMPLATES;
use crate::lab::dockerfile::instructions;
use crate::{haproxy, member};

/// What a file is read as.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Contents {
    /// A Dockerfile or a configuration of HAProxy.
    Configuration,
    /// A script, a template or a list of variables.
    Text,
}

/// Whether a file is worth opening, unlike source code and pictures. `is_named` is whether a compose file names it.
pub(super) fn is_candidate(file_name: &str, is_named: bool) -> bool {
    is_named || file_name.rsplit_once('.').is_none_or(|(_, ending)| ending == "bash" || TEMPLATES.contains(&ending))
}

pub(super) fn recognise(path: &str, text: &str, is_named: bool) -> Option<Contents> {
    match () {
        () if has_shell_line(text) || member::is_one(text) => Some(Contents::Text),
        () if !is_named => None,
        () if is_dockerfile(text) || haproxy::is_file(path, text) => Some(Contents::Configuration),
        () => starts_with_variable(text).then_some(Contents::Text),
    }
}

/// Whether a text starts with `#!` and a shell.
pub(crate) fn has_shell_line(text: &str) -> bool {
    let line = text.strip_prefix("#!").and_then(|rest| rest.lines().next());
    line.is_some_and(|line| line.split(['/', ' ']).any(|word| ["sh", "bash", "dash", "ash"].contains(&word)))
}

/// Whether a text can be an `env_file`.
pub(crate) fn starts_with_variable(text: &str) -> bool {
    let first = statements(text).next().and_then(|line| line.trim_start_matches("export ").split_once('='));
    !has_shell_line(text)
        && first.is_some_and(|(name, _)| name.chars().all(|sign| sign.is_ascii_alphanumeric() || "_.-".contains(sign)))
}

fn is_dockerfile(text: &str) -> bool {
    // A Python file can begin with `from`, too.
    let first = instructions(text).into_iter().find(|it| it.keyword != "ARG");
    first.is_some_and(|it| it.keyword == "FROM" && !it.arguments.contains(" import"))
}

fn statements(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'))
}
