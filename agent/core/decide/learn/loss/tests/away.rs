//! The store is created again while this node cannot reach it.

use indexmap::IndexMap;

use super::*;

fn members(names: &[&str]) -> IndexMap<String, String> {
    names.iter().map(|name| ((*name).to_owned(), String::new())).collect()
}

/// An asynchronous standby in failsafe mode, whose session was certain to last until `until` when it last read the keys.
fn standby(until: Moment) -> View {
    let mut view = running(replica());
    (view.settings.sync_mode, view.settings.failsafe_mode) = (SyncMode::Off, true);
    let current = std::mem::replace(&mut view.dcs.session_until, until);
    read(&mut view, Moment(EARLIER.0 - 1), |keys| {
        keys.failsafe = Some(Versioned { value: members(&["pg1", "pg2", "pg3"]), version: 9 });
    });
    view.dcs.session_until = current;
    view
}

fn acquires(view: &View) -> bool {
    matches!(wanted(view)[..], [Action::Write(Write::AcquireLeader { .. })])
}

#[test]
fn what_a_node_remembers_lifts_no_limit_of_the_stored_keys() {
    let limits: [fn(&mut Cluster); 2] = [
        |keys| keys.failsafe = Some(Versioned { value: members(&["pg2"]), version: 1 }),
        |keys| keys.status.as_mut().unwrap().value.optime = Lsn(2 * POSITION),
    ];
    for limit in limits {
        let mut view = standby(NOW);
        read(&mut view, EARLIER, |keys| {
            (keys.leader, keys.status.as_mut().unwrap().version) = (None, 1);
            limit(keys);
        });
        let stored = view.dcs.cluster.clone().unwrap();
        for action in wanted(&view) {
            let Action::Write(Write::Status { status, .. }) = action else { panic!("{action:?}") };
            assert!(status.optime >= stored.optime());
            read(&mut view, NOW, |keys| keys.status = Some(Versioned { value: status, version: 2 }));
        }
        answer(&mut view, [None, None]);
        assert_eq!(wanted(&view), []);
    }
}

#[test]
fn after_its_session_may_have_ended_a_node_needs_all_answers_or_a_user() {
    let mut view = standby(EARLIER);
    empty(&mut view, EARLIER, &["pg1"]);
    let mut present = standby(NOW);
    empty(&mut present, EARLIER, &["pg1"]);
    for view in [&mut view, &mut present] {
        (view.facts.loss.status, view.facts.loss.failsafe) = (None, None);
        answer(view, [None, Some((1, POSITION))]);
    }
    assert!(acquires(&present) && !acquires(&view));
    assert!(decide(&view, NOW).status.contains("pg2 does not answer"));
    let mut chosen = view.clone();
    let request = Failover { candidate: Some("pg1".into()), ..Failover::default() };
    read(&mut chosen, NOW, |keys| keys.failover = Some(Versioned { value: request, version: 0 }));
    answer(&mut view, [Some((1, POSITION)), Some((1, POSITION))]);
    assert!(acquires(&view) && acquires(&chosen));
}

#[test]
fn an_earlier_configuration_stays_if_it_has_a_safeguard_that_the_known_one_lacks() {
    let (on, off) = (r#"{"failsafe_mode":true}"#, r#"{"failsafe_mode":false}"#);
    for (earlier, later) in [(on, off), (off, on)] {
        let mut view = running(replica());
        for (text, version) in [(earlier, 5), (later, 6), (earlier, 0)] {
            let value = DynamicConfig::parse(text.as_bytes()).unwrap();
            read(&mut view, NOW, |keys| keys.config = Some(Versioned { value, version }));
        }
        assert_eq!(view.facts.config.value.0["failsafe_mode"], true);
    }
}
