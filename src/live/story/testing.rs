//! A small story for tests: the leader `pg-master` and the standby `pg-slave` behind one proxy.

use std::collections::BTreeMap;

use jiff::Timestamp;
use labrun_deploy::Deployment;
use labrun_lab::model::{FaultKind, Text};
use labrun_record::outage::{NodeState, Sample, SampleData};
use labrun_record::{NodeFacts, Run};
use labrun_verify::empty_run;

use super::{Fault, Story};

/// A story without events, that began at 0.
pub fn story(now: u64) -> Story {
    let members = [("pg-master", "m0"), ("pg-slave", "m1")].map(|(node, member)| (node.to_owned(), member.to_owned()));
    Story { now, ..Story::new(lab(&labrun_deploy::testing::deployment()), members.to_vec(), 0) }
}

/// The same about the services `web` and `worker`.
pub fn of_services(now: u64) -> Story {
    let mut lab = lab(&labrun_deploy::testing::of_services());
    lab.lab.title = Text::Same("Site".to_owned());
    Story { now, ..Story::new(lab, Vec::new(), 0) }
}

fn lab(deployment: &Deployment) -> Run {
    let loaded = labrun_lab::load("builtin:ha-postgres").unwrap();
    let nodes = deployment.nodes.iter().map(|node| NodeFacts {
        compose_service: None,
        name: node.name.clone(),
        service: node.service.clone(),
        address: node.main.ip().to_string(),
        published: node.published.clone(),
    });
    Run { nodes: nodes.collect(), ..empty_run(&loaded, deployment, "", Timestamp::UNIX_EPOCH) }
}

pub fn fault(at: u64, kind: FaultKind, node: &str) -> Fault {
    Fault { at, kind, nodes: vec![node.to_owned()], words: format!("{} {node}", kind.word()), is_active: true }
}

/// What was observed until `until` of a failover after a fault at 1,000 ms.
pub fn failover(until: u64) -> Vec<Sample> {
    let keys = |leader: Option<&str>| SampleData::Keys { leader: leader.map(str::to_owned), sync: vec![] };
    let node = |node: &str, in_recovery| SampleData::Node {
        node: node.into(),
        word: Some(NodeState { in_recovery, timeline: None }),
    };
    let up = |nodes: &[&str]| SampleData::Proxy {
        up: Some(nodes.iter().map(|node| (*node).to_owned()).collect()),
        ports: BTreeMap::new(),
    };
    let all = [
        (10, keys(Some("m0"))),
        (20, node("pg-master", false)),
        (20, node("pg-slave", true)),
        (30, up(&["pg-master"])),
        (1_100, SampleData::Rest { node: "pg-master".into(), primary: Some(false) }),
        (1_150, SampleData::Node { node: "pg-master".into(), word: None }),
        (1_200, keys(None)),
        (1_250, keys(Some("m1"))),
        (1_300, node("pg-slave", false)),
        (4_000, up(&[])),
        (5_000, up(&["pg-slave"])),
    ];
    let seen = all.into_iter().filter(|(at, _)| *at <= until);
    seen.map(|(at, seen)| Sample { at_us: at * 1000, seen }).collect()
}
