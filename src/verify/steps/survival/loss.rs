//! One case: clients write, the nodes are lost, and they return.

use std::time::Duration;

use tokio::time::Instant;

use super::plan::Planned;
use super::reads::{Reader, while_reading};
use super::reasons::Aftermath;
use super::{Trial, Tried};
use crate::outages;
use crate::steps::harness::{Aim, OwnClients};
use crate::steps::{Trouble, cluster, targets};
use crate::workload::Judged;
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
/// Writes have stopped if none was acknowledged for this long.
const SILENCE: Duration = Duration::from_secs(3);

fn is_writing(clients: &OwnClients<'_>, path: &str) -> bool {
    clients.counts(path).silence.is_some_and(|silence| silence < SILENCE)
}

impl Trial<'_> {
    /// Fills in `tried` as far as it gets.
    pub(super) async fn run(&self, attempt: u32, tried: &mut Tried) -> Result<Aim, Trouble> {
        self.arrange_roles().await?;

        let Planned { group, fault, leader, .. } = self.planned;
        let name = format!("{}-{}-{}-{leader}", group.kind.key(), group.name, fault.kind().word());
        // The clients of the single nodes also write inside an isolated group. They reveal lost writes and a second writer.
        let clients = self.start_clients(&name, attempt, &[CLIENTS, "each"], self.kept_sessions()).await?;

        let aim = Box::pin(self.under_load(&clients, &mut tried.case)).await;
        tried.writes = clients.finish().await;
        aim
    }

    async fn under_load(&self, clients: &OwnClients<'_>, case: &mut Case) -> Result<Aim, Trouble> {
        let readers = self.readers();
        let aim = while_reading(&readers, clients.dial(), self.lose_and_watch(clients, &readers, case)).await?;
        if aim == Aim::Hit {
            self.bring_back_and_judge(clients, case).await?;
        }
        Ok(aim)
    }

    async fn lose_and_watch(
        &self,
        clients: &OwnClients<'_>,
        readers: &[Reader<'_>],
        case: &mut Case,
    ) -> Result<Aim, Trouble> {
        let env = self.env;
        let Planned { group, fault, leader, .. } = self.planned;
        let missed = Aim::Missed(text!("лидер сменился ещё до потери", "the leader changed before the loss"));
        if let Err(trouble) = self.until_writing(clients).await {
            let has_other_leader = env.world.cluster().await.leader.is_some_and(|now| now != *leader);
            return if has_other_leader { Ok(missed) } else { Err(trouble) };
        }
        self.until_sessions_write(clients).await;
        self.until_reading(readers, self.health_check_limit()).await;
        env.world.begin_fault().await;

        let before = env.world.cluster().await;
        if before.leader.as_ref() != Some(leader) {
            return Ok(missed);
        }
        case.sync_standbys = before.sync_standbys;

        let lost = Instant::now();
        case.facts.push(self.inject(fault.kind(), &group.nodes).await?);
        if *fault == LossFault::Isolate {
            clients.cut_off(&group.nodes);
        }
        case.outcome = self.watch_writes(clients, lost).await;
        if case.outcome == Outcome::Survived {
            self.watch_sessions(clients).await;
        }

        let looked_ms = env.recorder.now_ms();
        let after = env.world.cluster().await;
        case.facts.push(self.observed(looked_ms, cluster::observation(&after, env.world).await));
        let nodes = after.members.iter().map(|member| member.node.as_str());
        let writers: Vec<&str> = nodes.filter(|node| is_writing(clients, node)).collect();

        // The return of the nodes must not end the outage that is measured.
        let judged = clients.stop().await?;
        case.reasons = match case.outcome {
            Outcome::Survived => Vec::new(),
            Outcome::Untested => vec![text!("записей слишком мало для вывода", "there were too few writes to tell")],
            Outcome::Fatal => self.fatal_reasons(&judged, &case.sync_standbys, &after, &writers).await,
        };
        self.judge_reads(readers, lost, case).await;
        Ok(Aim::Hit)
    }

    async fn until_writing(&self, clients: &OwnClients<'_>) -> Result<(), Trouble> {
        let status = text!("клиенты начинают писать", "clients start writing");
        if self.until(&status, self.routing_limit(), || clients.counts(CLIENTS).acked >= ENOUGH_WRITES).await {
            return Ok(());
        }

        let leader = &self.planned.leader;
        let seen = Aftermath {
            primary: Some(leader),
            is_primary_writing: is_writing(clients, leader),
            ..Aftermath::default()
        };
        Err(Trouble::NotThere(text!(
            "клиенты не могли писать ещё до потери: {}",
            "clients could not write even before the loss: {}",
            seen.symptom()
        )))
    }

    /// Waits for writes as long as the settings allow, whatever the design predicts. Only those count that come after the
    /// last effect of the loss: without its store, for example, a leader still writes until its lease ends.
    async fn watch_writes(&self, clients: &OwnClients<'_>, lost: Instant) -> Outcome {
        let positions = self.positions_after_loss().await;
        let allowed = Duration::from_millis(self.options.targets.max_outage_ms.unwrap_or(0));
        let limit = allowed.max(self.limit(Budget::Failover) + self.routing_limit());
        let has_no_entry = self.surviving_addresses().is_empty();

        let mut wait = self.wait(limit.saturating_sub(lost.elapsed()));
        let mut acked_at_last_effect = None;
        loop {
            let pending = self.pending_effect(lost, &positions).await;
            let acked = clients.counts(CLIENTS).acked_after_fault;
            let is_writing = is_writing(clients, CLIENTS);
            if pending.is_some() {
                acked_at_last_effect = None;
            } else if acked >= ENOUGH_WRITES.max(*acked_at_last_effect.get_or_insert(acked) + FINAL_WRITES)
                && is_writing
            {
                return Outcome::Survived;
            } else if has_no_entry && !is_writing {
                return Outcome::Fatal;
            }

            // A health check that never comes to rest has had its time.
            let is_only_check_left = pending.is_some() && acked >= ENOUGH_WRITES;
            let status = pending.unwrap_or_else(|| text!("ожидание записей", "waiting for writes"));
            if !wait.again(&status).await {
                return match (is_writing, is_only_check_left) {
                    (false, _) => Outcome::Fatal,
                    (true, true) => Outcome::Survived,
                    (true, false) => Outcome::Untested,
                };
            }
        }
    }

    /// `writers` are the nodes that acknowledge writes on direct connections.
    async fn fatal_reasons(
        &self,
        judged: &Judged,
        sync_standbys: &[String],
        after: &ClusterView,
        writers: &[&str],
    ) -> Vec<Text> {
        let Planned { group, fault, leader, .. } = self.planned;
        let primary = after.primaries().into_iter().find(|node| !group.has(node));
        let is_primary_writing = primary.is_some_and(|node| writers.contains(&node));
        let seen = Aftermath { fault: *fault, store_answers: after.dcs_seen, primary, is_primary_writing };

        let before = Roles { leader: leader.clone(), sync_standbys: sync_standbys.to_vec() };
        let confirmed = seen.confirmed(&self.design.flaws(group, &before, primary));
        if !confirmed.is_empty() {
            return confirmed;
        }

        let election = if primary.is_none() { self.failed_election(judged) } else { None };
        let cause = match election {
            Some(obstacles) => obstacles,
            None => self
                .diagnosis()
                .await
                .unwrap_or_else(|| text!("в журналах причина не найдена", "no cause was found in the logs")),
        };
        let found = [Some(seen.symptom()), self.error_of_clients(judged), Some(cause)];
        vec![Text::join(&found.into_iter().flatten().collect::<Vec<_>>(), "; ")]
    }

    /// What the clients got most often while they could not write.
    fn error_of_clients(&self, judged: &Judged) -> Option<Text> {
        let (error, _) = most_frequent_error(&judged.judgement.paths.get(CLIENTS)?.during_gap)?;
        let error = self.env.recorder.masked(error.replace(char::is_control, " "));
        Some(text!("клиенты чаще всего получали «{error}»", "clients mostly got “{error}”"))
    }

    /// What kept each standby from taking over.
    fn failed_election(&self, judged: &Judged) -> Option<Text> {
        let outage = outages::on_path(&self.env.outage_sources(), judged, CLIENTS)?;
        outage.no_election.as_ref()?;
        Some(Text::each(|lang| why_no_election(&outage, lang).unwrap_or_default()))
    }

    async fn bring_back_and_judge(&self, clients: &OwnClients<'_>, case: &mut Case) -> Result<(), Trouble> {
        let returned = match self.inject(self.planned.fault.undone_by(), &self.planned.group.nodes).await {
            Ok(_) => self.until_all_are_back().await,
            Err(Trouble::NotThere(symptom)) => Err(self.diagnosis().await.unwrap_or(symptom)),
            Err(trouble) => return Err(trouble),
        };

        if returned.is_ok() {
            self.until_checked_again(&self.planned.group.nodes).await;
        }

        let compared = clients.compare().await?;
        let history = &compared.judged.result;
        case.facts.push(compared.fact);
        case.reasons.extend(compared.unread);
        case.violations = violations(history, self.design.settings.sync_mode.is_on());
        if case.outcome == Outcome::Survived {
            case.session = longest_session_outage(history);
        }
        self.add_figures(&compared.judged, case);

        if let Err(why) = returned {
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
        case.missed = targets::missed(targets, judged, CLIENTS, Some(&self.design), self.env);
        case.missed.extend(self.missed_by_session(targets, judged, case));
    }
}
