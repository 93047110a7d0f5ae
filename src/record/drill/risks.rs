//! The risks that the settings of a running cluster show.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{ClusterFacts, MemberFacts, ReplicationMode};
use crate::outage::limits::is_takeover_on;
use labrun_lab::design::Tags;
use labrun_lab::design::rules::rewind::{Rewind, RewindSettings};
use labrun_lab::design::rules::store::tolerated_losses;
use labrun_lab::design::rules::{commits, proxy};
use labrun_lab::model::{Lang, Text};

/// Something that can make a real failure worse than the drill.
#[derive(Debug, Clone, PartialEq)]
pub struct Risk {
    /// Its name (`no-rewind`).
    pub id: &'static str,
    /// Whether the cluster shows it. Otherwise labrun could not find out.
    pub is_known: bool,
    /// What can happen, and what to do.
    pub text: Text,
}

/// The risks of a cluster: first those that it shows, then those that are unknown.
pub fn risks(cluster: &ClusterFacts) -> Vec<Risk> {
    let rules = [loss, early_loss, replica_entry, fencing, store, failsafe, rewind, candidates, versions];
    let mut risks: Vec<Risk> = rules.iter().filter_map(|rule| rule(cluster)).collect();
    risks.sort_by_key(|risk| !risk.is_known);
    risks
}

fn known(id: &'static str, ru: impl Into<String>, en: impl Into<String>) -> Option<Risk> {
    Some(Risk { id, is_known: true, text: Text::new(ru, en) })
}

fn unknown(id: &'static str, ru: impl Into<String>, en: impl Into<String>) -> Option<Risk> {
    Some(Risk { id, is_known: false, text: Text::new(ru, en) })
}

/// A boolean as Patroni reads it.
fn boolean(value: &Value) -> Option<bool> {
    match value.as_str().map_or_else(|| value.to_string(), str::to_lowercase).as_str() {
        "true" | "on" | "yes" | "1" => Some(true),
        "false" | "off" | "no" | "0" => Some(false),
        _ => None,
    }
}

/// Whether a setting that is off by default is on; `None` if the configuration was not read.
fn is_on(cluster: &ClusterFacts, key: &str) -> Option<bool> {
    cluster.config.is_object().then(|| cluster.config.pointer(key).and_then(boolean).unwrap_or(false))
}

fn loss(cluster: &ClusterFacts) -> Option<Risk> {
    if cluster.mode == ReplicationMode::Asynchronous {
        return known(
            "asynchronous",
            "Репликация асинхронная: при отказе лидера могут пропасть подтверждённые записи, и тем больше, чем выше \
             нагрузка. От этого защищает synchronous_mode, ценой более медленной записи.",
            "Replication is asynchronous: a failover can lose acknowledged writes, and more of them under a higher load. \
             synchronous_mode protects against this, at the cost of slower commits.",
        );
    }
    if cluster.mode == ReplicationMode::Manual {
        return known(
            "manual-synchronous",
            "synchronous_standby_names задан без synchronous_mode. Поэтому Patroni может выбрать лидером реплику, на \
             которой нет подтверждённых записей, а лидер без названных реплик не завершает фиксацию. Включите \
             synchronous_mode.",
            "synchronous_standby_names is set without synchronous_mode. So Patroni can promote a standby that lacks \
             acknowledged writes, and commits hang on a leader without the named standbys. Use synchronous_mode.",
        );
    }
    let commit = &cluster.config["postgresql"]["parameters"]["synchronous_commit"];
    if !commits::waits_for_standby(commit) {
        return known(
            "commit-does-not-wait",
            "С этим значением synchronous_commit запись не ждёт реплику, и при отказе лидера подтверждённые записи могут \
             пропасть. Задайте on.",
            "With this value of synchronous_commit, a commit does not wait for a standby, so a failover can lose \
             acknowledged writes. Set it to on.",
        );
    }
    if is_on(cluster, "/synchronous_mode_strict")? {
        return None;
    }
    known(
        "not-strict",
        "Оставшись без реплик, лидер продолжает подтверждать записи, у которых нет копии. С synchronous_mode_strict \
         запись вместо этого ждёт реплику.",
        "A leader that has no standby left goes on acknowledging writes, which then have no copy. With \
         synchronous_mode_strict, they wait for a standby instead.",
    )
}

fn early_loss(cluster: &ClusterFacts) -> Option<Risk> {
    let is_early = is_takeover_on(&cluster.config["takeover_after"]) && is_on(cluster, "/takeover_asynchronous")?;
    if !matches!(cluster.mode, ReplicationMode::Asynchronous | ReplicationMode::Manual) || !is_early {
        return None;
    }
    known(
        "asynchronous-takeover",
        "С takeover_asynchronous labrun-agent заменяет лидера, который не отвечает дольше takeover_after. Поэтому к потере \
         подтверждённых записей может привести и короткий сбой сети. Если это недопустимо, включите synchronous_mode.",
        "With takeover_asynchronous, labrun-agent replaces a leader that does not respond for takeover_after. So a short \
         network failure can lose acknowledged writes, too. If that is not acceptable, turn synchronous_mode on.",
    )
}

fn replica_entry(cluster: &ClusterFacts) -> Option<Risk> {
    let entries = cluster.entries.iter().filter(|entry| entry.reached_replica);
    let names = entries.map(|entry| entry.name.as_str()).collect::<Vec<_>>().join(", ");
    if names.is_empty() {
        return None;
    }
    let remedy = proxy::check_for_leader();
    known(
        "entry-reaches-replica",
        format!(
            "Соединения через {names} попадали на реплику, где запись невозможна. Если это балансировщик, {}.",
            remedy.get(Lang::Ru)
        ),
        format!(
            "Connections through {names} reached a replica, where writes fail. If this is a load balancer, {}.",
            remedy.get(Lang::En)
        ),
    )
}

fn fencing(cluster: &ClusterFacts) -> Option<Risk> {
    match cluster.watchdog.as_deref() {
        Some("required") => None,
        Some("off" | "false") => known(
            "no-fencing",
            "Watchdog выключен. Если Patroni на лидере зависнет или будет убит, PostgreSQL может принимать записи \
             одновременно с новым лидером. Задайте watchdog.mode: required, если узел не отключается другим способом.",
            "The watchdog is off. If Patroni hangs or is killed on the leader, PostgreSQL can go on accepting writes \
             beside a new leader. Set watchdog.mode to required, unless something else fences the node.",
        ),
        Some("automatic") => unknown(
            "no-fencing",
            "Работает ли watchdog: в режиме automatic узел становится лидером и без него. Режим required это исключает.",
            "Whether a watchdog is active: in the mode automatic, a node also becomes leader without one. The mode \
             required rules that out.",
        ),
        _ => unknown(
            "no-fencing",
            "Остановит ли watchdog лидера, на котором завис Patroni. REST API этого не показывает.",
            "Whether a watchdog stops a leader whose Patroni hangs. The REST API does not show this.",
        ),
    }
}

fn store(cluster: &ClusterFacts) -> Option<Risk> {
    // Patroni talks to one local agent of Consul, or to one address of Kubernetes, however many servers they have.
    let is_listed = |kind: &str| !["consul", "kubernetes"].contains(&kind.to_lowercase().as_str());
    let listed = cluster.store.as_ref().filter(|store| store.servers > 0 && is_listed(&store.kind));
    match listed.map(|store| (&store.kind, store.servers)) {
        None => unknown(
            "single-store",
            "Сколько серверов у хранилища ключа лидера. Чтобы пережить отказ одного, нужны три.",
            "How many servers the store of the leader key has. It needs three to survive the failure of one.",
        ),
        Some((_, servers)) if tolerated_losses(servers) > 0 => None,
        Some((kind, 1)) => known(
            "single-store",
            format!(
                "В настройках указан только один сервер {kind}. Если других нет, то без него выбрать нового лидера \
                 невозможно. Нужны три."
            ),
            format!(
                "The configuration names only one {kind} server. If there are no others, no failover is possible while it \
                 is down. Use three."
            ),
        ),
        Some((kind, _)) => known(
            "single-store",
            format!(
                "В настройках указаны только два сервера {kind}. Если других нет, отказ любого из них останавливает \
                 хранилище. Нужны три."
            ),
            format!(
                "The configuration names only two {kind} servers. If there are no others, the failure of either stops \
                 the store. Use three."
            ),
        ),
    }
}

fn failsafe(cluster: &ClusterFacts) -> Option<Risk> {
    if is_on(cluster, "/failsafe_mode")? {
        return None;
    }
    known(
        "no-failsafe",
        "Когда хранилище недоступно, исправный лидер перестаёт принимать записи. С failsafe_mode он продолжает работу, \
         пока видит все узлы.",
        "While the store is unavailable, a healthy leader stops accepting writes. With failsafe_mode, it goes on as long \
         as it reaches all members.",
    )
}

fn rewind(cluster: &ClusterFacts) -> Option<Risk> {
    let settings = RewindSettings {
        use_pg_rewind: is_on(cluster, "/postgresql/use_pg_rewind"),
        data_checksums: cluster.data_checksums,
        wal_log_hints: cluster.wal_log_hints,
    };
    match settings.judge() {
        Rewind::Impossible => known(
            "no-rewind",
            "pg_rewind не может работать: выключены и wal_log_hints, и контрольные суммы. После отказа старому лидеру \
             может понадобиться полная копия данных. Включите wal_log_hints.",
            "pg_rewind cannot work, because both wal_log_hints and data checksums are off. After a failover, the old \
             leader may need a full copy of the data. Turn wal_log_hints on.",
        ),
        Rewind::Off => known(
            "no-rewind",
            "В настройках кластера не включён use_pg_rewind. Если его нет и в файлах узлов, после отказа старому лидеру \
             может понадобиться полная копия данных.",
            "The cluster's configuration does not turn use_pg_rewind on. Unless the nodes' own files do, the old leader \
             may need a full copy of the data after a failover.",
        ),
        Rewind::Works => None,
        Rewind::Unknown => unknown(
            "no-rewind",
            "Может ли pg_rewind вернуть старого лидера. Нужны use_pg_rewind, а также wal_log_hints или контрольные суммы.",
            "Whether pg_rewind can bring an old leader back. It needs use_pg_rewind, and wal_log_hints or data checksums.",
        ),
    }
}

fn can_take_over(member: &MemberFacts) -> bool {
    let is_excluded = Tags::read(&member.tags).never_leads.is_some();
    !is_excluded && !["leader", "primary", "master", "promoted", "standby_leader"].contains(&member.role.as_str())
}

fn candidates(cluster: &ClusterFacts) -> Option<Risk> {
    let candidates: Vec<&MemberFacts> = cluster.members.iter().filter(|member| can_take_over(member)).collect();
    let [MemberFacts { name, .. }] = candidates.as_slice() else { return None };
    known(
        "one-candidate",
        format!("Заменить лидера может только {name}. Пока этот узел недоступен, замены нет."),
        format!("Only {name} can replace the leader. While it is down, no failover is possible."),
    )
}

fn versions(cluster: &ClusterFacts) -> Option<Risk> {
    let versions: BTreeSet<&str> = cluster.members.iter().filter_map(|member| member.version.as_deref()).collect();
    if versions.len() < 2 {
        return None;
    }
    let versions = Vec::from_iter(versions).join(", ");
    known(
        "mixed-versions",
        format!(
            "Узлы сообщают разные версии Patroni ({versions}), поэтому с другим лидером результат может отличаться."
        ),
        format!(
            "The members report different versions of Patroni ({versions}), so another leader may behave differently."
        ),
    )
}
