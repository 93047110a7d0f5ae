//! Explains a lost connection by the state of the cluster: during a failover, nothing is wrong with the statement.

use crate::CliError;
use labrun_deploy::{Deployment, advice_if_stopped};
use labrun_lab::localized;
use labrun_observe::haproxy::Page;
use labrun_observe::{ClusterView, SqlError, not_ready};

/// Whether the statements had been sent when the connection was lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sent {
    Yes,
    No,
}

/// The error to report. If the server was not available, this is the reason why the cluster is not ready.
pub async fn explain(deployment: &Deployment, node: &str, error: SqlError, sent: Sent) -> CliError {
    if !is_unavailable(&error) {
        return CliError::Sql(error);
    }
    let observer = deployment.observer();
    let view = observer.look().await;
    let is_entry =
        deployment.proxy().is_some_and(|proxy| proxy.name == node) && deployment.reads_only("proxy").is_none();
    let state = state(&view, is_entry, observer.proxy_page());
    let advice = match advice_if_stopped(deployment).await {
        Some(start) if sent == Sent::No => start.to_string(),
        _ => advice(sent),
    };
    CliError::Unavailable { node: node.to_owned(), state, error: error.to_string(), advice }
}

/// Why statements cannot be run at the moment. `is_entry` says whether they are sent through HAProxy to the leader.
fn state(view: &ClusterView, is_entry: bool, page: Option<&Page>) -> String {
    let proxy = view.proxy.as_ref().filter(|_| is_entry);
    match &view.leader {
        None if view.dcs_seen => localized!("сейчас в кластере нет лидера", "the cluster has no leader at the moment"),
        Some(leader) if proxy.is_some_and(|proxy| !proxy.up.contains(leader)) => localized!(
            "лидером стал {leader}, но HAProxy этого ещё не обнаружил",
            "{leader} is the leader, but HAProxy has not detected this yet"
        ),
        _ => match not_ready(view, page) {
            Some(found) => localized!("кластер не готов: {}", "the cluster is not ready: {}", found.why),
            None => localized!("сейчас кластер снова готов", "the cluster is ready again"),
        },
    }
}

/// Whether the server could not be reached, is starting or is shutting down. PostgreSQL uses class 57P for this, and
/// class 08 for connections.
fn is_unavailable(error: &SqlError) -> bool {
    match error {
        SqlError::Refused { sqlstate, .. } => sqlstate.starts_with("57P") || sqlstate.starts_with("08"),
        SqlError::Broken { .. } | SqlError::TimedOut { .. } => true,
        SqlError::TooLarge { .. } | SqlError::Certificate { .. } => false,
    }
}

fn advice(sent: Sent) -> String {
    match sent {
        Sent::No => localized!(
            "команда не выполнялась; повторите её, когда кластер будет готов: labrun status",
            "the statement was not run; repeat it when the cluster is ready: labrun status"
        ),
        Sent::Yes => localized!(
            "команда могла выполниться; дождитесь готовности кластера (labrun status), проверьте данные и \
                 повторите команду, если нужно",
            "the statement may have taken effect; wait until the cluster is ready (labrun status), look at the \
                 data, and repeat the statement if necessary"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_observe::ProxyView;

    #[test]
    fn the_state_of_a_failover_is_named() {
        let page = Page::default();
        let mut view = ClusterView { dcs_seen: true, proxy: Some(ProxyView::default()), ..ClusterView::default() };
        assert_eq!(state(&view, true, Some(&page)), "the cluster has no leader at the moment");
        view.leader = Some("pg-slave".to_owned());
        assert_eq!(state(&view, true, Some(&page)), "pg-slave is the leader, but HAProxy has not detected this yet");
        view.troubles = vec!["ZooKeeper does not answer".into()];
        assert_eq!(state(&view, false, Some(&page)), "the cluster is not ready: ZooKeeper does not answer");
    }

    #[test]
    fn only_lost_connections_are_explained_by_the_cluster() {
        let refused = |sqlstate: &str| SqlError::Refused { sqlstate: sqlstate.into(), message: String::new() };
        let address = ([127, 0, 0, 1], 5432).into();
        for error in [refused("57P01"), refused("57P03"), SqlError::TimedOut { address, ms: 1 }] {
            assert!(is_unavailable(&error), "{error}");
        }
        for error in [refused("42601"), refused("25006"), refused("57014"), SqlError::TooLarge { address, bytes: 1 }] {
            assert!(!is_unavailable(&error), "{error}");
        }
    }
}
