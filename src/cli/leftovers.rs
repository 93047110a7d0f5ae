//! What commands have begun on a deployment and not ended: faults in effect, and an unfinished edit. The nodes can look
//! healthy despite them, for example until the leader misses a frozen standby.

use serde_json::{Value, json};

use super::Globals;
use labrun_deploy::lock::{Holder, running_command};
use labrun_deploy::{DeployError, Deployment, NodeStatus, deploy_command};
use labrun_lab::localized;
use labrun_lab::model::FaultKind;
use labrun_observe::ClusterView;
use labrun_operation::file_error::FileAct;
use labrun_verify::faults::journal::{self, Entry, FaultSpec, Journal, State};

/// The states of a member whose PostgreSQL runs.
const RUNNING_STATES: [&str; 3] = ["running", "streaming", "in archive recovery"];

/// The faults in effect and the unfinished edit of a deployment.
#[derive(Debug, Default)]
pub struct Leftovers {
    /// The oldest first.
    faults: Vec<Entry>,
    has_unfinished_edit: bool,
    /// The command that is still at work on the deployment. No other one can change the deployment meanwhile.
    running: Option<Holder>,
}

impl Leftovers {
    /// `statuses` has the order of the deployment's nodes.
    pub fn find(
        deployment: &Deployment,
        statuses: &[NodeStatus],
        views: &[ClusterView],
    ) -> Result<Leftovers, DeployError> {
        let unreadable = DeployError::io(FileAct::Read, deployment.dir.join(journal::FILE));
        let mut faults = Journal::of(&deployment.dir).pending().map_err(unreadable)?;
        faults.retain(|fault| !has_ended(&fault.spec, deployment, statuses, views));
        Ok(Leftovers {
            faults,
            has_unfinished_edit: deployment.edits.unfinished.is_some(),
            running: running_command(&deployment.dir),
        })
    }

    /// Why the deployment is not ready, even if all its nodes answer.
    pub fn unready_reason(&self) -> Option<String> {
        if !self.faults.is_empty() {
            return Some(localized!("действует сбой", "a fault is in effect"));
        }
        if self.has_unfinished_edit {
            return Some(localized!("правка не закончена", "an edit is unfinished"));
        }
        None
    }

    /// A line for the faults and one for the edit, each with what ends it.
    pub fn lines(&self, deployment: &Deployment, globals: &Globals) -> String {
        let mut lines = String::new();
        if !self.faults.is_empty() {
            let faults: Vec<String> = self.faults.iter().map(fault_words).collect();
            let faults = faults.join("; ");
            let heal = format!("labrun heal{}", globals.name_option(&deployment.name));
            let next = self.next_step(localized!("отменить: {heal}", "to undo them: {heal}"));
            lines += &localized!("! действуют сбои: {faults}; {next}\n", "! faults in effect: {faults}; {next}\n");
        }
        if self.has_unfinished_edit {
            let deploy = globals.suggest(&deploy_command(deployment));
            let next = self.next_step(localized!("закончить её: {deploy}", "to finish it: {deploy}"));
            lines += &localized!(
                "! правка применена не до конца; {next}\n",
                "! an edit is not applied completely; {next}\n"
            );
        }
        lines
    }

    /// The remedy, unless a running command would make it fail.
    fn next_step(&self, remedy: String) -> String {
        match &self.running {
            Some(command) => localized!("ещё работает {command}", "{command} is still running"),
            None => remedy,
        }
    }

    /// Adds the same to the object of `--json`.
    pub fn add_to(&self, status: &mut Value) {
        status["faults"] = json!(self.faults);
        status["unfinished_edit"] = self.has_unfinished_edit.into();
    }
}

fn fault_words(fault: &Entry) -> String {
    let words = fault.spec.words();
    match fault.state {
        // The injection was begun, but nobody has seen its effect.
        State::Planned => localized!("{words} (не подтверждён)", "{words} (not confirmed)"),
        State::Active | State::Undone => words,
    }
}

/// Whether the nodes show that a fault is over, although the journal does not say so. For example, `deploy` starts a killed
/// node, and an agent starts PostgreSQL after a crash.
fn has_ended(fault: &FaultSpec, deployment: &Deployment, statuses: &[NodeStatus], views: &[ClusterView]) -> bool {
    match fault.kind {
        FaultKind::Stop
        | FaultKind::Kill
        | FaultKind::Pause
        | FaultKind::Start
        | FaultKind::Restart
        | FaultKind::Recreate => fault.nodes.iter().all(|node| is_running(node, deployment, statuses)),
        FaultKind::Crash => fault.nodes.iter().all(|node| has_running_postgres(node, views)),
        // The node runs during these, so only the journal knows them.
        FaultKind::Hang | FaultKind::Freeze | FaultKind::Isolate | FaultKind::Cut | FaultKind::Slow => false,
        FaultKind::Heal => fault.former_settings.is_empty(),
    }
}

fn is_running(name: &str, deployment: &Deployment, statuses: &[NodeStatus]) -> bool {
    let mut nodes = deployment.nodes.iter().zip(statuses);
    nodes.any(|(node, status)| node.name == name && matches!(status, NodeStatus::Running { .. }))
}

fn has_running_postgres(node: &str, views: &[ClusterView]) -> bool {
    let mut members = views.iter().flat_map(|view| &view.members);
    members.any(|member| member.node == node && RUNNING_STATES.contains(&member.state.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_deploy::testing::deployment;
    use labrun_observe::MemberView;

    const RUNNING: NodeStatus = NodeStatus::Running { pid: 1, restarts: 0 };

    /// Whether this fault of pg-master has ended, if that node has this status and its PostgreSQL this state.
    fn ended(kind: FaultKind, status: NodeStatus, state: &str) -> bool {
        let member = MemberView { node: "pg-master".into(), state: state.into(), ..MemberView::default() };
        let view = ClusterView { members: vec![member], ..ClusterView::default() };
        has_ended(&FaultSpec::to_node(kind, "pg-master"), &deployment(), &[RUNNING, status, RUNNING, RUNNING], &[view])
    }

    #[test]
    fn a_fault_has_ended_only_if_the_node_shows_it() {
        assert!(ended(FaultKind::Kill, RUNNING, "starting"));
        assert!(!ended(FaultKind::Kill, NodeStatus::Stopped, "unreachable"));
        assert!(ended(FaultKind::Crash, RUNNING, "streaming"));
        assert!(!ended(FaultKind::Crash, RUNNING, "stopped"));
        assert!(!ended(FaultKind::Pause, NodeStatus::Frozen, "unreachable"));
        assert!(!ended(FaultKind::Hang, RUNNING, "streaming"));
        assert!(!ended(FaultKind::Isolate, RUNNING, "streaming"));
    }

    #[test]
    fn no_command_is_suggested_that_a_running_one_would_refuse() {
        let running = Some(Holder { pid: 7, command: "labrun deploy".to_owned() });
        let leftovers = Leftovers { has_unfinished_edit: true, running, ..Leftovers::default() };
        let lines = leftovers.lines(&deployment(), &Globals::usual(labrun_lab::model::Lang::En));
        assert_eq!(lines, "! an edit is not applied completely; `labrun deploy` (pid 7) is still running\n");
    }
}
