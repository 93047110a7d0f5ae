//! Finds the mistakes of a project that its lab does not have: they are missing in the project that the lab would create.

use std::sync::Arc;

use crate::lab::Loaded;
use crate::lab::diagnostic::{Diagnostic, File};
use crate::topology::{PlanPlace, sketch};
use labrun_compose::submission::Submission;
use labrun_lab::{Text, text};

/// Returns the mistakes of a project. The caller passes it in, so that the users of this crate do not depend on the linter.
pub type Linter = fn(&Submission) -> Vec<Diagnostic>;

/// The mistakes as text, with their locations in the project.
pub fn corrected(submission: &Submission, loaded: &Loaded, findings: Linter) -> Vec<Text> {
    let Ok(plan) = sketch(loaded, 0, PlanPlace::Docker) else { return Vec::new() };
    let files: Vec<_> = plan.project.into_iter().map(|file| Arc::new(File::new(file.path, file.content))).collect();

    let (before, after) = (findings(submission), findings(&Submission::of(&files)));
    let count = |findings: &[Diagnostic], of: &Diagnostic| findings.iter().filter(|one| one.code == of.code).count();
    let is_kept = |finding: &&Diagnostic| {
        // Files have other names in the lab's project, so the messages can differ.
        after.iter().any(|other| other.code == finding.code && other.message == finding.message)
            || count(&after, finding) >= count(&before, finding)
    };
    let mut texts: Vec<Text> = Vec::new();
    for finding in before.iter().filter(|finding| !is_kept(finding)) {
        let place = finding.place().map(|place| format!(" ({place})")).unwrap_or_default();
        let text = text!(
            "в лабораторной нет этой ошибки: {}{place}",
            "the lab does not have this mistake: {}{place}",
            finding.message
        );
        if !texts.contains(&text) {
            texts.push(text);
        }
    }
    texts
}
