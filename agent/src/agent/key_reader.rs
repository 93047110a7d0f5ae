//! Reads the keys for REST requests. However many clients ask, the store gets one read at a time.

use std::sync::Arc;

use tokio::sync::{mpsc, oneshot};

use crate::cluster::Cluster;
use crate::dcs::Store;

pub(super) struct Question {
    pub(super) store: Store,
    /// The members that are expected.
    pub(super) members: Vec<String>,
    /// It is dropped if the keys cannot be read.
    pub(super) answer: oneshot::Sender<Arc<Cluster>>,
}

/// Each question is answered by a read that began after it.
pub(super) fn start() -> mpsc::UnboundedSender<Question> {
    let (sender, mut questions) = mpsc::unbounded_channel::<Question>();
    crate::task::spawn(async move {
        loop {
            let mut waiting = Vec::new();
            questions.recv_many(&mut waiting, usize::MAX).await;
            let Some(last) = waiting.last() else { return };
            match last.store.current(last.members.clone()).await.map(Arc::new) {
                Ok(keys) => waiting.into_iter().for_each(|question| drop(question.answer.send(keys.clone()))),
                Err(error) => tracing::debug!("cannot read the keys for a REST request: {error}"),
            }
        }
    });
    sender
}
