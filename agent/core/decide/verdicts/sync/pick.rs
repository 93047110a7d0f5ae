//! Selects the standbys that may be synchronous, the best first (like Patroni's `_ReplicaList`).

use crate::cluster::{Cluster, Lsn, Member};
use crate::decide::verdicts::failover;
use crate::decide::verdicts::sync::names::Names;
use crate::decide::verdicts::sync::{cross_site, senders};
use crate::decide::view::{View, WalSender};

/// A standby that streams from this node and may be synchronous.
pub struct Able<'a> {
    pub member: &'a Member,
    /// Its WAL position, according to the level of `synchronous_commit`.
    pub position: Lsn,
    /// Its current state in PostgreSQL: async, potential, quorum or sync.
    sync_state: &'a str,
}

impl Able<'_> {
    pub fn is_sync(&self) -> bool {
        self.sync_state == "sync"
    }
}

/// All suitable standbys, ordered by priority, then current synchronous state, then WAL position. Nodes that may not
/// become the leader come last. Standbys that lag too far behind, or that should stream from another standby, are
/// excluded. `synchronous_cross_site` can exclude more, and takes precedence over the priority.
pub fn able<'a>(view: &'a View, cluster: &'a Cluster, written: Lsn, senders: &'a [WalSender]) -> Vec<Able<'a>> {
    let eligible = |member: &&Member| {
        !member.name.eq_ignore_ascii_case(&view.me.name) && member.data.is_running() && member.data.may_be_synchronous()
    };
    let members: Vec<_> = cluster.members.values().filter(eligible).collect();
    let member = |name: &str| members.iter().find(|member| member.name.eq_ignore_ascii_case(name)).copied();
    let streams = |sender: &&WalSender| sender.state == "streaming" && sender.flushed > Lsn(0);
    let connected: Names = senders.iter().filter(streams).map(|sender| &sender.application_name).collect();
    let mut able: Vec<_> = senders
        .iter()
        .filter(streams)
        .filter_map(|sender| {
            let member = member(&sender.application_name)?;
            Some(Able { member, position: position(view, sender), sync_state: &sender.sync_state })
        })
        // A connection reports no position at first, and that of a backup program may never do so.
        .filter(|able| able.position > Lsn(0) && !cascades(&members, &connected, able.member))
        .filter(|able| senders::reports_streaming(able.member) && senders::objection(view, &able.member.name).is_none())
        .collect();
    able.sort_by_key(|able| {
        let data = &able.member.data;
        std::cmp::Reverse((data.may_lead(), data.sync_priority(), rank(able.sync_state), able.position))
    });
    if let Some(limit) = view.settings.maximum_lag_on_syncnode {
        // A single standby is compared with the primary, because otherwise its lag would always be zero, even if it
        // hangs.
        let newest = match able.as_slice() {
            [_] => written,
            able => able.iter().map(|able| able.position).max().unwrap_or_default(),
        };
        able.retain(|able| newest.since(able.position) <= limit);
    }
    able.retain(|able| cross_site::allows(view, able.member.data.site.as_deref()));
    // Commits would wait for a lost machine until its member key expires. Its agent's silence is only a reason to replace
    // it, and never to do without a synchronous standby.
    let responds = |able: &Able| {
        let name = &able.member.name;
        !view.facts.succession.is_unresponsive(name) && !failover::is_silent_voter(view, cluster, name)
    };
    if able.iter().filter(|able| responds(able)).count() >= view.settings.sync_node_count {
        able.retain(responds);
    }
    arranged_by_site(view, able)
}

fn arranged_by_site<'a>(view: &View, mut able: Vec<Able<'a>>) -> Vec<Able<'a>> {
    let arranged = cross_site::arrange(view, able.iter().map(|able| able.member).collect());
    let place = |able: &Able| arranged.iter().position(|member| member.name == able.member.name);
    able.retain(|able| place(able).is_some());
    able.sort_by_key(place);
    able
}

/// The position up to which a commit waits for a standby, according to the level of `synchronous_commit`.
fn position(view: &View, sender: &WalSender) -> Lsn {
    match view.settings.parameters.get("synchronous_commit").map(String::as_str) {
        Some("remote_apply") => sender.replayed,
        Some("remote_write") => sender.written,
        _ => sender.flushed,
    }
}

fn rank(sync_state: &str) -> u8 {
    match sync_state {
        "sync" => 3,
        "quorum" => 2,
        "potential" => 1,
        _ => 0,
    }
}

/// Whether `member` streams from this node only temporarily: the tag `replicatefrom` names a standby that is connected.
fn cascades(members: &[&Member], connected: &Names, member: &Member) -> bool {
    let upstream = |member: &Member| {
        let name = member.data.tags.get("replicatefrom")?.as_str()?.to_owned();
        members.iter().find(|member| member.name.eq_ignore_ascii_case(&name)).copied()
    };
    let mut next = upstream(member);
    // A chain is no longer than the number of members; a loop of such tags is ignored.
    for _ in members {
        let Some(member) = next else { return false };
        next = match member.data.tags.get("replicatefrom") {
            None => return connected.contains(&member.name),
            Some(_) => upstream(member),
        };
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::CrossSite;
    use crate::decide::testing::*;

    /// pg1 is the leader; pg2, pg3 and pg4 stream from it.
    fn three() -> View {
        let mut view = primary();
        for (name, host) in [("pg3", "127.0.1.3"), ("pg4", "127.0.1.4")] {
            add_member(&mut view, name, host);
        }
        let server = view.pg.server.as_mut().unwrap();
        let first = WalSender {
            sync_state: "async".into(),
            written: Lsn(POSITION),
            replayed: Lsn(POSITION),
            ..server.wal_senders[0].clone()
        };
        server.wal_senders =
            ["pg2", "pg3", "pg4"].map(|name| WalSender { application_name: name.into(), ..first.clone() }).into();
        view
    }

    fn sender<'a>(view: &'a mut View, name: &str) -> &'a mut WalSender {
        let senders = &mut view.pg.server.as_mut().unwrap().wal_senders;
        senders.iter_mut().find(|sender| sender.application_name == name).unwrap()
    }

    fn tag(view: &mut View, name: &str, tag: &str, value: serde_json::Value) {
        view.dcs.cluster.as_mut().unwrap().members[name].data.tags.insert(tag.into(), value);
    }

    fn names(view: &View) -> Vec<String> {
        let server = view.pg.server.as_ref().unwrap();
        let able = able(view, view.dcs.cluster.as_ref().unwrap(), server.written, &server.wal_senders);
        able.iter().map(|able| able.member.name.clone()).collect()
    }

    #[test]
    fn standbys_are_ordered_by_priority_state_and_position_with_nofailover_last() {
        let mut view = three();
        sender(&mut view, "pg3").flushed = Lsn(POSITION + 1);
        assert_eq!(names(&view), ["pg3", "pg2", "pg4"]);
        sender(&mut view, "pg4").sync_state = "potential".into();
        assert_eq!(names(&view), ["pg4", "pg3", "pg2"]);
        tag(&mut view, "pg2", "sync_priority", 2.into());
        assert_eq!(names(&view), ["pg2", "pg4", "pg3"]);
        tag(&mut view, "pg2", "nofailover", true.into());
        assert_eq!(names(&view), ["pg4", "pg3", "pg2"]);
        tag(&mut view, "pg4", "nosync", true.into());
        assert_eq!(names(&view), ["pg3", "pg2"]);
        tag(&mut view, "pg3", "sync_priority", 0.into());
        assert_eq!(names(&view), ["pg2"]);
        // If the tags conflict, the boolean one is used.
        tag(&mut view, "pg3", "nosync", false.into());
        assert_eq!(names(&view), ["pg3", "pg2"]);
    }

    #[test]
    fn the_level_of_synchronous_commit_determines_the_position() {
        let mut view = three();
        let mut newest = |level: &str, written: u64, flushed: u64, replayed: u64| {
            view.settings.parameters.insert("synchronous_commit".into(), level.into());
            let sender = sender(&mut view, "pg4");
            (sender.written, sender.flushed, sender.replayed) = (Lsn(written), Lsn(flushed), Lsn(replayed));
            names(&view)[0].clone()
        };
        assert_eq!(newest("on", 0, POSITION + 1, 0), "pg4");
        assert_eq!(newest("remote_write", POSITION + 1, 1, 0), "pg4");
        assert_eq!(newest("remote_apply", 0, 1, POSITION + 1), "pg4");
        assert_eq!(newest("remote_apply", 0, POSITION + 1, 0), "pg2");
    }

    #[test]
    fn lag_is_relative_to_the_best_standby_or_with_a_single_one_to_the_primary() {
        let mut view = three();
        view.settings.maximum_lag_on_syncnode = Some(10);
        sender(&mut view, "pg2").flushed = Lsn(POSITION - 11);
        assert_eq!(names(&view), ["pg3", "pg4"]);
        view.pg.server.as_mut().unwrap().wal_senders.truncate(1);
        assert!(names(&view).is_empty());
        sender(&mut view, "pg2").flushed = Lsn(POSITION - 10);
        assert_eq!(names(&view), ["pg2"]);
    }

    #[test]
    fn a_standby_that_should_stream_from_another_one_is_not_selected() {
        let mut view = three();
        tag(&mut view, "pg4", "replicatefrom", "pg3".into());
        assert_eq!(names(&view), ["pg2", "pg3"]);
        tag(&mut view, "pg3", "replicatefrom", "pg2".into());
        assert_eq!(names(&view), ["pg2"]);
        // While the upstream in its tag is not available, it streams from the leader like any other standby.
        sender(&mut view, "pg2").state = "catchup".into();
        assert_eq!(names(&view), ["pg3", "pg4"]);
        tag(&mut view, "pg3", "replicatefrom", "pg4".into());
        assert_eq!(names(&view), ["pg3", "pg4"]);
    }

    #[test]
    fn names_are_compared_without_case() {
        let mut view = three();
        sender(&mut view, "pg3").application_name = "PG3".into();
        assert_eq!(names(&view), ["pg2", "pg3", "pg4"]);
    }

    #[test]
    fn a_connection_with_the_leaders_own_name_is_not_selected() {
        let mut view = three();
        sender(&mut view, "pg2").application_name = "pg1".into();
        assert_eq!(names(&view), ["pg3", "pg4"]);
    }

    #[test]
    fn a_connection_that_has_reported_no_position_is_not_selected() {
        let mut view = three();
        sender(&mut view, "pg2").flushed = Lsn(0);
        assert_eq!(names(&view), ["pg3", "pg4"]);
    }

    /// pg1 and pg2 are at the site a, pg3 and pg4 at b.
    fn on_two_sites(setting: CrossSite) -> View {
        let mut view = three();
        view.settings.cross_site = setting;
        for (name, site) in [("pg1", "a"), ("pg2", "a"), ("pg3", "b"), ("pg4", "b")] {
            set_site(&mut view, name, Some(site));
        }
        view
    }

    #[test]
    fn synchronous_cross_site_selects_and_orders_the_standbys() {
        let picked = |setting, count| {
            let mut view = on_two_sites(setting);
            view.settings.sync_node_count = count;
            names(&view).join(" ")
        };
        assert_eq!(picked(CrossSite::Any, 1), "pg2 pg3 pg4");
        assert_eq!(picked(CrossSite::LocalOnly, 2), "pg2");
        assert_eq!(picked(CrossSite::RemoteOnly, 3), "pg3 pg4");
        assert_eq!(picked(CrossSite::PreferLocal, 1), "pg2");
        assert_eq!(picked(CrossSite::PreferLocal, 2), "pg2 pg3");
        assert_eq!(picked(CrossSite::PreferRemote, 1), "pg3 pg4");
        assert_eq!(picked(CrossSite::PreferRemote, 3), "pg3 pg4 pg2");
        assert_eq!(picked(CrossSite::Balanced, 2), "pg3 pg2 pg4");
    }

    #[test]
    fn a_preferred_standby_that_may_not_lead_comes_after_the_reserve() {
        let mut view = on_two_sites(CrossSite::PreferLocal);
        tag(&mut view, "pg2", "nofailover", true.into());
        assert_eq!(names(&view), ["pg3", "pg2"]);
    }

    #[test]
    fn a_preference_takes_a_standby_without_a_site_rather_than_none() {
        let mut view = on_two_sites(CrossSite::PreferRemote);
        set_site(&mut view, "pg3", None);
        set_site(&mut view, "pg4", None);
        assert_eq!(names(&view), ["pg2"]);
        set_site(&mut view, "pg2", None);
        assert_eq!(names(&view), ["pg2"]);
    }

    #[test]
    fn a_standby_without_a_site_is_neither_local_nor_remote() {
        let mut view = on_two_sites(CrossSite::RemoteOnly);
        set_site(&mut view, "pg3", None);
        assert_eq!(names(&view), ["pg4"]);
        view.settings.cross_site = CrossSite::Balanced;
        assert_eq!(names(&view), ["pg4", "pg2", "pg3"]);
    }
}
