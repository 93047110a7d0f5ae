//! What the services of a project are for the lab, and what their failures mean before the checks begin.

use std::collections::BTreeSet;

use labrun_attach::{Counterparts, Doubt};
use labrun_compose::Kind;
use labrun_compose::project::Project;
use labrun_deploy::NodeWatch;
use labrun_diagnosis::{Diagnosis, Layer, Node, Observations, Origin, Process, diagnose};
use labrun_lab::model::Text;
use labrun_lab::text;

use super::{Failure, doubts};
use crate::run::assess;
use crate::run::{RunProgress, Subject};

/// The services of a project that is starting.
pub struct Services<'a> {
    pub watch: NodeWatch<'a>,
    /// Whether nodes keep ending although the others work, so that nothing needs to wait for them.
    pub are_stuck: bool,
    /// Why a service has not started, if the checks run nevertheless.
    pub start_failure: Option<Box<Diagnosis>>,
    /// The same if all nodes of the lab have started. It then does not explain why a check fails.
    pub other_failure: Option<Box<Diagnosis>>,
    /// Whether a check reads only the project's files, so that it can pass without any node.
    pub has_file_checks: bool,
    /// A service that may still be loading data.
    pub unfinished_job: Option<String>,
    /// Those whose error the user has seen.
    announced: BTreeSet<String>,
}

impl<'a> Services<'a> {
    pub fn new(containers: labrun_engine::project::Project<'a>, project: &Project) -> Services<'a> {
        let has_cluster = project.services.iter().any(|service| service.kind == Kind::Patroni);
        let layer = |kind| match kind {
            Kind::Patroni => Layer::Member,
            Kind::Etcd | Kind::Zookeeper | Kind::Consul if has_cluster => Layer::Store,
            Kind::Haproxy => Layer::Proxy,
            _ => Layer::Other,
        };
        let services = project.services.iter().map(|service| (service.name.clone(), layer(service.kind)));
        Services {
            watch: NodeWatch::of_project(containers, services),
            are_stuck: false,
            start_failure: None,
            other_failure: None,
            has_file_checks: false,
            unfinished_job: None,
            announced: BTreeSet::new(),
        }
    }

    /// Takes these as the members in a lab without a cluster. The end of one that is in doubt proves nothing.
    pub fn set_nodes(&mut self, found: &Counterparts) {
        let is_in_doubt = found.doubts.iter().any(|doubt| matches!(doubt, Doubt::Choice(..)));
        if self.watch.of_layer(Layer::Member).count() == 0 && !is_in_doubt {
            // A node without ports may end when its work is done.
            let serves = |name: &str| found.nodes.iter().any(|it| it.service == name && !it.ports.is_empty());
            let nodes = self.watch.nodes.iter_mut().filter(|node| serves(&node.name));
            nodes.for_each(|node| node.layer = Layer::Member);
        }
    }

    /// Looks at them, and shows their new errors. It fails if no check can pass any more.
    pub async fn look(&mut self, subject: &Subject<'_>, progress: &dyn RunProgress) -> Result<(), Failure> {
        self.watch.look().await;
        if let Some(found) = self.diagnose(&[]).filter(|_| self.watch.is_hopeless()) {
            if !self.has_file_checks {
                return Err(found.into());
            }
            self.start_failure.get_or_insert(Box::new(found));
        }
        for (node, mut found) in failures(&self.watch) {
            // In a lab without a cluster, the nodes are known only when they listen.
            let may_be_node = node.layer != Layer::Other || self.watch.of_layer(Layer::Member).count() == 0;
            let is_shown = node.layer == Layer::Member || (may_be_node && found.ending.is_some());
            if is_shown && found.origin <= Origin::Cluster && self.announced.insert(node.name.clone()) {
                subject.sources.complete(&mut found, Some(&node.name), None);
                progress.error(&found);
            }
        }
        Ok(())
    }

    /// Moves a failed start to `other_failure` if it has affected no node of the lab.
    pub fn separate_other_failure(&mut self, found: &Counterparts) {
        let is_down = |node: &Node| {
            let own = found.nodes.iter().find(|it| it.service == node.name);
            let is_done = node.process == Process::Exited(0) && own.is_some_and(|it| it.ports.is_empty());
            (own.is_some() || node.layer != Layer::Other) && node.process != Process::Running && !is_done
        };
        if found.absent.is_empty() && !self.any(is_down) {
            self.other_failure = self.start_failure.take();
        }
    }

    /// Whether some nodes end with an error of their own at each start, and all others listen.
    pub fn keep_ending(&self, found: &Counterparts) -> bool {
        let keeps_ending = |service: &str| {
            let node = self.watch.nodes.iter().find(|node| node.name == service);
            let found = node
                .filter(|it| matches!(it.process, Process::Restarted(2..)))
                .and_then(|it| self.watch.seen().of_node(it));
            found.is_some_and(|found| {
                found.origin <= Origin::Cluster && found.error().is_some_and(|error| error.times > 1)
            })
        };
        let mut silent = found.nodes.iter().filter(|node| !node.is_listening).peekable();
        silent.peek().is_some() && silent.all(|node| keeps_ending(&node.service))
    }

    /// The failure of any service that has ended with an error, or repeats one.
    pub fn any_failure(&self) -> Option<Diagnosis> {
        failures(&self.watch).map(|(_, found)| found).min_by_key(|found| (found.ending.is_none(), found.origin))
    }

    /// Why the members or the store have ended, or these services fail.
    pub fn diagnose(&self, named: &[String]) -> Option<Diagnosis> {
        let is_concerned = |node: &&Node| {
            (named.contains(&node.name) && node.process_failure().is_some())
                || (node.layer <= Layer::Member && node.process.has_ended())
        };
        let nodes = Vec::from_iter(self.watch.nodes.iter().filter(is_concerned).cloned());
        diagnose(&Observations { nodes: &nodes, ..Observations::default() })
    }

    /// Why the nodes can lack something that another service would have provided outside the isolated network.
    pub fn isolation_doubt(&self, project: &Project) -> Option<assess::Doubt> {
        failures(&self.watch).filter(|(node, _)| node.process.has_ended()).find_map(|(node, found)| {
            let is_job = node.layer == Layer::Other && matches!(node.process, Process::Exited(_));
            doubts::of_isolation(&found, is_job, project)
        })
    }

    /// Why a service may have ended only because it was the first to start.
    pub fn start_order_doubt(&self, project: &Project) -> Option<assess::Doubt> {
        let is_running = |name: &str| self.any(|node| node.name == name && node.process == Process::Running);
        let mut ended = failures(&self.watch).filter(|(node, _)| matches!(node.process, Process::Exited(_)));
        ended.find_map(|(_, found)| doubts::of_start_order(&found, project, is_running))
    }

    /// The advice for a service that has ended with a refused connection to one for which it does not wait.
    pub fn early_start_advice(&self, project: &Project) -> Option<Text> {
        let has_ended_early =
            |(node, found): &(&Node, Diagnosis)| matches!(node.process, Process::Exited(_)) && found.is_refusal();
        let (node, found) = failures(&self.watch).find(has_ended_early)?;
        let (client, server) = (project.service(&node.name)?, &doubts::named_service(&found, project)?.name);
        let need = client.depends_on.iter().find(|need| need.service == *server);
        let waits = need.is_some_and(|need| need.condition.as_deref() == Some("service_healthy"));
        let (name, at) = (&client.name, need.map_or(&client.at, |need| &need.at));
        let place = format!("{}:{}", at.file, at.line);
        (!waits).then(|| text!(
            "`{name}` не ждёт, пока `{server}` начнёт принимать подключения ({place}); для этого нужны `healthcheck` у `{server}` и `condition: service_healthy` в `depends_on`",
            "`{name}` does not wait until `{server}` accepts connections ({place}); that needs a `healthcheck` for `{server}`, and `condition: service_healthy` in `depends_on`"
        ))
    }

    /// Whether a failed start has left this service out.
    pub fn has_left_out(&self, service: &str) -> bool {
        self.start_failure.is_some() && self.any(|node| node.name == service && node.process == Process::Stopped)
    }

    /// Names the services that a failed start has left out, because the checks only see that they do not answer.
    pub fn unstarted_note(&self) -> Option<Text> {
        let unstarted = self.watch.nodes.iter().filter(|node| node.process == Process::Stopped);
        let names = Vec::from_iter(unstarted.map(|node| node.name.as_str())).join(", ");
        (!names.is_empty())
            .then(|| text!("эти сервисы не были запущены: {names}", "these services were never started: {names}"))
    }

    /// The fewest restarts of a node that does not listen.
    pub fn restarts(&self, found: &Counterparts) -> u32 {
        let is_silent = |node: &&Node| found.nodes.iter().any(|it| it.service == node.name && !it.is_listening);
        let count = |node: &Node| if let Process::Restarted(count) = node.process { count } else { 0 };
        self.watch.nodes.iter().filter(is_silent).map(count).min().unwrap_or(0)
    }

    /// Whether the process of any service is in such a state.
    pub fn any(&self, is_such: impl Fn(&Node) -> bool) -> bool {
        self.watch.nodes.iter().any(is_such)
    }
}

fn failures<'w>(watch: &'w NodeWatch<'_>) -> impl Iterator<Item = (&'w Node, Diagnosis)> {
    watch.nodes.iter().filter(|node| node.process != Process::Exited(0)).filter_map(|node| {
        let found = Observations::default().of_node(node)?;
        (found.ending.is_some() || found.error().is_some_and(|error| error.times > 1)).then_some((node, found))
    })
}
