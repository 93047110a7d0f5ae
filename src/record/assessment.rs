//! The one rule for verdicts. Whatever labrun has to say about a claim is a finding, a gap, or outside the claim.
//!
//! A finding fails the claim, and a gap makes it inconclusive, unless the lab waives it by name. Only an [`Assessment`] can
//! make a [`Note`], so bad news cannot stand beside a pass in any other way.

use std::ops::Deref;

use labrun_lab::{Text, text};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Verdict;
use crate::secrets::{Mask, mask_text};

/// Whether the lab can accept a finding, or leave out an untested part. The strings are lines of a lab, such as
/// `max_lost_writes: 300`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Waiver {
    /// No lab can.
    Impossible,
    /// It could with this line.
    Possible(String),
    /// It does, with this line.
    Given(String),
}

impl Waiver {
    pub fn is_given(&self) -> bool {
        matches!(self, Waiver::Given(_))
    }
}

/// Something that was observed against the claim.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    pub seen: Text,
    /// How to correct it. `None` if `seen` says that already, or if labrun does not know.
    pub repair: Option<Text>,
    pub waiver: Waiver,
}

/// A part of the claim that was not tested.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Gap {
    /// What was not tested, and why.
    pub untested: Text,
    pub waiver: Waiver,
}

/// A sentence that may stand beside a pass.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct Note(#[serde(serialize_with = "labrun_lab::bilingual")] Text);

impl Deref for Note {
    type Target = Text;

    fn deref(&self) -> &Text {
        &self.0
    }
}

impl Note {
    pub fn text(&self) -> &Text {
        &self.0
    }

    pub fn into_text(self) -> Text {
        self.0
    }

    pub(crate) fn mask(&mut self, mask: Mask<'_>) {
        mask_text(&mut self.0, mask);
    }
}

/// All that is known about a claim.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Assessment {
    findings: Vec<Finding>,
    gaps: Vec<Gap>,
    outside_claim: Vec<Text>,
    /// Failures of labrun or of the machine.
    troubles: Vec<Text>,
}

impl Assessment {
    /// One with nothing but such limits. See [`Assessment::add_outside_claim`].
    pub fn outside_claim(limits: impl IntoIterator<Item = Text>) -> Assessment {
        Assessment { outside_claim: limits.into_iter().collect(), ..Assessment::default() }
    }

    /// Adds a part of the claim that already has its verdict, such as a step. No lab can waive that.
    pub fn add_result(&mut self, verdict: Verdict, reason: Text) {
        match verdict {
            Verdict::Pass => {}
            Verdict::Fail => self.add_finding(Finding { seen: reason, repair: None, waiver: Waiver::Impossible }),
            Verdict::InfraError => self.troubles.push(reason),
            Verdict::Inconclusive | Verdict::Skipped => {
                self.add_gap(Gap { untested: reason, waiver: Waiver::Impossible });
            }
        }
    }

    pub fn add_finding(&mut self, finding: Finding) {
        self.findings.push(finding);
    }

    pub fn add_gap(&mut self, gap: Gap) {
        self.gaps.push(gap);
    }

    /// Adds a limit of the claim itself, such as the clients for which it holds. Never use this for something that went
    /// wrong, or that the claim covers.
    pub fn add_outside_claim(&mut self, limit: Text) {
        self.outside_claim.push(limit);
    }

    /// Adds all that is known about a part of the claim.
    pub fn include(&mut self, part: Assessment) {
        self.findings.extend(part.findings);
        self.gaps.extend(part.gaps);
        self.outside_claim.extend(part.outside_claim);
        self.troubles.extend(part.troubles);
    }

    /// What was seen to fail counts even if other parts could not be tested.
    pub fn verdict(&self) -> Verdict {
        if self.findings.iter().any(|finding| !finding.waiver.is_given()) {
            Verdict::Fail
        } else if !self.troubles.is_empty() {
            Verdict::InfraError
        } else if self.gaps.iter().any(|gap| !gap.waiver.is_given()) {
            Verdict::Inconclusive
        } else {
            Verdict::Pass
        }
    }

    /// Why it is no pass, with the repairs and the lines that would waive each point.
    pub fn reason(&self) -> Option<Text> {
        let mut reasons: Vec<Text> = self.findings.iter().filter_map(Finding::reason).collect();
        if reasons.is_empty() {
            reasons.clone_from(&self.troubles);
        }
        if reasons.is_empty() {
            reasons = self.gaps.iter().filter_map(Gap::reason).collect();
        }
        if reasons.is_empty() {
            return None;
        }
        Some(Text::join(&reasons, "; "))
    }

    /// What the lab has accepted or left out, and what lies outside the claim.
    pub fn notes(&self) -> Vec<Note> {
        let mut notes = Vec::new();
        for Finding { seen, waiver, .. } in &self.findings {
            if let Waiver::Given(line) = waiver {
                notes.push(Note(text!("риск принят (`{line}`): {seen}", "accepted by `{line}`: {seen}")));
            }
        }
        for Gap { untested, waiver } in &self.gaps {
            if let Waiver::Given(line) = waiver {
                notes.push(Note(text!("исключено (`{line}`): {untested}", "left out by `{line}`: {untested}")));
            }
        }
        notes.extend(self.outside_claim.iter().cloned().map(Note));
        notes
    }
}

impl Finding {
    /// `None` if the lab accepts it.
    fn reason(&self) -> Option<Text> {
        let repaired = match &self.repair {
            Some(repair) => text!("{}; {repair}", self.seen),
            None => self.seen.clone(),
        };
        match &self.waiver {
            Waiver::Impossible => Some(repaired),
            Waiver::Possible(line) => {
                Some(text!("{repaired} (принять этот риск: `{line}`)", "{repaired} (to accept this risk: `{line}`)"))
            }
            Waiver::Given(_) => None,
        }
    }
}

impl Gap {
    /// `None` if the lab leaves it out.
    fn reason(&self) -> Option<Text> {
        let untested = &self.untested;
        match &self.waiver {
            Waiver::Impossible => Some(untested.clone()),
            Waiver::Possible(line) => {
                Some(text!("{untested} (исключить это: `{line}`)", "{untested} (to leave this out: `{line}`)"))
            }
            Waiver::Given(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assessed(finding: Option<Waiver>, gap: Option<Waiver>) -> Assessment {
        let mut assessment = Assessment::default();
        if let Some(waiver) = finding {
            assessment.add_finding(Finding { seen: "3 lost".into(), repair: Some("be synchronous".into()), waiver });
        }
        if let Some(waiver) = gap {
            assessment.add_gap(Gap { untested: "no isolation".into(), waiver });
        }
        assessment
    }

    fn notes(assessment: &Assessment) -> Vec<Text> {
        assessment.notes().into_iter().map(Note::into_text).collect()
    }

    #[test]
    fn a_finding_fails_even_beside_a_gap_and_prints_its_repair_and_its_line() {
        let assessment = assessed(Some(Waiver::Possible("max_lost_writes: 3".into())), Some(Waiver::Impossible));
        assert_eq!(assessment.verdict(), Verdict::Fail);
        assert_eq!(
            assessment.reason().unwrap().en(),
            "3 lost; be synchronous (to accept this risk: `max_lost_writes: 3`)"
        );
        assert!(notes(&assessment).is_empty());
    }

    #[test]
    fn a_gap_is_inconclusive_even_beside_an_accepted_finding() {
        let assessment = assessed(Some(Waiver::Given("a: 1".into())), Some(Waiver::Possible("faults: [kill]".into())));
        assert_eq!(assessment.verdict(), Verdict::Inconclusive);
        assert_eq!(assessment.reason().unwrap().en(), "no isolation (to leave this out: `faults: [kill]`)");
    }

    #[test]
    fn results_combine_like_their_verdicts() {
        let all = [Verdict::Pass, Verdict::Inconclusive, Verdict::InfraError, Verdict::Fail];
        for first in all {
            for second in all {
                let mut assessment = Assessment::default();
                assessment.add_result(first, first.word().into());
                assessment.add_result(second, second.word().into());

                let worst = Verdict::all([first, second]);
                assert_eq!(assessment.verdict(), worst);
                assert!(assessment.reason().is_none_or(|reason| reason.en().starts_with(worst.word())));
            }
        }
    }

    #[test]
    fn what_the_lab_waives_stands_beside_the_pass_with_its_line() {
        let assessment = assessed(Some(Waiver::Given("a: 1".into())), Some(Waiver::Given("b: 2".into())));
        assert_eq!((assessment.verdict(), assessment.reason()), (Verdict::Pass, None));
        let notes = notes(&assessment);
        assert_eq!([notes[0].en(), notes[1].en()], ["accepted by `a: 1`: 3 lost", "left out by `b: 2`: no isolation"]);
    }
}
