//! A repository can have instructions for several projects. Those for another one provide nothing for this one.

use std::sync::Arc;

use crate::lab::diagnostic::File;
use labrun_compose::folder::{is_guide, is_shell_script};
use labrun_compose::project::COMPOSE_NAMES;
use labrun_compose::submission::Submission;

/// The READMEs, Makefiles and scripts that are beside or above the compose file, or that refer to it.
pub(super) fn instructions(submission: &Submission) -> impl Iterator<Item = &File> {
    let path = submission.project.compose.as_deref().unwrap_or_default();
    let (home, name) = path.rsplit_once('/').unwrap_or(("", path));
    let is_usual = COMPOSE_NAMES.contains(&name);
    let refers = move |text: &str| match is_usual {
        true => text.contains("compose") && text.contains(home),
        false => text.contains(name),
    };
    let is_own = move |file: &&File| {
        let folder = file.name.trim_end_matches(|sign| sign != '/');
        // A README can run a script from any folder.
        is_shell_script(file) || is_guide(&file.name) && (path.starts_with(folder) || refers(&file.text))
    };
    submission.folder.texts.values().map(AsRef::as_ref).filter(is_own)
}

/// Whether a user who starts the project with the commands in its README runs none of its `*.sh` files.
pub(super) fn skips_scripts(submission: &Submission) -> bool {
    let folder = &submission.folder;
    let Some(readme) = folder.readme() else { return false };
    let starts = |line: &str| {
        line.starts_with("make up") || (line.starts_with("docker") && line.contains("compose") && line.contains(" up"))
    };
    let is_followed = |file: &&Arc<File>| {
        file.name.ends_with("akefile")
            || (is_guide(&file.name) && readme.text.contains(folder.seen_from_home(&file.name)))
    };
    let mut guides = [readme].into_iter().chain(folder.texts.values().filter(is_followed));
    // Any script or task that they run can run the others.
    let runs_script = |file: &Arc<File>| [".sh", "just ", "task ", "npm "].iter().any(|text| file.text.contains(text));
    readme.text.lines().map(str::trim).any(starts) && !guides.any(runs_script)
}

/// Whether the instructions create `.env` only in a folder above the compose file, where Compose does not look for it.
pub(super) fn has_dotenv_above(submission: &Submission) -> bool {
    const WAYS: [&str; 8] =
        ["env-file", "ENV_FILE", "project-directory", "source ", "set -a", "include ", "export $", "../.env"];
    let (folder, own) = (&submission.folder, submission.folder.at_home(".env"));
    let compose = submission.project.compose.as_deref().unwrap_or_default();
    let name = compose.rsplit('/').next().unwrap_or(compose);
    let may_pass_it = |file: &File| {
        let may_start = file.text.contains(name) || COMPOSE_NAMES.contains(&name) && file.text.contains("compose");
        file.text.contains(&own)
            || folder.is_at_home(&file.name) && file.text.contains(".env")
            || may_start && WAYS.iter().any(|way| file.text.contains(way))
    };
    folder.env_template().is_some_and(|template| !folder.is_at_home(&template.name))
        && folder.exists(&own) == Some(false)
        && folder.only_env_template().is_none()
        && !instructions(submission).chain(submission.compose.as_deref()).any(may_pass_it)
}

#[cfg(test)]
mod tests {
    use std::fs;

    /// Whether a variable of `db/stack.yml` is reported in a project with these other files.
    fn lacks_variable(files: &[(&str, &str)]) -> bool {
        let dir = tempfile::tempdir().unwrap();
        ["db", "k8s"].iter().for_each(|name| fs::create_dir(dir.path().join(name)).unwrap());
        let compose = ("db/stack.yml", "services: {a: {image: nginx, environment: ['A=${TOKEN:?}']}}\n");
        files.iter().chain([&compose]).for_each(|(name, text)| fs::write(dir.path().join(name), text).unwrap());
        let found = crate::lint_project(dir.path(), &[compose.0.to_owned()], &|_| Default::default()).unwrap();
        found.findings.iter().any(|finding| finding.message.contains("`TOKEN`"))
    }

    #[test]
    fn compose_does_not_read_the_variables_of_a_folder_above() {
        let with = |readme| lacks_variable(&[(".env.example", "TOKEN=a\n"), ("README.md", readme)]);
        assert!(with("cp .env.example .env\ndocker compose -f db/stack.yml up\n"));
        assert!(!with("cp .env.example .env\ndocker compose --env-file .env -f db/stack.yml up\n"));
        assert!(!with("cp .env.example db/.env\ndocker compose -f db/stack.yml up\n"));
    }

    #[test]
    fn the_instructions_of_another_project_set_no_variable() {
        let with =
            |path| lacks_variable(&[("db/.env.example", ""), ("README.md", "Create db/.env"), (path, "Set TOKEN.")]);
        assert!(with("k8s/README.md"));
        assert!(!with("db/SETUP.md"));
    }
}
