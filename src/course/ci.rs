//! `labrun init --ci` adds to a student's repository what runs `labrun check` at each push, and a devcontainer. A
//! repository with labs that test its application gets a job that runs those instead.

use std::path::{Path, PathBuf};

use labrun_lab::library::builtin;
use labrun_lab::{Diagnostic, NewFile, add_to_folder};

use crate::Source;
pub use crate::ci_labs::{ApplicationLab, application_labs};

/// The templates with their places. The names of templates do not start with a dot, because labrun does not contain hidden files.
const FILES: [(&str, &str); 5] = [
    ("check.sh", ".labrun/check.sh"),
    ("gitattributes", ".labrun/.gitattributes"),
    ("github.yml", ".github/workflows/labrun.yml"),
    ("gitlab.yml", ".gitlab-ci.yml"),
    ("devcontainer.json", ".devcontainer/devcontainer.json"),
];

/// The same for a repository with an application.
const FILES_FOR_LABS: [(&str, &str); 4] = [
    ("run.sh", ".labrun/run.sh"),
    ("gitattributes", ".labrun/.gitattributes"),
    ("github-run.yml", ".github/workflows/labrun.yml"),
    ("gitlab-run.yml", ".gitlab-ci.yml"),
];
/// The line of `run.sh` that the labs replace.
const IN_SCRIPT: &str = "\nLABS\n";

/// The image of this version in a registry, if the program was built for a release.
pub const PUBLISHED_IMAGE: Option<&str> = option_env!("LABRUN_PUBLISHED_IMAGE");

/// The files of a repository after the command.
#[derive(Debug, Default)]
pub struct Added {
    /// Those that have labrun's text.
    pub files: Vec<PathBuf>,
    /// Those that had another text before, and still have it.
    pub kept: Vec<PathBuf>,
}

/// Adds the files that `dir` does not have yet. Unless its variables say otherwise, the job uses the image `published`,
/// or else builds one from `source`.
pub fn add(dir: &Path, published: Option<&str>, source: Option<&Source>) -> Result<Added, Diagnostic> {
    add_for(&[], dir, published, source)
}

/// The same with a job that runs these labs, if there are any.
pub fn add_for(
    labs: &[ApplicationLab],
    dir: &Path,
    published: Option<&str>,
    source: Option<&Source>,
) -> Result<Added, Diagnostic> {
    let files: &[(&str, &str)] = if labs.is_empty() { &FILES } else { &FILES_FOR_LABS };
    let lines: Vec<String> = labs.iter().map(ApplicationLab::line).collect();

    let mut added = Added::default();
    for &(name, path) in files {
        let template = builtin(&format!("templates/ci/{name}")).unwrap_or_default();
        let mut text = template.replace("published=''", &format!("published='{}'", published.unwrap_or_default()));
        if let Some(source) = source {
            text = source.written_into(&text);
        }
        text = text.replace(IN_SCRIPT, &format!("\n{}\n", lines.join("\n")));
        let target = dir.join(path);
        if target.symlink_metadata().is_err() {
            add_to_folder(dir, &NewFile { path: path.to_owned(), text: text.clone(), secret: false })?;
        }
        // Git on Windows changes the line ends.
        match std::fs::read_to_string(&target).is_ok_and(|found| found.lines().eq(text.lines())) {
            true => added.files.push(target),
            false => added.kept.push(target),
        }
    }
    Ok(added)
}

/// The root of the repository in which `dir` is a subfolder. GitHub and GitLab look for jobs only there.
pub fn repository_above(dir: &Path) -> Option<PathBuf> {
    let dir = dir.canonicalize().ok()?;
    let root = dir.ancestors().find(|folder| folder.join(".git").exists())?;
    (root != dir).then(|| root.to_owned())
}

#[cfg(test)]
#[test]
fn the_job_of_a_released_program_has_its_image() {
    let dir = tempfile::tempdir().unwrap();
    add(dir.path(), Some("registry.example/labrun:1.0.0"), None).unwrap();
    let script = std::fs::read_to_string(dir.path().join(".labrun/check.sh")).unwrap();
    assert!(script.contains("\npublished='registry.example/labrun:1.0.0'\n"), "{script}");
}
