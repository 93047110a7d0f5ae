//! The lab of a drill: one part for each fault, made of the checks `drill-fault`, `drill-clients` and `drill-limits`.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};

use labrun_lab::diagnostic::LabError;
use labrun_lab::model::{Condition, FaultKind, Step, StepAction, StepCondition, WorkloadStep};
use labrun_lab::{Loaded, load_text};

/// The only table that a drill writes to. It is recreated for each fault.
pub const TABLE: &str = "labrun_drill";
/// The most writes per second on one path.
pub const WRITES_PER_SECOND: u32 = 20;
/// The part that follows `switchover`.
pub const SWITCHBACK: &str = "switchback";

/// The lab without its parts.
const HEAD: &str = include_str!("lab.yaml");

/// What a drill does to the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, clap::ValueEnum)]
pub enum DrillFault {
    /// Switch the leader role to another member and back, through the REST API.
    Switchover,
    /// Restart the leader's PostgreSQL, through the REST API.
    Restart,
    /// Stop the leader's service.
    Stop,
    /// Kill all processes of the leader's service.
    Kill,
    /// Kill the leader's postmaster.
    Crash,
    /// Suspend the leader's PostgreSQL.
    Hang,
    /// Cut the leader off from the network.
    Isolate,
}

impl DrillFault {
    /// All faults, the gentlest first.
    pub const ALL: [DrillFault; 7] = [
        DrillFault::Switchover,
        DrillFault::Restart,
        DrillFault::Stop,
        DrillFault::Kill,
        DrillFault::Crash,
        DrillFault::Hang,
        DrillFault::Isolate,
    ];

    /// Its name on the command line, and the id of its part.
    pub fn word(self) -> &'static str {
        match self {
            DrillFault::Switchover => "switchover",
            DrillFault::Restart => "restart",
            DrillFault::Stop => "stop",
            DrillFault::Kill => "kill",
            DrillFault::Crash => "crash",
            DrillFault::Hang => "hang",
            DrillFault::Isolate => "isolate",
        }
    }

    /// The fault that is injected on the node; none for a request to the REST API.
    pub fn kind(self) -> Option<FaultKind> {
        match self {
            DrillFault::Switchover | DrillFault::Restart => None,
            DrillFault::Stop => Some(FaultKind::Stop),
            DrillFault::Kill => Some(FaultKind::Kill),
            DrillFault::Crash => Some(FaultKind::Crash),
            DrillFault::Hang => Some(FaultKind::Hang),
            DrillFault::Isolate => Some(FaultKind::Isolate),
        }
    }

    pub(crate) fn title(self) -> (&'static str, &'static str) {
        match self {
            DrillFault::Switchover => ("Плановое переключение", "Switchover"),
            DrillFault::Restart => ("Перезапуск PostgreSQL на лидере", "The leader's PostgreSQL is restarted"),
            DrillFault::Stop => ("Служба лидера остановлена", "The leader's service is stopped"),
            DrillFault::Kill => ("Процессы лидера убиты", "The leader's processes are killed"),
            DrillFault::Crash => ("PostgreSQL на лидере падает", "The leader's PostgreSQL crashes"),
            DrillFault::Hang => ("PostgreSQL на лидере зависает", "The leader's PostgreSQL hangs"),
            DrillFault::Isolate => ("Лидер отрезан от сети", "The leader is cut off"),
        }
    }
}

/// What `--tolerate` accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Tolerated {
    Crash,
    Hang,
    Clients,
}

/// What each fault may cost.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Limits {
    /// The longest time without an acknowledged write, on any entry point or directly. Without it, outages are only measured.
    pub max_outage: Option<Duration>,
    /// The number of acknowledged writes that may be lost. Without it, none may.
    pub max_lost: Option<u64>,
    pub tolerated: Vec<Tolerated>,
}

impl Limits {
    /// Whether writes must resume before labrun undoes the fault. For the faults that need a failover, `drill-fault` requires that.
    fn demands_writes_during(&self, fault: DrillFault) -> bool {
        match fault {
            DrillFault::Crash => !self.tolerated.contains(&Tolerated::Crash),
            DrillFault::Hang => !self.tolerated.contains(&Tolerated::Hang),
            _ => false,
        }
    }
}

/// The nodes that a drill treats differently from the others.
#[derive(Debug, Clone, Default, serde::Serialize)]
pub struct SpecialNodes {
    /// The one that the switchover promotes.
    pub candidate: String,
    /// The standbys that are delayed on purpose. They follow a new leader only after their delay.
    pub delayed: Vec<String>,
    /// Those whose tags forbid promoting them.
    pub never_promoted: Vec<String>,
}

/// One part of the lab.
struct Round {
    id: &'static str,
    fault: DrillFault,
    title: (&'static str, &'static str),
    /// The template of the new leader, for a switchover.
    to: &'static str,
}

/// The lab that injects `faults` in their order. The switchover comes first, because the candidate was chosen for the
/// present leader.
pub fn lab(faults: &[DrillFault], limits: Limits, nodes: &SpecialNodes) -> Result<Loaded, LabError> {
    let rounds = rounds(faults);
    let earlier = std::iter::once(None).chain(rounds.iter().map(|round| Some(round.id)));
    let parts = rounds.iter().zip(earlier).map(|(round, earlier)| format!("  - {}\n", part(round, earlier, &limits)));
    // As values, the names are never read as templates.
    let vars = json!(nodes);
    let mut loaded = load_text("drill", &format!("{HEAD}vars: {vars}\nparts:\n{}", parts.collect::<String>()))?;
    for (part, round) in loaded.lab.parts.iter_mut().zip(&rounds) {
        for check in &mut part.checks {
            let check = Arc::make_mut(&mut check.check);
            check.steps.iter_mut().for_each(|step| name_workload(step, round.id));
        }
    }
    Ok(loaded)
}

fn rounds(faults: &[DrillFault]) -> Vec<Round> {
    let mut rounds = Vec::new();
    let plain = |fault: DrillFault| Round { id: fault.word(), fault, title: fault.title(), to: "" };
    if faults.contains(&DrillFault::Switchover) {
        let title = ("Второе переключение: по возможности обратно", "A second switchover, back if possible");
        let to = "{{ checks.switchover.old_leader }}";
        rounds.push(Round { to: "{{ vars.candidate }}", ..plain(DrillFault::Switchover) });
        rounds.push(Round { id: SWITCHBACK, fault: DrillFault::Switchover, title, to });
    }
    for fault in faults {
        if rounds.iter().all(|round| round.fault != *fault) {
            rounds.push(plain(*fault));
        }
    }
    rounds
}

/// A check is skipped if it uses a value of one that did not pass. So the next fault depends on this fault's check, but not
/// on its limits, as it would with `needs`.
fn part(round: &Round, earlier: Option<&str>, limits: &Limits) -> Value {
    let Round { id, fault, title: (ru, en), to } = round;
    let captured = |check: &str, name: &str| format!("{{{{ checks.{check}.{name} }}}}");
    let after = earlier.map(|earlier| captured(earlier, "new_leader")).unwrap_or_default();
    let with = json!({
        "fault": fault.word(), "to": to, "table": TABLE, "after": after,
        "delayed": "{{ vars.delayed }}", "never_promoted": "{{ vars.never_promoted }}",
    });
    let mut checks = vec![json!({ "use": "drill-fault", "id": id, "with": with })];

    let tolerate = limits.tolerated.contains(&Tolerated::Clients);
    let with = json!({ "before": captured(id, "sessions_before"), "tolerate": tolerate });
    checks.push(json!({ "use": "drill-clients", "id": format!("{id}_clients"), "with": with }));

    let max_outage_ms = limits.max_outage.map(|time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX));
    let all = [
        ("resumed", "resumed", limits.demands_writes_during(*fault).then_some(0)),
        ("outage", "outage_ms", max_outage_ms),
        ("lost", "lost_count", Some(limits.max_lost.unwrap_or(0))),
    ];
    for (what, value, limit) in all {
        checks.extend(limit.map(|limit| {
            let with = json!({
                "what": what, "measured": captured(id, value), "limit": limit,
                "fault": fault.word(), "synchronous": captured(id, "synchronous"),
            });
            json!({ "use": "drill-limits", "id": format!("{id}_{what}"), "with": with })
        }));
    }
    json!({ "id": id, "title": { "ru": ru, "en": en }, "checks": checks })
}

/// Gives the workload the name of its part, by which reports find the outages of a fault.
fn name_workload(step: &mut Step, name: &str) {
    let rename = |text: &mut String| *text = text.replace("workload.drill", &format!("workload.{name}"));
    step.capture.values_mut().for_each(rename);
    step.require.iter_mut().chain(&mut step.expect).for_each(|condition| match condition {
        StepCondition::Plain(holds) => rename(holds),
        StepCondition::Described(described) => described.now.iter_mut().chain([&mut described.holds]).for_each(rename),
    });
    match &mut step.action {
        StepAction::Workload(WorkloadStep::Start(start)) => name.clone_into(&mut start.name),
        StepAction::Workload(WorkloadStep::Stop(stopped)) => name.clone_into(stopped),
        StepAction::Wait(wait) => wait.until.values_mut().for_each(|condition| match condition {
            Condition::Plain(holds) => rename(holds),
            Condition::Explained(explained) => explained.now.iter_mut().chain([&mut explained.holds]).for_each(rename),
        }),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(loaded: &Loaded) -> Vec<&str> {
        loaded.lab.parts.iter().map(|part| part.id.as_str()).collect()
    }

    #[test]
    fn every_fault_has_one_part_and_the_switchover_comes_first() {
        let all = lab(&DrillFault::ALL, Limits::default(), &SpecialNodes::default()).unwrap();
        assert_eq!(ids(&all), ["switchover", "switchback", "restart", "stop", "kill", "crash", "hang", "isolate"]);
        let faults = [DrillFault::Kill, DrillFault::Switchover, DrillFault::Kill];
        assert_eq!(
            ids(&lab(&faults, Limits::default(), &SpecialNodes::default()).unwrap()),
            ["switchover", "switchback", "kill"]
        );
    }

    #[test]
    fn only_the_chosen_faults_must_be_supported() {
        let kinds = |faults: &[DrillFault]| -> Vec<FaultKind> {
            lab(faults, Limits::default(), &SpecialNodes::default()).unwrap().lab.faults().collect()
        };
        assert!(kinds(&[DrillFault::Switchover, DrillFault::Restart]).is_empty());
        assert_eq!(kinds(&[DrillFault::Hang]), [FaultKind::Hang, FaultKind::Heal, FaultKind::Heal]);
    }

    #[test]
    fn the_next_fault_depends_on_the_recovery_but_not_on_the_limits() {
        let limits = Limits { max_outage: Some(Duration::from_secs(30)), max_lost: Some(7), ..Limits::default() };
        let loaded = lab(&[DrillFault::Stop, DrillFault::Kill], limits, &SpecialNodes::default()).unwrap();
        let kill = loaded.lab.part("kill").unwrap();
        assert!(kill.needs.is_empty());
        assert_eq!(kill.checks[0].params["after"], "{{ checks.stop.new_leader }}");
        assert_eq!((&kill.checks[2].params["limit"], &kill.checks[3].params["limit"]), (&json!(30_000), &json!(7)));
    }

    #[test]
    fn by_default_no_write_may_be_lost_and_writes_must_resume_during_a_hang() {
        let strict = lab(&[DrillFault::Hang], Limits::default(), &SpecialNodes::default()).unwrap();
        let checks = &strict.lab.parts[0].checks;
        let ids: Vec<&str> = checks.iter().map(|check| check.id.as_str()).collect();
        assert_eq!(ids, ["hang", "hang_clients", "hang_resumed", "hang_lost"]);
        assert_eq!(checks[3].params["limit"], 0);

        let limits = Limits { tolerated: vec![Tolerated::Hang], ..Limits::default() };
        let lenient = lab(&[DrillFault::Hang], limits, &SpecialNodes::default()).unwrap();
        assert!(lenient.lab.parts[0].checks.iter().all(|check| check.id != "hang_resumed"));
    }

    #[test]
    fn the_workload_has_the_name_of_its_part_and_the_stated_rate() {
        use labrun_lab::types::workload::started;
        let loaded = lab(&[DrillFault::Restart], Limits::default(), &SpecialNodes::default()).unwrap();
        let steps = &loaded.lab.parts[0].checks[0].check.steps;
        let start = started(steps.iter().map(|step| &step.action))[0];
        assert_eq!(start.name, "restart");
        assert!(!json!(steps).to_string().contains("workload.drill"));
        assert_eq!((start.interval() * WRITES_PER_SECOND, start.clients), (Duration::from_secs(1), 1));
    }
}
