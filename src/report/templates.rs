//! The templates of a report: built-in ones, and those of a lab that override them.
//!
//! In the repository and beside a lab, they are in `templates/report/` (the page, labels, stylesheets, and one text per
//! check in `checks/`) and in `templates/questions/` (answers). A lab is untrusted: its templates are read only from
//! its own folder, run with limited fuel, and can neither read files nor bypass the page's HTML sanitizer.

use std::collections::BTreeMap;

use serde_json::Value;

use super::ReportError;
use super::words::Words;
use labrun_lab::Diagnostic;
use labrun_lab::Text;
use labrun_lab::library;
use labrun_lab::library::Library;
use labrun_lab::model::Lang;
use labrun_lab::templates::{self, BUILTIN, Sources};

/// The layout of the report.
pub(crate) const LAYOUT: &str = "report/report.md.j2";

/// Templates, labels and stylesheets by their path below `templates/`.
#[derive(Debug, Clone)]
pub struct Templates {
    sources: BTreeMap<String, String>,
}

impl Templates {
    /// The built-in templates.
    pub fn builtin() -> Self {
        let files = ["templates/report/", "templates/questions/"].into_iter().flat_map(library::builtin_files);
        let own = files.filter_map(|(path, text)| Some((path.strip_prefix("templates/")?.to_owned(), text.to_owned())));
        Templates { sources: own.collect() }
    }

    /// The templates for a lab: its own, and the built-in ones for the rest.
    pub fn of(library: &Library) -> Result<Self, ReportError> {
        let unreadable = |finding: Diagnostic| ReportError::Unreadable {
            message: finding.message.to_string(),
            advice: finding.help.as_ref().map(Text::to_string),
        };
        Ok(Templates::builtin().with_all(templates::of_report(library).map_err(unreadable)?))
    }

    /// Adds or replaces several templates.
    pub fn with_all(mut self, sources: Sources) -> Self {
        self.sources.extend(sources);
        self
    }

    /// Whether a layout shows a value, which the built-in one shows in this block.
    pub(crate) fn shows(&self, layout: &str, value: &str, block: &str) -> bool {
        let text = self.get(layout).unwrap_or_default();
        let is_replaced = text.contains(&format!("block {block}")) && !text.contains("super()");
        let is_in_other = text.contains(&format!("{BUILTIN}{LAYOUT}"))
            || (layout != LAYOUT && text.contains(LAYOUT) && self.shows(LAYOUT, value, block));
        text.contains(value) || (is_in_other && !is_replaced)
    }

    /// Adds or replaces a template.
    pub fn with(mut self, name: &str, source: &str) -> Self {
        self.sources.insert(name.to_owned(), source.to_owned());
        self
    }

    /// The source of a template.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.sources.get(name).map(String::as_str)
    }

    /// All minijinja templates, by name.
    pub fn all(&self) -> impl Iterator<Item = (&str, &str)> {
        let sources = self.sources.iter().map(|(name, text)| (name.as_str(), text.as_str()));
        sources.filter(|(name, _)| name.ends_with(".j2"))
    }

    /// The labels in a language. A lab's own file replaces only the labels that it contains.
    pub fn words(&self, lang: Lang) -> Result<Words, ReportError> {
        let name = format!("report/words.{}.yaml", lang.code());
        let fault = |message: String| ReportError::Template { name: name.clone(), line: 0, message };
        let read = |source: &str| serde_saphyr::from_str::<BTreeMap<String, Value>>(source);
        let mut all = read(library::builtin(&format!("templates/{name}")).unwrap_or_default())
            .map_err(|error| fault(error.to_string()))?;
        for (section, own) in read(self.get(&name).unwrap_or_default()).map_err(|error| fault(error.to_string()))? {
            match (all.get_mut(&section), own) {
                (Some(Value::Object(labels)), Value::Object(own)) => labels.extend(own),
                (_, own) => drop(all.insert(section, own)),
            }
        }
        let all = Value::Object(all.into_iter().collect());
        serde_json::from_value(all).map_err(|error| fault(error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn lab_in(folder: &std::path::Path) -> Library {
        fs::write(folder.join("lab.yaml"), "lab: labrun/v1\n").expect("write");
        library::find(&folder.display().to_string()).expect("found").library
    }

    #[test]
    fn a_labs_own_templates_override_the_builtin_ones() {
        let folder = tempfile::tempdir().expect("tempdir");
        fs::create_dir_all(folder.path().join("templates/questions")).expect("mkdir");
        fs::write(folder.path().join("templates/questions/restart.en.md.j2"), "mine").expect("write");
        fs::write(folder.path().join("templates/questions/more.en.md.j2"), "more").expect("write");
        let templates = Templates::of(&lab_in(folder.path())).expect("readable");
        assert_eq!(templates.get("questions/restart.en.md.j2"), Some("mine"));
        assert_eq!(templates.get("questions/more.en.md.j2"), Some("more"));
        assert!(templates.get("questions/restart.ru.md.j2").is_some_and(|text| text != "mine"));
    }

    #[test]
    fn a_lab_can_replace_single_labels() {
        let own = "page: {points: marks, mine: my label}\n";
        let words = Templates::builtin().with("report/words.en.yaml", own).words(Lang::En).expect("valid");
        let built_in = Templates::builtin().words(Lang::En).expect("valid");
        assert_eq!((words.page["points"].as_str(), words.page["mine"].as_str()), ("marks", "my label"));
        assert_eq!((&words.page["goal"], &words.picture), (&built_in.page["goal"], &built_in.picture));
        assert!(Templates::builtin().with("report/words.en.yaml", "page: [").words(Lang::En).is_err());
    }

    #[test]
    fn links_out_of_the_labs_folder_are_rejected() {
        let folder = tempfile::tempdir().expect("tempdir");
        fs::create_dir_all(folder.path().join("templates/questions")).expect("mkdir");
        let link = folder.path().join("templates/questions/x.en.md.j2");
        std::os::unix::fs::symlink("/etc/passwd", link).expect("link");
        let refused = Templates::of(&lab_in(folder.path()));
        assert!(matches!(refused, Err(ReportError::Unreadable { .. })));
    }
}
