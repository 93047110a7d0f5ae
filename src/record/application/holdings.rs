//! What sessions keep for as long as they live: advisory locks and LISTEN. No error tells a program that these are gone.

use labrun_lab::{Text, text};

use super::{Finding, FindingKind};

/// The locks that a message names.
const MOST_LOCKS: usize = 4;
/// The least number of notifications that must wake a session. See [`is_woken`].
const LEAST_WAKEUPS: usize = 4;

/// A session of the application.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Holder {
    pub node: String,
    pub pid: u64,
    pub user: String,
    pub database: String,
    /// Its `application_name`.
    pub name: String,
}

impl Holder {
    /// The name is left out, because it can have the id of a process.
    fn has_same_login(&self, other: &Holder) -> bool {
        self.user == other.user && self.database == other.database
    }

    fn is_same_session(&self, other: &Holder) -> bool {
        self.node == other.node && self.pid == other.pid
    }

    fn client(&self) -> Text {
        match self.name.as_str() {
            "" => text!("клиент без имени (пользователь {})", "a client without a name (user {})", self.user),
            name => text!("клиент {name}", "the client {name}"),
        }
    }
}

/// An advisory lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lock {
    pub holder: Holder,
    /// The arguments of `pg_advisory_lock`.
    pub key: String,
}

impl Lock {
    fn is_same_lock(&self, other: &Lock) -> bool {
        self.key == other.key && self.holder.database == other.holder.database
    }
}

/// What one look at the leader has shown.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Holdings {
    pub sessions: Vec<Holder>,
    pub locks: Vec<Lock>,
    pub listeners: Vec<Holder>,
}

impl Holdings {
    /// The number of locks and listeners.
    pub fn count(&self) -> usize {
        self.locks.len() + self.listeners.len()
    }

    /// Those that the same sessions had at an earlier look, too. The others can belong to a single request or job.
    pub fn kept_since(&self, earlier: &Holdings) -> Holdings {
        let mut kept = self.clone();
        kept.locks.retain(|lock| earlier.locks.contains(lock));
        kept.listeners.retain(|listener| earlier.listeners.contains(listener));
        kept
    }

    /// Those that have ended with their sessions, and have no successor `now`. `earlier` is the look before that one.
    pub fn lacking_in(&self, now: &Holdings, earlier: &Holdings) -> Holdings {
        Holdings {
            sessions: Vec::new(),
            locks: self.locks_lacking_in(now, earlier),
            listeners: self.listeners_lacking_in(now),
        }
    }

    fn locks_lacking_in(&self, now: &Holdings, earlier: &Holdings) -> Vec<Lock> {
        // Some programs make the key from the id of their process or job, so it differs after a restart.
        let mut with_new_keys = now.kept_since(earlier).locks;
        with_new_keys.retain(|new| !self.locks.iter().any(|old| old.is_same_lock(new)));

        let mut lacking = Vec::new();
        for lock in self.locks.iter().filter(|lock| !now.has_session(&lock.holder)) {
            if now.locks.iter().any(|held| held.is_same_lock(lock)) {
                continue;
            }
            match with_new_keys.iter().position(|new| new.holder.has_same_login(&lock.holder)) {
                Some(place) => drop(with_new_keys.remove(place)),
                None => lacking.push(lock.clone()),
            }
        }
        lacking
    }

    /// PostgreSQL does not show the channels of other sessions, so listeners are counted.
    fn listeners_lacking_in(&self, now: &Holdings) -> Vec<Holder> {
        let mut new = now.listeners.clone();
        new.retain(|listener| !self.listeners.iter().any(|old| old.is_same_session(listener)));
        let mut lacking = self.listeners.clone();
        lacking.retain(|listener| !now.has_session(listener));

        for successor in new {
            let of_same_client =
                lacking.iter().position(|old| old.has_same_login(&successor) && old.name == successor.name);
            if let Some(place) =
                of_same_client.or_else(|| lacking.iter().position(|old| old.has_same_login(&successor)))
            {
                lacking.remove(place);
            }
        }
        lacking
    }

    /// A session that still lives has given up its lock or its LISTEN itself.
    fn has_session(&self, holder: &Holder) -> bool {
        self.sessions.iter().any(|session| session.is_same_session(holder))
    }

    /// The findings, if these are lacking.
    pub(super) fn findings(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        if !self.locks.is_empty() {
            let named = self.locks.iter().take(MOST_LOCKS);
            let locks: Vec<Text> = named.map(|lock| text!("{} ({})", lock.key, lock.holder.client())).collect();
            let seen = text!(
                "после сбоя никто не держит рекомендательные блокировки, которые были до него: {}",
                "after the fault, nobody holds advisory locks that were held before it: {}",
                Text::join(&locks, ", ")
            );
            findings.push(Finding::new(FindingKind::LosesLock, seen));
        }
        if !self.listeners.is_empty() {
            let mut clients: Vec<Text> = self.listeners.iter().map(Holder::client).collect();
            clients.dedup();
            let seen = text!(
                "до сбоя ждали уведомлений (LISTEN), а на лидере после него не ждут: {}",
                "waited for notifications (LISTEN) before the fault, but not on the leader after it: {}",
                Text::join(&clients, ", ")
            );
            findings.push(Finding::new(FindingKind::StopsListening, seen));
        }
        findings
    }
}

/// An idle session at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pulse {
    /// When it last ended a statement.
    pub idle_since: String,
    /// How often its process has gone to sleep.
    pub sleeps: u64,
}

/// Whether a session listens, from its pulses with one notification between each two. PostgreSQL wakes every listener of the
/// database, whatever its channel. Other idle sessions sleep on, except for a rare timer.
pub fn is_woken(pulses: &[Option<Pulse>]) -> bool {
    let mut quiet_rounds = 0;
    let mut wakeups = 0;
    for pair in pulses.array_windows() {
        // A statement of its own wakes any session.
        if let [Some(before), Some(after)] = pair
            && before.idle_since == after.idle_since
        {
            quiet_rounds += 1;
            wakeups += usize::from(after.sleeps > before.sleeps);
        }
    }
    wakeups >= LEAST_WAKEUPS && 3 * wakeups >= 2 * quiet_rounds
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each word is a session: its pid, and then `*` if it listens, or `:KEY` if it has a lock.
    fn look(words: &str) -> Holdings {
        let mut holdings = Holdings::default();
        for word in words.split_whitespace() {
            let pid = word.split(['*', ':']).next().unwrap().parse().unwrap();
            let holder = Holder { node: "pg".into(), pid, user: "u".into(), database: "d".into(), name: "job".into() };
            if let Some((_, key)) = word.split_once(':') {
                holdings.locks.push(Lock { holder: holder.clone(), key: key.into() });
            }
            if word.ends_with('*') {
                holdings.listeners.push(holder.clone());
            }
            holdings.sessions.push(holder);
        }
        holdings
    }

    #[test]
    fn only_what_ended_with_its_session_and_has_no_successor_is_lacking() {
        for (before, earlier, now, lacking) in [
            ("1:a", "", "2", 1),
            ("1:a", "", "2:a", 0),
            ("1:a", "", "1", 0),
            ("1:a", "2:b", "2:b", 0),
            ("1:a", "2:b", "2:c", 1),
            ("1:a 2:b", "3:b", "3:b", 1),
            ("1* 2*", "", "3* 4*", 0),
            ("1* 2*", "", "2* 3", 1),
        ] {
            assert_eq!(look(before).lacking_in(&look(now), &look(earlier)).count(), lacking, "{before} -> {now}");
        }
    }

    #[test]
    fn the_lock_of_a_single_job_is_not_kept() {
        assert_eq!(look("1:a 2:b 3*").kept_since(&look("1:a 2:c 3")).count(), 1);
    }

    #[test]
    fn a_session_listens_if_it_wakes_up_without_a_statement() {
        let pulses = |pulse: fn(u64) -> (u64, u64)| -> Vec<Option<Pulse>> {
            (0..10).map(pulse).map(|(since, sleeps)| Some(Pulse { idle_since: since.to_string(), sleeps })).collect()
        };
        assert!(is_woken(&pulses(|round| (round / 5, round))));
        assert!(!is_woken(&pulses(|round| (round, round))), "it is busy");
        assert!(!is_woken(&pulses(|round| (0, round / 5))), "a timer");
    }
}
