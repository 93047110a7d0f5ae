//! The linter's findings for the twelve variants, without an engine.

use crate::attached::project::Project;
use crate::attached::variants::TWELVE;

pub fn the_reference_project_has_no_errors_and_each_mistake_is_located() {
    let clean = Project::new(None);
    let result = clean.labrun(&["lint", &clean.folder().display().to_string()]);
    assert_eq!(result.code, 0, "{}", result.all());
    for variant in TWELVE.iter().filter(|variant| variant.code.is_some()) {
        let project = Project::new(Some(variant));
        let result = project.labrun(&["lint", "--json", &project.folder().display().to_string()]);
        let message: serde_json::Value =
            serde_json::from_str(&result.out).unwrap_or_else(|error| panic!("{error} {}", result.all()));
        let findings = message["findings"].as_array().unwrap();
        let named = findings.iter().filter(|finding| finding["code"] == variant.code.unwrap());
        let words: Vec<String> = named.map(ToString::to_string).collect();
        assert!(words.iter().any(|text| text.contains(variant.words)), "{}: {words:?}\n{}", variant.name, result.all());
    }
}
