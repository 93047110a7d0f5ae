//! Compares labrun-agent with Patroni from PyPI: same YAML, same machine, on ZooKeeper and on etcd.
//!
//! Two or three nodes run with the settings of the reference lab behind HAProxy. Clients write continuously, directly to each
//! node and through the proxy, while faults are injected one after another. The benchmark measures the longest time
//! without an acknowledged write, lost writes, the time to start and to rejoin, and the resources that an idle agent
//! uses. The tables of the page are measured one after the other. Each round has its own cluster; `schedule.rs` decides
//! what they do at the same time.
//!
//! `output/bench/` gets `results.json` (every measurement), `results.md` (all figures), `results.svg` (the chart) and
//! `STORE/logs/`. A table that is complete, from a machine that did nothing else, replaces its section of
//! `docs/benchmark.md`. Run `make bench`.

#[allow(dead_code, unused_imports, reason = "the harness is shared with the conformance suite")]
#[path = "../../tests/conformance/harness/mod.rs"]
mod harness;

mod archive;
mod faults;
mod idle;
mod lab;
mod logs;
mod machine;
mod outage;
mod proxy;
mod results;
mod round;
mod schedule;

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::builder::FalseyValueParser;
use clap::{Parser, ValueEnum};

use archive::{Archive, write};
use harness::network::{self, Network};
use results::figures::{Figures, Refusal};
use results::plan::{COLUMNS, Fault, Part, ROUNDS, Round, Store, Subject, Table, name};
use results::{page, picture, table};
use round::Job;
use schedule::{Phase, Schedule};

/// The folder with the published results.
const DOCS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs");
/// How many clusters run at the same time.
const CLUSTERS: usize = ROUNDS as usize * COLUMNS.len();

/// Compare labrun-agent and Patroni under faults.
#[derive(Parser)]
struct Arguments {
    /// Measure and publish only this table.
    #[arg(long, env = "LABRUN_BENCH_TABLE", value_enum)]
    table: Option<Table>,
    /// The number of rounds.
    #[arg(long, env = "LABRUN_BENCH_ROUNDS", default_value_t = ROUNDS)]
    rounds: u32,
    /// Inject only these faults, separated by commas; `none` for none.
    #[arg(long, env = "LABRUN_BENCH_FAULTS", value_delimiter = ',')]
    faults: Vec<String>,
    /// Measure only these agents.
    #[arg(long, env = "LABRUN_BENCH_SUBJECTS", value_enum, value_delimiter = ',')]
    subjects: Vec<Subject>,
    /// Measure only on this store.
    #[arg(long, env = "LABRUN_BENCH_STORE", value_enum)]
    store: Option<Store>,
    /// How long to observe idle agents, in seconds; 0 to skip this.
    #[arg(long, env = "LABRUN_BENCH_IDLE", default_value_t = 60)]
    idle: u64,
    /// Measure only what is missing in the output folder, has failed, or was disturbed.
    #[arg(long, env = "LABRUN_BENCH_RESUME", value_parser = FalseyValueParser::new())]
    resume: bool,
    /// Measure nothing; create the table and the chart from the figures of an earlier run.
    #[arg(long, env = "LABRUN_BENCH_RENDER", value_parser = FalseyValueParser::new())]
    render: bool,
    /// Write the page to `docs/` even if the measurement is incomplete, but never if the machine was busy.
    #[arg(long, env = "LABRUN_BENCH_DOCS", value_parser = FalseyValueParser::new())]
    docs: bool,
    /// The folder for the results.
    #[arg(long, env = "LABRUN_BENCH_OUTPUT", default_value = concat!(env!("CARGO_MANIFEST_DIR"), "/../output/bench"))]
    output: PathBuf,
    /// The labrun-agent to measure [default: the release build]
    #[arg(long, env = "LABRUN_BENCH_AGENT")]
    agent: Option<PathBuf>,
    /// Cargo passes this to every benchmark.
    #[arg(long, hide = true)]
    bench: bool,
}

impl Arguments {
    fn tables(&self) -> Vec<Table> {
        self.table.map_or_else(|| Table::ALL.to_vec(), |table| vec![table])
    }

    fn faults(&self) -> Vec<Fault> {
        if self.faults.is_empty() {
            return Fault::value_variants().to_vec();
        }
        let parse = |given: &String| {
            Fault::from_str(given, false).unwrap_or_else(|_| {
                let names: Vec<_> = Fault::value_variants().iter().map(name).collect();
                refuse(&format!("unknown fault `{given}`; the faults are: {}", names.join(", ")))
            })
        };
        self.faults.iter().filter(|given| *given != "none").map(parse).collect()
    }

    fn has(&self, subject: Subject) -> bool {
        self.subjects.is_empty() || self.subjects.contains(&subject)
    }

    /// Whether the figures are meant for the page, and not only a trial.
    fn is_for_the_page(&self) -> bool {
        let has_both = self.has(Subject::Labrun) && self.has(Subject::Patroni);
        let has_idle = self.idle > 0 || !self.tables().contains(&Table::Faults);
        self.docs || (self.rounds >= ROUNDS && self.faults.is_empty() && has_idle && has_both)
    }

    /// This program is not optimised, so the agent that Cargo has built with it is not the one to measure.
    fn agent(&self) -> PathBuf {
        let target = Path::new(env!("CARGO_BIN_EXE_labrun-agent")).ancestors().nth(2).expect("it is in target/PROFILE");
        self.agent.clone().unwrap_or_else(|| target.join("release/labrun-agent"))
    }
}

fn main() {
    let arguments = Arguments::parse();
    let archive = Archive::open(&arguments.output);
    if !arguments.render {
        measure(&arguments, &archive);
    }
    let figures = archive.figures();
    if figures.measurements.is_empty() {
        refuse(&format!("{} has no figures. `make bench` measures them.", arguments.output.display()));
    }
    write(&arguments.output, "results.md", &table::long(&figures));
    write(&arguments.output, "results.svg", &picture::svg(&figures));
    for table in arguments.tables() {
        println!("{}", table::short(&figures, table));
    }
    eprintln!("All figures are in {}.", arguments.output.join("results.md").display());
    let mut has_failed = false;
    for table in arguments.tables() {
        let problems = figures.of(table).problems();
        for problem in &problems {
            eprintln!("{problem}");
        }
        has_failed |= !publish(&figures, table, arguments.docs) && !problems.is_empty();
    }
    std::process::exit(has_failed.into());
}

/// Replaces the section of a table in `docs/`, or says why not.
fn publish(figures: &Figures, table: Table, may_be_incomplete: bool) -> bool {
    let (docs, name) = (Path::new(DOCS), name(&table));
    let why = match figures.refusal(table, may_be_incomplete) {
        Some(Refusal::Busy(count)) => format!("the machine was busy during {count} of the measurements"),
        Some(Refusal::Incomplete(count)) => format!("it lacks {count} of the measurements"),
        None => {
            let published = std::fs::read_to_string(docs.join("benchmark.md"));
            let published = published.unwrap_or_else(|error| {
                refuse(&format!("docs/benchmark.md cannot be read: {error}. Restore it; it holds the other tables."))
            });
            write(docs, "benchmark.md", &page::page(figures, &[table], &published));
            if table == Table::Faults {
                write(docs, "benchmark.svg", &picture::svg(figures));
            }
            eprintln!("The table `{name}` is written to docs/benchmark.md.");
            return true;
        }
    };
    eprintln!(
        "The table `{name}` is not written to docs/benchmark.md: {why}. \
         `LABRUN_BENCH_TABLE={name} LABRUN_BENCH_RESUME=true make bench` measures only what is needed."
    );
    false
}

fn measure(arguments: &Arguments, archive: &Archive) {
    let (mut faults, agent) = (arguments.faults(), arguments.agent());
    let machine = machine::describe(&agent);
    check(arguments, &agent);
    if faults.iter().any(|fault| fault.needs_root()) && !can_cut_off() {
        eprintln!("No node is cut off from the network: this needs root, `ip` and `nft`.");
        faults.retain(|fault| !fault.needs_root());
    }
    let earlier = archive.figures();
    if arguments.resume && !earlier.measurements.is_empty() && earlier.machine != machine {
        refuse(&format!("Cannot resume: the figures are from {}, and this is {machine}.", earlier.machine));
    }
    let stores = arguments.store.map_or_else(|| Store::value_variants().to_vec(), |store| vec![store]);
    archive.forget(&arguments.tables(), if arguments.resume { &[] } else { &stores }, machine);
    for table in arguments.tables() {
        measure_table(arguments, archive, table, &stores, &faults);
    }
}

fn measure_table(arguments: &Arguments, archive: &Archive, table: Table, stores: &[Store], faults: &[Fault]) {
    let figures = archive.figures();
    let is_wanted = |part: &Part| match part {
        Part::Start => true,
        Part::Idle => arguments.idle > 0,
        Part::Fault(fault) => faults.contains(fault),
    };
    let missing = |round: Round| {
        let mut parts: Vec<_> = table.parts(round.subject).filter(is_wanted).collect();
        parts.retain(|part| !figures.has(round, *part));
        // Each round begins with another of the faults that run side by side, which evens out the load. The modes keep
        // their order, because each change of the mode takes time.
        if table != Table::Modes {
            let first = parts.partition_point(|part| Phase::of(*part, round.subject) < Phase::Beside);
            let beside = &mut parts[first..];
            beside.rotate_left((round.number as usize - 1) % beside.len().max(1));
        }
        (!parts.is_empty()).then(|| (round, VecDeque::from(parts)))
    };
    let rounds =
        Round::all(arguments.rounds).filter(|round| stores.contains(&round.store) && arguments.has(round.subject));
    let (agent, idle) = (&arguments.agent(), Duration::from_secs(arguments.idle));
    let repeats = arguments.is_for_the_page();
    for batch in rounds.filter_map(missing).collect::<Vec<_>>().chunks_mut(CLUSTERS) {
        // Patroni needs several loops to start, which pass while labrun-agent starts.
        batch.sort_by_key(|(round, _)| round.subject == Subject::Labrun);
        let count: usize = batch.iter().map(|(_, parts)| parts.len()).sum();
        eprintln!("{count} measurements in {} clusters of {} nodes", batch.len(), table.nodes());
        let schedule = &Schedule::new(batch.len());
        std::thread::scope(|scope| {
            for (place, (round, parts)) in batch.iter().cloned().enumerate() {
                scope.spawn(move || Job { table, round, parts, agent, idle, repeats, schedule, place, archive }.run());
            }
        });
    }
}

/// Ends the program if measuring would be in vain.
fn check(arguments: &Arguments, agent: &Path) {
    if arguments.has(Subject::Patroni) && harness::cast::patroni_bin().is_none() {
        refuse("Patroni was not found. Install it with `make patroni`, or set LABRUN_PATRONI_DIR to its folder.");
    }
    if !agent.is_file() {
        refuse(&format!("{} does not exist. `make bench` builds it.", agent.display()));
    }
    let meter = machine::Meter::start();
    std::thread::sleep(Duration::from_secs(3));
    let usage = meter.usage();
    if usage.is_busy() {
        let busy = format!("The machine is busy: other programs use {:.2} cores.", usage.others);
        if arguments.is_for_the_page() {
            refuse(&format!("{busy} Nothing was measured. Try again when they have ended."));
        }
        eprintln!("{busy} The figures will be too high.");
    }
}

fn can_cut_off() -> bool {
    // In a thread of its own, which takes the new network with it.
    let trial = std::thread::spawn(|| {
        network::isolate();
        Network::new().is_ok()
    });
    trial.join().unwrap_or(false)
}

fn refuse(why: &str) -> ! {
    eprintln!("{why}");
    std::process::exit(2);
}
