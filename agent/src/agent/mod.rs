//! The agent: one task that runs the [`Controller`](crate::controller::Controller) on a real node.
//!
//! It wakes up on events of the DCS, REST requests and signals, and when PostgreSQL or a job ends. `loop_wait` is only
//! the longest pause. The controller's effects run as separate tasks, so the agent always extends the lease and answers
//! REST requests in time.

mod by_hand;
mod callbacks;
mod error;
mod failsafe;
mod identity;
mod inquire;
mod jobs;
mod key_reader;
mod node;
mod old_data;
mod perform;
mod platform;
mod preparation;
mod promise;
mod reload;
mod requests;
mod startup;
mod succession;
mod systemd;
mod tasks;
mod turns;
mod upkeep;
mod vanished;

use tokio::sync::mpsc::Receiver;

pub use error::Error;
pub use inquire::{ask_for_password, inquire};
pub use startup::run;

use crate::clock;
use crate::{api, controller, dcs, decide, postgres};

/// The events that wake the loop.
enum Event {
    /// An event that is passed to the controller unchanged.
    Controller(controller::Event),
    Session(dcs::Event),
    JobDone {
        id: u64,
        job: decide::Job,
        result: Result<(), postgres::Error>,
    },
    Request(api::Request),
    /// Read the node's configuration file again.
    Reload,
}

impl From<controller::Event> for Event {
    fn from(event: controller::Event) -> Event {
        Event::Controller(event)
    }
}

/// Runs the agent until it must exit. Returns the exit code.
async fn run_loop(mut agent: node::Agent, mut events: Receiver<Event>) -> u8 {
    loop {
        if let Some(code) = agent.step() {
            return agent.leave(code).await;
        }
        let pause = agent.controller.pause(clock::now());
        match tokio::time::timeout(pause, events.recv()).await {
            Ok(Some(event)) => agent.handle(event),
            Ok(None) => return crate::exit::FAILURE,
            Err(_) => {}
        }
        // Events that arrived at the same time are followed by a single step.
        while let Ok(event) = events.try_recv() {
            agent.handle(event);
        }
    }
}
