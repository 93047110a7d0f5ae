//! Processes REST requests. Changes of the cluster's keys are written here; the rest is passed to the controller.

use serde_json::{Map, Value};
use tokio::sync::oneshot;

use super::node::Agent;
use crate::api::Request;
use crate::clock;
use crate::cluster::{Cluster, DynamicConfig, Failover, json};
use crate::controller::Event;
use crate::decide::{ANY_VERSION, Write};

impl Agent {
    pub(super) fn request(&mut self, request: Request) {
        match request {
            Request::Observe => self.pass_on(Event::ObservationRequested),
            Request::Reload => self.reload(),
            Request::Failsafe(leader, answer) => self.failsafe_asked(leader, answer),
            Request::WaitForLeader(request, answer) => {
                let readiness = self.controller.wait_for_leader(request, clock::now());
                // Once the leader relies on the promise, no other standby may be told that the leader is silent.
                self.publish();
                let _ = answer.send(readiness);
            }
            Request::PatchConfig(patch, answer) => self.patch_config(&patch, answer),
            Request::ReplaceConfig(config, answer) => self.replace_config(config, answer),
            Request::Failover(failover, answer) => {
                // Like Patroni, a user's request replaces the key regardless of its content.
                let version = self.cluster().and_then(|cluster| cluster.failover.as_ref()).map(|_| ANY_VERSION);
                self.write_for(Write::Failover { failover, version }, answer, |done| done);
            }
            Request::CancelSwitchover(answer) => {
                let scheduled = self.cluster().and_then(|cluster| cluster.failover.as_ref());
                match scheduled.filter(|failover| failover.value.scheduled_at.is_some()).map(|f| f.version) {
                    Some(version) => {
                        let write = Write::Failover { failover: Failover::default(), version: Some(version) };
                        self.write_for(write, answer, Some);
                    }
                    None => drop(answer.send(None)),
                }
            }
            Request::Restart(filter, answer) => match self.controller.restart(&filter, clock::now()) {
                Ok(()) => self.restart_answer = Some(answer),
                Err(why) => drop(answer.send(Err(why))),
            },
            Request::ScheduleRestart(plan, answer) => drop(answer.send(self.controller.schedule_restart(plan))),
            Request::CancelRestart(answer) => drop(answer.send(self.controller.cancel_scheduled_restart())),
            Request::Reinitialize { force, from_leader, answer } => {
                let result = self.controller.reinitialize(force, from_leader, clock::now());
                self.perform();
                let _ = answer.send(result.err());
            }
        }
    }

    fn cluster(&self) -> Option<&Cluster> {
        self.controller.view().dcs.cluster.as_ref()
    }

    fn patch_config(&mut self, patch: &Map<String, Value>, answer: oneshot::Sender<Option<String>>) {
        let Some(mut config) = self.cluster().and_then(|cluster| cluster.config.clone()) else { return };
        let before = config.value.clone();
        config.value.patch(patch);
        let text = json::spaced(&config.value.0);
        if config.value == before {
            let _ = answer.send(Some(text));
            return;
        }
        let write = Write::Config { json: config.value.to_json(), version: Some(config.version) };
        self.write_for(write, answer, |done| done.then_some(text));
    }

    fn replace_config(&mut self, config: Map<String, Value>, answer: oneshot::Sender<Option<String>>) {
        let text = json::spaced(&config);
        let version = self.cluster().and_then(|cluster| cluster.config.as_ref()).map(|_| ANY_VERSION);
        let write = Write::Config { json: DynamicConfig(config).to_json(), version };
        self.write_for(write, answer, |done| done.then_some(text));
    }

    /// Writes a key and answers with the result. Without a session, there is no answer.
    fn write_for<T: Send + 'static>(
        &self,
        write: Write,
        answer: oneshot::Sender<T>,
        reply: impl FnOnce(bool) -> T + Send + 'static,
    ) {
        let Some(store) = self.store.clone() else { return };
        crate::task::spawn(async move {
            let _ = answer.send(reply(store.write(&write).await.is_ok()));
        });
    }
}
