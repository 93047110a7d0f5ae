//! Checks values of a service that have the right place, but that Compose cannot convert or that contradict each other.

use std::collections::HashSet;
use std::ops::Range;

use labrun_compose::Submission;
use labrun_yaml::{Data, Node};

use super::is_duration;
use crate::problem::Problem;
use crate::syntax::rejected_by_compose;
use labrun_locale::{Text, text};

/// A wrong value, with the reason and the advice.
type Fault<'a> = (&'a Node, Text, Text);

/// The lists of a service that must consist of strings.
const WORDS: [&[&str]; 6] =
    [&["command"], &["extra_hosts"], &["entrypoint"], &["healthcheck", "test"], &["labels"], &["build", "args"]];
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
const SWITCHES: [&[&str]; 5] = [&["privileged"], &["read_only"], &["tty"], &["stdin_open"], &["init"]];
const PULL_POLICIES: [&str; 8] =
    ["always", "never", "build", "if_not_present", "missing", "refresh", "daily", "weekly"];
/// The keys of a service that `deploy.resources` has, too.
const TWICE: [(&str, &str, &str); 3] =
    [("mem_limit", "limits", "memory"), ("mem_reservation", "reservations", "memory"), ("cpus", "limits", "cpus")];

pub(crate) fn rejections(submission: &Submission) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (file, tree) in &submission.compose_trees {
        problems.extend(second_merge(&file.text).map(|span| {
            let reason = text!("ключ `<<` указан дважды", "the key `<<` appears twice");
            let help =
                text!("перечислите якоря в одном ключе: `<<: [*a, *b]`", "list the anchors in one key: `<<: [*a, *b]`");
            rejected_by_compose(&reason).on(file, span).advice(help)
        }));
        let services = tree.get("services").map(Node::entries).unwrap_or_default().iter();
        for service in services.filter(|service| !super::merged::is_unused(submission, file, service)) {
            let rules = [not_a_word, open_quote, not_convertible, two_limits, wrong_item, wrong_form];
            let faults = rules.iter().filter_map(|rule| rule(&service.value));
            problems.extend(
                faults
                    .map(|(node, reason, help)| rejected_by_compose(&reason).on(file, node.span.clone()).advice(help)),
            );
        }
    }
    problems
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
    let reason = text!(
        "элемент списка должен быть строкой, а это {}",
        "an item of this list must be a string, but it is {}",
        labrun_yaml::kind(item)
    );
    Some((item, reason, text!("возьмите его в кавычки", "put it in quotes")))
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
    let help = text!(
        "закройте её; кавычки и апострофы в комментариях тоже считаются",
        "close it; quotes and apostrophes in comments count, too"
    );
    Some((command, text!("в команде не закрыта кавычка", "a quote in the command is not closed"), help))
}

fn not_convertible(service: &Node) -> Option<Fault<'_>> {
    let wrong = |paths: &[&[&str]], is_valid: fn(&str) -> bool, example: &str| {
        paths.iter().find_map(|path| {
            let node = service.find(path)?;
            let text = node.scalar().filter(|text| !text.contains('$') && !is_valid(text))?;
            let key = path.last()?;
            let reason = text!("`{text}` — недопустимое значение `{key}`", "`{text}` is not a valid value of `{key}`");
            Some((node, reason, text!("напишите, например, `{example}`", "write, for example, `{example}`")))
        })
    };
    let is_switch =
        |text: &str| ["true", "false", "yes", "no", "y", "n", "on", "off"].contains(&text.to_lowercase().as_str());
    let is_policy = |text: &str| PULL_POLICIES.contains(&text) || text.starts_with("every_");
    let is_order = |text: &str| ["start-first", "stop-first"].contains(&text);
    wrong(&DURATIONS, is_duration, "10s")
        .or_else(|| wrong(&NUMBERS, |text| text.parse::<f64>().is_ok(), "2"))
        .or_else(|| wrong(&SWITCHES, is_switch, "true"))
        .or_else(|| wrong(&[&["pull_policy"]], is_policy, "missing"))
        .or_else(|| wrong(&[&["deploy", "update_config", "order"]], is_order, "stop-first"))
}

/// The message does not quote the value, which can be a password.
fn wrong_form(service: &Node) -> Option<Fault<'_>> {
    let find = |key: &str, form: &str, is_wrong: fn(&Node) -> bool| {
        let own = service.get(key)?;
        let limits = own.entries().iter().map(|entry| &entry.value).filter(|_| key == "ulimits");
        let node = own.items().iter().chain(limits).find(|node| is_wrong(node))?;
        let reason = text!("неверная запись в `{key}`", "this is not a valid entry of `{key}`");
        Some((node, reason, text!("напишите, например, `{form}`", "write, for example, `{form}`")))
    };
    let has_wrong_name = |item: &Node| {
        item.text()
            .and_then(|text| text.split_once('='))
            .is_some_and(|(name, _)| name.is_empty() || name.ends_with(' '))
    };
    let is_wrong_limit = |limit: &Node| match &limit.data {
        Data::Map(_) => limit.get("soft").is_none() || limit.get("hard").is_none(),
        Data::Text(text) => !text.contains('$') && text.parse::<i64>().is_err(),
        _ => false,
    };
    let is_wrong_mount = |item: &Node| match item.get("type").and_then(Node::text) {
        Some("bind") => item.get("source").is_none(),
        Some("volume") => item.get("source").and_then(Node::text).is_some_and(|name| name.starts_with(['.', '/'])),
        Some("tmpfs" | "cluster" | "npipe" | "image") | None => false,
        Some(other) => !other.contains('$'),
    };
    let has_unequal_ranges = |item: &Node| {
        let length = |range: &str| {
            let (first, last) = range.split('/').next()?.split_once('-')?;
            last.parse::<u16>().ok()?.checked_sub(first.parse().ok()?)
        };
        let mut lengths = item.text().unwrap_or_default().rsplit(':').map(length);
        matches!((lengths.next(), lengths.next()), (Some(Some(inner)), Some(Some(outer))) if inner != outer && inner > 0)
    };
    find("environment", "NAME=value", has_wrong_name)
        .or_else(|| find("ports", "5000-5001:5000-5001", has_unequal_ranges))
        .or_else(|| find("ulimits", "nofile: {soft: 1024, hard: 4096}", is_wrong_limit))
        .or_else(|| find("env_file", "path: db.env", |item| item.text().is_none() && item.get("path").is_none()))
        .or_else(|| find("volumes", "{type: bind, source: ./conf, target: /conf}", is_wrong_mount))
}

/// A number of processors or of bytes.
pub(super) fn amount(node: &Node) -> Option<f64> {
    let text = node.scalar()?.to_lowercase();
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let power =
        ["k", "m", "g", "t"].iter().zip(1..).find(|(name, _)| unit.starts_with(**name)).map_or(0, |(_, power)| power);
    Some(number.trim().parse::<f64>().ok()? * 1024_f64.powi(power)).filter(|amount| *amount > 0.0)
}

fn two_limits(service: &Node) -> Option<Fault<'_>> {
    TWICE.into_iter().find_map(|(key, group, name)| {
        let (own, other) = (service.get(key)?, service.find(&["deploy", "resources", group, name])?);
        let reason = text!(
            "у `{key}` и `deploy.resources.{group}.{name}` разные значения",
            "`{key}` and `deploy.resources.{group}.{name}` have different values"
        );
        (amount(own)? != amount(other)?).then(|| (own, reason, text!("оставьте одно из них", "keep one of them")))
    })
}

fn wrong_item(service: &Node) -> Option<Fault<'_>> {
    let find = |key: &str, is_wrong: &mut dyn FnMut(&str) -> bool| {
        let mut items = service.get(key)?.items().iter();
        items.find(|item| matches!(&item.data, Data::Text(text) if !text.contains('$') && is_wrong(text)))
    };
    if let Some(item) = find("extra_hosts", &mut |text| !text.contains([':', '='])) {
        let help = text!("напишите `ИМЯ:АДРЕС`", "write `NAME:ADDRESS`");
        return Some((item, text!("у этого хоста нет адреса", "this host has no address"), help));
    }
    // A single letter is a drive of Windows.
    let is_invalid = |text: &str| {
        text.split(':').any(str::is_empty)
            || text.split(':').skip_while(|part| part.len() == 1 && *part != ".").count() > 3
    };
    if let Some(item) = find("volumes", &mut |text| is_invalid(text)) {
        let help = text!(
            "напишите `источник:/путь`, а режимы перечислите через запятую: `:ro,z`",
            "write `source:/path`, and separate modes with commas: `:ro,z`"
        );
        return Some((item, text!("неверная запись тома", "this is not a valid volume"), help));
    }
    let in_memory = service.get("tmpfs").into_iter().flat_map(|list| list.items().iter().chain([list]));
    let in_memory: HashSet<_> = in_memory.filter_map(|item| item.text()?.split(':').next()).collect();
    if let Some(item) = find("volumes", &mut |text| text.split(':').nth(1).is_some_and(|to| in_memory.contains(to))) {
        let reason = text!("этот путь указан и в `tmpfs`", "`tmpfs` has this path, too");
        return Some((item, reason, text!("оставьте одно из них", "keep one of them")));
    }
    let item = ["networks", "security_opt"].into_iter().find_map(|key| {
        let mut seen = HashSet::new();
        find(key, &mut |text| !seen.insert(text.to_owned()))
    })?;
    Some((item, text!("этот элемент указан дважды", "this item is listed twice"), text!("удалите его", "remove it")))
}
