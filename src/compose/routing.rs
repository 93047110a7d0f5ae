//! Which pools of HAProxy lead to PostgreSQL, and which of them are meant for writes.

use crate::haproxy::{Haproxy, Pool, Server};
use crate::lab::design::rules::proxy::Passes;
use crate::member::Member;
use crate::submission::Submission;
use crate::surroundings::is_external;

/// Whether sessions through a pool reach only the leader.
pub fn leads_to_leader(pool: &Pool) -> bool {
    Passes::of(&pool.check) == Passes::Leader
}

/// Whether the name of a pool has one of these words.
fn is_named(pool: &Pool, words: &[&str]) -> bool {
    let name = pool.name.to_lowercase();
    name.split(['-', '_', '.'])
        .any(|part| words.iter().any(|word| part == *word || (word.len() > 2 && part.contains(word))))
}

fn is_named_for_writes(pool: &Pool) -> bool {
    is_named(pool, &["write", "primary", "master", "leader", "rw"])
}

fn is_named_for_reads(pool: &Pool) -> bool {
    is_named(pool, &["read", "replica", "slave", "standby", "ro"])
}

pub fn is_for_reads(pool: &Pool) -> bool {
    is_named_for_reads(pool) || Passes::of(&pool.check) == Passes::Replicas
}

pub fn is_clearly_for_writes(pool: &Pool) -> bool {
    leads_to_leader(pool) || (is_named_for_writes(pool) && !is_for_reads(pool))
}

/// Whether nothing shows that a pool must follow the leader: it can be meant for one node, or another can be for writes.
pub fn is_guess(pool: &Pool, pools: &[&Pool]) -> bool {
    let has_rival = pools.iter().any(|other| !std::ptr::eq(*other, pool) && !is_for_reads(other));
    let is_for_one = pool.servers.len() == 1 && !leads_to_leader(pool);
    let is_other = has_rival || (is_named_for_reads(pool) && !is_named_for_writes(pool));
    is_for_one || (is_other && !is_clearly_for_writes(pool))
}

/// The pools that must contain only the leader: those that do, those whose names say so, or else the first one that
/// is not meant for reads.
pub fn for_writes<'a>(pools: &[&'a Pool]) -> Vec<&'a Pool> {
    let clear: Vec<&Pool> = pools.iter().copied().filter(|pool| is_clearly_for_writes(pool)).collect();
    let likely = || pools.iter().copied().min_by_key(|pool| (!is_named_for_writes(pool), is_for_reads(pool)));
    if clear.is_empty() { likely().into_iter().collect() } else { clear }
}

/// The pools that lead to PostgreSQL on several nodes, or on one node if there are no others.
pub fn pools<'a>(haproxy: &'a Haproxy, submission: &Submission) -> Vec<&'a Pool> {
    let mut pools: Vec<&Pool> = haproxy.pools.iter().filter(|pool| serves_members(pool, submission)).collect();
    if pools.is_empty() {
        // If no host exists, the pool may have been copied from another project, or lead to other machines.
        let is_unknown = |server: &Server| submission.service_at(&server.host).is_none();
        pools.extend(haproxy.pools.iter().filter(|pool| pool.servers.iter().all(is_unknown)));
    }
    pools.retain(|pool| !is_for_other_program(submission, pool));
    if pools.iter().any(|pool| !serves_rest(pool, submission)) {
        pools.retain(|pool| !serves_rest(pool, submission));
    }
    // A proxy can also serve websites.
    if pools.iter().any(|pool| pool.http.is_none()) {
        pools.retain(|pool| {
            pool.http.is_none()
                || pool.servers.iter().any(|server| {
                    member(submission, server).is_some_and(|member| server.port == Some(member.sql_port()))
                })
        });
    }
    // Beside the entry point, a port can lead to one particular node. Nothing switches over there.
    if pools.iter().any(|pool| pool.servers.len() > 1) {
        let has_entry =
            pools.iter().any(|pool| pool.servers.len() > 1 && (leads_to_leader(pool) || !is_for_reads(pool)));
        pools.retain(|pool| pool.servers.len() > 1 || (!has_entry && is_named_for_writes(pool)));
    }
    pools
}

/// The pool that clients use for writes: the one whose health check only the leader passes, or else the first one.
pub fn entry<'a>(haproxy: &'a Haproxy, submission: &Submission) -> Option<&'a Pool> {
    let pools = pools(haproxy, submission);
    let with_port = || pools.iter().copied().filter(|pool| !pool.binds.is_empty());
    let exact = with_port().find(|pool| leads_to_leader(pool));
    exact
        .or_else(|| for_writes(&with_port().collect::<Vec<_>>()).first().copied())
        .or_else(|| pools.first().copied())
        .or_else(|| haproxy.pools.first())
}

/// Whether a pool leads to the REST API of the nodes.
pub fn serves_rest(pool: &Pool, submission: &Submission) -> bool {
    pool.servers.iter().all(|server| {
        member(submission, server).map_or(server.port == Some(8008), |member| {
            let rest = member.rest_port();
            server.port == Some(rest) && rest != member.sql_port()
        })
    })
}

/// Whether a server has the port of its node's PostgreSQL, or a usual one of PostgreSQL or PgBouncer.
pub fn has_sql_port(submission: &Submission, server: &Server) -> bool {
    server.port.is_none_or(|port| {
        matches!(port, 5432..=5439 | 6432) || member(submission, server).is_some_and(|node| node.sql_port() == port)
    })
}

fn serves_members(pool: &Pool, submission: &Submission) -> bool {
    let is_member = |server: &Server| member(submission, server).is_some();
    // A name without a dot must be a service.
    let is_mistake = |server: &Server| submission.service_at(&server.host).is_none() && !is_external(&server.host);
    submission.members.is_empty() || pool.servers.iter().any(is_member) || pool.servers.iter().all(is_mistake)
}

pub fn member<'a>(submission: &'a Submission, server: &Server) -> Option<&'a Member> {
    let own = submission.member_of(&submission.service_at(&server.host)?.name);
    // In a shared network, another port can belong to another container.
    own.or_else(|| submission.member_at(&server.host).filter(|member| server.port == Some(member.sql_port())))
}

/// Whether a pool leads to machines on which any program can listen, and nothing shows that PostgreSQL is meant.
fn is_for_other_program(submission: &Submission, pool: &Pool) -> bool {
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
