//! The commands of `sql` steps.

use labrun_lab::model::{MASK, SqlStep, percent_encoded};
use labrun_lab::results::SqlResult;
use labrun_record::{Fact, Source, SqlClient, SqlStage};

use super::script::{until, word};
use super::settings::recovery_setting;
use super::{Done, Writer};
use crate::commands::one_block;
use crate::markdown::slug;

impl Writer<'_> {
    /// Sends a query to each of these nodes or entry points.
    pub(super) fn on_each<'n>(&mut self, targets: impl Iterator<Item = &'n String>, query: &str) -> Option<()> {
        for target in targets {
            let server = self.nodes.sql_address(target)?;
            self.wait(&format!("sql {} {}", word(&server), word(query)));
        }
        Some(())
    }

    pub(super) fn sql(&mut self, sql: &SqlStep, done: &Done<'_>) -> Option<()> {
        let Source::Sql { via, client, .. } = &done.fact.source else { return None };
        let statement = one_block(&self.text(sql.run.as_deref().unwrap_or_default())?);
        if let Some((name, value)) = recovery_setting(&statement).filter(|_| done.has_passed() && !self.run.is_plain())
        {
            return self.set_recovery_setting(done.fact.node.as_deref()?, name, value);
        }
        self.note_on_secrets(if sql.password.is_some() { MASK } else { "" });
        let server = self.on_role(&sql.on, done, |writer| writer.nodes.sql_address(via))?;
        let sent = format!("{} {}", word(&with_login(&server, client)), word(&statement));
        let session = sql.session.as_deref().map(session_name);
        self.sessions.extend(session.clone());
        let password = if sql.password.is_some() { format!("PGPASSWORD={} ", word(MASK)) } else { String::new() };
        let (command, tests) = match (session, sql.sessions) {
            (Some(name), _) if client.stage == SqlStage::Blocked => {
                self.script.run(format!("{password}send_to {name} {sent}"));
                self.script.run(until(&format!("is_blocked {name} {}", word(&server))));
                return Some(());
            }
            (Some(name), _) if sql.awaits => (format!("result_of {name}"), self.tests(done)),
            (Some(name), _) => (format!("in_session {name} {sent}"), self.tests(done)),
            (None, Some(count)) => (format!("in_sessions {count} {sent}"), Vec::new()),
            (None, None) => (format!("sql {sent}"), self.tests(done)),
        };
        match done.fact.result::<SqlResult>()?.sqlstate.as_deref() {
            Some(_) if client.stage == SqlStage::NotSent => {
                self.command(done, &format!("{password}no_login {command}"), &[])
            }
            Some(sqlstate) => self.command(done, &format!("{password}rejected {} {command}", word(sqlstate)), &[]),
            None => self.command(done, &format!("{password}{command}"), &tests),
        }
        Some(())
    }

    /// Cancels a statement that no step has awaited.
    pub(super) fn cancel(&mut self, fact: &Fact) {
        if let Source::Sql { via, client: SqlClient { session: Some(name), .. }, .. } = &fact.source
            && let Some(server) = self.nodes.sql_address(via)
        {
            self.script.run(format!("cancel_in {} {}", session_name(name), word(&server)));
        }
    }
}

/// A session can have any name, also one without Latin letters.
fn session_name(name: &str) -> String {
    format!("session-{}", slug(&percent_encoded(name)))
}

/// The part of a URL after `postgresql://`.
fn with_login(server: &str, client: &SqlClient) -> String {
    let user = client.user.iter().map(|user| format!("{}@", percent_encoded(user)));
    let database = client.database.iter().map(|database| format!("/{}", percent_encoded(database)));
    user.chain([server.to_owned()]).chain(database).collect()
}
