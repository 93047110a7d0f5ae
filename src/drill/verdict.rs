//! Adds to a drill's run what its checks cannot know: the faults and entry points that were not tested, what the options have
//! accepted, and the state in which the cluster was left.

use labrun_lab::model::Part;
use labrun_lab::{Text, text};
use labrun_record::assessment::{Assessment, Finding, Gap, Waiver};
use labrun_record::drill::{history, losses};
use labrun_record::{CheckResult, PartResult, Run, Verdict};

use super::lab::DrillFault;
use super::{Drill, DrillError};

/// The part about the state after the drill.
const RESTORED: &str = "restored";

/// Gives the run its final verdict. `run.drill` must have the differences, and `problem` is that of the drill's ending.
pub fn conclude(drill: &Drill, problem: Option<&DrillError>, run: &mut Run) {
    for (fault, why) in &drill.impossible {
        let word = fault.word();
        let untested = text!("сбой `{word}` невозможен: {why}", "the fault `{word}` is not possible: {why}");
        let (ru, en) = fault.title();
        add_check(run, word, word, Text::new(ru, en), &left_out(vec![untested], &drill.faults));
    }

    let isolate = DrillFault::Isolate.word();
    if run.parts.iter().any(|part| part.id == isolate && part.verdict != Verdict::Skipped) {
        let title = text!("Сбой отрезает каждую точку входа", "The fault cuts off every entry point");
        let others: Vec<DrillFault> =
            drill.faults.iter().copied().filter(|fault| *fault != DrillFault::Isolate).collect();
        add_check(run, isolate, "isolate_entries", title, &left_out(evading_entries(&drill.caveats), &others));
    }

    let title = text!("Кластер вернулся в исходное состояние", "The cluster is restored");
    add_check(run, RESTORED, RESTORED, title, &restoration(problem, run));

    let accepted = accepted(run);
    run.notes.extend(accepted.notes());
    run.conclude();
}

/// One gap with all these sentences, which a drill with only the `other` faults does not have.
fn left_out(sentences: Vec<Text>, other: &[DrillFault]) -> Assessment {
    let mut assessment = Assessment::default();
    if sentences.is_empty() {
        return assessment;
    }
    let words: Vec<&str> = other.iter().map(|fault| fault.word()).collect();
    let waiver =
        if words.is_empty() { Waiver::Impossible } else { Waiver::Possible(format!("--faults {}", words.join(","))) };
    assessment.add_gap(Gap { untested: Text::join(&sentences, " "), waiver });
    assessment
}

fn evading_entries(caveats: &[Text]) -> Vec<Text> {
    let mut sentences = caveats.to_vec();
    if !sentences.is_empty() {
        sentences.push(text!(
            "Запустите labrun на другой машине или проведите isolate без этой точки входа",
            "Run labrun on another machine, or run isolate without this entry point"
        ));
    }
    sentences
}

fn restoration(problem: Option<&DrillError>, run: &Run) -> Assessment {
    let mut assessment = run.drill.as_ref().map_or_default(|cluster| cluster.assess_differences());
    match problem {
        None => {}
        // The other drill has the cluster now, so it was not compared.
        Some(busy @ DrillError::Busy { .. }) => assessment.add_result(Verdict::Inconclusive, Text::of(busy)),
        // The differences already say so.
        Some(DrillError::NotRestored { .. }) => {}
        Some(other) => assessment.add_result(Verdict::Fail, Text::of(other)),
    }
    assessment
}

/// What the faults have cost, if an option has accepted it. Otherwise a check `drill-limits` has failed.
fn accepted(run: &Run) -> Assessment {
    let mut assessment = Assessment::default();
    let max_lost = run.drill.as_ref().and_then(|cluster| cluster.max_lost).unwrap_or(0);
    for part in run.parts.iter().filter(|part| part.verdict == Verdict::Pass) {
        let fault = &part.id;
        if let Some((lost @ 1.., acked)) = history(run, fault).and_then(losses) {
            let seen = text!(
                "при сбое `{fault}` потеряно подтверждённых записей: {lost} из {acked}",
                "the fault `{fault}` has lost {lost} of {acked} acknowledged writes"
            );
            let waiver = Waiver::Given(format!("--max-lost {max_lost}"));
            assessment.add_finding(Finding { seen, repair: None, waiver });
        }
        if part.checks.iter().any(|check| check.captures.get("resumed").is_some_and(|resumed| *resumed == false)) {
            let seen = text!(
                "запись возобновилась, только когда labrun отменил сбой `{fault}`",
                "writes resumed only when labrun undid the fault `{fault}`"
            );
            let waiver = Waiver::Given(format!("--tolerate {fault}"));
            assessment.add_finding(Finding { seen, repair: None, waiver });
        }
    }
    assessment
}

/// Adds a check without steps to a part, unless it would pass. So JUnit and every other output show it like any other check.
fn add_check(run: &mut Run, part_id: &str, id: &str, title: Text, assessment: &Assessment) {
    if assessment.verdict() == Verdict::Pass {
        return;
    }
    if run.parts.iter().all(|part| part.id != part_id) {
        add_part(run, part_id, &title);
    }

    let check = CheckResult {
        id: id.to_owned(),
        uses: id.to_owned(),
        title,
        proves: Text::default(),
        verdict: assessment.verdict(),
        reason: assessment.reason(),
        points: (0, 0),
        params: Default::default(),
        captures: Default::default(),
        steps: Vec::new(),
        span_ms: (run.took_ms, run.took_ms),
        hidden: false,
        diagnosis: None,
        // The differences have their own list.
        notes: Some(Vec::new()),
    };
    if let Some(part) = run.parts.iter_mut().find(|part| part.id == part_id) {
        part.checks.push(check);
        part.conclude();
    }
}

/// The report takes its rows from the lab.
fn add_part(run: &mut Run, id: &str, title: &Text) {
    run.lab.parts.push(Part { id: id.to_owned(), title: title.clone(), ..Part::default() });
    let verdict = Verdict::Skipped;
    run.parts.push(PartResult { id: id.to_owned(), title: title.clone(), verdict, reason: None, checks: Vec::new() });
}
