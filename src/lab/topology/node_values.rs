//! What expressions can read about the nodes of a deployment.

use crate::expr::types::{Type, field, or_none};

/// `nodes`: what depends on the backend, by node.
pub fn nodes() -> Type {
    Type::map(Type::record([
        field("address", Type::Text, "the IP address at which other nodes reach it"),
        field("ports", Type::map(Type::Number), "its ports by name"),
        or_none("dir", Type::Text, "the folder in which `exec` steps run on it, if labrun chooses that"),
        or_none("data_dir", Type::Text, "PostgreSQL's data directory"),
        or_none("bin_dir", Type::Text, "the folder of the PostgreSQL programs with which it was deployed"),
        or_none("new_bin_dir", Type::Text, "the same for the new version, in a lab with `upgrade`"),
        or_none("certificates", Type::Text, "the folder of its certificates, in a lab with `certificates`"),
        field("can_recreate", Type::Bool, "whether the fault `recreate` is possible and allowed"),
    ]))
}

/// `to`: the node that a command is meant for.
pub fn addressee() -> Type {
    Type::record([
        field("name", Type::Text, "its name"),
        field("address", Type::Text, "the address at which other nodes reach it"),
        field("ports", Type::map(Type::Number), "its ports by name"),
    ])
}
