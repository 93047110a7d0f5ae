//! The requests that the agent needs. All of them exist since ZooKeeper 3.4, except [`Client::watch`] and
//! [`Client::read`], which need 3.6.

use super::client::{Answer, Client, operation};
use super::wire::{Reader, Stat, Writer};
use super::{Error, Refusal};

/// Who may do what with a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Acl {
    pub permissions: i32,
    pub scheme: String,
    pub id: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Lasting = 0,
    /// It is deleted when our session ends.
    Ours = 1,
}

/// One result of a request that reads several keys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Read {
    Data(Vec<u8>, Stat),
    Children(Vec<String>),
    Refused(Refusal),
}

/// Ends a list of operations.
const END: i32 = -1;
/// Two codes of operations that did not fail themselves, in a transaction that was rolled back.
const NOT_AT_FAULT: [i32; 2] = [0, -2];

impl Client {
    pub async fn get(&self, path: &str) -> Result<(Vec<u8>, Stat), Error> {
        data(&self.ask(operation::GET, Writer::path(path).flag(false)).await?)
    }

    pub async fn stat(&self, path: &str) -> Result<Option<Stat>, Error> {
        match self.ask(operation::EXISTS, Writer::path(path).flag(false)).await {
            Ok(answer) => Reader(&answer.body).stat().map(Some),
            Err(Error::Refused(Refusal::Missing)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Returns the transaction that created the key.
    pub async fn create(&self, path: &str, data: &[u8], acls: &[Acl], kind: Kind) -> Result<i64, Error> {
        // ZooKeeper processes one write at a time, so the last transaction is this one.
        Ok(self.ask(operation::CREATE, new_key(path, data, acls, kind)).await?.transaction)
    }

    pub async fn set(&self, path: &str, data: &[u8], version: i32) -> Result<(), Error> {
        self.ask(operation::SET, Writer::path(path).bytes(data).int(version)).await.map(drop)
    }

    pub async fn delete(&self, path: &str, version: i32) -> Result<(), Error> {
        self.ask(operation::DELETE, Writer::path(path).int(version)).await.map(drop)
    }

    /// Waits until our server has caught up with the leader of the ensemble.
    pub async fn sync(&self, path: &str) -> Result<(), Error> {
        self.ask(operation::SYNC, Writer::path(path)).await.map(drop)
    }

    /// Reports all changes below `path` from now on.
    pub async fn watch(&self, path: &str) -> Result<(), Error> {
        const PERSISTENT_AND_RECURSIVE: i32 = 1;
        self.ask(operation::WATCH, Writer::path(path).int(PERSISTENT_AND_RECURSIVE)).await.map(drop)
    }

    /// Reads the children of `parent` and all `keys` at the same moment.
    pub async fn read(&self, parent: &str, keys: &[String]) -> Result<Vec<Read>, Error> {
        let mut request = part(Writer::default(), operation::CHILDREN, Writer::path(parent).flag(false));
        for key in keys {
            request = part(request, operation::GET, Writer::path(key).flag(false));
        }
        let answer = self.ask(operation::READ_SEVERAL, end(request)).await?;
        let mut body = Reader(&answer.body);
        let mut results = Vec::new();
        loop {
            let (operation, is_end, _code) = (body.int()?, body.flag()?, body.int()?);
            results.push(match operation {
                _ if is_end => return Ok(results),
                operation::GET => Read::Data(body.bytes()?.to_vec(), body.stat()?),
                operation::CHILDREN => Read::Children(body.texts()?),
                _ => Read::Refused(Refusal::check(body.int()?).err().ok_or(Error::Malformed)?),
            });
        }
    }

    /// Reads one key, and reports its next change.
    pub fn get_and_watch(&self, path: &str) -> impl Future<Output = Result<Read, Error>> + use<> {
        let answer = self.ask(operation::GET, Writer::path(path).flag(true));
        async move {
            let read = answer.await.and_then(|answer| data(&answer));
            unless_refused(read.map(|(data, stat)| Read::Data(data, stat)))
        }
    }

    /// Reads the names of a key's children and its data, and reports the next change of the children.
    pub fn children_and_watch(&self, path: &str) -> impl Future<Output = Result<(Read, Option<Stat>), Error>> + use<> {
        let answer = self.ask(operation::CHILDREN_AND_STAT, Writer::path(path).flag(true));
        async move {
            match answer.await {
                Ok(answer) => {
                    let mut body = Reader(&answer.body);
                    Ok((Read::Children(body.texts()?), Some(body.stat()?)))
                }
                Err(error) => Ok((unless_refused(Err(error))?, None)),
            }
        }
    }

    /// Reports when the key is created, changed or deleted next.
    pub fn watch_once(&self, path: &str) -> impl Future<Output = Result<(), Error>> + use<> {
        let answer = self.ask(operation::EXISTS, Writer::path(path).flag(true));
        async move { unless_refused(answer.await.map(|_| Read::Children(Vec::new()))).map(drop) }
    }
}

fn data(answer: &Answer) -> Result<(Vec<u8>, Stat), Error> {
    let mut body = Reader(&answer.body);
    Ok((body.bytes()?.to_vec(), body.stat()?))
}

fn unless_refused(result: Result<Read, Error>) -> Result<Read, Error> {
    match result {
        Err(Error::Refused(refusal)) => Ok(Read::Refused(refusal)),
        result => result,
    }
}

fn new_key(path: &str, data: &[u8], acls: &[Acl], kind: Kind) -> Writer {
    let mut request = Writer::path(path).bytes(data).int(acls.len() as i32);
    for acl in acls {
        request = request.int(acl.permissions).text(&acl.scheme).text(&acl.id);
    }
    request.int(kind as i32)
}

fn part(request: Writer, operation: i32, body: Writer) -> Writer {
    request.int(operation).flag(false).int(END).append(&body.done())
}

fn end(request: Writer) -> Writer {
    request.int(END).flag(true).int(END)
}

/// Writes that succeed or fail together.
#[derive(Default)]
pub(super) struct Transaction(Writer);

impl Transaction {
    /// Requires that the key exists, and that it has this version.
    pub fn check(self, path: &str, version: i32) -> Transaction {
        Transaction(part(self.0, operation::CHECK, Writer::path(path).int(version)))
    }

    pub fn create(self, path: &str, data: &[u8], acls: &[Acl], kind: Kind) -> Transaction {
        Transaction(part(self.0, operation::CREATE, new_key(path, data, acls, kind)))
    }

    pub fn set(self, path: &str, data: &[u8], version: i32) -> Transaction {
        Transaction(part(self.0, operation::SET, Writer::path(path).bytes(data).int(version)))
    }

    pub fn delete(self, path: &str, version: i32) -> Transaction {
        Transaction(part(self.0, operation::DELETE, Writer::path(path).int(version)))
    }

    pub async fn commit(self, client: &Client) -> Result<(), Error> {
        let answer = client.ask(operation::TRANSACTION, end(self.0)).await?;
        let mut body = Reader(&answer.body);
        // After a success, the results of the operations follow. Otherwise there is a code for each.
        while (body.int()?, body.flag()?) == (END, false) {
            let _same_code = body.int()?;
            let code = body.int()?;
            if !NOT_AT_FAULT.contains(&code) {
                return Refusal::check(code).map_err(Error::Refused);
            }
        }
        Ok(())
    }
}
