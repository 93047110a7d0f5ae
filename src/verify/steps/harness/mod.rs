//! What the steps that try one fault after another under load have in common. `survival` and `application` use it.
//!
//! | file | job |
//! | --- | --- |
//! | `wait.rs` | waits for a condition, and shows that in the terminal |
//! | `cluster.rs` | waits until the cluster is ready, says why it is not, and moves the leader |
//! | `own_clients.rs` | labrun's own writers, whose rows stay until the end of the step |
//! | `outside.rs` | keeps these writers from reaching isolated nodes |

mod cluster;
mod outside;
mod own_clients;
mod wait;

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use serde::Serialize;
use serde_json::json;

pub(super) use self::own_clients::{OwnClients, OwnWrites};
pub(super) use self::wait::alongside;
use super::{ActionResult, Attempt, CheckEnv, Reply, Trouble, Unmet};
use crate::deadlines::{allowed, millis};
use crate::workload::{GIVE_UP, TableUse};
use crate::{Observation, TypedResult};
use labrun_lab::design::Design;
use labrun_lab::design::routes::Goal;
use labrun_lab::model::{Budget, Deadline, FaultKind, FaultStep, Lang};
use labrun_lab::results::survival::Clients;
use labrun_lab::{Text, text};
use labrun_record::assessment::Assessment;
use labrun_record::survival::Table;
use labrun_record::{Event, Source, Verdict};
use labrun_topology::Timing;

/// How often a fault is tried if it misses its aim.
pub(super) const ATTEMPTS: u32 = 3;

/// Whether a fault has met the situation that it is meant for.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Aim {
    Hit,
    Missed(Text),
}

/// The surroundings of all cases of a step.
pub(super) struct Harness<'a> {
    pub env: &'a CheckEnv<'a>,
    pub design: Design,
    pub timing: Timing,
    /// Where clients connect in order to write.
    pub clients: Clients,
    /// The table of labrun's own writers.
    table: &'static str,
    table_use: Mutex<TableUse>,
    /// The number and the title of the current case, for the terminal.
    label: Mutex<Text>,
}

impl<'a> Harness<'a> {
    pub async fn new(env: &'a CheckEnv<'a>, table: &'static str) -> Result<Harness<'a>, Trouble> {
        let Some(design) = env.design().await else {
            return Err(Trouble::NoValue(text!("топология неизвестна", "the topology is unknown")));
        };
        let mut timing = env.world.deployment().timing().clone();
        timing.ttl_ms = timing.ttl_ms.max(millis(design.settings.ttl));

        let clients = clients(&design, env);
        Ok(Harness {
            env,
            design,
            timing,
            clients,
            table,
            table_use: Mutex::new(TableUse::new()),
            label: Mutex::default(),
        })
    }

    pub fn begin_case(&self, number: usize, count: usize, title: &Text) {
        *self.label.lock().unwrap_or_else(PoisonError::into_inner) =
            text!("{number} из {count}, {title}", "{number} of {count}, {title}");
    }

    fn with_label(&self, text: &Text) -> Text {
        text!("{}: {text}", self.label.lock().unwrap_or_else(PoisonError::into_inner).clone())
    }

    /// Prints a line while the step runs.
    pub fn announce(&self, text: Text) {
        self.env.recorder.publish(Event::Progress { scope: self.env.scope_name.to_owned(), text });
    }

    /// The same about the current case.
    pub fn announce_case(&self, text: &Text) {
        self.announce(self.with_label(text));
    }

    pub fn announce_next_attempt(&self, why: &Text) {
        self.announce_case(&text!("{why}; ещё одна попытка", "{why}; trying again"));
    }

    pub fn limit(&self, budget: Budget) -> Duration {
        allowed(Deadline::Budget(budget), &self.timing).time
    }

    /// The longest time until writing clients reach a new leader.
    pub fn routing_limit(&self) -> Duration {
        let routes = &self.design.routes;
        let checks = self.limit(Budget::Proxy).max(routes.check_times(&routes.for_writes()).decision);
        checks + self.design.pooler_retry
    }

    /// The longest time until every HAProxy has decided about its servers, also at its slowest entry point.
    pub fn health_check_limit(&self) -> Duration {
        let routes = &self.design.routes;
        let all: Vec<_> = routes.all().iter().collect();
        self.limit(Budget::Proxy).max(routes.check_times(&all).decision)
    }

    /// Stores an observation that began at `began_ms` as a fact, and returns the fact's id.
    pub fn observed(&self, began_ms: u64, observation: Observation) -> String {
        self.env.recorder.observed(self.env.scope_name, began_ms, observation)
    }

    /// Stores the observation of an action as a fact, and returns the fact's id, too.
    async fn record(&self, action: impl Future<Output = Attempt>) -> Result<(String, ActionResult), Trouble> {
        let began_ms = self.env.recorder.now_ms();
        let seen = Box::pin(action).await?;
        Ok((self.observed(began_ms, seen.observation.clone()), seen))
    }

    /// Returns the id of the fault's fact.
    pub async fn inject(&self, kind: FaultKind, nodes: &[String]) -> Result<String, Trouble> {
        self.inject_step(&FaultStep::on_nodes(kind, nodes)).await
    }

    pub async fn inject_step(&self, step: &FaultStep) -> Result<String, Trouble> {
        let (fact, seen) = self.record(self.env.inject(step)).await?;
        seen.unmet.map_or(Ok(fact), |unmet| Err(Trouble::NotThere(unmet.text())))
    }
}

/// The end of the step. Only the assessment decides its verdict.
pub(super) fn conclude(action: &str, result: &impl Serialize, table: &Table, assessment: &Assessment) -> ActionResult {
    let is_undefined = assessment.verdict() == Verdict::Inconclusive;
    let unmet = assessment.reason().map(|reason| Unmet { is_undefined, ..reason.into() });
    let observation = Observation {
        node: None,
        role: None,
        source: Source::Step { action: action.to_owned(), command: None },
        output: table.plain_text(Lang::En).trim_end().to_owned(),
        value: json!(result),
        typed: TypedResult::Other,
    };
    ActionResult { reply: Reply::Answer, observation, unmet, caveat: None, answer: None }
}

fn clients(design: &Design, env: &CheckEnv<'_>) -> Clients {
    // labrun cannot reach every port of an attached cluster.
    let deployment = env.world.deployment();
    let mut routes = design.routes.for_writes();
    routes.retain(|route| deployment.node(&route.at).is_some() || deployment.entry_point(&route.at).is_ok());

    let addresses = match routes.is_empty() {
        true => deployment.members_of(&deployment.plan.scope).map(|node| node.name.clone()).collect(),
        false => routes.iter().map(|route| route.at.clone()).collect(),
    };
    let must_find_leader = routes.is_empty() || routes.iter().any(|route| route.goal != Goal::Leader);
    Clients { addresses, must_find_leader, give_up_ms: millis(GIVE_UP) }
}
