//! `labrun export`.

use std::path::PathBuf;

use super::{CliError, Globals, exit, output};
use labrun_deploy::local::programs::Search;
use labrun_deploy::{DeployError, exported_certificates, sketch};
use labrun_lab::localized;
use labrun_operation::file_error::FileAct;
use labrun_topology::{AGENT_FILE, uses_agent, whole_project};

/// Write a lab as a project that runs without labrun.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, clap::Subcommand)]
enum What {
    /// Write a compose project: docker-compose.yml, the Dockerfiles, the nodes' files and a README. Clusters get Patroni.
    Compose {
        /// The folder for the project; it must be empty or not exist yet.
        #[arg(value_name = "DIR")]
        dir: PathBuf,
        /// A lab file, a folder that contains a lab.yaml, or the name of an included lab.
        #[arg(default_value = "ha-postgres")]
        lab: String,
    },
}

impl Args {
    pub fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let What::Compose { dir, lab } = self.what;
        let loaded = labrun_lab::load(&lab)?;
        output::warnings(&loaded);
        labrun_topology::check_runnable(&loaded).map_err(DeployError::from)?;
        let mut plan = sketch(&loaded, 0).map_err(DeployError::from)?;
        plan.project = whole_project(&loaded).map_err(DeployError::from)?;
        plan.project.extend(exported_certificates(&plan)?);
        let needs_agent = uses_agent(&plan.project);
        let agent =
            needs_agent.then(|| Search::from_env().agent_for_images()).transpose().map_err(DeployError::from)?;
        let mut written = labrun_import::write_project(&dir, &plan)?;
        if let Some(agent) = agent {
            let copy = dir.join(AGENT_FILE);
            std::fs::copy(&agent, &copy).map_err(DeployError::io(FileAct::Write, &copy))?;
            written.push(copy);
        }
        if globals.json {
            output::json(&serde_json::json!({"dir": dir, "files": written}))?;
        } else {
            written.iter().try_for_each(|file| output::line(&file.display().to_string()))?;
            output::message!(
                "{}",
                localized!(
                    "дальше: cd {} && docker compose up -d --build",
                    "next: cd {} && docker compose up -d --build",
                    dir.display()
                )
            );
        }
        Ok(exit::OK)
    }
}
