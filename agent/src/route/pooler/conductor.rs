//! The loop that connects the keys, the agents' announcements and PgBouncer.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use jiff::Timestamp;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{mpsc, oneshot, watch};

use super::clients::Clients;
use super::pause::PgBouncer;
use super::pools::leader_address;
use super::reach::{self, OwnProxy};
use super::record::RecordFile;
use super::subscribe::{Event, Subscriptions};
use super::{Options, obstacle};
use crate::api::peers::Access;
use crate::clock::{self, Moment};
use crate::config::ClusterAccess;
use crate::pgbouncer::{Hold, Step};
use crate::route::Error;
use crate::route::keys::{Keys, View};

/// How often the file and the running PgBouncer are compared with the keys when nothing happens, and after a failure.
const REVIEW: Duration = Duration::from_secs(10);
const REVIEW_AGAIN: Duration = Duration::from_millis(500);
/// The pause between two questions whether the transactions have ended.
const DRAINING: Duration = Duration::from_millis(2);

pub struct Conductor {
    clients: Clients,
    hold: Hold,
    subscriptions: Subscriptions,
    events: mpsc::Receiver<Event>,
    /// The last keys that could be read.
    keys: Option<Keys>,
    /// For each member, whether it announces its stops, or why it does not.
    subscribed: HashMap<String, Result<(), String>>,
    /// The announced stops that wait for the end of the transactions, and those that have not begun.
    unanswered: Vec<oneshot::Sender<bool>>,
    not_begun: Vec<oneshot::Receiver<()>>,
    next_review: Moment,
    /// Messages that are not repeated.
    said: HashSet<String>,
}

impl Conductor {
    /// Checks the configuration. PgBouncer does not have to run yet.
    pub fn new(options: &Options, cluster: &ClusterAccess, own_proxy: Option<OwnProxy>) -> Result<Conductor, Error> {
        let record = RecordFile::of(&options.file, &format!("{}/{}", cluster.namespace, cluster.scope));
        let record = record.map_err(|(path, source)| Error::RuntimeFolder { path, source })?;
        let pgbouncer = PgBouncer::new(options.file.clone(), record)?;
        let usable = pgbouncer.configuration.check(&options.pools);
        usable.map_err(|problem| Error::Unusable { path: options.file.clone(), problem })?;
        reach::check_login()?;
        let access = Access::new(&cluster.peers)?;
        let (sender, events) = mpsc::channel(64);
        Ok(Conductor {
            clients: Clients::new(options, &cluster_name(cluster), pgbouncer, access.clone(), own_proxy),
            hold: Hold::new(options.max_hold),
            subscriptions: Subscriptions::new(own_name(), access, sender),
            events,
            keys: None,
            subscribed: HashMap::new(),
            unanswered: Vec::new(),
            not_begun: Vec::new(),
            next_review: clock::now(),
            said: HashSet::new(),
        })
    }

    /// Runs until SIGTERM or SIGINT, and releases the clients then.
    pub async fn run(mut self, views: watch::Receiver<View>) -> Result<(), Error> {
        let (mut terminate, mut interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
        tokio::select! {
            () = self.conduct(views) => {}
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        self.clients.undo().await;
        Ok(())
    }

    async fn conduct(&mut self, mut views: watch::Receiver<View>) {
        loop {
            self.step().await;
            let pause = self.pause();
            tokio::select! {
                Ok(()) = views.changed() => self.see(views.borrow_and_update().clone()),
                Some(event) = self.events.recv() => self.handle(event),
                () = tokio::time::sleep(pause) => {}
            }
            // A step may take long, and the next one must not act on what is outdated.
            while let Ok(event) = self.events.try_recv() {
                self.handle(event);
            }
            if views.has_changed().unwrap_or(false) {
                self.see(views.borrow_and_update().clone());
            }
        }
    }

    fn see(&mut self, view: View) {
        let Some(keys) = view else { return };
        self.subscriptions.follow(&keys);
        self.subscribed.retain(|name, _| keys.has_member(name));
        (self.keys, self.next_review) = (Some(keys), clock::now());
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Subscribed { member, result } => drop(self.subscribed.insert(member, result)),
            Event::Announced { answer, begun } => {
                self.hold.stop_announced();
                self.unanswered.push(answer);
                self.not_begun.push(begun);
            }
        }
    }

    async fn step(&mut self) {
        for _ in self.not_begun.extract_if(.., |begun| begun.try_recv() != Err(oneshot::error::TryRecvError::Empty)) {
            self.hold.stop_decided();
        }
        if self.hold.held_since().is_none() {
            self.clients.tidy().await;
        }
        let Some(keys) = self.keys.clone() else { return };
        let announces = keys.leader().is_some_and(|leader| self.subscribed.get(leader) == Some(&Ok(())));
        self.hold.see(leader_address(&keys), obstacle::of(&keys, announces, Timestamp::now()));
        if clock::now() >= self.next_review && !matches!(self.hold.step(clock::now()), Step::Pause(_)) {
            if self.clients.review(&keys).await {
                self.hold.misdirected();
            }
            self.next_review = clock::now() + if self.clients.is_ready() { REVIEW } else { REVIEW_AGAIN };
        }
        match self.hold.step(clock::now()) {
            Step::Pause(cause) => {
                self.clients.hold(&keys, cause).await;
                self.hold.paused(clock::now());
            }
            Step::GiveUp => {
                self.clients.give_up().await;
                self.hold.released(false);
            }
            Step::CheckLeader => {
                if let Some(is_settled) = self.clients.switch(&keys).await {
                    self.hold.released(is_settled);
                }
            }
            Step::Wait => {}
        }
        self.unanswered.retain(|answer| !answer.is_closed());
        if !self.unanswered.is_empty()
            && let Some(holds) = self.clients.have_finished().await
        {
            self.unanswered.drain(..).for_each(|answer| _ = answer.send(holds));
        }
        self.report(&keys);
    }

    /// Says once which pools are held, and which members do not help.
    fn report(&mut self, keys: &Keys) {
        let has_asked_all = keys.members.iter().all(|member| self.subscribed.contains_key(&member.name));
        let names = self.clients.names();
        if has_asked_all && self.clients.is_ready() && !names.is_empty() && self.said.insert(names.clone()) {
            tracing::info!("ready to hold the clients of {names}");
        }
        for (member, result) in &self.subscribed {
            if let Err(reason) = result
                && self.said.insert(format!("{member} {reason}"))
            {
                tracing::warn!("{member} does not announce its stops: {reason}");
            }
        }
    }

    fn pause(&self) -> Duration {
        let now = clock::now();
        let request = self.keys.as_ref().and_then(|keys| obstacle::request_due_in(keys, Timestamp::now()));
        let pauses = [
            (!self.unanswered.is_empty()).then_some(DRAINING),
            self.hold.pause(now),
            self.clients.tidy_in(now).filter(|_| self.hold.held_since().is_none()),
            request.filter(|left| !left.is_zero()),
            self.keys.as_ref().map(|_| now.until(self.next_review)),
        ];
        pauses.into_iter().flatten().min().unwrap_or(REVIEW)
    }
}

/// The cluster's name in PgBouncer's file. Clusters in different namespaces can have the same scope.
fn cluster_name(cluster: &ClusterAccess) -> String {
    match cluster.namespace.trim_matches('/') {
        "service" => cluster.scope.clone(),
        namespace => format!("{namespace}/{}", cluster.scope),
    }
}

/// The name of this process in the agents' logs. Containers can have the same host name and process ID.
fn own_name() -> String {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    format!("{}/{}-{:x}", host.trim(), std::process::id(), Timestamp::now().subsec_nanosecond())
}
