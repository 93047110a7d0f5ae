//! A report states only the settings that labrun has written or read, and bases limits and advice only on these.

use labrun::lab::model::Lang;
use labrun::record::Run;
use labrun::record::migration::to_current_form;

use super::{fixture, report};

const ABOUT_HAPROXY: [&str; 4] =
    ["HAProxy `inter`", "HAProxy `rise`", "2 successful health checks", "A shorter `inter`"];

fn stated(run: &Run) -> [bool; 6] {
    let made = report(run, Lang::En);
    assert!(made.failures.is_empty(), "{:?}", made.failures);
    assert!(made.markdown.contains("The outage through HAProxy lasted"));
    let [a, b, c, d] = ABOUT_HAPROXY.map(|words| made.markdown.contains(words));
    [a, b, c, d, made.html.contains("limit from the settings rise"), made.markdown.contains("not read from")]
}

#[test]
fn settings_that_were_not_read_are_neither_stated_nor_used() {
    let mut run = fixture::passed();
    assert_eq!(stated(&run), [true, true, true, true, true, false]);
    run.timing.assumed = ["inter", "rise"].map(str::to_owned).to_vec();
    assert_eq!(stated(&run), [false, false, false, false, false, true]);
}

#[test]
fn the_defaults_in_an_earlier_run_of_a_cluster_without_files_are_not_stated() {
    let mut run = Run { backend: "attached".to_owned(), project: Vec::new(), ..fixture::passed() };
    to_current_form(&mut run);
    assert!(run.timing.assumed.is_empty(), "a run of today says itself what it has assumed");

    let steps = run.parts.iter_mut().flat_map(|part| &mut part.checks).flat_map(|check| &mut check.steps);
    steps.for_each(|step| step.definition = None);
    to_current_form(&mut run);
    assert_eq!(stated(&run), [false, false, false, false, false, true]);
    assert!(!report(&run, Lang::En).markdown.contains("timeout_check_ms"));
}

#[test]
fn the_fault_is_described_without_an_unknown_ttl() {
    let mut run = fixture::passed();
    run.timing.assumed = vec!["ttl".to_owned()];
    let markdown = report(&run, Lang::En).markdown;
    assert!(!markdown.contains("would have expired") && markdown.contains("It acquired the leader key"));
    assert!(!markdown.contains("ttl (30") && !markdown.contains("| `ttl` | 30"), "{markdown}");
}

#[test]
fn a_lab_without_haproxy_has_no_settings_of_it() {
    let mut run = fixture::passed();
    (run.timing.inter_ms, run.timing.fall, run.timing.rise) = (0, 0, 0);
    assert!(!report(&run, Lang::En).markdown.contains("| HAProxy `"));
}
