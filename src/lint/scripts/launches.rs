//! Rules for commands and scripts that run, but never get to their server, or end right after starting it.

use std::collections::HashSet;

use super::lines;
use super::shell::{commands, is_conditional, keeps_sh, lacks_pipefail};
use super::waits;
use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic};
use crate::lab::localized;
use labrun_compose::base::Base;
use labrun_compose::base::name_and_tag;
use labrun_compose::etcd;
use labrun_compose::kind::{Kind, installs_patroni, is_script, is_server};
use labrun_compose::project::{Service, words};
use labrun_compose::runs::{base_name, image};
use labrun_compose::submission::Submission;

/// The most services that are looked at.
const MAX_SERVICES: usize = 100;
/// The most lines of one script that are reported.
const MAX_FAULTS: usize = 4;

/// A reason and the advice for it.
pub(crate) type Fault = (String, String);

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    let warning = |(message, help): Fault| Diagnostic::warning(Code::CannotStart, message).advice(help);
    for service in submission.project.services.iter().take(MAX_SERVICES) {
        let fault = split_command(submission, service)
            .or_else(|| super::exec_form::fault(submission, service))
            .or_else(|| never_starts(submission, service))
            .or_else(|| unused_script(submission, service));
        findings.extend(fault.map(|fault| warning(fault).within(submission, &service.at)));
        findings.extend(incomplete_patroni(service).map(|fault| warning(fault).within(submission, &service.at)));
        let script = service.startup.scripts.first();
        let text = script.map_or_else(|| lines::of_command(service), |script| script.text.clone());
        let (mut start, is_dash) = (0, runs_dash(submission, service, &text));
        let base = base_name(&submission.project, service).and_then(Base::of);
        // A here-document can be a script for another shell or another time.
        let has_ended = |line: &&str| line.contains("<<") && !line.contains("<<<");
        let (mut is_in_document, mut remedies) = (false, HashSet::new());
        for line in text.split_inclusive('\n').filter(|_| service.kind != Kind::Other).take(1000) {
            let (before, after) = (&text[..start], &text[start + line.len()..]);
            let span = start..start + line.trim_end().len();
            start += line.len();
            let fault = in_background(service, line, after)
                .or_else(|| waits::endless(submission, service, before, line, after))
                .or_else(|| misplaced(line).filter(|_| !is_in_document && !line.trim_start().starts_with('#')))
                .or_else(|| of_systemd(service, &text, line).filter(|_| !is_in_document))
                .or_else(|| unset(submission, service, before, line).filter(|_| script.is_some() && !is_in_document))
                .or_else(|| of_bash(line).filter(|_| is_dash && !is_in_document))
                .or_else(|| not_in_base(base.as_ref()?, line, is_dash).filter(|_| !is_in_document));
            is_in_document |= has_ended(&line);
            if let Some(fault) = fault.filter(|(_, help)| remedies.len() < MAX_FAULTS && remedies.insert(help.clone()))
            {
                findings.push(match script {
                    Some(script) => warning(fault).on(script, span),
                    None => warning(fault).within(submission, &service.at),
                });
            }
        }
    }
    findings
}

fn program(word: &str) -> &str {
    word.rsplit('/').next().unwrap_or(word)
}

/// Compose splits a `command` into words, and gives it to no shell.
fn split_command(submission: &Submission, service: &Service) -> Option<Fault> {
    let mut trees = submission.compose_trees.iter().rev();
    let written =
        words(trees.find_map(|(_, tree)| tree.find(&["services", service.name.as_str(), "command"]))?.text()?);
    let has_server =
        |words: &[String]| words.iter().flat_map(|word| word.split(' ')).any(|word| is_server(program(word)));
    let help = localized!(
        "передайте оболочке весь текст одним аргументом: `sh -c \"…\"`",
        "give a shell the whole text as one argument: `sh -c \"…\"`"
    );
    if let [shell, flag, first, _, ..] = service.command.as_slice()
        && ["sh", "bash"].contains(&program(shell))
        && flag == "-c"
        && written.len() > 1
        && written.contains(first)
        && !first.contains([' ', '\n', '$'])
        && !service.startup.is_script(first)
        && service.kind != Kind::Other
    {
        let message = localized!(
            "`{shell} -c` выполнит только `{first}`, без следующих слов",
            "`{shell} -c` runs only `{first}`, without the words after it"
        );
        return Some((message, help));
    }
    let (before, after) = written.split_at(written.iter().position(|word| word == "&&")?);
    (has_server(after) && !has_server(before) && service.startup.scripts.is_empty()).then(|| {
        let message = localized!(
            "`{}` не выполнит команду после `&&`: Compose не передаёт `command` оболочке",
            "`{}` does not run the command after `&&`: Compose does not give `command` to a shell",
            service.name
        );
        (message, help)
    })
}

/// Reports the modules that are missing if pip installs Patroni at the start of an official image.
fn incomplete_patroni(service: &Service) -> impl Iterator<Item = Fault> {
    let startup = &service.startup;
    let is_official = service.dockerfile.is_none() && service.image.as_deref().and_then(Base::of).is_some();
    let installs = |words: Vec<&str>| {
        words.iter().any(|word| program(word).starts_with("pip")) && installs_patroni(&words.join(" "))
    };
    let line = startup.lines().iter().find(|line| is_official && commands(line).any(installs));
    let is_known = line.is_some_and(|line| !line.contains(['$', '\\']));
    let lacks = |names: &[&str]| is_known && !names.iter().chain(&[" -r ", "[all"]).any(|name| startup.mentions(name));
    let driver = lacks(&["psycopg", "barman"]).then(|| {
        (
            localized!(
                "Patroni устанавливается без драйвера PostgreSQL",
                "Patroni is installed without a driver for PostgreSQL"
            ),
            localized!("добавьте `psycopg2-binary` в команду pip", "add `psycopg2-binary` to the pip command"),
        )
    });
    let client = lacks(&["patroni[", "-etcd", "_etcd", "kazoo", "-consul", "pysyncobj"]).then(|| {
        (
            localized!(
                "Patroni устанавливается без модуля для DCS",
                "Patroni is installed without a module for its DCS"
            ),
            localized!(
                "укажите DCS в скобках, например `patroni[etcd3]`",
                "name the DCS in brackets, as in `patroni[etcd3]`"
            ),
        )
    });
    driver.into_iter().chain(client)
}

fn in_background(service: &Service, line: &str, after: &str) -> Option<Fault> {
    let is_idle = |line: &str| line.trim().is_empty() || ["#", "echo "].iter().any(|start| line.starts_with(start));
    let starts_server = || commands(line).flatten().any(|word| is_server(program(word)));
    // Another command can follow the script.
    let is_whole = service.command.last().is_some_and(|last| service.startup.is_script(last) && !last.contains(' '))
        || service.startup.scripts.is_empty();
    (line.trim_end().ends_with(" &") && !is_idle(line) && is_whole && starts_server() && after.lines().all(is_idle))
        .then(|| {
            (
                localized!(
                    "контейнер остановится сразу: сервер запускается в фоне, и скрипт заканчивается",
                    "the container stops at once: the server starts in the background, and the script ends"
                ),
                localized!("запускайте его последней командой, без `&`", "start it as the last command, without `&`"),
            )
        })
}

/// Reports words that were meant as a separate command, or as a part of another one.
fn misplaced(line: &str) -> Option<Fault> {
    let is_start = |pair: &[&str]| program(pair[0]) == "patroni" && pair[1].contains(".y");
    let words: Vec<_> = line.split_whitespace().collect();
    if words.contains(&"su")
        && words.windows(3).any(|three| three[0] == "-c" && is_start(&three[1..]) && !three[1].starts_with(['"', '\'']))
    {
        return Some((
            localized!(
                "`su -c` выполнит только `patroni`, без его файла",
                "`su -c` runs only `patroni`, without its file"
            ),
            localized!("возьмите всю команду в кавычки", "put the whole command in quotes"),
        ));
    }
    let takes_it = |words: &Vec<&str>| match words.first() {
        Some(&("mkdir" | "sleep" | "chmod" | "rm")) => {
            words.windows(2).any(|pair| pair[0] == "patroni" && is_start(pair))
        }
        Some(&"chown") => words.iter().any(|word| ["exec", "gosu", "su-exec"].contains(word)),
        _ => false,
    };
    let first = *commands(line).find(takes_it)?.first()?;
    Some((
        localized!(
            "команда запуска стала аргументами `{first}`",
            "the start command has become arguments of `{first}`"
        ),
        localized!(
            "поставьте `&&` между командами; `>` в YAML соединяет строки",
            "put `&&` between the commands; `>` in YAML joins lines"
        ),
    ))
}

/// Reports a node whose script only prepares the container.
fn never_starts(submission: &Submission, service: &Service) -> Option<Fault> {
    const PREPARING: [&str; 14] =
        ["set", "echo", "mkdir", "chown", "chmod", "export", "cd", "cp", "rm", "sed", "envsubst", "sleep", "[", "fi"];
    let [script] = &service.startup.scripts[..] else { return None };
    let is_whole =
        service.command.first().is_some_and(|first| service.startup.is_script(first) && !first.contains(' '));
    let mut lines = script.text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let prepares = |line: &str| {
        !line.contains("exec")
            && commands(line).all(|words| words.first().is_none_or(|first| PREPARING.contains(first)))
    };
    (is_whole && submission.member_of(&service.name).is_some() && lines.all(prepares)).then(|| {
        (
            localized!("{} заканчивается, не запустив Patroni", "{} ends without starting Patroni", script.name),
            localized!("закончите его строкой `exec patroni ФАЙЛ`", "end it with `exec patroni FILE`"),
        )
    })
}

/// Reports a mounted script that would start etcd, if the container starts without it.
fn unused_script(submission: &Submission, service: &Service) -> Option<Fault> {
    // Other images have entry points that a mount can replace.
    let is_plain = service.kind == Kind::Etcd && (etcd::is_official(service) || etcd::is_bitnami(service));
    let is_direct = service.command.first().is_none_or(|first| program(first) == "etcd" || first.starts_with('-'));
    let starts = |words: Vec<&str>| words.first().is_some_and(|first| program(first) == "etcd");
    let mut volumes =
        service.volumes.iter().filter(|volume| is_plain && is_direct && !volume.target.contains("bitnami"));
    volumes.find_map(|volume| {
        let script = submission.folder.texts.get(volume.source.as_ref().filter(|source| is_script(source))?)?;
        let is_unused = commands(&script.text).any(starts) && !submission.folder.explains(&["docker", &volume.target]);
        let (name, target) = (&service.name, &volume.target);
        is_unused.then(|| {
            (
                localized!(
                    "{} подключён к `{name}`, но не выполняется: etcd запускается без его настроек",
                    "{} is mounted in `{name}`, but never runs: etcd starts without its settings",
                    script.name
                ),
                localized!(
                    "перенесите настройки в `environment` или, если в образе есть оболочка, напишите `entrypoint: [sh, {target}]`",
                    "move the settings to `environment`, or write `entrypoint: [sh, {target}]` if the image has a shell"
                ),
            )
        })
    })
}

/// The command of a container is its first process, so there is no systemd to ask.
fn of_systemd(service: &Service, text: &str, line: &str) -> Option<Fault> {
    let words = commands(line).next().filter(|_| !line.starts_with(char::is_whitespace) && !line.contains("||"))?;
    let ["systemctl", "start" | "restart", unit] = words[..] else { return None };
    let is_replaced = text.contains("/init") || service.volumes.iter().any(|volume| volume.target.contains("system"));
    (is_server(unit.trim_end_matches(".service")) && !is_replaced).then(|| {
        (
            localized!(
                "`systemctl`, вероятно, не запустит {unit}: в контейнере не работает systemd",
                "`systemctl` probably does not start {unit}: systemd does not run in the container"
            ),
            localized!("запускайте саму программу последней командой", "start the program itself, as the last command"),
        )
    })
}

/// Reports a variable without a default that ends a script with `set -u`.
fn unset(submission: &Submission, service: &Service, before: &str, line: &str) -> Option<Fault> {
    const OF_SHELL: [&str; 12] =
        ["PATH", "HOME", "HOSTNAME", "PWD", "OLDPWD", "UID", "EUID", "PPID", "RANDOM", "SECONDS", "LANG", "IFS"];
    let is_plain =
        !line.starts_with([' ', '\t', '#']) && !line.contains(['\'', '\\', '|', '&']) && !line.starts_with("elif");
    let (_, rest) = line.split_once('$').filter(|_| is_plain)?;
    let rest = rest.trim_start_matches('{');
    let (name, form) = rest.split_at(rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_')?);
    let is_strict = |line: &str| {
        line.strip_prefix("set -").and_then(|flags| flags.split(' ').next()).is_some_and(|flags| flags.contains('u'))
    };
    // Only the variables of an official image are known.
    let built =
        image(&submission.project, service).filter(|built| built.base.as_deref().and_then(Base::of).is_some())?;
    let may_be_set = OF_SHELL.contains(&name)
        || ["PG", "BASH", "PYTHON", "HAPROXY_"].iter().any(|start| name.starts_with(start))
        || form.starts_with([':', '-', '+', '='])
        || service.environment.contains_key(name)
        || !service.unread_env_files.is_empty()
        || before.contains(name)
        || ["set +u", "eval ", "source ", "\n. ", " . ", "export $", "file_env"]
            .iter()
            .any(|text| before.contains(text))
        || built.stage.mentions(name)
        || submission.file(&service.at).text.contains(&format!("- {name}\n"));
    (name.starts_with(char::is_uppercase) && !may_be_set && before.lines().any(is_strict)).then(|| {
        (
            localized!(
                "из-за `set -u` скрипт завершится: у `{}` нет переменной `{name}`",
                "`set -u` ends the script: `{}` has no variable `{name}`",
                service.name
            ),
            localized!("задайте её в `environment`", "set it under `environment`"),
        )
    })
}

/// Whether a script gets the `sh` of Debian or Ubuntu.
fn runs_dash(submission: &Submission, service: &Service, text: &str) -> bool {
    let Some(built) = image(&submission.project, service) else { return false };
    let is_debian = |base: &str| {
        ["postgres", "python", "debian", "ubuntu"].contains(&name_and_tag(base).0) && !base.contains("alpine")
    };
    let is_sh = match service.command.first().map(|first| program(first)) {
        Some("sh") => service.command.get(1).is_some_and(|script| service.startup.is_script(script)),
        Some(first) => {
            service.startup.is_script(first) && matches!(text.lines().next(), Some("#!/bin/sh" | "#!/usr/bin/env sh"))
        }
        None => false,
    };
    is_sh && built.base.as_deref().is_some_and(is_debian) && keeps_sh(built)
}

fn of_bash(line: &str) -> Option<Fault> {
    let line = line.trim();
    let is_array =
        line.split_once("=(").is_some_and(|(name, _)| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_'));
    let form = ["function ", "source "].into_iter().find(|start| line.starts_with(start));
    let form = form.or(["<<<", "< <("].into_iter().find(|form| line.contains(form))).or(is_array.then_some("=("));
    // Elsewhere, a test that always fails may do no harm.
    let is_wait = line.starts_with("until ") || line.starts_with("while ! ");
    let form = form.or(["[[", "/dev/tcp"]
        .into_iter()
        .find(|form| is_wait && line.contains(form) && !line.contains("bash") && !line.contains("[[:")));
    let form = form.filter(|_| !line.starts_with('#'))?.trim();
    Some((
        localized!(
            "скрипт выполняет `sh`, а `{form}` есть только в bash",
            "`sh` runs the script, but `{form}` needs bash"
        ),
        localized!(
            "запускайте его в bash и начните с `#!/bin/bash`",
            "run it with bash, and start it with `#!/bin/bash`"
        ),
    ))
}

/// Reports an option that the tools of a base image lack.
fn not_in_base(base: &Base, line: &str, is_dash: bool) -> Option<Fault> {
    if is_conditional(line) || line.trim_start().starts_with('#') {
        return None;
    }
    if is_dash && lacks_pipefail(base) && line.starts_with("set -") && line.contains("o pipefail") {
        return Some((
            localized!(
                "скрипт завершится: в `sh` этого образа нет `pipefail`",
                "the script exits: the `sh` of this image has no `pipefail`"
            ),
            localized!(
                "запускайте его в bash и начните с `#!/bin/bash`",
                "run it with bash, and start it with `#!/bin/bash`"
            ),
        ));
    }
    (base.is_alpine()? && line.contains("hostname -I")).then(|| {
        (
            localized!(
                "скрипт, вероятно, не получит адрес: у `hostname` в Alpine нет `-I`",
                "the script probably gets no address: Alpine's `hostname` has no `-I`"
            ),
            localized!("напишите `hostname -i`", "write `hostname -i`"),
        )
    })
}
