//! The cases of the matrix: an event, in a mode, while one other thing is in trouble.

use std::fmt;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Event {
    /// The leader's agent is stopped and started.
    RestartOne,
    RestartAll,
    Stop,
    Kill,
    Switchover,
    /// The store is away until the leader has lost its lease.
    StoreReturns,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Setup {
    Asynchronous,
    Synchronous,
    SingleNode,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Thing {
    Repository,
    StoreServer,
    Standby,
    Callback,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    Away,
    Slow,
    Hanging,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Case {
    pub event: Event,
    pub setup: Setup,
    pub thing: Thing,
    pub state: State,
}

const EVENTS: [Event; 6] =
    [Event::RestartOne, Event::RestartAll, Event::Stop, Event::Kill, Event::Switchover, Event::StoreReturns];
const SETUPS: [Setup; 3] = [Setup::Asynchronous, Setup::Synchronous, Setup::SingleNode];
const THINGS: [Thing; 4] = [Thing::Repository, Thing::StoreServer, Thing::Standby, Thing::Callback];
const STATES: [State; 3] = [State::Away, State::Slow, State::Hanging];

impl Case {
    /// A single node has no standby to be in trouble, or to hand over to.
    fn is_possible(self) -> bool {
        self.setup != Setup::SingleNode || (self.thing != Thing::Standby && self.event != Event::Switchover)
    }

    fn has_same_trouble(self, other: Case) -> bool {
        self.thing == other.thing && self.state == other.state
    }
}

/// Each event meets each trouble once. The setups take turns, so that each also meets each event and each trouble.
pub fn all() -> Vec<Case> {
    let mut cases = Vec::new();
    for (row, event) in EVENTS.into_iter().enumerate() {
        for thing in THINGS {
            for (column, state) in STATES.into_iter().enumerate() {
                let mut possible = SETUPS.map(|setup| Case { event, setup, thing, state }).to_vec();
                possible.retain(|case| case.is_possible());
                cases.push(possible[(row + column) % possible.len()]);
            }
        }
    }
    assert_every_pair_is_covered(&cases);
    cases
}

fn assert_every_pair_is_covered(cases: &[Case]) {
    for case in cases {
        for other in SETUPS.map(|setup| Case { setup, ..*case }).into_iter().filter(|other| other.is_possible()) {
            let in_that_setup = || cases.iter().filter(|case| case.setup == other.setup);
            assert!(in_that_setup().any(|case| case.event == other.event), "no case has the event of {other}");
            assert!(in_that_setup().any(|case| case.has_same_trouble(other)), "no case has the trouble of {other}");
        }
    }
}

/// The name of its test.
impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Case { event, setup, thing, state } = self;
        f.write_str("availability")?;
        for character in format!("{event:?}{setup:?}{thing:?}{state:?}").chars() {
            if character.is_ascii_uppercase() {
                f.write_str("_")?;
            }
            write!(f, "{}", character.to_ascii_lowercase())?;
        }
        Ok(())
    }
}
