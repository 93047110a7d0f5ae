//! Injects the faults for an application, and finds out whether they hit what they aim at.
//!
//! While no synchronous standby answers, writers wait inside COMMIT. If their sessions end then, the rows stay. If the leader
//! dies instead, they are gone. Either way the application gets an error, and cannot tell which of the two has happened.

use std::time::Duration;

use super::request::REQUEST_LIMIT;
use super::stored;
use super::trial::Trial;
use super::tried::Tried;
use crate::steps::harness::{Aim, OwnClients};
use crate::steps::{Trouble, evidence};
use crate::{Observation, TypedResult};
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
/// The first session that waits can be one of the background. So requests get their usual time and this margin to reach their
/// COMMIT, too, but not so long that the application gives up.
const MARGIN: Duration = Duration::from_millis(300);
const LONGEST_HOLD: Duration = Duration::from_millis(1_500);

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
        let status = text!("ожидание ответов", "waiting for the answers");
        self.harness.until(&status, REQUEST_LIMIT, || self.load.oldest_open_us().is_none()).await;
    }

    /// Injects the fault, whose victim is `leader`.
    pub(super) async fn inject(
        &self,
        leader: &String,
        view: &ClusterView,
        clients: &OwnClients<'_>,
        tried: &mut Tried,
    ) -> Result<Aim, Trouble> {
        let harness = self.harness;
        let case = &mut tried.case;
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
                harness.move_leader(candidate).await.map_err(Trouble::NotThere)?;
                Ok(Aim::Hit)
            }
            ApplicationFault::Partition => {
                case.facts.push(harness.inject(FaultKind::Isolate, victim).await?);
                clients.cut_off(victim);
                Ok(Aim::Hit)
            }
            ApplicationFault::MidTransaction => self.end_open_transactions(leader, tried).await,
            ApplicationFault::CommitKept => {
                case.facts.push(harness.inject(FaultKind::Hang, &view.replicas).await?);
                let aim = self.end_waiting_commits(leader, case).await;
                harness.inject(FaultKind::Heal, &view.replicas).await?;
                Ok(aim)
            }
            ApplicationFault::CommitLost => {
                let cut =
                    FaultStep { to: Some(view.replicas.join(", ")), ..FaultStep::on_nodes(FaultKind::Cut, victim) };
                case.facts.push(harness.inject_step(&cut).await?);
                let aim = self.hold_commits(leader).await;
                if aim == Aim::Hit {
                    self.waiting_clients(leader, "", case).await;
                }
                // Even if none waits: an application that does not wait for its COMMIT now loses writes.
                case.facts.push(harness.inject(FaultKind::Kill, victim).await?);
                Ok(aim)
            }
        }
    }

    pub(super) async fn undo(&self, leader: &String) -> Result<(), Trouble> {
        if matches!(self.fault, ApplicationFault::Partition | ApplicationFault::CommitLost) {
            self.harness.inject(FaultKind::Heal, std::slice::from_ref(leader)).await?;
        }
        Ok(())
    }

    /// Lets the requests go on until sessions of the application wait in COMMIT.
    async fn hold_commits(&self, leader: &str) -> Aim {
        self.load.set_paused(false);
        let status = text!("ожидание COMMIT приложения", "waiting for a COMMIT of the application");
        let mut wait = self.harness.wait(COMMIT_LIMIT);
        while self.first_column(leader, &format!("SELECT application_name {WAITING}")).await.is_empty() {
            if !wait.again(&status).await {
                return Aim::Missed(text!(
                    "ни один сеанс приложения не ждал синхронную реплику в COMMIT; возможно, у него выключен `synchronous_commit`",
                    "no session of the application waited for the synchronous standby in COMMIT; it may have `synchronous_commit` off"
                ));
            }
        }
        self.harness.let_pass(&status, LONGEST_HOLD.min(self.load.usual_duration() + MARGIN)).await;
        Aim::Hit
    }

    async fn end_waiting_commits(&self, leader: &str, case: &mut Case) -> Aim {
        let first_held = self.load.next_id();
        if let missed @ Aim::Missed(_) = self.hold_commits(leader).await {
            return missed;
        }
        let ended = self.waiting_clients(leader, ", pg_terminate_backend(pid)", case).await;

        // A row of a waiting COMMIT is invisible. One that is there now, while the standbys still hang, was hit.
        let status = text!("поиск строки", "looking for the row");
        let mut wait = self.harness.wait(COMMIT_LIMIT);
        loop {
            let ids = stored::ids_in(first_held..self.load.next_id(), self.options, self.harness.env).await;
            let is_hit = match ids {
                Ok(Some(ids)) => !ids.is_empty(),
                // Without `stored`, it is unknown whose COMMIT that was.
                Ok(None) => !ended.is_empty(),
                Err(_) => false,
            };
            if is_hit {
                return Aim::Hit;
            }
            if !wait.again(&status).await {
                return Aim::Missed(missed_requests(ended));
            }
        }
    }

    /// The `application_name` of each session that waits in COMMIT. The case gets them as a fact.
    async fn waiting_clients(&self, leader: &str, further_columns: &str, case: &mut Case) -> Vec<String> {
        let began_ms = self.harness.env.recorder.now_ms();
        let query = format!("SELECT application_name{further_columns} {WAITING}");
        let names = self.first_column(leader, &query).await;

        let command = evidence::query_on_each([leader].into_iter(), &query);
        let observation = Observation {
            node: Some(leader.to_owned()),
            role: None,
            source: Source::Step { action: "commits".to_owned(), command: Some(command) },
            output: format!("sessions in COMMIT: {}\n{}", names.len(), names.join("\n")).trim_end().to_owned(),
            value: serde_json::json!({"count": names.len()}),
            typed: TypedResult::Other,
        };
        case.facts.push(self.harness.observed(began_ms, observation));
        names
    }

    /// Empty if the node does not answer.
    async fn first_column(&self, node: &str, query: &str) -> Vec<String> {
        let answer = async { self.harness.env.world.dial().open(node, QUESTION_LIMIT).await?.run(query).await };
        let Ok(output) = answer.await else { return Vec::new() };
        output.rows.into_iter().filter_map(|row| row.into_iter().next()?).collect()
    }
}

/// Why the sessions with these names were not those of requests.
fn missed_requests(mut ended: Vec<String>) -> Text {
    ended.retain(|name| !name.is_empty());
    ended.sort();
    ended.dedup();
    let of_clients = match ended.join(", ") {
        names if names.is_empty() => Text::default(),
        names => text!(" (клиенты: {names})", " (of {names})"),
    };
    text!(
        "прерванный COMMIT{of_clients} не сохранил строку ни одного запроса; возможно, приложение сначала выполняет другую \
         транзакцию, и тогда `stored` должен искать её строки",
        "the interrupted COMMIT{of_clients} stored the row of no request; the application may commit another transaction first, \
         and `stored` must then find the rows of that one"
    )
}
