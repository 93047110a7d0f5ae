//! What stands beside a verdict, so that it claims no more than the run has shown.

mod entry_points;
mod losses;
mod lost_writes;

use crate::application::Ending;
use crate::{CheckResult, Fact, Run, Source, StepResult, Verdict};
use labrun_lab::model::LossFault;
use labrun_lab::results::survival::Survival;
use labrun_lab::{Text, text};

/// The lab's warnings, what a fault has left intact, what no check has tested, and all lost writes.
pub fn of(run: &Run) -> Vec<Text> {
    let warnings = run.warnings.iter().map(|it| text!("предупреждение {}: {}", "warning {}: {}", it.code, it.message));
    let tables = Vec::from_iter(run.facts.iter().filter_map(Fact::survival));

    let mut all = Vec::from_iter(warnings.chain(reachable_archive(run)).chain(untested(run)));
    all.extend(run.facts.iter().find_map(forced_stop));
    all.extend(run.facts.iter().filter_map(ended_service));
    all.extend(run.facts.iter().filter_map(Fact::clients).flat_map(|clients| clients.findings()));
    all.extend(run.facts.iter().filter_map(Fact::application).flat_map(|application| application.limits));
    all.extend(tables.iter().filter_map(left_without_writes));
    all.extend(tables.iter().flat_map(crate::survival::client_needs));
    all.extend(tables.iter().filter_map(left_out));
    all.extend(tables.iter().find_map(only_kills));
    all.extend(lost_writes::lines(run, &tables));
    all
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

fn ended_service(fact: &Fact) -> Option<Text> {
    if !matches!(&fact.source, Source::Step { action, .. } if action == Ending::ACTION) {
        return None;
    }
    let ending = fact.result::<Ending>()?.text();
    let check = fact.scope.split('/').nth(1)?;
    Some(text!("во время проверки `{check}` {ending}", "during the check `{check}`, {ending}"))
}

fn left_without_writes(table: &Survival) -> Option<Text> {
    let why = table.left_without_writes.as_ref()?;
    Some(text!(
        "после проверки `survival` кластер не принимал записи, и вернуть их labrun не удалось: {why}",
        "the cluster accepted no writes when `survival` ended, and labrun could not restore them: {why}"
    ))
}

fn left_out(table: &Survival) -> Option<Text> {
    let names = table.left_out.join(", ");
    (!names.is_empty()).then(|| {
        text!("из-за `only` в таблице потерь нет {names}", "because of `only`, the table of losses leaves out {names}")
    })
}

/// A leader that is killed has usually sent all its WAL, because its standbys are on the same machine.
fn only_kills(table: &Survival) -> Option<Text> {
    let has_isolation = table.cases.iter().any(|case| case.fault == LossFault::Isolate && case.is_complete());
    if let Some(why) = &table.no_isolation {
        return Some(text!(
            "потерю записей проверяли только после `kill`, потому что отрезать лидера не удалось: {why}",
            "lost writes were tested only with kills, because the leader could not be isolated: {why}"
        ));
    }
    if table.synchronous != Some(false) || has_isolation {
        return None;
    }
    Some(text!(
        "без `synchronous_mode` при смене лидера могут пропасть подтверждённые записи, и 0 после `kill` ничего не гарантирует; \
         такие потери выявляет `faults: [kill, isolate]`",
        "without `synchronous_mode`, a failover can lose acknowledged writes, and a 0 after kills promises nothing; \
         `faults: [kill, isolate]` reveals such losses"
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
    let entries = alternatives(&Vec::from_iter(entry_points::unused(run).into_iter().map(Text::Same)));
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
