//! The general signs in one message of a log: its severity, and whether it is about the program itself.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use crate::Origin;

pub(crate) type Pattern = LazyLock<Regex>;

pub(crate) fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is a valid constant")
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Severity {
    Plain,
    /// It has no level, and words that ordinary sentences have, too. It counts only as one of the last words of a program.
    Remark,
    /// It has the words of a failure, but a low level. Programs often log the reason so, just before the error.
    Problem,
    Error,
}

/// The ways to write a level. The first one in a line counts.
static LEVEL: Pattern = LazyLock::new(|| {
    let names = "EMERG|ALERT|CRIT|CRITICAL|FATAL|PANIC|SEVERE|ERROR|WARN|WARNING|NOTICE|NOTE|INFO|LOG|DEBUG";
    pattern(&format!(r"(?-u)\b({names})\b|(?i:\[({names})\]|(?:^| )({names}):|level=({names}))|^([CEWNID])(?::| \|) "))
});
static FAILURE: Pattern = LazyLock::new(|| {
    pattern(concat!(
        r"(?i-u)(?:error|exception)(?::| |$)|\b(?:failed|cannot|can ?not|can't|could not|couldn't|unable|invalid|unknown|",
        r"unrecognized|unexpected|illegal|denied|refused|rejects?|mismatch|no such|killed|",
        r"not (?:found|exist|set|defined|valid|allowed|permitted|supported|accessible))\b",
    ))
});
static REMARK: Pattern = LazyLock::new(|| pattern(r"(?i-u)\b(?:bad|missing|must|requires?d?|outside|unbound|empty)\b"));
/// What working clusters log, too: clients that come early or leave abruptly, a standby that is faster than its slot, and
/// the statements of checks.
static ROUTINE: Pattern = LazyLock::new(|| {
    pattern(concat!(
        r#"the database system is |due to administrator command|Connection reset by peer|Broken pipe|"labrun_|"#,
        r#"replication slot "[^"]*" does not exist|in a read-only transaction|invalid record length|(?i:watchdog device)"#,
    ))
});
/// The operating system's words for a resource that has run out.
static EXHAUSTED: Pattern = LazyLock::new(|| {
    pattern(concat!(
        r"(?i-u)no space left|quota exceeded|cannot allocate memory|out of memory|too many open files|",
        r"resource temporarily unavailable|input/output error",
    ))
});
/// Without a container, ports, rights and programs are those of the machine.
static OF_HOST: Pattern =
    LazyLock::new(|| pattern(r"(?i-u)permission denied|read-only file system|cannot find|not found|no such file"));
static PORT_IN_USE: Pattern = LazyLock::new(|| pattern(r"(?i-u)already in use"));
/// A line of a file with settings.
static POSITION: Pattern = LazyLock::new(|| pattern(r#"(?-u)\.(?:cfg|conf|ini|ya?ml)"?(?::|,? line )[0-9]"#));
static ADDRESS: Pattern = LazyLock::new(|| pattern(r"(?-u)[a-z0-9-]+(?:\.[0-9]+){3}|[a-z][a-z0-9.-]+:[0-9]{2,5}\b"));
static DOTTED_NAME: Pattern = LazyLock::new(|| pattern(r"(?-u)\b[a-z0-9-]+(?:\.[a-z0-9-]+)+\b"));
static NO_ROUTE: Pattern = LazyLock::new(|| {
    pattern(concat!(
        r"(?i-u)not resolve|resolving|resolution|name or service not known|translate host|host not found|no such host|",
        r"unknownhost|unreachable|no route",
    ))
});
static NO_ANSWER: Pattern = LazyLock::new(|| {
    pattern(
        r"(?i-u)connection (?:refused|dropped|loss|problem)|timed out|time-out|timeout(?:error| expired)|deadline|not accessible",
    )
});
static OTHER_SERVER: Pattern =
    LazyLock::new(|| pattern(r"(?i-u)server at |primary server|authenticat[a-z]* failed|https?://"));
static MISSING_PROGRAM: Pattern = LazyLock::new(|| {
    pattern(
        r#"(?:exec|[0-9]|sh): ([\w.-]+): (?:command )?not found|exec: \\?"([\w.-]+)\\?": executable file not found"#,
    )
});
/// Times, time zones and process ids.
static PREFIX: Pattern = LazyLock::new(|| {
    pattern(r"^[\[#]?[0-9][0-9:.,/TZ+\-]*\]? +(?:(?:[\[+]?[0-9][0-9:.,]*\]?|[A-Z]{2,3}[TCK] \[[0-9]+\]:?) +)*")
});

/// The start of a line of Patroni or PostgreSQL, directly after other text.
static INSERTED: Pattern = LazyLock::new(|| {
    pattern(r#"[^ "=\[]([0-9]{4}-[0-9]{2}-[0-9]{2} [0-9:]{8}[,.][0-9]{3} (?:[A-Z]+: |[A-Z]+ \[[0-9]+\] ))"#)
});

/// Programs share a log, and many write an error in several pieces. Returns the pieces so far, and the line of another program
/// that has interrupted them.
pub(crate) fn split_interrupted(line: &str) -> Option<(&str, &str)> {
    Some(line.split_at(INSERTED.captures(line)?.get(1)?.start()))
}

/// A line without its time. Of a line of JSON, only the level, the message and the error are left.
pub(crate) fn without_prefix(line: &str) -> String {
    let fields =
        Some(line).filter(|line| line.starts_with('{')).and_then(|line| serde_json::from_str::<Value>(line).ok());
    let fields = ["level", "msg", "message", "error"].iter().filter_map(|key| fields.as_ref()?[key].as_str());
    match Vec::from_iter(fields) {
        fields if fields.len() > 1 => crate::plain(&fields.join(": ")),
        _ => PREFIX.replace(line.trim(), "").into_owned(),
    }
}

/// The severity of a line without its prefix.
pub(crate) fn severity(line: &str) -> Severity {
    let is_low = level(line).map(|level| level.starts_with(['W', 'N', 'I', 'L', 'D']));
    match (is_low, FAILURE.is_match(line) || line.starts_with('×')) {
        (Some(false), _) | (None, true) => Severity::Error,
        (Some(true), true) => Severity::Problem,
        (Some(true), false) if REMARK.is_match(line) => Severity::Problem,
        (None, false) if REMARK.is_match(line) => Severity::Remark,
        (_, false) => Severity::Plain,
    }
}

/// Whether the program itself gives this line a level that is not for problems.
pub(crate) fn is_information(line: &str) -> bool {
    level(line).is_some_and(|level| level.starts_with(['I', 'D']))
}

/// Whether a line begins with neither a time nor a level, as the further lines of a message do.
pub(crate) fn is_unlabelled(line: &str) -> bool {
    !line.starts_with(|c: char| c.is_ascii_digit() || "[{#".contains(c)) && level(line).is_none()
}

fn level(line: &str) -> Option<String> {
    Some(LEVEL.captures(line)?.iter().skip(1).flatten().next()?.as_str().to_uppercase())
}

pub(crate) fn is_routine(text: &str) -> bool {
    ROUTINE.is_match(text)
}

/// Whether a name or a network could not be found.
pub(crate) fn has_no_route(text: &str) -> bool {
    NO_ROUTE.is_match(text)
}

pub(crate) fn is_about_network(text: &str) -> bool {
    has_no_route(text) || NO_ANSWER.is_match(text)
}

/// The program that a shell or the engine has not found in `PATH`.
pub(crate) fn missing_program(error: &str) -> Option<&str> {
    Some(MISSING_PROGRAM.captures(error)?.iter().skip(1).flatten().next()?.as_str())
}

pub(crate) fn has_address(text: &str) -> bool {
    ADDRESS.is_match(text)
}

/// Whether it has a name or an address that the Internet can have. A file without a folder looks the same.
pub(crate) fn has_public_address(text: &str) -> bool {
    DOTTED_NAME.find_iter(text).any(|name| match name.as_str().parse::<std::net::Ipv4Addr>() {
        Ok(address) => !(address.is_private() || address.is_loopback() || address.is_unspecified()),
        Err(_) => {
            let before = &text[..name.start()];
            let is_in_path = before.ends_with('/') && !before.ends_with("//");
            name.as_str().ends_with(char::is_alphabetic) && !is_in_path
        }
    })
}

pub(crate) fn origin(text: &str, shares_host: bool) -> Origin {
    let is_of_host = || PORT_IN_USE.is_match(text) || (OF_HOST.is_match(text) && !POSITION.is_match(text));
    if is_about_network(text) {
        Origin::Network
    } else if EXHAUSTED.is_match(text) || (shares_host && is_of_host()) {
        Origin::Machine
    } else if OTHER_SERVER.is_match(text) {
        Origin::Cluster
    } else {
        Origin::Node
    }
}
