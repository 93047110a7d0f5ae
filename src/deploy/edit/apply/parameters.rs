//! Waits until PostgreSQL uses the edited parameters, and restarts the servers that need it.

use std::collections::BTreeMap;

use labrun_formats::cluster::MemberRole;
use labrun_lab::{Text, localized, text};
use labrun_observe::http::Method;
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_observe::{Sql, SqlError};
use labrun_operation::wait::Answer;
use serde_json::{Value, json};

use super::Editor;
use super::agents::{not_read, refusal};
use crate::edit::Step;
use crate::edit::restart::check_disk;
use crate::edit::settings::{PLAIN_SETTINGS, parameters};
use crate::server_parameters::{self, Parameter};
use crate::{DeployError, DeployedNode};

/// A standby must not have lower values than its primary.
const LIMITS: [&str; 5] = [
    "max_connections",
    "max_locks_per_transaction",
    "max_prepared_transactions",
    "max_wal_senders",
    "max_worker_processes",
];
/// The agents decide about these by the node's role. So they do about those that begin with `recovery_`.
const BY_ROLE: [&str; 4] =
    ["synchronous_standby_names", "restore_command", "archive_cleanup_command", "promote_trigger_file"];
/// A standby keeps its higher limits until it has replayed the restart of the primary, so it can need another turn.
const MOST_ROUNDS: usize = 4;

/// What a server still needs for a parameter.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Need {
    Nothing,
    /// Its agent has not written the file yet.
    File,
    Restart,
    /// The same after the primary.
    LowerLimit,
    Correction(Text),
}

/// A line of the configuration files, from `pg_file_settings`.
struct Line {
    name: String,
    value: String,
    file: String,
    is_applicable: bool,
}

impl Editor<'_> {
    pub(super) fn changed_parameters(&self, cluster: &str) -> Vec<String> {
        let names = self.steps().iter().filter_map(|step| match step {
            Step::Activate { cluster: of, parameter } if of == cluster => Some(parameter.clone()),
            _ => None,
        });
        names
            .filter(|name| self.now.is_plain() || !(BY_ROLE.contains(&name.as_str()) || name.starts_with("recovery_")))
            .collect()
    }

    /// The standbys go first, so that a value with which PostgreSQL cannot start does not stop the leader.
    pub(super) async fn activate_parameters(&self, cluster: &str) -> Result<(), DeployError> {
        let (names, mut nodes) = (self.changed_parameters(cluster), self.running_members(cluster).await?);
        let Some(first) = nodes.first().filter(|_| !names.is_empty()) else { return Ok(()) };
        let dynamic = if self.now.is_plain() { Value::Null } else { self.stored_config(cluster, first).await? };
        let observer = self.now.observer_of(cluster);
        for round in 0..=MOST_ROUNDS {
            let leader = observer.look().await.leader;
            nodes.sort_by_key(|node| Some(node) == leader.as_ref());
            let mut is_done = true;
            for node in &nodes {
                let pending = self.pending(self.now.known(node)?, &names, &dynamic).await?;
                if pending.is_empty() {
                    continue;
                }
                is_done = false;
                let list = Vec::from_iter(pending.keys().map(String::as_str)).join(", ");
                if round == MOST_ROUNDS {
                    let why = text!(
                        "после перезапуска не действует новое значение {list}",
                        "after a restart, it still has the old {list}"
                    );
                    return Err(self.failure(node, why).await);
                }
                // An agent starts a standby with the higher limits, but PostgreSQL alone refuses to start.
                let lowered = pending.values().filter(|need| **need == Need::LowerLimit).count();
                let follows_leader = lowered == pending.len() || (lowered > 0 && self.now.is_plain());
                if round == 0 && follows_leader && Some(node) != leader.as_ref() {
                    continue;
                }
                self.progress.stage(&localized!(
                    "PostgreSQL на {node} перезапускается из-за {list}: его сеансы закроются",
                    "restarting PostgreSQL on {node} for {list}: its sessions close"
                ));
                let before = observer.look().await;
                self.restart_server(node).await?;
                self.until_rejoined(cluster, &before).await;
            }
            if is_done {
                break;
            }
        }
        Ok(())
    }

    async fn restart_server(&self, node: &str) -> Result<(), DeployError> {
        if self.now.is_plain() {
            if let Some(Err(obstacle)) = self.now.planned(node).map(check_disk) {
                return Err(self.failure(node, obstacle.text).await);
            }
            self.now.backend().stop(node).await?;
            self.now.backend().start(node).await?;
            return self.until_answers(node).await;
        }
        let restart = || async {
            let (method, path) = (Method::POST, "/restart");
            match self.answer_of_agent(node, &method, path, &json!({})).await {
                Ok(answer) if answer.status < 300 => Answer::Done(()),
                // Patroni's API has the same status for a busy node and for a restart that has failed.
                Ok(answer) if answer.body.contains("in progress") => Answer::NotYet(refusal(&method, path, &answer)),
                Ok(answer) => Answer::Never(refusal(&method, path, &answer)),
                Err(why) => Answer::Never(why),
            }
        };
        self.wait(node, restart).await?;
        self.until_answers(node).await
    }

    /// Waits until the server has reloaded the parameters, and returns those that need a restart.
    async fn pending(
        &self,
        node: &DeployedNode,
        names: &[String],
        dynamic: &Value,
    ) -> Result<BTreeMap<String, Need>, DeployError> {
        let look = || async {
            let mut needs = match self.needs(node, names, dynamic).await {
                Ok(needs) => needs,
                Err(_) if self.now.planned(&node.name).is_some_and(|plan| plan.starts_empty) => BTreeMap::new(),
                Err(error) => return Answer::NotYet(Text::of(error)),
            };
            needs.retain(|_, need| *need != Need::Nothing);
            for (name, need) in &needs {
                match need {
                    Need::File => return Answer::NotYet(text!("{name}: {}", not_read())),
                    Need::Correction(why) => return Answer::Never(text!("{name}: {why}")),
                    _ => {}
                }
            }
            Answer::Done(needs)
        };
        self.wait(&node.name, look).await
    }

    async fn needs(
        &self,
        node: &DeployedNode,
        names: &[String],
        dynamic: &Value,
    ) -> Result<BTreeMap<String, Need>, SqlError> {
        let session = Sql::connect(node.main, self.now.credentials(), QUESTION_LIMIT).await?;
        let rows = session
            .run("SELECT lower(name), setting, sourcefile, error FROM pg_file_settings ORDER BY seqno")
            .await?
            .rows;
        let lines = Vec::from_iter(rows.into_iter().filter_map(|row| {
            let [name, value, file, error] = <[_; 4]>::try_from(row).ok()?;
            Some(Line {
                name: name?,
                value: value?,
                file: file?.rsplit('/').next()?.to_owned(),
                is_applicable: error.is_none(),
            })
        }));
        let running =
            server_parameters::read(node, self.now.credentials(), &Vec::from_iter(names.iter().map(String::as_str)))
                .await?;
        let status = self.agent_status(&node.name).await;
        let role = if status["role"] == "replica" { MemberRole::Replica } else { MemberRole::Primary };
        let wanted = self.now.planned(&node.name).map(|plan| parameters(plan, dynamic, role)).unwrap_or_default();
        let own_file = if node.service.is_plain() { PLAIN_SETTINGS } else { "postgresql.conf" };
        let needs = BTreeMap::from_iter(names.iter().map(|name| {
            let seen = Seen {
                running: running.iter().find(|it| it.name.eq_ignore_ascii_case(name)),
                own: lines.iter().rfind(|line| line.name == *name && line.file == own_file),
                last: lines.iter().rfind(|line| line.name == *name),
                is_announced: !status["pending_restart_reason"][name].is_null(),
            };
            (name.clone(), seen.need(wanted.get(name).map(String::as_str)))
        }));
        if needs.values().all(|need| *need != Need::File) {
            session.run("SELECT pg_reload_conf()").await?;
        }
        Ok(needs)
    }
}

/// What a server shows about a parameter.
struct Seen<'a> {
    /// `None` for that of an extension that is not loaded.
    running: Option<&'a Parameter>,
    /// Its line in the file that has the lab's parameters.
    own: Option<&'a Line>,
    /// The line that counts.
    last: Option<&'a Line>,
    /// Whether the agent reports a pending restart for it.
    is_announced: bool,
}

impl Seen<'_> {
    /// PostgreSQL shows some values in another form than they are written in, so the files count, too.
    fn need(&self, wanted: Option<&str>) -> Need {
        let is_running = |value: &str| self.running.is_some_and(|it| it.shape.is_same(&it.setting, value));
        let on_command_line = self.running.filter(|it| it.source == "command line");
        let wanted = wanted.or(on_command_line.map(|it| it.default.as_str()));
        if wanted.is_some_and(is_running) && self.own.is_none_or(|line| is_running(&line.value)) {
            return Need::Nothing;
        }
        let is_written = match (wanted, self.own) {
            (Some(wanted), Some(line)) => {
                let boolean = |text: &str| labrun_formats::config::flag(Some(&json!(text.to_ascii_lowercase())));
                line.value == wanted || boolean(wanted).is_some_and(|on| boolean(&line.value) == Some(on))
            }
            (wanted, own) => wanted.is_none() && own.is_none(),
        };
        let awaits_restart = on_command_line.is_some() && self.is_announced && !wanted.is_some_and(is_running);
        if !is_written && !awaits_restart {
            return Need::File;
        }
        if wanted.is_some()
            && on_command_line.is_none()
            && self.last.is_some_and(|line| line.file == "postgresql.auto.conf")
        {
            return Need::Correction(text!(
                "действует значение из ALTER SYSTEM; уберите его командой ALTER SYSTEM RESET",
                "a value from ALTER SYSTEM overrides it; remove that with ALTER SYSTEM RESET"
            ));
        }
        let is_refused = self.last.is_some_and(|line| !line.is_applicable);
        let Some(running) = self.running.filter(|it| it.needs_restart) else {
            let why = text!("PostgreSQL не принимает это значение", "PostgreSQL rejects the value");
            return if is_refused { Need::Correction(why) } else { Need::Nothing };
        };
        let is_removed = self.last.is_none() && running.source == "configuration file";
        if !(is_refused || is_removed || on_command_line.is_some()) {
            return Need::Nothing;
        }
        let next = wanted.or(self.last.map(|line| line.value.as_str())).unwrap_or(&running.default);
        let is_lowered =
            LIMITS.contains(&running.name.as_str()) && next.parse::<u32>().ok() < running.setting.parse().ok();
        if is_lowered { Need::LowerLimit } else { Need::Restart }
    }
}
