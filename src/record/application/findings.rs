//! The mistakes of an application, from what was seen during one fault. These are pure functions.

use labrun_lab::model::{ApplicationFault, Targets};
use labrun_lab::{Text, text};
use serde::{Deserialize, Serialize};

use super::outage::judge_times;
use super::tolerance::services_staying_down;
use super::{BrokenRule, Case, Downtime, Finding, FindingKind, Holdings, Rows};
use crate::history::losses::losses;
use crate::history::{Op, most_frequent_error};
use crate::outage::targets::line_for_lost_writes;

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

/// A standby that kept refusing the writes of other clients than labrun.
#[derive(Debug, Clone)]
pub struct RefusedOnStandby {
    pub node: String,
    /// The `application_name` of each client that has a session there.
    pub clients: Vec<String>,
    /// The error in its log.
    pub error: String,
}

/// What labrun saw of an application from one fault until the next one. The times are in µs since the start of the run.
#[derive(Debug, Default)]
pub struct Observed {
    /// The node that got the requests.
    pub node: String,
    /// Whether the lab has no `write`, so that it is unknown whether the application works.
    pub is_without_requests: bool,
    pub requests: Vec<Op>,
    /// When the fault was first felt.
    pub began_us: u64,
    /// When labrun saw that the cluster accepted writes again.
    pub cluster_back_us: Option<u64>,
    /// When requests succeeded again.
    pub back_us: Option<u64>,
    /// Since when labrun has waited in vain for requests to succeed, although they had done so after the fault.
    pub relapse_us: Option<u64>,
    pub rows: Rows,
    /// Whether no rows arrived any more when labrun gave up waiting. They can come later, after it has restarted the services.
    pub has_stalled: bool,
    /// The standbys that had sessions of other clients than labrun in the end, with their numbers.
    pub on_standbys: Vec<(String, u64)>,
    /// Whether some had such sessions before the fault. These may be meant for reading.
    pub had_readers: bool,
    pub refused: Option<RefusedOnStandby>,
    pub endings: Vec<Ending>,
    /// They are measured only if the lab tolerates ends.
    pub downtimes: Vec<Downtime>,
    /// The locks and listeners that have not come back.
    pub lacking: Holdings,
    pub broken_rules: Vec<BrokenRule>,
    /// The last error of the second request, if that did not succeed again.
    pub probe_error: Option<String>,
    /// The acknowledged writes that labrun's own clients have lost, if that is known.
    pub lost_by_labrun: Option<u64>,
    pub is_synchronous: bool,
}

/// The case with its counts and its findings. It must have the times of the cluster and of the requests.
pub fn judge(measured: &Case, observed: &Observed, targets: Targets) -> Case {
    let mut case = measured.clone();
    case.acked = observed.requests.iter().filter(|request| request.acked_by().is_some()).count() as u64;

    if let Some(back_us) = observed.cluster_back_us
        && !case.is_back
        && !observed.is_without_requests
    {
        case.findings.push(not_back(case.fault, observed, back_us));
    }
    if let Some(since_us) = observed.relapse_us {
        let again = not_back(case.fault, observed, since_us);
        let seen =
            text!("сначала запись возобновилась, но затем {}", "writes worked again at first, but then {}", again.seen);
        case.findings.push(Finding { seen, ..again });
    }
    suspect_leak(&mut case);
    case.findings.extend(observed.refused.as_ref().map(stays_on_standby));
    case.findings.extend(observed.endings.iter().map(|ending| Finding::new(FindingKind::Ends, ending.text())));
    case.findings.extend(services_staying_down(observed));
    case.findings.extend(observed.lacking.findings());
    case.findings.extend(observed.broken_rules.iter().map(BrokenRule::finding));

    judge_rows(&mut case, observed, targets);
    if let Some(error) = &observed.probe_error {
        let seen = text!(
            "запись снова работает, а второй запрос — нет: «{error}»",
            "writes work again, but the second request does not: “{error}”"
        );
        case.findings.push(Finding::new(FindingKind::ProbeFails, seen));
    }
    judge_times(&mut case, observed, targets.max_outage_ms);
    case
}

/// A further round is tried only after one without findings. So the usual remedies for a failing pool are in place.
fn suspect_leak(case: &mut Case) {
    if case.round.is_none_or(|round| round < 2) {
        return;
    }
    for finding in &mut case.findings {
        if matches!(finding.kind, FindingKind::Hangs | FindingKind::KeepsFailing) {
            finding.remedy = text!(
                "раньше приложение пережило этот сбой, так что каждый сбой, вероятно, что-то расходует; возвращайте соединение или \
                 его место в пул и после ошибки",
                "the application survived this fault before, so each fault probably uses something up; give a connection or its \
                 place back to the pool after an error, too"
            );
        }
    }
}

fn stays_on_standby(refused: &RefusedOnStandby) -> Finding {
    let RefusedOnStandby { node, clients, error } = refused;
    let mut seen = text!(
        "запросы выполняются, но реплика {node} продолжает отклонять записи с ошибкой «{error}»",
        "requests succeed, but the standby {node} keeps refusing writes with “{error}”"
    );
    if !clients.is_empty() {
        seen = text!("{seen}; её клиенты: {}", "{seen}; its clients: {}", clients.join(", "));
    }
    Finding::new(FindingKind::StaysOnStandby, seen)
}

fn judge_rows(case: &mut Case, observed: &Observed, targets: Targets) {
    let Some(stored) = &observed.rows.stored else { return };
    let found = losses(&observed.requests, stored);

    if !found.duplicated.is_empty() {
        let ids = some_of(&found.duplicated);
        let seen = text!("сохранены дважды: {ids}", "stored twice: {ids}");
        case.findings.push(Finding::new(FindingKind::WritesTwice, seen));
    }
    if !found.unexpected.is_empty() {
        let ids = some_of(&found.unexpected);
        let seen = text!(
            "сохранены, хотя приложение отклонило запрос: {ids}",
            "stored although the application rejected the request: {ids}"
        );
        case.findings.push(Finding::new(FindingKind::RejectsStoredWrite, seen));
    }

    if observed.has_stalled {
        let seen = text!(
            "приложение {} подтверждало записи, но их строки перестали появляться",
            "{} acknowledged writes, but their rows stopped arriving",
            observed.node
        );
        case.findings.push(Finding::new(FindingKind::StopsStoring, seen));
    } else if !found.lost.is_empty() {
        blame_loss(case, observed, &found.lost, targets);
    } else if let Some(own) = observed.lost_by_labrun.filter(|own| *own > 0 && observed.is_synchronous) {
        let seen = text!(
            "в синхронном режиме кластер потерял подтверждённые записи клиентов labrun ({own})",
            "in synchronous mode, the cluster lost acknowledged writes of labrun's own clients ({own})"
        );
        case.findings.push(Finding::new(FindingKind::Cluster, seen));
    }
    case.lost = Some(found.lost);
    case.twice = Some(found.duplicated);
}

/// labrun's own clients wrote at the same time. If they lost nothing in synchronous mode, PostgreSQL kept its promises.
fn blame_loss(case: &mut Case, observed: &Observed, lost: &[u64], targets: Targets) {
    let node = &observed.node;
    let ids = some_of(lost);
    if case.fault == ApplicationFault::Partition && !observed.is_synchronous {
        return blame_asynchronous_cluster(case, lost, targets);
    }

    match observed.lost_by_labrun {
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
            let seen = text!(
                "потеряны {ids}; неизвестно, терял ли записи сам кластер",
                "lost: {ids}; it is unknown whether the cluster itself lost writes"
            );
            case.findings.push(Finding::new(FindingKind::Cluster, seen));
        }
    }
}

fn blame_asynchronous_cluster(case: &mut Case, lost: &[u64], targets: Targets) {
    let seen = text!(
        "асинхронный кластер потерял подтверждённые записи: {}",
        "the asynchronous cluster lost acknowledged writes: {}",
        some_of(lost)
    );
    let remedy = text!("задайте `synchronous_mode: true`", "set `synchronous_mode: true`");
    let finding = Finding { remedy, ..Finding::new(FindingKind::Cluster, seen) };

    let count = lost.len() as u64;
    match targets.max_lost_writes {
        Some(limit) if count <= limit => {
            case.accepted.push(Finding { accepted_by: Some(format!("max_lost_writes: {limit}")), ..finding });
        }
        _ => case.findings.push(Finding { accepted_by: Some(line_for_lost_writes(count)), ..finding }),
    }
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

    if recent.iter().any(|request| request.outcome.is_unanswered() && request.outcome.error() == Some(error)) {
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
