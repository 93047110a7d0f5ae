//! Gives checks, parts and runs their verdicts.

use crate::assessment::Assessment;
use crate::{CheckResult, PartResult, Run, Verdict};

impl CheckResult {
    /// Takes the verdict, the reason and the notes from all that is known about the check's claim.
    pub fn conclude(&mut self, assessment: &Assessment) {
        self.verdict = assessment.verdict();
        self.reason = assessment.reason();
        self.notes = Some(assessment.notes());
    }
}

impl PartResult {
    /// Takes the verdict and the reason from its worst check.
    pub fn conclude(&mut self) {
        self.verdict = Verdict::all(self.checks.iter().map(|check| check.verdict));
        let worst = self.checks.iter().find(|check| check.verdict == self.verdict && check.verdict != Verdict::Pass);
        self.reason = worst.and_then(|check| check.reason.clone());
    }
}

impl Run {
    /// Takes the verdict from its worst part.
    pub fn conclude(&mut self) {
        self.verdict = Verdict::all(self.parts.iter().map(|part| part.verdict));
    }
}
