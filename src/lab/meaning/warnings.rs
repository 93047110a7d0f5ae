//! Removes the warnings that the lab's author accepts.

use super::Meaning;
use crate::diagnostic::{Code, did_you_mean, nearest};
use crate::model::LabFile;
use crate::text;

impl Meaning<'_> {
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
