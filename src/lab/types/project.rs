//! `project`: the compose project, as answers to control questions read it.

use super::{Type, field, or_none};

/// `project`.
pub fn project() -> Type {
    let dockerfile = Type::record([
        field("path", Type::Text, "its path"),
        or_none("base", Type::Text, "the image of its last `FROM`"),
        field("copies", Type::list(copy()), "the files that it copies from the project"),
    ]);
    Type::record([
        or_none("compose", Type::Text, "the path of the compose file; `none` if there is no readable one"),
        field("services", Type::list(service()), "its services"),
        field("dockerfiles", Type::list(dockerfile), "the Dockerfiles of its services"),
        field("files", Type::list(file()), "the other files"),
    ])
}

/// `project_facts`.
pub(super) fn project_facts() -> Type {
    Type::record([
        field("images", Type::list(built_image()), "the images that it builds"),
        field("settings", Type::list(settings_source()), "from where the nodes with Patroni get their settings"),
        or_none("bootstrap", place(), "the first section `bootstrap.dcs` in these settings"),
        field("ports", Type::list(listed_port()), "the ports of its nodes, as far as the files show them"),
    ])
}

fn built_image() -> Type {
    let build = Type::record([field("service", Type::Text, "the service"), field("at", place(), "its `build`")]);
    Type::record([
        or_none("name", Type::Text, "its name, unless Compose chooses it"),
        field("builds", Type::list(build), "the services that build it"),
        field("services", Type::list(Type::Text), "the services that run it"),
        or_none("dockerfile", Type::Text, "its Dockerfile, if that is one file of the project"),
        field("is_always_built", Type::Bool, "whether it has `pull_policy: build`"),
    ])
}

fn settings_source() -> Type {
    Type::record([
        field("kind", Type::Word(&["copied", "mounted", "variables"]), "how it gets into the containers"),
        or_none("path", Type::Text, "the file"),
        field("is_script", Type::Bool, "whether that is a start script"),
        field("at", place(), "the `COPY`, the mount or the first variable"),
        field("services", Type::list(Type::Text), "the services that get their settings from it"),
    ])
}

fn listed_port() -> Type {
    let publication = Type::record([
        or_none("host", Type::Text, "the host's address and port, unless the engine chooses the port"),
        field("at", place(), "its line"),
    ]);
    Type::record([
        field("service", Type::Text, "the service"),
        field("number", Type::Number, "the container's port"),
        field("purpose", Type::Word(&["sql", "rest", "entry_point"]), "what it is for"),
        field("published", Type::list(publication), "its entries under `ports`"),
        or_none("exposed", place(), "its entry under `expose`"),
    ])
}

/// A location in a file, for `line`.
pub(super) fn place() -> Type {
    Type::record([field("file", Type::Text, "the file"), field("line", Type::Number, "the line")])
}

/// A file of the project.
pub(super) fn file() -> Type {
    let patroni = Type::record([
        field("config_key", Type::Text, "the key in the store with the dynamic configuration"),
        field("bootstrap_dcs", Type::list(Type::Text), "the settings under `bootstrap.dcs`"),
    ]);
    Type::record([
        field("path", Type::Text, "its path"),
        field("reaches", Type::Word(&["copied", "mounted", "nowhere"]), "how it gets into a container"),
        or_none("at", place(), "the line that copies or mounts it"),
        field("services", Type::list(Type::Text), "the services that contain it"),
        or_none("target", Type::Text, "its path in the container"),
        or_none("patroni", patroni, "its settings, if it is a configuration file of Patroni"),
    ])
}

fn copy() -> Type {
    Type::record([
        field("source", Type::Text, "the source, as written"),
        field("destination", Type::Text, "the destination, as written"),
        field("target", Type::Text, "the path in the image"),
        field("at", place(), "its line"),
    ])
}

/// The directives that list ports.
pub(super) const DIRECTIVES: &[&str] = &["ports", "expose"];

fn service() -> Type {
    let port = Type::record([
        field("directive", Type::Word(DIRECTIVES), "the list that contains it"),
        field("container", Type::Text, "the container's port"),
        or_none("host", Type::Text, "the host's port"),
        or_none("host_ip", Type::Text, "the host's address"),
        field("at", place(), "its line"),
    ]);
    let volume = Type::record([
        or_none("source", Type::Text, "a path of the project, or a volume"),
        field("target", Type::Text, "the path in the container"),
        field("at", place(), "its line"),
    ]);
    let need = Type::record([
        field("service", Type::Text, "the service"),
        or_none("condition", Type::Text, "the condition"),
        field("at", place(), "its line"),
    ]);
    Type::record([
        field("name", Type::Text, "its name"),
        field("at", place(), "the line of its name"),
        or_none("build", place(), "the line of `build`"),
        or_none("dockerfile", Type::Text, "its Dockerfile"),
        or_none("context", Type::Text, "its build context"),
        field("build_args", Type::map(Type::Text), "its build arguments"),
        or_none("image", Type::Text, "its image"),
        or_none("pull_policy", Type::Text, "`pull_policy`"),
        or_none("container_name", Type::Text, "`container_name`"),
        or_none("hostname", Type::Text, "`hostname`"),
        field("command", Type::list(Type::Text), "`command`, as words"),
        field("ports", Type::list(port), "the entries of `ports` and `expose`"),
        field("volumes", Type::list(volume), "the entries of `volumes`"),
        field("environment", Type::map(Type::Text), "the variables of `environment` and of `env_file`"),
        field("depends_on", Type::list(need), "its dependencies"),
        field("networks", Type::list(Type::Text), "its networks"),
    ])
}
