//! Checks the form of a compose file: its keys, the types of their values, and variables (Compose specification).
//! Compose starts nothing if one of them is broken.

mod indented;
mod merged;
pub(crate) mod values;

use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;

use labrun_compose::Submission;
use labrun_yaml::diagnostic::{File, did_you_mean, listed, nearest, typo};
use labrun_yaml::{self as yaml, Data, Entry, Node};

use crate::problem::Problem;
use crate::syntax::{rejected_by_compose, rejected_unless_newer};
use labrun_locale::{Text, text};

/// The newest version whose keys are here. A project does not say which version runs it.
const NEWEST: &str = "Compose 5.8";

/// The type of a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Type {
    Text,
    /// A text, a number or a boolean.
    Scalar,
    List,
    Map,
    ListOrMap,
    TextOrList,
    TextOrMap,
    Any,
}

/// The keys of a mapping, separated by spaces, for each type of value.
type Keys = &'static [(Type, &'static str)];

const TOP: Keys = &[
    (Type::Text, "version name"),
    (Type::List, "include"),
    (Type::Map, "services networks volumes configs secrets models jobs"),
];
const SERVICE: Keys = &[
    (
        Type::Text,
        "image container_name hostname restart user working_dir network_mode stop_grace_period stop_signal platform \
         pull_policy cgroup cgroup_parent cpuset domainname ipc isolation mac_address runtime userns_mode uts",
    ),
    (
        Type::List,
        "ports volumes expose cap_add cap_drop configs secrets links profiles security_opt devices volumes_from \
         device_cgroup_rules dns_opt external_links group_add post_start pre_stop",
    ),
    (Type::Map, "healthcheck logging ulimits blkio_config credential_spec provider storage_opt"),
    (Type::ListOrMap, "environment depends_on networks labels extra_hosts sysctls annotations models"),
    (Type::TextOrList, "env_file dns tmpfs dns_search gpus label_file"),
    (Type::TextOrMap, "build extends"),
    (
        Type::Scalar,
        "attach cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpus init mem_limit \
         mem_reservation mem_swappiness memswap_limit oom_kill_disable oom_score_adj pids_limit privileged read_only scale \
         shm_size stdin_open tty use_api_socket",
    ),
    (Type::Any, "command entrypoint deploy develop pid pre_start pull_refresh_after umask"),
];
const BUILD: Keys = &[
    (Type::Text, "context dockerfile dockerfile_inline target network"),
    (Type::ListOrMap, "args labels"),
    (
        Type::Any,
        "additional_contexts cache_from cache_to entitlements extra_hosts isolation no_cache no_cache_filter platforms \
         privileged provenance pull sbom secrets shm_size ssh tags ulimits",
    ),
];
const HEALTHCHECK: Keys = &[
    (Type::TextOrList, "test"),
    (Type::Text, "interval timeout start_period start_interval"),
    (Type::Any, "retries disable"),
];
const DEPLOY: Keys = &[
    (Type::Any, "mode replicas endpoint_mode labels"),
    (Type::Map, "placement resources restart_policy rollback_config update_config"),
];
const DEPENDENCY: Keys = &[(Type::Text, "condition"), (Type::Any, "restart required")];
const ATTACHMENT: Keys = &[
    (Type::List, "aliases link_local_ips"),
    (
        Type::Any,
        "ipv4_address ipv6_address mac_address driver_opts priority gw_priority interface_name use_service_name_alias",
    ),
];
const VOLUME: Keys = &[(Type::Any, "name driver driver_opts external labels")];
const NETWORK: Keys = &[
    (Type::Map, "ipam"),
    (Type::Any, "name driver driver_opts external internal enable_ipv4 enable_ipv6 attachable labels"),
];
const SECRET: Keys = &[(Type::Any, "name content environment file external labels driver driver_opts template_driver")];
const MOUNT: Keys = &[(Type::Any, "type source target read_only consistency bind volume tmpfs image")];
const PORT: Keys = &[(Type::Any, "name mode host_ip target published protocol app_protocol")];
const SUBNET: Keys = &[(Type::Any, "subnet ip_range gateway aux_addresses")];
const IPAM: Keys = &[(Type::Text, "driver"), (Type::List, "config"), (Type::Map, "options")];
/// The mappings further down in a service.
const NESTED: [(&[&str], Keys); 7] = [
    (&["deploy", "update_config"], &[(Type::Any, "parallelism delay failure_action monitor max_failure_ratio order")]),
    (&["logging"], &[(Type::Text, "driver"), (Type::Map, "options")]),
    (&["deploy", "resources"], &[(Type::Map, "limits reservations")]),
    (&["deploy", "resources", "limits"], &[(Type::Text, "memory"), (Type::Any, "cpus pids")]),
    (&["deploy", "resources", "reservations"], &[(Type::Any, "cpus memory generic_resources devices")]),
    (&["deploy", "restart_policy"], &[(Type::Any, "condition delay max_attempts window")]),
    (&["deploy", "placement"], &[(Type::List, "constraints preferences"), (Type::Any, "max_replicas_per_node")]),
];
/// The numbers of bytes in a service.
const SIZES: [&[&str]; 5] = [
    &["mem_limit"],
    &["mem_reservation"],
    &["shm_size"],
    &["deploy", "resources", "limits", "memory"],
    &["deploy", "resources", "reservations", "memory"],
];
const CONDITIONS: [&str; 3] = ["service_started", "service_healthy", "service_completed_successfully"];

pub(crate) fn rejections(submission: &Submission) -> Vec<Problem> {
    let of_file = |(file, tree): &(Arc<File>, Node)| {
        let can_reset = file.text.contains("!reset");
        let mut rules = Rules { file, submission, tree, can_reset, problems: Vec::new() };
        rules.project(tree);

        rules.problems
    };
    submission.compose_trees.iter().flat_map(of_file).collect()
}

pub(crate) fn is_duration(text: &str) -> bool {
    let text = text.strip_prefix('+').unwrap_or(text);
    let mut units = text.split(|c: char| c.is_ascii_digit() || c == '.').filter(|unit| !unit.is_empty());
    text.starts_with(|c: char| c.is_ascii_digit() || c == '.')
        && (text == "0" || text.ends_with(char::is_alphabetic))
        && units.all(|unit| ["ns", "us", "µs", "μs", "ms", "s", "m", "h", "d", "w"].contains(&unit))
}

fn names(keys: Keys) -> impl Iterator<Item = &'static str> {
    keys.iter().flat_map(|(_, names)| names.split(' '))
}

/// Whether a later Compose may have this key: it is no known one, no typing error, and no service or volume in the wrong place.
fn may_be_newer(entry: &Entry) -> bool {
    let tables =
        [TOP, SERVICE, BUILD, HEALTHCHECK, DEPLOY, DEPENDENCY, ATTACHMENT, NETWORK, SECRET, MOUNT, PORT, SUBNET, IPAM];
    let known = || tables.into_iter().chain(NESTED.map(|(_, keys)| keys)).flat_map(names);
    let has_known_keys = entry.value.entries().iter().any(|inner| known().any(|name| name == inner.key));
    entry.key.chars().all(|c| c.is_ascii_lowercase() || c == '_')
        && known().all(|name| typo(&entry.key, [name]).is_none())
        && entry.value.data != Data::Null
        && !has_known_keys
}

struct Rules<'a> {
    file: &'a Arc<File>,
    submission: &'a Submission,
    tree: &'a Node,
    /// Whether values can have the tag `!reset`, which allows any type.
    can_reset: bool,
    problems: Vec<Problem>,
}

impl Rules<'_> {
    fn report(&mut self, span: &Range<usize>, reason: Text, help: Text) {
        self.add(span, rejected_by_compose(&reason).advice(help));
    }

    fn add(&mut self, span: &Range<usize>, problem: Problem) {
        if !merged::is_ignored(self.submission, self.file, self.tree, span) {
            self.problems.push(problem.on(self.file, span.clone()));
        }
    }

    fn project(&mut self, tree: &Node) {
        self.texts(tree);
        let is_service = |entry: &&Entry| {
            !entry.key.starts_with("x-")
                && names(TOP).all(|name| name != entry.key)
                && ["image", "build"].iter().any(|key| entry.value.get(key).is_some())
        };
        if let Some(first) = tree.entries().iter().find(is_service).filter(|_| tree.get("services").is_none()) {
            let reason = text!("сервисы стоят не в разделе `services`", "the services are not under `services`");
            let help = text!(
                "формат 1 больше не поддерживается; добавьте строку `services:` и сдвиньте сервисы под неё",
                "format 1 is no longer supported; add a line `services:`, and indent the services under it"
            );
            return self.report(&first.key_span, reason, help);
        }
        self.keys(tree, TOP);
        let all = |section: &str| tree.get(section).map(Node::entries).unwrap_or_default();
        for (place, service) in all("services").iter().enumerate() {
            let before = self.problems.len();
            if self.has_type(service, Type::Map) {
                self.service(&service.value);
            }
            let moved = indented::key_as_service(service, all("services")[..place].last());
            if let Some((reason, help)) = moved.filter(|_| self.problems.len() > before) {
                self.problems.truncate(before);
                self.report(&service.key_span, reason, help);
            }
            if let Some(dash) = indented::joined_item(&service.value, &self.file.text) {
                let reason = text!("у этого элемента слишком большой отступ", "this item is indented too far");
                let help = text!(
                    "начните его в том же столбце, что и элемент выше",
                    "start it in the same column as the item above"
                );
                self.report(&dash, reason, help);
            }
        }
        for (section, keys) in [("volumes", VOLUME), ("networks", NETWORK), ("secrets", SECRET), ("configs", SECRET)] {
            all(section)
                .iter()
                .filter(|entry| entry.value.data != Data::Null || keys == SECRET)
                .for_each(|entry| self.mapping(entry, keys));
        }
        for ipam in all("networks").iter().filter_map(|network| network.value.get("ipam")) {
            self.keys(ipam, IPAM);
            ipam.get("config").map(Node::items).unwrap_or_default().iter().for_each(|one| self.keys(one, SUBNET));
        }
    }

    fn service(&mut self, service: &Node) {
        self.keys(service, SERVICE);
        // These keys can also be empty.
        for (key, expected) in [("command", Type::TextOrList), ("entrypoint", Type::TextOrList), ("deploy", Type::Map)]
        {
            if let Some(entry) = service.entry(key).filter(|entry| entry.value.data != Data::Null) {
                self.has_type(entry, expected);
            }
        }
        for (key, keys) in [("build", BUILD), ("healthcheck", HEALTHCHECK), ("deploy", DEPLOY)] {
            service.get(key).into_iter().for_each(|node| self.keys(node, keys));
        }
        for (path, keys) in NESTED {
            service.find(path).into_iter().for_each(|node| self.keys(node, keys));
        }
        SIZES.iter().filter_map(|path| service.find(path)).for_each(|size| self.size(size));
        let entries = |key: &str| service.get(key).map(Node::entries).unwrap_or_default();
        let items = |key: &str| service.get(key).map(Node::items).unwrap_or_default();
        entries("networks")
            .iter()
            .filter(|entry| entry.value.data != Data::Null)
            .for_each(|entry| self.mapping(entry, ATTACHMENT));
        for entry in entries("depends_on") {
            self.mapping(entry, DEPENDENCY);
            let condition = entry.value.get("condition").and_then(Node::text).unwrap_or_default();
            if matches!(entry.value.data, Data::Map(_)) && !CONDITIONS.contains(&condition) && !condition.contains('$')
            {
                let reason = text!("у `{}` нет допустимого `condition`", "`{}` has no valid `condition`", entry.key);
                self.report(&entry.key_span, reason, text!("допустимы {}", "valid values: {}", listed(CONDITIONS)));
            }
        }
        for entry in
            entries("environment").iter().filter(|entry| matches!(entry.value.data, Data::List(_) | Data::Map(_)))
        {
            self.has_type(entry, Type::Text);
        }
        for item in
            ["environment", "depends_on", "networks"].into_iter().flat_map(items).filter(|item| item.text().is_none())
        {
            let reason = text!(
                "элемент списка должен быть строкой, а это {}",
                "an item of this list must be a string, but it is {}",
                yaml::kind(item)
            );
            let help = text!(
                "двоеточие с пробелом начинает набор ключей. Пишите переменную как `- ИМЯ=значение`, а значение по умолчанию как `${{ИМЯ:-значение}}`",
                "a colon with a space after it starts a mapping. Write a variable as `- NAME=value`, and a default as `${{NAME:-value}}`"
            );
            self.report(&item.span, reason, help);
        }
        let mut needs = HashSet::new();
        for item in items("depends_on").iter().filter(|item| item.text().is_some_and(|name| !needs.insert(name))) {
            let reason = text!("этот сервис указан дважды", "this service is listed twice");
            self.report(&item.span, reason, text!("исправьте или удалите его", "correct or remove it"));
        }
        items("ports").iter().for_each(|port| self.port(port));
        for item in items("volumes").iter().filter(|item| item.text().is_none() && item.get("type").is_none()) {
            let help = text!(
                "напишите `- источник:/путь` без пробела после двоеточия",
                "write `- source:/path`, without a space after the colon"
            );
            self.report(&item.span, text!("неверная запись тома", "this is not a valid volume"), help);
        }
        items("volumes").iter().filter(|item| item.get("type").is_some()).for_each(|item| self.keys(item, MOUNT));
        service.get("healthcheck").into_iter().for_each(|check| self.healthcheck(check));
    }

    fn size(&mut self, size: &Node) {
        let Some(text) = size.text().filter(|text| text.starts_with(char::is_numeric) && !text.contains('$')) else {
            return;
        };
        let unit = text.trim_start_matches(|sign: char| !sign.is_alphabetic()).to_lowercase();
        let rest = unit.strip_prefix(['k', 'm', 'g', 't', 'p']);
        if !matches!((rest, unit.as_str()), (Some("" | "b" | "ib"), _) | (None, "" | "b")) {
            let reason = text!("у размера `{text}` неизвестная единица", "the size `{text}` has an unknown unit");
            self.report(
                &size.span,
                reason,
                text!("напишите, например, `512m` или `1g`", "write, for example, `512m` or `1g`"),
            );
        }
    }

    fn healthcheck(&mut self, check: &Node) {
        let first = check.find(&["test", "0"]);
        let is_kind = |text: &str| ["CMD", "CMD-SHELL", "NONE"].contains(&text) || text.contains('$');
        if let Some(first) = first.filter(|first| !first.text().is_some_and(is_kind)) {
            let reason = text!("список в `test` начинается не с `CMD`", "the list in `test` does not start with `CMD`");
            self.report(
                &first.span,
                reason,
                text!("начните его с `CMD` или `CMD-SHELL`", "start it with `CMD` or `CMD-SHELL`"),
            );
        }
        for entry in check.entries() {
            if entry.key == "retries" && entry.value.data == Data::Null {
                self.has_type(entry, Type::Text);
            }
            let Some(text) = entry.value.text().filter(|text| !text.contains('$')) else { continue };
            let example = match entry.key.as_str() {
                "interval" | "timeout" | "start_period" | "start_interval" if !is_duration(text) => "10s",
                "retries" if text.parse::<u32>().is_err() => "5",
                _ => continue,
            };
            let reason =
                text!("`{text}` — недопустимое значение `{}`", "`{text}` is not a valid value of `{}`", entry.key);
            self.report(
                &entry.value.span,
                reason,
                text!("напишите, например, `{example}`", "write, for example, `{example}`"),
            );
        }
    }

    fn port(&mut self, port: &Node) {
        let is_valid = |text: &str| {
            let is_range = |part: &str| part.splitn(2, '-').all(|number| number.parse::<u16>().is_ok());
            let mut parts = text.split('/').next().unwrap_or_default().rsplitn(3, ':');
            let protocol = text.split_once('/').map(|(_, name)| name.to_lowercase());
            protocol.is_none_or(|name| ["", "tcp", "udp", "sctp"].contains(&name.as_str()))
                && parts.next().is_some_and(is_range)
                && parts.next().is_none_or(|host| host.is_empty() || is_range(host))
                && parts
                    .next()
                    .is_none_or(|ip| ip.is_empty() || ip.trim_matches(['[', ']']).parse::<std::net::IpAddr>().is_ok())
        };

        let may_be_valid = |text: String| text.contains('$') || is_valid(&text);
        if port.get("target").is_some() {
            self.keys(port, PORT);
        } else if !port.scalar().is_some_and(may_be_valid) {
            let help = text!(
                "напишите `\"ПОРТ_ХОСТА:ПОРТ_КОНТЕЙНЕРА\"` без пробелов",
                "write `\"HOST_PORT:CONTAINER_PORT\"`, without spaces"
            );
            self.report(&port.span, text!("неверная запись порта", "this is not a valid port"), help);
        }
    }

    fn mapping(&mut self, entry: &Entry, keys: Keys) {
        if self.has_type(entry, Type::Map) {
            self.keys(&entry.value, keys);
        }
    }

    fn keys(&mut self, node: &Node, keys: Keys) {
        let mut counts = HashMap::<&str, usize>::new();
        for entry in node.entries() {
            *counts.entry(&entry.key).or_default() += 1;
        }
        for entry in node.entries().iter().filter(|entry| !entry.key.starts_with("x-") && entry.key != "<<") {
            let key = entry.key.as_str();
            if let Some((expected, _)) = keys.iter().find(|(_, names)| names.split(' ').any(|name| name == key)) {
                // A repeated key has its own problem, and may have to be deleted.
                if counts[key] == 1 {
                    self.has_type(entry, *expected);
                }
                continue;
            }
            let is_elsewhere = [SERVICE, HEALTHCHECK, BUILD].into_iter().flat_map(names).any(|name| name == key);
            let help = nearest(key, names(keys)).filter(|_| !is_elsewhere).map_or_else(
                || text!("проверьте отступ этой строки", "check the indentation of this line"),
                did_you_mean,
            );
            let reason = text!("ключ `{key}` здесь недопустим", "the key `{key}` is not allowed here");
            let problem =
                if may_be_newer(entry) { rejected_unless_newer(NEWEST, &reason) } else { rejected_by_compose(&reason) };
            self.add(&entry.key_span, problem.advice(help));
        }
    }

    fn has_type(&mut self, entry: &Entry, expected: Type) -> bool {
        let fits = match entry.value.data {
            _ if expected == Type::Any => true,
            Data::Text(_) => matches!(expected, Type::Text | Type::Scalar | Type::TextOrList | Type::TextOrMap),
            Data::List(_) => matches!(expected, Type::List | Type::ListOrMap | Type::TextOrList),
            Data::Map(_) => matches!(expected, Type::Map | Type::ListOrMap | Type::TextOrMap),
            Data::Null => self.can_reset,
            Data::Bool(_) | Data::Number(_) => expected == Type::Scalar,
        };
        if !fits {
            // Without a space, YAML takes the colon for a part of the key or of a text.
            let is_joined = entry.key.contains(':')
                || matches!(expected, Type::Map) && entry.value.text().is_some_and(|text| text.contains(':'));
            let help = match (&entry.value.data, expected) {
                _ if is_joined => text!(
                    "поставьте пробел после двоеточия, которым заканчивается ключ",
                    "put a space after the colon that ends a key"
                ),
                (Data::Null, _) => text!(
                    "добавьте значение с отступом или удалите этот ключ",
                    "add its value, indented, or remove this key"
                ),
                (_, Type::Scalar) => text!("укажите одно значение", "give it a single value"),
                (_, Type::Text | Type::TextOrList) => text!(
                    "нужна строка: возьмите значение в кавычки, а ко времени добавьте единицу",
                    "it needs a string: put the value in quotes, and give a time its unit"
                ),
                (_, Type::List | Type::ListOrMap) => {
                    text!("нужен список: начните каждый элемент с `- `", "it needs a list: start each item with `- `")
                }
                _ => {
                    text!("нужны ключи с отступом; проверьте отступы", "it needs indented keys; check the indentation")
                }
            };
            self.report(
                &entry.key_span,
                text!("у `{}` неверный тип: {}", "`{}` has the wrong type: {}", entry.key, yaml::kind(&entry.value)),
                help,
            );
        }
        fits
    }

    /// Checks the variables in all values, and that no key appears twice.
    fn texts(&mut self, node: &Node) {
        if let Some(variable) = node.text().and_then(invalid_variable) {
            let reason = text!("`{variable}` — неверная запись переменной", "`{variable}` is not a valid variable");
            let help = text!(
                "напишите `${{ИМЯ}}` или `${{ИМЯ:-значение}}`; для оболочки в контейнере напишите `$$`",
                "write `${{NAME}}` or `${{NAME:-default}}`; for the shell in the container, write `$$`"
            );
            self.report(&node.span, reason, help);
        }
        let mut seen = HashMap::new();
        for entry in node.entries() {
            // The keys that `<<` adds are written elsewhere.
            let is_written = self.file.text.get(entry.key_span.clone()) == Some(entry.key.as_str())
                && entry.key_span.start >= node.span.start;
            if is_written
                && seen.insert(&entry.key, entry.key_span.start).is_some_and(|first| first != entry.key_span.start)
            {
                let reason = text!("ключ `{}` указан дважды", "the key `{}` appears twice", entry.key);
                self.report(
                    &entry.key_span,
                    reason,
                    text!("объедините их или проверьте отступы", "merge the two, or check the indentation"),
                );
            }
            self.texts(&entry.value);
        }
        node.items().iter().for_each(|item| self.texts(item));
    }
}

/// The first `${…}` in a text that has none of Compose's forms.
fn invalid_variable(text: &str) -> Option<String> {
    let text = text.replace("$$", "");
    let last_brace = text.rfind('}');
    let is_invalid = |at: &usize| {
        let inner = &text[at + 2..];
        let form = inner.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '_');
        let has_form = form.starts_with('}') || form.strip_prefix(':').unwrap_or(form).starts_with(['-', '+', '?']);
        !(inner.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') && has_form && last_brace > Some(*at))
    };
    let at = text.match_indices("${").map(|(at, _)| at).find(is_invalid)?;
    Some(text[at..].split_inclusive(['}', '\n']).next()?.trim_end().chars().take(60).collect())
}
