//! What a promotion that waits for the archive shows to the operator, and how it hears of a manual failover.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::watch::Receiver;

use super::Error;
use crate::decide::{self, Choice, View};

pub struct Operator {
    views: Receiver<Arc<View>>,
    /// Tells the controller whether the promotion waits. Returns false if that has to be repeated.
    report: Box<dyn Fn(bool) -> bool + Send + Sync>,
    is_shown_as_waiting: AtomicBool,
}

impl Operator {
    pub fn new(views: Receiver<Arc<View>>, report: impl Fn(bool) -> bool + Send + Sync + 'static) -> Operator {
        let is_shown_as_waiting = AtomicBool::new(views.borrow().facts.archive.is_waiting);
        Operator { views, report: Box::new(report), is_shown_as_waiting }
    }

    /// Sets what `ctl list` shows.
    pub(super) fn show_waiting(&self, is_waiting: bool) {
        if self.is_shown_as_waiting.load(Ordering::Relaxed) != is_waiting && (self.report)(is_waiting) {
            self.is_shown_as_waiting.store(is_waiting, Ordering::Relaxed);
        }
    }

    pub(super) fn choice(&self) -> Option<Choice> {
        decide::choice_during_promotion(&self.views.borrow())
    }

    /// Runs `wait` until it ends, or until an operator chooses a node. Returns `None` if that is this node.
    pub(super) async fn may_end<T>(&self, wait: impl Future<Output = Result<T, Error>>) -> Result<Option<T>, Error> {
        let mut views = self.views.clone();
        let chosen = async {
            let view = views.wait_for(|view| decide::choice_during_promotion(view).is_some()).await.ok()?;
            decide::choice_during_promotion(&view)
        };
        tokio::select! {
            result = Box::pin(wait) => result.map(Some),
            Some(choice) = chosen => match choice {
                Choice::ThisNode => Ok(None),
                Choice::Another(name) => Err(yields_to(&name)),
            },
        }
    }
}

pub(super) fn yields_to(candidate: &str) -> Error {
    Error::Other(format!("an operator has chosen {candidate} while this node was waiting for the archive"))
}
