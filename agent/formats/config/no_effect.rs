//! Settings of Patroni that this agent accepts but does not need, each with the reason. Users who rely on one must know
//! that it does nothing.

/// Section, key and reason.
const NO_EFFECT: [(&str, &str, &str); 11] = [
    ("", "thread_pool_size", THREADS),
    ("", "thread_stack_size", THREADS),
    ("restapi", "thread_pool_size", THREADS),
    ("restapi", "request_queue_size", "the number of connections is limited instead"),
    ("restapi", "request_timeout", FIXED_LIMITS),
    ("restapi", "handshake_timeout", FIXED_LIMITS),
    ("postgresql", "pg_ctl_timeout", "the agent does not use pg_ctl, and waits as long as PostgreSQL makes progress"),
    ("postgresql", "use_unix_socket_repl", "the agent opens no replication connection to its own PostgreSQL"),
    ("log", "traceback_level", "errors are logged without tracebacks"),
    ("log", "loggers", "the agent has no Python modules"),
    ("log", "deduplicate_heartbeat_logs", "a status is only logged when it changes"),
];

const FIXED_LIMITS: &str = "the REST API has fixed time limits for slow clients";
const THREADS: &str = "the agent does not use a thread for each request";

/// Why a setting has no effect.
pub(super) fn reason(section: &str, key: &str) -> Option<&'static str> {
    // The dynamic configuration has the same section.
    let section = section.strip_prefix("bootstrap.dcs.").unwrap_or(section);
    NO_EFFECT.iter().find(|(of, name, _)| (*of, *name) == (section, key)).map(|(.., reason)| *reason)
}
