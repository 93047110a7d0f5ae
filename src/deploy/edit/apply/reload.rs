//! Gives running nodes new files, without closing their sessions.

use std::time::Duration;

use labrun_lab::{Text, localized};
use labrun_observe::http;
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_operation::wait::{Answer, until};
use labrun_topology::{ConfigFile, NodePlan, Service};
use serde_json::json;

use super::Editor;
use crate::backends::certificates;
use crate::edit::restart::Cause;
use crate::edit::settings::members;
use crate::edit::{Step, access_rules};
use crate::{DeployError, DeployedNode};

/// The time limit for a node to show that it has reloaded.
const LIMIT: Duration = Duration::from_secs(15);
/// A new HAProxy sends clients to all servers until their first checks, which it would spread over `inter`.
const CHECK_AT_ONCE: &str = "\nglobal\n    max-spread-checks 1ms\n";
/// Copies the rules `$1` to the data directory `$2`, if that has data. PostgreSQL itself checks its pid file.
const INSTALL_RULES: &str = r#"[ -s "$2/PG_VERSION" ] || exit 0
cat "$1" >"$2/pg_hba.new" && mv "$2/pg_hba.new" "$2/pg_hba.conf" && { "$3" reload -D "$2" || true; }"#;

impl Editor<'_> {
    pub(super) async fn reload(&mut self, wanted: &NodePlan) -> Result<(), DeployError> {
        let name = &wanted.name;
        if wanted.service.dcs().is_none() {
            self.progress.stage(&localized!("{name} перечитывает конфигурацию", "reloading {name}"));
        }
        self.reload_quietly(wanted).await
    }

    /// A node that does not confirm the reload is restarted.
    pub(super) async fn reload_quietly(&mut self, wanted: &NodePlan) -> Result<(), DeployError> {
        let wanted = &self.with_reservation(wanted);
        let name = &wanted.name;
        let old = self.set_plan(wanted).unwrap_or_else(|| wanted.clone());
        self.record(&[])?;
        let files = [wanted.files.clone(), certificates::of_node(&self.now, wanted)?].concat();
        self.now.editable().write_files(wanted, &files).await?;

        let unless = |is_reloaded: bool| (!is_reloaded).then_some(Cause::FailedReload);
        let restart_cause = match wanted.service {
            Service::Haproxy { .. } => unless(self.reload_haproxy(wanted, self.now.known(name)?).await?),
            Service::Pgbouncer { .. } => self.reload_pooler(&old, wanted).await?,
            // Its file differs only in what it reads at its very first start.
            Service::Etcd { .. } => None,
            // The steps for its parameters and access rules signal the server.
            _ if wanted.service.is_plain() => unless(self.answers(name).await?),
            _ => {
                let ask = || async { self.ask_agent(name, http::Method::POST, "/reload", &json!({})).await };
                unless(is_soon(|| async { ask().await.is_ok() }).await)
            }
        };
        if let Some(cause) = restart_cause {
            return self.restart(wanted, &cause).await;
        }
        self.reloaded.push(name.clone());
        self.record(&[Step::Reload { node: name.clone() }])
    }

    async fn reload_haproxy(&self, wanted: &NodePlan, node: &DeployedNode) -> Result<bool, DeployError> {
        let (Some(config), Some(before)) = (wanted.files.first(), worker(node).await) else { return Ok(false) };
        let backend = self.now.editable();
        let hurried = ConfigFile { content: format!("{}{CHECK_AT_ONCE}", config.content), ..config.clone() };
        backend.write_files(wanted, &[hurried]).await?;
        backend.signal_reload(&node.name).await?;
        let is_reloaded = is_soon(|| async { worker(node).await.is_some_and(|now| now != before) }).await;
        backend.write_files(wanted, &wanted.files).await?;
        Ok(is_reloaded)
    }

    pub(super) async fn replace_access_rules(&mut self, cluster: &str) -> Result<(), DeployError> {
        for node in members(self.wanted, cluster) {
            let (name, step) = (&node.name, Step::ReplaceAccessRules { node: node.name.clone() });
            if !self.has(&step) || self.now.node(name).is_none() {
                continue;
            }
            let Some(content) = access_rules::of(self.wanted, node) else { continue };
            self.progress.stage(&localized!("заменяется pg_hba.conf на {name}", "replacing pg_hba.conf on {name}"));
            let backend = self.now.editable();
            backend
                .write_files(node, &[ConfigFile { path: access_rules::FILE.to_owned(), content, secret: true }])
                .await?;

            let folders = self.now.folders_of(self.now.planned(name).unwrap_or(node));
            let source = folders.path_of(access_rules::FILE).display().to_string();
            let data_dir = folders.data_dir.unwrap_or_default().display().to_string();
            let pg_ctl = folders.bin_dir.unwrap_or_default().join("pg_ctl").display().to_string();
            let argv = ["sh", "-c", INSTALL_RULES, "sh", &source, &data_dir, &pg_ctl].map(str::to_owned);
            let output = backend.exec(name, &argv, LIMIT).await?;
            if output.code != Some(0) {
                return Err(self.failure(name, Text::of(output.stderr.trim())).await);
            }
            self.record(&[step])?;
        }
        Ok(())
    }
}

async fn is_soon<F: Future<Output = bool>>(holds: impl Fn() -> F) -> bool {
    let look = || async { if holds().await { Answer::<(), ()>::Done(()) } else { Answer::NotYet(Text::default()) } };
    until(LIMIT, |_, _| (), look).await.is_ok()
}

/// The process of HAProxy that takes new connections.
async fn worker(node: &DeployedNode) -> Option<u32> {
    let page = http::get(node.side?, "/", QUESTION_LIMIT).await.ok()?;
    page.body.split_once("pid = </b>")?.1.split_whitespace().next()?.parse().ok()
}
