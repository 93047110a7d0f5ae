//! The test of one case. The other files of this folder add its phases.

use std::ops::Deref;

use super::plan::Planned;
use crate::steps::harness::Harness;
use labrun_lab::model::SurvivalOptions;

pub(super) struct Trial<'a> {
    pub harness: &'a Harness<'a>,
    pub options: &'a SurvivalOptions,
    pub planned: &'a Planned,
}

impl<'a> Deref for Trial<'a> {
    type Target = Harness<'a>;

    fn deref(&self) -> &Harness<'a> {
        self.harness
    }
}
