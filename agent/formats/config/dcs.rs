//! The DCS: the store that holds the cluster's keys.

use std::time::Duration;

use super::etcd::{self, Etcd};
use super::reader::Reader;
use super::zookeeper::{self, ZooKeeper};
use super::{Error, Warning};

#[derive(Debug, Clone, PartialEq)]
pub enum Dcs {
    ZooKeeper(ZooKeeper),
    Etcd(Etcd),
}

impl Dcs {
    /// Its name in messages.
    pub fn name(&self) -> &'static str {
        match self {
            Dcs::ZooKeeper(_) => "ZooKeeper",
            Dcs::Etcd(_) => "etcd",
        }
    }

    /// The shortest lease that outlasts every stall which Patroni's lease is certain to outlast. It is at most `ttl`.
    ///
    /// On etcd, Patroni renews its lease once in `loop_wait`, so only `ttl - loop_wait` may be left when a stall begins.
    /// The agent renews after a fifteenth of the lease, and stops PostgreSQL a tenth before its end. That leaves five
    /// sixths, so it needs 1.2 times as much. With the whole `ttl`, a dead leader would be replaced later than Patroni's.
    pub fn shortest_lease(&self, ttl: Duration, loop_wait: Duration) -> Duration {
        match self {
            // Patroni's client renews a session by itself, whatever `loop_wait` is.
            Dcs::ZooKeeper(_) => ttl,
            Dcs::Etcd(_) => {
                let left_at_worst = ttl.saturating_sub(loop_wait).as_secs();
                // etcd grants whole seconds.
                Duration::from_secs((left_at_worst * 6).div_ceil(5)).min(ttl)
            }
        }
    }

    /// The session timeout to request for this `lease`. Etcd deletes the keys of a lease half a second after its end
    /// at the latest.
    pub fn session_timeout(&self, lease: Duration) -> Duration {
        match self {
            Dcs::ZooKeeper(_) => ZooKeeper::session_timeout(lease),
            Dcs::Etcd(_) => lease,
        }
    }

    /// The configured servers, as `host:port`.
    pub fn hosts(&self) -> Vec<String> {
        match self {
            Dcs::ZooKeeper(zookeeper) => zookeeper.hosts.clone(),
            Dcs::Etcd(etcd) => etcd.endpoints.iter().map(ToString::to_string).collect(),
        }
    }
}

/// Sections that Patroni supports and this agent does not.
const UNSUPPORTED: [&str; 5] = ["etcd", "consul", "kubernetes", "raft", "exhibitor"];
const SUPPORTED: &str = "labrun-agent supports ZooKeeper (`zookeeper`) and etcd 3.4 or later (`etcd3`)";
/// Why `etcd` is refused.
pub const ETCD_V2: &str = "means API v2 of etcd, which is not supported. Renaming it to `etcd3` on a running cluster can \
                           create a second primary: follow docs/agent/etcd-v2.md";

pub(super) fn dcs(r: &Reader, warnings: &mut Vec<Warning>) -> Result<Dcs, Error> {
    let (zookeeper, etcd) = (r.get(&["zookeeper"]).is_some(), r.get(&["etcd3"]).is_some());
    let used = if zookeeper { "zookeeper" } else { "etcd3" };
    // Of several stores, Patroni takes the first in the alphabet.
    let first = UNSUPPORTED.into_iter().chain(["etcd3"]).filter(|section| r.get(&[section]).is_some()).min();
    if let Some(other) = first.filter(|first| (zookeeper || etcd) && *first < used) {
        let text = format!(
            "`{other}` is ignored, because `{used}` is configured too. Patroni would use `{other}`: remove the \
             section that the cluster does not use"
        );
        warnings.extend(Warning::of(r.wrong(&[other], "")).map(|place| Warning { text, ..place }));
    }
    // An empty section counts only if there is no other, so that the message is about what is missing in it.
    let named = |section: &str| r.get(&[section]).is_some() || r.nearest(&[section]).is_some();
    match UNSUPPORTED.into_iter().find(|section| named(section)) {
        _ if zookeeper => zookeeper::zookeeper(r).map(Dcs::ZooKeeper),
        _ if etcd => etcd::etcd(r, warnings).map(Dcs::Etcd),
        Some("etcd") => Err(r.wrong(&["etcd"], ETCD_V2)),
        Some(section) => Err(r.wrong(&[section], &format!("is not supported: {SUPPORTED}"))),
        None if named("zookeeper") => zookeeper::zookeeper(r).map(Dcs::ZooKeeper),
        None if named("etcd3") => etcd::etcd(r, warnings).map(Dcs::Etcd),
        None => Err(r.wrong(&["zookeeper"], "or `etcd3` is missing: the section names the servers of the DCS")),
    }
}

/// The setting that lists the servers, for messages about them.
pub(super) fn servers(r: &Reader) -> [&'static str; 2] {
    match r.get(&["zookeeper"]) {
        Some(_) => ["zookeeper", "hosts"],
        None => ["etcd3", etcd::servers(r).unwrap_or("hosts")],
    }
}

#[cfg(test)]
mod tests {
    use super::super::read;
    use super::*;

    /// The reference file with another store. Returns the name of the store and the warnings, or the error.
    fn store(section: &str) -> Result<(&'static str, Vec<String>), String> {
        let reference = include_str!("../../tests/data/postgres0.yml");
        let text = reference.replace("zookeeper:\n  hosts: ['zoo:2181']\n", &format!("{section}\n"));
        let (config, warnings) = read("f", &text, []).map_err(|error| error.to_string())?;
        Ok((config.dcs.name(), warnings.into_iter().map(|warning| warning.text).collect()))
    }

    #[test]
    fn the_section_determines_the_store() {
        let named = |section| store(section).unwrap().0;
        assert_eq!(named("etcd3: {host: a}"), "etcd");
        assert_eq!(named("zookeeper: {hosts: a}"), "ZooKeeper");
        assert_eq!(named("zookeeper:\netcd3: {host: a}"), "etcd", "the first section is empty");
        let (name, warnings) = store("zookeeper: {hosts: a}\netcd3: {host: a}").unwrap();
        assert_eq!(name, "ZooKeeper");
        assert!(warnings.iter().any(|text| text.starts_with("`etcd3` is ignored")), "{warnings:?}");
        let (_, warnings) = store("etcd: {host: a}\netcd3: {host: a}").unwrap();
        assert!(warnings.iter().any(|text| text.contains("Patroni would use `etcd`:")), "{warnings:?}");
    }

    #[test]
    fn only_on_etcd_a_long_loop_wait_shortens_the_lease() {
        let etcd = Dcs::Etcd(Etcd::default());
        let zookeeper = Dcs::ZooKeeper(ZooKeeper::default());
        for (ttl, loop_wait, on_etcd) in [(30, 10, 24), (30, 5, 30), (20, 2, 20), (20, 5, 18), (20, 14, 8)] {
            let ttl = Duration::from_secs(ttl);
            let loop_wait = Duration::from_secs(loop_wait);
            assert_eq!(etcd.shortest_lease(ttl, loop_wait), Duration::from_secs(on_etcd));
            assert_eq!(zookeeper.shortest_lease(ttl, loop_wait), ttl);
        }
    }

    #[test]
    fn other_stores_are_rejected_with_the_supported_ones() {
        for section in UNSUPPORTED {
            let error = store(&format!("{section}: {{host: a}}")).unwrap_err();
            assert!(error.contains(&format!("`{section}` ")) && error.contains("`etcd3`"), "{error}");
        }
        assert!(store("").unwrap_err().contains("`zookeeper` or `etcd3` is missing"));
        assert!(store("zookeeper:").unwrap_err().contains("`zookeeper.hosts` is missing"));
        // A section that is not used does not matter, as before.
        assert_eq!(store("consul: {host: a}\nzookeeper: {hosts: a}").unwrap().0, "ZooKeeper");
    }
}
