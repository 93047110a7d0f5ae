//! Rules for how a script makes Patroni's file from a template or a here-document.

use std::collections::HashSet;
use std::sync::Arc;

use super::launches::Fault;
use super::shell::{commands, open_quote};
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic, File};
use crate::lab::{localized, yaml};
use labrun_compose::kind::Kind;
use labrun_compose::member::Member;
use labrun_compose::project::{Service, expand, is_open};
use labrun_compose::submission::Submission;
use labrun_compose::template;

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let (mut findings, mut judged) = (Vec::new(), HashSet::new());
    for service in submission.project.services.iter().filter(|service| service.kind == Kind::Patroni) {
        let script = service.startup.scripts.first();
        if !judged.insert((script.map(|script| &script.name), &service.command)) {
            continue;
        }
        findings.extend(script.filter(|_| service.startup.document.is_none()).and_then(invalid_document));
        let mut lines =
            service.startup.lines().iter().filter(|line| line.contains("envsubst") || line.contains("sed "));
        let faults = lines
            .by_ref()
            .take(50)
            .find_map(|line| Some((line, in_single_quotes(service, line).or_else(|| wrong_output(service, line))?)));
        findings.extend(faults.map(|(line, (message, help))| {
            let finding = Diagnostic::warning(Code::CannotStart, message).advice(help);
            match script.and_then(|script| Some((script, script.text.find(line.as_str())?))) {
                Some((script, start)) => finding.on(script, start..start + line.len()),
                None => finding.within(submission, &service.at),
            }
        }));
    }
    findings
}

/// Reports a here-document that is no YAML, whatever the values of its variables are.
fn invalid_document(script: &Arc<File>) -> Option<Diagnostic> {
    let body = template::document(&script.text)?.body;
    let text = &script.text[body.clone()];
    // A variable can have whole lines, and the shell can remove tabs and join lines.
    let is_unclear = |line: &str| {
        line.trim_start().starts_with(['$', '`'])
            || line.contains(['\t', '\\', '`'])
            || line.contains("$(")
            || line.contains("{{")
    };
    if text.lines().any(is_unclear) || script.text.contains("sed ") {
        return None;
    }
    let filled = Arc::new(File::new(script.name.clone(), expand(text, &|_| Some("x".to_owned()))));
    let error = yaml::parse(&filled).err().filter(|error| error.code == Code::NotYaml)?;
    let number = filled.position(error.labels.first()?.0.start).0;
    let start = body.start + text.split_inclusive('\n').take(number - 1).map(str::len).sum::<usize>();
    let end = start + script.text[start..].find('\n')?;
    let message = localized!(
        "here-документ для Patroni — не YAML: {}",
        "the here-document for Patroni is not YAML: {}",
        error.message
    );
    let help = localized!("проверьте отступы и кавычки", "check the indentation and the quotes");
    Some(Diagnostic::warning(Code::CannotStart, message).on(script, start..end).advice(help))
}

/// Reports a variable in the replacement of `sed` that the shell does not see.
fn in_single_quotes(service: &Service, line: &str) -> Option<Fault> {
    let (before, rest) =
        line.split_once(" 's").filter(|(before, _)| before.contains("sed") && open_quote(before, None).is_none())?;
    let (edit, _) = rest.split_once('\'').filter(|_| !before.contains(" -c ") && line.contains(".y"))?;
    let replacement = edit.split(edit.chars().next()?).nth(2).filter(|_| !edit.contains("\\/"))?;
    (replacement.contains('$')
        && is_open(replacement)
        && !service.startup.mentions("envsubst")
        && !service.startup.scripts.is_empty())
    .then(|| {
        (
            localized!(
                "`sed` впишет имя переменной вместо значения: в одинарных кавычках переменные не подставляются",
                "`sed` inserts the name of a variable instead of its value: the shell replaces no variables in single quotes"
            ),
            localized!("используйте двойные кавычки", "use double quotes"),
        )
    })
}

/// Reports a result that overwrites its own template, or that Patroni does not get.
fn wrong_output(service: &Service, line: &str) -> Option<Fault> {
    let is_fixed = |path: &&str| path.starts_with('/') && path.contains(".y") && !path.contains('$');
    let (before, after) = line.split_once(" > ")?;
    let output = after.split([' ', ';']).next().map(|path| path.trim_matches('"')).filter(is_fixed)?;
    let words = commands(before).last().filter(|words| matches!(words[..], ["envsubst" | "sed", ..]))?;
    if words.last().is_some_and(|input| input.trim_start_matches('<') == output) {
        return Some((
            localized!(
                "оболочка очистит {output} раньше, чем он будет прочитан",
                "the shell empties {output} before it is read"
            ),
            localized!(
                "пишите результат в другой файл и передайте его Patroni",
                "write the result to another file, and give that one to Patroni"
            ),
        ));
    }
    let lines = service.startup.lines();
    let started = lines.iter().flat_map(|line| commands(line)).find_map(|words| match words[..] {
        [.., "patroni", path] if !["chown", "echo"].contains(&words[0]) => Some(path).filter(is_fixed),
        _ => None,
    })?;
    let uses = |path: &str| lines.iter().map(|line| line.matches(path).count()).sum::<usize>();
    // The result can be the file of another program.
    let is_meant = words.last() == Some(&started) || (uses(started) == 1 && before.contains("patroni"));
    (is_meant && started != output && uses(output) == 1 && !output.contains("ctl") && !service.startup.is_unknown)
        .then(|| unused_output(output, started))
}

pub(super) fn unused_output(output: &str, started: &str) -> Fault {
    (
        localized!(
            "скрипт пишет {output}, а Patroni получает {started}",
            "the script writes {output}, but Patroni gets {started}"
        ),
        localized!("укажите Patroni {output}", "give Patroni {output}"),
    )
}

/// Why the script of a node does not fill in a value, which is given as its file has it. The value is not printed,
/// because a URL can have a password.
pub(crate) fn unfilled(member: &Member, service: &Service, value: &str) -> Option<Fault> {
    let startup = &service.startup;
    if !value.contains(['$', '{']) || startup.may_replace_files() {
        return None;
    }
    let mut calls =
        startup.lines().iter().filter_map(|line| line.split_once("envsubst ")).filter(|(_, rest)| rest.contains('<'));
    let Some((_, call)) = calls.next() else {
        let command = template::document(&member.file.text)?.command;
        let (_, end) = command.split_once("<<").filter(|_| !command.contains("envsubst"))?;
        let is_quoted = end.trim_start_matches(['-', ' ']).starts_with(['\'', '"']) && !startup.scripts.is_empty();
        return (is_quoted && value.contains('$') && !member.has_file && !startup.mentions("envsubst")).then(|| {
            (
                localized!(
                    "переменная остаётся без подстановки: слово после `<<` стоит в кавычках",
                    "the variable stays as it is written: the word after `<<` is in quotes"
                ),
                localized!("уберите эти кавычки", "remove these quotes"),
            )
        });
    };
    if !member.has_file || calls.next().is_some() {
        return None;
    }
    if let Some((_, form)) = [("$(", "$(…)"), ("{{", "{{ … }}")].iter().find(|(start, _)| value.contains(start)) {
        return Some((
            localized!("`envsubst` не заполняет `{form}`", "`envsubst` does not fill in `{form}`"),
            localized!(
                "экспортируйте значение в скрипте и напишите `${{ИМЯ}}`",
                "export the value in the script, and write `${{NAME}}`"
            ),
        ));
    }
    let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let names = value.split('$').skip(1).filter_map(|rest| rest.trim_start_matches('{').split(|c| !is_name(c)).next());
    names.take(5).filter(|name| !name.is_empty()).find_map(|name| {
        let has_it = |text: &str| text.split(|c| !is_name(c)).any(|word| word == name);
        let list = call.strip_prefix('\'').and_then(|rest| rest.split('\'').next());
        if list.is_some_and(|list| !has_it(list)) {
            return Some((
                localized!(
                    "`envsubst` не заменит переменную `{name}`: её нет в его списке",
                    "`envsubst` does not replace `{name}`, which is not in its list"
                ),
                localized!("добавьте её в список", "add it to the list"),
            ));
        }
        let start = format!("{name}=");
        // `export OTHER=$NAME` only reads it.
        let names_it = |line: &str| line.split([' ', '\t', ';', '=', '"', '\'']).any(|word| word == name);
        let mut lines = startup.lines().iter();
        let is_local = lines.clone().any(|line| line.starts_with(&start))
            && !lines.any(|line| {
                (names_it(line) && ["export", "declare", "typeset", "envsubst"].iter().any(|word| line.contains(word)))
                    || (line.starts_with("set -")
                        && line
                            .split(' ')
                            .any(|word| word == "allexport" || word.starts_with('-') && word.contains('a')))
            });
        let is_inherited = service.environment.contains_key(name)
            || !service.unread_env_files.is_empty()
            || startup.has_from_image(name)
            || name.starts_with("PG")
            || name == "HOSTNAME";
        (is_local && !is_inherited).then(|| {
            (
                localized!(
                    "`envsubst` подставит пустую строку: скрипт не экспортирует `{name}`",
                    "`envsubst` inserts an empty text: the script does not export `{name}`"
                ),
                localized!("напишите `export {name}` перед `envsubst`", "write `export {name}` before `envsubst`"),
            )
        })
    })
}
