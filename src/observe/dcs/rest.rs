//! Derives the keys from the members' REST APIs, for clusters whose store labrun cannot read.
//!
//! A member that is cut off can answer from its last view, so it counts only while its `dcs_last_seen` is recent. Patroni
//! on etcd can seem recent all the same, so a demoted member that still names itself as the leader counts last.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use serde_json::Value;
use tokio::time::{Instant, sleep, sleep_until};

use super::derived::{self, Keys};
use crate::ObserveError;
use crate::http::{self, Answer};
use labrun_lab::{Text, text};

/// The most requests in a second, to all members together.
const RATE: usize = 5;
/// How long the answers to `/cluster`, `/config` and `/patroni` are used. Together they stay below [`RATE`].
const KEYS_AGE: Duration = Duration::from_millis(330);
const CONFIG_AGE: Duration = Duration::from_secs(1);
const CONTACT_AGE: Duration = Duration::from_secs(2);
/// How long a member can be silent before the next one is asked too.
const HEAD_START: Duration = Duration::from_millis(250);
/// Patroni's `/patroni` waits for PostgreSQL, which can hang while the keys are fine.
const CONTACT_LIMIT: Duration = Duration::from_millis(700);

/// The readers of a cluster share one instance, so the rate does not depend on their number.
static SHARED: Mutex<BTreeMap<Vec<SocketAddr>, Weak<Rest>>> = Mutex::new(BTreeMap::new());

type KeysResult = Result<Arc<Keys>, ObserveError>;

pub struct Rest {
    members: Vec<SocketAddr>,
    /// The last result and when it arrived. It is locked while members are asked.
    last: tokio::sync::Mutex<Option<(Instant, KeysResult)>>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The place of the member that is asked first.
    first: usize,
    /// When the last requests were sent.
    sent: VecDeque<Instant>,
    config: Option<(Instant, Option<Value>)>,
    /// When each member was last found to be in contact with the store.
    in_contact: BTreeMap<SocketAddr, Instant>,
    /// The name of each member that did not act as a leader then.
    followers: BTreeMap<SocketAddr, Option<String>>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Rest {
    pub fn shared(members: &[SocketAddr]) -> Arc<Rest> {
        let mut shared = locked(&SHARED);
        shared.get(members).and_then(Weak::upgrade).unwrap_or_else(|| {
            let rest = Arc::new(Rest { members: members.to_vec(), last: None.into(), state: Mutex::default() });
            shared.insert(members.to_vec(), Arc::downgrade(&rest));
            rest
        })
    }

    /// All keys. `limit` applies to each request.
    pub async fn keys(&self, limit: Duration) -> Result<Arc<Keys>, ObserveError> {
        let mut last = self.last.lock().await;
        if let Some((_, keys)) = last.as_ref().filter(|(at, _)| at.elapsed() < KEYS_AGE) {
            return keys.clone();
        }
        let keys = self.ask_all(limit).await.map(Arc::new);
        *last = Some((Instant::now(), keys.clone()));
        keys
    }

    async fn ask_all(&self, limit: Duration) -> Result<Keys, ObserveError> {
        let (first, count) = (locked(&self.state).first, self.members.len());
        let mut waiting = (0..count).map(|step| (first + step) % count);
        let (mut asked, mut errors, mut doubtful) = (FuturesUnordered::new(), Vec::new(), None);
        loop {
            if let Some(place) = waiting.next() {
                // If the caller gives up, the next call does not begin with the silent member again.
                locked(&self.state).first = place;
                asked.push(async move { (place, self.ask(self.members[place], limit).await) });
            }
            tokio::select! {
                answer = asked.next() => match answer {
                    Some((place, Ok(keys))) if self.is_demoted(self.members[place], &keys) => doubtful = Some(keys),
                    Some((place, Ok(keys))) => {
                        locked(&self.state).first = place;
                        return Ok(keys);
                    }
                    Some((_, Err(error))) => errors.push(error),
                    None => break,
                },
                () = sleep(HEAD_START), if waiting.len() > 0 => {}
            }
        }
        let why = Text::join(&Vec::from_iter(errors.iter().map(Text::of)), "; ");
        let rejected = errors.into_iter().find(ObserveError::is_about_access);
        doubtful.ok_or(rejected.unwrap_or(ObserveError::Unreachable { what: "REST API".into(), why }))
    }

    fn is_demoted(&self, member: SocketAddr, keys: &Keys) -> bool {
        let name = locked(&self.state).followers.get(&member).cloned().flatten();
        name.is_some_and(|name| keys.get("leader") == Some(&name))
    }

    async fn ask(&self, member: SocketAddr, limit: Duration) -> Result<Keys, ObserveError> {
        let garbage = |path: &str, why| ObserveError::Garbage { what: Text::Same(http::url(member, path)), why };
        let status = |answer: &Answer| text!("код {}", "status {}", answer.status);
        let answer = self.get(member, "/cluster", limit).await?;
        if answer.status != 200 {
            return Err(garbage("/cluster", status(&answer)));
        }
        let cluster = answer.json().filter(derived::has_members);
        let cluster = cluster.ok_or_else(|| garbage("/cluster", text!("в нём нет участников", "it has no members")))?;
        let kept = locked(&self.state).config.clone().filter(|(at, _)| at.elapsed() < CONFIG_AGE);
        let (read_at, config) = match kept {
            Some(kept) => kept,
            None => match self.get(member, "/config", limit).await? {
                answer if answer.status == 200 => (Instant::now(), answer.json()),
                // The key does not exist.
                answer if answer.status == 502 => (Instant::now(), None),
                answer => return Err(garbage("/config", status(&answer))),
            },
        };
        if let Some(seconds) = self.without_contact(member, config.as_ref()).await {
            let why =
                text!("участник не видел хранилище {seconds} с", "the member has not seen the store for {seconds} s");
            return Err(garbage("/cluster", why));
        }
        let keys = derived::keys(&cluster, config.as_ref());
        locked(&self.state).config = Some((read_at, config));
        Ok(keys)
    }

    /// For how many seconds the member has not seen the store, if that is too long.
    async fn without_contact(&self, member: SocketAddr, config: Option<&Value>) -> Option<i64> {
        if locked(&self.state).in_contact.get(&member).is_some_and(|at| at.elapsed() < CONTACT_AGE) {
            return None;
        }
        let answer = self.get(member, "/patroni", CONTACT_LIMIT).await.ok();
        if let Some(status) = answer.as_ref().and_then(Answer::json) {
            let follows = status["role"] == "replica" || status["role"] == "demoted";
            let name = status["patroni"]["name"].as_str().filter(|_| follows).map(str::to_owned);
            locked(&self.state).followers.insert(member, name);
        }
        let seconds = answer.and_then(|answer| derived::without_contact(&answer, config));
        if seconds.is_none() {
            locked(&self.state).in_contact.insert(member, Instant::now());
        }
        seconds
    }

    async fn get(&self, member: SocketAddr, path: &str, limit: Duration) -> Result<Answer, ObserveError> {
        while let Some(free) = self.take_turn() {
            sleep_until(free).await;
        }
        http::get(member, path, limit).await
    }

    /// Counts a request, or returns when the next one may be sent.
    fn take_turn(&self) -> Option<Instant> {
        let (mut state, second) = (locked(&self.state), Duration::from_secs(1));
        state.sent.retain(|at| at.elapsed() < second);
        if state.sent.len() >= RATE {
            return state.sent.front().map(|oldest| *oldest + second);
        }
        state.sent.push_back(Instant::now());
        None
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tokio::net::TcpListener;

    use super::*;
    use crate::Dcs;
    use crate::testing::{LIMIT, Mock};

    /// The time in the mock's header `Date`.
    const NOW: i64 = 1_700_000_000;

    async fn member(leader: &'static str, last_seen: i64) -> Mock {
        Mock::start(None, move |request| match request.split(' ').nth(1) {
            Some("/cluster") => (200, json!({"members": [{"name": leader, "role": "leader"}]}).to_string()),
            Some("/config") => (200, json!({"loop_wait": 10}).to_string()),
            _ => (200, json!({"dcs_last_seen": last_seen, "role": "replica", "patroni": {"name": "me"}}).to_string()),
        })
        .await
    }

    #[tokio::test]
    async fn members_that_are_silent_or_cut_off_or_know_nothing_are_passed_over() {
        let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let empty = Mock::start(None, |_| (200, json!({"members": []}).to_string())).await;
        let (cut_off, good) = (member("old", NOW - 25).await, member("new", NOW - 9).await);
        let members = [silent.local_addr().unwrap(), empty.address, cut_off.address, good.address];
        let view = Dcs::over_rest(&members, LIMIT).view().await.unwrap();
        assert_eq!((view.leader.as_deref(), view.config), (Some("new"), Some(json!({"loop_wait": 10}))));
        let error = Dcs::over_rest(&[cut_off.address], LIMIT).view().await.unwrap_err();
        assert!(error.to_string().contains("for 25 s"), "{error}");
    }

    #[tokio::test]
    async fn a_demoted_member_that_names_itself_as_the_leader_counts_last() {
        let (demoted, good) = (member("me", NOW).await, member("new", NOW).await);
        for (members, leader) in [(vec![demoted.address, good.address], "new"), (vec![demoted.address], "me")] {
            assert_eq!(Dcs::over_rest(&members, LIMIT).get("leader").await.unwrap().unwrap().data, leader);
        }
    }

    #[tokio::test]
    async fn all_readers_of_a_cluster_share_the_rate() {
        let (mock, started) = (member("a", NOW).await, Instant::now());
        let readers: Vec<Dcs> = (0..20).map(|_| Dcs::over_rest(&[mock.address], LIMIT)).collect();
        for reader in &readers {
            assert_eq!(reader.get("leader").await.unwrap().unwrap().data, "a");
        }
        assert!(mock.requests().len() <= RATE * (started.elapsed().as_secs() as usize + 1));
    }

    #[tokio::test]
    async fn what_the_rest_api_does_not_show_is_an_error_and_not_a_missing_key() {
        let mock = member("a", NOW).await;
        let dcs = Dcs::over_rest(&[mock.address], LIMIT);
        assert_eq!(dcs.get("sync").await.unwrap(), None);
        assert_eq!(dcs.read("members").await.unwrap().1, ["a"]);
        assert!(dcs.get("history").await.is_err() && dcs.delete("leader").await.is_err());
        assert!(dcs.watch("leader").await.is_err());
    }
}
