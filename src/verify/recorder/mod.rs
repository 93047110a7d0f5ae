//! Records a run: one clock, one order of events, and the consumers that receive them.
//!
//! Everything that a run does and observes is published here. The terminal, the run store and the JSON output are
//! independent [`Consumer`]s. The recorder also collects the facts and role changes for the run's result.

mod observation;

use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::time::Instant;

pub use self::observation::{Observation, TypedResult};
use super::{Cancel, Canceller, cancellation};
use labrun_lab::model::Text;
use labrun_lab::text;
use labrun_record::run::RoleChange;
use labrun_record::secrets::{Secrets, mask_by_keys};
use labrun_record::{Event, Fact, Stamped, Transcript, texts};
use labrun_topology::secrets::PrivateWords;

/// Receives every event, in order.
pub trait Consumer: Send {
    /// Handles an event. An error, such as a full disk, ends the run as an infrastructure error; consumers whose output
    /// is not essential return none.
    fn receive(&mut self, event: &Stamped) -> io::Result<()>;
}

/// Records the events of a run with one clock and in one order.
pub struct Recorder {
    start: Instant,
    state: Mutex<State>,
    /// Notifies tasks that wait for something that can no longer happen.
    aborted: (Canceller, Cancel),
}

struct State {
    last_seq: u64,
    consumers: Vec<Box<dyn Consumer>>,
    facts: Vec<Fact>,
    roles: Vec<RoleChange>,
    trouble: Option<Text>,
    broken_by: Option<Text>,
    secrets: Secrets,
}

impl Recorder {
    /// A recorder whose clock starts now.
    pub fn new(consumers: Vec<Box<dyn Consumer>>) -> Recorder {
        let state = State {
            last_seq: 0,
            consumers,
            facts: Vec::new(),
            roles: Vec::new(),
            trouble: None,
            broken_by: None,
            secrets: Secrets::default(),
        };
        Recorder { start: Instant::now(), state: Mutex::new(state), aborted: cancellation() }
    }

    /// The time since the start of the run, in µs.
    pub fn now_us(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_micros()).unwrap_or(u64::MAX)
    }

    /// The time since the start of the run, in ms.
    pub fn now_ms(&self) -> u64 {
        self.now_us() / 1000
    }

    /// From now on, these secrets are masked in all events.
    pub fn hide(&self, secrets: impl IntoIterator<Item = String>) {
        self.lock().secrets.add(secrets);
    }

    /// The same for values of files that Git ignores, which a step `container` has read.
    pub fn hide_words(&self, words: PrivateWords) {
        self.lock().secrets.add_words(words);
    }

    /// The words of this text are never among those.
    pub fn set_lab_text(&self, text: &str) {
        self.lock().secrets.set_lab_text(text);
    }

    /// The secrets so far.
    pub fn secrets(&self) -> Secrets {
        self.lock().secrets.clone()
    }

    /// The text without them.
    pub fn masked(&self, mut text: String) -> String {
        self.lock().secrets.mask(&mut text);
        text
    }

    /// Sends an event to all consumers.
    pub fn publish(&self, event: Event) {
        let mut state = self.lock();
        state.publish(self.now_ms(), event);
    }

    /// Records an observation made between `began_ms` and now as a fact, and returns its id.
    pub fn observed(&self, scope: &str, began_ms: u64, seen: Observation) -> String {
        self.transcribed(scope, (began_ms, self.now_ms()), seen, None)
    }

    /// The same for an observation that has ended before its transcript was made.
    pub fn transcribed(
        &self,
        scope: &str,
        (began_ms, ended_ms): (u64, u64),
        seen: Observation,
        transcript: Option<Transcript>,
    ) -> String {
        let mut state = self.lock();
        let now = self.now_ms();
        let mut fact = Fact {
            id: format!("F{}", state.facts.len() + 1),
            scope: scope.to_owned(),
            at_ms: began_ms,
            took_ms: ended_ms.saturating_sub(began_ms),
            node: seen.node,
            role: seen.role,
            source: seen.source,
            output: seen.output,
            value: seen.value,
            transcript,
        };
        mask_by_keys(&mut fact);
        let id = fact.id.clone();
        state.facts.push(fact.clone());
        state.publish(now, Event::Observed { fact: Box::new(fact) });
        id
    }

    /// Records the new role of a node.
    pub fn role_changed(&self, change: RoleChange) {
        let mut state = self.lock();
        state.roles.push(change.clone());
        state.publish(self.now_ms(), Event::RoleChanged { change });
    }

    /// All facts so far. Their secrets are not masked yet.
    pub fn facts(&self) -> Vec<Fact> {
        self.lock().facts.clone()
    }

    /// All role changes so far, in order of time.
    pub fn roles(&self) -> Vec<RoleChange> {
        let mut roles = self.lock().roles.clone();
        roles.sort_by_key(|change| change.at_ms);
        roles
    }

    /// Reports that a part of the run could not be stored; the run cannot continue.
    pub fn fail(&self, why: &Text) {
        self.lock().trouble.get_or_insert_with(|| why.clone());
    }

    /// Why an event could not be stored, if that happened.
    pub fn trouble(&self) -> Option<Text> {
        self.lock().trouble.clone()
    }

    /// Ends the run because of an infrastructure error. Results so far are kept.
    pub fn abort(&self, why: Text) {
        self.lock().broken_by.get_or_insert(why);
        self.aborted.0.cancel();
    }

    /// Waits until the run ends because of an infrastructure error.
    pub async fn aborted(&self) {
        self.aborted.1.cancelled().await;
    }

    /// The infrastructure error that ended the run, if any.
    pub fn broken(&self) -> Option<Text> {
        let state = self.lock();
        state.broken_by.as_ref().or(state.trouble.as_ref()).map(texts::infra)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // If a consumer panics, the state is still consistent, because it is changed before the consumers are called.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn publish(&mut self, at_ms: u64, mut event: Event) {
        self.secrets.mask_event(&mut event);
        self.last_seq += 1;
        let stamped = Stamped { seq: self.last_seq, at_ms, event };
        for consumer in &mut self.consumers {
            if let Err(error) = consumer.receive(&stamped) {
                let is_full = matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded);
                let cause =
                    if is_full { text!("диск заполнен: ", "the disk is full: ") } else { Text::default() };
                self.trouble.get_or_insert_with(|| {
                    text!(
                        "{cause}не удалось сохранить событие: {error}",
                        "{cause}an event could not be stored: {error}"
                    )
                });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use labrun_record::Source;
    use std::sync::Arc;

    use serde_json::json;

    use super::*;
    use labrun_record::Verdict;

    #[derive(Clone, Default)]
    struct Received(Arc<Mutex<Vec<Stamped>>>);

    impl Consumer for Received {
        fn receive(&mut self, event: &Stamped) -> io::Result<()> {
            self.0.lock().unwrap().push(event.clone());
            Ok(())
        }
    }

    struct FullDisk;

    impl Consumer for FullDisk {
        fn receive(&mut self, _: &Stamped) -> io::Result<()> {
            Err(io::Error::from(io::ErrorKind::StorageFull))
        }
    }

    fn finished() -> Event {
        Event::RunFinished { verdict: Verdict::Pass, points: (1, 1) }
    }

    #[test]
    fn events_and_facts_are_numbered_without_gaps() {
        let received = Received::default();
        let recorder = Recorder::new(vec![Box::new(received.clone())]);
        let seen = Observation {
            node: None,
            role: None,
            source: Source::Cluster,
            output: String::new(),
            value: json!({}),
            typed: TypedResult::Other,
        };
        assert_eq!(recorder.observed("a/b/c", 0, seen.clone()), "F1");
        assert_eq!(recorder.observed("a/b/c", 0, seen), "F2");
        recorder.publish(finished());
        let sequence: Vec<u64> = received.0.lock().unwrap().iter().map(|event| event.seq).collect();
        assert_eq!(sequence, [1, 2, 3]);
        assert_eq!(recorder.facts().len(), 2);
    }

    #[test]
    fn a_failing_consumer_is_reported_and_the_others_still_receive_events() {
        let received = Received::default();
        let recorder = Recorder::new(vec![Box::new(FullDisk), Box::new(received.clone())]);
        recorder.publish(finished());
        assert_eq!(received.0.lock().unwrap().len(), 1);
        assert!(recorder.trouble().unwrap().en().contains("could not be stored"));
    }
}
