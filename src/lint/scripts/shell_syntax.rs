//! Rules for the syntax of scripts, of `sh -c` and of `RUN`.

use std::collections::HashSet;

use super::grammar::{self, Fault, SyntaxError};
use super::shell::commands;
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::kind::{Kind, is_server, last_part};
use labrun_compose::project::Service;
use labrun_compose::runs::image;
use labrun_compose::submission::Submission;

const SHELLS: [&str; 4] = ["sh", "bash", "dash", "ash"];

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let (mut findings, mut judged, mut images) = (Vec::new(), HashSet::new(), HashSet::new());
    let mut services: Vec<_> = submission.project.services.iter().collect();
    // A shared script is judged by what it means for the cluster.
    services.sort_by_key(|service| service.kind == Kind::Other);
    for service in services {
        let built = image(&submission.project, service);
        for (place, script) in service.startup.scripts.iter().enumerate() {
            let is_new = judged.insert(script.name.as_str()) && is_for_shell(&script.name, &script.text);
            let Some(error) = is_new.then(|| checked(&script.text)).flatten() else { continue };
            let name = last_part(&script.name);
            let edits = |run: &str| run.contains(&name) && (run.contains("sed ") || run.contains(">>"));
            let is_edited = built.is_some_and(|built| built.stage.runs.iter().any(|(run, _)| edits(run)));
            let is_certain = place == 0 && !is_edited && is_fatal(service, &name, &script.text, &error);
            let end = script.text[error.at..].find('\n').map_or(script.text.len(), |length| error.at + length);
            findings.push(finding(&script.name, &error).warning_if(!is_certain).on(script, error.at..end));
        }
        // The texts below have the values of variables inserted, which need not be those of the real start.
        if let [shell, option, text, rest @ ..] = &service.command[..]
            // A command that Compose has split into words has its own rule.
            && (rest.is_empty() || text.contains(char::is_whitespace))
            && SHELLS.contains(&last_part(shell).as_str())
            && ["-c", "-ec", "-lc"].contains(&option.as_str())
            && judged.insert(text)
            && let Some(error) = checked(text)
        {
            let name = localized!("команда `{}`", "the command of `{}`", service.name);
            findings.push(finding(&name, &error).warning_if(true).within(submission, &service.at));
        }
        let built = built.filter(|built| images.insert((&built.path, &built.target)));
        for stage in built.into_iter().flat_map(|built| built.sources.iter().chain([built])) {
            let steps = stage.stage.steps.iter().take_while(|step| step.keyword != "SHELL");
            for step in steps.filter(|step| step.keyword == "RUN" && !step.text.contains("<<")) {
                let words = step.text.split_inclusive(' ');
                let text: String = words.skip_while(|word| word.starts_with("--")).collect();
                let error = checked(&text).map(|error| finding("`RUN`", &error));
                findings.extend(error.map(|finding| finding.warning_if(true).within(submission, &step.at)));
            }
        }
    }
    findings
}

fn is_for_shell(name: &str, text: &str) -> bool {
    match text.lines().next().and_then(|line| line.strip_prefix("#!")) {
        Some(line) => line.split(['/', ' ']).any(|word| SHELLS.contains(&word)),
        None => name.ends_with(".sh"),
    }
}

fn checked(text: &str) -> Option<SyntaxError<'_>> {
    // The line ends of Windows have their own rule.
    let error = grammar::check(text).filter(|_| !text.contains('\r'))?;
    // The end of the text closes a here-document, too. That does harm only if it swallows commands.
    let swallows = |end: &str| {
        let mut lines = text[error.at..].lines().map(str::trim).skip_while(|line| *line != end).skip(1);
        lines.any(|line| !line.is_empty() && !line.starts_with('#'))
    };
    match error.fault {
        Fault::OpenDocument(end) if !swallows(end) => None,
        _ => Some(error),
    }
}

/// Whether a server cannot start. A shell reads one command at a time, so it may never get to the fault.
fn is_fatal(service: &Service, name: &str, text: &str, error: &SyntaxError<'_>) -> bool {
    let program = service.command.iter().find(|word| !SHELLS.contains(&last_part(word).as_str()));
    let is_direct = program.is_some_and(|word| last_part(word) == name && !word.contains(' '));
    let mut before = text[..error.command].lines().filter(|line| !line.trim_start().starts_with('#'));
    let may_start = |line: &str| {
        let is_start = |word: &&str| {
            is_server(&last_part(word)) || word.contains("$@") || word.ends_with(".sh") || *word == "supervisord"
        };
        let is_harmless =
            |words: &[&str]| words.first().is_some_and(|first| ["echo", "mkdir", "chown", "chmod"].contains(first));
        line.split_whitespace().any(|word| word == "exec")
            || commands(line).any(|words| !is_harmless(&words) && words.iter().any(is_start))
    };
    // A shell that gets the swallowed commands as its input runs them.
    let line = text[..error.at].rsplit('\n').next().unwrap_or_default();
    let is_input = matches!(error.fault, Fault::OpenDocument(_))
        && line.split([' ', '/']).any(|word| word == "su" || SHELLS.contains(&word));
    service.kind != Kind::Other && is_direct && !is_input && !before.any(may_start)
}

fn finding(name: &str, error: &SyntaxError<'_>) -> Diagnostic {
    let check = || localized!("проверьте текст командой `bash -n`", "check the text with `bash -n`");
    let (reason, help) = match error.fault {
        Fault::Missing("'" | "\"" | "`") => (
            localized!("кавычка не закрыта", "a quote is not closed"),
            localized!("закройте эту кавычку или одну из предыдущих", "close this quote, or an earlier one"),
        ),
        Fault::Missing(word) => (localized!("не хватает `{word}`", "`{word}` is missing"), check()),
        Fault::Unexpected(word) => {
            (localized!("`{word}` не относится ни к какому блоку", "`{word}` belongs to no block"), check())
        }
        Fault::OpenDocument(end) => (
            localized!("here-документ не заканчивается", "the here-document does not end"),
            localized!(
                "напишите `{end}` в отдельной строке без пробелов; `<<-` убирает только табуляции",
                "write `{end}` in a line of its own, without spaces; `<<-` removes only tabs"
            ),
        ),
    };
    let message = localized!("{name}: синтаксическая ошибка: {reason}", "{name} has a syntax error: {reason}");
    Diagnostic::error(Code::CannotStart, message).advice(help)
}
