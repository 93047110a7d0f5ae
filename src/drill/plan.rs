//! The cluster and the plan of a drill, as the user reads them before agreeing.

use labrun_lab::model::Text;
use labrun_lab::{localized, text};
use labrun_observe::table::table;
use labrun_record::drill::ReplicationMode;

use super::lab::{DrillFault, TABLE, WRITES_PER_SECOND};
use super::{Cluster, Drill};

/// The members and the settings that decide a failover.
pub fn cluster(cluster: &Cluster) -> String {
    let (scope, [ttl, loop_wait, retry_timeout]) = (&cluster.scope, cluster.timings());
    let mode = match cluster.mode {
        ReplicationMode::Asynchronous => localized!("асинхронная репликация", "asynchronous replication"),
        ReplicationMode::Synchronous => localized!("синхронная репликация", "synchronous replication"),
        ReplicationMode::Quorum => localized!("кворумная репликация", "quorum replication"),
        ReplicationMode::Manual => {
            localized!("синхронная репликация без synchronous_mode", "synchronous replication without synchronous_mode")
        }
    };
    let header =
        localized!("узел|адрес|роль|состояние|отставание, байт|теги", "member|address|role|state|lag in bytes|tags");
    let rows = cluster.members.iter().map(|member| {
        let tags = member.tags.as_object().into_iter().flatten().filter(|(_, value)| **value != false);
        let tags: Vec<_> = tags.map(|(name, value)| format!("{name}={value}")).collect();
        let (address, lag) = (member.sql.clone().unwrap_or_default(), member.lag.map(|lag| lag.to_string()));
        vec![
            member.name.clone(),
            address,
            member.role.clone(),
            member.state.clone(),
            lag.unwrap_or_default(),
            tags.join(" ").replace(char::is_control, " "),
        ]
    });
    let title = localized!(
        "Кластер {scope}: {mode}, ttl {ttl} с, loop_wait {loop_wait} с, retry_timeout {retry_timeout} с",
        "Cluster {scope}: {mode}, ttl {ttl} s, loop_wait {loop_wait} s, retry_timeout {retry_timeout} s"
    );
    format!("{title}\n{}\n", table(&header.split('|').collect::<Vec<_>>(), &rows.collect::<Vec<_>>()).trim_end())
}

fn step(fault: DrillFault, leader: &str, candidate: &str) -> String {
    let what = match fault {
        DrillFault::Switchover => localized!(
            "переключить с {leader} на {candidate} и обратно",
            "switch over from {leader} to {candidate}, and back"
        ),
        DrillFault::Restart => localized!("перезапустить PostgreSQL на лидере", "restart the leader's PostgreSQL"),
        DrillFault::Stop => localized!("остановить службу лидера", "stop the leader's service"),
        DrillFault::Kill => {
            localized!("убить Patroni и PostgreSQL на лидере", "kill the leader's Patroni and PostgreSQL")
        }
        DrillFault::Crash => localized!("убить PostgreSQL на лидере", "kill the leader's PostgreSQL"),
        DrillFault::Hang => localized!("приостановить PostgreSQL на лидере", "suspend the leader's PostgreSQL"),
        DrillFault::Isolate => {
            localized!("отрезать машину лидера от сети", "cut the leader's machine off from the network")
        }
    };
    format!("{}: {what}", fault.word())
}

/// The caveat about an entry point whose connections the firewall cannot tell from labrun's.
pub(crate) fn evades_isolation(entry: &str) -> Text {
    text!(
        "Сбой isolate не отрезает точку входа {entry}: лидер видит у неё тот же адрес, что у labrun. При настоящем \
                 отказе простой может быть дольше, а потерь меньше.",
        "The fault isolate does not cut off the entry point {entry}, because the leader sees it at labrun's own \
                 address. A real failure can have a longer outage and fewer losses."
    )
}

/// What the faults can do besides an outage.
fn warnings(faults: &[DrillFault], mode: ReplicationMode, watchdog: Option<&str>) -> Vec<String> {
    let mut all = vec![
        localized!(
            "Каждый сбой затрагивает всех клиентов кластера: их соединения с лидером рвутся или зависают.",
            "Each fault affects all clients of the cluster: their connections to the leader break or hang."
        ),
        localized!(
            "Их транзакции и дампы прерываются; срабатывают callbacks агентов и ваши оповещения.",
            "Their transactions and dumps are aborted; the agents' callbacks and your alerts fire."
        ),
    ];
    if faults.iter().any(|fault| *fault != DrillFault::Restart) {
        all.push(localized!(
            "Новый лидер начинает линию времени; статистика и нежурналируемые таблицы пусты, в последовательностях пропуски.",
            "A new leader starts a new timeline, with empty statistics and unlogged tables, and with gaps in sequences."
        ));
    }
    if faults.iter().any(|fault| fault.kind().is_some()) {
        all.push(localized!(
            "Старому лидеру может понадобиться pg_rewind или новая копия; они заменяют и настройки в каталоге данных.",
            "An old leader may need pg_rewind or a new copy, which also replace the settings in its data directory."
        ));
    }
    if mode == ReplicationMode::Manual {
        all.push(localized!(
            "Без synchronous_mode новый лидер может не иметь подтверждённых записей или реплик, которых ждёт фиксация.",
            "Without synchronous_mode, a new leader can lack acknowledged writes, or the standbys that commits wait for."
        ));
    }
    if mode == ReplicationMode::Asynchronous && faults.iter().any(|fault| fault.kind().is_some()) {
        all.push(localized!(
            "Репликация асинхронная: могут пропасть и подтверждённые записи других клиентов.",
            "Replication is asynchronous: acknowledged writes of other clients can be lost, too."
        ));
    }
    if faults.contains(&DrillFault::Kill) && watchdog != Some("off") {
        all.push(localized!(
            "Если на узле активен watchdog, сбой kill перезагрузит машину.",
            "If a watchdog is active on the node, `kill` reboots the machine."
        ));
    }
    if faults.contains(&DrillFault::Isolate) {
        all.push(localized!(
            "Сбой isolate отрезает и всё остальное на этой машине, например etcd, HAProxy или виртуальный IP.",
            "`isolate` also cuts off everything else on that machine, such as etcd, HAProxy or a virtual IP."
        ));
    }
    all
}

/// What the drill will do.
pub fn plan(drill: &Drill) -> String {
    let (leader, (user, database), facts) = (&drill.leader, &drill.login, &drill.facts);
    let mut steps = vec![localized!(
        "создать таблицу {TABLE} в базе {database} от имени {user} и писать в неё до {WRITES_PER_SECOND} строк в секунду по каждому пути",
        "create the table {TABLE} in the database {database} as {user}, and write at most {WRITES_PER_SECOND} rows a second on each path"
    )];
    steps.extend(drill.faults.iter().map(|fault| step(*fault, leader, &drill.candidate)));
    steps.push(localized!(
        "снова сделать лидером {leader}, если нужно — дополнительными переключениями, и удалить таблицу",
        "make {leader} the leader again, with further switchovers if necessary, and drop the table"
    ));
    steps.push(localized!(
        "сравнить роли, настройки, слоты и их потребителей с исходными",
        "compare the roles, the settings, the slots and their consumers with what they were"
    ));
    let mut lines: Vec<String> = facts
        .entries
        .iter()
        .map(|entry| {
            let named = if entry.name == entry.address {
                entry.name.clone()
            } else {
                format!("{} ({})", entry.name, entry.address)
            };
            match entry.reached_replica {
                true => localized!(
                    "Точка входа {named} ведёт к лидеру, но и к репликам.",
                    "The entry point {named} leads to the leader, but also to standbys."
                ),
                false => {
                    localized!("Точка входа {named} ведёт к лидеру.", "The entry point {named} leads to the leader.")
                }
            }
        })
        .collect();
    if lines.is_empty() {
        lines.push(localized!(
            "Точек входа нет (--entry): измеряются только прямые подключения к узлам.",
            "There is no entry point (--entry), so only direct connections to the members are measured."
        ));
    }
    lines.extend(drill.store_problem.iter().map(|why| {
        localized!(
            "Хранилище не прочитать ({why}), поэтому используется только REST API.",
            "The store cannot be read ({why}), so only the REST API is used."
        )
    }));
    lines.push(localized!("\nПлан:", "\nPlan:"));
    lines.extend(steps.iter().enumerate().map(|(at, step)| format!("  {}. {step}", at + 1)));
    for same in drill.impossible.chunk_by(|(_, one), (_, next)| one == next) {
        let (faults, why) = (same.iter().map(|(fault, _)| fault.word()).collect::<Vec<_>>().join(", "), &same[0].1);
        lines.push(localized!("  недоступно: {faults}: {why}", "  not possible: {faults}: {why}"));
    }
    lines.push(String::new());
    lines.extend(
        facts
            .max_outage_ms
            .map(|ms| localized!("Предел простоя: {} с.", "The limit for an outage is {} s.", ms as f64 / 1000.0)),
    );
    lines.extend(
        facts
            .max_lost
            .map(|count| localized!("Предел потерянных записей: {count}.", "The limit for lost writes is {count}.")),
    );
    if let Some(seconds) = drill.undo_after.filter(|_| drill.faults.iter().any(|fault| fault.kind().is_some())) {
        lines.push(localized!(
            "Сбой, вызванный по ssh, узел сам отменит через {seconds} с, если этого не сделает labrun.",
            "A node undoes a fault made with ssh after {seconds} s if labrun does not."
        ));
    }
    lines.extend(warnings(&drill.faults, facts.mode, facts.watchdog.as_deref()));
    let caveats = drill.caveats.iter().map(|text| text.get(labrun_lab::locale::lang()));
    let found: Vec<_> = drill.stakes.effects.iter().map(String::as_str).chain(caveats).collect();
    if !found.is_empty() {
        lines.push(localized!("\nВ этом кластере:", "\nIn this cluster:"));
        lines.extend(found.iter().map(|line| format!("  - {line}")));
    }
    lines.join("\n") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kill_warns_about_a_reboot_unless_the_watchdog_is_known_to_be_off() {
        let warns =
            |fault, watchdog| warnings(&[fault], ReplicationMode::Quorum, watchdog).concat().contains("reboots");
        assert!(warns(DrillFault::Kill, None) && warns(DrillFault::Kill, Some("automatic")));
        assert!(!warns(DrillFault::Kill, Some("off")) && !warns(DrillFault::Switchover, None));
    }

    #[test]
    fn the_cluster_is_shown_with_its_mode_timings_and_tags() {
        let text = cluster(&crate::cluster::tests::cluster(|c, _| c["members"][1]["tags"]["nofailover"] = true.into()));
        assert!(text.starts_with("Cluster shop: asynchronous replication, ttl 20 s, loop_wait 10 s"), "{text}");
        assert!(text.contains("b:5432") && text.contains("nofailover=true"), "{text}");
    }
}
