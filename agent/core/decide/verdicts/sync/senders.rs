//! Whether the WAL sender with a member's name is that member's own.
//!
//! PostgreSQL accepts the confirmation of any connection with the right `application_name`: also that of a node of another
//! site, of a logical subscriber or of pg_receivewal.

use crate::cluster::{Cluster, Member};
use crate::config::{SyncMode, standby_name_fault};
use crate::decide::view::{Clash, Server, View, WalSender};

pub fn members_called<'a>(view: &'a View, name: &'a str) -> impl Iterator<Item = &'a Member> {
    let members = view.dcs.cluster.iter().flat_map(|cluster| cluster.members.values());
    members.filter(move |member| member.name.eq_ignore_ascii_case(name))
}

pub fn has_other_upstream(view: &View, name: &str) -> bool {
    let tag = members_called(view, name).find_map(|member| member.data.tags.get("replicatefrom")?.as_str());
    let other = tag.filter(|tag| *tag != view.me.name && !tag.eq_ignore_ascii_case(name));
    other.is_some_and(|other| members_called(view, other).any(|member| member.data.is_running()))
}

/// The clash about `name`. A single sender without a slot is cleared when the member reports WAL that no other has sent.
pub fn clash<'a>(view: &'a View, name: &str) -> Option<&'a Clash> {
    let clash = view.facts.name_clashes.get(&name.to_ascii_lowercase())?;
    let timeline = view.pg.server.as_ref().map(|server| server.timeline);
    let has_received = |member: &Member| {
        reports_streaming(member) && member.data.timeline == timeline && member.data.xlog_location > Some(clash.since)
    };
    let is_cleared = matches!(clash.senders[..], [WalSender { slot: None, .. }])
        && !has_other_upstream(view, name)
        && members_called(view, name).any(has_received);
    (!is_cleared).then_some(clash)
}

/// Whether a member could clear its sender, if only the primary had written something since.
pub fn needs_new_wal(view: &View, server: &Server) -> bool {
    let waits = |(name, clash): (&String, &Clash)| {
        matches!(clash.senders[..], [WalSender { slot: None, .. }])
            && server.written <= clash.since
            && members_called(view, name).any(reports_streaming)
    };
    view.settings.sync_mode != SyncMode::Off && view.facts.name_clashes.iter().any(waits)
}

/// Even the member's slot can be used by somebody else, but then the member does not stream. Old versions of Patroni do not
/// publish that.
pub fn reports_streaming(member: &Member) -> bool {
    member.data.replication_state.as_deref() == Some("streaming")
        || ["1.", "2.", "3.0."].iter().any(|old| member.data.version.starts_with(old))
}

/// Why `name` must not be in `synchronous_standby_names`.
pub fn objection(view: &View, name: &str) -> Option<String> {
    if let Some(fault) = standby_name_fault(name) {
        return Some(format!("its name {fault}"));
    }
    if members_called(view, name).count() > 1 {
        return Some("another member's name differs only in case".into());
    }
    let Some(clash) = clash(view, name) else {
        // A member key is up to one loop behind.
        let since = view.facts.unclaimed_senders.get(&name.to_ascii_lowercase())?;
        let is_overdue = view.pg.observed.since(*since) > view.settings.loop_wait * 2;
        return is_overdue.then(|| "it does not report that it streams, although a WAL sender has its name".into());
    };
    let describe = |WalSender { pid, client_addr, slot, .. }: &WalSender| {
        let (from, slot) = (client_addr.as_deref().unwrap_or("a Unix socket"), slot.as_deref().unwrap_or("none"));
        format!("pid {pid} from {from} (slot: {slot})")
    };
    let senders: Vec<_> = clash.senders.iter().map(describe).collect();
    Some(format!("somebody else may confirm commits in its name, the application_name of {}", senders.join(" and ")))
}

/// What the operator has to know about members that are not synchronous because of their names.
pub fn name_warnings(view: &View) -> Vec<String> {
    let is_in_force = |_: &&Cluster| view.pg.is_primary() && view.settings.sync_mode != SyncMode::Off;
    let members = view.dcs.cluster.iter().filter(is_in_force).flat_map(|cluster| cluster.members.values());
    let standbys = members.filter(|member| member.name != view.me.name && member.data.may_be_synchronous());
    standbys
        .filter_map(|it| Some(format!("{} cannot be synchronous: {}", it.name, objection(view, &it.name)?)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Lsn;
    use crate::cluster::{MemberData, Sync};
    use crate::decide::actions::sync::next_step;
    use crate::decide::testing::*;
    use crate::decide::verdicts::sync::in_force::names_without_standbys;
    use crate::decide::{Action, Chore, Write};

    fn sender(pid: i32, name: &str, slot: Option<&str>) -> WalSender {
        let usual = primary().pg.server.unwrap().wal_senders.remove(0);
        WalSender { pid, application_name: name.into(), slot: slot.map(Into::into), ..usual }
    }

    fn own() -> WalSender {
        sender(1, "pg2", Some("pg2"))
    }

    fn observe(view: &mut View, senders: &[WalSender]) -> Option<Action> {
        let server = Server { wal_senders: senders.to_vec(), ..view.pg.server.clone().unwrap() };
        view.learn_server(server.clone(), NOW);
        next_step(view, view.dcs.cluster.as_ref().unwrap(), &server).action
    }

    fn key(standbys: &[&str]) -> Option<Action> {
        Some(Write::Sync { sync: Sync::new("pg1", standbys.iter().map(ToString::to_string)), version: Some(0) }.into())
    }

    fn pg2(view: &mut View) -> &mut MemberData {
        &mut view.dcs.cluster.as_mut().unwrap().members["pg2"].data
    }

    #[test]
    fn a_member_leaves_the_key_if_another_sender_has_its_name() {
        for other in [sender(2, "pg2", None), sender(2, "PG2", Some("feed"))] {
            for senders in [vec![own(), other.clone()], vec![other]] {
                let mut view = primary();
                view.settings.sync_mode = SyncMode::On { strict: true };
                assert_eq!(observe(&mut view, &senders), key(&[]));
                assert!(name_warnings(&view)[0].contains("pid 2"));
                assert!(!names_without_standbys(&view).contains("pg2"));
            }
        }
    }

    #[test]
    fn senders_that_cannot_confirm_in_its_name_are_ignored() {
        let copy = WalSender { flushed: Lsn(0), ..sender(2, "pg2", None) };
        let attempt = WalSender { state: "startup".into(), ..sender(3, "pg2", None) };
        assert_eq!(observe(&mut primary(), &[own(), copy, attempt, sender(4, "backup", None)]), None);
    }

    #[test]
    fn the_other_standbys_leave_too_because_the_sender_has_confirmed_in_their_place() {
        let modes = [(SyncMode::On { strict: false }, 0, "2"), (SyncMode::Quorum { strict: false }, 1, "ANY 1")];
        for (mode, quorum, count) in modes {
            let mut view = primary();
            add_member(&mut view, "pg3", "127.0.1.3");
            view.settings.sync_mode = mode;
            view.pg.server.as_mut().unwrap().sync_names = format!("{count} (pg2,pg3)");
            set_sync(&mut view, Sync { quorum, ..Sync::new("pg1", ["pg2".into(), "pg3".into()]) });
            assert_eq!(observe(&mut view, &[own(), sender(2, "pg2", None), sender(3, "pg3", Some("pg3"))]), key(&[]));
        }
    }

    #[test]
    fn even_after_a_short_clash_the_member_has_to_reach_a_new_position() {
        let mut view = primary();
        observe(&mut view, &[own(), sender(2, "pg2", None)]);
        assert_eq!(observe(&mut view, &[own()]), key(&[]));
        set_sync(&mut view, Sync::new("pg1", []));
        let chore = Chore::SyncNames("pg2".into());
        assert_eq!(observe(&mut view, &[own()]), Some(chore.clone().into()));
        view.learn_chore_done(&chore, Some(Lsn(POSITION + 1)));
        assert_eq!(observe(&mut view, &[own()]), None);
        assert_eq!(observe(&mut view, &[WalSender { flushed: Lsn(POSITION + 1), ..own() }]), key(&["pg2"]));
    }

    #[test]
    fn without_slots_the_remaining_sender_counts_when_the_member_reports_newer_wal() {
        let mut view = primary();
        view.settings.use_slots = false;
        let senders = [sender(1, "pg2", None), sender(2, "pg2", None)];
        assert_eq!(observe(&mut view, &senders[..1]), None);
        assert_eq!(observe(&mut view, &senders), key(&[]));
        view.pg.server.as_mut().unwrap().written = Lsn(POSITION + 5);
        for (received, counts) in [(5, false), (6, true)] {
            pg2(&mut view).xlog_location = Some(Lsn(POSITION + received));
            observe(&mut view, &senders[1..]);
            assert_eq!(objection(&view, "pg2").is_none(), counts);
        }
        add_member(&mut view, "pg3", "127.0.1.3");
        pg2(&mut view).tags.insert("replicatefrom".into(), "pg3".into());
        observe(&mut view, &senders[1..]);
        assert!(objection(&view, "pg2").is_some());
    }

    #[test]
    fn an_idle_leader_writes_the_wal_that_it_waits_for() {
        let (mut view, senders) = (primary(), [sender(1, "pg2", None)]);
        set_sync(&mut view, Sync::new("pg1", []));
        view.pg.server.as_mut().unwrap().sync_names.clear();
        assert_eq!(observe(&mut view, &senders), Some(Chore::WriteWal.into()));
        view.pg.server.as_mut().unwrap().written = Lsn(POSITION + 8);
        assert_eq!(observe(&mut view, &senders), None);
    }

    #[test]
    fn a_standby_stays_in_the_key_while_the_primary_does_not_answer() {
        let mut view = primary();
        pg2(&mut view).replication_state = None;
        view.learn_silence(NOW);
        assert_eq!(wanted(&view), []);
    }

    #[test]
    fn the_sender_of_a_member_that_does_not_stream_is_not_its_own() {
        let mut view = primary();
        pg2(&mut view).replication_state = None;
        assert_eq!(observe(&mut view, &[own()]), key(&[]));
        assert!(name_warnings(&view).is_empty());
        view.pg.observed = NOW + view.settings.loop_wait * 3;
        assert!(name_warnings(&view)[0].contains("does not report that it streams"));
        pg2(&mut view).version = "2.1.4".into();
        assert_eq!(observe(&mut view, &[own()]), None);
    }

    #[test]
    fn names_that_postgresql_changes_or_confuses_are_reported() {
        let mut view = primary();
        for name in [&"x".repeat(63), "pg-3.example"] {
            add_member(&mut view, name, "127.0.1.3");
        }
        assert!(name_warnings(&view).is_empty());
        for name in [&"x".repeat(64), "узел", "*", "a,b", "PG2"] {
            add_member(&mut view, name, "127.0.1.4");
            assert!(name_warnings(&view).iter().any(|warning| warning.starts_with(name)), "{name}");
        }
        assert_eq!(observe(&mut view, &[own()]), key(&[]));
    }
}
