use std::cmp::Reverse;
use std::collections::HashSet;

use labrun_compose::member::Member;
use labrun_lab::model::AgentKind;
use labrun_lab::patroni_keys::{OWN_KEYS, SECTIONS, Section, advice, is_of_another_cluster};
use labrun_yaml::diagnostic::Code;
use labrun_yaml::{Data, Entry, Node};

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::{has_patroni_4, keys_of};
use labrun_locale::{Text, text};

pub(crate) const RULE: Rule = Rule {
    name: "ignored-key",
    code: Code::UnreadKey,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "Patroni silently ignores a key that is unknown or in the wrong section. The cluster then runs without \
             the setting, and no log says so. The usual cause is wrong indentation.",
        ru: "Неизвестный ключ или ключ не в своём разделе Patroni молча пропускает. Кластер работает без этой \
             настройки, и в журнале об этом ничего нет. Обычная причина — неверный отступ.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "    use_pg_rewind: true\n    postgresql:",
        right: "    postgresql:\n      use_pg_rewind: true",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Vec<Problem> {
    let (custom, mut problems) = (custom_methods(member), Vec::new());
    // A project can install labrun-agent under Patroni's name.
    let agent = if context.mentions(labrun_formats::AGENT) { AgentKind::Labrun } else { AgentKind::Patroni };
    for place in SECTIONS {
        let path = keys_of(place.path);
        let Some(node) = member.tree.find(&path) else { continue };
        for entry in node.entries() {
            let key = entry.key.as_str();
            let problem = match (place.path, key) {
                _ if agent == AgentKind::Patroni && OWN_KEYS.contains(&key) => Problem::new(text!(
                    "`{key}` читает только labrun-agent, а не Patroni",
                    "only labrun-agent reads `{key}`, and Patroni ignores it"
                ))
                .advice(text!("удалите эту строку", "remove this line")),
                _ if is_read(member, place, key) || custom.contains(&(place.path, key)) => continue,
                // Patroni does not ignore this, but exits.
                ("postgresql.authentication", _) if entry.value.scalar().is_some() => continue,
                ("bootstrap", "users") if has_patroni_4(context, member) == Some(false) => continue,
                ("bootstrap", "users") => former_users(),
                _ => {
                    let shown = shown(&path);
                    let help = destination(member, &path, node, entry)
                        .or_else(|| after_empty_parameters(node, entry))
                        .unwrap_or_else(|| advice(place.path, key, agent));
                    Problem::new(text!(
                        "Patroni не читает `{key}` {shown}, поэтому он ни на что не влияет",
                        "Patroni does not read `{key}` {shown}, so it has no effect"
                    ))
                    .advice(help)
                }
            };
            problems.push(problem.on(&member.file, entry.key_span.clone()));
        }
    }
    problems
}

fn former_users() -> Problem {
    let message =
        text!("Patroni 4 не читает `users` в `bootstrap`", "Patroni 4 does not read `users` under `bootstrap`");
    Problem::new(message)
        .advice(text!("создайте роли в скрипте `post_bootstrap`", "create the roles in a `post_bootstrap` script"))
}

fn shown(path: &[&str]) -> Text {
    match path {
        [] => text!("на верхнем уровне", "at the top level"),
        _ => text!("в `{}`", "under `{}`", path.join(".")),
    }
}

/// Whether Patroni knows a key in a section.
fn is_read(member: &Member, section: &Section, key: &str) -> bool {
    section.keys.contains(&key) || is_older_form(member, section.path, key) || is_of_another_cluster(section.path, key)
}

/// Whether Patroni still reads a key that its documentation no longer has.
fn is_older_form(member: &Member, section: &str, key: &str) -> bool {
    match (section, key) {
        ("restapi" | "ctl", "auth") | ("zookeeper", "exhibitor") => true,
        ("postgresql" | "bootstrap.dcs.postgresql", "create_replica_method") => true,
        ("postgresql", "superuser" | "replication") => member.has_older_users(),
        ("postgresql", "pg_rewind") => member.tree.find(&["postgresql", "authentication", "superuser"]).is_none(),
        _ => member.name_path() == [section, key],
    }
}

/// The sections of methods that the file defines: the path and key of each.
fn custom_methods(member: &Member) -> HashSet<(&str, &str)> {
    let bootstrap = member.tree.find(&["bootstrap", "method"]).and_then(Node::text);
    let sections = [&["postgresql"][..], &["bootstrap", "dcs", "postgresql"], &["bootstrap", "dcs", "standby_cluster"]];
    let lists = sections.into_iter().filter_map(|path| {
        let section = member.tree.find(path)?;
        section.get("create_replica_methods").or(section.get("create_replica_method"))
    });
    let replicas = lists.flat_map(Node::items).filter_map(|method| Some(("postgresql", method.text()?)));
    replicas.chain(bootstrap.map(|method| ("bootstrap", method))).collect()
}

/// The help text for a key that Patroni reads elsewhere: the nearest place that accepts its contents.
fn destination(member: &Member, path: &[&str], section: &Node, entry: &Entry) -> Option<Text> {
    let key = entry.key.as_str();
    let keys_of = |path: &str| SECTIONS.iter().find(|known| known.path == path).map(|known| known.keys);
    let rank = |place: &Vec<&str>| {
        let inner = keys_of(&[place, &[key][..]].concat().join("."));
        let refused =
            entry.value.entries().iter().filter(|child| inner.is_some_and(|keys| !keys.contains(&child.key.as_str())));
        let common = place.iter().zip(path).take_while(|(a, b)| a == b).count();
        (refused.count(), Reverse(common), place.len())
    };
    let places = SECTIONS.iter().filter(|known| known.keys.contains(&key));
    let place = places.map(|known| known.path.split('.').filter(|part| !part.is_empty()).collect()).min_by_key(rank)?;
    let shown = shown(&place);
    // These would do harm where Patroni reads them.
    let sockets = if key == "parameters" { entry.value.get("unix_socket_directories") } else { None };
    if sockets.and_then(Node::text) == Some(".") {
        let others = match entry.value.entries().len() {
            1 => text!("удалите эти строки", "delete these lines"),
            _ => text!(
                "удалите `unix_socket_directories`, а остальное напишите {shown}",
                "delete `unix_socket_directories`, and put the rest {shown}"
            ),
        };
        return Some(text!(
            "{others}: сокет в каталоге данных помешал бы pg_rewind",
            "{others}: a socket in the data directory would break pg_rewind"
        ));
    }
    if key == "standby_cluster" {
        return Some(text!(
            "удалите его, если весь кластер не должен быть репликой другого; иначе его место {shown}",
            "delete it, unless the whole cluster is to be a replica of another one; then it belongs {shown}"
        ));
    }
    if member.tree.find(&place).is_some_and(|node| node.get(key).is_some()) {
        return Some(text!(
            "`{key}` уже есть {shown}; объедините их там",
            "there is already a `{key}` {shown}; merge the two there"
        ));
    }
    let before = section.entries().iter().take_while(|other| other.key != key).last().map(|other| other.key.as_str());
    Some(match before.is_some_and(|before| place == [path, &[before]].concat()) {
        true => text!(
            "сдвиньте этот блок на уровень вправо, чтобы он оказался {shown}",
            "indent this block by one more level, so that it is {shown}"
        ),
        false => text!("его место {shown}", "it belongs {shown}"),
    })
}

/// The help text for a setting that is beside an empty `parameters` instead of in it.
fn after_empty_parameters(section: &Node, entry: &Entry) -> Option<Text> {
    let is_empty = section.get("parameters").is_some_and(|node| matches!(node.data, Data::Null));
    (is_empty && entry.value.scalar().is_some()).then(|| {
        text!(
            "если это параметр PostgreSQL, напишите его под `parameters:` с отступом",
            "if it is a parameter of PostgreSQL, indent it below `parameters:`"
        )
    })
}
