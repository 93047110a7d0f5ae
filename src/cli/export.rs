//! `labrun export`.

use std::net::Ipv4Addr;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use super::{CliError, Globals, exit, output};
use labrun_deploy::local::programs::Search;
use labrun_deploy::portable::{self, PortableProgram};
use labrun_deploy::{DeployError, exported_certificates, sketch};
use labrun_lab::kinds::Site;
use labrun_lab::localized;
use labrun_operation::file_error::FileAct;
use labrun_topology::{AGENT_FILE, uses_agent, whole_project};

/// The folder for the libraries of a labrun-agent that is not static.
const LIBRARIES: &str = "labrun-agent-libs";

/// Write a lab as a project that runs without labrun, or copy a template of the report into a lab.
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
    /// Copy a built-in template of the report or of a node's file into a lab, where you can change it.
    Template {
        /// Its name, such as report, words, page, checks/failover, questions/restart or config/haproxy.cfg.
        name: String,
        /// The lab's folder.
        #[arg(default_value = ".")]
        lab: PathBuf,
    },
}

fn export_template(globals: &Globals, name: &str, lab: &Path) -> Result<u8, CliError> {
    let written = labrun_lab::templates::export(name, lab).map_err(|finding| CliError::Lint(Box::new(finding)))?;
    if globals.json {
        output::json(&serde_json::json!({"dir": lab, "files": written}))?;
    } else {
        written.iter().try_for_each(|file| output::line(&file.display().to_string()))?;
    }
    Ok(exit::OK)
}

impl Args {
    pub fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let (dir, lab) = match self.what {
            What::Compose { dir, lab } => (dir, lab),
            What::Template { name, lab } => return export_template(globals, &name, &lab),
        };
        let loaded = labrun_lab::load(&lab)?;
        output::warnings(&loaded);
        labrun_topology::check_exportable(&loaded).map_err(DeployError::from)?;
        let mut plan = sketch(&loaded, 0).map_err(DeployError::from)?;
        plan.project = whole_project(&loaded).map_err(DeployError::from)?;
        plan.project.extend(exported_certificates(&plan)?);
        let needs_agent = uses_agent(&plan.project);
        let agent =
            needs_agent.then(|| Search::from_env().agent_for_images()).transpose().map_err(DeployError::from)?;
        let agent = agent.as_deref().map(PortableProgram::read).transpose()?;
        if agent.as_ref().is_some_and(|agent| !agent.libraries.is_empty()) {
            plan.project.iter_mut().for_each(|file| file.content = with_libraries(&file.content));
        }
        let mut written = labrun_import::write_project(&dir, &plan)?;
        copy_from_disk(&loaded, &dir).map_err(|source| CliError::Io {
            what: localized!("скопировать файлы сервисов", "copy the files of the services"),
            source,
        })?;
        if let Some(agent) = &agent {
            written.push(write_program(dir.join(AGENT_FILE), &agent.program)?);
            for (name, content) in &agent.libraries {
                written.push(write_program(dir.join(LIBRARIES).join(name), content)?);
            }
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

/// Adds what the plan only refers to: the rest of each build folder, and large files.
fn copy_from_disk(loaded: &labrun_lab::Loaded, dir: &Path) -> std::io::Result<()> {
    let site = Site::new(&loaded.lab.file, &loaded.library, Ipv4Addr::UNSPECIFIED);
    for (name, node) in loaded.lab.file.topology.service_nodes() {
        if let Some(folder) = node.build_folder(&loaded.library) {
            folder.complete_copy(&dir.join(format!("{name}.image")))?;
        }
        for file in node.large_files_in_project(&site, name) {
            std::fs::copy(&file.source, dir.join(&file.path))?;
        }
    }
    Ok(())
}

/// Mounts the libraries wherever the compose file mounts labrun-agent.
fn with_libraries(compose: &str) -> String {
    let mount = format!("- ./{AGENT_FILE}:");
    let extend = |line: &str| match line.split_once(&mount) {
        Some((indent, _)) => format!("{line}{indent}- ./{LIBRARIES}:{}:ro\n", portable::FOLDER),
        None => line.to_owned(),
    };
    compose.split_inclusive('\n').map(extend).collect()
}

fn write_program(path: PathBuf, content: &[u8]) -> Result<PathBuf, DeployError> {
    let write = || {
        path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
        std::fs::write(&path, content)?;
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755))
    };
    write().map_err(DeployError::io(FileAct::Write, &path))?;
    Ok(path)
}
