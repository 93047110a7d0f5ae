//! Students keep `.env` out of git, and hand in its template. Their readers copy that, and so does labrun.

use std::fs;
use std::path::Path;

use labrun_lab::{Text, text};

use crate::intake::content::text_of;
use crate::intake::unpack::files;

const TEMPLATE_WORDS: [&str; 5] = ["example", "sample", "template", "dist", "default"];

/// The file that a template stands for: `.env` for `.env.example` or `example.env`, and `db.env` for `db.env.sample`.
fn made_from(name: &str) -> Option<&str> {
    TEMPLATE_WORDS.iter().find_map(|word| {
        if name.trim_start_matches('.').strip_prefix(word) == Some(".env") {
            return Some(".env");
        }
        match name.strip_suffix(word)?.strip_suffix(['.', '-', '_'])? {
            "env" => Some(".env"),
            other => (other.starts_with(".env") || other.ends_with(".env")).then_some(other),
        }
    })
}

/// Whether compose files use one of the template's variables without a default. If they all have one, the project works
/// as it is, and the template's placeholders could break it.
fn needs_variables(compose: &str, template: &str) -> bool {
    let names = Vec::from_iter(
        template.lines().filter_map(|line| Some(line.split_once('=')?.0.trim_start_matches("export ").trim())),
    );
    let is_passed_on =
        compose.lines().any(|line| names.contains(&line.trim().trim_start_matches("- ").trim_end_matches(':')));
    is_passed_on
        || compose.replace("$$", "").split('$').skip(1).any(|used| {
            let is_braced = used.starts_with('{');
            let used = used.trim_start_matches('{');
            let (name, rest) =
                used.split_at(used.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(used.len()));
            names.contains(&name) && !(is_braced && rest.trim_start_matches(':').starts_with(['-', '+']))
        })
}

/// Creates the missing files that the project in `dir` needs, in labrun's copy of the submission `root`. Returns a note for each.
pub fn complete(dir: &Path, root: &Path) -> std::io::Result<Vec<Text>> {
    let all = files(root);
    let name = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let is_compose = |path: &Path| path.parent() == Some(dir) && name(path).to_lowercase().contains("compose");
    let texts = Vec::from_iter(all.iter().filter(|path| is_compose(path)).filter_map(|path| text_of(path)));
    let lines = texts.iter().flat_map(|text| text.lines()).filter(|line| !line.trim_start().starts_with('#'));
    let compose = Vec::from_iter(lines).join("\n");
    let words = Vec::from_iter(
        compose.split(|c: char| c.is_whitespace() || "\"'[]{},:".contains(c)).map(|it| it.trim_start_matches("./")),
    );

    let mut notes = Vec::new();
    for template in &all {
        let Some(target) = made_from(&name(template)).map(|name| template.with_file_name(name)) else { continue };
        let Some(content) = text_of(template) else { continue };
        let relative = |path: &Path| {
            let mut above = dir.ancestors().enumerate();
            above
                .find_map(|(up, folder)| Some("../".repeat(up) + path.strip_prefix(folder).ok()?.to_str()?))
                .unwrap_or_default()
        };

        let missing = relative(&target);
        let is_needed = words.contains(&missing.as_str()) || (missing == ".env" && needs_variables(&compose, &content));
        if is_needed && target.symlink_metadata().is_err() {
            fs::write(&target, content)?;
            let template = relative(template);
            notes.push(text!(
                "в работе нет `{missing}`, поэтому вместо него взят `{template}`",
                "the submission has no `{missing}`, so `{template}` was used in its place"
            ));
        }
    }
    Ok(notes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_template_is_copied_only_if_its_file_is_needed_and_missing() {
        for (compose, template, is_copied) in [
            ("name: ${NAME}", ".env.example", true),
            ("name: $NAME-db", "example.env", true),
            ("environment:\n  - NAME", ".env-sample", true),
            ("env_file: [./db.env]", "db.env.dist", true),
            ("name: ${NAME:-shop} $$NAME ${NAMES}\n# env_file: .env", ".env.example", false),
            ("name: ${NAME}", "db.env.dist", false),
        ] {
            let dir = tempfile::tempdir().unwrap();
            fs::write(dir.path().join("compose.yaml"), compose).unwrap();
            fs::write(dir.path().join(template), "NAME=shop\n").unwrap();
            assert_eq!(complete(dir.path(), dir.path()).unwrap().len(), usize::from(is_copied), "{compose}");
            assert_eq!(files(dir.path()).len(), 2 + usize::from(is_copied));
            assert!(complete(dir.path(), dir.path()).unwrap().is_empty());
        }
    }
}
