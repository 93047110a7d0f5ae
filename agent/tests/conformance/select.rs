//! Selects the scenarios, depending on what is installed and on three variables. `LABRUN_CONFORMANCE` is `basic` (the
//! default: all with labrun-agent only, and a few with mixed clusters), `labrun` (without the mixed ones) or `full` (also
//! all with Patroni only, and all with mixed clusters). `LABRUN_CONFORMANCE_DCS` limits them to one store. With
//! `LABRUN_STORE_SEED`, a scenario for which the store does not matter runs only on the one that this seed chooses.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::Instant;

use libtest_mimic::Trial;
use nix::sched::{CloneFlags, unshare};

use crate::harness::cast::{patroni_bin, patroni_has_etcd, released_agent};
use crate::harness::ctl::Ctl;
use crate::harness::store::Kind;
use crate::harness::{self, Cast, machine};
use crate::table::FOR_ANY_STORE;

/// A row of the table of scenarios.
#[derive(Clone)]
pub struct Scenario {
    pub name: &'static str,
    /// Its file in `scenarios/`.
    pub module: &'static str,
    pub traits: Traits,
    /// Its first argument is the name.
    pub perform: fn(&'static str, Cast, Kind, Ctl),
}

/// The properties of a scenario in the table.
#[derive(Clone)]
pub struct Traits {
    /// It tests a feature or a message of labrun-agent, so it never runs with another cast.
    pub labrun: bool,
    /// Patroni fails it on the first node, so it runs only where that node has labrun-agent.
    pub labrun_first: bool,
    /// It also runs with mixed clusters by default.
    pub mixed: bool,
    /// It uses patronictl, so it needs Patroni regardless of the agent. Without `labrun`, it also runs with
    /// `labrun-agent ctl`.
    pub ctl: bool,
    /// It is about ZooKeeper itself, so it cannot run on another store.
    pub zookeeper: bool,
    /// It is about etcd itself.
    pub etcd: bool,
    /// It runs etcdctl, which is in another package than the server.
    pub etcdctl: bool,
    /// It cuts nodes off, so it gets a network of its own where that is possible.
    pub network: bool,
    /// It cannot run without root and its right to create namespaces, which a container may lack.
    pub root: bool,
    /// It occupies the whole machine, so it runs only if `LABRUN_OVERLOAD_MINUTES` is set.
    pub overload: bool,
    /// It needs an older labrun-agent, so it runs only if `LABRUN_RELEASED_AGENT` is set.
    pub released: bool,
}

impl Traits {
    pub const NONE: Traits = Traits {
        labrun: false,
        labrun_first: false,
        mixed: false,
        ctl: false,
        zookeeper: false,
        etcd: false,
        etcdctl: false,
        network: false,
        root: false,
        overload: false,
        released: false,
    };
}

/// How many scenarios run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    Basic,
    Labrun,
    Full,
}

impl Level {
    /// # Panics
    /// If the variable has another value.
    pub fn from_environment() -> Level {
        match std::env::var("LABRUN_CONFORMANCE").as_deref() {
            Err(_) | Ok("" | "basic") => Level::Basic,
            Ok("labrun") => Level::Labrun,
            Ok("full") => Level::Full,
            Ok(other) => panic!("LABRUN_CONFORMANCE must be basic, labrun or full, not {other:?}"),
        }
    }

    fn includes(self, cast: Cast, traits: &Traits) -> bool {
        match (self, cast) {
            (_, Cast::Labrun) => true,
            (_, Cast::Patroni | Cast::PatroniFirst) if traits.labrun_first => false,
            (Level::Full, _) => !traits.labrun,
            (Level::Basic, Cast::PatroniFirst | Cast::LabrunFirst) => traits.mixed,
            (Level::Basic | Level::Labrun, _) => false,
        }
    }
}

/// # Panics
/// If the variable has another value.
pub fn stores_from_environment() -> Vec<Kind> {
    match std::env::var("LABRUN_CONFORMANCE_DCS").as_deref() {
        Err(_) | Ok("") => vec![Kind::ZooKeeper, Kind::Etcd],
        Ok("zookeeper") => vec![Kind::ZooKeeper],
        Ok("etcd") => vec![Kind::Etcd],
        Ok(other) => panic!("LABRUN_CONFORMANCE_DCS must be zookeeper or etcd, not {other:?}"),
    }
}

/// The tests of this level on these stores, and how many of them are skipped because the machine lacks something.
pub fn trials(scenarios: &'static [Scenario], level: Level, stores: &[Kind]) -> (Vec<Trial>, usize) {
    let (mut trials, mut skipped) = (Vec::new(), 0);
    let is_root = may_create_namespaces();
    for &store in stores {
        let (has_store, has_patroni) = match store {
            Kind::ZooKeeper => (true, patroni_bin().is_some()),
            Kind::Etcd => (machine::program("etcd").is_some(), patroni_has_etcd()),
        };
        let fits = |traits: &Traits| if store == Kind::Etcd { !traits.zookeeper } else { !traits.etcd };
        for cast in [Cast::Labrun, Cast::Patroni, Cast::PatroniFirst, Cast::LabrunFirst] {
            let is_selected = |traits: &Traits| level.includes(cast, traits) && fits(traits);
            for scenario in scenarios.iter().filter(|scenario| is_selected(&scenario.traits)) {
                if chosen_store(scenario, stores).is_some_and(|chosen| chosen != store) {
                    continue;
                }
                let skip = !has_store || ((cast.has_patroni() || scenario.traits.ctl) && !has_patroni);
                let skip = skip || (scenario.traits.root && !is_root);
                let skip = skip || (scenario.traits.etcdctl && machine::program("etcdctl").is_none());
                skipped += usize::from(skip);
                let unwanted = scenario.traits.overload && std::env::var_os("LABRUN_OVERLOAD_MINUTES").is_none();
                let unwanted = unwanted || (scenario.traits.released && released_agent().is_none());
                let has_both = scenario.traits.ctl && !scenario.traits.labrun;
                for (ctl, ending) in [(Ctl::Patroni, "")].into_iter().chain(has_both.then_some((Ctl::Own, "::own_ctl")))
                {
                    let trial = Trial::test(format!("{store}::{cast}::{}{ending}", scenario.name), move || {
                        run(scenario, cast, store, ctl);
                        Ok(())
                    });
                    trials.push(trial.with_ignored_flag(skip || unwanted));
                }
            }
        }
    }
    (trials, skipped)
}

/// The only store on which the scenario runs this time, if one is enough.
fn chosen_store(scenario: &Scenario, stores: &[Kind]) -> Option<Kind> {
    let seed = std::env::var("LABRUN_STORE_SEED").ok()?;
    let traits = &scenario.traits;
    if !FOR_ANY_STORE.contains(&scenario.module) || traits.network || traits.zookeeper || traits.etcd {
        return None;
    }

    let mut hasher = DefaultHasher::new();
    (seed, scenario.name).hash(&mut hasher);
    Some(stores[hasher.finish() as usize % stores.len()])
}

/// Tries it on another thread, so that this one stays in its namespaces.
fn may_create_namespaces() -> bool {
    std::thread::spawn(|| unshare(CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWNET).is_ok()).join().unwrap()
}

/// Runs a scenario. Appends its result to the file `LABRUN_CONFORMANCE_ACCOUNT`, if that is set.
fn run(scenario: &Scenario, cast: Cast, store: Kind, ctl: Ctl) {
    if scenario.traits.network {
        harness::network::isolate();
    }
    let begun = Instant::now();
    let result = catch_unwind(AssertUnwindSafe(|| (scenario.perform)(scenario.name, cast, store, ctl)));
    if let Some(path) = std::env::var_os("LABRUN_CONFORMANCE_ACCOUNT") {
        let outcome = if result.is_ok() { "passed" } else { "failed" };
        let line = format!("{outcome}\t{store}::{cast}::{}\t{:.0} s\n", scenario.name, begun.elapsed().as_secs_f64());
        let mut file = std::fs::OpenOptions::new().create(true).append(true).open(path).unwrap();
        file.write_all(line.as_bytes()).unwrap();
    }
    if let Err(panic) = result {
        resume_unwind(panic);
    }
}
