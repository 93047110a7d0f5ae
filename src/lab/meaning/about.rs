//! Validates the lab's entry in a catalogue.

use super::Meaning;
use crate::diagnostic::{Code, did_you_mean, nearest};
use crate::library::{Library, builtin_labs};
use crate::model::LabFile;
use crate::text;

impl Meaning<'_> {
    /// Warns about labs in `about.after` that do not exist. The lab works without them, for example as a single copy.
    pub(super) fn about(&mut self, lab: &LabFile, library: &Library) {
        let after = lab.about.iter().flat_map(|about| &about.after);
        for (index, name) in after.enumerate().filter(|(_, name)| !library.knows_lab(name)) {
            let place = self.value(&["about", "after", &index.to_string()]);
            let help = nearest(name, builtin_labs()).map(did_you_mean).unwrap_or_else(|| {
                text!(
                    "укажите встроенную лабораторную (`labrun labs`) или папку рядом с папкой этой лабораторной",
                    "use the name of an included lab (`labrun labs`) or of a folder beside this lab's folder"
                )
            });
            self.warning(Code::NoSuchLab, text!("лабораторной `{name}` нет", "there is no lab `{name}`"), place)
                .with_help(help);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::library::{LAB_FILE, builtin};
    use crate::{Code, validate};

    #[test]
    fn a_lab_that_does_not_exist_is_only_a_warning() {
        let lab = builtin("labs/asynchronous/lab.yaml").unwrap().replace("after: [ha-postgres]", "after: [ha-postgre]");
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(LAB_FILE), lab).unwrap();
        let found = validate(&dir.path().display().to_string());
        let [finding] = &found.diagnostics[..] else { panic!("{found:?}") };
        assert_eq!((finding.code, finding.warning), (Code::NoSuchLab, true));
        assert_eq!(finding.help.as_ref().map(crate::Text::en), Some("did you mean `ha-postgres`?"));
        assert!(found.is_sound(), "{found:?}");
    }
}
