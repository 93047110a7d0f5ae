//! Compares a stopped workload with the targets of the design.

use serde_json::json;

use super::{ActionResult, Attempt, CheckEnv, Reply, Trouble, Unmet};
use crate::workload::Judged;
use crate::{Observation, TypedResult, outages};
use labrun_lab::design::Design;
use labrun_lab::model::{Targets, TargetsStep};
use labrun_lab::results::TargetsResult;
use labrun_lab::{Text, expr, text};
use labrun_observe::table;
use labrun_record::outage::targets::{lost_too_much, took_too_long};
use labrun_record::{Source, texts};

pub(super) async fn run(step: &TargetsStep, env: &CheckEnv<'_>) -> Attempt {
    let targets = step.targets(&env.context())?;
    let name = &step.workload;
    let path = expr::render(&step.path, &env.context())?;
    let Some(judged) = env.workloads.result(name).filter(|judged| judged.judgement.paths.contains_key(&path)) else {
        return Err(Trouble::NoValue(text!(
            "нет остановленной нагрузки `{name}` с путём `{path}`",
            "there is no stopped workload `{name}` with the path `{path}`"
        )));
    };

    let missed = missed(targets, &judged, &path, env.design().await.as_ref(), env);
    let unmet = match missed.is_empty() {
        true => unmeasured(targets, &judged, &path).map(|why| Unmet { is_undefined: true, ..why.into() }),
        false => Some(Text::join(&missed, "; ").into()),
    };

    let outage_ms = judged.outage_ms(&path);
    let row = |name: &str, measured: Option<u64>, limit: Option<u64>, shown: fn(u64) -> String| {
        vec![name.to_owned(), measured.map_or("unknown".to_owned(), shown), limit.map_or("none".to_owned(), shown)]
    };
    let rows = [
        row("max_outage", outage_ms, targets.max_outage_ms, texts::seconds),
        row("max_lost_writes", judged.lost_count(), targets.max_lost_writes, |count| count.to_string()),
    ];
    let observation = Observation {
        node: None,
        role: None,
        source: Source::Step { action: "targets".to_owned(), command: None },
        output: table::table(&["target", "measured", "limit"], &rows).trim_end().to_owned(),
        value: json!(TargetsResult {
            name: name.clone(),
            path,
            targets,
            outage_ms,
            lost_count: judged.lost_count(),
            missed: missed.iter().map(|text| text.en().to_owned()).collect(),
        }),
        typed: TypedResult::Other,
    };
    Ok(ActionResult { reply: Reply::Answer, answer: None, caveat: None, observation, unmet })
}

/// The targets that a workload has missed, with their causes and remedies.
pub(super) fn missed(
    targets: Targets,
    judged: &Judged,
    path: &str,
    design: Option<&Design>,
    env: &CheckEnv<'_>,
) -> Vec<Text> {
    let mut lines = Vec::new();

    let lost = judged.lost_count();
    if let Some((lost, limit)) = lost.zip(targets.missed_writes(lost)) {
        lines.push(lost_too_much(lost, limit, design));
    }

    let outage_ms = judged.outage_ms(path);
    if let Some((outage_ms, limit_ms)) = outage_ms.zip(targets.missed_outage(outage_ms)) {
        lines.push(took_too_long(outage_ms, limit_ms));
        let phases =
            design.and_then(|design| outages::longest_phases(&env.outage_sources(), judged, path, limit_ms, design));
        lines.extend(phases.unwrap_or_default());
    }
    lines
}

/// Why it is unknown whether a target was met.
fn unmeasured(targets: Targets, judged: &Judged, path: &str) -> Option<Text> {
    let has_ended = judged.judgement.paths.get(path).and_then(|path| path.gap).is_some_and(|gap| gap.closed);
    if targets == Targets::default() {
        Some(text!(
            "не заданы ни `max_outage`, ни `max_lost_writes`",
            "neither `max_outage` nor `max_lost_writes` is set"
        ))
    } else if targets.max_outage_ms.is_some() && !has_ended {
        Some(text!("конец перерыва не наблюдался", "the end of the outage was not observed"))
    } else if targets.max_lost_writes.is_some() && judged.lost_count().is_none() {
        Some(text!("сохранённые строки не удалось прочитать", "the stored rows could not be read"))
    } else {
        None
    }
}
