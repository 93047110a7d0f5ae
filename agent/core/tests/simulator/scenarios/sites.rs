//! Elections and switchovers on two sites. The leader and `other` are at the site a, `standby` is at b.

use std::sync::Arc;

use labrun_agent_core::cluster::Failover;
use labrun_agent_core::config::{Config, CrossSite};
use labrun_agent_core::controller::Event;
use serde_json::json;

use super::takeovers::await_group;
use super::{Cast, Scenario, Script};
use crate::faults::Fault;
use crate::focus::Focus;
use crate::obstacles::Obstacle;
use crate::plan::Plan;
use crate::run::{self, Schedule};
use crate::world::World;

pub const ALL: &[Scenario] = &[
    LOCAL_FAILOVER,
    LOCAL_TAKEOVER,
    LOCAL_MEMBER_CUT_OFF,
    SWITCHOVER_TO_A_SITE,
    LEADERS_SITE_LOST,
    REMOTE_SITE_LOST_UNOBSERVED,
];

fn asynchronous(plan: &mut Plan) {
    plan.make_asynchronous();
    plan.dynamic.remove("takeover_after");
    plan.set("failsafe_mode", json!(false));
}

/// The roles are known only when the scenario begins, so the agents get their sites by a reload.
fn place(script: &mut Script, Cast { standby, .. }: Cast) -> &mut Script {
    script.act(move |world| {
        world.plan.sites = (0..3).map(|node| if node == standby { "b" } else { "a" }).collect();
        for node in 0..3 {
            let agent = world.nodes[node].agent.as_ref().expect("the cluster is healthy");
            let site = world.site(node).map(str::to_owned);
            let config = Config { site, ..Config::clone(agent.controller.config()) };
            world.inform(node, Event::Configured(Arc::new(config)));
        }
    });
    script.wait(1000, 2000).settle()
}

/// The leader fails at a moment when both standbys have all its WAL.
fn kill_in_a_lull(script: &mut Script, leader: usize) -> &mut Script {
    let are_equal = move |world: &World| {
        let inserted = world.server(leader).map(|server| server.inserted);
        world.nodes.iter().all(|node| Some(node.data.tip) == inserted)
    };
    script.expect(10_000, are_equal, "the standbys never catch up").inject(Fault::KillNode(leader))
}

fn expect_leader(script: &mut Script, limit: u64, former: usize, next: usize) {
    script.expect(limit, move |world| world.is_replaced(former), "no standby takes over in time");
    script.forbid(1, move |world| !world.has_lease(next), "the new leader is at the wrong site");
}

pub const LOCAL_FAILOVER: Scenario = Scenario {
    name: "LocalFailover",
    settings: asynchronous,
    steps: |script, cast| {
        let limit = script.ttl + 10_000;
        kill_in_a_lull(place(script, cast), cast.leader);
        expect_leader(script, limit, cast.leader, cast.other);
    },
};

pub const LOCAL_TAKEOVER: Scenario = Scenario {
    name: "LocalTakeover",
    settings: |plan| {
        asynchronous(plan);
        plan.take_over_early();
    },
    steps: |script, cast| {
        kill_in_a_lull(await_group(place(script, cast), cast.leader), cast.leader);
        expect_leader(script, 5000, cast.leader, cast.other);
    },
};

/// The local member answers the other one, but cannot take the lease.
pub const LOCAL_MEMBER_CUT_OFF: Scenario = Scenario {
    name: "LocalMemberCutOff",
    settings: asynchronous,
    steps: |script, cast| {
        let limit = script.ttl + 15_000;
        kill_in_a_lull(place(script, cast), cast.leader);
        // Its member key, which has its site, is still there when the lease ends.
        script.wait_until(limit, |world| world.zookeeper.keys.leader.is_none());
        script.act(move |world| world.inject(Fault::CutBoth(cast.other, world.network.zookeeper())));
        expect_leader(script, 12_000, cast.leader, cast.standby);
    },
};

pub const SWITCHOVER_TO_A_SITE: Scenario = Scenario {
    name: "SwitchoverToASite",
    settings: asynchronous,
    steps: |script, cast| {
        place(script, cast).act(move |world| {
            let leader = Some(world.names[cast.leader].clone());
            world.write_request(Failover { leader, site: Some("b".into()), ..Failover::default() });
        });
        expect_leader(script, 30_000, cast.leader, cast.standby);
    },
};

fn strictly_remote(plan: &mut Plan) {
    plan.make_synchronous();
    plan.set("synchronous_mode_strict", json!(true));
    plan.set("failsafe_mode", json!(false));
}

fn use_remote_only(script: &mut Script, cast: Cast) -> &mut Script {
    place(script, cast).inject(Fault::CrossSite(CrossSite::RemoteOnly)).wait(1000, 2000).settle();
    script.act(|world| world.plan.has_steady_sites = true)
}

/// The other site has all commits, and takes over alone, in quorum mode too.
pub const LEADERS_SITE_LOST: Scenario = Scenario {
    name: "LeadersSiteLost",
    settings: strictly_remote,
    steps: |script, cast| {
        let limit = script.ttl + 15_000;
        use_remote_only(script, cast).inject(Fault::KillSite(cast.leader));
        expect_leader(script, limit, cast.leader, cast.standby);
        script.wait(3000, 6000);
    },
};

/// The local standby must not step in, even while the leader's agent cannot query PostgreSQL.
pub const REMOTE_SITE_LOST_UNOBSERVED: Scenario = Scenario {
    name: "RemoteSiteLostUnobserved",
    settings: strictly_remote,
    steps: |script, cast| {
        let ttl = script.ttl;
        use_remote_only(script, cast).inject(Fault::Obstacle(cast.leader, Obstacle::NoConnection));
        script.wait(0, 3000).inject(Fault::KillSite(cast.standby)).wait(ttl + 15_000, ttl + 25_000);
    },
};

fn with_frequent_writes(plan: &mut Plan) {
    plan.take_over_early();
    plan.set("synchronous_mode_strict", json!(false));
    plan.write_pause = 20;
}

fn lose_the_leader(script: &mut Script, leader: usize) {
    await_group(script, leader).act(|world| world.ledger.longest_pause = 0);
    script.inject(Fault::KillNode(leader)).wait(6000, 6000);
}

const TAKEOVER_WITHOUT_SITES: Scenario = Scenario {
    name: "TakeoverWithoutSites",
    settings: with_frequent_writes,
    steps: |script, cast| lose_the_leader(script.wait(1000, 2000).settle(), cast.leader),
};

const TAKEOVER_WITH_SITES: Scenario = Scenario {
    name: "TakeoverWithSites",
    settings: with_frequent_writes,
    steps: |script, cast| lose_the_leader(place(script, cast), cast.leader),
};

/// The time is virtual, so the result does not depend on the machine.
#[test]
fn sites_do_not_delay_an_early_takeover() {
    let median_outage = |scenario: &'static Scenario| {
        let run = |seed| run::run(Schedule::new(seed, Focus::Scenario(scenario)), false).0.expect("the seed passes");
        let mut outages: Vec<_> =
            (0..crate::number("LABRUN_SIM_COUNT").unwrap_or(30)).map(|seed| run(seed).longest_pause).collect();
        outages.sort();
        let (median, longest) = (outages[outages.len() / 2], outages[outages.len() - 1]);
        println!("{scenario:?}: no commit for {median} ms in the median, and {longest} ms at most");
        median
    };
    let without = median_outage(&TAKEOVER_WITHOUT_SITES);
    assert!(median_outage(&TAKEOVER_WITH_SITES) <= without + without / 20);
}
