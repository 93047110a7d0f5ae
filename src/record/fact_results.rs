//! Reads the value of a fact as the result of its step.

use labrun_lab::results::application::{self, Application};
use labrun_lab::results::clients::{self, Clients};
use labrun_lab::results::survival::{self, Survival};
use labrun_lab::results::{ClusterResult, FaultResult, OperateResult, StartedWorkload, StoppedWorkload};
use serde::de::DeserializeOwned;

use crate::{Fact, Source};

impl Fact {
    /// Its value, for a caller that knows the kind of its step. The other methods first look at its source.
    pub fn result<T: DeserializeOwned>(&self) -> Option<T> {
        T::deserialize(&self.value).ok()
    }

    fn result_if<T: DeserializeOwned>(&self, is_of_that_kind: bool) -> Option<T> {
        if is_of_that_kind { self.result() } else { None }
    }

    fn is_of_step(&self, kind: &str) -> bool {
        matches!(&self.source, Source::Step { action, .. } if action == kind)
    }

    pub fn cluster(&self) -> Option<ClusterResult> {
        self.result_if(self.source == Source::Cluster)
    }

    /// A single fault. The fact of a step `chaos` has a schedule of them.
    pub fn fault(&self) -> Option<FaultResult> {
        self.result_if(matches!(&self.source, Source::Fault { fault, .. } if fault != "chaos"))
    }

    pub fn operation(&self) -> Option<OperateResult> {
        self.result_if(matches!(self.source, Source::Operation { .. }))
    }

    pub fn started_workload(&self) -> Option<StartedWorkload> {
        self.result_if(matches!(self.source, Source::Workload { .. }))
    }

    pub fn stopped_workload(&self) -> Option<StoppedWorkload> {
        self.result_if(matches!(self.source, Source::Workload { .. }))
    }

    pub fn survival(&self) -> Option<Survival> {
        self.result_if(self.is_of_step(survival::ACTION))
    }

    pub fn application(&self) -> Option<Application> {
        self.result_if(self.is_of_step(application::ACTION))
    }

    pub fn clients(&self) -> Option<Clients> {
        self.result_if(self.is_of_step(clients::ACTION))
    }

    /// When its fault or operation began. The fact itself is recorded when that has taken effect.
    pub fn began_ms(&self) -> Option<u64> {
        self.fault().map(|fault| fault.at).or_else(|| Some(self.operation()?.at))
    }

    /// The nodes that it is about. A fault can have several.
    pub fn nodes(&self) -> Vec<String> {
        match self.fault() {
            Some(fault) if !fault.nodes.is_empty() => fault.nodes,
            _ => self.node.iter().cloned().collect(),
        }
    }
}
