//! Assesses the claim of the step `clients`: after a fault, no standby refuses the writes of a client.

use crate::assessment::{Assessment, Finding, Gap, Note, Waiver};
use crate::{Fact, Run};
use labrun_lab::results::clients::{Clients, Sessions};
use labrun_lab::{Text, text};

/// The user of a drill has options instead of a lab.
pub fn assess(clients: &Clients, is_drill: bool) -> Assessment {
    // Earlier versions only listed these clients.
    if !clients.is_watched {
        return Assessment::outside_claim(clients.findings());
    }
    let line = if is_drill { "--tolerate clients" } else { "tolerate: true" }.to_owned();
    let waiver = if clients.is_tolerated { Waiver::Given(line) } else { Waiver::Possible(line) };

    let mut assessment = Assessment::default();
    for standby in &clients.refusing {
        let seen = with_clients_on(&standby.node, standby.text(), clients);
        assessment.add_finding(Finding { seen, repair: Some(repair()), waiver: waiver.clone() });
    }
    for node in &clients.doubtful {
        let untested = with_clients_on(node, doubt(node), clients);
        assessment.add_gap(Gap { untested, waiver: waiver.clone() });
    }

    for sessions in clients.on_standby.iter().filter(|sessions| only_reads(sessions, clients)) {
        let stays = sessions.stays_on_standby();
        assessment.add_outside_claim(text!(
            "{stays}; отклонённых записей там не замечено",
            "{stays}; no refused write was seen there"
        ));
    }
    for former in &clients.not_returned {
        let sentence = clients.has_not_returned(former);
        if clients.unread.is_empty() {
            // It has no work, or it has lost its own machine or address. No cluster can help that.
            assessment.add_outside_claim(sentence);
        } else {
            assessment.add_gap(Gap { untested: sentence, waiver: waiver.clone() });
        }
    }
    assessment
}

/// The notes of a fact, if a step `clients` has recorded it.
pub fn notes(run: &Run, fact: &Fact) -> Vec<Note> {
    fact.clients().map_or_default(|clients| assess(&clients, run.drill.is_some()).notes())
}

fn only_reads(sessions: &Sessions, clients: &Clients) -> bool {
    let is_refusing = clients.refusing.iter().any(|standby| standby.node == sessions.node);
    !is_refusing && !clients.doubtful.contains(&sessions.node)
}

/// A log does not name the client, so all that have stayed on the node are named.
fn with_clients_on(node: &str, sentence: Text, clients: &Clients) -> Text {
    let mut all = vec![sentence];
    all.extend(clients.on_standby.iter().filter(|sessions| sessions.node == node).map(Sessions::stays_on_standby));
    Text::join(&all, "; ")
}

fn repair() -> Text {
    text!(
        "подключайте клиентов через точку входа, которая следует за лидером, или с `target_session_attrs=read-write`, и \
         закрывайте соединение после ошибки 25006",
        "connect clients through an entry point that follows the leader, or with `target_session_attrs=read-write`, and close \
         a connection after the error 25006"
    )
}

fn doubt(node: &str) -> Text {
    text!(
        "неизвестно, отклоняет ли реплика {node} записи: её журнал недоступен, а по операторам клиентов этого не видно; \
         выдайте пользователю labrun роль `pg_read_all_stats` или укажите команду `log` в файле с адресами",
        "it is unknown whether the standby {node} refuses writes: its log is not available, and the statements of its clients \
         do not show it; grant `pg_read_all_stats` to labrun's user, or give a command `log` in an endpoints file"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Verdict;
    use labrun_lab::results::clients::RefusingStandby;

    fn shop() -> Sessions {
        Sessions {
            node: "a".into(),
            on_standby: true,
            user: "u".into(),
            database: "d".into(),
            application: "shop".into(),
            count: 1,
        }
    }

    fn staying() -> Clients {
        Clients { on_standby: vec![shop()], is_watched: true, ..Clients::default() }
    }

    #[test]
    fn a_reader_on_a_standby_passes_and_a_writer_fails_unless_it_is_tolerated() {
        let reader = assess(&staying(), true);
        assert_eq!((reader.verdict(), reader.notes().len()), (Verdict::Pass, 1));

        let mut clients = Clients { refusing: vec![RefusingStandby { node: "a".into(), error: None }], ..staying() };
        let writer = assess(&clients, true);
        let reason = writer.reason().unwrap();
        assert_eq!((writer.verdict(), writer.notes().len()), (Verdict::Fail, 0));
        assert!(reason.en().contains("the client shop") && reason.en().ends_with("`--tolerate clients`)"), "{reason}");

        clients.is_tolerated = true;
        let tolerated = assess(&clients, false);
        assert_eq!(tolerated.verdict(), Verdict::Pass);
        assert!(tolerated.notes()[0].en().starts_with("accepted by `tolerate: true`"));
    }

    #[test]
    fn what_could_not_be_seen_is_inconclusive_except_in_the_run_of_an_earlier_version() {
        let doubtful = Clients { doubtful: vec!["a".into()], ..staying() };
        assert_eq!(assess(&doubtful, true).verdict(), Verdict::Inconclusive);

        let mut gone = Clients { not_returned: vec![shop()], is_watched: true, ..Clients::default() };
        assert_eq!(assess(&gone, true).verdict(), Verdict::Pass);
        gone.unread.push("b".into());
        assert_eq!(assess(&gone, true).verdict(), Verdict::Inconclusive);
        gone.is_watched = false;
        assert_eq!(assess(&gone, true).notes().len(), 1);
    }
}
