//! What follows from the faults of the step `application`: the findings, and their table.

mod findings;
mod holdings;
mod outage;
mod recovery;
mod rows;
mod rules;
#[cfg(test)]
mod tests;
mod tolerance;
mod verdict;

use labrun_lab::model::Lang;
use labrun_lab::results::application::{Application, Case, Finding, FindingKind};
use labrun_lab::{Text, text};

pub use self::findings::{Ending, Observed, RefusedOnStandby, judge};
pub use self::holdings::{Holder, Holdings, Lock, Pulse, is_woken};
pub use self::recovery::{USUAL_PATIENCE, back_at_us, is_steady, outage_start_us};
pub use self::rows::{Rows, USUAL_DELAY};
pub use self::rules::BrokenRule;
pub use self::tolerance::{Downtime, tolerate};
pub use self::verdict::{assess, assess_case};
use crate::survival::{Row, Table};
use crate::texts;

fn time(ms: u64) -> Text {
    Text::each(|lang: Lang| texts::time(ms, lang))
}

pub fn table(application: &Application) -> Table {
    // Runs of released versions have no rates.
    let has_rates = application.cases.iter().any(|case| case.connections_per_s.is_some());
    let mut header = vec![
        text!("сбой", "fault"),
        text!("кластер вернулся", "cluster back"),
        text!("приложение вернулось", "application back"),
        text!("потеряно", "lost"),
        text!("дважды", "twice"),
    ];
    if has_rates {
        header.push(text!("подключений/с", "connects/s"));
    }
    header.push(text!("вывод", "finding"));
    Table { header, rows: application.cases.iter().map(|case| row(case, has_rates)).collect() }
}

fn row(case: &Case, has_rates: bool) -> Row {
    let application_back = match case.application_back_ms.map(time) {
        Some(time) if !case.is_back => text!("> {time}"),
        other => other.unwrap_or_default(),
    };
    let count = |ids: &Option<Vec<u64>>| ids.as_ref().map(|ids| Text::of(ids.len())).unwrap_or_default();
    let mut kinds: Vec<Text> = case.findings.iter().map(|finding| finding.kind.title()).collect();
    kinds.extend(case.accepted.iter().map(|finding| text!("{} (риск принят)", "{} (accepted)", finding.kind.title())));
    kinds.extend(case.doubt.iter().map(|_| text!("не проверено", "not tested")));

    let mut cells = vec![
        case.title(),
        case.cluster_back_ms.map(time).unwrap_or_default(),
        application_back,
        count(&case.lost),
        count(&case.twice),
    ];
    if has_rates {
        cells.push(case.connections_per_s.map_or_default(Text::of));
    }
    kinds.dedup();
    cells.push(Text::join(&kinds, ", "));

    let findings = case.findings.iter().map(|finding| text!("{}; {}", finding.seen, finding.remedy));
    Row {
        cells,
        remarks: findings.chain(case.doubt.clone()).chain(case.remarks.iter().cloned()).collect(),
        facts: case.facts.clone(),
    }
}
