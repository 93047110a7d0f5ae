//! What the lab's author accepts: warnings, and the ends of services.

use super::Meaning;
use crate::diagnostic::{Code, did_you_mean, nearest};
use crate::model::LabFile;
use crate::text;

impl Meaning<'_> {
    /// Each name must be that of a service.
    pub(super) fn accept_ends(&mut self, lab: &LabFile) {
        let services: Vec<&str> = lab.topology.service_nodes().map(|(name, _)| name).collect();
        for (index, name) in lab.accept_ends.iter().enumerate() {
            if services.contains(&name.as_str()) {
                continue;
            }
            let place = self.value(&["accept_ends", &index.to_string()]);
            let help = nearest(name, services.iter().copied()).map(did_you_mean);
            let help =
                help.unwrap_or_else(|| text!("назовите узел с `kind: service`", "name a node with `kind: service`"));
            self.error(Code::UnknownValue, text!("сервиса `{name}` нет", "there is no service `{name}`"), place)
                .with_help(help);
        }
    }

    /// Removes the accepted warnings that were found so far. An error cannot be accepted. If the whole lab was validated,
    /// each accepted warning must exist.
    pub(super) fn accept_warnings(&mut self, lab: &LabFile, is_whole: bool) {
        for (index, accepted) in lab.accept_warnings.iter().enumerate() {
            let place = self.value(&["accept_warnings", &index.to_string()]);
            let codes: Vec<String> = Code::ALL.iter().map(ToString::to_string).collect();
            if !codes.contains(accepted) {
                let near = nearest(accepted, codes.iter().map(String::as_str));
                let help = near.map(did_you_mean);
                self.error(Code::UnknownValue, text!("кода `{accepted}` нет", "there is no code `{accepted}`"), place)
                    .with_help(
                        help.unwrap_or_else(|| {
                            text!("напишите код, например `LR0131`", "write a code such as `LR0131`")
                        }),
                    );
                continue;
            }
            let before = self.findings.len();
            self.findings.retain(|finding| !finding.warning || finding.code.to_string() != *accepted);
            if is_whole && self.findings.len() == before {
                self.warning(
                    Code::UnknownValue,
                    text!("в лабораторной нет предупреждения {accepted}", "the lab has no warning {accepted}"),
                    place,
                )
                .with_help(text!("уберите его из `accept_warnings`", "remove it from `accept_warnings`"));
            }
        }
    }
}
