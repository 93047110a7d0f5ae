//! The program Compose. The project is the user's own, so Compose gets the user's variables, registries and build cache.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;

use labrun_lab::diagnostic::File;
use labrun_lab::{Text, text, yaml};
use tokio::process::Command;

use super::process::Process;
use super::resolved::Project;
use super::{ProjectError, folder_of};
use crate::DeployError;

/// The number of lines that explain a failure.
const SHOWN: usize = 25;

#[derive(Debug)]
pub struct Compose {
    words: &'static [&'static str],
    /// Compose 1 prints no JSON, and also prints the services of other profiles.
    is_version_1: bool,
}

impl Compose {
    pub async fn find() -> Result<Compose, DeployError> {
        for words in [&["docker", "compose"][..], &["docker-compose"]] {
            let compose = Compose { words, is_version_1: false };
            if let Ok(output) = compose.command().args(["version", "--short"]).output().await
                && output.status.success()
            {
                return Ok(Compose { is_version_1: output.stdout.starts_with(b"1."), ..compose });
            }
        }
        Err(DeployError::MissingProgram {
            program: "docker compose".to_owned(),
            looked: text!(
                "нет ни `docker compose`, ни `docker-compose`",
                "neither `docker compose` nor `docker-compose` runs"
            ),
            package: "apt-get install docker-compose".into(),
        })
    }

    fn command(&self) -> Command {
        let mut command = Command::new(self.words[0]);
        command.args(&self.words[1..]).stdin(Stdio::null()).kill_on_drop(true);
        // Bake needs a newer Buildx than Debian and the launcher's image have. Compose then uses BuildKit by itself.
        command.env("COMPOSE_BAKE", "false");
        command
    }

    /// The project with all its variables, included files and absolute paths. This needs no engine.
    pub async fn resolve(&self, files: &[PathBuf]) -> Result<Project, DeployError> {
        let mut command = self.command();
        // Compose cannot make a name from that of a folder without Latin letters.
        command.args(["--project-name", "project"]);
        for file in files {
            command.arg("--file").arg(file);
        }
        command.arg("config");
        if !self.is_version_1 {
            command.args(["--format", "json"]);
        }
        let folder = folder_of(files);
        if folder.is_dir() {
            command.current_dir(folder).env("PWD", folder);
        }

        let output = command.output().await.map_err(not_run)?;
        if !output.status.success() {
            let lines: Vec<String> = String::from_utf8_lossy(&output.stderr).lines().map(str::to_owned).collect();
            return Err(failed("config", &lines).into());
        }
        let text = String::from_utf8_lossy(&output.stdout);
        let project =
            if self.is_version_1 { read_version_1(&text) } else { serde_json::from_str(&text).map_err(Text::of) };
        project.map_err(|why| {
            DeployError::process(
                text!("прочитать вывод `docker compose config`", "read the output of `docker compose config`"),
                why,
            )
        })
    }

    /// Runs a command for the project `name` with this one file. Each line of its output goes to `show`.
    pub async fn run(
        &self,
        name: &str,
        folder: &Path,
        file: &Path,
        arguments: &[&str],
        show: &(dyn Fn(&str) + Sync),
    ) -> Result<(), ProjectError> {
        let mut command = self.command();
        command
            .args(["--project-name", name, "--project-directory"])
            .arg(folder)
            .arg("--file")
            .arg(file)
            .args(arguments);

        let subcommand = arguments.first().copied().unwrap_or_default();
        match async { Process::start(command)?.follow(show).await }.await {
            Ok((status, _)) if status.success() => Ok(()),
            Ok((_, lines)) => Err(failed(subcommand, &lines)),
            Err(error) => Err(failed(subcommand, &[error.to_string()])),
        }
    }
}

fn read_version_1(text: &str) -> Result<Project, Text> {
    let file = Arc::new(File::new("compose.yaml", text));
    let document = yaml::parse(&file).map_err(|finding| finding.message)?.to_value();
    let mut project: Project = serde_json::from_value(document).map_err(Text::of)?;

    let active = std::env::var("COMPOSE_PROFILES").unwrap_or_default();
    let is_active = |profile: &String| active.split(',').any(|name| name == profile);
    project.services.retain(|_, service| service.profiles.is_empty() || service.profiles.iter().any(is_active));
    Ok(project)
}

fn not_run(error: std::io::Error) -> DeployError {
    DeployError::process(text!("запустить Compose", "run Compose"), error)
}

fn failed(command: &str, lines: &[String]) -> ProjectError {
    let last: Vec<String> = lines[lines.len().saturating_sub(SHOWN)..].iter().map(|line| format!("  {line}")).collect();
    ProjectError::Compose { command: command.to_owned(), output: last.join("\n") }
}
