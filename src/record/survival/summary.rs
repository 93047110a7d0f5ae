//! What a decision about a design needs: its targets beside the worst values, and its single points of failure.

use labrun_lab::{Text, text};

use super::table::{time, write_cells};
use super::verdict::{has_gaps, losses_with};
use super::{Case, Outcome, Row, Survival, Table, session_time};
use crate::outage::targets::time_beside_limit;

/// One row for each target, also for those that the lab does not set.
pub fn table_of_targets(survival: &Survival) -> Table {
    let header = vec![
        text!("показатель", "measure"),
        text!("цель", "target"),
        text!("худшее значение", "worst value"),
        text!("итог", "result"),
        text!("случай", "case"),
    ];
    let rows = [outage_row(survival), session_row(survival), lost_writes_row(survival)];
    Table { header, rows: rows.into_iter().flatten().collect() }
}

/// The losses that stopped writes, or that none did.
pub fn single_points_of_failure(survival: &Survival) -> Text {
    let mut fatal = Vec::new();
    for loss in survival.losses.iter().filter(|loss| loss.outcome == Outcome::Fatal) {
        let title = loss.group.title();
        let is_accepted = survival.tolerated.contains(&loss.group.name);
        fatal.push(if is_accepted {
            text!("{title} (риск принят)", "{title} (an accepted risk)")
        } else {
            title
        });
    }

    let untested = losses_with(survival, |case| case.outcome == Outcome::Untested);
    let tested: Vec<&str> = survival.losses.iter().map(|loss| loss.group.name.as_str()).collect();
    match (fatal.is_empty(), untested) {
        (true, None) => text!("нет среди {}", "none among {}", tested.join(", ")),
        (true, Some(names)) => {
            text!("неизвестно: не до конца проверены {names}", "unknown; not tested completely: {names}")
        }
        (false, None) => Text::join(&fatal, ", "),
        (false, Some(names)) => {
            text!("{}; не до конца проверены {names}", "{}; not tested completely: {names}", Text::join(&fatal, ", "))
        }
    }
}

/// The cases whose outages have a limit.
fn limited_cases(survival: &Survival) -> impl Iterator<Item = &Case> {
    survival.cases.iter().filter(|case| case.outcome != Outcome::Untested && !survival.tolerates(&case.group))
}

fn outage_row(survival: &Survival) -> Option<Row> {
    let case = limited_cases(survival).max_by_key(|case| (case.outcome, case.outage_ms))?;
    let outage = match (case.outcome, case.outage_ms, survival.targets.max_outage_ms) {
        (Outcome::Survived, Some(ms), Some(limit_ms)) => time_beside_limit(ms, limit_ms),
        // labrun stops watching once nothing can change, so the time alone can look like one within the target.
        (Outcome::Fatal, Some(_), _) => {
            text!("{}, запись не возобновилась", "{}, writes did not resume", write_cells(case)[1])
        }
        _ => write_cells(case)[1].clone(),
    };
    let is_missed = case.outcome == Outcome::Fatal || survival.targets.missed_outage(case.outage_ms).is_some();
    let measure = text!("Самый долгий перерыв в записи", "Worst outage");
    Some(target_row(survival, measure, survival.targets.max_outage_ms.map(time), outage, is_missed, case))
}

fn session_row(survival: &Survival) -> Option<Row> {
    let case = limited_cases(survival).max_by_key(|case| case.session_outage_ms())?;
    let session = case.session.as_ref()?;
    let is_missed = !session.resumed || survival.targets.missed_outage(Some(session.outage_ms)).is_some();
    // A loss that stops all writes has no time for a session, and the worst of the others would seem to meet the target.
    if !is_missed && limited_cases(survival).any(|case| case.outcome == Outcome::Fatal) {
        return None;
    }

    let measure = match survival.client_timeout_ms {
        Some(_) => text!("Самый долгий перерыв в открытом сеансе", "Worst outage of an open session"),
        None => {
            text!("То же в открытом сеансе на уцелевшем адресе", "The same for an open session at a remaining address")
        }
    };
    Some(target_row(
        survival,
        measure,
        survival.targets.max_outage_ms.map(time),
        session_time(session),
        is_missed,
        case,
    ))
}

fn lost_writes_row(survival: &Survival) -> Option<Row> {
    let measure = text!("Потеряно подтверждённых записей", "Acknowledged writes lost");
    let target = survival.targets.max_lost_writes.map(Text::of);
    let case = survival.cases.iter().filter(|case| case.lost_count.is_some()).max_by_key(|case| case.lost_count)?;
    let [_, _, lost] = write_cells(case);
    let mut row =
        target_row(survival, measure, target, lost, survival.targets.missed_writes(case.lost_count).is_some(), case);

    // No case is worse than another.
    if case.lost_count == Some(0) {
        let known: Vec<&Case> = survival.cases.iter().filter(|case| case.lost_count.is_some()).collect();
        row.cells[2] = text!("0 из {}", "0 of {}", known.iter().map(|case| case.acked).sum::<u64>());
        row.cells[4] = text!("все измеренные ({})", "all that were measured ({})", known.len());
        row.facts.clear();
    }
    Some(row)
}

fn target_row(
    survival: &Survival,
    measure: Text,
    target: Option<Text>,
    worst: Text,
    is_missed: bool,
    case: &Case,
) -> Row {
    let result = match &target {
        None => Text::default(),
        Some(_) if is_missed => text!("✗ не выполнена", "✗ missed"),
        Some(_) if has_gaps(survival) => text!("? не доказана", "? not proved"),
        Some(_) => text!("✓ выполнена", "✓ met"),
    };
    let target = match target {
        None => text!("не задана", "none"),
        Some(limit) if limit == "0" => limit,
        Some(limit) => text!("≤ {limit}"),
    };
    Row {
        cells: vec![measure, target, worst, result, case.title()],
        remarks: Vec::new(),
        facts: case.facts.last().cloned().into_iter().collect(),
    }
}
