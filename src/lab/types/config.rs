//! The values of the templates for configuration files, `templates/config/NAME.j2`.

use super::{Type, field, optional};

/// The values of `templates/config/NAME.j2`. Nothing is known about those of other templates.
pub fn values(name: &str) -> Type {
    all().into_iter().find(|(template, _)| *template == name).map_or(Type::Any, |(_, values)| values)
}

/// The values of each template.
pub fn all() -> [(&'static str, Type); 11] {
    [
        ("Dockerfile", dockerfile()),
        ("Dockerfile.labrun", dockerfile()),
        ("docker-compose.yml", compose()),
        ("etcd.yml", etcd()),
        ("haproxy.cfg", haproxy()),
        ("log4j.properties", zookeeper()),
        ("logback.xml", zookeeper()),
        ("patroni.yml", Type::record([field("patroni", Type::map(Type::Any), "the node's Patroni configuration")])),
        ("pgbackrest.conf", pgbackrest()),
        ("pgbouncer.ini", pgbouncer()),
        ("zoo.cfg", zookeeper()),
    ]
}

fn dockerfile() -> Type {
    Type::record([
        field("image", Type::Text, "the base image"),
        field("files", Type::list(Type::Text), "the configuration files to copy"),
        optional("dcs", Type::Text, "the extra of Patroni's package for the store: `zookeeper` or `etcd3`"),
        field("backups", Type::Bool, "whether the lab has a repository for backups"),
        optional("upgrade", Type::Number, "the version of PostgreSQL to install in addition"),
    ])
}

fn compose() -> Type {
    let port = Type::record([
        field("host_port", Type::Number, "the host's port"),
        field("node_port", Type::Number, "the container's port"),
    ]);
    let service = Type::record([
        field("name", Type::Text, "its name"),
        field("image", Type::Text, "its image"),
        field("environment", Type::map(Type::Any), "its environment"),
        field("volumes", Type::list(Type::Text), "its volumes"),
        field("publish", Type::list(port), "its published ports"),
        field("needs", Type::map(Type::Text), "its dependencies with their conditions"),
        optional("dockerfile", Type::Text, "its Dockerfile, if it is built"),
        optional("command", Type::Text, "its command"),
        optional("health", Type::list(Type::Text), "its health check"),
    ]);
    Type::record([
        field("services", Type::list(service), "the services"),
        field("volumes", Type::list(Type::Text), "the named volumes"),
        field("disks", Type::map(Type::Number), "the size in MiB of each volume that is limited"),
    ])
}

fn haproxy() -> Type {
    let settings = Type::record([
        field("maxconn", Type::Number, "`maxconn`"),
        field("server_maxconn", Type::Number, "`maxconn` of a server"),
        field("retries", Type::Number, "`retries`"),
        field("timeout_client", Type::Text, "`timeout client`"),
        field("timeout_connect", Type::Text, "`timeout connect`"),
        field("timeout_server", Type::Text, "`timeout server`"),
        field("timeout_check", Type::Text, "`timeout check`"),
        field("mode", Type::Text, "`mode` of the entry point: `tcp` or `http`"),
        field("check", Type::Text, "the kind of the health check: `http` or `tcp`"),
        field("check_method", Type::Text, "the method of the health check"),
        field("check_path", Type::Text, "the path of the health check"),
        field("check_expect", Type::Text, "the expected response of the health check"),
        field("inter", Type::Text, "`inter`"),
        field("fall", Type::Number, "`fall`"),
        field("rise", Type::Number, "`rise`"),
        field("shutdown_sessions", Type::Bool, "whether to close the sessions of a server that is down"),
        field("route", Type::Word(&["checks", "store"]), "how HAProxy learns that another node is the leader"),
    ]);
    let server = Type::record([
        field("name", Type::Text, "its name"),
        field("address", Type::Text, "its address"),
        field("sql_port", Type::Number, "the port for sessions"),
        field("rest_port", Type::Number, "the port for health checks, by default that of its REST API"),
        field("is_checked", Type::Bool, "whether HAProxy checks it"),
        field("check_tls", Type::Bool, "whether the check uses TLS"),
    ]);
    let port = Type::record([
        field("name", Type::Text, "its name"),
        field("port", Type::Number, "its port"),
        field("settings", settings.clone(), "its settings"),
        field("servers", Type::list(server.clone()), "its servers"),
    ]);
    Type::record([
        field("settings", settings, "the node's settings"),
        optional("socket", Type::Text, "the runtime socket, if `labrun-agent route` informs HAProxy"),
        field("bind", Type::Text, "the address to listen on"),
        field("sql_port", Type::Number, "the port for SQL"),
        field("stats_port", Type::Number, "the port of the statistics page"),
        field("servers", Type::list(server), "the servers, by default all PostgreSQL nodes"),
        field("ports", Type::list(port), "the other entry points"),
    ])
}

fn pgbouncer() -> Type {
    let to = Type::record([
        field("address", Type::Text, "the address of that node"),
        field("port", Type::Number, "its port"),
    ]);
    Type::record([
        field("settings", Type::map(Type::Any), "the node's settings, with their names in the file"),
        field("bind", Type::Text, "the address to listen on"),
        field("port", Type::Number, "its port"),
        field("to", to, "where it connects: HAProxy or a PostgreSQL node"),
        field("auth_type", Type::Text, "how clients log in"),
        field("auth_file", Type::Text, "the file with the superuser's password"),
        field("superuser", Type::Text, "the superuser"),
    ])
}

fn pgbackrest() -> Type {
    Type::record([
        field("stanza", Type::Text, "the name of the cluster in the repository"),
        field("repository", Type::Text, "the folder of the repository"),
        field("data_dir", Type::Text, "PostgreSQL's data directory"),
        field("lock_dir", Type::Text, "the folder for pgBackRest's locks"),
    ])
}

fn etcd() -> Type {
    let server = Type::record([field("name", Type::Text, "its name"), field("address", Type::Text, "its address")]);
    Type::record([
        field("settings", Type::map(Type::Number), "the node's settings, with their names in the file"),
        field("name", Type::Text, "the node's name"),
        field("data_dir", Type::Text, "the folder for its data"),
        field("client_port", Type::Number, "its port for clients"),
        field("peer_port", Type::Number, "its port for the other servers"),
        field("address", Type::Text, "its address"),
        field("members", Type::list(server), "all servers"),
    ])
}

fn zookeeper() -> Type {
    let settings = Type::record([
        optional("tickTime", Type::Number, "`tickTime`"),
        optional("initLimit", Type::Number, "`initLimit`"),
        optional("syncLimit", Type::Number, "`syncLimit`"),
        optional("minSessionTimeout", Type::Number, "`minSessionTimeout`"),
        optional("maxSessionTimeout", Type::Number, "`maxSessionTimeout`"),
    ]);
    let server = Type::record([
        field("id", Type::Number, "its id"),
        field("address", Type::Text, "its address"),
        field("peer_port", Type::Number, "its port for followers"),
        field("election_port", Type::Number, "its port for elections"),
    ]);
    Type::record([
        field("settings", settings, "the node's settings"),
        field("data_dir", Type::Text, "the folder for its data"),
        field("client_port", Type::Number, "its port for clients"),
        field("address", Type::Text, "its address"),
        field("ensemble", Type::list(server), "all servers"),
    ])
}
