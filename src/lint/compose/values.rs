//! Rules for values of a service that have the right place, but that Compose cannot convert or that contradict each other.

use std::collections::HashSet;
use std::ops::Range;

use super::schema::{is_duration, rejected};
use crate::Located;
use crate::lab::diagnostic::Diagnostic;
use crate::lab::localized;
use crate::lab::yaml::{Data, Node};
use labrun_compose::submission::Submission;

/// A wrong value, with the reason and the advice.
type Fault<'a> = (&'a Node, String, String);

/// The lists of a service that must consist of strings.
const WORDS: [&[&str]; 5] = [&["command"], &["entrypoint"], &["healthcheck", "test"], &["labels"], &["build", "args"]];
const DURATIONS: [&[&str]; 5] = [
    &["stop_grace_period"],
    &["deploy", "restart_policy", "delay"],
    &["deploy", "restart_policy", "window"],
    &["deploy", "update_config", "delay"],
    &["deploy", "update_config", "monitor"],
];
const NUMBERS: [&[&str]; 4] = [
    &["cpus"],
    &["deploy", "replicas"],
    &["deploy", "resources", "limits", "cpus"],
    &["deploy", "resources", "reservations", "cpus"],
];
/// The keys of a service that `deploy.resources` has, too.
const TWICE: [(&str, &str, &str); 3] =
    [("mem_limit", "limits", "memory"), ("mem_reservation", "reservations", "memory"), ("cpus", "limits", "cpus")];

pub(crate) fn judge(submission: &Submission) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    for (file, tree) in &submission.compose_trees {
        findings.extend(second_merge(&file.text).map(|span| {
            let reason = localized!("ключ `<<` указан дважды", "the key `<<` appears twice");
            let help = localized!(
                "перечислите якоря в одном ключе: `<<: [*a, *b]`",
                "list the anchors in one key: `<<: [*a, *b]`"
            );
            rejected(&reason).on(file, span).advice(help)
        }));
        for service in tree.get("services").map(Node::entries).unwrap_or_default() {
            let rules = [not_a_word, open_quote, not_convertible, two_limits, wrong_item];
            let faults = rules.iter().filter_map(|rule| rule(&service.value));
            findings
                .extend(faults.map(|(node, reason, help)| rejected(&reason).on(file, node.span.clone()).advice(help)));
        }
    }
    findings
}

/// The second `<<` of a mapping. The parsed tree has only the merged keys.
fn second_merge(text: &str) -> Option<Range<usize>> {
    // The indentations of the enclosing mappings that have one.
    let (mut open, mut next) = (Vec::new(), 0);
    for line in text.split_inclusive('\n') {
        let content = line.trim_start();
        let depth = line.len() - content.len();
        let start = next + depth;
        next += line.len();
        if content.is_empty() || content.starts_with('#') {
            continue;
        }
        open.truncate(open.partition_point(|own| *own <= depth));
        if content.starts_with("<<: *") {
            if open.last() == Some(&depth) {
                return Some(start..start + 2);
            }
            open.push(depth);
        }
    }
    None
}

fn not_a_word(service: &Node) -> Option<Fault<'_>> {
    let mut items = WORDS.iter().filter_map(|path| service.find(path)).flat_map(Node::items);
    let item = items.find(|item| item.text().is_none())?;
    let reason = localized!(
        "элемент списка должен быть строкой, а это {}",
        "an item of this list must be a string, but it is {}",
        item.kind()
    );
    Some((item, reason, localized!("возьмите его в кавычки", "put it in quotes")))
}

/// Whether Compose can divide a command into words. It knows no comments, and stops at the first operator of a shell.
fn has_words(command: &str) -> bool {
    let (mut quote, mut signs) = (None, command.chars());
    while let Some(sign) = signs.next() {
        match (quote, sign) {
            (None | Some('"'), '\\') => _ = signs.next(),
            (None, '"' | '\'') => quote = Some(sign),
            (None, ';' | '&' | '|' | '<' | '>' | '`') => return true,
            (Some(open), _) if open == sign => quote = None,
            _ => {}
        }
    }
    quote.is_none()
}

fn open_quote(service: &Node) -> Option<Fault<'_>> {
    // The message of a required variable does not get into the command.
    let is_open = |command: &&Node| command.text().is_some_and(|text| !text.contains(":?") && !has_words(text));
    let command = ["command", "entrypoint"].into_iter().filter_map(|key| service.get(key)).find(is_open)?;
    let help = localized!(
        "закройте её; кавычки и апострофы в комментариях тоже считаются",
        "close it; quotes and apostrophes in comments count, too"
    );
    Some((command, localized!("в команде не закрыта кавычка", "a quote in the command is not closed"), help))
}

fn not_convertible(service: &Node) -> Option<Fault<'_>> {
    let wrong = |paths: &[&[&str]], is_valid: fn(&str) -> bool, example: &str| {
        paths.iter().find_map(|path| {
            let node = service.find(path)?;
            let text = node.scalar().filter(|text| !text.contains('$') && !is_valid(text))?;
            let key = path.last()?;
            let reason =
                localized!("`{text}` — недопустимое значение `{key}`", "`{text}` is not a valid value of `{key}`");
            Some((node, reason, localized!("напишите, например, `{example}`", "write, for example, `{example}`")))
        })
    };
    wrong(&DURATIONS, is_duration, "10s").or_else(|| wrong(&NUMBERS, |text| text.parse::<f64>().is_ok(), "2"))
}

/// A number of processors or of bytes.
fn amount(node: &Node) -> Option<f64> {
    let text = node.scalar()?.to_lowercase();
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let power =
        ["k", "m", "g", "t"].iter().zip(1..).find(|(name, _)| unit.starts_with(**name)).map_or(0, |(_, power)| power);
    Some(number.trim().parse::<f64>().ok()? * 1024_f64.powi(power)).filter(|amount| *amount > 0.0)
}

fn two_limits(service: &Node) -> Option<Fault<'_>> {
    TWICE.into_iter().find_map(|(key, group, name)| {
        let (own, other) = (service.get(key)?, service.find(&["deploy", "resources", group, name])?);
        let reason = localized!(
            "у `{key}` и `deploy.resources.{group}.{name}` разные значения",
            "`{key}` and `deploy.resources.{group}.{name}` have different values"
        );
        (amount(own)? != amount(other)?).then(|| (own, reason, localized!("оставьте одно из них", "keep one of them")))
    })
}

fn wrong_item(service: &Node) -> Option<Fault<'_>> {
    let find = |key: &str, is_wrong: &mut dyn FnMut(&str) -> bool| {
        let mut items = service.get(key)?.items().iter();
        items.find(|item| matches!(&item.data, Data::Text(text) if !text.contains('$') && is_wrong(text)))
    };
    if let Some(item) = find("extra_hosts", &mut |text| !text.contains([':', '='])) {
        let help = localized!("напишите `ИМЯ:АДРЕС`", "write `NAME:ADDRESS`");
        return Some((item, localized!("у этого хоста нет адреса", "this host has no address"), help));
    }
    // A single letter is a drive of Windows.
    let is_invalid = |text: &str| {
        text.split(':').any(str::is_empty)
            || text.split(':').skip_while(|part| part.len() == 1 && *part != ".").count() > 3
    };
    if let Some(item) = find("volumes", &mut |text| is_invalid(text)) {
        let help = localized!(
            "напишите `источник:/путь`, а режимы перечислите через запятую: `:ro,z`",
            "write `source:/path`, and separate modes with commas: `:ro,z`"
        );
        return Some((item, localized!("неверная запись тома", "this is not a valid volume"), help));
    }
    let item = ["networks", "security_opt"].into_iter().find_map(|key| {
        let mut seen = HashSet::new();
        find(key, &mut |text| !seen.insert(text.to_owned()))
    })?;
    Some((
        item,
        localized!("этот элемент указан дважды", "this item is listed twice"),
        localized!("удалите его", "remove it"),
    ))
}

#[cfg(test)]
mod tests {
    use crate::tests::cases::{COMPOSE, warnings, written};

    #[test]
    fn values_that_compose_cannot_use_are_errors() {
        for (wrong, right) in [
            ("command: [sleep, 5]", "command: [sleep, '5']"),
            ("healthcheck: {test: [CMD, nc, -z, a, 80]}", "healthcheck: {test: [CMD, nc, -z, a, '80']}"),
            ("command: echo it's", "command: echo \"it's\""),
            ("cpus: 500m", "cpus: '0.5'"),
            ("stop_grace_period: 1min", "stop_grace_period: 1m30s"),
            ("stop_grace_period: 5с", "stop_grace_period: +5s500µs"),
            ("extra_hosts: [a]", "extra_hosts: ['a:10.0.0.1']"),
            ("volumes: ['.:/a:ro:z']", "volumes: ['c:/a:/a:ro,z']"),
            ("networks: [default, default]", "networks: [default]"),
            ("network_mode: service:gone", "network_mode: service:store"),
            ("volumes_from: [gone]", "volumes_from: ['store:ro', 'container:other']"),
            ("extends: gone", "extends: base"),
            (
                "mem_limit: 1g, deploy: {resources: {limits: {memory: 2g}}}",
                "mem_limit: 1g, deploy: {resources: {limits: {memory: 1024M}}}",
            ),
        ] {
            for (keys, expected) in [(wrong, &[false][..]), (right, &[])] {
                let dir = written("etcd", &[]);
                let path = dir.path().join(COMPOSE);
                let own = format!("  base: {{image: nginx}}\n  web: {{image: nginx, {keys}}}\n  proxy:\n");
                std::fs::write(&path, std::fs::read_to_string(&path).unwrap().replace("  proxy:\n", &own)).unwrap();
                assert_eq!(warnings(&dir, "Compose rejects"), expected, "{keys}");
            }
        }
    }
}
