//! The shape of `labrun drill --json`.

use super::cluster::{Agent, Cluster, OWN_LOGINS};
use crate::shapes::{LANGUAGES, Shapes};

pub fn of_a_drill() {
    let cluster = Cluster::start("sync", Agent::Labrun);
    let mut shapes = Shapes::new("drill");
    for lang in LANGUAGES {
        for flag in ["", "--yes"] {
            let words =
                format!("https://{{db2}}:8008 --entry haproxy={{proxy}}:5000 {OWN_LOGINS} --json --lang {lang}");
            shapes.add(format!("drill {flag}").trim(), &cluster.drill(&format!("{words} {flag}")));
        }
    }
    shapes.compare();
}
