//! The network as a client outside an isolated group sees it.
//!
//! labrun itself can reach isolated nodes. Without this, a cluster that only works inside the group would seem to serve
//! its clients.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;

use crate::world::{Dial, Session};
use labrun_lab::entry_points;
use labrun_observe::{Room, SqlError, SqlOutput};

/// Opens sessions, until their nodes are cut off. From then on, these nodes do not answer.
pub(super) struct Outside {
    dial: Arc<dyn Dial>,
    cut_off: Arc<OnceLock<Vec<String>>>,
}

impl Outside {
    pub fn new(dial: Arc<dyn Dial>) -> Arc<Outside> {
        Arc::new(Outside { dial, cut_off: Arc::default() })
    }

    pub fn cut_off(&self, nodes: &[String]) {
        self.cut_off.get_or_init(|| nodes.to_vec());
    }
}

/// The way to one node.
struct Link {
    node: String,
    limit: Duration,
    cut_off: Arc<OnceLock<Vec<String>>>,
}

impl Link {
    async fn cross(&self) -> Result<(), SqlError> {
        if !self.cut_off.get().is_some_and(|nodes| nodes.contains(&self.node)) {
            return Ok(());
        }
        // A partition sends no error, so the client uses up its time limit.
        tokio::time::sleep(self.limit).await;
        Err(SqlError::TimedOut { address: ([0, 0, 0, 0], 0).into(), ms: self.limit.as_millis() })
    }
}

struct OutsideSession {
    session: Box<dyn Session>,
    link: Link,
}

#[async_trait]
impl Dial for Outside {
    async fn open(&self, at: &str, limit: Duration) -> Result<Box<dyn Session>, SqlError> {
        let node = entry_points::split(at).map_or(at, |(node, _)| node);
        let link = Link { node: node.to_owned(), limit, cut_off: Arc::clone(&self.cut_off) };
        link.cross().await?;
        Ok(Box::new(OutsideSession { session: self.dial.open(at, limit).await?, link }))
    }
}

#[async_trait]
impl Session for OutsideSession {
    async fn run_within(&self, statements: &str, room: Room) -> Result<SqlOutput, SqlError> {
        self.link.cross().await?;
        self.session.run_within(statements, room).await
    }
}
