//! Carries out the attempts of a request, until a server answers. [`hedging`](crate::hedging) decides where they go.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;
use std::time::Instant;

use super::{Client, Repeat, Unusable};
use crate::connection::Failure;
use crate::hedging::{Attempts, PATIENCE, is_much_faster};
use crate::{Endpoint, locked};

/// An attempt sets this when it has a connection on which its server has answered before.
pub(crate) type Connected = Arc<AtomicBool>;

struct Attempt<F> {
    server: usize,
    begun: Instant,
    connected: Connected,
    answer: Pin<Box<F>>,
}

impl Client {
    /// The first answer of any server, or the last failure of each. The other attempts are dropped, but their servers may
    /// still execute them.
    pub(crate) async fn race<T, F: Future<Output = Result<T, Unusable>>>(
        &self,
        repeat: Repeat,
        ask: impl Fn(Endpoint, Connected) -> F,
    ) -> Result<T, Vec<(Endpoint, Unusable)>> {
        let (servers, begun) = (self.servers(), Instant::now());
        let may_hedge = repeat == Repeat::Always && servers.len() > 1;
        let mut attempts = Attempts::new(servers.len());
        let mut failures: Vec<Option<Unusable>> = servers.iter().map(|_| None).collect();
        let (mut open, mut next, mut due) = (Vec::new(), attempts.begin_untried(), begun);
        while !attempts.have_failed(begun.elapsed()) {
            if let Some(server) = next.take() {
                let connected = Connected::default();
                let answer = Box::pin(ask(servers[server].clone(), connected.clone()));
                open.push(Attempt { server, begun: Instant::now(), connected, answer });
                due = Instant::now() + PATIENCE;
            }
            let (attempt, answer) = tokio::select! {
                // After this process has waited for the processor, the answer is usually there.
                biased;
                ended = first_to_end(&mut open) => ended,
                () = tokio::time::sleep_until(due.into()), if may_hedge => {
                    let is_connecting = |server| {
                        open.iter().any(|one| one.server == server && !one.connected.load(Ordering::Relaxed))
                    };
                    next = attempts.hedge(is_connecting, || locked(&self.budget).take(Instant::now()));
                    due = Instant::now() + PATIENCE;
                    continue;
                }
            };
            let (index, server) = (attempt.server, &servers[attempt.server]);
            let failure = match answer {
                Ok(answer) => {
                    let has_failed = failures[0].is_some();
                    if has_failed || (index != 0 && is_much_faster(attempt.begun.elapsed(), begun.elapsed())) {
                        self.change_server(server, (!has_failed).then(|| &servers[0]));
                    }
                    return Ok(answer);
                }
                Err(failure) => failure,
            };
            let may_be_done = matches!(failure, Unusable::Failure(Failure::NoAnswer(_)));
            let is_final = matches!(failure, Unusable::Tls(_)) || (may_be_done && repeat == Repeat::Never);
            if failures[index].replace(failure).is_none() {
                self.abandon(server);
            }
            if is_final {
                break;
            }
            attempts.failed(index, may_be_done);
            next = attempts.begin_untried();
        }
        Err(servers.into_iter().zip(failures).filter_map(|(server, failure)| Some((server, failure?))).collect())
    }

    /// Uses the server that has answered from now on, instead of one that may still be `silent`.
    fn change_server(&self, answering: &Endpoint, silent: Option<&Endpoint>) {
        locked(&self.servers).prefer(answering);
        if let Some(silent) = silent {
            self.abandon(silent);
        }
    }
}

/// Removes the attempt that ends first. Waits forever if there is none.
async fn first_to_end<F: Future>(open: &mut Vec<Attempt<F>>) -> (Attempt<F>, F::Output) {
    poll_fn(|context| {
        for place in 0..open.len() {
            if let Poll::Ready(answer) = open[place].answer.as_mut().poll(context) {
                return Poll::Ready((open.remove(place), answer));
            }
        }
        Poll::Pending
    })
    .await
}

#[cfg(test)]
mod tests;
