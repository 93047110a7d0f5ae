//! Processes REST requests. The cluster's keys are read and written here; the rest is passed to the controller.

use super::key_reader::Question;
use super::node::Agent;
use crate::api::Request;
use crate::clock;
use crate::controller::Event;

impl Agent {
    pub(super) fn request(&mut self, request: Request) {
        match request {
            // No query succeeds then, so each health check would request another. Decisions wait for these, including
            // the one that releases the lease.
            Request::Observe if self.controller.view().pg.shutdown.is_some() => {}
            Request::Observe => self.pass_on(Event::ObservationRequested),
            Request::AskArchive(leader, mut done) => {
                let config = self.controller.config().clone();
                let Some(server) = &self.controller.view().pg.server else { return };
                let next = server.timeline + 1;
                crate::task::spawn(async move {
                    let question = crate::postgres::free_timeline::ask_in_advance(&config, next, &leader);
                    tokio::select! {
                        answer = question => drop(done.send(answer)),
                        () = done.closed() => {}
                    }
                });
            }
            Request::Reload(done) => self.reload(Some(done)),
            Request::Failsafe(leader, answer) => self.failsafe_asked(leader, answer),
            Request::WaitForLeader(request, answer) => {
                let readiness = self.controller.wait_for_leader(request, clock::now());
                // Once the leader relies on the promise, no other standby may be told that the leader is silent.
                self.publish();
                let _ = answer.send(readiness);
            }
            Request::ReadKeys(answer) => {
                let dcs = &self.controller.view().dcs;
                let Some(store) = self.store.clone().filter(|_| dcs.reachable) else { return };
                let members = dcs.cluster.iter().flat_map(|cluster| cluster.members.keys().cloned()).collect();
                let _ = self.key_reader.send(Question { store, members, answer });
            }
            Request::Write(write, answer) => {
                let Some(store) = self.store.clone() else { return };
                crate::task::spawn(async move {
                    let _ = answer.send(store.write(&write).await.is_ok());
                });
            }
            // A task runs only after the loop has made its next step, and has published the view.
            Request::Publish(answer) => drop(crate::task::spawn(async move { _ = answer.send(()) })),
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
}
