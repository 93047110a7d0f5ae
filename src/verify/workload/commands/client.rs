//! The clients of a workload of commands.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;

use super::outcome::Patterns;
use super::words;
use crate::roles::ServiceRoles;
use crate::workload::client::Schedule;
use crate::workload::record::Record;
use crate::{Cancel, Recorder};
use labrun_deploy::Shell;
use labrun_lab::Text;
use labrun_lab::expr::ExprError;
use labrun_lab::model::WorkloadStart;
use labrun_record::history::{Action, Op, Outcome};

/// What the clients of a workload share.
pub(super) struct Writers {
    /// The templates of the command.
    pub write: Vec<String>,
    /// Their values, except for `id` and `to`.
    pub context: Value,
    /// The value of `to` for each node; empty if the command has none.
    pub addressees: BTreeMap<String, Value>,
    /// The node of the first write; empty if the command finds its server itself.
    pub first: String,
    /// The role that they follow.
    pub role: Option<(String, ServiceRoles)>,
    pub patterns: Patterns,
    pub schedule: Schedule,
    /// The time limit of a write.
    pub give_up: Duration,
    pub recorder: Arc<Recorder>,
}

impl Writers {
    /// Runs the client with this number until it is cancelled. The error is that of the history file.
    pub async fn run(
        self: Arc<Self>,
        number: u32,
        mut shell: Shell,
        record: Arc<Record>,
        stop: Cancel,
    ) -> Result<(), Text> {
        let (mut node, mut was_acked) = (self.first.as_str(), true);
        let mut next = self.schedule.first(number);
        while let Some(after) = self.schedule.wait(next, &record, &stop).await {
            next = after;
            let op = record.invoke(WorkloadStart::COMMANDS_PATH, number, Action::Write, None)?;
            let found = match self.role.as_ref().filter(|_| !was_acked) {
                Some((role, services)) => following(node, &services.last_holders(role)).ok_or(role),
                None => Ok(node),
            };
            node = found.unwrap_or(node);
            let outcome = match found {
                Err(role) => Outcome::rejected(format!("no {role}"), "not sent"),
                Ok(node) => match self.write(op.id, node, &mut shell).await {
                    Ok(outcome) => outcome,
                    // Otherwise this would look like an outage of the system under test.
                    Err(why) => {
                        self.recorder.abort(Text::of(&why));
                        let outcome = Outcome::unknown(self.recorder.masked(why.en().to_owned()));
                        return record.end(Op { done_us: record.now_us(), outcome, ..op });
                    }
                },
            };
            was_acked = matches!(outcome, Outcome::Acked { .. });
            record.end(Op { done_us: record.now_us(), outcome, ..op })?;
        }
        Ok(())
    }

    /// The command that writes `id` to `node`.
    pub fn command(&self, id: u64, node: &str) -> Result<Vec<String>, ExprError> {
        let mut context = self.context.clone();
        context["id"] = id.into();
        if let Some(to) = self.addressees.get(node) {
            context["to"] = to.clone();
        }
        words(&self.write, &context)
    }

    /// The error says why the command could not be run.
    async fn write(&self, id: u64, node: &str, shell: &mut Shell) -> Result<Outcome, Text> {
        let argv = self.command(id, node).map_err(Text::of)?;
        let reply = shell.run(&argv, self.give_up).await?;
        Ok(self.patterns.outcome(reply, node, &|text| self.recorder.masked(text)))
    }
}

/// The node after `current` among those with the role, or else the first of them.
fn following<'n>(current: &str, holders: &[&'n str]) -> Option<&'n str> {
    holders.iter().skip_while(|node| **node != current).nth(1).or(holders.first()).copied()
}
