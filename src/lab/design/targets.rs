//! The targets that a design's settings cannot meet. Like its flaws, this is a prediction that only gives warnings.

use std::time::Duration;

use super::Design;
use crate::places::Group;
use crate::settings::haproxy_ms;
use crate::steps::SurvivalOptions;
use crate::{Text, text};

/// A target, why the design misses it, and what would help.
#[derive(Debug)]
pub struct UnreachableTarget {
    /// The name of the option.
    pub option: &'static str,
    pub reason: Text,
    pub remedy: Text,
}

impl Design {
    /// `groups` are those that will be lost.
    pub fn unreachable_targets(&self, options: &SurvivalOptions, groups: &[&Group]) -> Vec<UnreachableTarget> {
        let with_failover: Vec<&Group> =
            groups.iter().copied().filter(|group| self.fails_over_without(group)).collect();
        let limited: Vec<&Group> =
            with_failover.iter().copied().filter(|group| !options.tolerated.contains(&group.name)).collect();

        let mut found = Vec::new();
        if options.targets.max_lost_writes == Some(0) && !with_failover.is_empty() && !self.commits_wait() {
            found.push(UnreachableTarget {
                option: "max_lost_writes",
                reason: text!(
                    "без `synchronous_mode` отрезанный лидер подтверждает записи, которых нет ни на одной реплике",
                    "without `synchronous_mode`, a leader that is cut off acknowledges writes that no standby has"
                ),
                remedy: text!("задайте `synchronous_mode: true`", "set `synchronous_mode: true`"),
            });
        }
        if let Some(limit) = options.targets.max_outage_ms.map(Duration::from_millis)
            && !limited.is_empty()
        {
            found.extend(self.too_slow_failover(limit));
            found.extend(self.hanging_sessions(limit, options, &limited));
        }
        found
    }

    /// Whether the settings make commits wait for a standby under each possible leader.
    pub fn commits_wait(&self) -> bool {
        self.settings.sync_mode.is_on() || self.possible_leaders().all(|member| member.named_standbys.is_some())
    }

    /// Whether `synchronous_mode` is on, or would find a standby under each leader.
    pub fn can_be_synchronous(&self) -> bool {
        self.settings.sync_mode.is_on() || self.members.iter().filter(|member| member.tags.may_confirm()).count() > 1
    }

    /// Whether a standby can replace a lost leader before its lease ends.
    pub fn takes_over_early(&self) -> bool {
        self.settings.takeover_after.is_some() && self.members.iter().any(|member| member.has_labrun_agent)
    }

    fn fails_over_without(&self, group: &Group) -> bool {
        self.possible_leaders().any(|member| group.has(&member.node)) && self.predicted_flaws(group).is_empty()
    }

    fn too_slow_failover(&self, limit: Duration) -> Option<UnreachableTarget> {
        let lease = self.shortest_rest_of_lease();
        let checks = self.shortest_wait_for_checks();
        if lease + checks <= limit {
            return None;
        }

        let mut waits = Vec::new();
        let mut remedies = Vec::new();
        if !lease.is_zero() {
            let seconds = lease.as_secs();
            waits.push(text!(
                "ключ лидера остаётся не меньше {seconds} с",
                "the leader key stays for at least {seconds} s"
            ));
            remedies.push(self.shorter_lease(limit));
        }
        if !checks.is_zero() {
            let seconds = checks.as_secs_f64();
            waits.push(text!(
                "проверки HAProxy занимают не меньше {seconds} с",
                "HAProxy's health checks take at least {seconds} s"
            ));
            remedies.push(text!(
                "добавьте `route: store` в `settings` HAProxy",
                "add `route: store` to HAProxy's `settings`"
            ));
        }
        Some(UnreachableTarget {
            option: "max_outage",
            reason: text!("после потери лидера {}", "after the loss of the leader, {}", Text::join(&waits, ", ")),
            remedy: Text::join(&remedies, "; "),
        })
    }

    /// A lease is renewed in each cycle, and a session of ZooKeeper after a third of its time.
    fn shortest_rest_of_lease(&self) -> Duration {
        if self.takes_over_early() {
            return Duration::ZERO;
        }
        let ttl = self.settings.ttl;
        ttl.saturating_sub(self.settings.loop_wait.max(ttl / 3))
    }

    fn shorter_lease(&self, limit: Duration) -> Text {
        // The lowest `ttl` is 20 s, and a failover takes some seconds more.
        if limit >= Duration::from_secs(30) {
            return text!("уменьшите `ttl`", "reduce `ttl`");
        }
        let asynchronous = if self.settings.sync_mode.is_on() { "" } else { ", takeover_asynchronous: true" };
        text!(
            "задайте `takeover_after: 2{asynchronous}` (нужен labrun-agent)",
            "set `takeover_after: 2{asynchronous}` (this needs labrun-agent)"
        )
    }

    /// The least time from a promotion until the quickest HAProxy has seen `rise` successful checks.
    fn shortest_wait_for_checks(&self) -> Duration {
        let used = self.routes.reached_from(&self.routes.for_writes(), &[]);
        let choosing = used.into_iter().filter(|route| !route.is_relay);
        let waits_ms = choosing.map(|route| match &route.balancer {
            Some(point) if !point.is_informed() => {
                let inter_ms = point.settings.inter.as_deref().and_then(haproxy_ms).unwrap_or(0);
                u64::from(point.settings.rise.unwrap_or(1).saturating_sub(1)) * inter_ms
            }
            _ => 0,
        });
        Duration::from_millis(waits_ms.min().unwrap_or(0))
    }

    fn hanging_sessions(
        &self,
        limit: Duration,
        options: &SurvivalOptions,
        groups: &[&Group],
    ) -> Option<UnreachableTarget> {
        if !options.isolates() || options.client_timeout.is_some_and(|timeout| timeout < limit) {
            return None;
        }

        let entries = self.routes.for_writes();
        let mut left = groups.iter().flat_map(|group| self.routes.reached_from(&entries, &group.nodes));
        let route =
            left.find(|route| !route.is_relay && route.keeps_sessions_for().is_some_and(|time| time > limit))?;
        Some(UnreachableTarget {
            option: "max_outage",
            reason: text!(
                "{} не закрывает сеансы отрезанного лидера, и они остаются без ответа",
                "{} does not close the sessions of a leader that is cut off, so they get no answer",
                route.node()
            ),
            remedy: text!(
                "задайте `shutdown_sessions: true` или укажите в `client_timeout`, сколько ждут ваши клиенты",
                "set `shutdown_sessions: true`, or state the time limit of your clients in `client_timeout`"
            ),
        })
    }
}
