//! Compares the availability of labrun-agent and Patroni, when an ordinary event meets one other thing that is in trouble.
//!
//! In each case, a cluster of each agent undergoes the same at the same time. labrun-agent must lose no more writes than
//! Patroni, and must accept writes again if Patroni does. The times are only reported.

mod cases;
mod side;
mod trouble;

use std::io::Write;

use self::cases::{Case, Event, State, Thing};
use self::side::{Outcome, Side};
use self::trouble::Trouble;
use crate::harness::store::Server;
use crate::harness::{Program, Stage, stage, until};
use crate::select::{Scenario, Traits};

/// A scenario for each case.
pub fn scenarios() -> Vec<Scenario> {
    let scenario = |case: Case| Scenario {
        name: case.to_string().leak(),
        module: "availability",
        traits: Traits { labrun: true, ctl: true, etcd: true, ..Traits::NONE },
        perform: |name, cast, store, ctl| stage::perform(name, cast, store, ctl, compare),
    };
    cases::all().into_iter().map(scenario).collect()
}

async fn compare(stage: &Stage) {
    let case = cases::all().into_iter().find(|case| case.to_string() == stage.name).unwrap();
    let store = stage.ensemble(3).await;
    let settings = trouble::settings(stage);
    let (ours, patronis) = tokio::join!(
        Side::start(stage, case, Program::Labrun, &store, &settings),
        Side::start(stage, case, Program::Patroni, &store, &settings),
    );

    let standbys: Vec<_> = [&ours, &patronis].into_iter().filter_map(Side::troubled_standby).collect();
    let trouble = Trouble::begin(stage, case, &standbys);
    let (is_ours_writable, is_patronis_writable) = tokio::join!(ours.adapts(), patronis.adapts());
    assert!(is_ours_writable || !is_patronis_writable, "the trouble alone stops only labrun-agent's writes");

    if case.event == Event::StoreReturns {
        let servers = reachable_servers(case, &store);
        servers.iter().for_each(Server::stop);
        for side in [&ours, &patronis] {
            until("the leader has given up its lease", async || side.has_no_primary().await).await;
        }
        servers.iter().for_each(Server::launch);
    }
    let (our_course, patronis_course) = tokio::join!(ours.undergo_event(), patronis.undergo_event());
    drop(trouble);

    let (ours, patronis) = tokio::join!(ours.outcome(our_course), patronis.outcome(patronis_course));
    report(case, &ours, &patronis);
    assert!(ours.lost <= patronis.lost, "labrun-agent has lost more writes");
    assert!(ours.outage.is_some() || patronis.outage.is_none(), "only labrun-agent has stopped the writes");
}

fn reachable_servers(case: Case, store: &[Server]) -> &[Server] {
    let is_first_out = case.thing == Thing::StoreServer && case.state != State::Slow;
    if is_first_out { &store[1..] } else { store }
}

/// Prints the result, and appends it to the file `LABRUN_AVAILABILITY`, if that is set.
fn report(case: Case, ours: &Outcome, patronis: &Outcome) {
    let Case { event, setup, thing, state } = case;
    let line = format!("{event:?}\t{setup:?}\t{thing:?}\t{state:?}\t{ours}\t{patronis}\n");
    eprint!("{line}");
    if let Some(path) = std::env::var_os("LABRUN_AVAILABILITY") {
        let mut file = std::fs::OpenOptions::new().create(true).append(true).open(path).unwrap();
        file.write_all(line.as_bytes()).unwrap();
    }
}
