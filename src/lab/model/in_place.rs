//! The steps that a part has in place. They become an ordinary check, so nothing after loading knows the difference.

use std::mem::take;

use indexmap::IndexMap;

use crate::model::{CheckFile, CheckUse, FORMAT, Part};

/// The keys of a part that describe its own check.
pub(crate) const KEYS: [&str; 5] = ["steps", "finally", "proves", "points", "figures"];

/// The name of a part's own check. With the part's bare name, `failover` would get the report's text about the included check.
pub fn check_name(part: &str) -> String {
    format!("part_{part}")
}

/// Moves the steps of a part into a check, which the part then uses.
pub(crate) fn extract(part: &mut Part) -> Option<CheckFile> {
    if part.steps.is_empty() || !part.checks.is_empty() {
        return None;
    }
    part.checks.push(CheckUse {
        uses: check_name(&part.id),
        id: Some(part.id.clone()),
        with: IndexMap::new(),
        points: part.points.take().unwrap_or(1),
        figures: take(&mut part.figures),
    });
    Some(CheckFile {
        check: FORMAT.to_owned(),
        name: check_name(&part.id),
        extends: None,
        without: Vec::new(),
        title: part.title.clone(),
        proves: part.proves.take().unwrap_or_default(),
        text: Default::default(),
        files: Vec::new(),
        figures: Vec::new(),
        level: None,
        assumes: Vec::new(),
        params: IndexMap::new(),
        steps: take(&mut part.steps),
        finally: take(&mut part.finally),
    })
}

#[cfg(test)]
pub(crate) mod tests {
    use crate::{load_text, with_checks_of};

    const STEPS: &str = "steps: [{id: one, sql: {on: db, run: SELECT 41}, capture: {n: first}, expect: [first == 41]}]";

    /// A lab whose parts begin in line 6.
    pub(crate) fn lab(parts: &str) -> String {
        let topology = "{defaults: {postgres: {agent: none}}, nodes: {db: {kind: postgres}}}";
        format!("lab: labrun/v1\nname: mine\ntitle: Mine\ntopology: {topology}\nparts:\n{parts}\n")
    }

    /// The errors in such a lab, each with its line and its help.
    pub(crate) fn errors(parts: &str) -> Vec<String> {
        let found = load_text("mine", &lab(parts)).err().map(|error| error.diagnostics).unwrap_or_default();
        let shown = |one: &crate::Diagnostic| {
            let (line, _) = one.file.as_ref().unwrap().position(one.labels[0].0.start);
            format!("{line}: {}; {}", one.message, one.help.as_ref().map(crate::Text::en).unwrap_or_default())
        };
        found.iter().map(shown).collect()
    }

    #[test]
    fn steps_become_a_check_whose_values_later_parts_read() {
        let parts = format!(
            "- {{id: failover, title: A, points: 3, figures: [{{title: N, step: one, count: n}}], {STEPS}}}\n\
             - {{id: b, title: B, steps: [{{sql: {{on: db, run: SELECT 41}}, expect: [first == checks.failover.n]}}]}}"
        );
        let lab = load_text("mine", &lab(&parts)).unwrap().lab;
        let check = &lab.parts[0].checks[0];
        assert_eq!((check.id.as_str(), check.check.name.as_str(), check.points), ("failover", "part_failover", 3));
        assert_eq!((lab.file.parts[0].checks[0].figures.len(), lab.parts[1].checks[0].points), (1, 1));
        assert!(!serde_json::to_string(&lab.file).unwrap().contains("SELECT"), "a run would store hidden steps");
    }

    #[test]
    fn a_mistake_is_reported_once_with_its_line() {
        for (rest, expected) in [
            (STEPS.replace("on: db", "on: bd"), "8: `bd` is neither a role nor a node"),
            (STEPS.replace("first ==", "frist =="), "did you mean `first`?"),
            (STEPS.replace("steps", "stesp"), "8: unknown key `stesp`"),
            (STEPS.replace(", expect: [first == 41]", ""), "8: this check has no expectations"),
            (STEPS.replace("on: db", "on: proxy"), "6: the check `a` needs a node of kind `haproxy`"),
            (format!("{STEPS}\n  figures: [{{title: N, step: two, count: n}}]"), "9: the check `a` has no step `two`"),
            (format!("{STEPS}\n- {{id: b, title: B, checks: [{{use: part_a, id: c}}]}}"), "9: `part_a` is the name"),
            ("steps: []".to_owned(), "6: the part `a` has no checks"),
        ] {
            let found = errors(&format!("- id: a\n  title: A\n  {rest}"));
            assert!(found.len() == 1 && found[0].contains(expected), "{rest}: {found:?}");
        }
        let both = errors("- id: a\n  title: A\n  points: 2\n  checks: [{use: replication}]");
        assert!(both[0].starts_with("8: a part with `checks` cannot have `points`"), "{both:?}");
    }

    #[test]
    fn steps_that_the_student_lacks_or_has_changed_are_hidden() {
        let part = |id: &str| format!("- {{id: {id}, title: T, {STEPS}}}\n");
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("lab.yaml"), lab(&["a", "b", "c"].map(part).concat())).unwrap();
        let student = load_text("mine", &lab(&(part("a") + &part("b").replace("== 41", "> 0")))).unwrap();
        let graded = with_checks_of(student, &dir.path().display().to_string()).unwrap();
        assert_eq!(Vec::from_iter(graded.lab.parts.iter().map(|part| part.checks[0].hidden)), [false, true, true]);
    }
}
