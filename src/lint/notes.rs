//! What was not checked, and why. A result without findings says nothing about these parts.

use std::collections::{BTreeMap, BTreeSet};

use labrun_compose::project::Service;
use labrun_compose::store::Store;
use labrun_compose::value::{Unknown, Value};
use labrun_compose::{Kind, Unread, member};
use labrun_locale::{Text, text};
use labrun_yaml::diagnostic::listed;

use crate::context::Context;
use crate::stores;

pub(crate) fn of(context: &Context) -> Vec<Text> {
    [unknown_settings(context), unused(context), elsewhere(context)].into_iter().flatten().collect()
}

fn unknown_settings(context: &Context) -> Vec<Text> {
    if !context.is_understood {
        let note = text!(
            "часть настроек не проверена: сначала нужен верный файл compose",
            "some settings were not checked: that needs a valid compose file"
        );
        return [note].into_iter().filter(|_| context.compose.is_some() || context.has_broken_compose_file()).collect();
    }
    let mut services = BTreeMap::<_, Vec<&str>>::new();
    for service in context.services() {
        if let Some(reason) = reason(context, service) {
            services.entry(reason).or_default().push(&service.name);
        }
    }
    let note = |((is_partly, reason), names): ((bool, Unknown), Vec<&str>)| {
        let names = listed(names.iter().copied());
        match is_partly {
            true => text!(
                "некоторые настройки {names} не проверены: {reason}",
                "some settings of {names} were not checked: {reason}"
            ),
            false => {
                text!("настройки {names} не проверены: {reason}", "the settings of {names} were not checked: {reason}")
            }
        }
    };
    services.into_iter().map(note).collect()
}

/// Whether only some settings of a server are unknown, and why.
fn reason(context: &Context, service: &Service) -> Option<(bool, Unknown)> {
    if let Some(member) = context.member_of(&service.name) {
        let reasons = member::paths().filter_map(|path| match member.value(path) {
            Value::Unknown(reason) => Some(reason),
            Value::Known(_) | Value::Missing => None,
        });
        return Some((member.unknown().is_none(), reasons.min()?));
    }
    let reason = match service.kind {
        Kind::Haproxy | Kind::Patroni => {
            service.startup.unknown.clone().or(service.startup.fills_variables.then_some(Unknown::Variable))
        }
        Kind::Etcd | Kind::Zookeeper => stores::unknown(service),
        _ => None,
    };
    Some((false, reason?))
}

fn unused(context: &Context) -> Vec<Text> {
    let unread = context.unread.iter().filter(|one| !one.is_reported && one.finding().is_none()).cloned();
    let proxies = context.proxies.iter().filter(|(_, service)| service.is_none() && context.compose.is_some());
    let files = context.unused.iter().chain(proxies.map(|(haproxy, _)| &haproxy.file)).map(|file| file.name.as_str());
    let names: BTreeSet<_> = files.chain(context.guessed_files()).collect();
    let files = unread.chain(names.into_iter().map(|name| Unread::unused(name.to_owned())));
    let mut notes: Vec<_> = files.map(|file| Text::each(|_| file.to_string())).collect();
    for service in &context.project.inactive {
        notes.push(text!(
            "сервис `{}` не проверен: он запускается только с профилем {}",
            "the service `{}` was not checked: it only starts with the profile {}",
            service.name,
            service.profiles.join(", ")
        ));
    }
    for service in &context.templates {
        notes.push(text!(
            "`{}` похож на шаблон для узлов, но Compose запускает и его; его настройки не проверены",
            "`{}` looks like a template for the nodes, but Compose starts it, too; its settings were not checked",
            service.name
        ));
    }
    if context.compose.is_some() && !context.other_compose_files.is_empty() {
        let names = listed(context.other_compose_files.iter().map(|file| file.name.as_str()));
        notes.push(text!(
            "другие файлы compose не проверены: {names}; их можно выбрать через `-f`",
            "other compose files were not checked: {names}; `-f` selects them"
        ));
    }
    notes
}

fn elsewhere(context: &Context) -> Vec<Text> {
    let (around, mut notes) = (context.surroundings, Vec::new());
    if let Some((_, Store::Other(name))) = context.store() {
        notes.push(text!(
            "кластер хранит состояние в {name}; настройки {name} проверены не полностью",
            "the cluster keeps its state in {name}, whose settings were not fully checked"
        ));
    }
    if around.is_swarm {
        notes.push(text!(
            "это стек для Docker Swarm; имена его узлов не проверены",
            "this is a stack for Docker Swarm, whose host names were not checked"
        ));
    } else if around.spans_hosts {
        notes.push(text!(
            "остальные узлы кластера работают на других компьютерах и не проверены",
            "the other members of the cluster run on other hosts, and were not checked"
        ));
    } else if around.has_external_network {
        notes.push(text!("имена во внешней сети не проверены", "the names in the external network were not checked"));
    }
    notes
}
