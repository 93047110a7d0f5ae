//! `labrun fault FAULT NODE…` injects one fault. Like the faults of checks it is written to the journal, so that
//! `labrun heal` can undo it.

use jiff::Timestamp;
use serde_json::json;

use super::node::{resolve_all, resolve_group};
use super::{CliError, Globals, exit, gate, output};
use labrun_deploy::{Deployment, Lock};
use labrun_drill::gate::AcceptedLosses;
use labrun_lab::localized;
use labrun_lab::model::{FaultKind, Span};
use labrun_verify::faults::act;
use labrun_verify::faults::journal::{Entry, FaultSpec, Journal, State};
use labrun_verify::world::World;
use labrun_verify::world::live::Live;

/// Inject a fault.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The fault; `labrun faults` lists them.
    #[arg(value_name = "FAULT")]
    kind: FaultKind,
    /// Nodes or roles to inject it into; `dcs` means every server of the DCS, `all@CLUSTER` every PostgreSQL node of a cluster,
    /// and `host:NAME` or `zone:NAME` all nodes there.
    #[arg(required = true, value_name = "NODE")]
    nodes: Vec<String>,
    /// For cut and slow: the other end of the connection.
    #[arg(long, value_name = "NODE")]
    to: Vec<String>,
    /// For cut and slow: only affect traffic from NODE to the other end.
    #[arg(long)]
    one_way: bool,
    /// For slow: delay each packet by this time, such as 200ms.
    #[arg(long, value_name = "TIME", value_parser = |text: &str| Span::try_from(text.to_owned()))]
    delay: Option<Span>,
    /// For slow: drop this percentage of the packets.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(0..=100))]
    loss: Option<u8>,
    #[command(flatten)]
    losses: AcceptedLosses,
}

impl Args {
    /// A fault of one node or role, without options.
    pub fn to_node(kind: FaultKind, node: String) -> Args {
        Args {
            kind,
            nodes: vec![node],
            to: Vec::new(),
            one_way: false,
            delay: None,
            loss: None,
            losses: AcceptedLosses::default(),
        }
    }

    pub async fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let entry = self.inject(&globals.deployment()?).await?;
        match globals.json {
            true => output::json(&json!({"fault": entry}))?,
            false => {
                let undo = globals.suggest("labrun heal");
                let fault = entry.spec.words();
                output::line(&localized!(
                    "вызван сбой: {fault} (отменить: {undo})",
                    "injected: {fault} (undo it: {undo})"
                ))?;
            }
        }
        Ok(exit::OK)
    }

    /// Injects the fault, and returns its entry in the journal.
    pub async fn inject(&self, deployment: &Deployment) -> Result<Entry, CliError> {
        let _lock = Lock::take(&deployment.dir, "labrun fault")?;
        let backend = deployment.backend();
        let world = Live::new(backend.as_ref());
        let spec = self.spec(deployment).await?;
        let inapplicable = || spec.nodes.iter().find_map(|node| deployment.inapplicable(self.kind, Some(node)));
        if let Some(why) =
            self.wrong(&spec).or_else(|| Some(inapplicable().or_else(|| world.lacks(self.kind))?.to_string()))
        {
            return Err(CliError::NoFault { fault: spec.words(), why });
        }
        gate::pass_fault(deployment, self.kind, &[spec.nodes.as_slice(), &spec.to].concat(), self.losses).await?;

        let failed = |why: String| CliError::NoFault { fault: spec.words(), why };
        let journal = Journal::of(&deployment.dir);
        let others = journal.pending().map_err(|error| failed(error.to_string()))?;
        let now = Timestamp::now();
        let id = format!("hand-{}", now.as_microsecond());
        let mut entry =
            Entry { id, state: State::Planned, spec: spec.clone(), role: self.role(&spec), at: now.to_string() };
        journal.write(&entry).map_err(|error| failed(error.to_string()))?;
        act::inject(&spec, &others, &world).await.map_err(|error| failed(error.words().to_string()))?;
        entry.state = if self.kind.is_start() { State::Undone } else { State::Active };
        journal.write(&entry).map_err(|error| failed(error.to_string()))?;
        Ok(entry)
    }

    /// The role in which a single node was selected, so that it can be started by this role later.
    fn role(&self, spec: &FaultSpec) -> Option<String> {
        match (self.nodes.as_slice(), spec.nodes.as_slice()) {
            ([asked], [node]) if asked != node => Some(asked.clone()),
            ([asked], _) if labrun_lab::places::split(asked).is_some() => Some(asked.clone()),
            _ => None,
        }
    }

    async fn spec(&self, deployment: &Deployment) -> Result<FaultSpec, CliError> {
        let delay_ms = self.delay.map_or(0, |delay| u64::try_from(delay.0.as_millis()).unwrap_or(u64::MAX));
        Ok(FaultSpec {
            kind: self.kind,
            nodes: match (self.kind, self.nodes.as_slice()) {
                (FaultKind::Start, [one]) => resolve_group(deployment, one, true).await?,
                _ => all(deployment, &self.nodes).await?,
            },
            to: all(deployment, &self.to).await?,
            one_way: self.one_way,
            delay_ms,
            loss: self.loss.unwrap_or(0),
            former_settings: Default::default(),
        })
    }

    /// Why this combination of options is not valid, if it is not.
    fn wrong(&self, spec: &FaultSpec) -> Option<String> {
        let words = match () {
            () if self.kind == FaultKind::Heal => {
                localized!("сбои отменяет команда labrun heal", "faults are undone with: labrun heal")
            }
            () if self.kind.is_of_edge() && spec.to.is_empty() => {
                localized!("укажите другой конец связи: --to УЗЕЛ", "specify the other end with --to NODE")
            }
            () if !self.kind.is_of_edge() && (!spec.to.is_empty() || self.one_way) => {
                localized!(
                    "--to и --one-way действуют только для cut и slow",
                    "--to and --one-way are only valid for cut and slow"
                )
            }
            () if self.kind == FaultKind::Slow && self.delay.is_none() && self.loss.is_none() => {
                localized!("укажите --delay или --loss", "specify --delay or --loss")
            }
            () if self.kind != FaultKind::Slow && (self.delay.is_some() || self.loss.is_some()) => {
                localized!("--delay и --loss действуют только для slow", "--delay and --loss are only valid for slow")
            }
            () if self.kind.is_of_edge() && spec.nodes.iter().any(|node| spec.to.contains(node)) => {
                localized!("оба конца связи — один и тот же узел", "both ends are the same node")
            }
            () => return None,
        };
        Some(words)
    }
}

/// Resolves names and roles to the nodes that they mean now.
async fn all(deployment: &Deployment, asked: &[String]) -> Result<Vec<String>, CliError> {
    let mut nodes = Vec::new();
    for asked in asked {
        match asked.as_str() {
            "dcs" if deployment.dcs_nodes().next().is_some() => {
                nodes.extend(deployment.dcs_nodes().map(|node| node.name.clone()))
            }
            one => nodes.extend(resolve_all(deployment, one).await?),
        }
    }
    Ok(nodes)
}
