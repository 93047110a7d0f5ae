//! Rules for the keys of Patroni's YAML: each key must be where Patroni reads it.

use crate::lab::localized;
use std::cmp::Reverse;
use std::collections::HashSet;

use labrun_agent_core::config::CMDLINE_OPTIONS;

use crate::Located;
use crate::lab::diagnostic::{Code, Diagnostic, listed};
use crate::lab::patroni_keys::{SECTIONS, Section, advice, is_of_another_cluster};
use crate::lab::yaml::{Data, Entry, Node};
use labrun_compose::kind::installs_old_patroni;
use labrun_compose::member::Member;
use labrun_compose::runs::{base_name, image};
use labrun_compose::spilo;
use labrun_compose::submission::Submission;

pub(crate) fn judge(submission: &Submission, member: &Member) -> Vec<Diagnostic> {
    let mut findings = Vec::new();
    let custom = custom_methods(member);
    for place in SECTIONS {
        let path: Vec<&str> = place.path.split('.').filter(|key| !key.is_empty()).collect();
        let Some(node) = member.tree.find(&path) else { continue };
        if !is_section(node) {
            let finding = Diagnostic::error(
                Code::UnreadKey,
                localized!(
                    "`{}` должен содержать ключи, а не {}",
                    "`{}` must be a mapping, not {}",
                    if path.is_empty() { member.file.name.as_str() } else { place.path },
                    described(node)
                ),
            );
            findings.push(finding.at(
                &member.file,
                member.place(&path),
                localized!("добавьте под ним ключи с отступом", "add indented keys below it"),
            ));
            continue;
        }
        for entry in node.entries() {
            let key = entry.key.as_str();
            if is_read(member, place, key) || custom.contains(&(place.path, key)) {
                continue;
            }
            // Patroni created these users before 4.0.
            let is_former = place.path == "bootstrap" && key == "users";
            if is_former && has_old_patroni(submission, member) {
                continue;
            }
            let shown = if path.is_empty() {
                localized!("на верхнем уровне", "at the top level")
            } else {
                localized!("в `{}`", "under `{}`", place.path)
            };
            let message = localized!(
                "Patroni не читает `{key}` {shown}, поэтому он ни на что не влияет",
                "Patroni does not read `{key}` {shown}, so it has no effect"
            );
            // Patroni takes every key there for a user, and exits if it is not a mapping.
            let (message, label) = match place.path == "postgresql.authentication" && entry.value.scalar().is_some() {
                true => (
                    localized!("`{key}` не может стоять {shown}", "`{key}` does not belong {shown}"),
                    localized!("здесь", "here"),
                ),
                false if is_former => {
                    (not_created(submission, member, &entry.value).unwrap_or(message), localized!("здесь", "here"))
                }
                false => (message, localized!("здесь ни на что не влияет", "has no effect here")),
            };
            let help = destination(member, &path, node, entry)
                .or_else(|| after_empty_parameters(node, entry))
                .or_else(|| is_former.then(|| how_to_create(member)))
                .or_else(|| buried(entry, place.keys, &shown))
                .unwrap_or_else(|| advice(place.path, key));
            findings.push(
                Diagnostic::warning(Code::UnreadKey, message)
                    .at(&member.file, entry.key_span.clone(), label)
                    .advice(help),
            );
        }
    }
    findings.extend(parameters(member));
    findings.extend(percent_sign(member, &member.tree));
    for (file, entry) in submission.replaced.iter().filter(|(file, _)| file.name == member.file.name) {
        let message = localized!(
            "ключ `{}` указан дважды, и Patroni читает только второй",
            "the key `{}` appears twice, and Patroni reads only the second one",
            entry.key
        );
        let help = localized!("объедините их или проверьте отступы", "merge the two, or check the indentation");
        findings.push(Diagnostic::warning(Code::UnreadKey, message).on(file, entry.key_span.clone()).advice(help));
    }
    findings
}

/// Whether Patroni knows a key in a section.
pub(super) fn is_read(member: &Member, section: &Section, key: &str) -> bool {
    section.keys.contains(&key) || is_older_form(member, section.path, key) || is_of_another_cluster(section.path, key)
}

fn how_to_create(member: &Member) -> String {
    match member.service.as_ref().is_some_and(spilo::launches) {
        // Spilo needs `post_init` for its own script.
        true => localized!(
            "если роль нужна, выполните `CREATE ROLE ИМЯ LOGIN PASSWORD '…'` в сервисе с psql",
            "if you need the role, run `CREATE ROLE NAME LOGIN PASSWORD '…'` in a service with psql"
        ),
        false => localized!(
            "если роль нужна, выполните `psql \"$1\" -c \"CREATE ROLE ИМЯ LOGIN PASSWORD '…'\"` в скрипте `post_bootstrap`",
            "if you need the role, run `psql \"$1\" -c \"CREATE ROLE NAME LOGIN PASSWORD '…'\"` in a `post_bootstrap` script"
        ),
    }
}

/// The message for `bootstrap.users`, with the roles there that neither Patroni nor the script of `post_bootstrap` creates.
fn not_created(submission: &Submission, member: &Member, users: &Node) -> Option<String> {
    let own = ["superuser", "replication", "rewind"]
        .map(|role| member.text(&["postgresql", "authentication", role, "username"]));
    let script = super::bootstrap::source(submission, member).map(|file| file.text.to_lowercase()).unwrap_or_default();
    let creates = ["create user", "create role", "createuser"].iter().any(|command| script.contains(command));
    let roles = users.entries().iter().take(100).map(|entry| entry.key.as_str());
    let roles = roles.filter(|role| !creates || !script.contains(&role.to_lowercase()));
    let roles: Vec<_> = roles.filter(|role| own.iter().flatten().all(|own| own != role)).take(10).collect();
    (!roles.is_empty()).then(|| {
        let roles = listed(roles);
        localized!(
            "Patroni 4 не читает `users` в `bootstrap`, поэтому сам не создаёт {roles}",
            "Patroni 4 does not read `users` under `bootstrap`, so it does not create {roles}"
        )
    })
}

/// The help text for a setting that is beside an empty `parameters` instead of in it.
fn after_empty_parameters(section: &Node, entry: &Entry) -> Option<String> {
    let is_empty = section.get("parameters").is_some_and(|node| matches!(node.data, Data::Null));
    (is_empty && entry.value.scalar().is_some()).then(|| {
        localized!(
            "если это параметр PostgreSQL, напишите его под `parameters:` с отступом",
            "if it is a parameter of PostgreSQL, indent it below `parameters:`"
        )
    })
}

/// The help text for an unknown key that only wraps keys of its own section.
fn buried(entry: &Entry, known: &[&str], shown: &str) -> Option<String> {
    let inner = entry.value.entries();
    let is_wrapper = !inner.is_empty() && inner.iter().all(|child| known.contains(&child.key.as_str()));
    let keys = inner.iter().map(|child| format!("`{}`", child.key)).collect::<Vec<_>>().join(", ");
    is_wrapper.then(|| {
        localized!(
            "из-за этого не читается и {keys}; удалите эту строку и сдвиньте её содержимое влево, чтобы оно оказалось {shown}",
            "so it does not read {keys} either; remove this line, and move its contents left, so that they are {shown}"
        )
    })
}

/// Whether Patroni accepts a value for a section. Whatever is false in Python counts as an empty one.
fn is_section(node: &Node) -> bool {
    matches!(node.data, Data::Map(_)) || is_false(node) || node.text().is_some_and(labrun_compose::project::is_open)
}

/// Whether Python can take a value for false. Patroni reads YAML 1.1, in which `off` and `no` are booleans.
pub(crate) fn is_false(node: &Node) -> bool {
    match &node.data {
        Data::Null | Data::Bool(false) => true,
        Data::List(items) => items.is_empty(),
        Data::Text(text) => ["", "off", "no", "false"].contains(&text.to_lowercase().as_str()),
        Data::Map(_) | Data::Bool(true) | Data::Number(_) => false,
    }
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

/// The help text for a key that Patroni reads elsewhere: the nearest place that accepts its contents.
fn destination(member: &Member, path: &[&str], section: &Node, entry: &Entry) -> Option<String> {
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
    let shown = match place.is_empty() {
        true => localized!("на верхнем уровне", "at the top level"),
        false => localized!("в `{}`", "under `{}`", place.join(".")),
    };
    // These would do harm where Patroni reads them.
    let sockets = if key == "parameters" { entry.value.get("unix_socket_directories") } else { None };
    if sockets.and_then(Node::text) == Some(".") {
        let others = match entry.value.entries().len() {
            1 => localized!("удалите эти строки", "delete these lines"),
            _ => localized!(
                "удалите `unix_socket_directories`, а остальное напишите {shown}",
                "delete `unix_socket_directories`, and put the rest {shown}"
            ),
        };
        return Some(localized!(
            "{others}: сокет в каталоге данных помешал бы pg_rewind",
            "{others}: a socket in the data directory would break pg_rewind"
        ));
    }
    if key == "standby_cluster" {
        return Some(localized!(
            "удалите его, если весь кластер не должен быть репликой другого; иначе его место {shown}",
            "delete it, unless the whole cluster is to be a replica of another one; then it belongs {shown}"
        ));
    }
    if member.tree.find(&place).is_some_and(|node| node.get(key).is_some()) {
        return Some(localized!(
            "`{key}` уже есть {shown}; объедините их там",
            "there is already a `{key}` {shown}; merge the two there"
        ));
    }
    let before = section.entries().iter().take_while(|other| other.key != key).last().map(|other| other.key.as_str());
    Some(match before.is_some_and(|before| place == [path, &[before]].concat()) {
        true => localized!(
            "сдвиньте этот блок на уровень вправо, чтобы он оказался {shown}",
            "indent this block by one more level, so that it is {shown}"
        ),
        false => localized!("его место {shown}", "it belongs {shown}"),
    })
}

/// Reports a value that starts with `%` without quotes. Python's parser rejects it, unlike labrun's.
fn percent_sign(member: &Member, node: &Node) -> Option<Diagnostic> {
    if node.text().is_some() && member.file.text.get(node.span.clone())?.starts_with('%') {
        let message = localized!(
            "ошибка в YAML: значение не может начинаться с `%`",
            "invalid YAML: a value cannot start with `%`"
        );
        let help = localized!(
            "возьмите его в кавычки или напишите само значение: Patroni не подставляет переменные",
            "put it in quotes, or write the value itself: Patroni does not replace variables"
        );
        return Some(Diagnostic::error(Code::NotYaml, message).on(&member.file, node.span.clone()).advice(help));
    }
    node.entries().iter().map(|entry| &entry.value).chain(node.items()).find_map(|node| percent_sign(member, node))
}

/// Whether the image of a node has a version of Patroni before 4.0.
fn has_old_patroni(submission: &Submission, member: &Member) -> bool {
    let image = member.service.as_ref().and_then(|service| image(&submission.project, service));
    let base = member.service.as_ref().and_then(|service| base_name(&submission.project, service));
    let has_old_tag = |image: &str| {
        image.split_once("patroni:").is_some_and(|(_, tag)| tag.starts_with("2.") || tag.starts_with("3."))
    };
    base.is_some_and(|image| spilo::has_old_patroni(image) || has_old_tag(image))
        || image.is_some_and(|image| image.stage.runs.iter().any(|(command, _)| installs_old_patroni(command)))
}

/// Rules for PostgreSQL's parameters, which can have any name.
fn parameters(member: &Member) -> Vec<Diagnostic> {
    const DYNAMIC: [&str; 4] = ["bootstrap", "dcs", "postgresql", "parameters"];
    const LOCAL: [&str; 2] = ["postgresql", "parameters"];
    let mut findings = Vec::new();
    for path in [&DYNAMIC[..], &LOCAL[..]] {
        let node = member.tree.find(path);
        if let Some(node) = node.filter(|node| !is_section(node)) {
            let message = localized!(
                "`{}` должен содержать ключи, а не {}",
                "`{}` must be a mapping, not {}",
                path.join("."),
                described(node)
            );
            let finding = Diagnostic::error(Code::UnreadKey, message).at(
                &member.file,
                node.span.clone(),
                localized!("ни на что не влияет", "has no effect"),
            );
            // Patroni only logs that it cannot apply the dynamic configuration.
            findings.push(finding.warning_if(path == DYNAMIC).advice(localized!(
                "пишите каждый параметр как `имя: значение`, без `=`",
                "write each parameter as `name: value`, without `=`"
            )));
        }
    }
    // Patroni takes these only from the DCS (see "Important rules" in its documentation).
    for entry in member.tree.find(&LOCAL).map(Node::entries).unwrap_or_default() {
        let name = entry.key.to_lowercase();
        let value = |node: &Node| node.scalar().map(|text| text.to_lowercase());
        let in_dcs = member.tree.find(&DYNAMIC).and_then(|all| all.get(&entry.key)).and_then(value);
        if CMDLINE_OPTIONS.contains(&name.as_str()) && in_dcs != value(&entry.value) {
            let message = localized!(
                "Patroni не учитывает `{}` в настройках отдельного узла",
                "Patroni ignores `{}` in the settings of a single node",
                entry.key
            );
            findings.push(
                Diagnostic::warning(Code::UnreadKey, message)
                    .at(
                        &member.file,
                        entry.key_span.clone(),
                        localized!("здесь ни на что не влияет", "has no effect here"),
                    )
                    .advice(localized!(
                        "он должен быть одинаковым на всех узлах: задайте его в \
                             `bootstrap.dcs.postgresql.parameters`",
                        "it must be the same on all nodes: set it under `bootstrap.dcs.postgresql.parameters`"
                    )),
            );
        }
    }
    findings
}

/// The kind of a value that is not a mapping.
fn described(node: &Node) -> String {
    match &node.data {
        Data::List(_) => localized!("список", "a list"),
        Data::Null => localized!("пустое значение", "no value"),
        Data::Text(_) => localized!("строку", "a string"),
        Data::Bool(_) => localized!("логическое значение", "a boolean"),
        Data::Number(_) => localized!("число", "a number"),
        Data::Map(_) => localized!("ключи", "a mapping"),
    }
}

/// The sections of methods that the file defines: the path and key of each.
pub(super) fn custom_methods(member: &Member) -> HashSet<(&str, &str)> {
    let bootstrap = member.tree.find(&["bootstrap", "method"]).and_then(Node::text);
    let sections = [&["postgresql"][..], &["bootstrap", "dcs", "postgresql"], &["bootstrap", "dcs", "standby_cluster"]];
    let lists = sections.into_iter().filter_map(|path| {
        let section = member.tree.find(path)?;
        section.get("create_replica_methods").or(section.get("create_replica_method"))
    });
    let replicas = lists.flat_map(Node::items).filter_map(|method| Some(("postgresql", method.text()?)));
    replicas.chain(bootstrap.map(|method| ("bootstrap", method))).collect()
}
