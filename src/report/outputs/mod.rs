//! The results of a run for other programs: JUnit XML, TAP, the summary for a GitHub job, and points for grading systems.
//! Each is a pure function of the run.
//!
//! These formats have no `inconclusive`: it is reported as a failure of that type, never as a pass. A check that did
//! not run is reported as skipped, with the reason.

mod faults;
pub mod github;
pub mod grading;
pub mod junit;
pub mod tap;

use labrun_lab::model::{Lang, Text};
use labrun_record::{CheckResult, Run};

/// Every check of a run with the id of its part, in order.
fn checks(run: &Run) -> impl Iterator<Item = (&str, &CheckResult)> {
    run.parts.iter().flat_map(|part| part.checks.iter().map(move |check| (part.id.as_str(), check)))
}

/// Whether its points mean something to its reader.
fn has_points(run: &Run) -> bool {
    run.drill.is_none() && !crate::application::is_of_application(run)
}

/// A text on one line; empty if there is none.
fn line(text: Option<&Text>, lang: Lang) -> String {
    text.map(|text| text.get(lang).split_whitespace().collect::<Vec<_>>().join(" ")).unwrap_or_default()
}

#[cfg(test)]
pub(crate) mod example {
    //! A run with one check for every verdict.
    use indexmap::IndexMap;

    use super::*;
    use labrun_record::run::{PartResult, RUN_FORMAT};
    use labrun_record::{Run, Verdict};

    pub fn run() -> Run {
        let loaded = labrun_lab::load("builtin:ha-postgres").unwrap();
        let verdicts = [Verdict::Pass, Verdict::Fail, Verdict::Inconclusive, Verdict::Skipped, Verdict::InfraError];
        Run {
            format: RUN_FORMAT.to_owned(),
            id: "20261123T061240Z".to_owned(),
            labrun_version: "0.1.0".to_owned(),
            deployment: "ha-postgres".to_owned(),
            backend: "local".to_owned(),
            started: "2026-11-23T06:12:40Z".to_owned(),
            took_ms: 12_340,
            ready_after_ms: Some(5_123),
            timing: labrun_topology::timing(&loaded.lab.file),
            lab: loaded.lab.file,
            lab_sha256: loaded.sha256,
            nodes: Vec::new(),
            versions: Default::default(),
            project: Vec::new(),
            verdict: Verdict::Fail,
            points: (1, 4),
            parts: verdicts.map(part).to_vec(),
            facts: Vec::new(),
            timeline: Vec::new(),
            outages: Vec::new(),
            tried: Vec::new(),
            answers: Vec::new(),
            checks_from: None,
            notes: Vec::new(),
            drill: None,
            templates: None,
            changes_in_copy: Vec::new(),
            start: Default::default(),
            mistakes: Vec::new(),
            warnings: Vec::new(),
        }
    }

    fn part(verdict: Verdict) -> PartResult {
        let reason = (verdict != Verdict::Pass).then(|| Text::Same(format!("why <{}> & \"so\"\nmore", verdict.word())));
        let check = CheckResult {
            id: format!("check-{}", verdict.word()),
            uses: "any".to_owned(),
            title: Text::Same("A title".to_owned()),
            proves: Text::default(),
            verdict,
            reason: reason.clone(),
            points: (u32::from(verdict == Verdict::Pass), 1),
            params: IndexMap::new(),
            captures: IndexMap::new(),
            steps: Vec::new(),
            span_ms: (1_000, 3_500),
            hidden: false,
            diagnosis: None,
            notes: None,
        };
        PartResult { id: "part".to_owned(), title: Text::Same("Part".to_owned()), verdict, reason, checks: vec![check] }
    }
}
