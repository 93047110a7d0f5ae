//! Asks services for the roles that their lab defines. Steps, workloads and the sampler of a run share one
//! [`ServiceRoles`], so the report's picture has every role that a step has seen.

mod answer;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use regex::Regex;
use serde_json::json;
use tokio::time::Instant;

pub use self::answer::Answer;
use crate::deadlines::millis;
use crate::fault_journal::Journal;
use crate::{Recorder, Trouble};
use labrun_deploy::{Backend, Deployment, NodeStatus, Reply, Shell, accepts_connections};
use labrun_lab::localized;
use labrun_lab::model::{RoleGroup, output_pattern};
use labrun_lab::{Text, expr, text};
use labrun_record::run::RoleChange;

/// The services of a deployment that have roles.
#[derive(Clone, Default)]
pub struct ServiceRoles(Vec<Arc<Member>>);

/// A service with roles.
pub(crate) struct Member {
    node: String,
    group: RoleGroup,
    /// The command, or the error in its templates.
    argv: Result<Vec<String>, Text>,
    patterns: Vec<(String, Regex)>,
    backend: Arc<dyn Backend>,
    shell: tokio::sync::Mutex<Shell>,
    last: Mutex<Option<Answer>>,
    /// Whether the command has ever shown a role of this service.
    has_answered: AtomicBool,
    recorder: Option<Arc<Recorder>>,
}

impl ServiceRoles {
    /// Nothing runs before the first question. `recorder` gets the changes of roles.
    pub fn new(deployment: &Deployment, recorder: Option<&Arc<Recorder>>) -> ServiceRoles {
        let Some(plan) = &deployment.plan.roles else { return ServiceRoles::default() };
        let (backend, nodes) = (Arc::<dyn Backend>::from(deployment.backend()), deployment.layout());
        let members = plan.groups.iter().flat_map(|group| group.of.iter().map(move |node| (group, node)));
        let members = members.map(|(group, node)| {
            let context = json!({"to": deployment.addressee(node), "nodes": nodes, "vars": plan.vars});
            let argv = group.argv.iter().map(|word| expr::render(word, &context).map_err(Text::of));
            let patterns = group.matches.iter().filter_map(|(role, it)| Some((role.clone(), output_pattern(it).ok()?)));
            Arc::new(Member {
                node: node.clone(),
                group: group.clone(),
                argv: argv.collect(),
                patterns: patterns.collect(),
                backend: Arc::clone(&backend),
                shell: Shell::new(Arc::clone(&backend), group.on.as_ref().unwrap_or(node)).into(),
                last: Mutex::default(),
                has_answered: AtomicBool::new(false),
                recorder: recorder.cloned(),
            })
        });
        ServiceRoles(members.collect())
    }

    pub(crate) fn members(&self) -> &[Arc<Member>] {
        &self.0
    }

    /// Whether the lab defines this role.
    pub fn defines(&self, role: &str) -> bool {
        self.0.iter().any(|member| member.group.matches.contains_key(role))
    }

    /// Asks all services at the same time.
    pub async fn look(&self) -> Vec<(&str, Answer)> {
        let answers = join_all(self.0.iter().map(|member| member.ask())).await;
        self.0.iter().map(|member| member.node.as_str()).zip(answers).collect()
    }

    /// Whether the command for this node is known to work, because it has shown a role of a service of its group.
    pub(crate) fn has_working_command(&self, node: &str) -> bool {
        self.0.iter().any(|member| member.group.has(node) && member.has_answered.load(Ordering::Relaxed))
    }

    /// The node that has the role now.
    pub async fn holder(&self, role: &str) -> Result<String, Trouble> {
        let group =
            ServiceRoles(self.0.iter().filter(|member| member.group.matches.contains_key(role)).cloned().collect());
        let is_single = group.0.iter().any(|member| member.group.is_single(role));
        answer::holder(role, is_single, &group.look().await)
    }

    /// The same with the error as a sentence; none if the lab does not define the role.
    pub async fn find(&self, role: &str) -> Option<Result<String, Text>> {
        if !self.defines(role) {
            return None;
        }
        Some(self.holder(role).await.map_err(Trouble::into_text))
    }

    /// The role of a node now, if it has roles.
    pub(crate) async fn role_of(&self, node: &str) -> Option<String> {
        Some(self.0.iter().find(|member| member.node == node)?.ask().await.role().to_owned())
    }

    /// The nodes whose last answer was this role.
    pub(crate) fn last_holders(&self, role: &str) -> Vec<&str> {
        self.0.iter().filter(|member| member.had(role)).map(|member| member.node.as_str()).collect()
    }
}

impl Member {
    /// Asks for its role, and records a change.
    pub(crate) async fn ask(&self) -> Answer {
        let mut shell = self.shell.lock().await;
        let (answer, age) = self.answer(&mut shell).await;
        if let Some(recorder) = self.recorder.as_ref().filter(|_| !self.had(answer.role())) {
            let at_ms = recorder.now_ms().saturating_sub(millis(age));
            let (node, role) = (self.node.clone(), answer.role().to_owned());
            recorder.role_changed(RoleChange { at_ms, node, role, timeline: None });
        }
        self.has_answered.fetch_or(matches!(answer, Answer::Role(..)), Ordering::Relaxed);
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some(answer.clone());
        answer
    }

    /// Its answer, and for how long it has been true: a node that does not answer was silent all the time.
    async fn answer(&self, shell: &mut Shell) -> (Answer, Duration) {
        // The address of a stopped container is silent, so each question would take the whole limit.
        if self.had(RoleGroup::DOWN)
            && let Some(down) = self.stopped(shell).await
        {
            return (down, Duration::ZERO);
        }
        let began = Instant::now();
        let reply = match &self.argv {
            Ok(argv) => shell.run(argv, self.group.limit()).await,
            Err(why) => Err(why.clone()),
        };
        let age = if matches!(reply, Ok(Reply::TimedOut | Reply::Lost)) { began.elapsed() } else { Duration::ZERO };
        match reply.map_or_else(Answer::Unasked, |reply| Answer::of(reply, &self.patterns, self.group.limit())) {
            unasked @ Answer::Unasked(_) => (self.stopped(shell).await.unwrap_or(unasked), age),
            Answer::Failed(why)
                if self.is_cut_off() || self.stopped(shell).await.is_some() || self.is_closed().await =>
            {
                (Answer::Down(why), age)
            }
            answer => (answer, age),
        }
    }

    /// Whether a fault of the service, or of the node that asks it, is in effect.
    fn is_cut_off(&self) -> bool {
        let faults = Journal::of(&self.backend.deployment().dir).pending().unwrap_or_default();
        let mut nodes = faults.iter().flat_map(|fault| fault.spec.nodes.iter().chain(&fault.spec.to));
        nodes.any(|node| *node == self.node || Some(node) == self.group.on.as_ref())
    }

    /// Whether its first port accepts no connections, as while a server starts.
    async fn is_closed(&self) -> bool {
        match self.backend.deployment().node(&self.node).filter(|node| !node.service.named_ports().is_empty()) {
            Some(node) => !accepts_connections(node.main).await,
            None => false,
        }
    }

    /// The answer for a node that does not run. No shell may stay on it.
    async fn stopped(&self, shell: &mut Shell) -> Option<Answer> {
        self.backend.status(&self.node).await.ok().filter(|status| !matches!(status, NodeStatus::Running { .. }))?;
        if self.group.on.is_none() {
            shell.close();
        }
        Some(Answer::Down(text!("узел не работает", "the node is not running")))
    }

    fn had(&self, role: &str) -> bool {
        self.last.lock().unwrap_or_else(PoisonError::into_inner).as_ref().is_some_and(|last| last.role() == role)
    }
}

/// The answers as a table.
pub fn print(answers: &[(&str, Answer)]) -> String {
    let header = [localized!("узел", "node"), localized!("роль", "role"), localized!("ответ", "answer")];
    let rows: Vec<_> = answers
        .iter()
        .map(|(node, it)| vec![(*node).to_owned(), it.role().to_owned(), it.evidence().to_string()])
        .collect();
    labrun_observe::table::table(&header.each_ref().map(String::as_str), &rows).trim_end().to_owned()
}
