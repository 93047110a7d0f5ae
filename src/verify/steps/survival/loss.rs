//! One case: clients write, the nodes are lost, and they return.

use std::time::Duration;

use serde_json::json;
use tokio::time::Instant;

use super::Trial;
use super::plan::Planned;
use super::reads::{Reader, while_reading};
use super::reasons::Aftermath;
use crate::outages;
use crate::steps::stage::{LOOK_EVERY, Outside};
use crate::steps::{Trouble, cluster, targets};
use crate::workload::{Judged, Outsiders};
use labrun_lab::design::Roles;
use labrun_lab::model::{Budget, LossFault};
use labrun_lab::results::survival::{Case, Outcome};
use labrun_lab::{Text, text};
use labrun_observe::ClusterView;
use labrun_record::history::most_frequent_error;
use labrun_record::outage::words::why_no_election;
use labrun_record::survival::{CLIENTS, longest_session_outage, violations};

/// The acknowledged writes that show that a path works.
const ENOUGH_WRITES: u64 = 20;
/// Those of them that must come after the last effect of a loss.
const FINAL_WRITES: u64 = 3;
/// Writes have stopped if none was acknowledged for this long, in ms.
const SILENCE_MS: u64 = 3_000;

impl Trial<'_> {
    pub(super) fn workload(&self) -> String {
        let Planned { group, fault, leader, .. } = self.planned;
        format!("{}-{}-{}-{leader}", group.kind.key(), group.name, fault.kind().word())
    }

    pub(super) fn counter(&self, path: &str, name: &str) -> Option<u64> {
        self.env.workloads.counts()[self.workload()][path][name].as_u64()
    }

    fn is_writing(&self, path: &str) -> bool {
        self.counter(path, "silent_ms").is_some_and(|ms| ms < SILENCE_MS)
    }

    /// Fills in `case` as far as it gets.
    pub(super) async fn run(&self, case: &mut Case) -> Result<(), Trouble> {
        self.arrange_roles().await?;

        // The clients of the single nodes also write inside an isolated group. They reveal lost writes and a second writer.
        let start =
            json!({"name": self.workload(), "table": "labrun_survival", "paths": [CLIENTS, "each"], "every": "50ms"});
        let start = serde_json::from_value(start).map_err(|error| Trouble::Infra(Text::of(error)))?;
        let outside = Outside::new(self.env.world.dial());
        let outsiders = Outsiders { dial: outside.clone(), sessions: self.kept_sessions() };
        self.env.workloads.start_sql(&start, outsiders, self.env).await?;

        let readers = self.readers();
        let done = async {
            while_reading(&readers, &*outside, self.lose_and_watch(&outside, &readers, case)).await?;
            self.bring_back_and_judge(case).await
        };
        let done = Box::pin(done).await;
        self.env.workloads.forget(&self.workload()).await;
        done
    }

    async fn lose_and_watch(&self, outside: &Outside, readers: &[Reader<'_>], case: &mut Case) -> Result<(), Trouble> {
        let env = self.env;
        let Planned { group, fault, leader, .. } = self.planned;
        self.until_writing().await?;
        self.until_sessions_write().await;
        self.until_reading(readers).await;
        env.world.begin_fault().await;

        let before = env.world.cluster().await;
        if before.leader.as_ref() != Some(leader) {
            return Err(Trouble::NotThere(text!("лидер сменился ещё до потери", "the leader changed before the loss")));
        }
        case.sync_standbys = before.sync_standbys;

        let lost = Instant::now();
        case.facts.push(self.inject(fault.kind(), &group.nodes).await?);
        if *fault == LossFault::Isolate {
            outside.cut_off(&group.nodes);
        }
        case.outcome = self.watch_writes(lost).await;
        if case.outcome == Outcome::Survived {
            self.watch_sessions().await;
        }

        let looked_ms = env.recorder.now_ms();
        let after = env.world.cluster().await;
        case.facts.push(env.recorder.observed(
            env.scope_name,
            looked_ms,
            cluster::observation(&after, env.world).await,
        ));
        let writers =
            Vec::from_iter(after.members.iter().map(|it| it.node.as_str()).filter(|node| self.is_writing(node)));

        // The return of the nodes must not end the outage that is measured.
        env.workloads.stop_unread(&self.workload()).await?;
        case.reasons = match case.outcome {
            Outcome::Survived => Vec::new(),
            Outcome::Untested => vec![text!("записей слишком мало для вывода", "there were too few writes to tell")],
            Outcome::Fatal => self.fatal_reasons(&case.sync_standbys, &after, &writers).await,
        };
        self.judge_reads(readers, lost, case).await;
        Ok(())
    }

    async fn until_writing(&self) -> Result<(), Trouble> {
        let missing = || async { (self.counter(CLIENTS, "acked") < Some(ENOUGH_WRITES)).then(Text::default) };
        if self
            .wait(&text!("клиенты начинают писать", "clients start writing"), self.routing_limit(), missing)
            .await
            .is_ok()
        {
            return Ok(());
        }

        let leader = &self.planned.leader;
        let seen =
            Aftermath { primary: Some(leader), is_primary_writing: self.is_writing(leader), ..Aftermath::default() };
        Err(Trouble::NotThere(text!(
            "клиенты не могли писать ещё до потери: {}",
            "clients could not write even before the loss: {}",
            seen.symptom()
        )))
    }

    /// Waits for writes as long as the settings allow, whatever the design predicts. Only those count that come after the
    /// last effect of the loss: without its store, for example, a leader still writes until its lease ends.
    async fn watch_writes(&self, lost: Instant) -> Outcome {
        let positions = self.positions_after_loss().await;
        let allowed = Duration::from_millis(self.options.targets.max_outage_ms.unwrap_or(0));
        let limit = allowed.max(self.limit(Budget::Failover) + self.routing_limit());
        let has_no_entry = self.surviving_addresses().is_empty();

        let mut acked_at_last_effect = None;
        let mut shown_s = None;
        loop {
            let pending = self.pending_effect(lost, &positions).await;
            let acked = self.counter(CLIENTS, "acked_after_fault").unwrap_or(0);
            let is_writing = self.is_writing(CLIENTS);
            if pending.is_some() {
                acked_at_last_effect = None;
            } else if acked >= ENOUGH_WRITES.max(*acked_at_last_effect.get_or_insert(acked) + FINAL_WRITES)
                && is_writing
            {
                return Outcome::Survived;
            } else if has_no_entry && !is_writing {
                return Outcome::Fatal;
            }

            let waited = lost.elapsed();
            if waited >= limit {
                return match (is_writing, pending.is_some() && acked >= ENOUGH_WRITES) {
                    (false, _) => Outcome::Fatal,
                    // A health check that never comes to rest has had its time.
                    (true, true) => Outcome::Survived,
                    (true, false) => Outcome::Untested,
                };
            }
            if shown_s.replace(waited.as_secs()) != Some(waited.as_secs()) {
                let status = pending.unwrap_or_else(|| text!("ожидание записей", "waiting for writes"));
                self.show_progress(&status, waited, limit);
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    /// `writers` are the nodes that acknowledge writes on direct connections.
    async fn fatal_reasons(&self, sync_standbys: &[String], after: &ClusterView, writers: &[&str]) -> Vec<Text> {
        let Planned { group, fault, leader, .. } = self.planned;
        let primary = after.primaries().into_iter().find(|node| !group.has(node));
        let is_primary_writing = primary.is_some_and(|node| writers.contains(&node));
        let seen = Aftermath { fault: *fault, store_answers: after.dcs_seen, primary, is_primary_writing };

        let before = Roles { leader: leader.clone(), sync_standbys: sync_standbys.to_vec() };
        let confirmed = seen.confirmed(&self.design.flaws(group, &before, primary));
        if !confirmed.is_empty() {
            return confirmed;
        }

        let election = if primary.is_none() { self.failed_election() } else { None };
        let cause = match election {
            Some(obstacles) => obstacles,
            None => self
                .diagnosis()
                .await
                .unwrap_or_else(|| text!("в журналах причина не найдена", "no cause was found in the logs")),
        };
        let found = [Some(seen.symptom()), self.error_of_clients(), Some(cause)];
        vec![Text::join(&found.into_iter().flatten().collect::<Vec<_>>(), "; ")]
    }

    /// What the clients got most often while they could not write.
    fn error_of_clients(&self) -> Option<Text> {
        let judged = self.env.workloads.result(&self.workload())?;
        let (error, _) = most_frequent_error(&judged.judgement.paths.get(CLIENTS)?.during_gap)?;
        let error = self.env.recorder.masked(error.replace(char::is_control, " "));
        Some(text!("клиенты чаще всего получали «{error}»", "clients mostly got “{error}”"))
    }

    /// What kept each standby from taking over.
    fn failed_election(&self) -> Option<Text> {
        let outage =
            outages::on_path(&self.env.outage_sources(), &self.env.workloads.result(&self.workload())?, CLIENTS)?;
        outage.no_election.as_ref()?;
        Some(Text::each(|lang| why_no_election(&outage, lang).unwrap_or_default()))
    }

    async fn bring_back_and_judge(&self, case: &mut Case) -> Result<(), Trouble> {
        let env = self.env;
        let returned = match self.inject(self.planned.fault.undone_by(), &self.planned.group.nodes).await {
            Ok(_) => self.until_ready().await.map(drop),
            Err(Trouble::NotThere(why)) => Err(why),
            Err(trouble) => return Err(trouble),
        };

        if returned.is_ok() {
            self.until_checked_again(&self.planned.group.nodes).await;
        }

        let (fact, seen) = self.record(env.workloads.stop(&self.workload(), env)).await?;
        case.facts.push(fact);
        case.reasons.extend(seen.unmet.map(|unread| unread.text()));
        if let (Some(history), Some(judged)) = (seen.observation.result(), env.workloads.result(&self.workload())) {
            case.violations = violations(&history, self.design.settings.sync_mode.is_on());
            if case.outcome == Outcome::Survived {
                case.session = longest_session_outage(&history);
            }
            self.add_figures(&judged, case);
        }

        if let Err(symptom) = returned {
            let why = self.diagnosis().await.unwrap_or(symptom);
            case.violations.push(text!(
                "после возвращения узлов кластер не стал готов: {why}",
                "the cluster did not become ready after the nodes returned: {why}"
            ));
        }
        Ok(())
    }

    fn add_figures(&self, judged: &Judged, case: &mut Case) {
        case.outage_ms = judged.outage_ms(CLIENTS);
        case.acked = judged.judgement.acked();
        case.lost_count = judged.lost_count();

        let mut targets = self.options.targets;
        if self.planned.is_tolerated || case.outcome != Outcome::Survived {
            targets.max_outage_ms = None;
        }
        case.missed = targets::missed(targets, judged, CLIENTS, Some(self.design), self.env);
        case.missed.extend(self.missed_by_session(targets, judged, case));
    }
}
