//! The table of faults: what each does, what it exercises, what undoes it, and where it can be done.

use serde::Serialize;

use crate::faults::FaultKind;
use crate::locale::Lang;

/// What there is to know of a fault.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Row {
    /// The fault.
    pub fault: FaultKind,
    /// What it does.
    pub does: &'static str,
    /// What it exercises.
    pub exercises: &'static str,
    /// What undoes it.
    pub undo: &'static str,
    /// What it needs beside a target.
    pub needs: &'static str,
}

/// Every fault, in the order in which one gets to know them.
pub fn rows(lang: Lang) -> Vec<Row> {
    FaultKind::ALL.into_iter().map(|fault| row(fault, lang)).collect()
}

/// The row of one fault.
pub fn row(fault: FaultKind, lang: Lang) -> Row {
    let [does, exercises, undo, needs] = match lang {
        Lang::En => english(fault),
        Lang::Ru => russian(fault),
    };
    Row { fault, does, exercises, undo, needs }
}

fn english(fault: FaultKind) -> [&'static str; 4] {
    match fault {
        FaultKind::Stop => {
            ["SIGTERM to the node (docker stop)", "a clean shutdown that releases the lease", "start", ""]
        }
        FaultKind::Kill => [
            "SIGKILL to all processes of the node",
            "failover after the session expires, or a restart before that",
            "start",
            "",
        ],
        FaultKind::Start => ["starts a stopped node", "rejoin", "", ""],
        FaultKind::Restart => ["stop, then start", "rejoin", "start, if the node is down", ""],
        FaultKind::Recreate => [
            "replaces the container (on all: docker compose down and up)",
            "the data is in a named volume or a mounted folder",
            "start, if the node is down",
            "containers that labrun has created",
        ],
        FaultKind::Crash => [
            "SIGKILL to the postmaster only",
            "crash recovery, or failover if it takes too long",
            "the agent restarts PostgreSQL",
            "",
        ],
        FaultKind::Hang => [
            "SIGSTOP to all PostgreSQL processes; the agent keeps running",
            "detection of a server that does not answer",
            "SIGCONT",
            "",
        ],
        FaultKind::Freeze => [
            "SIGSTOP to the agent; PostgreSQL keeps running",
            "the lease still expires on time: no second writer",
            "SIGCONT",
            "",
        ],
        FaultKind::Pause => [
            "SIGSTOP to all processes of the node (docker pause)",
            "a resumed leader must not acknowledge writes",
            "SIGCONT to all processes",
            "",
        ],
        FaultKind::Isolate => [
            "no traffic between the node and all others; labrun can still reach it",
            "network partition: the isolated leader stops accepting writes",
            "the rules are removed",
            "separate network",
        ],
        FaultKind::Cut => [
            "no traffic between two nodes; with `one_way` only from `on` to `to`",
            "partial partitions: leader and DCS, replica and leader",
            "the rules are removed",
            "to; separate network",
        ],
        FaultKind::Slow => [
            "delays packets between two nodes by `delay` and drops `loss` percent of them",
            "timeouts and retries",
            "the rules are removed",
            "to, delay or loss; separate network",
        ],
        FaultKind::Heal => ["undoes all faults on the node, or everywhere with `on: all`", "", "", ""],
    }
}

fn russian(fault: FaultKind) -> [&'static str; 4] {
    match fault {
        FaultKind::Stop => ["SIGTERM узлу (docker stop)", "штатная остановка с освобождением аренды", "start", ""],
        FaultKind::Kill => {
            ["SIGKILL всем процессам узла", "переключение после истечения сессии или перезапуск до этого", "start", ""]
        }
        FaultKind::Start => ["запускает остановленный узел", "возвращение в кластер", "", ""],
        FaultKind::Restart => ["stop, затем start", "возвращение в кластер", "start, если узел не работает", ""],
        FaultKind::Recreate => [
            "заменяет контейнер (для all: docker compose down и up)",
            "данные лежат в именованном томе или в подключённой папке",
            "start, если узел не работает",
            "контейнеры, которые создал labrun",
        ],
        FaultKind::Crash => [
            "SIGKILL только процессу postmaster",
            "восстановление после сбоя или переключение, если оно затянулось",
            "агент перезапускает PostgreSQL",
            "",
        ],
        FaultKind::Hang => [
            "SIGSTOP всем процессам PostgreSQL; агент продолжает работать",
            "обнаружение сервера, который не отвечает",
            "SIGCONT",
            "",
        ],
        FaultKind::Freeze => [
            "SIGSTOP агенту; PostgreSQL продолжает работать",
            "аренда всё равно истекает вовремя: второго пишущего узла нет",
            "SIGCONT",
            "",
        ],
        FaultKind::Pause => [
            "SIGSTOP всем процессам узла (docker pause)",
            "возобновлённый лидер не должен подтверждать записи",
            "SIGCONT всем процессам",
            "",
        ],
        FaultKind::Isolate => [
            "нет связи между узлом и всеми остальными; labrun по-прежнему может к нему подключиться",
            "разделение сети: изолированный лидер перестаёт принимать записи",
            "правила удаляются",
            "отдельная сеть",
        ],
        FaultKind::Cut => [
            "нет связи между двумя узлами; с `one_way` — только от `on` к `to`",
            "частичное разделение сети: лидер и DCS, реплика и лидер",
            "правила удаляются",
            "to; отдельная сеть",
        ],
        FaultKind::Slow => [
            "задерживает пакеты между двумя узлами на `delay` и теряет `loss` процентов",
            "таймауты и повторные попытки",
            "правила удаляются",
            "to, delay или loss; отдельная сеть",
        ],
        FaultKind::Heal => ["отменяет все сбои на узле, а с `on: all` — на всех узлах", "", "", ""],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_documentation_has_the_same_table() {
        let page = include_str!("../../../docs/reference/faults.md");
        for Row { fault, does, exercises, undo, needs } in rows(Lang::En) {
            let line = format!("| `{}` | {does} | {exercises} | {undo} | {needs} |", fault.word());
            assert!(page.lines().any(|there| there == line), "docs/reference/faults.md lacks: {line}");
        }
    }
}
