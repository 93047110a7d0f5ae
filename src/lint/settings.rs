//! Questions about the settings of Patroni that several rules ask.

use labrun_compose::member::Member;
use labrun_compose::project::is_open;
use labrun_compose::{Kind, kind, member};
use labrun_lab::design::rules::names::ClusterName;
use labrun_lab::design::{SyncMode, Tags};
use labrun_yaml::{Data, Node};
use serde_json::{Map, Value};

use crate::context::Context;
use crate::problem::Problem;
use labrun_locale::{Text, text};

pub(crate) const DATA_DIR: [&str; 2] = ["postgresql", "data_dir"];

/// The path of the `username` or `password` of the `superuser`, `replication` or `rewind`.
pub(crate) fn credential<'a>(user: &'a str, key: &'a str) -> [&'a str; 4] {
    ["postgresql", "authentication", user, key]
}

/// The path of a parameter of PostgreSQL. The node's own value takes precedence.
pub(crate) fn parameter<'a>(member: &Member, name: &'a str) -> Vec<&'a str> {
    let own = vec!["postgresql", "parameters", name];
    if member.tree.find(&own).is_some() { own } else { [&["bootstrap", "dcs"], &own[..]].concat() }
}

/// The namespace and the scope of a node.
pub(crate) fn cluster_name(member: &Member) -> ClusterName {
    ClusterName::new(member.text(&["namespace"]).as_deref(), member.text(&["scope"]).as_deref())
}

/// The group of Citus of a node. Each group elects a leader.
pub(crate) fn citus_group(member: &Member) -> Option<String> {
    let of_variable = member.service.as_ref().and_then(|service| service.environment.get("PATRONI_CITUS_GROUP"));
    of_variable.cloned().or_else(|| member.text(&["citus", "group"]))
}

/// Whether some nodes are a standby cluster. That can have the scope of the main one, in another DCS.
pub(crate) fn has_standby(context: &Context) -> bool {
    context.members.iter().any(|member| {
        let host = member.service.as_ref().and_then(|service| service.environment.get("STANDBY_HOST"));
        member.tree.find(&["bootstrap", "dcs", "standby_cluster"]).is_some()
            || host.is_some_and(|host| !host.is_empty())
    })
}

/// What the tags of a node allow; `None` if one of them gets its value at the start.
pub(crate) fn tags(member: &Member) -> Option<Tags> {
    let written = values(member, &["tags"], &["nofailover", "failover_priority", "nosync", "sync_priority"])?;
    Some(Tags::read(&Value::Object(written)))
}

/// The mode of a cluster that this node creates; `None` if it gets its value at the start.
pub(crate) fn sync_mode(member: &Member) -> Option<SyncMode> {
    let written = values(member, &["bootstrap", "dcs"], &["synchronous_mode", "synchronous_mode_strict"])?;
    Some(SyncMode::written_in(&written))
}

/// Those of these keys that a section has, for the agent's own readers; `None` if the value of one is unknown.
fn values(member: &Member, section: &[&str], keys: &[&str]) -> Option<Map<String, Value>> {
    let mut values = Map::new();
    for key in keys {
        let path = [section, &[key]].concat();
        if member.text(&path).is_some() {
            values.insert((*key).to_owned(), member.known(&path)?.into());
        }
    }
    Some(values)
}

/// Whether the Dockerfile of a node installs Patroni 4 or later; `None` if it does not show the version.
pub(crate) fn has_patroni_4(context: &Context, member: &Member) -> Option<bool> {
    let commands = context.built(member.service.as_ref()?)?.stage.commands();
    let mut of_pip = commands.filter(|command| command.program().starts_with("pip") || command.has("pip"));
    let requirement = of_pip.find_map(kind::patroni_requirement).filter(|text| !is_open(text))?;
    let major = |sign: &str| requirement.split_once(sign)?.1.split(['.', ',']).next()?.parse::<u32>().ok();
    Some(
        ["==", "~=", "<="].into_iter().filter_map(major).all(|major| major >= 4)
            && major("<").is_none_or(|major| major > 4),
    )
}

/// The keys of a path with dots.
pub(crate) fn keys_of(path: &str) -> Vec<&str> {
    path.split('.').filter(|key| !key.is_empty()).collect()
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

/// Says why the `connect_address` of a section does not lead to its node.
pub(crate) fn wrong_connect_address(context: &Context, member: &Member, section: &str) -> Option<Problem> {
    // In the network of the host or of another container, any address can be right.
    let service = member.service.as_ref().filter(|service| service.network_mode.is_none())?;
    let (path, listen_port) = ([section, "connect_address"], member.known_port(section)?);
    let (host, port) = member::split(&member.known(&path)?);
    let other = context.service_at(&host);
    let message = if service.names().any(|name| *name == host) {
        port.filter(|port| *port != listen_port)?;
        text!(
            "`{section}` слушает порт {listen_port}, а в `connect_address` указан другой",
            "`{section}` listens on {listen_port}, but `connect_address` has another port"
        )
    } else if other.is_some()
        || context.is_unknown_host(Some(service), &host)
        || (host.contains(':') && !host.starts_with('['))
    {
        let other = Text::each(|_| {
            other
                .map(|found| text!(" (это адрес `{}`)", " (it is the address of `{}`)", found.name).to_string())
                .unwrap_or_default()
        });
        text!(
            "`{section}.connect_address` — не адрес `{}`{other}",
            "`{section}.connect_address` is not the address of `{}`{other}",
            service.name
        )
    } else {
        return None;
    };
    let (right, variable) = (format!("{}:{listen_port}", service.name), member::variable(&path)?);
    let help = text!(
        "напишите `connect_address: {right}`; если файл общий для нескольких узлов, задайте этому узлу `{variable}={right}`",
        "write `connect_address: {right}`; if nodes share the file, give this one `{variable}={right}`"
    );
    // The proxy leads to this node at least while it is the leader.
    let is_proxy = other.is_some_and(|other| other.kind == Kind::Haproxy);
    Some(Problem::new(message).on_setting(context, member, &path).advice(help).doubtful_if(is_proxy))
}

/// The settings with `${NAME}` in a file that nothing fills in, each with whether the node needs it to work.
pub(crate) fn literal_variables(member: &Member) -> impl Iterator<Item = (bool, Problem)> {
    let is_literal =
        member.has_file && member.is_whole && member.service.as_ref().is_some_and(|own| !own.startup.fills_variables);
    member::paths().filter(move |_| is_literal).filter_map(|path| {
        let (span, variable) = member.setting(path)?.span.zip(member::variable(path))?;
        member.tree.find(path)?.text().filter(|text| is_open(text) && (text.contains('{') || text.starts_with('$')))?;
        let name = path.join(".");
        let message = text!(
            "Patroni не подставляет переменные в своём файле: `{name}` остаётся как написано",
            "Patroni does not replace variables in its file: `{name}` stays as it is written"
        );
        let help = text!(
            "задайте переменную `{variable}` каждому сервису, который получает этот файл",
            "set the variable `{variable}` for every service that gets this file"
        );
        let is_needed = matches!(path, [_, "listen" | "bin_dir"] | ["postgresql", "connect_address"])
            || member.address_path().is_some_and(|used| used == path);
        Some((is_needed, Problem::new(message).on(&member.file, span).advice(help)))
    })
}
