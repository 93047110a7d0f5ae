//! Changes the dynamic configuration through the agents, and waits until they act on their settings.

use std::time::Duration;

use labrun_formats::config::{ClusterSettings, SyncMode};
use labrun_lab::design::Tags;
use labrun_lab::model::AgentKind;
use labrun_lab::{Text, localized, text};
use labrun_observe::http::{self, Method};
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_operation::wait::Answer;
use labrun_topology::{NodePlan, Service};
use serde_json::Value;

use super::Editor;
use crate::DeployError;
use crate::edit::Step;
use crate::edit::settings::{agent_config, copy_key, dynamic, is_same_for_agents, members};

/// The time limit for a restart or a switchover.
const OPERATION_LIMIT: Duration = Duration::from_secs(120);

impl Editor<'_> {
    /// Sends a request to a node's agent, and returns the body of a successful answer.
    pub(super) async fn ask_agent(&self, node: &str, method: Method, path: &str, body: &Value) -> Result<Value, Text> {
        let answer = self.answer_of_agent(node, &method, path, body).await?;
        // This route describes the node with any status.
        if answer.status < 300 || path == "/patroni" {
            return Ok(answer.json().unwrap_or_default());
        }
        Err(refusal(&method, path, &answer))
    }

    /// Sends a request with the login that this node has now. The answer can have any status.
    pub(super) async fn answer_of_agent(
        &self,
        node: &str,
        method: &Method,
        path: &str,
        body: &Value,
    ) -> Result<http::Answer, Text> {
        let side = self
            .now
            .node(node)
            .and_then(|node| node.side)
            .ok_or_else(|| text!("у него нет агента", "it has no agent"))?;
        let answer = if *method == Method::GET {
            http::get(side, path, QUESTION_LIMIT).await
        } else {
            let config = self.now.planned(node).map(agent_config).unwrap_or_default();
            let login = &config["restapi"]["authentication"];
            let login = login["username"].as_str().zip(login["password"].as_str());
            http::send(method.clone(), side, path, login, body.to_string(), OPERATION_LIMIT).await
        };
        answer.map_err(Text::of)
    }

    pub(super) async fn agent_status(&self, node: &str) -> Value {
        self.ask_agent(node, Method::GET, "/patroni", &Value::Null).await.unwrap_or_default()
    }

    /// The names of the cluster's nodes that run.
    pub(super) async fn running_members(&self, cluster: &str) -> Result<Vec<String>, DeployError> {
        let mut running = Vec::new();
        for node in self.now.members_of(cluster) {
            if self.stays(&node.name) || self.answers(&node.name).await? {
                running.push(node.name.clone());
            }
        }
        Ok(running)
    }

    /// The dynamic configuration in the store. `node` is named if there is none.
    pub(super) async fn stored_config(&self, cluster: &str, node: &str) -> Result<Value, DeployError> {
        let store = self.now.dcs_reader_of(cluster, QUESTION_LIMIT);
        let read = || async {
            match store.view().await.map(|view| view.config) {
                Ok(Some(config)) => Answer::Done(config),
                Ok(None) => Answer::NotYet(text!(
                    "в хранилище нет конфигурации кластера",
                    "the store has no configuration of the cluster"
                )),
                Err(error) => Answer::NotYet(Text::of(error)),
            }
        };
        self.wait(node, read).await
    }

    /// Changes only the edited keys, so that those from `labrun config` stay.
    pub(super) async fn configure(&self, cluster: &str) -> Result<(), DeployError> {
        let keys = Vec::from_iter(self.steps().iter().filter_map(|step| match step {
            Step::Configure { cluster: of, key } if of == cluster => Some(key),
            _ => None,
        }));
        let nodes = self.running_members(cluster).await?;
        if let Some(first) = nodes.first().filter(|_| !keys.is_empty()) {
            self.progress
                .stage(&localized!("изменяется динамическая конфигурация", "changing the dynamic configuration"));
            let (mut config, wanted) = (self.stored_config(cluster, first).await?, dynamic(self.wanted, cluster));
            keys.iter().for_each(|key| copy_key(&mut config, &wanted, key));
            if config.as_object().is_some_and(serde_json::Map::is_empty) {
                // The agents refuse an empty configuration.
                config = serde_json::json!({"postgresql": {}});
            }
            self.store_config(&nodes, &config).await?;
        }
        let is_informed = |node: &&String| !keys.is_empty() || self.reloaded.contains(node);
        futures_util::future::try_join_all(nodes.iter().filter(is_informed).map(|node| self.until_next_loop(node)))
            .await
            .map(drop)
    }

    /// Replaces the dynamic configuration, and waits until the agents of these nodes have read it.
    pub(super) async fn store_config(&self, nodes: &[String], config: &Value) -> Result<(), DeployError> {
        let Some(first) = nodes.first() else { return Ok(()) };
        let write = || async {
            self.ask_agent(first, Method::PUT, "/config", config).await.map_or_else(Answer::NotYet, Answer::Done)
        };
        self.wait(first, write).await?;

        for node in nodes {
            let has_read = || async {
                match self.ask_agent(node, Method::GET, "/config", &Value::Null).await {
                    Ok(known) if is_same_for_agents(&known, config) => Answer::Done(()),
                    answer => Answer::NotYet(answer.err().unwrap_or_else(not_read)),
                }
            };
            self.wait(node, has_read).await?;
        }
        Ok(())
    }

    /// labrun-agent uses new settings at once, but Patroni only in its next loop.
    async fn until_next_loop(&self, node: &str) -> Result<(), DeployError> {
        if !matches!(self.now.known(node)?.service, Service::Postgres { agent: AgentKind::Patroni, .. }) {
            return Ok(());
        }
        let last_loop = || async { self.agent_status(node).await["dcs_last_seen"].as_u64() };
        let before = last_loop().await;
        self.wait(node, || async {
            if last_loop().await > before { Answer::Done(()) } else { Answer::NotYet(not_read()) }
        })
        .await
    }

    /// Waits until the sync key follows the mode and the tags.
    pub(super) async fn until_roles_follow(&self, cluster: &str) -> Result<(), DeployError> {
        let nodes = members(self.wanted, cluster);
        let Some(first) = nodes.first().filter(|node| !node.service.is_plain()) else { return Ok(()) };
        let config = self.stored_config(cluster, &first.name).await?;
        let settings = ClusterSettings::from_document(&config);
        if settings.pause {
            return Ok(());
        }

        let tags = |node: &NodePlan| Tags::read(&agent_config(node)["tags"]);
        let is_certain = |tags: Tags| tags.can_take_over(true) && tags.may_confirm() && tags.upstream.is_none();
        let allowed = Vec::from_iter(nodes.iter().filter(|node| !tags(node).nosync));
        let certain = Vec::from_iter(allowed.iter().filter(|node| is_certain(tags(node))));
        let most = match settings.sync_mode {
            SyncMode::Off => 0,
            SyncMode::On { .. } => settings.sync_node_count,
            SyncMode::Quorum { .. } => nodes.len(),
        };
        let observer = self.now.observer_of(cluster);
        let look = || async {
            let view = observer.look().await;
            // The wait for the whole cluster reports standbys that do not stream.
            let least = certain.iter().filter(|node| view.replicas.contains(&node.name)).count().min(most);
            let is_allowed = |name: &String| allowed.iter().any(|node| node.name == *name);
            // In strict mode, the key keeps its last standby until another one can replace it.
            let is_kept = most > 0 && least == 0;
            if is_kept
                || ((least..=most).contains(&view.sync_standbys.len()) && view.sync_standbys.iter().all(is_allowed))
            {
                return Answer::Done(());
            }
            Answer::NotYet(text!(
                "в ключе /sync всё ещё [{}]",
                "the sync key still has [{}]",
                view.sync_standbys.join(", ")
            ))
        };
        self.wait(&first.name, look).await
    }
}

pub(super) fn refusal(method: &Method, path: &str, answer: &http::Answer) -> Text {
    text!("{method} {path}: {} {}", answer.status, answer.body.trim())
}

pub(super) fn not_read() -> Text {
    text!("агент ещё не применил настройки", "its agent has not applied the settings yet")
}
