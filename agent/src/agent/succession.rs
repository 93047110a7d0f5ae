//! Early takeover: the leader asks its standbys to wait.

use super::node::Agent;
use crate::api::peers::{self, Access};
use crate::clock::Moment;
use crate::controller::Event;
use crate::decide::takeover::{Call, Readiness};

impl Agent {
    pub(super) fn ask_standby(&self, call: Call, asked: Moment) {
        let (access, order) = (self.peers.borrow().clone(), self.guard.last());
        self.report(async move {
            let answer = async {
                // The request binds this node, so its guard must know the time at which PostgreSQL has to stop.
                order.confirmed().await;
                send(&access, &call).await
            };
            let answer = tokio::time::timeout(call.within, answer).await.ok().flatten();
            Event::StandbyAnswered { call, asked, answer }
        });
    }
}

async fn send(access: &Access, call: &Call) -> Option<Readiness> {
    let endpoint = call.api_url.rsplit_once('/').map_or(&*call.api_url, |(base, _)| base).to_owned() + "/takeover";
    let reply = peers::call_within(call.within, access, "POST", &endpoint, Some(call.request.to_json())).await?;
    Some(Readiness::from_http(reply.code, &reply.body))
}
