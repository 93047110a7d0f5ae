//! The mistakes of an application, from what was seen during one fault. These are pure functions.

use labrun_lab::model::ApplicationFault;
use labrun_lab::{Text, text};
use serde::{Deserialize, Serialize};

use super::{Case, Finding, FindingKind, time};
use crate::history::losses::losses;
use crate::history::{Op, most_frequent_error};
use crate::outage::clients::NO_ANSWER;
use crate::outage::targets::time_beside_limit;

/// The ids that a message names.
const MOST_IDS: usize = 4;

/// A service that has ended without a fault of labrun.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ending {
    pub node: String,
    pub times: u32,
    /// The last line with an error that it has logged since labrun began to watch it.
    pub last_error: Option<String>,
}

impl Ending {
    /// The source of its fact, if it stands beside a verdict.
    pub const ACTION: &str = "ended";

    pub fn text(&self) -> Text {
        let Ending { node, times, last_error } = self;
        let ended = match times {
            1 => text!("сервис {node} один раз завершился сам", "{node} ended once by itself"),
            _ => text!("сервис {node} завершался сам (раз: {times})", "{node} ended {times} times by itself"),
        };
        match last_error {
            Some(error) => text!("{ended}; его последняя ошибка: «{error}»", "{ended}; its last error: “{error}”"),
            None => ended,
        }
    }
}

/// What labrun saw of an application during one fault.
#[derive(Debug, Default)]
pub struct Observed {
    /// The node that got the requests.
    pub node: String,
    pub requests: Vec<Op>,
    /// When labrun saw that the cluster accepted writes again.
    pub cluster_back_us: Option<u64>,
    /// The ids of these requests in the database; `None` if they could not be read.
    pub stored: Option<Vec<u64>>,
    /// The standbys that had sessions of other clients than labrun in the end, with their numbers.
    pub on_standbys: Vec<(String, u64)>,
    /// Whether some had such sessions before the fault. These may be meant for reading.
    pub had_readers: bool,
    pub endings: Vec<Ending>,
    /// The last error of the second request, if that did not succeed again.
    pub probe_error: Option<String>,
    /// The acknowledged writes that labrun's own clients have lost, if that is known.
    pub lost_by_labrun: Option<u64>,
    pub is_synchronous: bool,
}

/// Adds the counts and the findings. The times must be set.
pub fn judge(case: &mut Case, observed: &Observed, max_outage_ms: Option<u64>) {
    case.acked = observed.requests.iter().filter(|request| request.acked_by().is_some()).count() as u64;

    if let Some(back_us) = observed.cluster_back_us
        && !case.is_back
    {
        case.findings.push(not_back(case.fault, observed, back_us));
    }
    case.findings.extend(observed.endings.iter().map(|ending| Finding::new(FindingKind::Ends, ending.text())));
    if let Some(stored) = &observed.stored {
        judge_rows(case, observed, stored);
    }
    if let Some(error) = &observed.probe_error {
        let seen = text!(
            "запись снова работает, а второй запрос — нет: «{error}»",
            "writes work again, but the second request does not: “{error}”"
        );
        case.findings.push(Finding::new(FindingKind::ProbeFails, seen));
    }
    case.findings.extend(max_outage_ms.and_then(|limit_ms| too_slow(case, &observed.node, limit_ms)));
}

fn judge_rows(case: &mut Case, observed: &Observed, stored: &[u64]) {
    let found = losses(&observed.requests, stored);
    if !found.duplicated.is_empty() {
        let ids = some_of(&found.duplicated);
        let seen = text!("сохранены дважды: {ids}", "stored twice: {ids}");
        case.findings.push(Finding::new(FindingKind::WritesTwice, seen));
    }
    if !found.lost.is_empty() {
        blame_loss(case, observed, &some_of(&found.lost));
    }
    if !found.unexpected.is_empty() {
        let ids = some_of(&found.unexpected);
        case.remarks.push(text!(
            "сохранены, хотя приложение отклонило запрос: {ids}",
            "stored although the application rejected the request: {ids}"
        ));
    }
    case.lost = Some(found.lost);
    case.twice = Some(found.duplicated);
}

/// labrun's own clients wrote at the same time. If they lost nothing in synchronous mode, PostgreSQL kept its promises.
fn blame_loss(case: &mut Case, observed: &Observed, ids: &Text) {
    let node = &observed.node;
    let can_cluster_lose = case.fault == ApplicationFault::Partition && !observed.is_synchronous;
    match observed.lost_by_labrun {
        _ if can_cluster_lose => case.remarks.push(text!(
            "потеряны {ids}; без `synchronous_mode` кластер сам может терять подтверждённые записи, поэтому приложению \
             это не засчитано",
            "lost: {ids}; without `synchronous_mode`, the cluster itself can lose acknowledged writes, so this does not \
             count against the application"
        )),
        Some(0) => {
            let seen = text!(
                "приложение {node} подтвердило записи, которых нет в базе ({ids}), а клиенты labrun не потеряли ни одной",
                "{node} acknowledged writes that are not stored ({ids}), while labrun's own clients lost none"
            );
            case.findings.push(Finding::new(FindingKind::AcknowledgesLostWrite, seen));
        }
        Some(own) => {
            let seen = text!(
                "кластер потерял подтверждённые записи приложения ({ids}) и клиентов labrun ({own})",
                "the cluster lost acknowledged writes of {node} ({ids}), and {own} of labrun's own clients"
            );
            case.findings.push(Finding::new(FindingKind::Cluster, seen));
        }
        None => {
            case.doubt = Some(text!(
                "потеряны {ids}, но неизвестно, терял ли записи сам кластер",
                "lost: {ids}, but it is unknown whether the cluster itself lost writes"
            ));
        }
    }
}

fn too_slow(case: &Case, node: &str, limit_ms: u64) -> Option<Finding> {
    let back_ms = case.application_back_ms.filter(|ms| case.is_back && *ms > limit_ms)?;
    let limit = time(limit_ms);
    Some(match case.cluster_back_ms.filter(|ms| *ms > limit_ms) {
        Some(cluster_ms) => Finding::new(
            FindingKind::Cluster,
            text!(
                "сам кластер вернулся только через {}, а `max_outage` допускает {limit}",
                "the cluster itself was back only after {}, and `max_outage` allows {limit}",
                time_beside_limit(cluster_ms, limit_ms)
            ),
        ),
        None => Finding::new(
            FindingKind::TooSlow,
            text!(
                "приложение {node} вернулось через {}, а `max_outage` допускает {limit}",
                "{node} was back after {}, and `max_outage` allows {limit}",
                time_beside_limit(back_ms, limit_ms)
            ),
        ),
    })
}

/// Why requests still failed after the cluster was back at `back_us`.
fn not_back(fault: ApplicationFault, observed: &Observed, back_us: u64) -> Finding {
    let node = &observed.node;
    let recent: Vec<&Op> = observed.requests.iter().filter(|request| request.sent_us >= back_us).collect();
    let failed = recent.iter().filter(|request| request.acked_by().is_none()).count();
    let error = most_frequent_error(recent.iter().copied()).map_or("", |(error, _)| error);
    let failures = text!(
        "после возвращения кластера не выполнены {failed} из {} запросов, чаще всего с «{error}»",
        "{failed} of {} requests failed after the cluster was back, mostly with “{error}”",
        recent.len()
    );

    // Sessions that are meant for reading were on a standby before, too.
    let are_writers = !observed.had_readers || error.contains("read-only") || error.contains("25006");
    if let Some((standby, count)) = observed.on_standbys.iter().max_by_key(|(_, count)| count)
        && are_writers
    {
        let sessions = match count {
            1 => text!("один сеанс остаётся на реплике {standby}", "one session stays on the standby {standby}"),
            _ => text!(
                "сеансы остаются на реплике {standby} (их {count})",
                "{count} sessions stay on the standby {standby}"
            ),
        };
        return Finding::new(FindingKind::StaysOnStandby, text!("{sessions}: {failures}"));
    }

    if error.contains(NO_ANSWER) {
        let seen = match fault {
            ApplicationFault::Partition => text!(
                "приложение {node} перестало отвечать, когда замолчал прежний лидер: {failures}",
                "{node} stopped answering when the former leader went silent: {failures}"
            ),
            _ => text!("приложение {node} перестало отвечать: {failures}", "{node} stopped answering: {failures}"),
        };
        return Finding::new(FindingKind::Hangs, seen);
    }
    Finding::new(
        FindingKind::KeepsFailing,
        text!("ошибки у {node} не прекращаются: {failures}", "{node} keeps failing: {failures}"),
    )
}

fn some_of(ids: &[u64]) -> Text {
    let shown: Vec<String> = ids.iter().take(MOST_IDS).map(u64::to_string).collect();
    match ids.len().saturating_sub(MOST_IDS) {
        0 => Text::Same(shown.join(", ")),
        more => text!("{} и ещё {more}", "{} and {more} more", shown.join(", ")),
    }
}
