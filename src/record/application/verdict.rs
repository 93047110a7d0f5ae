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
            if !named.contains(&finding.kind) {
                named.push(finding.kind);
                assessment.add_finding(failing(finding, in_fault(case, &finding.seen)));
            }
        }
        for finding in &case.accepted {
            assessment.add_finding(accepted(finding, in_fault(case, &finding.seen)));
        }
    }

    for gap in [missing_options(application), untested_fault(application), left_out(application)].into_iter().flatten()
    {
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

/// The same claim for one fault.
pub fn assess_case(case: &Case, application: &Application) -> Assessment {
    let mut assessment = Assessment::default();
    for finding in &case.findings {
        assessment.add_finding(failing(finding, finding.seen.clone()));
    }
    for finding in &case.accepted {
        assessment.add_finding(accepted(finding, finding.seen.clone()));
    }

    if let Some(why) = &case.doubt {
        assessment.add_gap(Gap { untested: why.clone(), waiver: without_untested_faults(application) });
    } else if let Some(gap) = missing_options(application) {
        assessment.add_gap(gap);
    }
    assessment
}

fn failing(finding: &super::Finding, seen: Text) -> Finding {
    let waiver = finding.accepted_by.clone().map_or(Waiver::Impossible, Waiver::Possible);
    Finding { seen, repair: Some(finding.remedy.clone()), waiver }
}

fn accepted(finding: &super::Finding, seen: Text) -> Finding {
    Finding { seen, repair: None, waiver: finding.accepted_by.clone().map_or(Waiver::Impossible, Waiver::Given) }
}

fn lacks_requests(application: &Application) -> bool {
    application.missing.iter().any(|option| option == "write")
}

fn missing_options(application: &Application) -> Option<Gap> {
    let untested = if lacks_requests(application) {
        text!(
            "неизвестно, работает ли приложение после сбоев; добавьте в проверку `write`, запрос, который сохраняет число \
             `{{{{ id }}}}`, и `stored`, SQL-запрос, который возвращает сохранённые числа",
            "it is unknown whether the application works after the faults; add `write` to the check, a request that stores the \
             number `{{{{ id }}}}`, and `stored`, a query that returns the stored numbers"
        )
    } else if !application.missing.is_empty() {
        text!(
            "неизвестно, теряет ли приложение записи и не пишет ли дважды; добавьте в проверку `stored`, SQL-запрос, который \
             возвращает сохранённые числа",
            "it is unknown whether the application loses writes, or stores them twice; add `stored` to the check, a query that \
             returns the stored numbers"
        )
    } else {
        return None;
    };
    Some(Gap { untested, waiver: Waiver::Impossible })
}

/// The first such fault, because it can be the reason for the others. One that only lacks `write` has its gap already.
fn untested_fault(application: &Application) -> Option<Gap> {
    let mut untested = application.cases.iter().filter(|case| case.doubt.is_some());
    let case = untested.find(|case| !(case.fault.needs_requests() && lacks_requests(application)))?;
    Some(Gap { untested: in_fault(case, case.doubt.as_ref()?), waiver: without_untested_faults(application) })
}

fn without_untested_faults(application: &Application) -> Waiver {
    let mut tested: Vec<&Case> = application.cases.iter().collect();
    for untested in application.cases.iter().filter(|case| case.doubt.is_some()) {
        tested.retain(|case| case.fault != untested.fault);
    }
    if tested.is_empty() || lacks_requests(application) {
        return Waiver::Impossible;
    }
    Waiver::Possible(line_with(tested))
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
    let mut words = Vec::new();
    for case in cases {
        if !words.contains(&case.fault.word()) {
            words.push(case.fault.word());
        }
    }
    format!("faults: [{}]", words.join(", "))
}

fn in_fault(case: &Case, text: &Text) -> Text {
    text!("{}: {text}", case.title())
}
