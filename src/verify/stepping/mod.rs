//! Step-by-step mode: a run that waits for its user before every step.
//!
//! A session is a separate process, so that workloads, the run's clock and the watcher continue between two commands.
//! It holds the deployment's lock and listens on a socket in the deployment's folder (see [`protocol`]). Each
//! `labrun step` sends one request and prints the answers. The session uses the same runner as `verify`, with a
//! [`StepControl`](super::control::StepControl) that waits. When it ends, by request or after a long time without one, it stops
//! the clients, undoes the faults and stores the run. If it is killed, its clients die with it, and the fault journal
//! shows the next labrun what to undo.

pub mod edit;
pub mod listing;
pub mod protocol;
pub mod serve;
mod session;
mod shared;
pub mod show;

use labrun_lab::model::{Lang, Text};
use labrun_lab::text;
use labrun_record::{Run, texts};

/// The notes about a run in step-by-step mode.
fn notes(run: &Run) -> Vec<Text> {
    let mut notes = vec![text!(
        "пошаговый прогон: длительность пауз между шагами выбирал пользователь",
        "this run was controlled step by step; the time between two steps depended on the user"
    )];
    let checks = run.parts.iter().flat_map(|part| &part.checks);
    let open = [texts::not_reached(), texts::unfinished(), texts::interrupted()];
    let unverified: Vec<&str> = checks
        .clone()
        .filter(|check| check.reason.as_ref().is_some_and(|reason| open.contains(reason)))
        .map(|check| check.id.as_str())
        .collect();
    if !unverified.is_empty() {
        let unverified = unverified.join("`, `");
        notes.push(text!(
            "эти проверки не завершены и ничего не доказывают: `{unverified}`",
            "these checks were not completed and prove nothing: `{unverified}`"
        ));
    }
    for (check, step) in checks.flat_map(|check| check.steps.iter().map(move |step| (check, step))) {
        for try_ in &step.earlier {
            let name = format!("{}/{}", check.id, step.id);
            notes.push(Text::each(|lang| {
                let why = try_.reason.as_ref().map(|reason| reason.get(lang)).unwrap_or_default();
                match lang {
                    Lang::Ru => {
                        format!(
                            "шаг `{name}` повторён; предыдущий результат: {} ({why})",
                            texts::verdict_ru(try_.verdict)
                        )
                    }
                    Lang::En => {
                        format!("step `{name}` was repeated; earlier result: {} ({why})", try_.verdict.word())
                    }
                }
            }));
        }
    }
    notes
}
