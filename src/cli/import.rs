//! `labrun import`.

use std::path::PathBuf;

use super::{CliError, Globals, exit, output};
use labrun_import::import;
use labrun_lab::localized;

/// Create a lab from a compose project, with its topology, settings and mistakes. A cluster with Patroni gets the checks and
/// questions of the reference lab.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The folder of the compose project.
    #[arg(value_name = "DIR")]
    dir: PathBuf,
    /// The folder for the new lab; it must be empty or not exist yet.
    #[arg(long, value_name = "LAB")]
    to: PathBuf,
    /// Also import the services beside a cluster with Patroni. The lab then needs --backend docker.
    #[arg(long)]
    services: bool,
}

impl Args {
    pub fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let imported = import(&self.dir, &labrun_lab::name_of(&self.to), self.services, labrun_lint::diagnostics);
        let (imported, files) = imported.map_err(|finding| CliError::Lint(Box::new(finding)))?;
        let file = labrun_lab::write_lab(&self.to, &imported.text)?;
        files.iter().try_for_each(|file| labrun_lab::add_to_folder(&self.to, file).map(drop))?;
        // The files of services can only be validated in their folder.
        let loaded = labrun_lab::load(&file.display().to_string())?;
        let backend = if loaded.lab.file.topology.service_nodes().next().is_some() { " --backend docker" } else { "" };
        let code = if imported.lost_services.is_empty() { exit::OK } else { exit::CHECK_FAILED };
        if globals.json {
            output::json(&serde_json::json!({
                "lab": file,
                "left_out": shown(&imported.left_out),
                "changed": shown(&imported.changed),
                "lost_services": imported.lost_services,
            }))?;
            return Ok(code);
        }

        output::line(&file.display().to_string())?;
        for what in &imported.changed {
            output::message!("{}", localized!("изменено: {what}", "changed: {what}"));
        }
        for what in &imported.left_out {
            output::message!("{}", localized!("не перенесено: {what}", "not imported: {what}"));
        }
        output::message!("{}", self.next_step(&imported.lost_services, backend));
        Ok(code)
    }

    fn next_step(&self, lost_services: &[String], backend: &str) -> String {
        if lost_services.is_empty() {
            return localized!(
                "дальше: labrun validate {0}; labrun run {0}{backend}",
                "next: labrun validate {0}; labrun run {0}{backend}",
                self.to.display()
            );
        }
        let services = lost_services.join("`, `");
        localized!(
            "лабораторная неполная: в ней нет `{services}`. Допишите эти сервисы в её lab.yaml",
            "the lab is incomplete: it lacks `{services}`. Add these services to its lab.yaml"
        )
    }
}

fn shown(texts: &[labrun_lab::Text]) -> Vec<String> {
    texts.iter().map(ToString::to_string).collect()
}
