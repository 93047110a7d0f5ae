//! The step `fault`: faults of nodes and of the network between them.

use super::prelude::*;
use crate::clusters::ALL;
use crate::duration::Span;
use crate::fault_table;
pub use crate::faults::FaultKind;
use crate::topology::Topology;
use crate::{Text, text};

/// The maximum delay in seconds. A longer delay has the same effect as a cut.
const LONGEST_DELAY_S: u64 = 60;

/// Inject a fault into a node or the connection between two nodes, and check that it took effect. A later `heal` or
/// `start` undoes it; all faults are undone at the end of the run.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FaultStep {
    /// The fault.
    #[serde(rename = "do")]
    pub kind: FaultKind,
    /// A node, or a role that is resolved when the fault is injected. `dcs` means every ZooKeeper server. `heal` and
    /// `recreate` also accept `all`. `all@CLUSTER` means every PostgreSQL node of a cluster. `host:NAME` and `zone:NAME` mean all nodes
    /// there; the name can also be that of a node or a role, as in `host:leader`. A list means all of its targets.
    #[serde(deserialize_with = "joined")]
    #[schemars(with = "Targets")]
    pub on: String,
    /// For `cut` and `slow`: the other end of the connection, a role, a node, a host or a zone.
    #[serde(default)]
    pub to: Option<String>,
    /// For `cut` and `slow`: affect only the traffic from `on` to `to` [default: both directions].
    #[serde(default)]
    pub one_way: bool,
    /// For `slow`: the delay of each packet.
    #[serde(default)]
    pub delay: Option<Span>,
    /// For `slow`: the percentage of dropped packets.
    #[serde(default)]
    #[schemars(range(max = 100))]
    pub loss: Option<u8>,
}

/// One target, or a list of them.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
enum Targets {
    One(String),
    Several(#[schemars(length(min = 1))] Vec<String>),
}

/// A list is kept as one text, which a template can produce, too.
fn joined<'de, D: serde::Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    Ok(match Targets::deserialize(from)? {
        Targets::One(target) => target,
        Targets::Several(targets) => targets.join(", "),
    })
}

impl FaultStep {
    /// A fault without options.
    pub fn on_nodes(kind: FaultKind, nodes: &[String]) -> FaultStep {
        FaultStep { kind, on: nodes.join(", "), to: None, one_way: false, delay: None, loss: None }
    }

    /// Whether it replaces all containers of the project, also those that are no nodes.
    pub fn is_down_and_up(&self) -> bool {
        self.kind == FaultKind::Recreate && FaultStep::each_target(&self.on).contains(&ALL)
    }

    /// The single targets in `on`. A template stays whole.
    pub fn each_target(on: &str) -> Vec<&str> {
        if crate::expr::is_template(on) { vec![on] } else { on.split(',').map(str::trim).collect() }
    }
}

impl Action for FaultStep {
    fn properties(&self) -> Properties {
        Properties { targets: &["on", "to"], runs_once: true, changes_roles: true, ..default() }
    }

    fn damage(&self, known: &Known<'_>) -> Vec<Damage> {
        let targets: Vec<String> = self.to.iter().chain([&self.on]).map(|target| known.fill(target)).collect();
        let mut each = targets.iter().flat_map(|targets| FaultStep::each_target(targets));
        Damage::of_fault(self.kind, each.all(|target| known.spares_leader(target)))
    }

    fn preview(&self, _: Fill<'_>) -> Preview {
        let FaultStep { kind, one_way, loss, .. } = *self;
        let delay = self.delay.map(|delay| delay.to_string());
        let options = [
            one_way.then(|| "one_way".to_owned()),
            delay.as_ref().map(|delay| format!("delay {delay}")),
            loss.map(|loss| format!("loss {loss} %")),
        ];
        let options: Vec<String> = options.into_iter().flatten().collect();
        let more = if options.is_empty() { String::new() } else { format!(" ({})", options.join(", ")) };
        let (word, does) = (kind.word(), Text::each(|lang| fault_table::row(kind, lang).does.to_string()));
        let summary = text!("сбой `{word}`{more}: {does}", "fault `{word}`{more}: {does}");
        Preview::new(summary, json!({"fault": {"kind": kind, "one_way": one_way, "delay": delay, "loss": loss}}), None)
    }

    fn mistakes_in(&self, topology: &Topology) -> Vec<Mistake> {
        let word = self.kind.word();
        let has = |on: &str, kind: FaultKind| {
            let node = topology.group_with(on).and_then(|group| group.of.first()).map_or(on, String::as_str);
            topology.nodes.get(node).is_none_or(|it| it.described().supports(topology, kind))
        };
        let Some(on) = FaultStep::each_target(&self.on).into_iter().find(|on| !has(on, self.kind)) else {
            return Vec::new();
        };
        let supports = |kind: FaultKind| has(on, kind);
        let message = text!("сбой `{word}` невозможен на узле `{on}`", "the node `{on}` does not support `{word}`");
        let possible = listed(FaultKind::ALL.into_iter().filter(|kind| supports(*kind)).map(FaultKind::word));
        let help = text!("возможны: {possible}", "it supports {possible}");
        vec![Mistake::new(Code::FaultShape, &["do"], message, &help)]
    }

    /// A fault must have exactly the options that its kind supports.
    fn mistakes(&self) -> Vec<Mistake> {
        let FaultStep { kind, on, to, one_way, delay, loss } = self;
        let word = kind.word();
        let mut wrong = Vec::new();
        let mut needs = |key: &'static str, there: bool, fits: bool| match (there, fits) {
            (true, false) => {
                wrong.push((key, text!("`{word}` не принимает `{key}`", "`{word}` does not support `{key}`")))
            }
            (false, true) => wrong.push(("do", text!("для `{word}` нужен ключ `{key}`", "`{word}` requires `{key}`"))),
            _ => {}
        };
        needs("to", to.is_some(), kind.is_of_edge());
        if *one_way && !kind.is_of_edge() {
            needs("one_way", true, false);
        }
        if *kind == FaultKind::Slow {
            needs("delay", delay.is_some() || loss.is_some(), true);
        } else {
            needs("delay", delay.is_some(), false);
            needs("loss", loss.is_some(), false);
        }
        if delay.is_some_and(|delay| delay.0.as_secs() > LONGEST_DELAY_S) {
            wrong.push((
                "delay",
                text!("задержка не может быть больше {LONGEST_DELAY_S} с", "the maximum delay is {LONGEST_DELAY_S} s"),
            ));
        }
        if FaultStep::each_target(on).contains(&ALL) && *kind != FaultKind::Heal && !self.is_down_and_up() {
            wrong.push((
                "on",
                text!(
                    "`{ALL}` можно указать только для `heal` и `recreate`",
                    "only `heal` and `recreate` support `{ALL}`"
                ),
            ));
        }
        if to.as_ref() == Some(on) {
            wrong.push(("to", text!("в `on` и `to` указан один и тот же узел", "`on` and `to` are the same node")));
        }
        if kind.is_of_postgres() && matches!(on.as_str(), "proxy" | "pooler" | "dcs" | "dcs_leader" | "dcs_follower") {
            wrong.push((
                "on",
                text!(
                    "`{word}` действует на PostgreSQL или его агента, а у `{on}` нет ни того ни другого",
                    "`{word}` affects PostgreSQL or its agent, and `{on}` has neither"
                ),
            ));
        }
        let help =
            text!("`labrun faults` показывает, что нужно каждому сбою", "`labrun faults` lists what each fault needs");
        wrong.into_iter().map(|(key, words)| Mistake::new(Code::FaultShape, &[key], words, &help)).collect()
    }
}
