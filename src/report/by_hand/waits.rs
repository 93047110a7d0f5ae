//! The commands that wait until the cluster is as it was in the run.
//!
//! A fact also contains what was only true for a moment. So they wait only for what the step's conditions are about.

use std::collections::{BTreeMap, BTreeSet};

use super::script::{until, word, words};
use super::{Done, Writer};
use labrun_lab::design::ClusterSettings;
use labrun_lab::localized;
use labrun_lab::model::FaultKind;
use labrun_lab::results::{ClusterResult, MemberView, ProxyState};
use labrun_record::Source;
use labrun_topology::Service;

/// What the commands so far have established.
#[derive(Debug, Default)]
pub struct Roles {
    /// The leader of each cluster.
    leaders: BTreeMap<String, String>,
    /// The node that the last switchover named, until it is the leader.
    pub candidate: Option<String>,
    /// Whether the commands have defined the roles of services.
    pub are_defined: bool,
    /// The last service with each role that only one should have.
    pub holders: BTreeMap<String, String>,
    /// The commands that need no repetition, because nothing has changed since.
    written: BTreeSet<String>,
}

impl Roles {
    pub fn may_have_changed(&mut self) {
        self.written.clear();
    }
}

impl Writer<'_> {
    pub(super) fn cluster(&mut self, done: &Done<'_>) -> Option<()> {
        let ClusterResult { cluster, proxy } = done.fact.cluster()?;
        let named = |keep: &dyn Fn(&MemberView) -> bool| -> Vec<&str> {
            cluster.members.iter().filter(|member| keep(member)).map(|member| member.node.as_str()).collect()
        };
        let leader = cluster.leader.as_deref();
        let is_about = |topics: &[&str]| topics.iter().any(|topic| done.mentions(topic));
        let has_primary = !named(&|member| member.primary).is_empty();
        if self.run.is_plain() {
            // Steps change the roles there, so no other node can have won an election.
            for node in named(&|member| member.primary && is_about(&["leader", "primary"])) {
                self.wait(&format!("accepts_writes {}", word(&self.nodes.sql_address(node)?)));
            }
        } else if let Some(leader) = leader.filter(|_| is_about(&["leader", "primary", "replicas", "sync_standbys"])) {
            if named(&|member| member.primary).contains(&leader) {
                self.wait_for_leader(leader)?;
            } else if done.mentions("standby_leader") {
                // Patroni gives up the leader key when its cluster becomes a standby cluster.
                let rivals = named(&|member| member.node != leader && member.role != "down");
                self.elect(leader, &rivals, "/standby-leader")?;
            }
        }
        if done.mentions("primary") && !has_primary {
            for node in named(&|_| true) {
                self.wait(&format!("! accepts_writes {}", word(&self.nodes.sql_address(node)?)));
            }
        }
        if is_about(&["streaming", "replicas", "sync_standbys", "disagreements"]) {
            let standbys = named(&|member| member.state == "streaming");
            for node in &standbys {
                self.wait(&format!("streams {}", word(&self.nodes.sql_address(node)?)));
            }
            // Without a synchronous standby, Patroni allows neither a failover nor a switchover.
            if cluster.synchronous && has_primary && !self.run.is_plain() {
                self.wait_for_sync_standbys(&standbys, &cluster.sync_standbys)?;
            }
        }
        if done.mentions("proxy.up") || done.mentions("proxy.ports") {
            self.wait_for_servers(&proxy, self.nodes.proxy()?, done)?;
        }
        self.wait_for_writes(done);
        self.wait_for_commands(done);
        if !done.mentions("workload.") {
            self.show_members(leader.into_iter().chain(named(&|_| true)));
        }
        Some(())
    }

    pub(super) fn wait(&mut self, condition: &str) {
        self.once(until(condition));
    }

    fn once(&mut self, command: String) {
        if self.roles.written.insert(command.clone()) {
            self.script.run(command);
        }
    }

    fn patronictl(&self, node: &str) -> Option<String> {
        Some(format!(
            "docker exec {} patronictl -c {}",
            self.nodes.container(node),
            word(self.nodes.config_path(node)?)
        ))
    }

    /// Shows the cluster as the first of the nodes sees it that can do so.
    fn show_members<'n>(&mut self, mut nodes: impl Iterator<Item = &'n str>) {
        let node = nodes.find(|node| self.is_reachable(node) && !self.has_fault(node, &[FaultKind::Crash]));
        if let Some(patronictl) = node.and_then(|node| self.patronictl(node)) {
            self.once(format!("{patronictl} list"));
        }
    }

    fn wait_for_leader(&mut self, leader: &str) -> Option<()> {
        let scope = self.nodes.scope(leader).to_owned();
        let before = self.roles.leaders.insert(scope.clone(), leader.to_owned());
        let is_named = self.roles.candidate.take().is_some_and(|candidate| candidate == leader);
        let starts_later = |node: &str| {
            let needs = self.nodes.service(node).map(|service| service.depends_on.as_slice()).unwrap_or_default();
            self.run.backend != "attached" && needs.iter().any(|need| need.service == leader)
        };
        let is_rival = |node: &&str| match before.as_deref() {
            None => !starts_later(node),
            // After a crash, Patroni starts the old leader again.
            Some(before) if before == *node => self.has_fault(node, &[FaultKind::Crash]) && !is_named,
            Some(before) => before != leader && !is_named && self.is_reachable(node),
        };
        let rivals: Vec<&str> =
            self.nodes.members(&scope).into_iter().filter(|node| *node != leader).filter(is_rival).collect();
        self.elect(leader, &rivals, "/primary")
    }

    /// After a restart of all nodes of the cluster of `member`, waits until its leader is the same as before.
    pub(super) fn restore_leader(&mut self, member: &str) {
        let scope = self.nodes.scope(member).to_owned();
        let Some(leader) = self.roles.leaders.get(&scope).cloned() else { return };
        let rivals: Vec<&str> = self.nodes.members(&scope).into_iter().filter(|node| *node != leader).collect();
        self.roles.may_have_changed();
        self.elect(&leader, &rivals, "/primary");
    }

    /// Waits for an election. If a rival wins it, a switchover gives the role to the node that had it in the run.
    /// `path` is the health check of the role.
    fn elect(&mut self, leader: &str, rivals: &[&str], path: &str) -> Option<()> {
        let leads = |node: &str| Some(format!("responds {}", self.nodes.url(node, path)?));
        let (wanted, others) = (leads(leader)?, rivals.iter().map(|node| leads(node)).collect::<Option<Vec<_>>>()?);
        let Service::Postgres { member, .. } = &self.nodes.get(leader)?.service else { return None };
        if rivals.is_empty() {
            self.wait(&wanted);
            return Some(());
        }
        let switchover = match self.patronictl(leader) {
            Some(patronictl) => format!("{patronictl} switchover --candidate {} --force", word(member)),
            None => self.switchover_requests(member, rivals)?,
        };
        self.wait(&format!("{wanted} || {}", others.join(" || ")));
        self.script.note(&localized!(
            "Лидером мог стать и другой узел, но следующим командам нужен {leader}, как в прогоне.",
            "Another node can have become the leader, but the next commands need {leader}, as in the run."
        ));
        self.script.run(format!("until {wanted}; do {switchover} || true; sleep 3; done"));
        self.roles.written.insert(until(&wanted));
        Some(())
    }

    /// patronictl needs Patroni's file, and a script may write that to any place. Only the rival that leads accepts its request.
    fn switchover_requests(&self, candidate: &str, rivals: &[&str]) -> Option<String> {
        let request = |rival: &&str| {
            let body = serde_json::json!({"leader": self.nodes.get(rival)?.service.member()?, "candidate": candidate});
            let url = self.nodes.url(rival, "/switchover")?;
            Some(format!("docker exec lab-client curl -fsk -m 60 {url} -d {}", word(&body.to_string())))
        };
        Some(rivals.iter().map(request).collect::<Option<Vec<_>>>()?.join(" || "))
    }

    /// Patroni's health check for a synchronous standby.
    fn sync_path(&self, node: &str) -> &'static str {
        let at_start = &self.nodes.settings(node)["bootstrap"]["dcs"]["synchronous_mode"];
        let mode = self.edits.synchronous_mode.get(self.nodes.scope(node)).unwrap_or(at_start);
        if ClusterSettings::from_document(&serde_json::json!({"synchronous_mode": mode})).sync_mode.is_quorum() {
            "/quorum"
        } else {
            "/sync"
        }
    }

    fn wait_for_sync_standbys(&mut self, standbys: &[&str], synchronous: &[String]) -> Option<()> {
        let is_sync = |node: &&str| Some(format!("responds {}", self.nodes.url(node, self.sync_path(node))?));
        let tests: Vec<String> = standbys.iter().map(is_sync).collect::<Option<_>>()?;
        // If only some of them are synchronous, Patroni can choose others than in the run.
        if synchronous.len() == standbys.len() {
            tests.iter().for_each(|test| self.wait(test));
        } else if !tests.is_empty() {
            self.wait(&tests.join(" || "));
        }
        Some(())
    }

    /// Makes a word for the node of a step. If the step names a role that another node can have now, the word is for that
    /// node.
    pub(super) fn on_role(
        &mut self,
        on: &str,
        done: &Done<'_>,
        make: impl Fn(&Self) -> Option<String>,
    ) -> Option<String> {
        let node = done.fact.node.as_deref().unwrap_or_default();
        let members = self.nodes.members(self.nodes.scope(node));
        if on != "sync_standby" || members.len() < 3 || self.run.is_plain() {
            return make(self);
        }
        self.nodes.variables.insert(node.to_owned(), "sync_standby".to_owned());
        let (url, made) = (self.nodes.url(node, self.sync_path(node)), make(self));
        self.nodes.variables.remove(node);
        self.script.run(format!("for sync_standby in {}; do responds {} && break; done", words(members), url?));
        made
    }

    /// For a step that goes to whichever node is the leader until that is `last`: the command that finds the leader, the
    /// word for its container, and the test that ends the repetition.
    pub(super) fn current_leader(&mut self, last: &str) -> Option<[String; 3]> {
        let members = words(self.nodes.members(self.nodes.scope(last)));
        self.nodes.variables.insert(last.to_owned(), "current_leader".to_owned());
        let (url, container) = (self.nodes.url(last, "/primary"), self.nodes.container(last));
        self.nodes.variables.remove(last);
        let find = format!("for current_leader in {members}; do responds {} && break; done", url?);
        Some([find, container, format!("[ \"$current_leader\" = {} ]", word(last))])
    }

    /// Finds the server that leads the DCS now. For the rest of the check, it replaces the one that did so in the run.
    pub(super) fn find_dcs_leader(&mut self, in_run: &str) {
        let servers = words(self.nodes.dcs(Some(in_run)).map(|server| &server.name));
        let port = self.nodes.dcs(Some(in_run)).next().map_or(0, |server| server.service.ports().0);
        self.script.run(format!("for dcs_leader in {servers}; do leads_dcs \"$dcs_leader\" {port} && break; done"));
        self.nodes.variables.insert(in_run.to_owned(), "dcs_leader".to_owned());
    }

    /// The word for the variable with the leader's timeline.
    pub(super) fn timeline(&self, done: &Done<'_>) -> Option<String> {
        Some(format!("\"$(timeline_of {})\"", word(&self.nodes.sql_address(&done.fact.cluster()?.cluster.leader?)?)))
    }

    pub(super) fn statistics(&mut self, done: &Done<'_>) -> Option<()> {
        let proxy = done.fact.node.as_deref().or(self.nodes.proxy())?;
        self.roles.written.retain(|command| !command.contains("servers_up"));
        if done.conditions().is_empty() && !self.nodes.has_added_statistics(proxy) {
            self.script.run(format!("request 200 {}", self.statistics_url(proxy)?));
            return Some(());
        }
        self.wait_for_servers(&done.fact.result()?, proxy, done)
    }

    fn statistics_url(&self, proxy: &str) -> Option<String> {
        let path = self.run.facts.iter().find_map(|fact| match &fact.source {
            Source::Haproxy { url } => url.splitn(4, '/').nth(3),
            _ => None,
        });
        self.nodes.url(proxy, &format!("/{}", path.unwrap_or(";csv")))
    }

    /// A project without a statistics page shows only by a query where its proxy leads.
    fn wait_for_route(&mut self, statistics: &ProxyState, proxy: &str) -> Option<()> {
        if statistics.main.servers.iter().any(|server| server.status == "UP") {
            self.wait(&format!("accepts_writes {}", word(&self.nodes.sql_address(proxy)?)));
        }
        Some(())
    }

    /// Waits until the same servers are up: behind the main entry point, and behind those that the step is about.
    fn wait_for_servers(&mut self, statistics: &ProxyState, proxy: &str, done: &Done<'_>) -> Option<()> {
        if self.nodes.has_added_statistics(proxy) {
            return self.wait_for_route(statistics, proxy);
        }
        let ports = statistics.ports.iter();
        let others = ports.filter(|(name, _)| done.mentions(&format!("ports.{name}"))).map(|(_, pool)| pool);
        for pool in [&statistics.main].into_iter().chain(others) {
            let servers = &pool.servers;
            let Some(section) = servers.first().map(|server| server.section.as_str()) else { continue };
            // `UP 1/3` is on its way down.
            let up = servers.iter().filter(|server| server.status == "UP" && server.section == section);
            let up: Vec<&str> = up.map(|server| server.name.as_str()).collect();
            let command = format!("servers_up {} {}", self.statistics_url(proxy)?, word(section));
            match up.is_empty() {
                true => self.once(command),
                false => self.wait(&format!("{command} && [ \"$OUT\" = {} ]", word(&up.join(" ")))),
            }
        }
        Some(())
    }
}
