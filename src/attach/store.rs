//! The etcd of a compose project can run inside the nodes, or require a login. The keys are then derived from the
//! REST API, as for a file of endpoints without a store.

use super::cluster::Cluster;
use labrun_compose::Submission;
use labrun_lab::model::DcsKind;
use labrun_lab::text;
use labrun_observe::ObserveError;
use labrun_observe::dcs::Dcs;
use labrun_observe::observer::QUESTION_LIMIT;

/// `is_in_nodes` says that etcd runs in a container of Patroni.
pub async fn hide_if_unreadable(cluster: &mut Cluster, submission: &Submission, is_in_nodes: bool) {
    let why = if is_in_nodes && submission.dcs().is_empty() {
        text!("работает в контейнерах PostgreSQL", "runs in the containers of PostgreSQL")
    } else if has_credentials(submission)
        && let Some(error) = read_error(cluster).await
    {
        text!("не удалось прочитать ({error})", "could not be read ({error})")
    } else {
        return;
    };
    for server in cluster.nodes.extract_if(.., |node| node.service.dcs().is_some()) {
        cluster.topology.nodes.shift_remove(&server.name);
    }
    cluster.has_hidden_store = true;
    cluster.notes.push(text!(
        "etcd {why}, поэтому его ключи определены по REST API",
        "etcd {why}, so its keys are derived from the REST API"
    ));
}

fn has_credentials(submission: &Submission) -> bool {
    let Some((member, store)) = submission.store().filter(|(_, store)| store.is_etcd()) else { return false };
    ["username", "cert"].iter().any(|key| {
        let variable = store.prefix() + &key.to_uppercase();
        member.text(&[store.section(), key]).is_some()
            || member.service.iter().any(|service| service.environment.contains_key(&variable))
    })
}

/// Patroni can have a password that etcd does not ask for.
async fn read_error(cluster: &Cluster) -> Option<ObserveError> {
    let servers =
        Vec::from_iter(cluster.nodes.iter().filter(|node| node.service.dcs().is_some()).map(|node| node.main));
    let base = format!("/{}/{}", cluster.namespace, cluster.scope);
    let reader = match cluster.reach.uses_etcd_v2 {
        true => Dcs::over_etcd_v2(&servers, &base, QUESTION_LIMIT),
        false => Dcs::new(DcsKind::Etcd, &servers, &base, QUESTION_LIMIT),
    };
    servers.first()?;
    reader.get("leader").await.err()
}
