//! Lets tasks do one part of their work in the order in which they were created, however they are scheduled.

use tokio::sync::oneshot;

#[derive(Default)]
pub(super) struct Turns {
    /// Closed when the last turn that was given out has ended.
    last: Option<oneshot::Receiver<()>>,
}

/// The next turn begins when this is dropped.
pub(super) struct Turn {
    _end: oneshot::Sender<()>,
}

impl Turns {
    /// The place in the order is taken now. The result is ready when the former turn has ended.
    pub fn next(&mut self) -> impl Future<Output = Turn> + use<> {
        let (end, ended) = oneshot::channel();
        let former = self.last.replace(ended);
        async move {
            if let Some(former) = former {
                let _ = former.await;
            }
            Turn { _end: end }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::task::{Context, Waker};

    use super::*;

    #[tokio::test]
    async fn a_later_turn_waits_even_if_its_task_runs_first() {
        let mut turns = Turns::default();
        let first = turns.next();
        let mut second = Box::pin(turns.next());
        let mut may_second_go = || second.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready();

        assert!(!may_second_go());
        let turn = first.await;
        assert!(!may_second_go());
        drop(turn);
        assert!(may_second_go());
    }
}
