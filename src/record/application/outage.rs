//! How long a fault kept an application from its work, and whether the lab allows that.

use labrun_lab::text;

use super::recovery::longest_relapse_ms;
use super::tolerance::longest_restart;
use super::{Case, Finding, FindingKind, Observed, USUAL_PATIENCE, time};
use crate::outage::targets::{line_for_outage, time_beside_limit};

/// The outage is the longest of four: that of the requests, that of rows which came late, one after the recovery, and the
/// restart of a service.
pub(super) fn judge_times(case: &mut Case, observed: &Observed, max_outage_ms: Option<u64>) {
    let (Some(back_us), Some(cluster_back_us)) = (observed.back_us, observed.cluster_back_us) else { return };
    if observed.relapse_us.is_some() || observed.has_stalled {
        return;
    }
    let node = &observed.node;
    let of_requests = case.application_back_ms;
    let of_rows = observed.rows.outage_ms(&observed.requests, observed.began_us, back_us.max(cluster_back_us));
    let of_relapse = longest_relapse_ms(&observed.requests, back_us.max(cluster_back_us));
    let restart = longest_restart(observed, back_us.max(cluster_back_us));
    case.application_back_ms = of_requests.max(of_rows).max(of_relapse).max(restart.map(|(_, ms)| ms));

    let usual_ms = case.cluster_back_ms.unwrap_or(0) + USUAL_PATIENCE.as_secs() * 1000;
    let limit_ms = max_outage_ms.unwrap_or(usual_ms);
    let Some(outage_ms) = case.application_back_ms.filter(|ms| *ms > limit_ms) else { return };

    let outage = time_beside_limit(outage_ms, limit_ms);
    let mut kind = FindingKind::TooSlow;
    let seen = if let Some(cluster_ms) = case.cluster_back_ms.filter(|ms| *ms > limit_ms) {
        kind = FindingKind::Cluster;
        let cluster = time_beside_limit(cluster_ms, limit_ms);
        text!("сам кластер вернулся только через {cluster}", "the cluster itself was back only after {cluster}")
    } else if of_requests == Some(outage_ms) {
        text!("приложение {node} вернулось через {outage}", "{node} was back after {outage}")
    } else if let Some((service, _)) = restart.filter(|(_, ms)| *ms == outage_ms) {
        text!("сервис {service} снова работал только через {outage}", "{service} ran again only after {outage}")
    } else if of_rows == Some(outage_ms) {
        text!(
            "подтверждённые записи не потеряны, но сохранены только через {outage}",
            "acknowledged writes were not lost, but stored only after {outage}"
        )
    } else {
        text!(
            "позже запросы к {node} снова не выполнялись {outage}",
            "later, requests to {node} failed again for {outage}"
        )
    };

    let limit = time(limit_ms);
    let seen = match max_outage_ms {
        Some(_) => text!("{seen}, а `max_outage` допускает {limit}", "{seen}, and `max_outage` allows {limit}"),
        None => text!("{seen}, а по умолчанию допускается {limit}", "{seen}, and the default allows {limit}"),
    };
    case.findings.push(Finding { accepted_by: Some(line_for_outage(outage_ms)), ..Finding::new(kind, seen) });
}
