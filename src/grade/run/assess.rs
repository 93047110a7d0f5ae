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

/// How far an attempt settles its points. The weakest failure decides.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Proof {
    /// Nothing has failed.
    Passed,
    /// The submission's files decide each failure.
    InFiles,
    /// A node has given a wrong answer at once.
    WrongResult,
    /// A slow machine can also cause a failure.
    MayBeSlow,
    /// A failure follows a fault, so another run can have another result.
    MayBeChance,
    /// A check has no result.
    Missing,
    /// No run can give a result.
    Impossible,
}

/// What an attempt is worth.
#[derive(Debug)]
pub struct Assessment<'a> {
    /// The points of the checks.
    pub points: u32,
    /// How far they are settled.
    pub proof: Proof,
    /// The doubts that can change them. If there is one, a person decides.
    pub doubts: Vec<&'a Doubt>,
}

/// Assesses one attempt. [`super::decide`] says whether another one is needed.
pub fn assess<'a>(checks: &[Checked], doubts: &'a [Doubt]) -> Assessment<'a> {
    let proof = |failure: &Failure| match failure.outcome {
        StepOutcome::Unsupported => Proof::Impossible,
        StepOutcome::NotAsked => Proof::Missing,
        StepOutcome::Absent | StepOutcome::WrongFile => Proof::InFiles,
        _ if failure.follows_fault => Proof::MayBeChance,
        StepOutcome::WrongResult => Proof::WrongResult,
        StepOutcome::Late | StepOutcome::NoAnswer => Proof::MayBeSlow,
    };
    let weakest = checks.iter().filter_map(|check| check.failure.as_ref()).map(proof).max();
    Assessment {
        points: checks.iter().map(|check| check.points).sum(),
        proof: if checks.is_empty() { Proof::Missing } else { weakest.unwrap_or(Proof::Passed) },
        doubts: doubts.iter().filter(|doubt| checks.iter().any(|check| doubt.explains.covers(check))).collect(),
    }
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
            (vec![], false, Proof::Passed),
            (vec![Absent, WrongFile], true, Proof::InFiles),
            (vec![WrongFile, WrongResult], false, Proof::WrongResult),
            (vec![WrongResult, Late], false, Proof::MayBeSlow),
            (vec![NoAnswer], false, Proof::MayBeSlow),
            (vec![WrongResult], true, Proof::MayBeChance),
            (vec![WrongResult, NotAsked], false, Proof::Missing),
            (vec![NotAsked, Unsupported], false, Proof::Impossible),
        ] {
            let checks = Vec::from_iter(outcomes.iter().map(|it| failed(*it, "db", follows_fault)).chain([PASSED]));
            let found = assess(&checks, &[]);
            assert_eq!((found.points, found.proof), (2, expected), "{outcomes:?}");
        }
        assert_eq!(assess(&[], &[]).proof, Proof::Missing);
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
            assert_eq!(!assess(&checks, &doubts).doubts.is_empty(), is_withheld, "{doubts:?} {checks:?}");
        }
    }
}
