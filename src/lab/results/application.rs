//! The result of the step `application`: what each fault did to the cluster and to the application.

use super::prelude::*;
use crate::steps::ApplicationFault;

/// The key of the step.
pub const ACTION: &str = "application";

/// The result of the step.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Application {
    /// The faults in their order.
    pub cases: Vec<Case>,
    /// `max_outage` in ms.
    pub max_outage_ms: Option<u64>,
    /// `max_lost_writes`.
    #[serde(default)]
    pub max_lost_writes: Option<u64>,
    /// The faults that `faults` leaves out.
    #[serde(default)]
    pub left_out: Vec<ApplicationFault>,
    /// What lies outside the claim, such as the mistakes that the route to the database hides.
    #[serde(serialize_with = "crate::bilingual")]
    pub limits: Vec<Text>,
    /// The time from the last fault until labrun compared all rows once more.
    #[serde(default)]
    pub watched_ms: Option<u64>,
}

/// One fault.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Case {
    /// The fault.
    pub fault: ApplicationFault,
    /// The time from the fault until labrun's own client wrote again.
    pub cluster_back_ms: Option<u64>,
    /// The time until no request failed any more, or until labrun gave up.
    pub application_back_ms: Option<u64>,
    /// Whether the application came back.
    pub is_back: bool,
    /// The number of successful requests.
    pub acked: u64,
    /// The acknowledged ids that are not stored.
    pub lost: Option<Vec<u64>>,
    /// The ids that are stored more than once.
    pub twice: Option<Vec<u64>>,
    /// What fails the step.
    pub findings: Vec<Finding>,
    /// The findings that the lab accepts.
    #[serde(default)]
    pub accepted: Vec<Finding>,
    /// What labrun did after a finding.
    #[serde(serialize_with = "crate::bilingual")]
    pub remarks: Vec<Text>,
    /// Why the fault proves nothing.
    #[serde(serialize_with = "crate::bilingual")]
    pub doubt: Option<Text>,
    /// The ids of its evidence.
    pub facts: Vec<String>,
}

impl Case {
    /// Nothing is known about it yet.
    pub fn new(fault: ApplicationFault) -> Case {
        Case {
            fault,
            cluster_back_ms: None,
            application_back_ms: None,
            is_back: false,
            acked: 0,
            lost: None,
            twice: None,
            findings: Vec::new(),
            accepted: Vec::new(),
            remarks: Vec::new(),
            doubt: None,
            facts: Vec::new(),
        }
    }

    /// Its findings, or why it proves nothing, in one line.
    pub fn brief(&self) -> Text {
        let mut all: Vec<Text> = self.findings.iter().map(|finding| finding.seen.clone()).collect();
        all.extend(self.accepted.iter().map(|finding| text!("риск принят: {}", "accepted: {}", finding.seen)));
        all.extend(self.doubt.iter().map(|why| text!("не проверено: {why}", "not tested: {why}")));
        if all.is_empty() { text!("ошибок не найдено", "nothing wrong") } else { Text::join(&all, "; ") }
    }
}

/// A mistake, with its evidence in words.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Finding {
    /// The class of the mistake.
    pub kind: FindingKind,
    /// What labrun saw.
    #[serde(serialize_with = "crate::bilingual")]
    pub seen: Text,
    /// The general remedy.
    #[serde(serialize_with = "crate::bilingual")]
    pub remedy: Text,
    /// The line of a lab that accepts it, if there is one.
    #[serde(default)]
    pub accepted_by: Option<String>,
}

impl Finding {
    pub fn new(kind: FindingKind, seen: Text) -> Finding {
        Finding { kind, seen, remedy: kind.remedy(), accepted_by: None }
    }
}

/// A class of mistakes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FindingKind {
    StaysOnStandby,
    Hangs,
    /// Requests fail although the cluster is back, as with a pool that keeps broken connections.
    KeepsFailing,
    Ends,
    WritesTwice,
    AcknowledgesLostWrite,
    /// A request got a status from 400 to 499, but its row is stored.
    RejectsStoredWrite,
    /// Requests succeed, but their rows no longer arrive, as when the consumer of a queue has stopped.
    StopsStoring,
    /// The second request no longer succeeds.
    ProbeFails,
    /// The application came back, but after `max_outage`.
    TooSlow,
    /// The mistake is not the application's.
    Cluster,
}

impl FindingKind {
    pub fn title(self) -> Text {
        match self {
            Self::StaysOnStandby => text!("остаётся на реплике", "stays on a standby"),
            Self::Hangs => text!("зависает", "hangs"),
            Self::KeepsFailing => text!("ошибки не прекращаются", "keeps failing"),
            Self::Ends => text!("завершается", "ends"),
            Self::WritesTwice => text!("пишет дважды", "writes twice"),
            Self::AcknowledgesLostWrite => text!("подтверждает потерянную запись", "acknowledges a lost write"),
            Self::RejectsStoredWrite => text!("отклоняет сохранённую запись", "rejects a stored write"),
            Self::StopsStoring => text!("перестаёт сохранять", "stops storing"),
            Self::ProbeFails => text!("второй запрос не работает", "the second request fails"),
            Self::TooSlow => text!("возвращается слишком поздно", "too slow"),
            Self::Cluster => text!("сбой кластера", "the cluster fails"),
        }
    }

    fn remedy(self) -> Text {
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
            Self::TooSlow => text!(
                "сократите его время ожидания и паузы между попытками",
                "shorten its time limits, and the pauses between its attempts"
            ),
            Self::Cluster => text!("причину найдёт проверка `survival`", "the check `survival` looks for the cause"),
        }
    }
}
