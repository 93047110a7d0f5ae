//! Checks the words after a keyword of haproxy.cfg. Versions before 2.2 ignore many of these mistakes.

use std::collections::HashSet;

use labrun_compose::haproxy::{Section, Word};

use super::keywords::{self, has};
use super::{Checked, expressions, forms, invalid, is_mark, one_of, value};
use labrun_locale::{Text, text};

/// The lines that can end with a condition.
const RULES: &str = "use_backend use-server http-request http-response tcp-request tcp-response monitor redirect stats";
/// The most lines of a section whose conditions are checked, because each is compared with all earlier ones.
const MAX_LINES: usize = 300;

/// Checks the line at this place of a section.
pub(crate) fn line<'a>(section: &'a Section, place: usize, backends: &HashSet<&str>) -> Checked<'a> {
    let words = &section.lines[place][..];
    // A variable can contain any number of words.
    if words.iter().any(|word| word.text.is_empty() || word.text.contains('$')) {
        return Ok(());
    }
    let texts: Vec<&str> = words.iter().map(|word| word.text.as_str()).collect();
    let is_template = texts.iter().any(|text| is_mark(text) || text.contains("{{") || text.contains("<%"));
    let form = || if is_template { Ok(()) } else { forms::line(words) };
    match section.kind() {
        "global" => of_global(words, &texts).and_then(|()| form()),
        "resolvers" => of_resolvers(words, &texts),
        "defaults" | "frontend" | "backend" | "listen" => {
            of_proxy(section, words, &texts).and_then(|()| condition(section, place))?;
            if is_template || is_skipped(section.kind(), texts[0]) {
                return Ok(());
            }
            form().and_then(|()| expressions::line(words, backends))
        }
        _ => Ok(()),
    }
}

/// Whether HAProxy only warns about a keyword in this kind of section, and does not read the rest of its line.
fn is_skipped(kind: &str, keyword: &str) -> bool {
    match kind {
        "frontend" => {
            has("fullconn hash-type http-check http-reuse option retries retry-on stick tcp-check use-server", keyword)
        }
        "backend" => has("backlog bind log-format maxconn monitor monitor-uri option rate-limit use_backend", keyword),
        _ => false,
    }
}

pub(crate) fn ends_after(words: &[Word], count: usize) -> Checked<'_> {
    words.get(count).map_or(Ok(()), |word| {
        let reason = text!("лишнее слово `{}`", "unexpected word `{}`", word.text);
        let help = text!(
            "удалите его; пробел внутри значения пишется как `\\ `, а комментарий начинается с `#`",
            "remove it; a space inside a value is written as `\\ `, and a comment starts with `#`"
        );
        Err((word, reason, help))
    })
}

fn of_global<'a>(words: &'a [Word], texts: &[&str]) -> Checked<'a> {
    let is_keyword = |text: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
    match texts {
        ["log", "global", ..] => Err(invalid(&words[1], "log stdout format raw local0")),
        ["daemon", ..] => ends_after(words, 1),
        ["maxconn" | "pidfile" | "user" | "group", ..] => value(words, 0).and_then(|_| ends_after(words, 2)),
        ["stats", "socket"] => value(words, 1).map(drop),
        ["stats", ..] => one_of(words, 0, "socket timeout maxconn bind-process calculate-max-counters"),
        ["nbthread", count] if count.starts_with(char::is_lowercase) => Err(invalid(&words[1], "nbthread 4")),
        [first, ..] if !is_keyword(first) || *first == "EOF" => Err(unknown(&words[0])),
        _ => Ok(()),
    }
}

fn unknown(word: &Word) -> (&Word, Text, Text) {
    let reason = text!("неизвестное ключевое слово `{}`", "unknown keyword `{}`", word.text);
    (word, reason, text!("исправьте или удалите строку", "correct or remove the line"))
}

fn of_resolvers<'a>(words: &'a [Word], texts: &[&str]) -> Checked<'a> {
    let example = "nameserver docker 127.0.0.11:53";
    match texts {
        ["nameserver", _] => Err(invalid(&words[1], example)),
        ["nameserver", _, address] if !address.contains([':', '@', '/']) => Err(invalid(&words[2], example)),
        ["hold", ..] => one_of(words, 0, "nx other refused timeout valid obsolete"),
        ["timeout", ..] => one_of(words, 0, "resolve retry"),
        [first, ..] if !has(keywords::RESOLVERS, first) => Err(unknown(&words[0])),
        _ => Ok(()),
    }
}

fn of_proxy<'a>(section: &Section, words: &'a [Word], texts: &[&str]) -> Checked<'a> {
    match texts {
        ["acl" | "http-request" | "http-response" | "tcp-request", ..] | ["stats", "admin", ..]
            if section.kind() == "defaults" && section.name().is_empty() =>
        {
            let reason = text!(
                "этой строке не место в разделе `defaults` без имени",
                "this line is not allowed in a `defaults` section without a name"
            );
            Err((
                &words[0],
                reason,
                text!("перенесите её в раздел, к которому она относится", "move it to the section that it is for"),
            ))
        }
        ["mode" | "default_backend", ..] | ["option", "dontlognull" | "tcp-check", ..] => ends_after(words, 2),
        ["option", "tcplog", _, ..] => one_of(words, 1, "clf"),
        ["tcp-request", ..] => one_of(words, 0, "inspect-delay connection content session"),
        ["bind", _, rest @ ..]
            if rest.contains(&"ssl")
                && !rest.iter().any(|word| word.contains("crt") || word.contains("cert"))
                && section.values(&["ssl-f-use"]).next().is_none() =>
        {
            Err(invalid(&words[1], "bind *:443 ssl crt /etc/ssl/site.pem"))
        }
        ["option", "pgsql-check", _, ..] => one_of(words, 1, "user").and_then(|()| value(words, 2).map(drop)),
        ["stats", "admin"] => Err(invalid(&words[1], "stats admin if LOCALHOST")),
        ["use_backend", _, _, ..] if section.kind() != "backend" => one_of(words, 1, "if unless"),
        ["bind", _, next, ..] if next.contains(':') || *next == "check" => Err(invalid(&words[2], "bind *:5432")),
        // With `init-addr`, a name that does not resolve only disables its server.
        ["server", _, address, ..] if address.contains("://") && !texts.contains(&"init-addr") => {
            Err(invalid(&words[2], "server pg1 pg1:5432 check port 8008"))
        }
        // HAProxy ignores the checks of a frontend.
        _ if section.kind() == "frontend" => Ok(()),
        ["http-check" | "tcp-check", "connect", port, ..] if port.parse::<u16>().is_ok() => {
            Err(invalid(&words[2], &format!("port {port}")))
        }
        ["http-check" | "tcp-check", "expect", "status" | "rstatus" | "string" | "rstring", _, next, ..]
            if !has(keywords::MATCHES, next) =>
        {
            ends_after(words, 4)
        }
        ["http-check", "expect", "status", _, "string" | "rstring", ..] => ends_after(words, 4),
        ["tcp-check", "expect", "status" | "rstatus", ..] => Err(invalid(&words[2], "http-check expect status 200")),
        ["http-check", "send", ..] => request(words),
        ["tcp-check", "send", _, next, ..] if *next != "comment" => ends_after(words, 3),
        ["tcp-check", "send-binary", digits, ..] | ["tcp-check", "expect", "binary", digits, ..]
            if digits.len() % 2 == 1 || !digits.chars().all(|c| c.is_ascii_hexdigit()) =>
        {
            Err(invalid(&words[2], "option httpchk GET /primary"))
        }
        _ => Ok(()),
    }
}

/// Checks the pairs of names and values after `http-check send`.
fn request(words: &[Word]) -> Checked<'_> {
    let mut place = 2;
    while let Some(word) = words.get(place) {
        let count = match word.text.as_str() {
            "hdr" => 2,
            "meth" | "uri" | "uri-lf" | "ver" | "body" | "body-lf" | "comment" => 1,
            _ => 0,
        };
        if count == 0 || place + count >= words.len() {
            return Err(invalid(word, "http-check send meth GET uri /primary ver HTTP/1.1 hdr Host localhost"));
        }
        place += count + 1;
    }
    Ok(())
}

/// Checks that an earlier `acl` line defines each name in a condition.
fn condition(section: &Section, place: usize) -> Checked<'_> {
    let words = &section.lines[place];
    // A section can inherit names, and HAProxy skips the switching rules of a backend.
    if !has(RULES, &words[0].text) || section.header.len() > 2 || section.kind() == "backend" || place > MAX_LINES {
        return Ok(());
    }
    let is_defined = |name: &str| {
        let mut earlier = section.lines[..place].iter().filter(|words| words[0].text == "acl");
        earlier.any(|words| words.get(1).is_some_and(|own| own.text == name))
    };
    let mut open = None;
    for word in words.iter().skip_while(|word| !has("if unless", &word.text)).skip(1).take(50) {
        match word.text.trim_start_matches('!') {
            "{" => open = Some(word),
            "}" => open = None,
            _ if open.is_some() => {}
            name if name.starts_with('{') => return Err(invalid(word, "if { path /metrics }")),
            name if (name.starts_with(char::is_alphabetic) || name == "&&")
                && !name.eq_ignore_ascii_case("or")
                && !has(keywords::CONDITIONS, name)
                && !is_defined(name) =>
            {
                let reason = text!("условие `{name}` не определено", "the condition `{name}` is not defined");
                let help = text!(
                    "определите его выше в этом разделе строкой `acl`; встроенные условия пишутся заглавными: `TRUE`",
                    "define it above in this section, with an `acl` line; predefined ones are in upper case: `TRUE`"
                );
                return Err((word, reason, help));
            }
            _ => {}
        }
    }
    open.map_or(Ok(()), |word| {
        let reason = text!("скобка в условии не закрыта", "a brace in the condition is not closed");
        Err((word, reason, text!("отделите `}}` пробелом", "write `}}` as a separate word")))
    })
}
