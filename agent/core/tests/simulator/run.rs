//! Runs one schedule, from its seed to its end.

use std::fmt;

use crate::event::{Event, Target};
use crate::focus::Focus;
use crate::invariants::HEALTHY_WITHIN;
use crate::mutations::Mutation;
use crate::plan::Plan;
use crate::random::Random;
use crate::world::World;

/// The figures of a schedule that has passed.
#[derive(Debug)]
#[allow(dead_code, reason = "printed")]
pub struct Summary {
    /// The duration in virtual milliseconds, and the part of it between the last fault and a healthy cluster.
    pub lasted: u64,
    pub healed_in: u64,
    pub steps: u64,
    pub acknowledged: u64,
    pub longest_pause: u64,
}

/// How often the cluster's health is checked after the last fault, in virtual milliseconds.
const CHECK_INTERVAL: u64 = 500;

/// What determines everything that happens in a run.
#[derive(Debug, Clone, Copy)]
pub struct Schedule {
    pub seed: u64,
    pub focus: Focus,
    /// The rule that is weakened, to check that the simulator detects it.
    pub mutation: Option<Mutation>,
    /// Some faults are `upheavals`, and the last ones stay until the cluster shows `progress`.
    pub has_upheavals: bool,
}

impl Schedule {
    /// The seed's other remainders already determine the store and the takeovers.
    pub fn new(seed: u64, focus: Focus) -> Schedule {
        Schedule { seed, focus, mutation: None, has_upheavals: seed % 7 >= 4 && !matches!(focus, Focus::Scenario(_)) }
    }
}

/// The environment variables that make `make replay` repeat it.
impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LABRUN_SIM_SEED={} LABRUN_SIM_FOCUS={}", self.seed, self.focus)?;
        if self.mutation.is_none() && self.has_upheavals != Schedule::new(self.seed, self.focus).has_upheavals {
            write!(f, " LABRUN_SIM_UPHEAVALS={}", u8::from(self.has_upheavals))?;
        }
        self.mutation.map_or(Ok(()), |mutation| write!(f, " LABRUN_SIM_MUTATION={mutation:?}"))
    }
}

/// Runs a schedule. Returns its result, and the trace if `trace` is set.
pub fn run(schedule: Schedule, trace: bool) -> (Result<Summary, String>, String) {
    let mut random = Random::new(schedule.seed);
    let plan = Plan::draw(&mut random, schedule);
    let faults_end = 15_000 + plan.faults_last;
    let mut world = World::new(schedule, plan, random, trace);
    world.start_remote();
    for node in 0..world.members() {
        let delay = world.random.between(1, 3000);
        world.after(delay, Target::World, Event::StartAgent { node });
    }
    world.watch_expiry();
    world.after(1, Target::World, Event::Write);
    if let Focus::Scenario(scenario) = schedule.focus {
        world.start_scenario(scenario);
    } else {
        world.after(15_000, Target::World, Event::FirstFault);
        world.after(faults_end, Target::World, Event::FaultsEnd);
    }
    let outcome = run_to_end(&mut world);
    if trace {
        world.log_state();
    }
    (outcome, world.trace.text().to_owned())
}

fn run_to_end(world: &mut World) -> Result<Summary, String> {
    let (mut steps, mut next_check, mut ended) = (0, 0, None);
    loop {
        world.step();
        world.check();
        world.follow_script();
        steps += 1;
        if let Some(what) = world.violation.take() {
            return Err(what);
        }
        if !world.faults_ended || world.now < next_check {
            continue;
        }
        let since = *ended.get_or_insert(world.now);
        next_check = world.now + CHECK_INTERVAL;
        match world.why_unhealthy() {
            None => {
                let healed_in = world.now - since;
                world.log("world", || format!("healthy after {healed_in} ms"));
                return Ok(Summary {
                    lasted: world.now,
                    healed_in,
                    steps,
                    acknowledged: world.ledger.count,
                    longest_pause: world.ledger.longest_pause,
                });
            }
            Some(why) if world.now > since + HEALTHY_WITHIN => {
                return Err(format!("not healthy {} s after the last fault: {why}", HEALTHY_WITHIN / 1000));
            }
            Some(_) if world.now > since + HEALTHY_WITHIN / 2 => {
                world.help_a_lone_node();
                world.replace_a_restored_leader();
            }
            Some(_) => {}
        }
    }
}
