//! Requests that only read. They are answered from the last view. Requests for WAL positions may wait until PostgreSQL
//! has been queried again, and those for the cluster's keys until the store has.

use std::time::Duration;

use serde_json::Value;

use super::answer::{Answer, Body, answer};
use super::{Request as Ask, Shared, current, http};
use crate::clock::{self, Moment};
use crate::cluster::json;
use crate::decide::{self, Process};

/// How long users and proxies wait for a new query of PostgreSQL, and how old its result may be for them.
const QUERY_TIMEOUT: Duration = Duration::from_millis(500);
const MAX_AGE: Duration = Duration::from_millis(100);

pub(super) async fn respond(request: &mut http::Request, shared: &Shared) -> Answer {
    let asked = clock::now();
    let for_peers = is_for_peers(&request.path);
    let age = if for_peers { Duration::ZERO } else { MAX_AGE };
    let fresh = !wants_positions(&request.path) || wait_for_query(shared, asked, age).await;
    let shows_keys = request.method == "GET" && matches!(request.route(), "config" | "cluster");
    let mut view = if shows_keys { current::or_last(shared).await } else { shared.view.borrow().clone() };
    // If a health check failed now, HAProxy could end the transactions that the stop is going to wait for.
    if !for_peers && shared.poolers.is_before_stop() {
        std::sync::Arc::make_mut(&mut view).job = None;
    }
    let answer = answer(&request.method, &request.path, &request.query, &view, &shared.scope, view.created_at);
    let known = fresh && decide::may_report_position(&view, clock::now());
    if for_peers && !known { without_positions(answer) } else { answer }
}

/// Other members in a leader race, and users, read WAL positions from these routes.
fn wants_positions(path: &str) -> bool {
    matches!(path.trim_end_matches('/'), "" | "/patroni" | "/metrics" | "/replica" | "/read-only")
}

/// Other members query this route in a leader race and count the answer as a vote.
fn is_for_peers(path: &str) -> bool {
    path.trim_end_matches('/') == "/patroni"
}

/// Removes the WAL positions, so that other members do not count the answer as a vote. Patroni also omits them if
/// PostgreSQL does not answer.
fn without_positions(mut answer: Answer) -> Answer {
    if let Body::Json(text) = &mut answer.body
        && let Ok(Value::Object(mut status)) = serde_json::from_str(text)
    {
        status.shift_remove("xlog");
        *text = json::spaced(&status);
    }
    answer
}

/// Waits for the result of a query of PostgreSQL that began after `asked`, or at most `age` before it. Returns false if
/// there is none in time.
///
/// A query that began before another member's request may miss commits that were acknowledged in between. As a vote in
/// quorum mode, such a result could elect a leader that lacks an acknowledged commit.
async fn wait_for_query(shared: &Shared, asked: Moment, age: Duration) -> bool {
    let counts = |observed: Moment| observed > asked || asked.since(observed) < age;
    let mut views = shared.view.clone();
    // Only members have no use for an older result. A health check must not get slower in a race.
    let limit = if age.is_zero() { decide::position_limit(&views.borrow()) } else { QUERY_TIMEOUT };
    let read = async {
        loop {
            let seen = {
                let view = views.borrow_and_update();
                // If PostgreSQL is not running, there is nothing to query, and other members in a leader race wait for
                // the answer.
                if view.pg.process != Process::Up || counts(view.pg.observed) {
                    return true;
                }
                view.pg.observed
            };
            // A query that is already running does not count if it began before the request. In that case another one
            // is needed.
            if shared.requests.send(Ask::Observe).await.is_err()
                || views.wait_for(|view| view.pg.observed > seen || view.pg.process != Process::Up).await.is_err()
            {
                return false;
            }
        }
    };
    tokio::time::timeout(limit, read).await.unwrap_or(false)
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::api::peers;
    use crate::decide::testing;
    use std::sync::Arc;
    use tokio::sync::{mpsc, watch};

    /// Simulates the agent's main loop: each query of PostgreSQL begins at the given time.
    pub(in crate::api) fn shared(begins: &'static [Moment]) -> Shared {
        let mut view = testing::replica();
        view.pg.observed = Moment(1000);
        let (views, view) = watch::channel(Arc::new(view));
        let (requests, mut asked) = mpsc::channel(8);
        crate::task::spawn(async move {
            for begin in begins {
                asked.recv().await;
                views.send_modify(|view| Arc::make_mut(view).pg.observed = *begin);
            }
            // The last query never ends, but the channel stays open.
            std::future::pending::<()>().await;
        });
        Shared {
            poolers: Default::default(),
            view,
            requests,
            scope: "c".into(),
            peers: watch::channel(peers::Access::new(&Default::default()).unwrap()).1,
        }
    }

    #[tokio::test]
    async fn a_query_that_began_before_the_request_does_not_count() {
        let asked = Moment(2000);
        assert!(wait_for_query(&shared(&[Moment(1500), Moment(2001)]), asked, Duration::ZERO).await);
        assert!(!wait_for_query(&shared(&[Moment(1500), Moment(2000)]), asked, Duration::ZERO).await);
        assert!(wait_for_query(&shared(&[Moment(1950)]), asked, MAX_AGE).await);
    }

    #[test]
    fn an_outdated_status_contains_no_wal_positions() {
        let status = testing::replica();
        let answered = answer("GET", "/patroni", "", &status, "c", status.created_at);
        assert!(matches!(&answered.body, Body::Json(text) if text.contains("\"xlog\"")), "{answered:?}");
        let kept = without_positions(answered);
        assert!(
            matches!(&kept.body, Body::Json(text) if !text.contains("xlog") && text.contains("\"role\"")),
            "{kept:?}"
        );
    }
}
