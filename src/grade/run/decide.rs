//! Decides from what the attempts have shown: a mark, another run, or a person. A failure of the machine never costs
//! points, and a failure after a fault or without any points must be explained or seen twice.

use labrun_diagnosis::Origin;

use super::admission::Queue;
use super::assess::{Evidence, Finding};
use crate::mark::Points;

/// The maximum number of attempts.
const MOST: usize = 3;

/// What one attempt has shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Observed {
    /// What it has found out.
    pub finding: Finding,
    /// Its points, with those for answers.
    pub points: Points,
    /// Where the cause of its failure lies.
    pub cause: Origin,
    /// How many steps passed before the first failure.
    pub passed_steps: usize,
    /// What the files let one expect.
    pub prediction: Prediction,
    /// How busy the machine was.
    pub load: Load,
}

/// What the files let one expect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Prediction {
    /// Nothing.
    None,
    /// They have an error that can cause such a failure.
    Error,
    /// They still have the mistake that the student was to correct, whose effect is known.
    GivenMistake,
}

/// How busy the machine was.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Load {
    /// Programs got a processor in time.
    Normal,
    /// They did not, while other clusters ran. A run alone can do better.
    OverloadedByClusters,
    /// They did not, although this cluster ran alone.
    Overloaded,
}

/// What to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    /// Run the cluster, after waiting in this queue.
    Run(Queue),
    /// The last attempt gives the mark.
    Mark,
    /// The last attempt has not started or gives no points, but shows no cause in the project. A person must confirm it.
    Proposal,
    /// There is no result.
    Person,
}

impl Observed {
    /// Whether its points say something about the project.
    pub fn counts(&self) -> bool {
        match (self.finding, self.load) {
            (Finding::Undecided | Finding::Unsupported, _) => false,
            (Finding::Passed, _) => true,
            _ if self.cause == Origin::Machine && self.prediction != Prediction::GivenMistake => false,
            (_, Load::Normal) => true,
            // No load makes a program reject its settings, or give a wrong answer at once.
            _ if matches!(self.cause, Origin::Node | Origin::Build) || self.finding.is_wrong_answer() => true,
            (_, Load::Overloaded) => self.prediction != Prediction::None,
            (_, Load::OverloadedByClusters) => false,
        }
    }

    /// Whether the failure is known to be the project's. A build or a connection can also fail for reasons outside it.
    fn has_cause(&self) -> bool {
        match (self.cause, self.prediction) {
            (Origin::Node | Origin::Cluster, _) | (_, Prediction::GivenMistake) => true,
            _ if self.finding.is_wrong_answer() => true,
            (cause, Prediction::Error) => matches!(cause, Origin::Build | Origin::Network),
            (_, Prediction::None) => false,
        }
    }

    fn can_be_chance(&self) -> bool {
        let is_predicted = self.prediction == Prediction::Error && self.load == Load::Normal;
        match self.finding {
            Finding::FailedAfterFault(_) => !is_predicted && !self.has_cause(),
            Finding::NothingWorks(evidence) => evidence == Evidence::Symptom && !self.has_cause(),
            Finding::Undecided | Finding::Unsupported | Finding::Failed(_) | Finding::Passed => false,
        }
    }

    /// Whether only the load of the machine keeps it from counting.
    pub fn is_due_to_load(&self) -> bool {
        !self.counts() && Observed { load: Load::Normal, ..*self }.counts()
    }
}

/// The decision after these attempts.
pub fn decide(attempts: &[Observed]) -> Decision {
    let Some((last, earlier)) = attempts.split_last() else { return Decision::Run(Queue::First) };
    let is_confirmed = earlier.iter().any(|other| other.counts() && other.points == last.points);
    let stands_alone = !earlier.iter().any(Observed::counts) && !last.can_be_chance();
    // Load is unlikely to make the same step fail each time.
    let is_like_last = |other: &Observed| {
        (other.counts() || other.is_due_to_load())
            && (other.points, other.passed_steps) == (last.points, last.passed_steps)
    };
    let is_unchanged = attempts.len() >= MOST && attempts.iter().all(is_like_last);
    match (last.counts() && (is_confirmed || stands_alone)) || is_unchanged {
        true if last.finding == Finding::NothingWorks(Evidence::None) && !last.has_cause() => Decision::Proposal,
        true => Decision::Mark,
        false if attempts.len() >= MOST || last.finding == Finding::Unsupported => Decision::Person,
        false if earlier.is_empty() && last.counts() => Decision::Run(Queue::Repeated),
        // Other clusters may be the reason: by their load, or because they use the subnet that this one asks for.
        false => Decision::Run(Queue::Exclusive),
    }
}

#[cfg(test)]
mod tests {
    use super::Decision::*;
    use super::Finding::*;
    use super::Load::*;
    use super::Origin::*;
    use super::*;

    const ALONE: Decision = Run(Queue::Exclusive);
    const AGAIN: Decision = Run(Queue::Repeated);

    #[test]
    fn one_attempt() {
        let (none, error, given) = (Prediction::None, Prediction::Error, Prediction::GivenMistake);
        for (finding, cause, prediction, load, expected) in [
            (Passed, Unknown, none, OverloadedByClusters, Mark),
            (Unsupported, Unknown, none, Normal, Person),
            (Undecided, Node, error, Normal, ALONE),
            (NothingWorks(Evidence::None), Node, none, Normal, Mark),
            (NothingWorks(Evidence::None), Node, none, OverloadedByClusters, Mark),
            (NothingWorks(Evidence::None), Cluster, none, Normal, Mark),
            (NothingWorks(Evidence::None), Cluster, none, Overloaded, ALONE),
            (NothingWorks(Evidence::None), Build, none, Overloaded, Proposal),
            (NothingWorks(Evidence::None), Build, error, Normal, Mark),
            (NothingWorks(Evidence::None), Network, none, Normal, Proposal),
            (NothingWorks(Evidence::None), Network, error, Normal, Mark),
            (NothingWorks(Evidence::None), Machine, error, Normal, ALONE),
            (NothingWorks(Evidence::None), Unknown, error, Normal, Proposal),
            (NothingWorks(Evidence::None), Unknown, given, Overloaded, Mark),
            (Failed(Evidence::None), Unknown, none, Normal, Mark),
            (Failed(Evidence::None), Unknown, none, Overloaded, ALONE),
            (Failed(Evidence::None), Unknown, error, Overloaded, Mark),
            (Failed(Evidence::None), Unknown, given, OverloadedByClusters, ALONE),
            (FailedAfterFault(Evidence::None), Unknown, none, Normal, AGAIN),
            (FailedAfterFault(Evidence::None), Node, none, Normal, Mark),
            (FailedAfterFault(Evidence::None), Unknown, error, Normal, Mark),
            (FailedAfterFault(Evidence::None), Unknown, error, Overloaded, AGAIN),
        ] {
            let seen = Observed { finding, points: Points::new(0, 5), cause, passed_steps: 0, prediction, load };
            assert_eq!(decide(&[seen]), expected, "{seen:?}");
        }
    }

    fn zero(evidence: Evidence, load: Load) -> Observed {
        let points = Points::new(0, 5);
        Observed {
            finding: NothingWorks(evidence),
            points,
            cause: Unknown,
            passed_steps: 1,
            prediction: Prediction::None,
            load,
        }
    }

    #[test]
    fn a_zero_without_a_cause_is_final_if_a_symptom_is_seen_twice() {
        let seen = zero(Evidence::Symptom, Normal);
        assert_eq!([decide(&[seen]), decide(&[seen, seen])], [AGAIN, Mark]);
    }

    #[test]
    fn load_explains_neither_a_wrong_answer_nor_the_same_failure_three_times() {
        assert_eq!(decide(&[zero(Evidence::WrongAnswer, OverloadedByClusters)]), Mark);
        let late = zero(Evidence::Symptom, Overloaded);
        assert_eq!([decide(&[late, late]), decide(&[late; 3])], [ALONE, Mark]);
        assert_eq!(decide(&[late, Observed { passed_steps: 2, ..late }, late]), Person);
        assert_eq!(decide(&[Observed { cause: Machine, ..late }; 3]), Person);
    }

    #[test]
    fn several_attempts() {
        let seen = |(finding, reached)| Observed {
            finding,
            points: Points::new(reached, 5),
            cause: Unknown,
            passed_steps: reached as usize,
            prediction: Prediction::None,
            load: Normal,
        };
        let [nothing, three, four, five] =
            [(Undecided, 0), (FailedAfterFault(Evidence::None), 3), (FailedAfterFault(Evidence::None), 4), (Passed, 5)]
                .map(seen);
        for (attempts, expected) in [
            (vec![], Run(Queue::First)),
            (vec![nothing, five], Mark),
            (vec![nothing; MOST], Person),
            (vec![three, three], Mark),
            (vec![three, five], ALONE),
            (vec![three, five, five], Mark),
            (vec![three, five, four], Person),
            (vec![three, nothing, three], Mark),
        ] {
            assert_eq!(decide(&attempts), expected, "{attempts:?}");
        }
    }
}
