//! Injects the faults for an application, and finds out whether they hit what they aim at.
//!
//! While no synchronous standby answers, writers wait inside COMMIT. If their sessions end then, the rows stay. If the leader
//! dies instead, they are gone. Either way the application gets an error, and cannot tell which of the two has happened.

use std::time::Duration;

use super::request::REQUEST_LIMIT;
use super::stored;
use super::trial::Trial;
use crate::Observation;
use crate::steps::Trouble;
use crate::steps::stage::Outside;
use labrun_lab::model::{ApplicationFault, FaultKind, FaultStep};
use labrun_lab::results::application::Case;
use labrun_lab::{Text, text};
use labrun_observe::ClusterView;
use labrun_observe::observer::QUESTION_LIMIT;
use labrun_record::Source;

/// The sessions that wait for a synchronous standby, except labrun's own.
const WAITING: &str =
    "FROM pg_stat_activity WHERE wait_event = $$SyncRep$$ AND application_name !~ $$^(labrun|Patroni)$$";
/// How long the application gets to reach its COMMIT. After a longer time, the leader may give up its standbys.
const COMMIT_LIMIT: Duration = Duration::from_secs(3);

impl Trial<'_> {
    /// Prepares the load. For a COMMIT, it waits until no request is open, so that every COMMIT that will wait has begun
    /// after the fault.
    pub(super) async fn take_aim(&self) {
        // Parallel requests push a bad connection out of a pool that keeps few idle ones. A single client meets it forever.
        self.load.set_light(self.fault == ApplicationFault::Switchover);
        if !self.fault.aims_at_commit() {
            return;
        }
        self.load.set_paused(true);
        let missing = || async { (!self.load.open().is_empty()).then(Text::default) };
        let _ = self.stage.wait(&text!("ожидание ответов", "waiting for the answers"), REQUEST_LIMIT, missing).await;
    }

    /// Injects the fault, whose victim is `leader`. If it misses, the case gets a doubt.
    pub(super) async fn inject(
        &self,
        leader: &String,
        view: &ClusterView,
        outside: &Outside,
        case: &mut Case,
    ) -> Result<(), Trouble> {
        let stage = &self.stage;
        let victim = std::slice::from_ref(leader);
        match self.fault {
            ApplicationFault::Switchover => {
                let candidates = if view.synchronous { &view.sync_standbys } else { &view.replicas };
                let may_lead = |node: &&String| view.member(node).is_some_and(|member| !member.never_leads);
                let Some(candidate) = candidates.iter().find(may_lead) else {
                    return Err(Trouble::NotThere(text!(
                        "ни одна реплика не может стать лидером",
                        "no standby can take over"
                    )));
                };
                stage.move_leader(candidate).await.map_err(Trouble::NotThere)?;
            }
            ApplicationFault::Partition => {
                case.facts.push(stage.inject(FaultKind::Isolate, victim).await?);
                outside.cut_off(victim);
            }
            ApplicationFault::CommitKept => {
                case.facts.push(stage.inject(FaultKind::Hang, &view.replicas).await?);
                let ended = self.end_waiting_commits(leader, case).await;
                stage.inject(FaultKind::Heal, &view.replicas).await?;
                ended?;
            }
            ApplicationFault::CommitLost => {
                let cut =
                    FaultStep { to: Some(view.replicas.join(", ")), ..FaultStep::on_nodes(FaultKind::Cut, victim) };
                case.facts.push(stage.inject_step(&cut).await?);
                self.hold_commits(leader, case).await;
                // Even if none waits: an application that does not wait for its COMMIT now loses writes.
                case.facts.push(stage.inject(FaultKind::Kill, victim).await?);
            }
        }
        Ok(())
    }

    pub(super) async fn undo(&self, leader: &String) -> Result<(), Trouble> {
        if matches!(self.fault, ApplicationFault::Partition | ApplicationFault::CommitLost) {
            self.stage.inject(FaultKind::Heal, std::slice::from_ref(leader)).await?;
        }
        Ok(())
    }

    /// Lets the requests go on, and returns whether a session of the application then waits in COMMIT.
    async fn hold_commits(&self, leader: &str, case: &mut Case) -> bool {
        self.load.set_paused(false);
        let query = format!("SELECT count(*) {WAITING}");
        let missing = || async { (self.count(leader, &query).await.unwrap_or(0) == 0).then(Text::default) };
        let status = text!("ожидание COMMIT приложения", "waiting for a COMMIT of the application");
        let is_held = self.stage.wait(&status, COMMIT_LIMIT, missing).await.is_ok();

        if !is_held {
            case.doubt = Some(text!(
                "ни один сеанс приложения не ждал синхронную реплику в COMMIT; возможно, у него выключен `synchronous_commit`",
                "no session of the application waited for the synchronous standby in COMMIT; it may have `synchronous_commit` off"
            ));
        } else if self.fault == ApplicationFault::CommitLost {
            self.record_count(leader, &query, case).await;
        }
        is_held
    }

    async fn end_waiting_commits(&self, leader: &str, case: &mut Case) -> Result<(), Trouble> {
        let first_held = self.load.next_id();
        if !self.hold_commits(leader, case).await {
            return Ok(());
        }
        self.record_count(leader, &format!("SELECT count(pg_terminate_backend(pid)) {WAITING}"), case).await;

        // A row of a waiting COMMIT is invisible. One that is there now, while the standbys still hang, was hit.
        let missing = || async {
            let ids = stored::ids_in(first_held..self.load.next_id(), self.options, self.stage.env).await;
            ids.unwrap_or_default().is_empty().then(Text::default)
        };
        if self.stage.wait(&text!("поиск строки", "looking for the row"), COMMIT_LIMIT, missing).await.is_err()
        {
            case.doubt = Some(text!(
                "прерванный COMMIT не сохранил строку ни одного запроса; возможно, приложение сначала выполняет другую транзакцию",
                "the interrupted COMMIT stored the row of no request; the application may commit another transaction first"
            ));
        }
        Ok(())
    }

    async fn count(&self, node: &str, query: &str) -> Option<u64> {
        let session = self.stage.env.world.dial().open(node, QUESTION_LIMIT).await.ok()?;
        session.run(query).await.ok()?.rows.first()?.first()?.as_deref()?.parse().ok()
    }

    async fn record_count(&self, node: &str, query: &str, case: &mut Case) {
        let env = self.stage.env;
        let began_ms = env.recorder.now_ms();
        let Some(count) = self.count(node, query).await else { return };

        let command = crate::steps::evidence::query_on_each([node].into_iter(), query);
        let observation = Observation {
            node: Some(node.to_owned()),
            role: None,
            source: Source::Step { action: "commits".to_owned(), command: Some(command) },
            output: format!("count\n{count}"),
            value: serde_json::json!({"count": count}),
        };
        case.facts.push(env.recorder.observed(env.scope_name, began_ms, observation));
    }
}
