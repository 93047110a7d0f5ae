//! `list`, `topology` and `history`.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::format::{Format, Rows};
use super::members::{is_paused, is_synchronous};
use super::options::{List, Watch};
use super::remote::Remote;
use super::{Error, terminal, time, yaml};
use crate::cluster::{Cluster, Lsn, Member};

const COLUMNS: [&str; 15] = [
    "Cluster",
    "Site",
    "Member",
    "Host",
    "Role",
    "State",
    "TL",
    "Receive LSN",
    "Receive Lag",
    "Replay LSN",
    "Replay Lag",
    "Pending restart",
    "Pending restart reason",
    "Scheduled restart",
    "Tags",
];
/// The other columns are shown only if they have a value.
const ALWAYS_SHOWN: usize = 11;
/// This column is shown only if the members are at different sites.
const SITE: usize = 1;
/// A table hides the values of a parameter if their line is longer.
const LONGEST_CHANGE: usize = 50;

/// How to show the members.
#[derive(Clone, Copy)]
pub struct Style<'a> {
    format: Format,
    is_tree: bool,
    has_all_columns: bool,
    /// Only the members at this site.
    site: Option<&'a str>,
}

impl Style<'_> {
    pub fn of(format: Format) -> Self {
        Style { format, is_tree: false, has_all_columns: false, site: None }
    }
}

pub async fn watch(clusters: &[Remote], options: &List) -> Result<(), Error> {
    let style = Style { has_all_columns: options.extended, site: options.site.as_deref(), ..Style::of(options.format) };
    let stamp = || if options.timestamp { time::now() + "\n" } else { String::new() };
    terminal::repeat(options.watch.interval(), async || Ok(stamp() + &all(clusters, style).await?)).await
}

pub async fn topology(clusters: &[Remote], watch: &Watch) -> Result<(), Error> {
    let style = Style { is_tree: true, ..Style::of(Format::Pretty) };
    terminal::repeat(watch.interval(), async || all(clusters, style).await).await
}

async fn all(clusters: &[Remote], style: Style<'_>) -> Result<String, Error> {
    let mut text = String::new();
    for remote in clusters {
        text += &members(&remote.name, &remote.keys().await?, style);
    }
    Ok(text)
}

/// Prints the table with which operations begin.
pub fn show(remote: &Remote, cluster: &Cluster) -> Result<(), Error> {
    terminal::say(members(&remote.name, cluster, Style::of(Format::Pretty)).trim_end_matches('\n'))
}

pub async fn history(remote: &Remote, format: Format) -> Result<(), Error> {
    let history = remote.keys().await?.history.map(|history| history.value.0).unwrap_or_default();
    let rows = history.into_iter().map(|line| {
        let texts = [Some(line.reason), line.at, line.leader].map(|text| cell(&text.unwrap_or_default(), format));
        [json!(line.timeline), json!(line.switchpoint.0)].into_iter().chain(texts).map(Some).collect()
    });
    let columns = ["TL", "LSN", "Reason", "Timestamp", "New Leader"].map(str::to_owned).into();
    terminal::print(&Rows { title: String::new(), columns, rows: rows.collect() }.shown(format, "\t"))
}

fn cell(text: &str, format: Format) -> Value {
    if format.is_text() { terminal::one_line(text).into() } else { text.into() }
}

pub fn members(scope: &str, cluster: &Cluster, style: Style) -> String {
    let mut sorted = Vec::from_iter(cluster.members.values());
    sorted.sort_by_key(|member| &member.name);
    let sites: BTreeSet<_> = sorted.iter().map(|member| member.data.site.as_deref()).collect();
    let addresses = Vec::from_iter(sorted.iter().filter_map(|member| member.data.address()));
    let hosts = BTreeSet::from_iter(addresses.iter().map(|(host, _)| host));
    let shows_ports = hosts.len() < addresses.len() || addresses.iter().any(|(_, port)| *port != 5432);
    let placed = if style.is_tree { tree(cluster, &sorted) } else { sorted.iter().map(|it| (0, *it)).collect() };
    let rows = Vec::from_iter(placed.into_iter().map(|placed| row(scope, cluster, placed, shows_ports, style)));

    let is_pretty = style.format == Format::Pretty;
    let is_shown = |at: &usize| match *at {
        SITE => sites.len() > 1,
        at => at < ALWAYS_SHOWN || style.has_all_columns || rows.iter().any(|row| row[at].is_some()),
    };
    let shown = Vec::from_iter((usize::from(is_pretty)..COLUMNS.len()).filter(is_shown));
    let name = |at: &usize| if is_pretty && COLUMNS[*at].ends_with(" Lag") { "Lag" } else { COLUMNS[*at] }.to_owned();
    let identifier = match cluster.initialize.as_ref().map(|key| key.value.as_str()) {
        None => "uninitialized",
        Some("") => "initializing",
        Some(identifier) => identifier,
    };
    let common_site = match sites.first() {
        Some(Some(site)) if sites.len() == 1 => format!("Site: {site}, "),
        _ => String::new(),
    };
    // The lists of all sites have the same columns.
    let wanted_site = style.site.map(|site| cell(site, style.format));
    let listed = rows.iter().filter(|row| wanted_site.is_none() || row[SITE] == wanted_site);
    let table = Rows {
        title: terminal::one_line(&format!("{common_site}Cluster: {scope} ({identifier})")),
        columns: shown.iter().map(name).collect(),
        rows: listed.map(|row| shown.iter().map(|at| row[*at].clone()).collect()).collect(),
    };
    table.shown(style.format, "\t") + &if is_pretty { notes(cluster) } else { String::new() }
}

/// The members with their depths: each one after its source.
fn tree<'c>(cluster: &Cluster, sorted: &[&'c Member]) -> Vec<(usize, &'c Member)> {
    let leads = |member: &Member| cluster.leader_name() == Some(&member.name);
    let source = |member: &'c Member| {
        let name = member.data.tags.get("replicatefrom")?.as_str()?;
        sorted.iter().copied().find(|other| other.name == name && name != member.name && !leads(other))
    };
    let mut placed = Vec::from_iter(sorted.iter().filter(|member| leads(member)).map(|member| (0, *member)));
    // Members whose tags form a circle come last.
    let roots = sorted.iter().filter(|member| source(member).is_none()).chain(sorted);
    let mut waiting = Vec::from_iter(roots.rev().map(|member| (1, *member)));
    while let Some((depth, member)) = waiting.pop() {
        if placed.iter().all(|(_, other)| other.name != member.name) {
            placed.push((depth, member));
            let below = sorted.iter().rev().filter(|other| source(other).is_some_and(|it| it.name == member.name));
            waiting.extend(below.map(|other| (depth + 1, *other)));
        }
    }
    placed
}

fn row(scope: &str, cluster: &Cluster, placed: (usize, &Member), shows_port: bool, style: Style) -> Vec<Option<Value>> {
    let ((depth, member), data) = (placed, &placed.1.data);
    let text = |text: &str| (!text.is_empty()).then(|| cell(text, style.format));
    let leads = cluster.leader_name() == Some(&member.name);
    let role = match (leads, is_synchronous(cluster) && cluster.sync().has_standby(&member.name)) {
        (true, _) if cluster.is_standby_cluster() => "Standby Leader",
        (true, _) if data.is_being_promoted() => "Promoted",
        (true, _) => "Leader",
        (false, true) if cluster.is_quorum_mode() => "Quorum Standby",
        (false, true) => "Sync Standby",
        (false, false) => "Replica",
    };
    let branch = if depth == 0 { String::new() } else { format!("{}+ ", "  ".repeat(depth - 1)) };
    let host = data.address().map(|(host, port)| if shows_port { format!("{host}:{port}") } else { host });
    let follows = !leads || cluster.is_standby_cluster();
    let state = data.listed_state(follows);
    let position = |position: Option<Lsn>| match position.filter(|position| position.0 > 0) {
        _ if leads => [None, None],
        None => [text("unknown"), None],
        Some(at) => [text(&at.to_string()), Some(json!((cluster.optime().since(at).saturating_add(1 << 19)) >> 20))],
    };
    let tags = json!(data.tags);
    let tags = match style.format {
        Format::Pretty if !style.is_tree => yaml::block(&tags).trim_end().into(),
        Format::Pretty | Format::Tsv => yaml::flow(&tags).into(),
        Format::Json | Format::Yaml => tags,
    };
    let mut row = vec![text(scope), data.site.as_deref().and_then(text)];
    row.extend([text(&(branch + &member.name)), text(&host.unwrap_or_default()), text(role)]);
    row.extend([text(state), data.timeline.map(Value::from)]);
    row.extend(position(data.receive_lsn).into_iter().chain(position(data.replay_lsn.or(data.xlog_location))));
    row.push(data.pending_restart.then(|| "*".into()));
    row.push(data.pending_restart_reason.as_ref().and_then(|reason| changes(reason, style.format)));
    row.push(data.scheduled_restart.as_ref().and_then(|restart| text(&scheduled(restart)?)));
    row.push((!data.tags.is_empty()).then_some(tags));
    row
}

/// The parameters that need a restart, one in each line.
fn changes(reason: &Value, format: Format) -> Option<Value> {
    let line = |(name, change): (&String, &Value)| {
        let [old, new] = ["old_value", "new_value"].map(|key| change[key].as_str().unwrap_or_default());
        let line = format!("{name}: {old}->{new}");
        let is_hidden = format == Format::Pretty && line.chars().count() > LONGEST_CHANGE;
        terminal::one_line(&if is_hidden { format!("{name}: [hidden - too long]") } else { line })
    };
    let lines = Vec::from_iter(reason.as_object()?.iter().map(line));
    (!lines.is_empty()).then(|| lines.join("\n").into())
}

fn scheduled(restart: &Value) -> Option<String> {
    let condition = restart["postgres_version"].as_str().map(|version| format!(" if version < {version}"));
    Some(format!("{}{}", restart["schedule"].as_str()?, condition.unwrap_or_default()))
}

/// The lines below the table.
fn notes(cluster: &Cluster) -> String {
    let mut text = if is_paused(cluster) { " Maintenance mode: on\n" } else { "" }.to_owned();
    if let Some(request) = cluster.failover().filter(|request| request.scheduled_at.is_some()) {
        let lines =
            [("Switchover scheduled at", &request.scheduled_at), ("from", &request.leader), ("to", &request.target())];
        for (label, value) in lines {
            text.extend(value.iter().map(|value| format!("{label:>24}: {}\n", terminal::one_line(value))));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{LeaderKey, MemberData};

    #[test]
    fn a_tree_has_every_member_once_even_if_the_tags_form_a_circle() {
        let member = |(name, source): (&str, &str)| {
            let data =
                MemberData { tags: [("replicatefrom".to_owned(), json!(source))].into(), ..MemberData::default() };
            (name.to_owned(), Member { name: name.to_owned(), session: 0, data })
        };
        let sources = [("a", "d"), ("b", "c"), ("c", "b"), ("d", "gone"), ("e", "a"), ("f\n| g", "")];
        let leader = Some(LeaderKey { name: "e".into(), session: 0, created: 0 });
        let cluster = Cluster { members: sources.map(member).into(), leader, ..Cluster::default() };
        let table = members("x", &cluster, Style { is_tree: true, ..Style::of(Format::Tsv) });
        let names = Vec::from_iter(table.lines().skip(1).filter_map(|line| line.split('\t').nth(1)));
        assert_eq!(names, ["e", "+ d", "  + a", r"+ f\n| g", "+ b", "  + c"]);
    }
}
