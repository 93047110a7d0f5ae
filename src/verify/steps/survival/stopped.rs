//! Writes that stop without a loss: under a leader that labrun has chosen, or after the nodes have returned.

use std::time::Duration;

use futures_util::future::join_all;
use serde_json::json;

use super::Trial;
use crate::steps::{Trouble, cluster, evidence};
use crate::{Observation, TypedResult};
use labrun_deploy::Concern;
use labrun_lab::locale::english;
use labrun_lab::results::survival::Case;
use labrun_lab::{Text, text};
use labrun_observe::SqlError;
use labrun_record::Source;

/// One transaction that writes WAL, and so waits for the synchronous standby, but leaves nothing behind.
const TEST_WRITE: &str = "CREATE TABLE labrun_test_write (); DROP TABLE labrun_test_write";
const TEST_WRITE_LIMIT: Duration = Duration::from_secs(5);

/// The evidence that clients cannot write.
struct Stop {
    description: Text,
    facts: Vec<String>,
}

impl Trial<'_> {
    /// A case that could not begin proves nothing, unless the reason is that writes have stopped.
    pub(super) async fn explain_failed_start(&self, why: Text, case: &mut Case) {
        let has_begun = !case.facts.is_empty();
        let stop = if has_begun { None } else { self.stop_of_writes().await };
        match stop {
            Some(Stop { description, facts }) => {
                case.stopped_before = true;
                case.violations.push(text!(
                    "запись остановилась без потери: {description}",
                    "writes stopped without a loss: {description}"
                ));
                case.facts.extend(facts);
            }
            None => case.reasons.push(self.with_diagnosis(why).await),
        }
    }

    /// After the `last` case: makes sure that clients can write, if necessary under the first leader. Returns why they cannot.
    pub(super) async fn leave_working(
        &self,
        first_leader: Option<&String>,
        last: &mut Case,
    ) -> Result<Option<Text>, Trouble> {
        if !last.stopped_before {
            let Some(Stop { description, facts }) = self.stop_of_writes().await else { return Ok(None) };
            last.violations.push(text!(
                "после возвращения узлов запись остановилась: {description}",
                "writes stopped after the nodes had returned: {description}"
            ));
            // The evaluated history stays the last fact.
            last.facts.splice(0..0, facts);
        }

        let view = self.env.world.cluster().await;
        if let Some(node) = first_leader
            && view.replicas.contains(node)
        {
            match self.make_leader(node, &view).await {
                Ok(()) | Err(Trouble::NotThere(_)) => {}
                Err(trouble) => return Err(trouble),
            }
            return Ok(self.stop_of_writes().await.map(|stop| stop.description));
        }
        Ok(Some(text!(
            "вернуть роль прежнему лидеру нельзя, а причина указана в таблице",
            "a switchover to the first leader is not possible, and the table has the cause"
        )))
    }

    /// `None` as soon as one address accepts a write. HAProxy and PgBouncer get the time to find the leader.
    async fn stop_of_writes(&self) -> Option<Stop> {
        let began_ms = self.env.recorder.now_ms();
        let status = text!("пробная запись", "trying a write");
        let mut wait = self.wait(self.routing_limit());
        let mut errors = self.errors_of_test_writes().await?;
        while wait.again(&status).await {
            errors = self.errors_of_test_writes().await?;
        }

        let recorder = self.env.recorder;
        let scope = self.env.scope_name;
        let addresses = self.clients.addresses.iter().map(String::as_str);
        let source = Source::Step {
            action: "test_write".to_owned(),
            command: Some(evidence::query_on_each(addresses, TEST_WRITE)),
        };
        let output = errors.en().to_owned();
        let tried = Observation { node: None, role: None, source, output, value: json!({}), typed: TypedResult::Other };
        let view = self.env.world.cluster().await;
        let facts = vec![
            recorder.observed(scope, began_ms, tried),
            recorder.observed(scope, began_ms, cluster::observation(&view, self.env.world).await),
        ];

        let Some(leader) = &view.leader else {
            let description = self.with_diagnosis(text!("лидера нет", "there is no leader")).await;
            return Some(Stop { description, facts });
        };
        let description = if self.test_write(leader).await.is_ok() {
            let symptom = text!(
                "лидер {leader} принимает записи, но не через адреса клиентов ({errors})",
                "the leader {leader} accepts writes, but not through the clients' addresses ({errors})"
            );
            match self.env.world.diagnose(&Concern { uses_proxy: true, ..Concern::default() }).await {
                Some(cause) => text!("{symptom}; {}", cause.brief_with_remedy()),
                None => symptom,
            }
        } else {
            self.with_diagnosis(text!(
                "лидер {leader} не подтверждает записи",
                "the leader {leader} acknowledges no writes"
            ))
            .await
        };
        Some(Stop { description, facts })
    }

    /// The error at each address, if all have one. A rejected login says nothing about the cluster.
    async fn errors_of_test_writes(&self) -> Option<Text> {
        let addresses = &self.clients.addresses;
        let answers = join_all(addresses.iter().map(|address| self.test_write(address))).await;

        let mut errors = Vec::new();
        for (address, answer) in addresses.iter().zip(answers) {
            let error = answer.err().filter(|error| !error.is_about_access())?;
            errors.push(format!("{address}: {}", english(error)));
        }
        Some(Text::Same(self.env.recorder.masked(errors.join("; "))))
    }

    async fn test_write(&self, address: &str) -> Result<(), SqlError> {
        self.env.world.dial().open(address, TEST_WRITE_LIMIT).await?.run(TEST_WRITE).await.map(drop)
    }
}
