//! The findings and gaps of an application over all its faults.

use labrun_lab::model::ApplicationFault;
use labrun_lab::{Text, text};

use super::{Application, Case, time};
use crate::assessment::{Assessment, Finding, Gap, Waiver};

/// The claim is that the application comes back by itself after each fault, and that its answers agree with its rows.
pub fn assess(application: &Application) -> Assessment {
    let mut assessment = Assessment::default();

    // One mistake usually shows in several faults. The table has them all.
    let mut named = Vec::new();
    for case in &application.cases {
        for finding in &case.findings {
            if named.contains(&finding.kind) {
                continue;
            }
            named.push(finding.kind);
            let waiver = finding.accepted_by.clone().map_or(Waiver::Impossible, Waiver::Possible);
            let seen = in_fault(case, &finding.seen);
            assessment.add_finding(Finding { seen, repair: Some(finding.remedy.clone()), waiver });
        }
        for finding in &case.accepted {
            let waiver = finding.accepted_by.clone().map_or(Waiver::Impossible, Waiver::Given);
            assessment.add_finding(Finding { seen: in_fault(case, &finding.seen), repair: None, waiver });
        }
    }

    for gap in [untested_fault(application), left_out(application)].into_iter().flatten() {
        assessment.add_gap(gap);
    }

    for limit in &application.limits {
        assessment.add_outside_claim(limit.clone());
    }
    if let Some(watched) = application.watched_ms.map(time) {
        assessment.add_outside_claim(text!(
            "после последнего сбоя labrun наблюдал за приложением {watched} и снова сравнил все строки; более поздний повтор \
             или завершение он бы не увидел",
            "labrun watched the application for {watched} after the last fault, and compared all rows again; it would not \
             see a later retry or end"
        ));
    }
    assessment
}

/// The first such fault, because it can be the reason for the others.
fn untested_fault(application: &Application) -> Option<Gap> {
    let case = application.cases.iter().find(|case| case.doubt.is_some())?;
    let untested = in_fault(case, case.doubt.as_ref()?);

    let tested: Vec<&Case> = application.cases.iter().filter(|case| case.doubt.is_none()).collect();
    let waiver = if tested.is_empty() { Waiver::Impossible } else { Waiver::Possible(line_with(tested)) };
    Some(Gap { untested, waiver })
}

fn left_out(application: &Application) -> Option<Gap> {
    if application.left_out.is_empty() {
        return None;
    }
    let titles: Vec<Text> = application.left_out.iter().copied().map(ApplicationFault::title).collect();
    Some(Gap {
        untested: text!(
            "приложение не проверено при сбоях: {}",
            "the application was not tested with: {}",
            Text::join(&titles, "; ")
        ),
        waiver: Waiver::Given(line_with(&application.cases)),
    })
}

/// The line of a lab that selects the faults of these cases.
fn line_with<'c>(cases: impl IntoIterator<Item = &'c Case>) -> String {
    let mut words: Vec<&str> = cases.into_iter().map(|case| case.fault.word()).collect();
    words.dedup();
    format!("faults: [{}]", words.join(", "))
}

fn in_fault(case: &Case, text: &Text) -> Text {
    text!("{}: {text}", case.fault.title())
}
