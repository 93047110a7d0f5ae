//! What depends on PostgreSQL's major version.

use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};

use super::durable;
use crate::config::Parameters;

/// As in docs/operators/versions.md.
const TESTED: std::ops::RangeInclusive<u32> = 13..=19;

/// Warns once. `version` is 150020 for 15.20.
pub(super) fn warn_if_untested(version: u32) {
    static LAST: AtomicU32 = AtomicU32::new(0);
    let major = version / 10_000;
    if is_new_and_untested(major, &LAST) {
        tracing::warn!("this agent was not tested with PostgreSQL {major}: try a switchover before you rely on it");
    }
}

fn is_new_and_untested(major: u32, last: &AtomicU32) -> bool {
    last.swap(major, Ordering::Relaxed) != major && !TESTED.contains(&major)
}

/// Adds the defaults that differ between versions. The version is read each time, because an upgrade replaces the data.
pub(super) fn with_defaults(parameters: &Parameters, data_dir: &Path) -> Parameters {
    // Since PostgreSQL 19, the same value holds half as many locks.
    let locks = if durable::major_version(data_dir) >= Some(19) { "128" } else { "64" };
    let mut parameters = parameters.clone();
    parameters.entry("max_locks_per_transaction".into()).or_insert_with(|| locks.into());
    parameters
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_untested_version_is_reported_once() {
        let last = AtomicU32::new(0);
        assert_eq!([19, 20, 20].map(|major| is_new_and_untested(major, &last)), [false, true, false]);
    }

    #[test]
    fn the_default_follows_the_data_directory_and_a_configured_value_stays() {
        let (dir, name) = (tempfile::tempdir().unwrap(), "max_locks_per_transaction");
        for (version, default) in [("18\n", "64"), ("19\n", "128"), ("20\n", "128")] {
            std::fs::write(dir.path().join("PG_VERSION"), version).unwrap();
            assert_eq!(with_defaults(&Parameters::new(), dir.path())[name], default);
            assert_eq!(with_defaults(&[(name.into(), "64".into())].into(), dir.path())[name], "64");
        }
    }
}
