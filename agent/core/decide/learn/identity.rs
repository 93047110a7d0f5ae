//! Finds out which keys with this node's name are its own.

use crate::clock::Moment;
use crate::decide::verdicts::identity;
use crate::decide::view::{Claim, Responder, View};

impl View {
    /// Weighs the evidence again. `is_restored`: the store has just gone back, and may have revived old sessions.
    pub fn learn_identity(&mut self, is_restored: bool, now: Moment) {
        let Some(cluster) = &self.dcs.cluster else { return };
        self.facts.identity.first_read.get_or_insert(now);
        let mut found = identity::claim(self, cluster, now);
        while let Some(Claim { session: Some(own), .. }) =
            found.take_if(|it| identity::is_own(self, cluster, it, is_restored))
        {
            self.facts.identity.add_session(own);
            self.facts.identity.claimed_position = None;
            found = identity::claim(self, cluster, now);
        }
        let has_rejoined = self.leads() || identity::has_caught_up(self, cluster, now);
        let identity = &mut self.facts.identity;
        if let Some(claim) = &found {
            identity.claimed_position = claim.position.or(identity.claimed_position);
            // With a recorded session, only the data is in doubt.
            let is_recorded = claim.session.is_some_and(|session| identity.sessions.contains(&session));
            identity.has_unanswered_claim |= identity.checked.is_some() && !is_recorded;
        } else if identity.has_used_name {
            let is_answered = matches!(identity.checked.take(), Some((_, Responder::ThisAgent, _)));
            identity.has_unanswered_claim &= cluster.leader.is_none() && !is_answered;
            identity.claimed_position.take_if(|_| self.pg.is_primary() || !cluster.sync().names(&self.me.name));
            identity.is_renamed &= cluster.sync().names(&self.me.name) && !has_rejoined;
            let listed = cluster.failsafe.as_ref().and_then(|key| key.value.get(&self.me.name));
            if cluster.leader.is_some() && listed == Some(&self.me.api_url) && listed != identity.listed_at.as_ref() {
                identity.listed_at = listed.cloned();
            }
        }
        identity.claim = found;
    }
}
