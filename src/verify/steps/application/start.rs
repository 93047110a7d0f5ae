//! Before a fault, all must work: the request, the query that finds its rows, and the second request.

use std::time::Duration;

use super::trial::Trial;
use super::tried::Tried;
use crate::steps::harness::OwnClients;
use crate::steps::{Trouble, bounded};
use labrun_lab::results::application::{Finding, FindingKind};
use labrun_lab::{Text, text};
use labrun_record::application::{USUAL_DELAY, is_steady};
use labrun_record::history::{Op, most_frequent_error};

/// How long the application gets to work before a fault.
const START_LIMIT: Duration = Duration::from_secs(60);
/// After this time with nothing but redirects and statuses from 400 to 499, the request itself is wrong.
const REFUSAL_LIMIT: Duration = Duration::from_secs(5);
/// How long an application that gets no requests works on its own before a fault.
const TIME_WITHOUT_REQUESTS: Duration = Duration::from_secs(3);
/// The longest request in a message, in characters.
const LONGEST_REQUEST: usize = 200;

impl Trial<'_> {
    pub(super) async fn until_working(
        &self,
        clients: &OwnClients<'_>,
        previous: Option<&mut Tried>,
    ) -> Result<(), Trouble> {
        if let Err(why) = self.until_requests_succeed(clients).await {
            let is_cluster_working = clients.counts(&self.own_client().path()).acked > 0;
            if let Some(previous) = previous
                && is_cluster_working
            {
                previous.case.findings.extend(self.load.with_ended(late_failures));
            }
            return Err(Trouble::NotThere(why));
        }
        self.until_first_rows_are_found().await?;

        match self.probe_error().await {
            Some(error) => Err(Trouble::NotThere(text!(
                "второй запрос не работает ещё до сбоя: «{error}»",
                "the second request fails even before the fault: “{error}”"
            ))),
            None => Ok(()),
        }
    }

    async fn until_requests_succeed(&self, clients: &OwnClients<'_>) -> Result<(), Text> {
        let status = text!("приложение получает первые запросы", "the application gets its first requests");
        let own_path = self.own_client().path();
        let mut wait = self.harness.wait(START_LIMIT);
        loop {
            let is_working = match self.load.request {
                Some(_) => self.load.with_ended(|ended| is_steady(ended, 0)),
                None => wait.elapsed() >= TIME_WITHOUT_REQUESTS,
            };
            if is_working && clients.counts(&own_path).acked > 0 {
                return Ok(());
            }
            let is_hopeless = wait.elapsed() >= REFUSAL_LIMIT && self.load.is_always_refused();
            if is_hopeless || !wait.again(&status).await {
                return Err(self.why_requests_fail(&self.load.with_ended(<[Op]>::to_vec)));
            }
        }
    }

    fn why_requests_fail(&self, requests: &[Op]) -> Text {
        let Some((write, (error, _))) = self.load.request.zip(most_frequent_error(requests)) else {
            return text!("до сбоя было слишком мало записей", "there were too few writes before the fault");
        };
        let all = requests.len();
        let failed = requests.iter().filter(|request| request.acked_by().is_none()).count();
        let failures = if failed == all {
            text!(
                "ещё до сбоя не выполнен ни один из {all} запросов",
                "even before the fault, all {all} requests failed"
            )
        } else {
            text!(
                "ещё до сбоя не выполнены {failed} из {all} запросов",
                "even before the fault, {failed} of {all} requests failed"
            )
        };

        let example = requests.iter().find(|request| request.outcome.error() == Some(error));
        let sent = write.shown(example.map_or(self.load.first_id, |request| request.id));
        let env = self.harness.env;
        let sent = env.world.deployment().plan.masked(&env.recorder.masked(sent));
        let sent = bounded(&sent, LONGEST_REQUEST).replace('\n', " ");
        let seen = text!(
            "{failures}; например, на `{sent}` получено «{error}»",
            "{failures}; for example, `{sent}` got “{error}”"
        );
        match write.advice(self.load.last_refusal()) {
            Some(advice) => text!("{seen}; {advice}"),
            None => seen,
        }
    }

    async fn until_first_rows_are_found(&self) -> Result<(), Trouble> {
        let requests = self.load.with_ended(<[Op]>::to_vec);
        let status = text!("поиск строк", "looking for the rows");
        let mut wait = self.harness.wait(USUAL_DELAY).every(Duration::from_millis(500));

        let mut stored = loop {
            let Some(stored) = self.stored_ids().await? else { return Ok(()) };
            let missing = requests.iter().find(|request| request.acked_by().is_some() && !stored.contains(&request.id));
            let Some(Op { id, .. }) = missing else { break stored };
            if !wait.again(&status).await {
                return Err(Trouble::NotThere(text!(
                    "ещё до сбоя запрос `stored` не находит подтверждённую запись {id}; проверьте его и `database`",
                    "even before the fault, the query `stored` does not find the acknowledged write {id}; check it, and `database`"
                )));
            }
        };

        stored.sort_unstable();
        if let Some([id, _]) = stored.array_windows().find(|[one, next]| one == next) {
            return Err(Trouble::NotThere(text!(
                "ещё до сбоя запрос `stored` возвращает {id} несколько раз; на каждую запись нужна одна строка",
                "even before the fault, the query `stored` returns {id} several times; it must give one row for each write"
            )));
        }
        Ok(())
    }
}

/// These requests came after a fault, and they had worked before it.
fn late_failures(requests: &[Op]) -> Option<Finding> {
    let (error, _) = most_frequent_error(requests)?;
    let seen = text!(
        "позже, ещё до следующего сбоя, запросы не выполнялись, чаще всего с «{error}»",
        "later, before the next fault, requests kept failing, mostly with “{error}”"
    );
    Some(Finding::new(FindingKind::KeepsFailing, seen))
}
