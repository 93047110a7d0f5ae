//! The classes of mistakes that the step `application` can find, and their remedies.

use crate::steps::prelude::*;
use crate::{Text, text};

/// A class of mistakes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FindingKind {
    StaysOnStandby,
    Hangs,
    /// Requests fail although the cluster is back, as with a pool that keeps broken connections.
    KeepsFailing,
    Ends,
    /// A service has ended, and does not run steadily again.
    StaysDown,
    WritesTwice,
    AcknowledgesLostWrite,
    /// A request got a status from 400 to 499, but its row is stored.
    RejectsStoredWrite,
    /// Requests succeed, but their rows no longer arrive, as when the consumer of a queue has stopped.
    StopsStoring,
    /// The second request no longer succeeds.
    ProbeFails,
    /// A query of `never` returns rows.
    BreaksRule,
    /// Nobody holds an advisory lock that a session had kept before the fault.
    LosesLock,
    /// A session waited for notifications before the fault, and none has taken its place.
    StopsListening,
    /// The application came back, but after `max_outage`.
    TooSlow,
    /// The mistake is not the application's.
    Cluster,
}

impl FindingKind {
    /// Those that `tolerate` can accept, with their names there. An application with one of the others does not work any more, or
    /// has a parameter of its own for it.
    pub const TOLERABLE: [(FindingKind, &str); 5] = [
        (Self::Ends, "ends"),
        (Self::LosesLock, "loses-lock"),
        (Self::StopsListening, "stops-listening"),
        (Self::WritesTwice, "writes-twice"),
        (Self::RejectsStoredWrite, "rejects-stored-write"),
    ];

    /// Its name in `tolerate`.
    pub fn word(self) -> Option<&'static str> {
        Self::TOLERABLE.into_iter().find(|(kind, _)| *kind == self).map(|(_, word)| word)
    }

    pub fn title(self) -> Text {
        match self {
            Self::StaysOnStandby => text!("остаётся на реплике", "stays on a standby"),
            Self::Hangs => text!("зависает", "hangs"),
            Self::KeepsFailing => text!("ошибки не прекращаются", "keeps failing"),
            Self::Ends => text!("завершается", "ends"),
            Self::StaysDown => text!("не запускается снова", "stays down"),
            Self::WritesTwice => text!("пишет дважды", "writes twice"),
            Self::AcknowledgesLostWrite => text!("подтверждает потерянную запись", "acknowledges a lost write"),
            Self::RejectsStoredWrite => text!("отклоняет сохранённую запись", "rejects a stored write"),
            Self::StopsStoring => text!("перестаёт сохранять", "stops storing"),
            Self::ProbeFails => text!("второй запрос не работает", "the second request fails"),
            Self::BreaksRule => text!("нарушает правило", "breaks a rule"),
            Self::LosesLock => text!("теряет блокировку", "loses a lock"),
            Self::StopsListening => text!("перестаёт слушать", "stops listening"),
            Self::TooSlow => text!("возвращается слишком поздно", "too slow"),
            Self::Cluster => text!("сбой кластера", "the cluster fails"),
        }
    }

    pub(crate) fn remedy(self) -> Text {
        match self {
            Self::StaysOnStandby => text!(
                "закрывайте соединение после ошибки 25006 (только чтение) или ограничьте срок его жизни в пуле",
                "close a connection after the error 25006 (read-only), or limit its lifetime in the pool"
            ),
            Self::Hangs => text!(
                "ограничьте ожидание ответа на стороне клиента: `statement_timeout` действует только на сервере, а TCP \
                 keepalive — только до прокси. Или пусть прокси закрывает такие сеансы (`shutdown_sessions: true`)",
                "limit the wait for an answer in the client: `statement_timeout` works only on the server, and TCP keepalive \
                 only up to a proxy. Or let the proxy close such sessions (`shutdown_sessions: true`)"
            ),
            Self::KeepsFailing => text!(
                "убирайте соединение из пула после ошибки или проверяйте его перед использованием",
                "remove a connection from the pool after an error, or test it before each use"
            ),
            Self::Ends => text!(
                "обрабатывайте ошибки соединений, в том числе простаивающих в пуле",
                "handle the errors of connections, also of those that are idle in the pool"
            ),
            Self::StaysDown => text!(
                "сервису, который завершается намеренно, нужен перезапуск без ограничения числа попыток, например `restart: unless-stopped`",
                "a service that ends on purpose needs a restart policy that never gives up, such as `restart: unless-stopped`"
            ),
            Self::WritesTwice => text!(
                "после ошибки в COMMIT исход неизвестен, поэтому повторяйте запись только с уникальным ключом",
                "after an error in COMMIT the outcome is unknown, so repeat a write only with a unique key"
            ),
            Self::AcknowledgesLostWrite => text!(
                "сообщайте об успехе только после успешного COMMIT и не выключайте `synchronous_commit`",
                "report success only after COMMIT has succeeded, and leave `synchronous_commit` on"
            ),
            Self::RejectsStoredWrite => text!(
                "если повтор после ошибки в COMMIT находит собственную первую попытку, сообщайте об успехе",
                "if a retry after an error in COMMIT finds its own first attempt, report success"
            ),
            Self::StopsStoring => text!(
                "часть приложения, которая сохраняет записи, должна после ошибки подключаться снова",
                "the part of the application that stores the writes must connect again after an error"
            ),
            Self::ProbeFails => text!(
                "LISTEN, блокировки и настройки пропадают вместе с сеансом, поэтому восстанавливайте их в каждом новом",
                "LISTEN, locks and settings end with their session, so restore them in each new one"
            ),
            Self::BreaksRule => text!(
                "открытая транзакция и блокировки пропадают вместе с сеансом, поэтому повторяйте всю транзакцию, а не один оператор, \
                 и берите блокировки заново",
                "an open transaction and locks end with their session, so repeat the whole transaction instead of one statement, and \
                 take locks again"
            ),
            Self::LosesLock => text!(
                "блокировка пропадает вместе с сеансом, поэтому после ошибки останавливайте работу под ней и берите её заново",
                "a lock ends with its session, so after an error, stop the work that it guards, and take it again"
            ),
            Self::StopsListening => text!(
                "выполняйте LISTEN в каждом новом сеансе и регулярно проверяйте этот сеанс запросом с ограничением времени",
                "run LISTEN in each new session, and test that session regularly with a statement that has a time limit"
            ),
            Self::TooSlow => text!(
                "сократите его время ожидания и паузы между попытками",
                "shorten its time limits, and the pauses between its attempts"
            ),
            Self::Cluster => text!("причину найдёт проверка `survival`", "the check `survival` looks for the cause"),
        }
    }
}
