//! Attempts whose answers the tests choose. An attempt that hangs never ends, so only another one can answer.

use std::future::pending;
use std::sync::Mutex;
use std::time::Duration;

use super::*;
use crate::Settings;

/// What becomes of an attempt.
#[derive(Clone, Copy)]
enum Fate {
    Answered,
    AnsweredAfter(Duration),
    /// The server has received the request.
    Hangs,
    NeverConnects,
    Refused,
    RejectedAfter(Duration),
}

use Fate::*;

/// Its servers have the ports 0, 1 and so on, and are never connected to.
fn client(servers: u16) -> Client {
    let endpoints = (0..servers).map(|port| Endpoint { host: "127.0.0.1".into(), port, tls: false }).collect();
    Client::without_tls(&Settings { endpoints, ..Settings::default() })
}

fn order(client: &Client) -> Vec<u16> {
    client.servers().iter().map(|server| server.port).collect()
}

/// The server that has answered, and those that were asked. The attempts have these fates; further ones hang.
async fn run(client: &Client, repeat: Repeat, fates: &[Fate]) -> (Option<u16>, Vec<u16>) {
    let asked = Mutex::new(Vec::new());
    let ask = |server: Endpoint, connected: Connected| {
        let fate = fates.get(locked(&asked).len()).copied().unwrap_or(Hangs);
        locked(&asked).push(server.port);
        connected.store(!matches!(fate, NeverConnects), Ordering::Relaxed);
        async move {
            if let AnsweredAfter(time) | RejectedAfter(time) = fate {
                tokio::time::sleep(time).await;
            }
            match fate {
                Answered | AnsweredAfter(_) => Ok(server.port),
                Hangs | NeverConnects => pending().await,
                Refused => Err(Failure::NotSent("refuses".into()).into()),
                RejectedAfter(_) => Err(Failure::NoAnswer("leader changed".into()).into()),
            }
        }
    };
    let answer = tokio::time::timeout(Duration::from_secs(60), client.race(repeat, ask)).await.expect("no answer");
    (answer.ok(), locked(&asked).clone())
}

#[tokio::test]
async fn a_server_that_answers_is_the_only_one_to_be_asked() {
    let client = client(3);
    let abandoned = client.abandoned();
    assert_eq!(run(&client, Repeat::Always, &[Answered]).await, (Some(0), vec![0]));
    assert!(!abandoned.has_changed().unwrap());
}

#[tokio::test]
async fn a_silent_server_is_left_for_the_one_that_answers() {
    let client = client(3);
    let abandoned = client.abandoned();
    assert_eq!(run(&client, Repeat::Always, &[Hangs, Hangs, Answered]).await, (Some(2), vec![0, 1, 2]));
    assert_eq!(order(&client), [2, 1, 0]);
    assert!(abandoned.has_changed().unwrap(), "watches are not told");
}

#[tokio::test]
async fn servers_that_wait_for_a_lost_leader_are_asked_again() {
    let answer = run(&client(3), Repeat::Always, &[NeverConnects, Hangs, Hangs, Answered]).await;
    assert_eq!(answer, (Some(1), vec![0, 1, 2, 1]));
}

#[tokio::test]
async fn a_slow_server_remains_in_use_and_its_answer_counts() {
    let client = client(3);
    let (answer, asked) = run(&client, Repeat::Always, &[AnsweredAfter(2 * PATIENCE)]).await;
    assert_eq!((answer, asked[0], order(&client)), (Some(0), 0, vec![0, 1, 2]));
}

#[tokio::test]
async fn a_request_is_not_hedged_if_it_must_not_be_repeated_or_the_budget_is_used_up() {
    let slow = [AnsweredAfter(2 * PATIENCE), Answered];
    assert_eq!(run(&client(1), Repeat::Always, &slow).await, (Some(0), vec![0]));
    let client = client(3);
    assert_eq!(run(&client, Repeat::Never, &slow).await, (Some(0), vec![0]));
    locked(&client.budget).take(Instant::now() + Duration::from_secs(3600));
    assert_eq!(run(&client, Repeat::Always, &slow).await, (Some(0), vec![0]));
}

#[tokio::test]
async fn a_request_that_must_not_be_repeated_moves_on_only_if_it_was_not_sent() {
    let fates = [Refused, RejectedAfter(Duration::ZERO), Answered];
    assert_eq!(run(&client(3), Repeat::Never, &fates).await, (None, vec![0, 1]));
    assert_eq!(run(&client(3), Repeat::Always, &fates).await, (Some(2), vec![0, 1, 2]));
    assert_eq!(run(&client(2), Repeat::Always, &[Refused; 2]).await, (None, vec![0, 1]));
    assert_eq!(run(&client(0), Repeat::Always, &[]).await, (None, vec![]));
}
