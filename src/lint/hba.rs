//! The lines of pg_hba that a node has when it is the leader.

use std::net::Ipv4Addr;
use std::ops::Range;

use labrun_compose::member::Member;
use labrun_compose::project::is_open;
use labrun_compose::spilo;
use labrun_lab::design::rules::standbys::is_rule_for_standbys;
use labrun_yaml::Node;

use crate::settings::{credential, parameter};

pub(crate) const PATHS: [&[&str]; 3] =
    [&["postgresql", "pg_hba"], &["bootstrap", "dcs", "postgresql", "pg_hba"], &["bootstrap", "pg_hba"]];

/// A line of pg_hba with its location.
pub(crate) type Line = (String, Range<usize>);

/// The lines that Patroni writes to pg_hba.conf: the node's own lines override the dynamic configuration, and
/// `bootstrap.pg_hba` is only used without both (see "YAML Configuration Settings" in Patroni's documentation).
pub(crate) fn pg_hba(member: &Member) -> Option<(Vec<Line>, Range<usize>)> {
    let (path, node) = PATHS.iter().find_map(|path| {
        let node = member.tree.find(path).filter(|node| !node.items().is_empty())?;
        Some((path, node))
    })?;
    let lines = node.items().iter().filter_map(|item| Some((item.text()?.to_owned(), item.span.clone())));
    Some((lines.collect(), member.place(path)))
}

/// Whether the lines replace those of initdb, which let every local user in.
pub(crate) fn is_replaced(member: &Member) -> bool {
    [&["postgresql", "pg_hba"][..], &["bootstrap", "dcs", "postgresql", "pg_hba"]]
        .iter()
        .any(|path| member.tree.find(path).is_some_and(|node| !node.items().is_empty()))
}

/// Whether a line applies to replication connections of this user from another container.
pub(crate) fn is_for(line: &str, user: &str) -> bool {
    let mut fields = line.split_whitespace().skip(2);
    let users = fields.next().unwrap_or_default();
    let address = fields.next().unwrap_or_default();
    let lists = |field: &str, names: &[&str]| field.split(',').any(|one| names.contains(&one.trim_matches('"')));
    is_rule_for_standbys(line)
        && (user == "all" || lists(users, &[user, "all"]) || is_open(users) || users.starts_with(['+', '/']))
        && !address.starts_with("127.")
        && !address.starts_with("::1")
        && address != "localhost"
        && address != "samehost"
}

/// Whether a line applies to any address, with or without TLS.
pub(crate) fn is_for_all(line: &str) -> bool {
    matches!(line.split_whitespace().collect::<Vec<_>>()[..], ["host", _, _, "0.0.0.0/0" | "all" | "samenet", ..])
}

/// Whether the settings show all lines. A script, another file or Spilo can add some.
pub(crate) fn is_complete(member: &Member) -> bool {
    let has_script = ["post_bootstrap", "post_init"].iter().any(|key| member.tree.find(&["bootstrap", key]).is_some());
    let is_plain = |item: &Node| {
        item.text().is_some_and(|line| !line.starts_with("include") && !line.starts_with('$') && !line.contains(", "))
    };
    (is_replaced(member) || !has_script)
        && member.tree.find(&parameter(member, "hba_file")).is_none()
        && !member.service.as_ref().is_some_and(spilo::runs)
        && PATHS.iter().filter_map(|path| member.tree.find(path)).flat_map(Node::items).all(is_plain)
}

/// Whether replicas need a password.
pub(crate) fn asks_replicas_for_password(member: &Member) -> bool {
    let user = member.known(&credential("replication", "username")).unwrap_or_default();
    let mut lines = pg_hba(member).into_iter().flat_map(|(lines, _)| lines);
    lines
        .find(|(line, _)| is_for(line, &user))
        .is_some_and(|(line, _)| ["md5", "scram-sha-256", "password"].iter().any(|method| line.ends_with(method)))
}

/// Whether a network such as `10.0.0.0/8` has an address; `None` for another form.
pub(crate) fn network_has(network: &str, address: Ipv4Addr) -> Option<bool> {
    Some(network.parse::<ipnet::Ipv4Net>().ok()?.contains(&address))
}
