//! Reads all keys of the cluster as they were at one moment.

use std::collections::BTreeMap;

use super::requests::Read;
use super::wire::Stat;
use super::{Error, Refusal, Store, within};
use crate::clock::{self, Moment};
use crate::cluster::Cluster;
use crate::dcs::Snapshot;
use crate::dcs::keys::{self, Entry, KEYS};

impl Store {
    /// Reads the cluster's keys. `expected` are the members that were found last time: if they have not changed, one
    /// request is enough.
    ///
    /// In an ensemble, reading our leader key does not prove that we still hold it: a server that has lost the
    /// connection to the others keeps answering for a while, and the others may expire our session in that time.
    /// Therefore, if this node `leads`, it first writes a change without effect, which needs a quorum. If our key still
    /// exists after that, the session was alive at that time.
    pub async fn snapshot(&self, expected: Vec<String>, leads: bool) -> Result<Snapshot, Error> {
        let mut names = expected;
        let mut agreed = if leads { Some(self.confirm_session().await?) } else { None };
        loop {
            let (cluster, sent) = self.keys(&mut names).await?;
            let session_until = sent + self.timeout();
            let leads = cluster.leader.as_ref().is_some_and(|leader| leader.session == self.session());
            if !leads {
                return Ok(Snapshot { cluster, session_until });
            }
            if let Some(session_until) = agreed {
                return Ok(Snapshot { cluster, session_until });
            }
            agreed = Some(self.confirm_session().await?);
        }
    }

    /// Our server may not have applied a write yet that another one has confirmed.
    pub async fn current(&self, mut expected: Vec<String>) -> Result<Cluster, Error> {
        within(self.client.sync(self.paths.base())).await?;
        Ok(self.keys(&mut expected).await?.0)
    }

    /// Reads until `names` are those of the members. Also returns when the last request was sent.
    async fn keys(&self, names: &mut Vec<String>) -> Result<(Cluster, Moment), Error> {
        loop {
            let sent = clock::now();
            let mut answers = self.read(names).await?.into_iter();
            let present = match answers.next() {
                Some(Read::Children(mut children)) => {
                    children.sort();
                    children
                }
                Some(Read::Refused(refusal)) => missing("members", refusal).map(|()| Vec::new())?,
                _ => Vec::new(),
            };
            if present == *names {
                return Ok((picture(names, answers)?, sent));
            }
            *names = present;
        }
    }

    /// Reads the names of all members, [`KEYS`], and the keys of these members.
    async fn read(&self, members: &[String]) -> Result<Vec<Read>, Error> {
        let keys = KEYS.iter().map(|key| self.paths.key(key));
        let keys: Vec<_> = keys.chain(members.iter().map(|name| self.paths.member(name))).collect();
        match self.is_old {
            false => within(self.client.read(&self.paths.members(), &keys)).await,
            true => within(self.read_one_by_one(&keys)).await,
        }
    }

    /// Reads the keys with a request for each, again and again until two rounds have the same result. Each change gives
    /// a key, or the list that it is in, another version. So nothing has changed between these rounds, and this is what
    /// the keys were at that time.
    async fn read_one_by_one(&self, keys: &[String]) -> Result<Vec<Read>, Error> {
        let mut before = None;
        loop {
            let round = self.round(keys).await?;
            if before.as_ref() == Some(&round) {
                return Ok(round.0);
            }
            before = Some(round);
        }
    }

    /// Reads each key once, and watches them all until the next change. Also returns the versions of the lists of keys.
    async fn round(&self, keys: &[String]) -> Result<(Vec<Read>, [Option<Stat>; 2]), Error> {
        let base = self.client.watch_once(self.paths.base());
        let cluster = self.client.children_and_watch(self.paths.base());
        let members = self.client.children_and_watch(&self.paths.members());
        // All requests are sent before the first answer is awaited.
        let values: Vec<_> = keys.iter().map(|key| self.client.get_and_watch(key)).collect();
        base.await?;
        let (cluster, (members, list)) = (cluster.await?.1, members.await?);
        let mut results = vec![members];
        for value in values {
            results.push(value.await?);
        }
        Ok((results, [cluster, list]))
    }
}

/// Builds the snapshot from the answers for [`KEYS`] and `members`, in this order.
fn picture(members: &[String], answers: impl Iterator<Item = Read>) -> Result<Cluster, Error> {
    let names = KEYS.map(str::to_owned).into_iter().chain(members.iter().map(|name| format!("members/{name}")));
    let mut found = BTreeMap::new();
    for (name, answer) in names.zip(answers) {
        match answer {
            Read::Data(data, stat) => {
                let entry = Entry { data, created: stat.created, version: stat.version.into(), session: stat.owner };
                found.insert(name, entry);
            }
            Read::Refused(refusal) => missing(&name, refusal)?,
            Read::Children(_) => {}
        }
    }
    Ok(keys::cluster(&found))
}

/// An error only means that a key is missing if ZooKeeper says so. A leader key that cannot be read, for example, must not
/// be taken for a free one.
fn missing(key: &str, refusal: Refusal) -> Result<(), Error> {
    match refusal {
        Refusal::Missing => Ok(()),
        reason => Err(Error::Unreadable { key: key.to_owned(), reason }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_that_cannot_be_read_is_not_missing() {
        let leader_is = |refusal: Refusal| {
            let answer = |key| Read::Refused(if key == "leader" { refusal } else { Refusal::Missing });
            picture(&[], KEYS.map(answer).into_iter())
        };
        assert_eq!(leader_is(Refusal::Missing).unwrap().leader, None);
        let error = leader_is(Refusal::Access).unwrap_err().to_string();
        assert!(error.contains("`leader`") && error.contains("zookeeper.auth_data"), "{error}");
    }
}
