//! Turns the outcomes of an attempt's checks, and the doubts about it, into points. A student loses a point only for a
//! failure that was seen, and that no doubt can explain.

use labrun_lab::model::Text;
use labrun_record::StepOutcome;

/// What an attempt has shown about one check. A project that does not start has a single one, without an answer.
#[derive(Debug, Clone)]
pub struct Checked {
    /// The points that it has given.
    pub points: u32,
    /// Why it did not pass; none if it passed or was skipped.
    pub failure: Option<Failure>,
}

/// The step at which a check has ended.
#[derive(Debug, Clone)]
pub struct Failure {
    /// What it has seen.
    pub outcome: StepOutcome,
    /// The nodes on which its result depends; none if it can be any.
    pub nodes: Option<Vec<String>>,
    /// Whether a fault was injected before.
    pub follows_fault: bool,
}

/// A reason why the project itself may behave differently.
#[derive(Debug, Clone)]
pub struct Doubt {
    /// What it can explain.
    pub explains: Explains,
    /// The reason, for people.
    pub text: Text,
}

/// The results that a doubt can explain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Explains {
    /// Any pass: the copy allows something that the author's computer may not.
    Pass,
    /// Any failure with these nodes: labrun may have taken the wrong container or port for them.
    Choice(Vec<String>),
    /// A wrong or missing answer of these nodes.
    AnswersOf(Vec<String>),
    /// The same for all nodes, because each one can depend on the node in doubt.
    Answers,
}

impl Explains {
    /// A doubt with this reason.
    pub fn because(self, text: Text) -> Doubt {
        Doubt { explains: self, text }
    }

    fn covers(&self, check: &Checked) -> bool {
        let involves = |failure: &Failure, nodes: &[String]| {
            failure.nodes.as_ref().is_none_or(|own| own.iter().any(|node| nodes.contains(node)))
        };
        match (self, &check.failure) {
            (Explains::Pass, _) => check.points > 0,
            (_, None) => false,
            (Explains::Choice(nodes), Some(failure)) => involves(failure, nodes),
            (Explains::AnswersOf(nodes), Some(failure)) => !failure.outcome.is_in_files() && involves(failure, nodes),
            (Explains::Answers, Some(failure)) => !failure.outcome.is_in_files(),
        }
    }
}

/// What an attempt has found out. The failure that proves least decides.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Finding {
    /// All checks passed.
    Passed,
    /// A check failed before any fault, or in the files.
    Failed(Evidence),
    /// A check failed after a fault, so another run can have another result.
    FailedAfterFault(Evidence),
    /// The project or one of its services did not start, or it failed without a single point for its checks.
    NothingWorks(Evidence),
    /// The machine failed, a check could not decide, or the result depends on which node became the first leader.
    Undecided,
    /// labrun cannot run or judge a file, however often it tries.
    Unsupported,
}

/// What was seen of a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Evidence {
    /// Nothing that labrun or the isolation cannot have caused.
    None,
    /// A node did not work, or its answer was still wrong at the time limit.
    Symptom,
    /// Each failure is in the files, or is a wrong answer that came at once and before any fault.
    WrongAnswer,
}

impl Finding {
    /// Whether neither load nor chance can have caused it.
    pub fn is_wrong_answer(self) -> bool {
        matches!(self, Finding::Failed(Evidence::WrongAnswer) | Finding::NothingWorks(Evidence::WrongAnswer))
    }
}

/// What an attempt shows besides the outcomes of its steps.
#[derive(Debug, Clone, Copy, Default)]
pub struct Circumstances {
    /// The project has not started, or has no points.
    pub has_nothing_working: bool,
    /// Its nodes run, and their answers depend on neither the Internet nor the timing of agents.
    pub is_steady: bool,
    /// A node was seen to fail.
    pub has_symptom: bool,
}

/// Assesses one attempt. [`super::decide`] says whether another one is needed.
pub fn assess(checks: &[Checked], circumstances: Circumstances) -> Finding {
    let failures = Vec::from_iter(checks.iter().filter_map(|check| check.failure.as_ref()));
    let has = |outcome| failures.iter().any(|failure| failure.outcome == outcome);
    if has(StepOutcome::Unsupported) {
        return Finding::Unsupported;
    }
    if checks.is_empty() || has(StepOutcome::NotAsked) {
        return Finding::Undecided;
    }
    if failures.is_empty() {
        return Finding::Passed;
    }

    let at_run_time = || failures.iter().filter(|failure| !failure.outcome.is_in_files());
    let evidence = if at_run_time()
        .all(|it| it.outcome == StepOutcome::WrongResult && !it.follows_fault && circumstances.is_steady)
    {
        Evidence::WrongAnswer
    } else if circumstances.has_symptom {
        Evidence::Symptom
    } else {
        Evidence::None
    };

    if circumstances.has_nothing_working {
        Finding::NothingWorks(evidence)
    } else if at_run_time().any(|failure| failure.follows_fault) {
        Finding::FailedAfterFault(evidence)
    } else {
        Finding::Failed(evidence)
    }
}

/// The doubts that can change the points of these checks. If there is one, a person decides.
pub fn relevant_doubts<'a>(checks: &[Checked], doubts: &'a [Doubt]) -> Vec<&'a Doubt> {
    doubts.iter().filter(|doubt| checks.iter().any(|check| doubt.explains.covers(check))).collect()
}

#[cfg(test)]
mod tests {
    use labrun_record::StepOutcome::*;

    use super::*;

    const PASSED: Checked = Checked { points: 2, failure: None };

    fn failed(outcome: StepOutcome, node: &str, follows_fault: bool) -> Checked {
        let nodes = (node != "any").then(|| vec![node.to_owned()]);
        Checked { points: 0, failure: Some(Failure { outcome, nodes, follows_fault }) }
    }

    #[test]
    fn the_weakest_failure_decides_how_far_the_points_are_settled() {
        for (outcomes, follows_fault, expected) in [
            (vec![], false, Finding::Passed),
            (vec![Absent, NotRun, WrongFile], true, Finding::Failed(Evidence::WrongAnswer)),
            (vec![WrongFile, WrongResult], false, Finding::Failed(Evidence::WrongAnswer)),
            (vec![WrongResult, Late], false, Finding::Failed(Evidence::None)),
            (vec![NoAnswer], false, Finding::Failed(Evidence::None)),
            (vec![WrongResult], true, Finding::FailedAfterFault(Evidence::None)),
            (vec![WrongResult, NotAsked], false, Finding::Undecided),
            (vec![NotAsked, Unsupported], false, Finding::Unsupported),
        ] {
            let checks = Vec::from_iter(outcomes.iter().map(|it| failed(*it, "db", follows_fault)).chain([PASSED]));
            let found = assess(&checks, Circumstances { is_steady: true, ..Circumstances::default() });
            assert_eq!(found, expected, "{outcomes:?}");
        }
        assert_eq!(assess(&[], Circumstances::default()), Finding::Undecided);
    }

    #[test]
    fn a_doubt_withholds_only_what_it_can_explain() {
        let app = || vec!["app".to_owned()];
        for (explains, check, is_withheld) in [
            (Explains::Choice(app()), failed(WrongFile, "app", false), true),
            (Explains::Choice(app()), failed(Absent, "app", false), true),
            (Explains::Choice(app()), failed(NoAnswer, "any", false), true),
            (Explains::Choice(app()), failed(WrongFile, "db", false), false),
            (Explains::Choice(app()), PASSED, false),
            (Explains::AnswersOf(app()), failed(WrongResult, "app", false), true),
            (Explains::AnswersOf(app()), failed(WrongResult, "db", false), false),
            (Explains::AnswersOf(app()), failed(WrongFile, "app", false), false),
            (Explains::Answers, failed(Late, "db", false), true),
            (Explains::Answers, failed(WrongFile, "db", false), false),
            (Explains::Answers, failed(Absent, "db", false), false),
            (Explains::Pass, PASSED, true),
            (Explains::Pass, failed(NoAnswer, "db", false), false),
        ] {
            let (checks, doubts) = ([check], [explains.because(Text::default())]);
            assert_eq!(!relevant_doubts(&checks, &doubts).is_empty(), is_withheld, "{doubts:?} {checks:?}");
        }
    }
}
