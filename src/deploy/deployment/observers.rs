//! Which services of a deployment are observed, and where.

use std::time::Duration;

use futures_util::future::join_all;

use crate::{Deployment, Placement};
use labrun_lab::Text;
use labrun_lab::entry_points::takes_writes;
use labrun_observe::haproxy::{Page, Selects};
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::{Dcs, Observer, ProxyView, haproxy};
use labrun_topology::{EntryPoint, Service};

impl Deployment {
    /// A reader of the first cluster's keys, with a time limit for each request.
    pub fn dcs_reader(&self, limit: Duration) -> Dcs {
        self.dcs_reader_of(&self.plan.scope, limit)
    }

    /// An observer of the first cluster and of HAProxy.
    pub fn observer(&self) -> Observer {
        self.observer_of(&self.plan.scope)
    }

    /// How to request HAProxy's statistics, and which nodes should be up behind its entry points.
    pub fn statistics_page(&self) -> Page {
        if let Placement::Attached(placement) = &self.placement {
            return placement.page.clone();
        }
        let mut page = Page { omits_idle_backups: true, ..Page::default() };
        let mut nodes = self.plan.nodes.iter().filter(|node| matches!(node.service, Service::Haproxy { .. }));
        if let Some((main, _)) = nodes.next().and_then(|node| node.entry_points.split_first()) {
            page.selects = selects(main);
            page.omits_idle_backups = page.selects == Selects::Leader;
        }
        // Several HAProxy nodes can have an entry point with the same name. They only need to be told apart from the main
        // one.
        let nodes = self.plan.nodes.iter().rev();
        let others = nodes.flat_map(|node| node.entry_points.iter().skip(1));
        page.ports = others.map(|point| (point.name.clone(), selects(point))).collect();
        page.second_servers = self.second_servers();
        page
    }

    /// What each HAProxy reports about its servers, or why it does not answer, with the name of its node. The observer
    /// only asks the first one, on which it depends whether the cluster is ready.
    pub async fn proxies(&self) -> Vec<(String, Result<ProxyView, Text>)> {
        let page = &self.statistics_page();
        let proxies = self.nodes.iter().filter(|node| matches!(node.service, Service::Haproxy { .. }));
        join_all(proxies.filter_map(|node| Some((&node.name, node.side?))).map(|(name, side)| async move {
            let view = haproxy::statistics(side, page, QUESTION_LIMIT).await;
            (name.clone(), view.map_err(Text::of))
        }))
        .await
    }
}

fn selects(point: &EntryPoint) -> Selects {
    match &point.selects {
        Some(path) if takes_writes(path) => Selects::Leader,
        Some(path) => Selects::Path(path.clone()),
        None => Selects::Unknown,
    }
}
