//! What keeps a session open whose server no longer answers.

use std::time::Duration;

use super::routes::{Route, Routes};
use crate::places::Group;
use crate::settings::haproxy_ms;
use crate::{Text, text};

impl Route {
    /// For how long this HAProxy keeps such a session, if nothing but its `timeout server` ends it.
    pub(super) fn keeps_sessions_for(&self) -> Option<Duration> {
        let point = self.balancer.as_ref()?;
        if point.settings.shutdown_sessions != Some(false) || point.is_informed() {
            return None;
        }
        haproxy_ms(point.settings.timeout_server.as_deref()?).map(Duration::from_millis)
    }
}

impl Routes {
    /// The remedy for a session through `entry` that got no answer after this loss, if the routes show one.
    pub fn remedy_for_hanging_session(&self, entry: &str, lost: &Group) -> Option<Text> {
        let left = self.reached_from(&[self.find(entry)?], &lost.nodes);
        let leads_into_loss = |route: &&&Route| {
            route.next.iter().any(|next| lost.has(self.find(next).map_or(next.as_str(), Route::node)))
        };
        let last = left.iter().rfind(leads_into_loss)?;
        let name = last.node();

        Some(match &last.balancer {
            Some(_) if last.keeps_sessions_for().is_some() => text!(
                "{name} не закрывает сеансы сервера, который перестал отвечать; задайте в его `settings` `shutdown_sessions: true`",
                "{name} does not close the sessions of a server that is down; set `shutdown_sessions: true` in its `settings`"
            ),
            Some(point) if point.is_informed() => return None,
            Some(_) => text!(
                "{name} закрывает сеансы сервера только после `fall` неудачных проверок; уменьшите в его `settings` `inter`, \
                 `fall` и `timeout_check`",
                "{name} closes the sessions of a server only after `fall` failed checks; reduce `inter`, `fall` and \
                 `timeout_check` in its `settings`"
            ),
            None => text!(
                "PgBouncer на {name} ждёт ответа без ограничения; задайте в его `settings` `query_timeout`",
                "PgBouncer on {name} waits for an answer without a limit; set `query_timeout` in its `settings`"
            ),
        })
    }
}
