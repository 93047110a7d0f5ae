use super::*;
use crate::history::hand::{acked, rejected, unknown};
use crate::history::{Op, Outcome};
use crate::outage::marks::Observed;
use crate::outage::testing::{outage, timing};
use crate::outage::{Port, Sample, SampleData};
use crate::run::Outage;
use labrun_lab::model::DcsKind;

/// An outage that begins at 1 s with a fault of the leader `a`, and ends with the last mark.
struct Case {
    outage: Outage,
    samples: Vec<Sample>,
    writes: Vec<Op>,
    timing: Timing,
}

fn case(fault: &str, marks: &[(&str, u64)]) -> Case {
    let end = marks.last().unwrap().1 + 10;
    let outage = Outage { fault: fault.to_owned(), ..outage((1_000, end), Some(1_000), marks) };
    Case { outage, samples: vec![], writes: vec![], timing: timing() }.leader(0, "a")
}

impl Case {
    fn saw(mut self, at_ms: u64, seen: SampleData) -> Case {
        self.samples.push(Sample { at_us: at_ms * 1000, seen });
        self
    }

    fn leader(self, at_ms: u64, node: &str) -> Case {
        self.saw(at_ms, SampleData::Keys { leader: Some(node.to_owned()), sync: vec![] })
    }

    fn port(self, at_ms: u64, port: Port) -> Case {
        self.saw(at_ms, SampleData::Port { node: "a".to_owned(), port })
    }

    fn up(self, at_ms: u64, nodes: &[&str]) -> Case {
        let up = Some(nodes.iter().map(|node| (*node).to_owned()).collect());
        self.saw(at_ms, SampleData::Proxy { up, ports: BTreeMap::new() })
    }

    fn with(mut self, change: impl FnOnce(&mut Case)) -> Case {
        change(&mut self);
        self
    }

    fn set(self, name: &str, value: &str) -> Case {
        self.with(|case| case.timing.other.extend([(name.to_owned(), value.to_owned())]))
    }

    fn text(&self) -> String {
        let observed = &Observed { samples: &self.samples, members: &[], dcs: Some(DcsKind::Zookeeper) };
        let all = causes(&Evidence { outage: &self.outage, writes: &self.writes, observed, timing: &self.timing });
        all.iter().map(|(phase, text)| format!("{phase}: {}", text.get(Lang::En))).collect::<Vec<_>>().join("\n")
    }
}

#[test]
fn the_names_of_a_fault_and_a_phase_give_no_cause() {
    for fault in ["stop", "switchover", "restart", "crash", "kill", "isolate", ""] {
        let marks = [
            ("detected", 3_000),
            ("lock_free", 5_000),
            ("lock_taken", 7_000),
            ("promoted", 9_000),
            ("first_ack", 11_000),
        ];
        assert_eq!(case(fault, &marks).text(), "", "{fault}");
        assert_eq!(case(fault, &[marks[0], marks[4]]).text(), "", "{fault}");
    }
}

#[test]
fn a_shutdown_is_blamed_only_for_the_time_that_it_took() {
    let ended =
        |fault, at| case(fault, &[("lock_free", 3_000)]).port(1_000, Port::Refusing).port(at, Port::Closed).text();
    assert_eq!(
        ended("switchover", 1_170),
        "lock_free: PostgreSQL on a had already stopped, but its agent held the leader key for another 1.8 s"
    );
    assert!(ended("switchover", 2_900).contains("took 1.9 s to shut down; if its log shows a long checkpoint"));
    assert_eq!(ended("isolate", 1_170), "");
}

#[test]
fn a_late_restart_differs_from_a_long_recovery() {
    let started = |at| case("crash", &[("first_ack", 9_000)]).port(1_000, Port::Closed).port(at, Port::Refusing).text();
    assert!(started(8_500).contains("started again only after 7.5 s"));
    assert!(started(2_000).contains("took 7.0 s for crash recovery"));
}

#[test]
fn the_lease_is_named_once_and_only_if_the_key_stayed_that_long() {
    let freed = |at| case("kill", &[("detected", 3_000), ("lock_free", at)]);
    let text = freed(28_000).text();
    assert!(text.starts_with("lock_free: the leader key stayed") && text.ends_with("(now 30 s)"), "{text}");
    assert_eq!([6_000, 60_000].map(|at| freed(at).text()), ["", ""]);
    let short = || freed(11_000).with(|case| case.timing.ttl_ms = 20_000);
    assert!(short().text().ends_with("(ttl 20 s); ttl cannot be lower"));
    let quick = freed(28_000).with(|case| case.timing.retry_timeout_ms = 3_000);
    assert!(quick.text().ends_with("reduce ttl, but not below 20 s"));
    assert_eq!(short().set("takeover_after", "10").text(), "");
}

#[test]
fn health_checks_are_named_only_if_their_settings_explain_the_wait() {
    let up = |at| case("stop", &[("proxy_up", at)]);
    assert!(up(6_000).text().contains("2 successful checks"));
    assert!(up(6_000).text().ends_with("reduce inter or rise"));
    assert_eq!(up(20_000).text(), "");
    assert_eq!(up(6_000).with(|case| case.timing.assumed = vec!["rise".to_owned()]).text(), "");
    assert_eq!(up(6_000).set("route", "store").text(), "");
    assert_ne!(up(6_000).set("route", "store").with(|case| case.outage.path += ":other").text(), "");
    assert_eq!(up(6_000).with(|case| case.outage.fault_at_ms = Some(4_500)).text(), "", "mostly before the fault");
}

#[test]
fn writes_fail_while_haproxy_has_both_leaders_up() {
    let down = |leader, at| {
        let case = case("stop", &[("promoted", 1_400), ("proxy_up", 5_700), ("first_ack", 8_700)]);
        let writes = [6_700, 7_700, 8_700].map(|at| rejected(at, "proxy", at, at, "08001")).to_vec();
        Case { writes, ..case.leader(1_300, leader).up(5_700, &["a", "b"]).up(at, &["b"]) }
    };
    let text = down("b", 9_000).text();
    assert!(text.starts_with("first_ack: HAProxy still had the old leader a as up"), "{text}");
    assert!(text.contains("reduce fall (now 3)") && text.contains("\nproxy_up: "), "{text}");
    for other in [down("b", 6_000), down("a", 9_000)] {
        assert!(other.text().starts_with("first_ack: failed attempts: 3, 3 of them"), "{}", other.text());
    }
    assert!(down("b", 9_000).with(|case| case.writes.clear()).text().starts_with("proxy_up"));
}

#[test]
fn clients_that_a_pooler_holds_should_not_give_up_earlier() {
    let writes = vec![unknown(1, "proxy", 1_000, 3_000), acked(2, "proxy", 3_000, 3_010, "b", 2)];
    let held = Case { writes, ..case("kill", &[("first_ack", 3_000)]) };
    assert!(held.text().contains("tcp_user_timeout"));
    assert_eq!(held.with(|case| case.outage.path = "pooler:routed".to_owned()).text(), "");
}

#[test]
fn without_agents_a_standby_waits_for_a_command() {
    let text = case("kill", &[("promoted", 4_000)]).with(|case| case.timing.ttl_ms = 0).text();
    assert!(text.contains("until somebody promotes it"), "{text}");
}

#[test]
fn pgbouncer_is_blamed_only_while_its_server_is_there() {
    let outcome = Outcome::rejected("08P01", "(server_login_retry)");
    let writes = [2_000, 16_000].map(|at| Op { outcome: outcome.clone(), ..unknown(at, "entry:db", at, at) });
    let pooled =
        |case: Case| case.with(|case| (case.writes, case.outage.path) = (writes.to_vec(), "entry:db".to_owned()));
    let restart = || pooled(case("restart", &[("first_ack", 16_300)])).port(1_000, Port::Closed);
    assert!(restart().port(4_600, Port::Other).text().ends_with("reduce its server_login_retry"));
    assert!(restart().port(8_000, Port::Refusing).port(13_000, Port::Other).text().ends_with("not running for 7.0 s"));
    let replaced = pooled(case("switchover", &[("promoted", 1_500), ("first_ack", 16_300)]));
    assert!(replaced.text().contains("leads to the old leader"));
}
