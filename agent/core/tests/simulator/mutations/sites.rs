//! Mutations of the rules about sites.

use labrun_agent_core::config::{CrossSite, NOBODY};
use labrun_agent_core::decide::{Action, Chore, View};

use super::Mutation;

impl Mutation {
    pub(super) fn change_site_view(self, seen: &mut View) {
        let setting = seen.settings.cross_site;
        let is_ignored = match self {
            Mutation::ConfirmsAtAnySite => setting.is_exclusive(),
            Mutation::PrefersNoSite => matches!(setting, CrossSite::PreferLocal | CrossSite::PreferRemote),
            Mutation::DoesNotBalanceSites => setting == CrossSite::Balanced,
            Mutation::ForgetsSitesWhileUnobserved => seen.pg.refusing_since.is_some(),
            _ => false,
        };
        if is_ignored {
            seen.settings.cross_site = CrossSite::Any;
        }

        let Some(cluster) = &mut seen.dcs.cluster else { return };
        match self {
            Mutation::ForgetsTheLeadersSite | Mutation::TakesOverAtAnySite
                if cluster.leader_name() != Some(&seen.me.name) =>
            {
                cluster.status.iter_mut().for_each(|status| status.value.current_site = None);
            }
            Mutation::IgnoresTheTargetSite => cluster.failover.iter_mut().for_each(|key| key.value.site = None),
            Mutation::WaitsForTheLeadersSite => {
                let Some(peers) = &mut seen.peers else { return };
                peers.answers.values_mut().flatten().for_each(|peer| peer.lacks_the_store = false);
                // The answers must still count as given after the leader's end.
                if let Some(since) = &mut seen.facts.leaderless_since {
                    *since = peers.asked.min(seen.pg.observed).max(*since);
                }
            }
            _ => {}
        }
    }

    pub(super) fn change_site_actions(self, view: &View, actions: &mut Vec<Action>) {
        if self != Mutation::WaitsForAnySite {
            return;
        }
        let others = view.dcs.cluster.iter().flat_map(|cluster| cluster.members.keys());
        let others: Vec<_> = others.filter(|name| **name != view.me.name).map(String::as_str).collect();
        let anyone = format!("ANY 1 ({NOBODY},{})", others.join(","));
        actions.retain_mut(|action| {
            if let Action::Chore(Chore::SyncNames(names)) = action
                && names.contains(NOBODY)
                && view.pg.is_primary()
            {
                names.clone_from(&anyone);
                return view.pg.server.as_ref().is_none_or(|server| server.sync_names != anyone);
            }
            true
        });
    }
}
