//! Which result each kind of step has.

use std::sync::Arc;

use schemars::JsonSchema;

use super::application::Application;
use super::clients::Clients;
use super::survival::Survival;
use super::*;
use crate::expr::types::{Field, Fields, Presence, Type, optional};
use crate::results::workload::by_path;
use crate::steps::{StepAction, WorkloadStart, WorkloadStep};

/// The times that the result of every step has, with their meanings.
pub const TIMES: [(&str, &str); 2] = [
    ("step_ms", "the time from the start of this step to its result in ms, with all attempts"),
    ("clock_ms", "the time from the start of the run to this step's result in ms"),
];

impl StepAction {
    /// The type of its result. `started` are the workloads that the check starts.
    pub fn result(&self, started: &[&WorkloadStart]) -> Type {
        with_times(match self {
            Self::Sql(sql) if sql.blocks => Type::of::<BlockedResult>(),
            Self::Sql(sql) if sql.file.is_some() => Type::of::<SqlFileResult>(),
            Self::Sql(_) => Type::of::<SqlResult>(),
            Self::Http(_) => Type::of::<HttpResult>(),
            Self::Dcs(_) => Type::of::<DcsResult>(),
            Self::Haproxy(_) => Type::of::<HaproxyResult>(),
            Self::Cluster(_) | Self::Wait(_) => Type::of::<ClusterResult>(),
            Self::EntryPoints(_) => Type::of::<EntryPointsResult>(),
            Self::Setting(_) => Type::of::<SettingResult>(),
            Self::Roles(_) => Type::of::<RolesResult>(),
            Self::Exec(_) => Type::of::<ExecResult>(),
            Self::Edit(_) => Type::of::<EditResult>(),
            Self::Logs(_) => Type::of::<LogsResult>(),
            Self::Container(_) => Type::of::<ContainerResult>(),
            Self::Fault(_) => Type::of::<FaultResult>(),
            Self::Operate(_) => Type::of::<OperateResult>(),
            Self::Chaos(_) => Type::of::<ChaosResult>(),
            Self::Survival(_) => Type::of::<Survival>(),
            Self::Application(_) => Type::of::<Application>(),
            Self::Clients(_) => Type::of::<Clients>(),
            Self::Targets(_) => Type::of::<TargetsResult>(),
            Self::Workload(WorkloadStep::Start(start)) if start.http.is_some() => Type::of::<StartedRequests>(),
            Self::Workload(WorkloadStep::Start(start)) if start.commands.is_some() => Type::of::<StartedCommands>(),
            Self::Workload(WorkloadStep::Start(_)) => Type::of::<StartedSql>(),
            Self::Workload(WorkloadStep::Stop(name)) => {
                started.iter().find(|start| start.name == *name).map_or_else(any_stopped, |start| stopped(start))
            }
        })
    }
}

/// They are optional, because runs of earlier versions lack them.
fn with_times(mut result: Type) -> Type {
    if let Type::Record(fields) | Type::Open(fields) = &mut result {
        let times = TIMES.map(|(name, about)| optional(name, Type::Number, about));
        Arc::make_mut(fields).extend(times);
    }
    result
}

/// The result of stopping this workload, with the names of its own paths.
fn stopped(start: &WorkloadStart) -> Type {
    let (result, path) = match start {
        WorkloadStart { http: Some(_), .. } => (Type::of::<StoppedRequests>(), Type::of::<PathCounts>()),
        WorkloadStart { commands: Some(_), .. } => (Type::of::<StoppedCommands>(), Type::of::<WritePath>()),
        _ => (Type::of::<StoppedSql>(), Type::of::<WritePath>()),
    };
    let mut fields = fields_of(&result);
    if let Some(paths) = fields.get_mut("paths") {
        paths.is = by_path(Some(start), path);
    }
    Type::record(fields)
}

/// A workload that an earlier check has started can be of any kind.
fn any_stopped() -> Type {
    let mut fields = fields_of(&Type::of::<StoppedSql>());
    for (name, field) in [Type::of::<StoppedRequests>(), Type::of::<StoppedCommands>()].iter().flat_map(fields_of) {
        fields.entry(name).or_insert(Field { presence: Presence::Optional, ..field });
    }
    Type::record(fields)
}

fn fields_of(record: &Type) -> Fields {
    record.fields().map(|fields| Fields::clone(fields)).unwrap_or_default()
}

/// The result of a kind of step, for the reference and the schema.
#[derive(Debug)]
pub struct ResultSection {
    /// How the step is written.
    pub title: &'static str,
    /// The step in the schema of checks, as a JSON pointer.
    pub schema: String,
    /// The result.
    pub is: Type,
}

/// `definition` is the step's place below `$defs`.
fn section<T: JsonSchema + 'static>(title: &'static str, definition: &str) -> ResultSection {
    ResultSection { title, schema: format!("/$defs/{definition}"), is: Type::of::<T>() }
}

/// The results of all kinds of steps.
pub fn sections() -> Vec<ResultSection> {
    vec![
        section::<SqlResult>("`sql`", "SqlStep"),
        section::<SqlFileResult>("`sql` with `file`", "SqlStep/properties/file"),
        section::<BlockedResult>("`sql` with `blocks`", "SqlStep/properties/blocks"),
        section::<HttpResult>("`http`", "HttpStep"),
        section::<DcsResult>("`dcs`", "DcsStep"),
        section::<HaproxyResult>("`haproxy`", "HaproxyStep"),
        section::<ClusterResult>("`cluster`, `wait`", "ClusterStep"),
        section::<EntryPointsResult>("`entry_points`", "EntryPointsStep"),
        section::<SettingResult>("`setting`", "SettingStep"),
        section::<RolesResult>("`roles`", "RolesStep"),
        section::<ExecResult>("`exec`", "ExecStep"),
        section::<EditResult>("`edit`", "EditStep"),
        section::<LogsResult>("`logs`", "LogsStep"),
        section::<ContainerResult>("`container`", "ContainerStep"),
        section::<FaultResult>("`fault`", "FaultStep"),
        section::<OperateResult>("`operate`", "OperateStep"),
        section::<ChaosResult>("`chaos`", "ChaosStep"),
        section::<Survival>("`survival`", "SurvivalStep"),
        section::<Application>("`application`", "ApplicationStep"),
        section::<Clients>("`clients`", "ClientsStep"),
        section::<TargetsResult>("`targets`", "TargetsStep"),
        section::<StartedSql>("`workload: {start: …}`", "WorkloadStep/properties/start"),
        section::<StoppedSql>("`workload: {stop: …}`", "WorkloadStep/properties/stop"),
        section::<StoppedRequests>("`workload: {stop: …}` for HTTP requests", "WorkloadStart/properties/http"),
        section::<StoppedCommands>("`workload: {stop: …}` for commands", "WorkloadStart/properties/commands"),
    ]
}

#[cfg(test)]
#[test]
fn every_kind_of_step_has_a_section() {
    let titles: Vec<&str> = sections().iter().map(|section| section.title).collect();
    for kind in StepAction::KINDS {
        let names_it = |title: &&str| title.contains(&format!("`{kind}`")) || title.contains(&format!("`{kind}:"));
        assert!(titles.iter().any(names_it), "`{kind}` is missing in `sections`");
    }
}
