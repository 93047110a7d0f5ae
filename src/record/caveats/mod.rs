//! What stands beside a verdict, so that it claims no more than the run has shown.

mod entry_points;
mod losses;
pub mod lost_writes;
mod of_cases;
mod released;

use crate::assessment::{Assessment, Note};
use crate::{CheckResult, Fact, Run, StepResult, Verdict, clients};
use labrun_lab::{Text, text};

/// The limits of all checks, and then the notes of each one.
pub fn of(run: &Run) -> Vec<Note> {
    let mut all = limits(run).notes();
    all.extend(released::notes(run));

    let checks = run.parts.iter().flat_map(|part| &part.checks);
    all.extend(checks.flat_map(|check| check.notes.iter().flatten().cloned()));
    all.extend(run.facts.iter().flat_map(|fact| clients::notes(run, fact)));
    all.extend(of_cases::notes(run));
    all
}

/// What no check claims.
fn limits(run: &Run) -> Assessment {
    // A warning is about the lab's text. If it matters for a claim, the check of that claim observes it.
    let warnings = run.warnings.iter().map(|it| text!("предупреждение {}: {}", "warning {}: {}", it.code, it.message));

    // Like `docker stop`, the fault `stop` includes the kill. Checks make their claims about what follows it.
    let forced_stop = run.facts.iter().find_map(forced_stop);
    Assessment::outside_claim(warnings.chain(reachable_archive(run)).chain(untested(run)).chain(forced_stop))
}

fn forced_stop(fact: &Fact) -> Option<Text> {
    let fault = fact.fault()?;
    let node = fault.killed?;
    let event = text!(
        "узел {node} не завершился по сигналу остановки и был убит",
        "the node {node} did not end on the stop signal, and was killed"
    );
    let Some(command) = fault.killed_command else { return Some(event) };
    Some(text!(
        "{event}; его `command` — `{command}`; если сервер запускается из оболочки или скрипта, поставьте перед ним `exec`, \
         иначе сигнал до него не дойдёт",
        "{event}; its `command` is `{command}`; if a shell or a script starts the server, put `exec` before it, or the \
         signal does not reach it"
    ))
}

/// Of a cluster that labrun did not start, it knows only the nodes that it has found, and not where they stand.
fn is_as_described(run: &Run) -> bool {
    run.backend != "attached"
}

fn reachable_archive(run: &Run) -> Option<Text> {
    run.lab.topology.backups.as_ref().filter(|_| is_as_described(run))?;
    let faults = losses::faults(run);
    let is_isolated = |node: &&str| faults.iter().any(|fault| fault.kind == "isolate" && fault.has_hit(node));
    let nodes = Vec::from_iter(run.lab.topology.postgres_nodes().map(|(name, _)| name).filter(is_isolated)).join(", ");
    (!nodes.is_empty()).then(|| {
        text!(
            "во время изоляции архив WAL оставался доступен с {nodes}, потому что это общая папка; если другие узлы берут \
             оттуда WAL, при настоящем отказе сети может потеряться больше записей",
            "while isolated, {nodes} could still reach the WAL archive, which is a shared folder; if other nodes restore \
             WAL from it, a real loss of the network can lose more writes"
        )
    })
}

/// The losses and entry points that no check has tested.
pub fn untested(run: &Run) -> Option<Text> {
    let checks = || run.parts.iter().flat_map(|part| &part.checks);
    let has_facts = |step: &StepResult| step.facts.iter().all(|id| run.facts.iter().any(|fact| fact.id == *id));
    // A student's copy of the run does not say what hidden checks did.
    let is_known =
        |check: &CheckResult| if check.steps.is_empty() { !check.hidden } else { check.steps.iter().all(has_facts) };
    let claims_something = checks().any(|check| check.verdict == Verdict::Pass);
    if run.drill.is_some() || !run.has_postgres() || !claims_something || !checks().all(is_known) {
        return None;
    }
    let losses = alternatives(&losses::untested(run)).map(|all| text!("потерю {all}", "the loss of {all}"));

    // A check of an entry point can fail before its first session, for example at HAProxy's statistics.
    let has_stopped_early = checks().any(|check| matches!(check.verdict, Verdict::Fail | Verdict::Inconclusive));
    let unused = if has_stopped_early { Vec::new() } else { entry_points::unused(run) };
    let entries = alternatives(&Vec::from_iter(unused.into_iter().map(Text::Same)));
    let all = match (losses, entries.map(|all| text!("подключение через {all}", "connections through {all}")))
    {
        (Some(losses), Some(entries)) => text!("{losses}, а также {entries}", "{losses}, nor {entries}"),
        (losses, entries) => losses.or(entries)?,
    };
    Some(text!("в этом прогоне не проверяли {all}", "no check of this run has tested {all}"))
}

/// `a, b or c`.
fn alternatives(items: &[Text]) -> Option<Text> {
    Some(match items.split_last()? {
        (only, []) => only.clone(),
        (last, others) => text!("{} или {last}", "{} or {last}", Text::join(others, ", ")),
    })
}
