//! Checks lines of haproxy.cfg that HAProxy rejects, so that it does not start.

mod arguments;
mod expressions;
mod forms;
pub(crate) mod keywords;
mod lines;
mod newer;

use std::collections::HashSet;

use labrun_compose::haproxy::{Haproxy, SECTIONS, Section, Word, milliseconds};
use labrun_yaml::diagnostic::{did_you_mean, listed, nearest, typo};

use self::keywords::has;
use crate::problem::Problem;
use crate::syntax::{rejected_by_haproxy, rejected_unless_newer};
use labrun_locale::{Text, text};

/// A rejected word, the reason, and the help text.
pub(crate) type Rejection<'a> = (&'a Word, Text, Text);
pub(crate) type Checked<'a> = Result<(), Rejection<'a>>;

const PROXIES: [&str; 4] = ["defaults", "frontend", "backend", "listen"];

/// Whether a word has a mark such as `__HOST__`, which any tool can replace before the start.
pub(crate) fn is_mark(word: &str) -> bool {
    let is_name =
        |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_');
    ["__", "@", "%"].iter().any(|sign| {
        word.split_once(sign).and_then(|(_, rest)| rest.split_once(sign)).is_some_and(|(name, _)| is_name(name))
    })
}

/// The lines that HAProxy 2.2 and later reject. If it `may_be_newer` than the tables, an unknown keyword is only doubtful.
pub(crate) fn rejections(haproxy: &Haproxy, may_be_newer: bool) -> Vec<Problem> {
    // Which lines count then depends on conditions.
    if haproxy.has_word(&[".if"]) {
        return Vec::new();
    }
    let names = |kinds: &[&str]| {
        haproxy.sections.iter().filter(|section| kinds.contains(&section.kind())).map(Section::name).collect()
    };
    let rules = Rules {
        text: &haproxy.file.text,
        backends: names(&["backend", "listen"]),
        resolvers: names(&["resolvers"]),
        has_verify: haproxy.has_word(&["verify", "ca-file", "ssl-server-verify"]),
    };
    let (mut rejections, mut seen) = (Vec::new(), HashSet::new());
    let mut continuation = None;
    let mut unknown = HashSet::new();
    for section in &haproxy.sections {
        rejections.extend(header(section, &mut seen).err());
        // The lines after a misspelled header are in the wrong section only because of it.
        let mut servers = HashSet::new();
        let mut keywords = HashSet::new();
        let mut above = None;
        for (place, words) in section.lines.iter().enumerate() {
            if words.len() == 1 && is_mark(&words[0].text) {
                continue;
            }
            let checked = rules.line(section, words, &mut servers);
            let checked = lines::open_quote(rules.text, words)
                .map_or(checked, Err)
                .and_then(|()| arguments::line(section, place, &rules.backends));
            let own = lines::continued(rules.text, words);
            let backslash = std::mem::replace(&mut above, own.clone()).or(own);
            let Err(rejection) = checked else { continue };
            // Both parts of such a line are wrong only because of the backslash.
            if backslash.is_some() {
                continuation = continuation.or(backslash);
                continue;
            }
            if may_be_newer && newer::may_be_newer(words, rejection.0) {
                unknown.insert(rejection.0.span.clone());
            }
            let may_be_header = rejection.0.span == words[0].span;
            // Lines with the same keyword tend to repeat a mistake.
            rejections.extend(keywords.insert(&words[0].text).then_some(rejection));
            if may_be_header {
                break;
            }
        }
    }
    rejections.extend(continuation);
    rejections.extend(lines::without_table(haproxy));
    rejections.extend(haproxy.sections.iter().filter_map(lines::late_connection));
    rejections.extend(haproxy.sections.iter().filter_map(lines::observes_tcp));
    rejections.extend(http_to_tcp(haproxy));
    rejections.extend(forbidden_program(haproxy));
    rejections.extend(haproxy.sections.iter().filter_map(late_request));
    let listens = |section: &Section| section.values(&["bind"]).chain(section.values(&["stats", "socket"])).count() > 0;
    if rejections.is_empty() && !haproxy.sections.iter().any(listens) {
        let first = haproxy.sections.iter().rev().find_map(|section| section.header.first());
        let (reason, help) = (
            text!("он не слушает ни одного порта", "it listens on no port"),
            text!("добавьте `bind *:5432`", "add `bind *:5432`"),
        );
        rejections.extend(first.map(|word| (word, reason, help)));
    }
    let problem = |(word, reason, help): Rejection<'_>| {
        let (major, minor) = keywords::VERSION;
        let problem = match unknown.contains(&word.span) {
            true => rejected_unless_newer(&format!("HAProxy {major}.{minor}"), &reason),
            false => rejected_by_haproxy(&reason).doubtful_if(is_mark(&word.text)),
        };
        problem.on(&haproxy.file, word.span.clone()).advice(help)
    };
    rejections.into_iter().map(problem).collect()
}

/// Reports a section for HTTP that leads to one for TCP.
fn http_to_tcp(haproxy: &Haproxy) -> Option<Rejection<'_>> {
    let is_http = |section: &Section| section.values(&["mode", "http"]).next().is_some();
    // Without these, a section has only the mode that it sets itself.
    if haproxy.sections.iter().any(|section| section.kind() == "defaults" && is_http(section)) {
        return None;
    }
    let backends = haproxy.sections.iter().filter(|section| section.kind() == "backend" && !is_http(section));
    let for_tcp: HashSet<&str> = backends.map(Section::name).collect();
    let is_used = |section: &&Section| is_http(section) && section.values(&["disabled"]).next().is_none();
    let lines = haproxy.sections.iter().filter(is_used).flat_map(|section| &section.lines);
    let mut targets =
        lines.filter(|words| has("default_backend use_backend", &words[0].text)).filter_map(|words| words.get(1));
    let word = targets.find(|word| for_tcp.contains(word.text.as_str()))?;
    let reason =
        text!("раздел с `mode http` ведёт к разделу для TCP", "a section with `mode http` leads to one for TCP");
    Some((
        word,
        reason,
        text!(
            "для PostgreSQL нужен свой `frontend` с `mode tcp`",
            "PostgreSQL needs its own `frontend` with `mode tcp`"
        ),
    ))
}

/// Reports a request of a health check after its answer.
fn late_request(section: &Section) -> Option<Rejection<'_>> {
    // Without this option, HAProxy ignores the rules.
    section.values(&["option", "httpchk"]).next()?;
    let rules: Vec<&Word> = section.values(&["http-check"]).filter_map(<[Word]>::first).collect();
    let pair =
        rules.windows(2).find(|pair| ["expect", "send"].contains(&pair[0].text.as_str()) && pair[1].text == "send")?;
    let reason = text!("`http-check send` стоит после `{}`", "`http-check send` comes after `{}`", pair[0].text);
    Some((
        pair[1],
        reason,
        text!("оставьте один `send`, а `expect` напишите после него", "keep one `send`, and write `expect` after it"),
    ))
}

fn header<'a>(section: &'a Section, seen: &mut HashSet<(bool, &'a str)>) -> Checked<'a> {
    let (kind, name) = (section.kind(), section.name());
    let Some(first) = section.header.first().filter(|_| PROXIES[1..].contains(&kind)) else { return Ok(()) };
    let is_twice =
        (kind != "frontend" && !seen.insert((true, name))) | (kind != "backend" && !seen.insert((false, name)));
    let reason = match name {
        "" => text!("у раздела нет имени", "the section has no name"),
        _ if is_twice => text!("раздел `{name}` уже есть", "there is already a section `{name}`"),
        _ => return Ok(()),
    };
    Err((first, reason, text!("дайте каждому разделу своё имя", "give each section its own name")))
}

/// The word after the one at `place`.
pub(crate) fn value(words: &[Word], place: usize) -> Result<&Word, Rejection<'_>> {
    let keyword = &words[place];
    let missing = || {
        (
            keyword,
            text!("у `{}` нет значения", "`{}` has no value", keyword.text),
            text!("допишите его", "add its value"),
        )
    };
    words.get(place + 1).ok_or_else(missing)
}

/// Checks that the word after the one at `place` is in a list.
pub(crate) fn one_of<'a>(words: &'a [Word], place: usize, list: &'static str) -> Checked<'a> {
    let word = value(words, place)?;
    if has(list, &word.text) || word.text.contains('$') {
        return Ok(());
    }
    let help = nearest(&word.text, list.split(' '))
        .map_or_else(|| text!("допустимы {}", "valid values: {}", listed(list.split(' '))), did_you_mean);
    Err((
        word,
        text!("`{}` недопустимо после `{}`", "`{}` is not valid after `{}`", word.text, words[place].text),
        help,
    ))
}

pub(crate) fn invalid<'a>(word: &'a Word, example: &str) -> Rejection<'a> {
    (
        word,
        text!("`{}` здесь недопустимо", "`{}` is not valid here", word.text),
        text!("напишите, например, `{example}`", "write, for example, `{example}`"),
    )
}

/// Whether an address is not certainly wrong.
fn has_valid_port(address: &str) -> bool {
    // HAProxy 2.6 ignores what follows the digits.
    let is_number =
        |text: &str| text.split(|c: char| !c.is_ascii_digit()).next().unwrap_or(text).parse::<u16>().is_ok();
    let is_port = |port: &str| port.trim_start_matches(['+', '-']).split('-').all(is_number);
    address.contains(['$', '/', '@']) || address.rsplit_once(':').is_some_and(|(_, port)| is_port(port))
}

/// Whether a word is a method for `init-addr`, or an address.
fn is_lookup(method: &str) -> bool {
    has("last libc none", method) || method.contains(['.', ':']) || method.is_empty()
}

/// Reports a check by a program, which the section `global` must allow.
fn forbidden_program(haproxy: &Haproxy) -> Option<Rejection<'_>> {
    let is_allowed =
        |section: &Section| section.kind() == "global" && section.values(&["external-check"]).next().is_some();
    let mut pools = haproxy.sections.iter().filter(|section| section.values(&["server"]).next().is_some());
    let words = pools.find_map(|section| {
        section
            .lines
            .iter()
            .find(|words| words.len() == 2 && words[0].text == "option" && words[1].text == "external-check")
    })?;
    let reason =
        text!("раздел `global` не разрешает внешние проверки", "the section `global` does not allow external checks");
    let help = text!(
        "добавьте туда `external-check` и `insecure-fork-wanted`",
        "add `external-check` and `insecure-fork-wanted` there"
    );
    (!haproxy.sections.iter().any(is_allowed)).then_some((&words[1], reason, help))
}

struct Rules<'a> {
    text: &'a str,
    backends: HashSet<&'a str>,
    resolvers: HashSet<&'a str>,
    /// Whether the file says anywhere how certificates are verified.
    has_verify: bool,
}

impl Rules<'_> {
    fn line<'a>(&self, section: &Section, words: &'a [Word], servers: &mut HashSet<&'a str>) -> Checked<'a> {
        let (first, kind) = (&words[0], section.kind());
        let keyword = first.text.as_str();
        let (is_of_proxy, is_global) = (has(keywords::PROXY, keyword), has(keywords::GLOBAL, keyword));
        let is_misplaced = match (kind, keyword) {
            ("", _) => true,
            ("global", "stats") => words.get(1).is_some_and(|word| has(keywords::STATS, &word.text)),
            ("global", _) => is_of_proxy && !is_global,
            ("resolvers", _) => ["bind", "server", "option", "mode", "default-server"].contains(&keyword),
            _ if !PROXIES.contains(&kind) => return Ok(()),
            ("defaults", "bind" | "server" | "server-template" | "use_backend" | "stick" | "stick-table") => true,
            ("frontend", "server" | "server-template" | "default-server") => true,
            // HAProxy only warns about these, unless they make a loop.
            ("backend", "default_backend" | "use_backend") => {
                words.get(1).is_none_or(|target| target.text == section.name())
            }
            _ => is_global && !is_of_proxy,
        };
        let own = if kind == "global" { keywords::GLOBAL } else { keywords::PROXY };
        let is_unknown = !is_of_proxy && !is_global && kind != "resolvers";
        let near = is_unknown.then(|| typo(keyword, own.split(' ').chain(SECTIONS))).flatten();
        if near.is_some() || (PROXIES.contains(&kind) && !is_of_proxy && !is_global) {
            let help =
                near.map_or_else(|| text!("исправьте или удалите строку", "correct or remove the line"), did_you_mean);
            return Err((first, text!("неизвестное ключевое слово `{keyword}`", "unknown keyword `{keyword}`"), help));
        }
        if is_misplaced {
            let help = text!(
                "перенесите строку в её раздел или добавьте перед ней его заголовок",
                "move the line to its section, or add that section's header before it"
            );
            return Err((
                first,
                text!("`{keyword}` не может стоять в этом месте", "`{keyword}` is not allowed in this place"),
                help,
            ));
        }
        match (kind, keyword) {
            ("global", "maxconn") => value(words, 0).map(drop),
            ("global", "log") => log_line(words),
            ("global" | "resolvers", _) => Ok(()),
            (_, "server" | "server-template") => self.server(words, servers),
            _ => self.arguments(words),
        }
    }

    fn arguments<'a>(&self, words: &'a [Word]) -> Checked<'a> {
        match words[0].text.as_str() {
            "mode" => one_of(words, 0, keywords::MODES),
            "option" if words.len() == 2 && words[1].text == "pgsql-check" => {
                Err(invalid(&words[1], "option httpchk GET /primary"))
            }
            "option" => one_of(words, 0, keywords::OPTIONS).and_then(|()| {
                words
                    .get(6)
                    .filter(|_| words[1].text == "httpchk")
                    .map_or(Ok(()), |word| Err(invalid(word, "option httpchk GET /primary")))
            }),
            "balance" if words.len() > 1 => one_of(words, 0, keywords::ALGORITHMS),
            "stats" => one_of(words, 0, keywords::STATS).and_then(|()| {
                if has("uri auth refresh", &words[1].text) { value(words, 1).map(drop) } else { Ok(()) }
            }),
            "maxconn" | "retries" => value(words, 0).map(drop),
            "log" if value(words, 0)?.text != "global" && words.len() == 2 => Err(invalid(&words[1], "log global")),
            "log" => log_line(words),
            "timeout" => {
                one_of(words, 0, keywords::TIMEOUTS)?;
                self.time(value(words, 1)?)?;
                words.get(3).map_or(Ok(()), |word| Err(invalid(word, "timeout client 30m")))
            }
            "bind" if !value(words, 0)?.text.split(',').all(has_valid_port) => Err(invalid(&words[1], "bind *:5432")),
            "http-check" | "tcp-check" => check_rule(words),
            "default-server" => self.server_options(&words[1..]),
            "default_backend" | "use_backend" => {
                let name = value(words, 0)?;
                if self.backends.contains(name.text.as_str()) || name.text.contains(['%', '$']) {
                    return Ok(());
                }
                let help = text!("укажите имя раздела `backend`", "use the name of a `backend` section");
                Err((name, text!("раздела `{}` нет", "there is no section `{}`", name.text), help))
            }
            _ => Ok(()),
        }
    }

    fn time<'a>(&self, word: &'a Word) -> Checked<'a> {
        match word.text.contains('$') {
            // Variables are only replaced in double quotes.
            true if self.text.get(word.span.clone()).is_some_and(|written| written.contains('"')) => Ok(()),
            true => Err(invalid(word, &format!("\"{}\"", word.text))),
            false => match milliseconds(&word.text) {
                // A time must fit into 31 bits, which is less than 25 days.
                Some(time) if time >> 31 > 0 => Err(invalid(word, "24d")),
                time => time.map(drop).ok_or_else(|| invalid(word, "5s")),
            },
        }
    }

    fn server<'a>(&self, words: &'a [Word], names: &mut HashSet<&'a str>) -> Checked<'a> {
        let place = if words[0].text == "server" { 2 } else { 3 };
        let example = "server pg1 pg1:5432 check port 8008";
        let address = words.get(place).ok_or_else(|| invalid(&words[words.len() - 1], example))?;
        if (address.text.contains(':') && !has_valid_port(&address.text))
            || has(keywords::SERVER_VALUES, &address.text)
            || address.text == "check"
        {
            return Err(invalid(address, example));
        }
        // A template adds numbers to its name.
        if place == 2 && !names.insert(&words[1].text) {
            let help = text!("дайте каждому серверу своё имя", "give each server its own name");
            return Err((
                &words[1],
                text!("сервер `{}` уже есть", "there is already a server `{}`", words[1].text),
                help,
            ));
        }
        self.server_options(&words[place + 1..])
    }

    fn server_options<'a>(&self, words: &'a [Word]) -> Checked<'a> {
        let mut place = 0;
        while let Some(word) = words.get(place) {
            let option = word.text.as_str();
            if has(keywords::SERVER_VALUES, option) {
                let given = value(words, place)?;
                match option {
                    "inter" | "fastinter" | "downinter" | "slowstart" => self.time(given)?,
                    _ if given.text.contains('$') => {}
                    "rise" | "fall" if !given.text.starts_with(|c: char| ('1'..='9').contains(&c)) => {
                        return Err(invalid(given, "3"));
                    }
                    "on-marked-down" => one_of(words, place, "shutdown-sessions")?,
                    "on-marked-up" => one_of(words, place, "shutdown-backup-sessions")?,
                    "init-addr" if !given.text.split(',').all(is_lookup) => {
                        return Err(invalid(given, "last,libc,none"));
                    }
                    "weight" if given.text.parse::<u32>().is_ok_and(|weight| weight > 256) => {
                        return Err(invalid(given, "100"));
                    }
                    "on-error" => one_of(words, place, "fastinter fail-check sudden-death mark-down")?,
                    "observe" => one_of(words, place, "none layer4 layer7")?,
                    "resolve-prefer" => one_of(words, place, "ipv4 ipv6")?,
                    "verify" => one_of(words, place, "none required")?,
                    // HAProxy creates the section `default` itself.
                    "resolvers" if given.text != "default" && !self.resolvers.contains(given.text.as_str()) => {
                        let help = text!(
                            "добавьте раздел `resolvers {}` со строкой `parse-resolv-conf`",
                            "add the section `resolvers {}` with the line `parse-resolv-conf`",
                            given.text
                        );
                        return Err((given, text!("раздела `{}` нет", "there is no section `{}`", given.text), help));
                    }
                    _ => {}
                }
                place += 1;
            } else if has("ssl check-ssl", option) && !self.has_verify {
                let help = text!("добавьте `ca-file ФАЙЛ` или `verify none`", "add `ca-file FILE` or `verify none`");
                return Err((
                    word,
                    text!("нечем проверить сертификат сервера", "nothing can verify the server's certificate"),
                    help,
                ));
            } else if !has(keywords::SERVER_FLAGS, option)
                && !option.starts_with("no-")
                && !option.starts_with("force-")
                && !option.contains('$')
            {
                let near = nearest(option, keywords::SERVER_FLAGS.split(' ').chain(keywords::SERVER_VALUES.split(' ')));
                let help = near.map_or_else(
                    || text!("параметры пишутся так: `check port 8008`", "options have this form: `check port 8008`"),
                    did_you_mean,
                );
                return Err((
                    word,
                    text!("неизвестный параметр сервера `{option}`", "unknown option of a server: `{option}`"),
                    help,
                ));
            }
            place += 1;
        }
        Ok(())
    }
}

/// Checks `log TARGET [OPTION VALUE]… FACILITY [LEVEL [LEVEL]]`.
fn log_line(words: &[Word]) -> Checked<'_> {
    let example = "log stdout format raw local0 info";
    if value(words, 0)?.text == "global" || words.iter().any(|word| word.text.is_empty() || word.text.contains('$')) {
        return Ok(());
    }
    let mut place = 2;
    while words.get(place).is_some_and(|word| has("len format sample profile", &word.text)) {
        place += 2;
    }
    let Some(facility) = words.get(place) else {
        let reason = text!("в строке `log` нет категории (facility)", "the `log` line has no facility");
        let help = text!("напишите, например, `{example}`", "write, for example, `{example}`");
        return Err((&words[0], reason, help));
    };
    if !has(keywords::FACILITIES, &facility.text) {
        return Err(invalid(facility, example));
    }
    match words[place + 1..].iter().take(2).find(|word| !has(keywords::LEVELS, &word.text)) {
        Some(word) => Err(invalid(word, example)),
        None => Ok(()),
    }
}

fn check_rule(words: &[Word]) -> Checked<'_> {
    one_of(words, 0, keywords::CHECK_RULES)?;
    match words[1].text.as_str() {
        "expect" => {
            // The sign for a negation needs no space after it.
            if !has(keywords::MATCHES, value(words, 1)?.text.trim_start_matches('!')) {
                one_of(words, 1, keywords::MATCHES)?;
            }
            let pattern = value(words, 2)?;
            let is_status =
                pattern.text.chars().all(|c| c.is_ascii_digit() || ",-".contains(c)) || pattern.text.contains('$');
            if words[2].text == "status" && !is_status { Err(invalid(pattern, "200")) } else { Ok(()) }
        }
        _ => Ok(()),
    }
}
