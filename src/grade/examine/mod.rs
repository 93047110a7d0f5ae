//! Checks the files of a submission without starting anything.

pub(crate) mod host;
pub(crate) mod ignored;

use std::path::Path;

use labrun_lab::diagnostic::File;
use labrun_lab::model::Text;
use labrun_lab::{Code, Diagnostic};
use labrun_lint::{Component, Expected, Finding, components, lint_for_lab};

use crate::mark::Mistake;
use ignored::Ignored;

/// The number of lines before and after the line of a mistake.
const AROUND: usize = 2;
/// The longest line that is shown, in characters.
const LONGEST_LINE: usize = 160;

/// The rules for keys that Compose itself rejects.
const INVALID_KEY: [&str; 2] = ["compose-syntax", "indentation-lost"];

/// What the files show.
#[derive(Debug, Default)]
pub struct Examined {
    /// The mistakes.
    pub mistakes: Vec<Mistake>,
    /// The settings that give access to the computer.
    pub access: Vec<Mistake>,
    /// Whether it has a key that neither Compose nor the rules for access know. It must not be started.
    pub has_invalid_key: bool,
    /// What was not checked.
    pub skipped: Vec<Text>,
}

/// Checks a project whose paths must stay in `root`. An error means that there is nothing to check.
pub fn examine(dir: &Path, root: &Path, expected: &Expected) -> Result<Examined, Box<Mistake>> {
    let (found, submission) = lint_for_lab(dir, expected).map_err(|error| Box::new(mistake(&error)))?;
    let of_finding = |(finding, component): (&Finding, Component)| Mistake {
        rule: Some(finding.rule.name.to_owned()),
        component,
        ..mistake(&finding.diagnostic())
    };
    let mut mistakes: Vec<Mistake> =
        found.findings.iter().zip(components(&found.findings, &submission, expected)).map(of_finding).collect();
    let above = dir.strip_prefix(root).map_or(0, |below| below.components().count());
    let all = host::judge(&submission, above);
    let place = |found: &Diagnostic| Some((found.file.as_ref()?.name.clone(), found.labels.first()?.0.start));
    let invalid =
        found.findings.iter().filter(|finding| finding.is_error() && INVALID_KEY.contains(&finding.rule.name));
    let invalid = Vec::from_iter(invalid.filter_map(|finding| place(&finding.diagnostic())));
    let is_access = |found: &&Diagnostic| place(found).is_none_or(|place| !invalid.contains(&place));
    let mut access = Vec::from_iter(all.iter().filter(is_access).map(mistake));

    let ignored = Ignored::of(dir, &submission);
    for mistake in mistakes.iter_mut().chain(&mut access) {
        ignored.remove_from(mistake);
    }
    let mut skipped = found.skipped;
    skipped.iter_mut().for_each(|note| ignored.mask(note));
    Ok(Examined { mistakes, has_invalid_key: access.len() < all.len(), access, skipped })
}

/// Converts a finding to the form in which a mark stores it.
pub fn mistake(found: &Diagnostic) -> Mistake {
    let at = found.file.as_ref().zip(found.labels.first()).map(|(file, (span, _))| (file, file.position(span.start).0));
    Mistake {
        code: found.code.to_string(),
        rule: None,
        is_warning: found.warning,
        message: found.message.clone(),
        help: found.help.clone().or_else(|| instruction_in_label(found)),
        file: found.file.as_ref().map(|file| file.name.clone()),
        line: at.map(|(_, line)| line),
        excerpt: at.map(|(file, line)| excerpt(file, line)).unwrap_or_default(),
        component: Component::Cluster,
    }
}

/// A mark keeps no labels, and the one of a lost indentation says what to do.
fn instruction_in_label(found: &Diagnostic) -> Option<Text> {
    let (_, label) = found.labels.first().filter(|_| found.code == Code::IndentationLost)?;
    Some(label.clone())
}

fn excerpt(file: &File, line: usize) -> Vec<(usize, String)> {
    let first = line.saturating_sub(AROUND).max(1);
    let lines = file.without_passwords().lines().enumerate().skip(first - 1).take(line + AROUND + 1 - first);
    lines.map(|(place, text)| (place + 1, text.chars().take(LONGEST_LINE).collect())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use labrun_lab::model::Lang;

    #[test]
    fn mistakes_have_both_languages_and_the_lines_around_them() {
        let reference = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/projects/reference");
        let dir = tempfile::tempdir().unwrap();
        for file in std::fs::read_dir(reference).unwrap().flatten() {
            std::fs::copy(file.path(), dir.path().join(file.file_name())).unwrap();
        }
        let config = dir.path().join("haproxy.cfg");
        let text = std::fs::read_to_string(&config).unwrap().replace("option httpchk", "option httpchk GET /health");
        std::fs::write(&config, text).unwrap();
        let found = examine(dir.path(), dir.path(), &Expected::default()).unwrap();
        assert!(found.access.is_empty());
        let mistake = found.mistakes.iter().find(|mistake| !mistake.is_warning).unwrap();
        assert_eq!((mistake.code.as_str(), mistake.file.as_deref()), ("LR0701", Some("haproxy.cfg")));
        assert!(mistake.message.get(Lang::Ru) != mistake.message.get(Lang::En));
        assert_eq!(mistake.excerpt.len(), 5);
        let shown = mistake.excerpt.iter().find(|(line, _)| Some(*line) == mistake.line).unwrap();
        assert!(shown.1.contains("/health"), "{shown:?}");
    }

    /// Whether a project in a subfolder wants access, and whether it has a key that Compose rejects.
    fn is_refused(settings: &str) -> (bool, bool) {
        let root = tempfile::tempdir().unwrap();
        let dir = root.path().join("deploy");
        std::fs::create_dir(&dir).unwrap();
        std::fs::write(dir.join("compose.yaml"), format!("services:\n  a: {{image: x, {settings}}}\n")).unwrap();
        let found = examine(&dir, root.path(), &Expected::default()).unwrap();
        (!found.access.is_empty(), found.has_invalid_key)
    }

    #[test]
    fn a_key_that_compose_rejects_is_a_mistake_and_hides_no_access() {
        let cases = ["pors: [80]", "pors: [80], privileged: true", "runtime: other"];
        assert_eq!(cases.map(is_refused), [(false, true), (true, true), (true, false)]);
    }

    #[test]
    fn a_service_without_its_indentation_is_a_mistake_too() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("compose.yaml"), "services:\nweb:\n    image: x\n").unwrap();
        let found = examine(dir.path(), dir.path(), &Expected::default()).unwrap();
        assert!(found.access.is_empty() && found.has_invalid_key, "{found:?}");
    }

    #[test]
    fn a_path_can_leave_the_project_but_not_the_submission() {
        assert_eq!(["build: ..", "build: ../.."].map(is_refused), [(false, false), (true, false)]);
    }

    #[test]
    fn a_folder_without_a_project_is_an_error() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(examine(dir.path(), dir.path(), &Expected::default()).unwrap_err().code, "LR0721");
    }
}
