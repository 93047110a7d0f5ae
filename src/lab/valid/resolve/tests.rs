use super::*;
use crate::library::builtin;
use crate::model::FaultKind;
use crate::{Code, Loaded, load_changed, load_text, with_checks_of};

/// The lab of `init --from cluster` with these replacements.
fn text(edits: &[(&str, &str)]) -> String {
    edits.iter().fold(builtin("templates/init/cluster.yaml").unwrap().to_owned(), |text, (from, to)| {
        assert!(text.contains(from), "{from}");
        text.replacen(from, to, 1)
    })
}

fn cluster(edits: &[(&str, &str)]) -> Loaded {
    load_text("mine", &text(edits)).unwrap()
}

fn param(loaded: &Loaded, part: &str, name: &str) -> Value {
    loaded.lab.part(part).unwrap().checks[0].params[name].clone()
}

const ASYNCHRONOUS: (&str, &str) = ("synchronous_mode: true", "synchronous_mode: false");

#[test]
fn defaults_follow_the_topology_and_an_explicit_parameter_wins() {
    let quorum = cluster(&[("mode: true", "mode: quorum, postgresql: {use_slots: false}")]);
    assert_eq!(
        (param(&quorum, "ready", "sync_route"), param(&quorum, "rejoin", "slots")),
        (json!("/quorum"), json!(false))
    );
    assert_eq!(param(&cluster(&[ASYNCHRONOUS]), "failover", "synchronous"), false);
    let explicit = cluster(&[("use: cluster-ready", "use: cluster-ready, with: {sync_standbys: 0}")]);
    assert_eq!(
        (param(&explicit, "ready", "sync_standbys"), param(&explicit, "ready", "at_least")),
        (json!(0), json!(false))
    );
}

#[test]
fn a_step_that_changes_the_mode_changes_later_defaults() {
    let step = "{operate: {do: configure, on: leader, set: {synchronous_mode: true}, expect_status: 200}}";
    let part = format!("  - {{id: change, title: T, steps: [{step}]}}\n  - {{id: failover");
    let loaded = cluster(&[ASYNCHRONOUS, ("  - {id: failover", &part)]);
    assert_eq!(
        (param(&loaded, "ready", "sync_standbys"), param(&loaded, "failover", "synchronous")),
        (json!(0), json!(true))
    );
}

const NO_PRESET: (&str, &str) = ("preset: ha", "");
const TASK: (&str, &str) =
    ("parts:", "questions: [{id: mistake, ask: 'Which setting in lab.yaml was wrong?'}, {id: why, ask: B}]\nparts:");

#[test]
fn the_names_of_questions_do_not_change_the_checks() {
    let own_words = cluster(&[ASYNCHRONOUS, NO_PRESET, TASK, ("Which setting in lab.yaml", "What")]);
    for loaded in [own_words, cluster(&[ASYNCHRONOUS, TASK])] {
        assert_eq!(param(&loaded, "failover", "synchronous"), json!(false));
    }
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("lab.yaml"), text(&[NO_PRESET, TASK])).unwrap();
    assert!(crate::validate(dir.path().to_str().unwrap()).summary.unwrap().contains("`expects`"));
}

#[test]
fn the_system_under_test_does_not_decide() {
    let dir = tempfile::tempdir().unwrap();
    let write = |name: &str, text: String| {
        std::fs::write(dir.path().join(name), text).unwrap();
        dir.path().join(name).display().to_string()
    };
    let (right, wrong) = (write("right.yaml", text(&[])), write("wrong.yaml", text(&[ASYNCHRONOUS])));
    let graded = with_checks_of(cluster(&[ASYNCHRONOUS]), &right).unwrap();
    assert!(graded.lab.parts.iter().all(|part| !part.checks[0].hidden));
    let mutant = load_changed(&wrong, &cluster(&[]).lab.file).unwrap();
    let task = cluster(&[ASYNCHRONOUS, ("topology:", "expects: {mode: synchronous}\ntopology:")]);
    let released_task = cluster(&[ASYNCHRONOUS, NO_PRESET, TASK]);
    assert!(task.warnings.is_empty() && released_task.warnings.is_empty(), "a warning would name the correction");
    for loaded in [graded, mutant, task, released_task] {
        assert_eq!(
            (param(&loaded, "ready", "sync_standbys"), param(&loaded, "failover", "synchronous")),
            (json!(1), json!(true))
        );
    }
}

#[test]
fn steps_that_the_parameters_rule_out_need_nothing() {
    let haproxy = ("    haproxy: {kind: haproxy, publish: {sql: 5000}}\n", "");
    let direct = cluster(&[haproxy, ("use: routing", "use: switchover")]);
    assert!(!json!(*direct.lab.parts[3].checks[0].check).to_string().contains("\"haproxy\""));
    let has_isolation = |loaded: &Loaded| loaded.lab.faults().any(|kind| kind == FaultKind::Isolate);
    assert!(!has_isolation(&direct) && has_isolation(&cluster(&[("fault: stop", "fault: isolate")])));
    for (edit, code) in [(haproxy, Code::MissingKind), (("fault: stop", "fault: pause"), Code::UnknownValue)] {
        assert_eq!(load_text("mine", &text(&[edit])).unwrap_err().diagnostics[0].code, code);
    }
}

#[test]
fn a_condition_whose_when_depends_on_the_run_includes_it() {
    let conditions = json!([{"holds": "a", "when": "b"}, {"holds": "c", "when": "params.no"}]);
    let step = json!({"cluster": {}, "expect": conditions, "never": conditions});
    let step = with_conditions(serde_json::from_value(step).unwrap(), &json!({"params": {"no": false}}));
    assert_eq!(Vec::from_iter(step.conditions()), ["not (b) or (a)", "(b) and (a)"]);
}

#[test]
fn the_node_that_rejoins_is_the_last_old_leader() {
    assert_eq!(param(&cluster(&[]), "rejoin", "node"), "{{ checks.failover.old_leader }}");
    let renamed = cluster(&[("use: failover", "use: failover, id: first-fault")]);
    assert_eq!(param(&renamed, "rejoin", "node"), "{{ checks['first-fault'].old_leader }}");
    let alone = text(&[("use: failover, with: {fault: stop}", "use: routing, id: other")]);
    assert_eq!(load_text("mine", &alone).unwrap_err().diagnostics[0].code, Code::MissingParam);
}

#[test]
fn a_check_that_cannot_pass_is_reported_with_both_lines() {
    for (edits, lines) in [
        (vec![("pg-2: {kind: postgres", "pg-2: {kind: postgres, patroni: {tags: {nofailover: true}}")], [18, 12]),
        (vec![("mode: true", "mode: true, synchronous_mode_strict: true")], [18, 8]),
        (vec![ASYNCHRONOUS, ("use: cluster-ready", "use: cluster-ready, with: {sync_standbys: 1}")], [15, 8]),
    ] {
        let [warning] = &cluster(&edits).warnings[..] else { panic!("{edits:?}") };
        let line = |(span, _): &(std::ops::Range<usize>, _)| warning.file.as_ref().unwrap().position(span.start).0;
        assert_eq!((warning.code, Vec::from_iter(warning.labels.iter().map(line))), (Code::CannotPass, lines.to_vec()));
    }
}
