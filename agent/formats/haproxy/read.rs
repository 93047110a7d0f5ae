//! Reads the sections of a configuration.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use super::check::CheckLines;
use super::words::{Word, lines};
use super::{Bind, Configuration, Pool, Server};

/// The words that start a section in HAProxy 2.4 and later. Some sections can contain `server` and `bind` lines that do
/// not lead to PostgreSQL (`peers`, `ring`, `log-forward`), so none may be taken for a part of the section before it.
pub const SECTIONS: [&str; 23] = [
    "acme",
    "backend",
    "cache",
    "crt-store",
    "defaults",
    "fcgi-app",
    "frontend",
    "global",
    "healthcheck",
    "http-errors",
    "http-hardening",
    "listen",
    "log-forward",
    "log-profile",
    "loggers",
    "mailers",
    "namespace_list",
    "peers",
    "program",
    "resolvers",
    "ring",
    "traces",
    "userlist",
];

/// The settings of a section, at first those inherited from `defaults`.
#[derive(Debug, Default, Clone)]
struct State {
    check: CheckLines,
    server: ServerOptions,
    check_timeout: Option<String>,
    /// The `healthcheck` section of its first server that names one.
    named_check: Option<String>,
    /// The location of `mode http`; `None` for `mode tcp`, which is the default.
    http: Option<Range<usize>>,
}

/// The settings in the `defaults` sections.
#[derive(Debug, Default)]
struct Defaults {
    by_name: HashMap<String, State>,
    /// The last section, which applies to all sections after it that do not name another one.
    last: State,
}

impl Defaults {
    /// The settings that a section starts with: those of `NAME` in `SECTION … from NAME`, or else the last ones. A
    /// `defaults` section without `from` starts with nothing.
    fn of(&self, header: &[Word]) -> State {
        let named = header.windows(2).skip(1).find(|pair| pair[0].text == "from");
        match named.and_then(|pair| self.by_name.get(&pair[1].text)) {
            Some(state) => state.clone(),
            None if header[0].text == "defaults" => State::default(),
            None => self.last.clone(),
        }
    }

    fn set(&mut self, name: &str, state: &State) {
        self.last = state.clone();
        if !name.is_empty() {
            self.by_name.insert(name.to_owned(), state.clone());
        }
    }
}

/// The options of a `server` line and of the `default-server` lines before it. For duplicate options, the last one is
/// used.
#[derive(Debug, Default, Clone)]
struct ServerOptions {
    is_checked: bool,
    has_tls: bool,
    checks_tls: bool,
    check_port: Option<u16>,
    cuts_sessions: bool,
    is_backup: bool,
    timings: BTreeMap<&'static str, String>,
    /// The `healthcheck` section that replaces the check of the pool.
    named_check: Option<String>,
}

impl ServerOptions {
    fn take(&mut self, words: &[Word]) {
        for (at, word) in words.iter().enumerate() {
            let value = || words.get(at + 1).map(|word| word.text.as_str());
            match word.text.as_str() {
                "check" => self.is_checked = true,
                "no-check" => self.is_checked = false,
                "ssl" => self.has_tls = true,
                "check-ssl" => self.checks_tls = true,
                "port" => self.check_port = value().and_then(|port| port.parse().ok()),
                "on-marked-down" => self.cuts_sessions = value() == Some("shutdown-sessions"),
                "backup" => self.is_backup = true,
                "healthcheck" => self.named_check = value().map(str::to_owned),
                other => {
                    let name = ["inter", "fastinter", "downinter", "fall", "rise"].into_iter().find(|it| *it == other);
                    self.timings.extend(name.zip(value().map(str::to_owned)));
                }
            }
        }
    }
}

/// The options that `from` can name, by `be:SECTION` or `srv:SECTION/SERVER`.
#[derive(Debug, Default)]
struct Presets(HashMap<String, ServerOptions>);

impl Presets {
    /// The options of a line in `section`. Without `from`, they begin as `usual`.
    fn options(&self, words: &[Word], section: &str, usual: &ServerOptions) -> ServerOptions {
        let origin = words.first().filter(|word| word.text == "from").and(words.get(1)).map(|word| &*word.text);
        let mut options = match origin {
            None | Some("be:") => Some(usual),
            Some(origin) => {
                self.0.get(origin).or_else(|| self.0.get(&origin.replace("srv:", &format!("srv:{section}/"))))
            }
        }
        .cloned()
        .unwrap_or_default();
        options.take(words);
        options
    }

    /// Applies the words after `default-server`. One with a name leaves the `usual` options alone.
    fn take_default(&mut self, words: &[Word], section: &str, usual: &mut ServerOptions) {
        if let [keyword, name, rest @ ..] = words
            && keyword.text == "name"
        {
            let key = format!("srv:{section}/{}", name.text);
            let options = self.options(rest, section, &self.0.get(&key).cloned().unwrap_or_default());
            self.0.insert(key, options);
        } else {
            *usual = self.options(words, section, usual);
            self.0.insert(format!("be:{section}"), usual.clone());
        }
    }
}

/// A section without servers, whose ports lead to pools.
#[derive(Debug, Default)]
struct Frontend {
    binds: Vec<u16>,
    http: Option<Range<usize>>,
    pools: Vec<String>,
}

/// Parses a configuration. Unknown lines are ignored. `expand` replaces an environment variable with its value.
pub fn read(text: &str, expand: &impl Fn(&str) -> String) -> Configuration {
    let mut read = Configuration { pools: Vec::new(), binds: Vec::new(), has_all_ports: true };
    let mut defaults = Defaults::default();
    let mut frontends: Vec<Frontend> = Vec::new();
    let mut section = (String::new(), State::default());
    let mut name = String::new();
    let mut presets = Presets::default();
    let lines = Vec::from_iter(lines(text, expand));
    let checks = named_checks(&lines);
    for words in lines {
        let first = words[0].text.as_str();
        if SECTIONS.contains(&first) {
            finish(&section, &checks, &mut read.pools);
            section = (first.to_owned(), defaults.of(&words));
            name = words.get(1).filter(|word| word.text != "from").map_or("", |word| &word.text).to_owned();
            if first == "defaults" {
                defaults.set(&name, &section.1);
            }
            match first {
                "listen" | "backend" => {
                    let span = words[0].span.start..words.last().map_or(words[0].span.end, |word| word.span.end);
                    let (check, http) = (section.1.check.check(), section.1.http.clone());
                    let name = name.clone();
                    read.pools.push(Pool { name, span, check, http, servers: Vec::new(), binds: Vec::new() });
                }
                "frontend" => frontends.push(Frontend { http: section.1.http.clone(), ..Frontend::default() }),
                _ => {}
            }
            continue;
        }
        let changed = section.1.take(&words);
        if first == "default-server" {
            presets.take_default(&words[1..], &name, &mut section.1.server);
        }
        if section.0 == "defaults" && changed {
            defaults.set(&name, &section.1);
        }
        let value = words.get(1).map(|word| word.text.clone());
        let pool = matches!(section.0.as_str(), "listen" | "backend").then(|| read.pools.last_mut()).flatten();
        let frontend = (section.0 == "frontend").then(|| frontends.last_mut()).flatten();
        match (first, pool, frontend) {
            ("bind", pool, frontend) => {
                let binds: Vec<Bind> = words.get(1).into_iter().flat_map(ports).collect();
                let ports = || binds.iter().map(|bind| bind.port);
                pool.into_iter().for_each(|pool| pool.binds.extend(ports()));
                frontend.into_iter().for_each(|frontend| frontend.binds.extend(ports()));
                read.has_all_ports &= !binds.is_empty();
                read.binds.extend(binds);
            }
            ("server" | "server-template", Some(pool), _) => {
                let after_address = words.get(if first == "server" { 3 } else { 4 }..).unwrap_or_default();
                let options = presets.options(after_address, &name, &section.1.server);
                section.1.named_check = section.1.named_check.take().or_else(|| options.named_check.clone());
                presets.0.insert(format!("srv:{name}/{}", value.unwrap_or_default()), options.clone());
                pool.servers.extend(server(&words, options));
            }
            ("default_backend" | "use_backend", _, Some(frontend)) => frontend.pools.extend(value),
            ("mode", _, Some(frontend)) => frontend.http.clone_from(&section.1.http),
            _ => {}
        }
    }
    finish(&section, &checks, &mut read.pools);
    for pool in &mut read.pools {
        for frontend in frontends.iter().filter(|frontend| frontend.pools.contains(&pool.name)) {
            pool.binds.extend(&frontend.binds);
            pool.http = pool.http.take().or_else(|| frontend.http.clone());
        }
    }
    read.pools.retain(|pool| !pool.servers.is_empty());
    read
}

/// The `healthcheck` sections by their names.
fn named_checks(lines: &[Vec<Word>]) -> HashMap<String, CheckLines> {
    let sections = lines.chunk_by(|_, next| !SECTIONS.contains(&next[0].text.as_str()));
    let named = sections.filter(|section| section[0][0].text == "healthcheck").filter_map(|section| {
        let mut check = CheckLines::default();
        section[1..].iter().for_each(|words| _ = check.take(words));
        Some((section[0].get(1)?.text.clone(), check))
    });
    named.collect()
}

/// Applies the settings that a section has at its end to its pool, because their order does not matter.
fn finish((section, state): &(String, State), checks: &HashMap<String, CheckLines>, pools: &mut [Pool]) {
    let Some(pool) = pools.last_mut().filter(|_| matches!(section.as_str(), "listen" | "backend")) else { return };
    let check = state.named_check.as_ref().and_then(|name| checks.get(name)).unwrap_or(&state.check);
    (pool.check, pool.http) = (check.check(), state.http.clone());
    for server in &mut pool.servers {
        check.connect(server);
        server.timings.extend(state.check_timeout.clone().map(|time| ("timeout check", time)));
    }
}

impl State {
    /// Applies a line that later sections can inherit, and returns whether it is one.
    fn take(&mut self, words: &[Word]) -> bool {
        match (words[0].text.as_str(), words.get(1)) {
            ("mode", Some(mode)) => self.http = (mode.text == "http").then(|| words[0].span.start..mode.span.end),
            ("timeout", Some(kind)) if kind.text == "check" => {
                self.check_timeout = words.get(2).map(|it| it.text.clone())
            }
            // Its options can depend on other sections.
            ("default-server", _) => {}
            _ => return self.check.take(words),
        }
        true
    }
}

/// `server NAME ADDRESS[:PORT] …`, or `server-template NAME COUNT ADDRESS[:PORT] …`, where the address means all
/// containers of a service.
fn server(words: &[Word], options: ServerOptions) -> Option<Server> {
    let place = if words[0].text == "server" { 2 } else { 3 };
    let (name, address) = (words.get(1)?, words.get(place)?);
    let (host, port) = match address.text.rsplit_once(':') {
        Some((host, port)) => (host, port.parse().ok()),
        None => (address.text.as_str(), None),
    };
    Some(Server {
        name: name.text.clone(),
        host: host.trim_matches(['[', ']']).to_owned(),
        port,
        checked: options.is_checked,
        // TLS for sessions also applies to health checks, unless they have their own port.
        checks_tls: options.checks_tls || (options.has_tls && options.check_port.is_none()),
        check_port: options.check_port,
        cuts_sessions: options.cuts_sessions,
        backup: options.is_backup,
        timings: options.timings,
        span: words[0].span.start..words.last()?.span.end,
        address_span: address.span.clone(),
    })
}

/// The ports of `bind [ADDRESS]:PORT[,…]`.
fn ports(word: &Word) -> impl Iterator<Item = Bind> {
    let port = |part: &str| part.rsplit_once(':')?.1.parse().ok();
    word.text.split(',').filter_map(port).map(|port| Bind { port, span: word.span.clone() })
}
