//! The values of the templates for configuration files, `templates/config/NAME.j2`.

use crate::expr::types::{Type, field, optional};
use crate::kinds::KINDS;

/// The values of `templates/config/NAME.j2`. Nothing is known about those of other templates.
pub fn values(name: &str) -> Type {
    all().into_iter().find(|(template, _)| *template == name).map_or(Type::Any, |(_, values)| values)
}

/// The values of each template, in the order of their names.
pub fn all() -> Vec<(&'static str, Type)> {
    let of_kinds = KINDS.into_iter().flat_map(|kind| kind.templates).map(|(name, values)| (*name, values()));
    let mut all: Vec<_> = of_kinds.chain([("docker-compose.yml", compose())]).collect();
    all.sort_by_key(|(name, _)| *name);
    all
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
        optional("expose", Type::Number, "the port of Patroni's REST API, unless it is published"),
        optional("dockerfile", Type::Text, "its Dockerfile, if it is built"),
        optional("context", Type::Text, "the folder from which it is built, if that is not the project's"),
        optional("entrypoint", Type::Text, "its entry point"),
        optional("command", Type::Text, "its command"),
        optional("user", Type::Text, "its user"),
        optional("working_dir", Type::Text, "its working directory"),
        optional("repeats_build", Type::Bool, "whether an earlier service builds the same image"),
        optional("init", Type::Bool, "whether it has an init process"),
        optional("stop_signal", Type::Text, "the signal that stops it"),
        optional("health", Type::list(Type::Text), "its health check"),
    ]);
    Type::record([
        field("services", Type::list(service), "the services"),
        field("volumes", Type::list(Type::Text), "the named volumes"),
        field("disks", Type::map(Type::Number), "the size in MiB of each volume that is limited"),
    ])
}
