//! The ways from HAProxy to PostgreSQL, and what each is meant for.

use std::collections::HashSet;

use labrun_compose::Submission;
use labrun_compose::base::name_and_tag;
use labrun_compose::haproxy::{Haproxy, Pool, Server, Word};
use labrun_compose::member::Member;
use labrun_compose::project::{Service, is_open};
use labrun_compose::routing::{
    for_writes, has_sql_port, is_clearly_for_writes, is_for_reads, is_guess, leads_to_leader, member, pools,
    serves_rest,
};
use labrun_lab::design::rules::proxy::{Correction, ProxyFile, ProxyMistake};
use labrun_locale::Text;

use crate::problem::Problem;
use crate::syntax::haproxy::keywords::has;

/// A pool that leads to PostgreSQL.
pub(crate) struct Route<'a> {
    pub haproxy: &'a Haproxy,
    pub pool: &'a Pool,
    /// Whether it must have only the leader.
    pub is_for_writes: bool,
    /// Whether it is certain that clients write through it.
    pub is_needed: bool,
}

pub(crate) fn of<'a>(submission: &Submission, files: &[(&'a Haproxy, Option<&Service>)]) -> Vec<Route<'a>> {
    let has_leader_pool = submission.proxies.iter().flat_map(|(haproxy, _)| &haproxy.pools).any(leads_to_leader);
    let mut routes = Vec::new();
    for (haproxy, _) in files {
        let pools = pools(haproxy, submission);
        // The sessions can take another way, such as through a pooler beside each node.
        let has_other_way = haproxy.pools.iter().any(|pool| pool.http.is_none() && !serves_rest(pool, submission));
        let is_meant = |pool: &Pool| pool.binds.is_empty() || (pool.http.is_some() && has_other_way);
        if pools.iter().all(|pool| is_meant(pool) && serves_rest(pool, submission)) {
            continue;
        }
        let is_only_for_reads =
            (has_leader_pool || clients_find_leader(submission)) && pools.iter().all(|pool| is_for_reads(pool));
        let is_by_node = has_port_for_each_node(submission, &pools);
        let mut writing = for_writes(&in_use(submission, haproxy, &pools));
        writing.retain(|pool| !is_only_for_reads && (!is_by_node || is_clearly_for_writes(pool)));
        routes.extend(pools.iter().map(|pool| {
            let is_for_writes = writing.iter().any(|other| other.span == pool.span);
            Route { haproxy, pool, is_for_writes, is_needed: is_for_writes && !is_guess(pool, &pools) }
        }));
    }
    routes
}

impl Route<'_> {
    /// A mistake in this pool, at its line and with its correction. `node` is one that the pool should lead to.
    pub fn problem(&self, message: Text, mistake: &ProxyMistake, node: Option<&Member>) -> Problem {
        let file = ProxyFile {
            text: &self.haproxy.file.text,
            pool: self.pool,
            sql_port: node.map_or(5432, Member::sql_port),
            rest_port: node.map_or(8008, Member::rest_port),
        };
        let Correction { span, remedy } = file.correction(mistake);
        Problem::new(message).on(&self.haproxy.file, span).advice(remedy)
    }

    /// The servers that need a health check: they are not disabled, and do not track another one.
    pub fn servers(&self) -> impl Iterator<Item = &Server> {
        self.pool.servers.iter().filter(|server| {
            let line = self.haproxy.file.text.get(server.span.clone()).unwrap_or_default();
            !line.split_whitespace().any(|word| word == "track" || word == "disabled")
        })
    }
}

/// Whether each pool has a single server, and they are not all the same node.
fn has_port_for_each_node(submission: &Submission, pools: &[&Pool]) -> bool {
    let servers = pools.iter().flat_map(|pool| &pool.servers);
    let nodes: HashSet<_> = servers.filter_map(|server| Some(&submission.service_at(&server.host)?.name)).collect();
    nodes.len() > 1 && pools.iter().all(|pool| pool.servers.len() == 1)
}

/// The pools that clients can use for sessions, if that is certain of some. The others can be left over, or lead to
/// another program on the leader, such as an exporter.
fn in_use<'a>(submission: &Submission, haproxy: &Haproxy, pools: &[&'a Pool]) -> Vec<&'a Pool> {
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

/// Whether an application chooses the leader among the nodes itself.
fn clients_find_leader(submission: &Submission) -> bool {
    let mut variables = submission.project.services.iter().flat_map(|service| &service.environment);
    variables.any(|(name, value)| {
        name == "PGTARGETSESSIONATTRS"
            || ["target_session_attrs=", "targetServerType="].iter().any(|option| value.contains(option))
    })
}
