//! Sessions of labrun-agent's own client, without an agent.

use std::time::Duration;

use labrun_agent::cluster::Paths;
use labrun_agent::config::Dcs;
use labrun_agent::dcs::{Event, Store, keep_session};
use labrun_agent::decide::Write;
use tokio::sync::{mpsc, watch};

use crate::harness::wait::{LIMIT, until};

/// The events of a client that keeps a session open for the keys in `/service/test`.
pub struct Events {
    /// Gives the client new settings.
    pub settings: watch::Sender<Dcs>,
    _ttl: watch::Sender<Duration>,
    receiver: mpsc::Receiver<Event>,
}

impl Events {
    pub fn begin(settings: Dcs, name: &str) -> Events {
        let (settings, ttl) = (watch::Sender::new(settings), watch::Sender::new(Duration::from_secs(20)));
        let (sender, receiver) = mpsc::channel(100);
        let paths = Paths::new("service", "test");
        tokio::spawn(keep_session(settings.subscribe(), paths, name.into(), ttl.subscribe(), sender));
        Events { settings, _ttl: ttl, receiver }
    }

    pub async fn next(&mut self) -> Event {
        tokio::time::timeout(LIMIT, self.receiver.recv()).await.unwrap().unwrap()
    }

    /// Waits until no event has come for a second.
    pub async fn fall_silent(&mut self) {
        while tokio::time::timeout(Duration::from_secs(1), self.receiver.recv()).await.is_ok() {}
    }

    /// Waits until the next session is open.
    pub async fn connected(&mut self) -> Store {
        loop {
            match self.next().await {
                Event::Connected(store) => return store,
                Event::Unreachable(reason) => panic!("{reason}"),
                _ => {}
            }
        }
    }

    /// Like [`Self::connected`], but the servers may be unavailable at first.
    pub async fn reconnected(&mut self) -> Store {
        until("a session is opened", async || match self.next().await {
            Event::Connected(store) => Ok(store),
            Event::Unreachable(reason) => Err(reason),
            _ => Err("the former session has not ended".to_owned()),
        })
        .await
    }
}

/// A session, and the events after its start.
pub struct Session {
    pub store: Store,
    pub events: Events,
}

impl Session {
    pub async fn open(settings: Dcs, name: &str) -> Session {
        let mut events = Events::begin(settings, name);
        Session { store: events.connected().await, events }
    }

    pub async fn is_refused(&self, write: Write) -> bool {
        let error = self.store.write(&write).await.err().map(|error| error.to_string());
        error.is_some_and(|error| error.contains("changed by another client"))
    }

    /// Waits until the other's next write is noticed.
    pub async fn notices(&mut self, other: &Session, write: Write) {
        while self.events.receiver.try_recv().is_ok() {}
        other.store.write(&write).await.unwrap();
        assert!(matches!(self.events.next().await, Event::Changed));
    }
}
