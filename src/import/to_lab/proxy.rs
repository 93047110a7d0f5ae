//! HAProxy's node and settings in the lab: the pool for writes, with its mistakes.

use std::collections::HashSet;

use serde_json::{Map, Value, json};

use super::member::lab_host;
use super::{Differences, ports};
use crate::lab::HealthPath;
use labrun_compose::haproxy::{Check, Haproxy, Pool, Server};
use labrun_compose::kind::last_part;
use labrun_compose::project::Service;
use labrun_compose::routing::{entry, pools};
use labrun_compose::submission::Submission;
use labrun_lab::text;

/// HAProxy's default for `inter`, which differs from that of a lab.
const INTER: &str = "2s";
/// HAProxy's default for `retries`, which differs from that of a lab.
const RETRIES: u32 = 3;

/// The other pools that lead to PostgreSQL, with the names of their entry points in the lab.
fn others<'a>(haproxy: &'a Haproxy, submission: &Submission) -> Vec<(String, &'a Pool)> {
    let Some(main) = entry(haproxy, submission) else { return Vec::new() };
    let mut named: Vec<(String, &Pool)> = Vec::new();
    for pool in pools(haproxy, submission) {
        if std::ptr::eq(pool, main) || pool.binds.first().is_none_or(|port| main.binds.contains(port)) {
            continue;
        }
        let fits = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' };
        let name: String = pool.name.chars().take(40).map(fits).collect();
        let name = name.trim_matches('-');
        let is_free = |name: &str| {
            name.starts_with(|c: char| c.is_ascii_lowercase())
                && !["sql", "stats", "postgres"].contains(&name)
                && named.iter().all(|(other, _)| other != name)
        };
        let name = if is_free(name) { name.to_owned() } else { format!("port-{}", named.len() + 1) };
        named.push((name, pool));
    }
    named
}

/// The node that runs HAProxy.
pub fn node(haproxy: &Haproxy, submission: &Submission, service: &Service, differences: &mut Differences) -> Value {
    let main = entry(haproxy, submission);
    let entry = main.and_then(|pool| pool.binds.first()).copied();
    let others = others(haproxy, submission);
    let is_of_pool = |port: u16| haproxy.pools.iter().any(|pool| pool.binds.contains(&port));
    let stats = haproxy.binds.iter().map(|bind| bind.port).find(|port| Some(*port) != entry && !is_of_pool(*port));
    for pool in &haproxy.pools {
        let is_kept = main.is_some_and(|main| std::ptr::eq(main, pool))
            || others.iter().any(|(_, other)| std::ptr::eq(*other, pool));
        if !is_kept {
            let text = text!(
                "раздел HAProxy `{}`: он не ведёт ко всему кластеру",
                "HAProxy's pool `{}`, because it is not an entry point to the whole cluster",
                pool.name
            );
            differences.left_out.push(text);
        }
    }
    let mut publish = json!({
        "sql": entry.and_then(|port| service.host_port(port)),
        "stats": stats.and_then(|port| service.host_port(port)),
    });
    let mut ports = Map::new();
    let route = main.map(|main| route(service, main));
    for (name, pool) in others {
        publish[&name] = json!(pool.binds.first().and_then(|port| service.host_port(*port)));
        let own_route = Some(self::route(service, pool)).filter(|own| Some(*own) != route);
        ports.insert(name, port((pool, own_route), main, submission, differences));
    }
    let settings = json!({"route": route.filter(|route| *route != "checks")});
    json!({"kind": "haproxy", "ports": ports, "publish": publish, "settings": settings})
}

/// How HAProxy learns about a new leader in this section: from its health checks, or from `labrun-agent route`, if the
/// service runs both.
fn route(service: &Service, pool: &Pool) -> &'static str {
    let mut words = service.command.iter().map(String::as_str).skip_while(|word| last_part(word) != "labrun-agent");
    if words.nth(1) != Some("route") {
        return "checks";
    }
    let options: Vec<&str> = words.take_while(|word| *word != "--").collect();
    let mut sections = options.windows(2).filter(|pair| pair[0] == "--section").map(|pair| pair[1]).peekable();
    if sections.peek().is_none() || sections.any(|section| section == pool.name) { "store" } else { "checks" }
}

/// An additional entry point: the role that its health check selects, or the settings that differ from the main one.
/// `route` is its own way to learn about a new leader, if it has one.
fn port(
    (pool, route): (&Pool, Option<&str>),
    main: Option<&Pool>,
    submission: &Submission,
    differences: &mut Differences,
) -> Value {
    let mut own = of_pool(pool, submission, differences);
    let main = main.map(|main| of_pool(main, submission, &mut Differences::default())).unwrap_or_default();
    let has_own_servers = |pool: &Map<String, Value>| pool.get("servers").is_some_and(|servers| !servers.is_null());
    if !has_own_servers(&own) && has_own_servers(&main) {
        let nodes = submission.members.iter().filter_map(|member| member.service.as_ref());
        own.insert("servers".to_owned(), nodes.map(|service| json!({"node": service.name})).collect());
    }
    let path = own.get("check_path").cloned().unwrap_or(Value::Null);
    own.retain(|key, value| main.get(key) != Some(value));
    own.extend(route.map(|route| ("route".to_owned(), json!(route))));
    let role = match path.as_str().filter(|path| !path.contains('?')).map(HealthPath::of) {
        Some(HealthPath::Primary) => Some("leader"),
        Some(HealthPath::Replica) => Some("replica"),
        Some(HealthPath::Synchronous) => Some("sync_standby"),
        Some(HealthPath::LeaderOrReplica) => Some("any"),
        _ => None,
    };
    match role {
        Some(role) if own.keys().all(|key| key == "check_path") => json!(role),
        _ => {
            // An entry point without any setting would be left out of the lab.
            match pool.check {
                Check::Http { .. } => own.entry("check_path").or_insert(path),
                Check::Connect { .. } => own.entry("check").or_insert(json!("tcp")),
            };
            Value::Object(own)
        }
    }
}

/// The settings of HAProxy.
pub fn settings(haproxy: &Haproxy, submission: &Submission, differences: &mut Differences) -> Value {
    let mut settings = json!(haproxy.settings);
    settings["inter"] = json!(haproxy.settings.inter.as_deref().unwrap_or(INTER));
    settings["retries"] = json!(haproxy.settings.retries.unwrap_or(RETRIES));
    let Some(pool) = entry(haproxy, submission) else { return settings };
    for (key, value) in of_pool(pool, submission, differences) {
        // What a lab does by default is left out.
        let is_usual = matches!(
            (key.as_str(), value.as_str()),
            ("mode", Some("tcp"))
                | ("check", Some("http"))
                | ("check_method", Some("OPTIONS"))
                | ("check_expect", Some("status 200"))
        );
        settings[key] = if is_usual { Value::Null } else { value };
    }
    settings
}

/// The settings of a pool. Those that a lab needs for each entry point are complete.
fn of_pool(pool: &Pool, submission: &Submission, differences: &mut Differences) -> Map<String, Value> {
    let mut settings = Map::new();
    let mut set = |key: &str, value: Value| settings.insert(key.to_owned(), value);
    set("mode", json!(if pool.http.is_some() { "http" } else { "tcp" }));
    match &pool.check {
        Check::Http { method, path, expect, .. } => {
            set("check", json!("http"));
            set("check_path", json!(absolute_path(path, differences)));
            set("check_method", json!(method.to_uppercase()));
            set("check_expect", json!(expect.as_deref().unwrap_or("status 200")));
        }
        Check::Connect { .. } => {
            set("check", json!("tcp"));
        }
    }
    set("shutdown_sessions", json!(pool.servers.iter().all(|server| server.cuts_sessions)));
    set("servers", servers(pool, submission, differences));
    settings
}

/// The servers, or null if there is a correct one for every node: this is the lab's default.
fn servers(pool: &Pool, submission: &Submission, differences: &mut Differences) -> Value {
    if pool.servers.iter().any(|server| server.host.parse::<std::net::IpAddr>().is_ok()) {
        let text = text!(
            "в HAProxy указаны серверы для всех узлов PostgreSQL, потому что у серверов проекта IP-адреса",
            "HAProxy has a server for every PostgreSQL node, because the project's servers have IP addresses"
        );
        differences.changed.push(text);
        return Value::Null;
    }
    if pool.servers.iter().any(|server| server.backup) {
        differences.left_out.push(text!(
            "`backup` у серверов HAProxy: лабораторная использует все серверы одинаково",
            "`backup` of HAProxy's servers: the lab uses all servers equally"
        ));
    }
    let (mut servers, mut names) = (Vec::new(), HashSet::new());
    for server in &pool.servers {
        let node = lab_host(submission, &server.host);
        let mut written = self::server(pool, submission, server);
        // labrun recognizes the servers of nodes by their names.
        let name =
            if names.contains(&node) { lab_host(submission, &format!("{}-server", server.name)) } else { node.clone() };
        if name != node {
            written.insert("name".to_owned(), json!(name));
        }
        names.insert(name);
        written.insert("node".to_owned(), json!(node));
        servers.push(written);
    }
    let is_plain = |server: &Map<String, Value>| server.len() == 1;
    let nodes = submission.members.iter().filter_map(|member| member.service.as_ref());
    let is_default =
        servers.iter().all(is_plain) && nodes.map(|service| &service.name).all(|name| names.contains(name));
    if is_default && names.len() == submission.members.len() { Value::Null } else { json!(servers) }
}

/// The options of a server that differ from the lab's defaults.
fn server(pool: &Pool, submission: &Submission, server: &Server) -> Map<String, Value> {
    let member = submission.service_at(&server.host).and_then(|service| submission.member_of(&service.name));
    let mut written = Map::new();
    // Without a port, HAProxy uses the one that the client connected to.
    let port = server.port.or(pool.binds.first().copied());
    let sql = port.map(|port| ports::of_member(port, member));
    let asked = server.check_port.or(port).map(|port| ports::of_member(port, member));
    written.extend(sql.filter(|port| *port != 5432).map(|port| ("port".to_owned(), json!(port))));
    if server.checked {
        written.extend(asked.filter(|port| *port != 8008).map(|port| ("check_port".to_owned(), json!(port))));
    } else {
        written.insert("check".to_owned(), json!(false));
    }
    written
}

/// HAProxy takes all of `OPTIONS/master` for the path, and Patroni finds the role anywhere in it. A lab needs a real path.
fn absolute_path(written: &str, differences: &mut Differences) -> String {
    let path = written.find('/').map_or_else(|| format!("/{written}"), |start| written[start..].to_owned());
    let text = text!(
        "проверка HAProxy запрашивает `{path}` вместо `{written}`",
        "HAProxy's health check requests `{path}` instead of `{written}`"
    );
    if path != written && !differences.changed.contains(&text) {
        differences.changed.push(text);
    }
    path
}
