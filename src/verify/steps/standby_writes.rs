//! Finds out whether standbys refuse the writes of clients. Their logs say so, but a drill can seldom read those. Then the last
//! statements of the sessions and the count of rollbacks tell writers from readers.
//!
//! The count alone proves nothing: a session reports its rollbacks only when it also uses a table, or ends.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;

use super::refused_writes::RefusedWrites;
use crate::world::World;
use labrun_lab::results::clients::{Clients, RefusingStandby, Sessions};
use labrun_observe::observer::QUESTION_LIMIT;

/// A primary returns no rows. Without `track_counts`, the counts would never grow.
const ROLLBACKS: &str = "SELECT datname, CASE WHEN current_setting($$track_counts$$)::bool THEN xact_rollback END \
    FROM pg_stat_database WHERE datname IS NOT NULL AND pg_is_in_recovery()";
/// What the last statement of each session on a standby shows. The server decides, because a statement can contain the
/// client's data.
const STATEMENTS: &str = include_str!("standby_statements.sql");

/// The number of transactions that a standby has rolled back, by database.
type Rollbacks = BTreeMap<String, u64>;

/// The members of a cluster since some moment.
pub(super) struct StandbyWatch {
    logs: RefusedWrites,
    /// `None` for a node that gave no counts.
    rollbacks: Vec<(String, Option<Rollbacks>)>,
    /// The sessions on standbys whose last statement was seen to be a write.
    writers: Vec<Sessions>,
    /// The standbys with such a client whose last statement was hidden, or may have been a write or its rollback.
    unclear: BTreeSet<String>,
}

impl StandbyWatch {
    pub async fn begin(members: &[&str], world: &dyn World) -> StandbyWatch {
        let logs = RefusedWrites::watch(world).await;
        let counts = join_all(members.iter().map(|node| rollbacks(node, world))).await;
        let names = members.iter().map(|node| (*node).to_owned());
        StandbyWatch { logs, rollbacks: names.zip(counts).collect(), writers: Vec::new(), unclear: BTreeSet::new() }
    }

    /// Looks at the last statements of the clients that are on standbys.
    pub async fn look(&mut self, on_standby: &[Sessions], world: &dyn World) {
        for (node, _) in &self.rollbacks {
            let here: Vec<&Sessions> = on_standby.iter().filter(|sessions| sessions.node == *node).collect();
            if here.is_empty() {
                continue;
            }
            let Some(statements) = rows(node, STATEMENTS, world).await else {
                self.unclear.insert(node.clone());
                continue;
            };
            for sessions in here {
                if has_statement(&statements, sessions, "write") {
                    self.writers.push(sessions.clone());
                } else if has_statement(&statements, sessions, "unclear") {
                    self.unclear.insert(node.clone());
                }
            }
        }
    }

    /// Adds what the standbys have refused, or may have. `before` has the sessions before the fault.
    pub async fn end(mut self, clients: &mut Clients, before: &[Sessions], world: &dyn World) {
        // These clients have a reason to stay, so a write that was refused earlier says nothing about their sessions now.
        let mut suspects = readers_on_former_leader(clients, before);
        self.look(&suspects, world).await;
        suspects.extend(clients.on_standby.iter().cloned());

        let logged = self.logs.since(world).await;
        clients.is_watched = true;
        for (node, at_first) in &self.rollbacks {
            // A primary refuses writes only in a transaction that the client itself has made read-only.
            if at_first.as_ref().is_some_and(Rollbacks::is_empty) {
                continue;
            }

            let staying: Vec<&Sessions> = suspects.iter().filter(|it| it.node == *node).collect();
            let error = logged.on.iter().find(|refusal| refusal.node == *node).map(|refusal| refusal.line.clone());
            if error.is_some() || staying.iter().any(|sessions| self.has_written(sessions)) {
                clients.refusing.push(RefusingStandby { node: node.clone(), error });
            } else if logged.unread.contains(node) {
                let now = rollbacks(node, world).await;
                let has_unclear_client = !staying.is_empty() && self.unclear.contains(node);
                if has_unclear_client || may_have_refused(at_first.as_ref().zip(now.as_ref()), &staying, before) {
                    clients.doubtful.push(node.clone());
                }
            }
        }
    }

    fn has_written(&self, sessions: &Sessions) -> bool {
        self.writers.iter().any(|writer| writer.node == sessions.node && writer.has_same_client(sessions))
    }
}

/// The sessions on the former leader of clients that are back on the leader, but also read from standbys. Some of those
/// sessions may still be meant for writes.
fn readers_on_former_leader(clients: &Clients, before: &[Sessions]) -> Vec<Sessions> {
    let mut readers = Vec::new();
    for now in clients.sessions.iter().filter(|now| now.on_standby && !clients.on_standby.contains(now)) {
        if before.iter().any(|former| !former.on_standby && former.node == now.node && former.has_same_client(now)) {
            readers.push(now.clone());
        }
    }
    readers
}

/// Whether the rows of [`STATEMENTS`] have a session of this client with this kind of statement.
fn has_statement(statements: &[Vec<Option<String>>], client: &Sessions, kind: &str) -> bool {
    let wanted = [client.user.as_str(), client.database.as_str(), client.application.as_str(), kind].map(Some);
    statements.iter().any(|row| row.iter().map(Option::as_deref).eq(wanted))
}

/// Whether the counts at the start and at the end leave room for a refused write. `staying` are the former leader's clients
/// on this standby.
fn may_have_refused(counts: Option<(&Rollbacks, &Rollbacks)>, staying: &[&Sessions], before: &[Sessions]) -> bool {
    let Some((at_first, now)) = counts else {
        return !staying.is_empty();
    };
    for (database, count) in now {
        if at_first.get(database) == Some(count) {
            continue;
        }

        // Many pools end each read with ROLLBACK, so the clients that read on standbys anyway explain a growing count.
        let had_readers = before.iter().any(|sessions| sessions.on_standby && sessions.database == *database);
        if !had_readers || staying.iter().any(|sessions| sessions.database == *database) {
            return true;
        }
    }
    false
}

async fn rollbacks(node: &str, world: &dyn World) -> Option<Rollbacks> {
    let mut counts = Rollbacks::new();
    for row in rows(node, ROLLBACKS, world).await? {
        let [database, count] = <[Option<String>; 2]>::try_from(row).ok()?;
        counts.insert(database?, count?.parse().ok()?);
    }
    Some(counts)
}

async fn rows(node: &str, query: &str, world: &dyn World) -> Option<Vec<Vec<Option<String>>>> {
    let session = world.dial().open(node, QUESTION_LIMIT).await.ok()?;
    Some(session.run(query).await.ok()?.rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_rollbacks_that_no_former_reader_explains_leave_a_doubt() {
        let on_standby = Sessions {
            node: "a".into(),
            on_standby: true,
            user: "u".into(),
            database: "shop".into(),
            application: String::new(),
            count: 1,
        };
        let at_first = Rollbacks::from([("shop".to_owned(), 4)]);
        let more = Rollbacks::from([("shop".to_owned(), 5)]);
        let readers = std::slice::from_ref(&on_standby);

        assert!(!may_have_refused(Some((&at_first, &at_first)), &[&on_standby], &[]));
        assert!(may_have_refused(Some((&at_first, &more)), &[], &[]));
        assert!(!may_have_refused(Some((&at_first, &more)), &[], readers));
        assert!(may_have_refused(Some((&at_first, &more)), &[&on_standby], readers));
        assert!(may_have_refused(None, &[&on_standby], &[]) && !may_have_refused(None, &[], &[]));
    }
}
