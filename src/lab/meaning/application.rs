//! Validates the options of the step `application`.

use super::Meaning;
use crate::diagnostic::{Code, did_you_mean, listed, nearest};
use crate::expr;
use crate::model::{Action, ApplicationRequest, OptionError, StepAction, Topology};
use crate::text;
use crate::valid::Check;

impl Meaning<'_> {
    /// `path` is that of the check's use.
    pub(super) fn application(&mut self, check: &Check, topology: &Topology, path: &[&str]) {
        for step in &check.check.steps {
            let StepAction::Application(step) = &step.action else { continue };
            match step.options(&check.known_values()) {
                Ok(options) => {
                    if let Some(write) = &options.write {
                        self.request(write, topology, &[path, &["with", "write"]].concat());
                    }
                    if let Some(probe) = &options.probe {
                        self.request(probe, topology, &[path, &["with", "probe"]].concat());
                    }
                }
                Err(OptionError::Invalid { option, message }) => {
                    let place = self.value(&[path, &["with", option]].concat());
                    self.error(Code::UnknownValue, message, place);
                }
                Err(OptionError::NoValue(_)) => {}
            }
        }
    }

    fn request(&mut self, request: &ApplicationRequest, topology: &Topology, path: &[&str]) {
        let on = request.on();
        if !expr::is_template(on) && !topology.nodes.contains_key(on) {
            let names = || topology.nodes.keys().map(String::as_str);
            let help =
                nearest(on, names()).map_or_else(|| text!("есть: {}", "there are {}", listed(names())), did_you_mean);
            let place = self.value(&[path, &["on"]].concat());
            self.error(Code::UnknownTarget, text!("узла `{on}` нет", "there is no node `{on}`"), place).with_help(help);
            return;
        }

        let ApplicationRequest::Http { step: request, .. } = request else { return };
        for mistake in request.mistakes().into_iter().chain(request.mistakes_in(topology)) {
            let keys: Vec<&str> = mistake.keys.iter().map(String::as_str).collect();
            let place = self.value(&[path, &keys].concat());
            self.error(mistake.code, mistake.message, place).with_help(mistake.help);
        }
    }
}
