//! The loop that connects the keys, the health checks and HAProxy.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::sync::mpsc::{Receiver, Sender};
use tokio::sync::{oneshot, watch};

use super::keys::View;
use super::members::Members;
use super::notices::Notices;
use super::probe::{Answer, Probes};
use super::proxy::{Proxy, Server};
use super::router::Router;
use crate::clock::{self, Moment};
use crate::task;

/// How long HAProxy's list of servers is used while the keys stay the same, and the pause after a failure to get it.
const LIST_AGE: Duration = Duration::from_secs(1);

/// What wakes the loop.
pub enum Event {
    /// The cluster's keys have changed, or cannot be read.
    View(Box<View>),
    /// A health check of this round has ended.
    Checked { round: u64, server: Box<Server>, answer: Answer },
    /// A server was asked who it is.
    Asked { address: SocketAddr, body: Option<String> },
    /// Check all members again, and answer when HAProxy leads to this leader and to no other member.
    Confirm { leader: String, done: oneshot::Sender<()> },
}

/// Passes each new view on to the loop.
pub async fn forward(mut views: watch::Receiver<View>, events: Sender<Event>) {
    while views.changed().await.is_ok() {
        let view = views.borrow_and_update().clone();
        let _ = events.send(Event::View(Box::new(view))).await;
    }
}

pub struct Informer {
    proxy: Proxy,
    probes: Probes,
    sender: Sender<Event>,
    members: Members,
    router: Router,
    notices: Notices,
    /// HAProxy's servers, and when they were listed.
    servers: Option<(Vec<Server>, Moment)>,
    /// The last [`Event::Confirm`], until it is answered.
    to_confirm: Option<(String, oneshot::Sender<()>)>,
}

impl Informer {
    pub fn new(scope: &str, proxy: Proxy, probes: Probes, sender: Sender<Event>) -> Informer {
        let (members, router, notices) = (Members::new(scope), Router::default(), Notices::default());
        Informer { proxy, probes, sender, members, router, notices, servers: None, to_confirm: None }
    }

    pub async fn run(mut self, mut events: Receiver<Event>) -> Infallible {
        self.proxy.wait().await;
        let mut next = Some(clock::now());
        loop {
            let now = clock::now();
            if next.is_some_and(|next| next <= now) {
                next = self.round(now).await.map(|pause| now + pause);
            }
            let event = match next {
                Some(next) => tokio::time::timeout(clock::now().until(next), events.recv()).await.ok().flatten(),
                None => events.recv().await,
            };
            if let Some(event) = event
                && self.handle(event).await
            {
                next = Some(clock::now());
            }
        }
    }

    /// Starts the health checks of all members, and returns the pause before the next round.
    async fn round(&mut self, now: Moment) -> Option<Duration> {
        if self.servers.as_ref().is_none_or(|(_, listed)| now.since(*listed) >= LIST_AGE) {
            self.servers = self.proxy.servers(&mut self.notices).await.map(|servers| (servers, now));
            if self.servers.is_none() {
                // HAProxy may come back without what it was told.
                self.router.follow(Vec::new(), now);
                return Some(LIST_AGE);
            }
            self.identify(now);
        }
        let (round, servers) = self.router.next_round();
        for server in servers {
            let (probe, sender) = (self.probes.of(server), self.sender.clone());
            task::spawn(async move {
                let answer = probe.check().await;
                let _ = sender.send(Event::Checked { round, server: Box::new(probe.server), answer }).await;
            });
        }
        for report in self.router.replaced() {
            self.proxy.report(&report, &mut self.notices).await;
        }
        self.router.pause(now)
    }

    /// Finds the members among HAProxy's servers. Returns whether there is a new one.
    fn identify(&mut self, now: Moment) -> bool {
        let Some((servers, _)) = &self.servers else { return false };
        let found = self.members.identify(servers, now);
        let reason = "not known as a member of the cluster";
        self.notices.left_alone(found.strangers.iter().map(|server| (&server.running, reason.to_owned())).collect());
        for server in found.to_ask {
            let (address, probe, sender) = (server.check.address, self.probes.of(server), self.sender.clone());
            task::spawn(async move {
                let _ = sender.send(Event::Asked { address, body: probe.identity().await }).await;
            });
        }
        self.router.follow(found.members, now)
    }

    /// Returns whether the next round is due at once.
    async fn handle(&mut self, event: Event) -> bool {
        match event {
            Event::View(view) if *view == *self.router.view() => false,
            Event::View(view) => {
                view.iter().for_each(|keys| self.members.see(keys));
                self.router.see(*view, clock::now());
                self.servers = None;
                true
            }
            Event::Confirm { leader, done } => {
                // HAProxy's own checks may have marked the leader as down during a restart.
                self.router.see(self.router.view().clone(), clock::now());
                self.to_confirm = Some((leader, done));
                true
            }
            Event::Asked { address, body } => {
                self.members.answered(address, body.as_deref());
                self.identify(clock::now())
            }
            Event::Checked { round, server, answer } => {
                if let Answer::Unclear(reason) = &answer {
                    self.notices.left_alone(vec![(&server.running, format!("its check cannot be repeated: {reason}"))]);
                }
                if let Some(report) = self.router.answered(round, &server, &answer) {
                    self.proxy.report(&report, &mut self.notices).await;
                }
                let is_informed =
                    |(leader, _): &mut (String, _)| self.proxy.obeys() && self.router.leads_only_to(leader);
                if let Some((_, done)) = self.to_confirm.take_if(is_informed) {
                    let _ = done.send(());
                }
                false
            }
        }
    }
}
