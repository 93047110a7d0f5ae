//! Measures how long services are down after an end that the lab tolerates. Requests do not show that for a worker.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::services_of;
use crate::steps::harness::Harness;
use labrun_deploy::NodeStatus;
use labrun_lab::text;
use labrun_record::application::Downtime;

const LOOK_EVERY: Duration = Duration::from_millis(500);
/// A service that ends sooner after its start has only tried to start.
const STEADY_US: u64 = 5_000_000;

/// The services that ran when the watch began. A job that had finished by then is none of them.
pub(super) struct Restarts<'a> {
    harness: &'a Harness<'a>,
    /// If not, an end fails the step anyway, and nothing is watched.
    are_tolerated: bool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// How often each service had been restarted at the last look, and when that look was.
    last_looks: BTreeMap<String, (u32, u64)>,
    downtimes: Vec<Downtime>,
}

impl<'a> Restarts<'a> {
    pub async fn new(harness: &'a Harness<'a>, are_tolerated: bool) -> Restarts<'a> {
        let restarts = Restarts { harness, are_tolerated, state: Mutex::default() };
        restarts.begin().await;
        restarts
    }

    /// Begins anew, as after a restart by labrun.
    pub async fn begin(&self) {
        if !self.are_tolerated {
            return;
        }
        let env = self.harness.env;
        let mut state = State::default();
        for node in services_of(env.world) {
            if let Ok(NodeStatus::Running { restarts, .. }) = env.world.status(&node).await {
                state.last_looks.insert(node, (restarts, env.recorder.now_us()));
            }
        }
        *self.lock() = state;
    }

    pub async fn watch(&self) -> Infallible {
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            self.look().await;
        }
    }

    async fn look(&self) {
        let env = self.harness.env;
        let nodes: Vec<String> = self.lock().last_looks.keys().cloned().collect();
        for node in nodes {
            let asked_us = env.recorder.now_us();
            let restarts = match env.world.status(&node).await {
                Ok(NodeStatus::Running { restarts, .. }) => Some(restarts),
                Ok(_) => None,
                Err(_) => continue,
            };
            self.lock().add_look(&node, restarts, asked_us);
        }
    }

    /// Waits until all services run steadily, and returns the downtimes since the last call.
    pub async fn take(&self, patience: Duration) -> Vec<Downtime> {
        self.look().await;
        let recorder = self.harness.env.recorder;
        let status = text!("ожидание перезапуска сервисов", "waiting for the services to start again");
        let limit = patience + Duration::from_micros(STEADY_US);
        self.harness
            .until(&status, limit, || self.lock().downtimes.iter().all(|it| is_over(it, recorder.now_us())))
            .await;

        let mut downtimes = std::mem::take(&mut self.lock().downtimes);
        for downtime in &mut downtimes {
            if !is_over(downtime, recorder.now_us()) {
                downtime.to_us = None;
                // It is reported once.
                self.lock().last_looks.remove(&downtime.node);
            }
        }
        downtimes
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// `restarts` is `None` if the service does not run.
    fn add_look(&mut self, node: &str, restarts: Option<u32>, at_us: u64) {
        let Some(&(known, last_look_us)) = self.last_looks.get(node).filter(|(_, last_us)| *last_us <= at_us) else {
            return; // The watch has begun anew since the question.
        };
        self.last_looks.insert(node.to_owned(), (restarts.unwrap_or(known), at_us));

        let current = self.downtimes.iter_mut().rfind(|it| it.node == node).filter(|it| !is_over(it, at_us));
        let was_down = current.as_ref().is_some_and(|downtime| downtime.to_us.is_none());
        if restarts == Some(known) && !was_down {
            return;
        }

        let to_us = restarts.map(|_| at_us);
        match current {
            Some(downtime) => downtime.to_us = to_us,
            None => self.downtimes.push(Downtime { node: node.to_owned(), from_us: last_look_us, to_us }),
        }
    }
}

fn is_over(downtime: &Downtime, now_us: u64) -> bool {
    downtime.to_us.is_some_and(|to_us| now_us >= to_us + STEADY_US)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attempts_to_start_belong_to_one_downtime() {
        let mut state = State { last_looks: [("job".to_owned(), (0, 0))].into(), downtimes: Vec::new() };
        for (second, restarts) in
            [(1, Some(0)), (2, None), (3, Some(1)), (5, Some(2)), (6, Some(2)), (19, Some(2)), (20, Some(3))]
        {
            state.add_look("job", restarts, second * 1_000_000);
        }
        let times: Vec<_> = state.downtimes.iter().map(|it| (it.from_us, it.to_us)).collect();
        assert_eq!(times, [(1_000_000, Some(5_000_000)), (19_000_000, Some(20_000_000))]);
    }
}
