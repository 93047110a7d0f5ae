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
            None if last.name_delay.is_some() => text!(
                "имя DNS {name} не закрывает сеансы; ограничьте время ожидания в клиенте",
                "the DNS name {name} closes no session; limit the wait in the client"
            ),
            None => text!(
                "PgBouncer на {name} ждёт ответа без ограничения; задайте в его `settings` `query_timeout`",
                "PgBouncer on {name} waits for an answer without a limit; set `query_timeout` in its `settings`"
            ),
        })
    }

    /// The mistakes of an application that it cannot show while it connects through the routes for writes.
    pub fn hidden_mistakes_of_clients(&self) -> Vec<Text> {
        let used = self.reached_from(&self.for_writes(), &[]);
        let names = |is_meant: fn(&Route) -> bool| -> String {
            let meant: Vec<&str> = used.iter().filter(|route| is_meant(route)).map(|route| route.node()).collect();
            meant.join(", ")
        };

        let mut hidden = Vec::new();
        let closing =
            names(|route| route.balancer.is_some() && !route.is_relay && route.keeps_sessions_for().is_none());
        if !closing.is_empty() {
            hidden.push(text!(
                "HAProxy ({closing}) закрывает сеансы прежнего лидера, и не видно, остаётся ли приложение на реплике и зависает \
                 ли оно; виртуальный адрес или имя DNS их не закрывает, и для такой проверки задайте `shutdown_sessions: false` без `route: store`",
                "HAProxy ({closing}) closes the sessions of a former leader, which hides an application that stays on a standby \
                 or hangs; a virtual address or a DNS name does not, so to test for those, set `shutdown_sessions: false` without `route: store`"
            ));
        }
        let poolers = names(|route| route.balancer.is_none() && route.name_delay.is_none());
        if !poolers.is_empty() {
            hidden.push(text!(
                "PgBouncer ({poolers}) сам заменяет соединения с сервером и может скрывать ошибки в пуле приложения",
                "PgBouncer ({poolers}) replaces connections to the server itself, which can hide mistakes in the application's pool"
            ));
        }
        if !used.is_empty() && used.iter().all(|route| route.name_delay.is_none()) {
            hidden.push(text!(
                "адрес базы данных не менялся, поэтому не проверено, запоминает ли его приложение; для этого подключите его через узел `kind: dns`",
                "the database's address never changed, so a cached address was not tested; for that, connect through a node of kind `dns`"
            ));
        }
        hidden
    }
}
