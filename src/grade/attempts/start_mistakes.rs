//! Which errors in the files can explain that a project does not start. A wrong health check
//! is no reason for a build to fail.

use labrun_lab::Code;
use labrun_lint::{Component, Effect};

use labrun_lab::{Text, text};
use labrun_record::Run;

use super::first_leader::code_of_one_node;
use crate::mark::{Mistake, Outcome};

/// The rules about a start that depends on chance, or on what the isolated copy changes.
const NOT_TESTED: [&str; 4] = ["proxy-starts-first", "data-in-host-folder", "shared-data-directory", "fixed-address"];

/// Removes the errors by which a part of the cluster cannot start, after a run in which all have started and passed.
pub fn withdraw_disproved(outcome: &mut Outcome, run: &Run) {
    let has_proxy = run.nodes.iter().any(|node| node.service.kind() == "haproxy");
    let is_disproved = |mistake: &mut Mistake| {
        let is_about_start =
            mistake.rule().is_some_and(|it| it.effect == Effect::Start && !NOT_TESTED.contains(&it.name));
        let has_run = run.has_postgres()
            && (mistake.component == Component::Cluster || (mistake.component == Component::Proxy && has_proxy));
        !mistake.is_warning
            && is_about_start
            && has_run
            && !is_hidden_by_isolation(mistake)
            && code_of_one_node(&[&*mistake]).is_none()
    };
    for Mistake { code, file, line, .. } in outcome.mistakes.extract_if(.., is_disproved) {
        let place = file.zip(line).map(|(file, line)| format!(" ({file}:{line})")).unwrap_or_default();
        outcome.notes.push(text!(
            "ошибка {code}{place} снята: проект запустился и прошёл проверки",
            "the error {code}{place} is withdrawn: the project started and passed the checks"
        ));
    }
}

/// Whether Compose can reject the project, or a build for the cluster can fail, because of this error.
pub fn can_prevent_build(mistake: &Mistake) -> bool {
    has_effect_by(mistake, Effect::Build)
}

/// Whether a container of the cluster can be missing or end because of this error.
pub fn can_prevent_start(mistake: &Mistake) -> bool {
    has_effect_by(mistake, Effect::Start)
}

/// Whether the cluster can lack a leader or a standby because of this error.
pub fn can_prevent_replication(mistake: &Mistake) -> bool {
    has_effect_by(mistake, Effect::Replication)
}

/// Whether the error is about a port of the host, which the copy does not publish.
pub fn is_hidden_by_isolation(mistake: &Mistake) -> bool {
    mistake.rule().is_some_and(|rule| rule.code == Code::HostPort)
}

/// Why a pass proves too little, if no published port leads to HAProxy's entry point.
pub fn dead_end_reason(errors: &[&Mistake]) -> Option<Text> {
    let error = errors.iter().find(|error| error.rule().is_some_and(|rule| rule.name == "entry-port-not-published"))?;
    Some(text!(
        "из-за ошибки {} клиенты не попадут в HAProxy, а к копии labrun подключается без опубликованных портов",
        "the error {} keeps clients from reaching HAProxy, but labrun reaches the copy without published ports",
        error.code
    ))
}

/// Whether the error stops the copy at this stage or before. One without a rule is about a file that cannot be used.
fn has_effect_by(mistake: &Mistake, stage: Effect) -> bool {
    let effect = mistake.rule().map_or(Effect::Build, |rule| rule.effect);
    effect <= stage && mistake.component == Component::Cluster && !is_hidden_by_isolation(mistake)
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn a_pass_is_in_doubt_if_clients_cannot_reach_the_proxy() {
        for (rule, is_in_doubt) in [("entry-port-not-published", true), ("port-without-listener", false)] {
            let stored =
                serde_json::json!({"code": "LR0717", "rule": rule, "is_warning": false, "message": "", "excerpt": []});
            let mistake: Mistake = serde_json::from_value(stored).unwrap();
            assert_eq!(dead_end_reason(&[&mistake]).is_some(), is_in_doubt, "{rule}");
        }
    }

    #[test]
    fn an_error_explains_only_the_failures_that_it_can_cause() {
        let explains = |rule: &str, component| {
            let stored =
                serde_json::json!({"code": "", "rule": rule, "is_warning": false, "message": "", "excerpt": []});
            let mistake = Mistake { component, ..serde_json::from_value(stored).unwrap() };
            [can_prevent_build, can_prevent_start, can_prevent_replication].map(|explains| explains(&mistake))
        };
        assert_eq!(explains("image-withdrawn", Component::Proxy), [false; 3]);
        assert_eq!(explains("image-withdrawn", Component::Other), [false; 3]);
        assert_eq!(explains("image-withdrawn", Component::Cluster), [true; 3]);
        assert_eq!(explains("runs-as-root", Component::Cluster), [false, true, true]);
        assert_eq!(explains("hba-rejects-replicas", Component::Cluster), [false, false, true]);
        assert_eq!(explains("port-published-twice", Component::Cluster), [false; 3], "no ports are published");
    }
}
