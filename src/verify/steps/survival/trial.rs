//! The test of one case. The other files of this folder add its phases.

use std::ops::Deref;

use super::plan::Planned;
use crate::steps::StepEnv;
use crate::steps::stage::Stage;
use labrun_lab::Text;
use labrun_lab::design::Design;
use labrun_lab::model::SurvivalOptions;
use labrun_lab::results::survival::Clients;
use labrun_topology::Timing;

/// What all cases of a step share.
#[derive(Clone, Copy)]
pub(super) struct Setup<'a> {
    pub env: &'a StepEnv<'a>,
    pub design: &'a Design,
    pub timing: &'a Timing,
    pub options: &'a SurvivalOptions,
    pub clients: &'a Clients,
}

impl<'a> Setup<'a> {
    pub fn trial(self, planned: &'a Planned, label: Text) -> Trial<'a> {
        let Setup { env, design, timing, options, clients } = self;
        Trial { stage: Stage { env, timing, label }, design, options, clients, planned }
    }
}

pub(super) struct Trial<'a> {
    stage: Stage<'a>,
    pub design: &'a Design,
    pub options: &'a SurvivalOptions,
    pub clients: &'a Clients,
    pub planned: &'a Planned,
}

impl<'a> Deref for Trial<'a> {
    type Target = Stage<'a>;

    fn deref(&self) -> &Stage<'a> {
        &self.stage
    }
}
