//! What is kept of a failed attempt: the logs of its services, and its diagnosis with the lines of the project.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use labrun_compose::files::GitRules;
use labrun_compose::project::{Project, TextFiles};
use labrun_diagnosis::{Diagnosis, Lines, Origin};
use labrun_lab::secrets;
use labrun_report::redact;
use labrun_topology::ConfigFile;

use crate::intake::unpack::files;

/// Texts for people and outputs of programs, which can quote an error but do not cause it.
const NOT_SETTINGS: [&str; 6] = ["md", "txt", "log", "svg", "html", "jsonl"];
const MOST_FILES: usize = 200;
const LARGEST_FILE: u64 = 64 << 10;
/// The bytes that are kept of a log. A container's log has the same limit.
const LARGEST_LOG: usize = 20 << 20;

/// The text files of a project, and the passwords in them.
#[derive(Debug, Default)]
pub struct Sources {
    project: PathBuf,
    files: Vec<ConfigFile>,
    /// Those of all files.
    paths: Vec<String>,
    secrets: Vec<String>,
    git: GitRules,
}

impl Sources {
    /// Reads the files in `root`, which is the folder of the project or contains it.
    pub fn read(project: &Path, root: &Path) -> Sources {
        let mut sources = Sources { project: project.to_owned(), git: GitRules::of(project), ..Sources::default() };
        let mut all = files(root);
        all.sort_by_key(|path| !path.starts_with(project));
        let read = all.iter().filter_map(|path| {
            let is_setting = !path.extension().is_some_and(|ending| NOT_SETTINGS.iter().any(|other| ending == *other));
            path.metadata().ok().filter(|file| is_setting && file.len() <= LARGEST_FILE)?;
            Some(ConfigFile::plain(sources.name_of(path), fs::read_to_string(path).ok()?))
        });
        sources.files = read.take(MOST_FILES).collect();
        sources.paths = all.iter().map(|path| sources.name_of(path)).collect();
        sources.secrets = redact::secrets(&sources.files);
        let folder = TextFiles { root: project, output: project };
        let of_services = labrun_compose::secrets::of_services(&Project::read(&sources.files), Some(folder));
        let names = labrun_compose::read(project).map(|read| labrun_compose::secrets::names(&read)).unwrap_or_default();
        sources.secrets = secrets::distinctive([sources.secrets, of_services].concat(), &names);
        sources
    }

    /// A path as seen from the folder of the project.
    pub fn name_of(&self, path: &Path) -> String {
        let mut above = self.project.ancestors().enumerate();
        let found =
            above.find_map(|(up, folder)| Some("../".repeat(up) + &path.strip_prefix(folder).ok()?.to_string_lossy()));
        found.unwrap_or_else(|| path.display().to_string())
    }

    /// Adds the lines of the project to the diagnosis of a service or a step, and masks its secrets.
    pub fn complete(&self, diagnosis: &mut Diagnosis, service: Option<&str>, step: Option<&serde_json::Value>) {
        // A failed build has its line already.
        if diagnosis.origin != Origin::Build || diagnosis.places.is_empty() {
            labrun_deploy::locate(diagnosis, &self.files, &self.paths, service, step);
        }
        diagnosis.hide_lines(|path| self.git.ignores(path));
        diagnosis.mask(&|text| redact::mask(text, &self.secrets));
    }

    /// Creates the file for a service's log.
    pub fn log_file(&self, folder: &Path, service: &str) -> Option<LogFile<'_>> {
        fs::create_dir_all(folder).ok()?;
        let file = BufWriter::new(File::create(folder.join(format!("{}.log", service.replace('/', "_")))).ok()?);
        Some(LogFile { file, lines: Lines::default(), size: 0, secrets: &self.secrets })
    }
}

/// Writes a log as plain text without secrets.
pub struct LogFile<'a> {
    file: BufWriter<File>,
    lines: Lines,
    size: usize,
    secrets: &'a [String],
}

impl LogFile<'_> {
    /// Adds the next piece.
    pub fn write(&mut self, piece: &[u8]) -> ControlFlow<()> {
        let mut has_failed = false;
        self.lines.push(piece, |line| {
            let mut line = secrets::starred("", &line);
            redact::mask(&mut line, self.secrets);
            has_failed |= writeln!(self.file, "{line}").is_err();
        });
        self.size += piece.len();
        if has_failed || self.size > LARGEST_LOG { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }
}

impl Drop for LogFile<'_> {
    fn drop(&mut self) {
        if !self.lines.rest().is_empty() {
            let _ = self.write(b"\n");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kept_log_has_no_secrets_of_the_project_and_no_commands_for_terminals() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("a.yml"), "password: first-word").unwrap();
        fs::write(dir.path().join(".env"), "DB_PASSWORD=second-word").unwrap();
        let sources = Sources::read(dir.path(), dir.path());
        let mut log = sources.log_file(dir.path(), "db").unwrap();
        for piece in ["+ echo first", "-word\n\x1b[2Jsecond-word"] {
            assert!(log.write(piece.as_bytes()).is_continue());
        }
        drop(log);
        assert_eq!(fs::read_to_string(dir.path().join("db.log")).unwrap(), "+ echo ********\n********\n");
    }
}
