//! Which parts of haproxy.cfg have a bearing on the sessions with PostgreSQL.

use std::collections::HashSet;

use super::keywords::has;
use super::proxy_checks::leads_to_leader;
use super::routing::{has_sql_port, is_named, member};
use crate::lab::diagnostic::typo;
use labrun_compose::base::name_and_tag;
use labrun_compose::haproxy::{Haproxy, Pool, Server, Word};
use labrun_compose::member::{Member, split};
use labrun_compose::project::{Service, is_open};
use labrun_compose::submission::Submission;
use labrun_compose::surroundings::is_external;

/// The pools that clients can use for sessions, if that is certain of some. The others can be left over, or lead to
/// another program on the leader, such as an exporter.
pub(crate) fn in_use<'a>(submission: &Submission, haproxy: &Haproxy, pools: &[&'a Pool]) -> Vec<&'a Pool> {
    let sections = haproxy.sections.iter().filter(|section| section.values(&["disabled"]).next().is_some());
    let disabled: HashSet<&str> = sections.map(|section| section.name()).collect();
    // A map or a variable can select any backend.
    let names = haproxy.sections.iter().flat_map(|section| section.values(&["use_backend"]));
    let is_known = haproxy.has_all_ports && !names.flatten().any(|word| word.text.contains(['%', '$']));
    let is_open = |pool: &&Pool| !disabled.contains(pool.name.as_str()) && (!pool.binds.is_empty() || !is_known);
    let mut open: Vec<&Pool> = pools.iter().copied().filter(is_open).collect();
    let is_for_sessions = |pool: &Pool| {
        let is_published = |server: &Server| {
            member(submission, server).is_some_and(|node| {
                node.service.as_ref().is_some_and(|own| own.host_port(node.sql_port()) == server.port)
            })
        };
        pool.servers.iter().any(|server| has_sql_port(submission, server) || is_published(server))
    };
    if open.iter().any(|pool| leads_to_leader(pool) && is_for_sessions(pool)) {
        open.retain(|pool| is_for_sessions(pool));
    }
    if open.is_empty() { pools.to_vec() } else { open }
}

/// Whether a server is disabled or takes its state from another one, so that it needs no check.
pub(crate) fn needs_no_check(haproxy: &Haproxy, server: &Server) -> bool {
    let line = haproxy.file.text.get(server.span.clone()).unwrap_or_default();
    line.split_whitespace().any(|word| word == "track" || word == "disabled")
}

/// The lines that can apply to a pool: those of its section and of the sections `defaults`.
pub(crate) fn lines_of<'a>(haproxy: &'a Haproxy, pool: &'a Pool) -> impl Iterator<Item = &'a Vec<Word>> {
    let sections =
        haproxy.sections.iter().filter(|section| section.kind() == "defaults" || section.name() == pool.name);
    sections.flat_map(|section| &section.lines)
}

/// Whether the health check of a pool depends on an unknown variable, or has several requests. The rules know only the last.
pub(crate) fn has_unclear_check(haproxy: &Haproxy, pool: &Pool) -> bool {
    let has_variable = |words: &Vec<Word>| {
        let first_option = match words[0].text.as_str() {
            "server" => 3,
            "server-template" => 4,
            "default-server" | "option" | "http-check" | "tcp-check" => 1,
            _ => return false,
        };
        let is_limit = |word: &Word| has("inter fastinter downinter rise fall maxconn weight", &word.text);
        words.windows(2).skip(first_option - 1).any(|pair| is_open(&pair[1].text) && !is_limit(&pair[0]))
    };
    let requests =
        lines_of(haproxy, pool).filter(|words| words.iter().take(2).map(|word| &word.text).eq(["http-check", "send"]));
    requests.count() > 1 || lines_of(haproxy, pool).any(has_variable)
}

/// Whether a pool leads to machines on which any program can listen, and nothing shows that PostgreSQL is meant.
pub(crate) fn is_for_other_program(submission: &Submission, pool: &Pool) -> bool {
    let is_other = |server: &Server| {
        let node = member(submission, server);
        let is_machine = match node.and_then(|node| node.service.as_ref()) {
            Some(service) => service.network_mode.is_some(),
            None => is_external(&server.host),
        };
        let is_of_node = |port: u16| {
            port == 8008
                || submission.members.iter().take(100).any(|node| {
                    let published = node.service.as_ref().and_then(|own| own.host_port(node.sql_port()));
                    [Some(node.rest_port()), Some(node.sql_port()), published].contains(&Some(port))
                })
        };
        is_machine
            && !has_sql_port(submission, server)
            && !server.port.into_iter().chain(server.check_port).any(is_of_node)
    };
    !leads_to_leader(pool)
        && !is_named(pool, &["postgres", "patroni", "pg", "pgsql"])
        && pool.servers.iter().all(is_other)
}

/// Where the lines of the servers start whose names need not resolve when HAProxy starts. Since 2.4, `resolvers` without
/// `init-addr` implies `init-addr last,libc,none`.
pub(crate) fn resolved_later(haproxy: &Haproxy, proxy: Option<&Service>) -> HashSet<usize> {
    let tag = proxy.and_then(|proxy| proxy.image.as_deref()).map_or("", |image| name_and_tag(image).1);
    let is_old = matches!(tag.split(['.', '-']).collect::<Vec<_>>()[..], ["1", ..] | ["2", "0" | "1" | "2" | "3", ..]);
    // Whether `init-addr` lets it start, and whether there are `resolvers`.
    let apply = |(starts, resolves): (Option<bool>, bool), words: &[Word]| {
        let methods = words.windows(2).rfind(|pair| pair[0].text == "init-addr").map(|pair| &pair[1].text);
        let own = methods.map(|methods| methods.split(',').any(|method| !["last", "libc"].contains(&method)));
        (own.or(starts), resolves || words.iter().any(|word| word.text == "resolvers"))
    };
    let (mut found, mut defaults) = (HashSet::new(), (None, false));
    for section in &haproxy.sections {
        let is_defaults = section.kind() == "defaults";
        let mut current = if is_defaults { (None, false) } else { defaults };
        for words in &section.lines {
            let (starts, resolves) = apply(current, words);
            match words[0].text.as_str() {
                "default-server" => current = (starts, resolves),
                "server" | "server-template" if starts.unwrap_or(resolves && !is_old) => {
                    found.extend(words.iter().map(|word| word.span.start));
                }
                _ => {}
            }
        }
        if is_defaults {
            defaults = current;
        }
    }
    found
}

/// The port of a node's section `restapi` or `postgresql` if it is not certain, but `asked` probably is a mistake for it.
/// A script or an image rarely changes a port that is written.
pub(crate) fn likely_port(member: &Member, section: &str, asked: u16) -> Option<u16> {
    let node = member.service.as_ref()?;
    let is_rest = section == "restapi";
    let own = if is_rest { member.rest_port() } else { member.sql_port() };
    let written = member.text(&[section, "listen"]).map(|text| split(&text).1.is_some());
    let is_confused = node.host_port(own) == Some(asked) || (is_rest && asked == member.sql_port());
    // Another program in the container can listen there.
    let number = asked.to_string();
    let may_be_other = node.network_mode.is_some()
        || node.ports.iter().any(|port| port.container == number)
        || asked == 6432
        || node.startup.mentions(&number)
        || ["pgbouncer", "odyssey", "pgcat", "xinetd", "socat"].iter().any(|name| node.startup.mentions(name))
        || node.environment.values().any(|value| value.contains(&number));
    let is_wrong = is_confused && (written != Some(false) || !is_rest);
    // An image or a supervisor can add a program, but hardly at the port that another node would have on one host.
    let is_plain = node.dockerfile.is_some() && !node.startup.may_run(&["supervisord"]);
    let is_near = own.abs_diff(asked) < 10;
    let is_announced = member.connect(section).is_some_and(|(_, port)| port == Some(own));
    (is_wrong || (written.unwrap_or(is_announced) && !may_be_other && (is_plain || is_near))).then_some(own)
}

/// The port of the REST API, if a server's check probably misses it. Neither PostgreSQL nor a pooler answers HTTP.
pub(crate) fn likely_rest_port(
    submission: &Submission,
    haproxy: &Haproxy,
    pool: &Pool,
    server: &Server,
) -> Option<u16> {
    let (node, asked) = (member(submission, server), server.check_port.or(server.port)?);
    let is_for_sessions = || {
        matches!(asked, 5432..=5439 | 6432)
            && server.port == Some(asked)
            && (node.is_some() || submission.service_at(&server.host).is_none())
            && pool.servers.first().is_some_and(|first| first.span == server.span)
            && !has_unclear_check(haproxy, pool)
    };
    let usual = node.or(submission.members.first()).map_or(8008, Member::rest_port);
    node.and_then(|node| likely_port(node, "restapi", asked)).or_else(|| is_for_sessions().then_some(usual))
}

/// Whether a pool finds the leader by other means than a request to Patroni's REST API, which is no agent of HAProxy.
pub(crate) fn has_other_check(haproxy: &Haproxy, pool: &Pool) -> bool {
    let mut pairs = lines_of(haproxy, pool).flat_map(|words| words.windows(2));
    let asks_patroni = pairs.any(|pair| pair[0].text == "agent-port" && pair[1].text == "8008");
    lines_of(haproxy, pool)
        .flatten()
        .any(|word| has("external-check track", &word.text) || (word.text == "agent-check" && !asks_patroni))
}

/// Whether `option httpchk` is misspelled, so that the check is only missing until that line is corrected.
pub(super) fn has_misspelled_check(haproxy: &Haproxy, pool: &Pool) -> bool {
    let options = lines_of(haproxy, pool).filter(|words| words[0].text == "option").filter_map(|words| words.get(1));
    options.filter(|word| word.text != "httpchk").any(|word| typo(&word.text, ["httpchk", "httpcheck"]).is_some())
}

/// Whether the project turns on the PgBouncer inside Spilo.
pub(crate) fn has_own_pooler(submission: &Submission, node: &Service) -> bool {
    let name = "PGBOUNCER_CONFIGURATION";
    let mut files = submission.files().chain(&submission.other_compose_files);
    labrun_compose::spilo::runs(node)
        && (node.environment.contains_key(name) || files.any(|file| file.text.contains(name)))
}
