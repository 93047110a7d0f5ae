//! The states of a cluster in which a drill, or a lab that can do damage, does not start.

use labrun_lab::localized;

/// Why a drill on a cluster would not be safe.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// Maintenance mode.
    #[error("{}", localized!("кластер на паузе, и автоматического переключения не будет", "the cluster is paused, so it would not fail over"))]
    Paused,
    /// It follows another cluster.
    #[error("{}", localized!("это резервный кластер, он не принимает записи", "this is a standby cluster, which accepts no writes"))]
    Standby,
    /// A switchover is scheduled for this time.
    #[error("{}", localized!("на {} назначено переключение, и сбои отменили бы его",
        "a switchover is scheduled for {}, and the faults would cancel it", .0))]
    Scheduled(String),
    /// Nobody holds the leader key.
    #[error("{}", localized!("в кластере нет лидера", "the cluster has no leader"))]
    NoLeader,
    /// A member and its state.
    #[error("{}", localized!("узел {} не работает или не получает WAL (состояние: {})", "{} is not running or not streaming (its state: {})", .0, .1))]
    Unhealthy(String, String),
    /// A member, its lag and the limit in bytes.
    #[error("{}", localized!("узел {} отстаёт на {} байт при пределе {}", "{} is lagging by {} bytes; the limit is {}", .0, .1, .2))]
    Lagging(String, u64, u64),
    /// No member can be promoted.
    #[error("{}", localized!("нет кандидата в лидеры: нужна реплика без nofailover, а в синхронном режиме — синхронная",
        "there is no candidate: it takes a standby without nofailover, and in synchronous mode a synchronous one"))]
    NoCandidate,
    /// The requested member cannot be promoted; the others that can.
    #[error("{}", localized!("{} — не кандидат в лидеры (кандидаты: {})", "{} is not a candidate (the candidates: {})", .0, .1))]
    NotCandidate(String, String),
    /// The leader's tags forbid promoting it again.
    #[error("{}", localized!("теги лидера {} не позволят вернуть ему эту роль", "the tags of the leader {} would not let it become the leader again", .0))]
    NoWayBack(String),
    /// A node of the endpoints file is not in the cluster.
    #[error("{}", localized!("{} есть в файле с адресами, но не входит в кластер", "{} is in the endpoints file, but is not a member of the cluster", .0))]
    Missing(String),
    /// This database has a table that the drill would drop, and that no drill created.
    #[error("{}", localized!("в базе {} есть чужая таблица labrun_drill, и учения удалили бы её; выберите другую базу: --database",
        "the database {} has a table labrun_drill that is not labrun's, and a drill would drop it; choose another --database", .0))]
    ForeignTable(String),
    /// A condition of a healthy cluster that does not hold, with what was observed.
    #[error("{}", localized!("кластер неисправен: ожидалось, что {}", "the cluster is not healthy: expected that {}", .0))]
    Unmet(String),
    /// Why the store or an agent could not be read.
    #[error("{}", localized!("состояние кластера не удалось узнать: {}", "the cluster's state could not be observed: {}", .0))]
    Unobserved(String),
    /// This member has a scheduled restart. Patroni drops it once PostgreSQL has been restarted.
    #[error("{}", localized!("на {} назначен перезапуск, и сбои могли бы отменить его",
        "{} has a scheduled restart, which the faults could cancel", .0))]
    ScheduledRestart(String),
    /// This member does not replay.
    #[error("{}", localized!("на {} приостановлено применение WAL",
        "the replay of WAL is paused on {}", .0))]
    ReplayPaused(String),
    /// A member that can be promoted, and its delay in seconds.
    #[error("{}", localized!("{} применяет WAL с задержкой {} с, но может стать лидером; задайте ему тег nofailover",
        "{} applies WAL with a delay of {} s, but can be promoted; give it the tag nofailover", .0, .1))]
    DelayedCandidate(String, u64),
    /// The candidate and its `synchronous_standby_names`.
    #[error("{}", localized!("став лидером, {} не завершал бы фиксацию: для synchronous_standby_names = '{}' ему не хватит реплик",
        "commits would hang on {} as the leader: it would lack the standbys for synchronous_standby_names = '{}'", .0, .1))]
    NoStandbys(String, String),
    /// This member sends a base backup.
    #[error("{}", localized!("с {} снимается базовая копия, и сбои могли бы прервать её",
        "a base backup of {} is running, which the faults could abort", .0))]
    Backup(String),
    /// A database, and a publication in it that would include the drill's table.
    #[error("{}", localized!(
        "в базе {} таблица labrun_drill вошла бы в публикацию {}, и её подписчики остановились бы; выберите другую базу: --database",
        "in the database {}, the publication {} would include the table labrun_drill, which would stop its subscribers; \
         choose another --database", .0, .1))]
    Published(String, String),
    /// The same for the tables of a lab.
    #[error("{}", localized!(
        "в базе {} таблицы лабораторной вошли бы в публикацию {}, и её подписчики остановились бы",
        "in the database {}, the publication {} would include the lab's tables, which would stop its subscribers", .0, .1))]
    PublishedByLab(String, String),
    /// Unlogged tables with rows, whose loss the user has not accepted.
    #[error("{}", localized!(
        "при смене лидера или падении эти нежурналируемые таблицы потеряли бы все строки: {}",
        "a change of the leader or a crash would delete all rows of these unlogged tables: {}", .0))]
    LosesRows(String),
    /// A slot in use, and the setting that makes it permanent.
    #[error("{}", localized!(
        "слот {slot} используется, и сбои уничтожили бы его вместе с позицией потребителя. Сделайте слот постоянным \
         (patronictl edit-config -s {setting}) и дождитесь, пока он появится на всех репликах, или разрешите потерю: \
         --allow-slot-loss",
        "the slot {slot} is in use, and the faults would destroy it with its consumer's position. Make it permanent \
         (patronictl edit-config -s {setting}) and wait until all standbys have it, or accept the loss with \
         --allow-slot-loss"))]
    LosesSlot {
        /// Its name.
        slot: String,
        /// As a word of the shell.
        setting: String,
    },
    /// The owner of the table that an earlier drill left.
    #[error("{}", localized!("от прошлых учений осталась таблица labrun_drill пользователя {}; удалите её или укажите его в --user",
        "an earlier drill left the table labrun_drill, which belongs to {}; drop it, or give that --user", .0))]
    LeftTable(String),
    /// The plan that was shown no longer applies.
    #[error("{}", localized!("после показа плана сменился лидер или состав кластера", "the leader or the members changed after the plan was shown"))]
    Changed,
}
