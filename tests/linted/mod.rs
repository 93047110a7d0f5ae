//! The linter against the real programs, on generated variants of two working projects.
//!
//! `outcomes.txt` has what the programs said. The quick tier compares the linter with that file, and the full tier compares
//! the file with the programs. `LABRUN_WRITE_OUTCOMES=1` writes it instead.

mod containers;
mod outcomes;
mod programs;
mod variants;

use labrun::lab::Diagnostic;
use labrun::lab::diagnostic::Code;
use labrun::lint::{Expected, lint_for_lab};
use libtest_mimic::Trial;

use outcomes::{Outcomes, Stage};
use variants::Variant;

pub fn trials() -> Vec<Trial> {
    let mut trials =
        crate::trials("linted", None, [("stored::the_linter_agrees_with_the_programs", the_linter_agrees)]);
    let missing = programs::missing().inspect(|missing| eprintln!("{missing}: `linted::programs` is skipped"));
    for part in 1..=programs::PARTS {
        let name = format!("linted::programs::they_reject_what_is_stored::part_{part}");
        trials.push(crate::trial(name, move || programs::compare(part)).with_ignored_flag(missing.is_some()));
    }
    trials.extend(crate::trials(
        "linted",
        containers::missing(),
        [("containers::the_sample_runs_as_stored", containers::compare)],
    ));
    trials
}

/// The findings, except the one about the single server of the DCS, which the working projects have, too.
fn findings(variant: &Variant) -> Vec<Diagnostic> {
    let found = match lint_for_lab(variant.write().path(), &Expected::default()) {
        Ok((found, _)) => found.findings.iter().map(|finding| finding.diagnostic()).collect(),
        Err(error) => vec![error],
    };
    found.into_iter().filter(|finding| finding.code != Code::OneZookeeper).collect()
}

fn the_linter_agrees() {
    let (all, stored) = (variants::all(), Outcomes::read());
    assert_eq!(stored.variants, all.len(), "the variants have changed; write the outcomes again");
    let working = all.iter().filter(|variant| stored.get(Stage::Containers, &variant.name) == Some(true));
    assert!(working.count() >= 30, "too few variants are stored as working to show that these have no errors");
    let mut wrong = Vec::new();
    for variant in &all {
        let found = findings(variant);
        let errors = || found.iter().filter(|finding| !finding.warning);
        let says_rejected = |finding: &Diagnostic| {
            [Code::InvalidCompose, Code::NotYaml].contains(&finding.code)
                || finding.message.en().starts_with("HAProxy does not start")
        };
        let outcome = |stage| stored.get(stage, &variant.name);
        let mistake = match (outcome(Stage::Program), outcome(Stage::Containers)) {
            _ if variant.file.is_empty() && !found.is_empty() => "the working project has findings",
            (_, Some(true)) if errors().count() > 0 => "works, but has an error",
            // The validation runs outside the image, where PostgreSQL's programs are not in `PATH`.
            (Some(false), _) if variant.line.starts_with("bin_dir") && variant.name.ends_with("removed") => continue,
            // Patroni runs with much that its validation rejects.
            (Some(false), _) if variant.file == "patroni.yml" && found.is_empty() => "rejected, but not reported",
            (Some(false), _) if variant.file != "patroni.yml" && errors().count() == 0 => "rejected, but no error",
            (None, _) if errors().any(says_rejected) => "accepted, but reported as rejected",
            (_, Some(false)) if errors().count() == 0 => "fails, but has no error",
            _ => continue,
        };
        let messages: Vec<_> = found.iter().map(|finding| &finding.message).collect();
        wrong.push(format!("{} `{}`: {mistake}: {messages:?}", variant.name, variant.line));
    }
    assert!(wrong.is_empty(), "{} of {} variants:\n{}", wrong.len(), all.len(), wrong.join("\n"));
}
