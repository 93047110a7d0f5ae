//! `kind: service`: any program, which the lab describes itself.

mod files;
pub(crate) mod own_image;
mod secrets;
mod settings;
pub(crate) mod templates;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use serde_json::json;

pub(super) use files::NodeFiles;
pub use secrets::{in_text as secrets_in_text, is_secret_variable};
pub use settings::{
    FileSource, InProject, Readiness, ReadinessRequest, Scalar, ServiceFile, ServiceNode, ServiceProgram, StopSignal,
};
pub use templates::with_script_line_ends;

use super::{
    Argument, Build, ConfigFile, Container, Kind, LocalFolders, LocalNode, NodeKind, Port, Probe, Process, Program,
    Purpose, Requirement, Service, SharedFolder, Site, TemplateError,
};
use crate::expr::types::{Type, field};
use crate::on_disk::{BuildFolder, LargeFile};
use crate::topology::Topology;
use own_image::own_image;
use templates::{Templates, in_container, volume_folder};

/// What all services have in common. Their programs are unknown, so the needs are guesses.
pub const KIND: Kind = Kind {
    name: "service",
    title: "service",
    memory_mib: 100,
    templates: &[(DOCKERFILE, template_values)],
    ..Kind::SMALL
};

/// The node's folder in a container.
pub const FOLDER: &str = "/lab";
/// The base of the images that labrun builds from packages.
pub const BASE_IMAGE: &str = "debian:12-slim";
const DOCKERFILE: &str = "Dockerfile.service";
/// The command of a client, which only waits for steps.
const IDLE: [&str; 2] = ["sleep", "infinity"];

impl NodeKind for ServiceNode {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn needs(&self) -> &[String] {
        &self.needs
    }

    fn images<'a>(&'a self, _: &'a Topology) -> [Option<&'a str>; 2] {
        [self.image.as_deref(), None]
    }

    fn ports(&self, _: &Topology) -> Vec<Port> {
        let published = |name: &String| self.publish.get(name).map(|port| port.get());
        self.ports.iter().map(|(name, number)| Port::new(name, number.get(), published(name))).collect()
    }

    fn service(&self, _: &Topology, name: &str) -> Service {
        let ports = self.ports.iter().map(|(name, number)| (name.clone(), number.get())).collect();
        Service::Generic { kind: KIND.name.to_owned(), program: self.title().unwrap_or_else(|| name.to_owned()), ports }
    }

    /// A service without `program` gets no command, and the local backend refuses to start it.
    fn local(&self, site: &Site<'_>, name: &str, folders: LocalFolders<'_>) -> Result<LocalNode, TemplateError> {
        let Some(program) = &self.program else { return Ok(LocalNode::default()) };
        let templates = Templates::new(site, name, self, Some(folders));
        let mut files = templates.files(self)?;
        files.retain(|file| !file.path.starts_with('/'));
        let command = templates.words(&program.command_or_idle())?;
        let own_folder = folders.nodes.join(name);
        let is_own = |file: &&String| file.contains('/') && own_folder.join(file).starts_with(&own_folder);
        let main = command.first().filter(|file| !is_own(file)).map(|file| (file, program.package.as_ref()));
        let tools = program.tools.iter().map(|(file, package)| (file, Some(package)));
        let shared = |(volume, path): (&String, &String)| SharedFolder {
            folder: volume_folder(volume),
            link: Some(path.clone()).filter(|path| !path.starts_with('/')),
        };
        let process = Process {
            requires: main.into_iter().chain(tools).map(required).collect(),
            command: command.into_iter().map(Argument::Text).collect(),
            environment: templates.environment(self)?.into_iter().collect(),
            volumes: self.volumes.iter().map(shared).collect(),
            truncated: Vec::new(),
        };
        Ok((process, files))
    }

    fn container(&self, site: &Site<'_>, name: &str, purpose: Purpose) -> Result<Container, TemplateError> {
        let templates = Templates::new(site, name, self, None);
        let files = templates.files(self)?.into_iter();
        let files =
            files.map(|file| (in_container(&file.path), ConfigFile { path: in_project(name, &file.path), ..file }));
        let mut container = Container {
            image: self.image.clone().unwrap_or_else(|| format!("my-{name}")),
            environment: templates.environment(self)?.into_iter().map(|(name, value)| (name, json!(value))).collect(),
            volumes: self.volumes.iter().map(|(volume, path)| (volume.clone(), in_container(path))).collect(),
            mounts: files.map(|(at, file)| (file, at)).collect(),
            command: templates.words(&self.command)?,
            init: true,
            ..Container::default()
        };
        if let Some(program) = self.program.as_ref().filter(|_| self.command.is_empty()) {
            container.entrypoint = templates.words(&program.command_or_idle())?;
        }
        if self.client && self.program.is_none() && self.command.is_empty() {
            container.entrypoint = IDLE.map(str::to_owned).to_vec();
        }
        if let Some(Readiness::Exec(command)) = &self.ready {
            container.health = [vec!["CMD".to_owned()], templates.words(command)?].concat();
        }
        if self.uses_folder() {
            container.working_dir = Some(FOLDER.to_owned());
        }
        container.build = match (&self.image, &self.build) {
            (Some(_), _) => None,
            (None, Some(folder)) => {
                Some(own_image(site.library, name, folder).map_err(|finding| templates.error(finding))?)
            }
            (None, None) => Some(self.image_with_packages(site, name, purpose, &mut container)?),
        };
        Ok(container)
    }

    fn ready(
        &self,
        site: &Site<'_>,
        name: &str,
        folders: Option<LocalFolders<'_>>,
    ) -> Result<Option<Probe>, TemplateError> {
        let Some(ready) = &self.ready else { return Ok(None) };
        Ok(Some(match ready {
            Readiness::Http(request) => Probe::Http {
                port: request.port.as_ref().or(self.ports.keys().next()).cloned().unwrap_or_default(),
                path: request.path.clone().unwrap_or_else(|| "/".to_owned()),
                status: request.status.unwrap_or(200),
            },
            Readiness::Tcp(port) => Probe::Tcp(port.clone()),
            Readiness::Exec(command) => Probe::Exec(Templates::new(site, name, self, folders).words(command)?),
            Readiness::Log(pattern) => Probe::Log(pattern.clone()),
        }))
    }

    fn secrets(&self, site: &Site<'_>, name: &str, folders: Option<LocalFolders<'_>>) -> Vec<String> {
        Templates::new(site, name, self, folders).secrets(self)
    }

    fn stop_signal(&self) -> Option<&'static str> {
        self.stop_signal.map(StopSignal::name)
    }

    /// Files that cannot be read are reported by the validation of the node.
    fn project_files(&self, site: &Site<'_>, name: &str) -> Vec<String> {
        let files =
            self.files.iter().flat_map(|(path, file)| templates::read(site.library, path, &file.source())).flatten();
        let image: Vec<String> = match (&self.image, &self.build) {
            (Some(_), _) => Vec::new(),
            (None, Some(folder)) => own_image(site.library, name, folder).map_or_default(|build| {
                let texts = std::iter::once(&build.dockerfile).chain(&build.files);
                texts.map(|file| format!("{name}.image/{}", file.path)).collect()
            }),
            (None, None) => vec![format!("Dockerfile.{name}")],
        };
        image.into_iter().chain(files.map(|(path, _)| in_project(name, &path))).collect()
    }
}

impl ServiceProgram {
    fn command_or_idle(&self) -> Vec<Scalar> {
        match self.command.is_empty() {
            true => IDLE.map(|word| Scalar::Text(word.to_owned())).to_vec(),
            false => self.command.clone(),
        }
    }
}

impl ServiceNode {
    /// Whether the lab does not say how to run it, so that only a student's project can bring it.
    pub fn has_only_ports(&self) -> bool {
        let is_described = self.program.is_some() || self.image.is_some() || self.build.is_some();
        let has_settings = !(self.command.is_empty()
            && self.files.is_empty()
            && self.environment.is_empty()
            && self.volumes.is_empty());
        !self.client && !is_described && !has_settings
    }

    /// The names that its program can have in a project: those of its command, its package and its image.
    pub fn program_names(&self) -> Vec<String> {
        let program = self.program.as_ref();
        let command = program.and_then(|it| it.command.first()).map(ToString::to_string);
        let all = command.iter().chain(program.and_then(|it| it.package.as_ref())).chain(&self.image);
        let names = all.filter_map(|path| path.rsplit('/').next()?.split([':', '@']).next());
        // Any container can have a shell.
        names.filter(|name| !["", "sh", "bash", "env"].contains(name)).map(str::to_owned).collect()
    }

    /// The unrendered texts of its `files`, with their paths on the node.
    pub fn sources(&self, library: &crate::Library) -> Result<Vec<(String, String)>, crate::Diagnostic> {
        let read = self.files.iter().map(|(path, file)| templates::read(library, path, &file.source()));
        Ok(read.collect::<Result<Vec<_>, _>>()?.concat())
    }

    /// Those of its `files` that are large or no text, with their paths on the node. Mistakes are reported by its validation.
    pub fn large_files(&self, site: &Site<'_>) -> Vec<LargeFile> {
        self.files.iter().flat_map(|(path, file)| templates::large_files(site.library, path, &file.source())).collect()
    }

    /// The same with their paths in the compose project.
    pub fn large_files_in_project(&self, site: &Site<'_>, name: &str) -> Vec<LargeFile> {
        let files = self.large_files(site).into_iter();
        files.map(|file| LargeFile { path: in_project(name, &file.path), ..file }).collect()
    }

    /// The folder of its `build`, if that is on disk.
    pub fn build_folder(&self, library: &crate::Library) -> Option<BuildFolder> {
        let (folder, _) = BuildFolder::find(library, self.build.as_ref()?).ok()??;
        Some(folder)
    }

    /// The name of its package, image or program.
    fn title(&self) -> Option<String> {
        let last =
            |path: &str| path.rsplit('/').next().and_then(|name| name.split([':', '@']).next()).map(str::to_owned);
        let program = self.program.as_ref();
        let command = || last(&program?.command.first()?.to_string()).filter(|name| !name.contains('}'));
        program.and_then(|program| program.package.clone()).or_else(|| last(self.image.as_ref()?)).or_else(command)
    }

    /// Whether its container works in the node's folder, and not in that of its image.
    fn uses_folder(&self) -> bool {
        self.program.is_some() && self.command.is_empty()
            || self.files.keys().chain(self.volumes.values()).any(|path| !path.starts_with('/'))
    }

    /// An image in which the program runs as it does locally: without root, in a folder with files that belong to it.
    fn image_with_packages(
        &self,
        site: &Site<'_>,
        name: &str,
        purpose: Purpose,
        container: &mut Container,
    ) -> Result<Build, TemplateError> {
        let packages = self.program.iter().flat_map(|program| program.package.iter().chain(program.tools.values()));
        let files: Vec<_> = container.mounts.drain(..).map(|(file, _)| file).collect();
        let context = json!({
            "image": BASE_IMAGE,
            "name": name,
            "packages": packages.collect::<BTreeSet<_>>(),
            "has_files": !files.is_empty() || purpose == Purpose::Export && !site.topology().certificates.is_empty(),
            "volumes": container.volumes.iter().map(|(_, at)| at).collect::<Vec<_>>(),
        });
        let dockerfile = ConfigFile::plain(format!("Dockerfile.{name}"), site.render(DOCKERFILE, &context)?);
        Ok(Build { base: BASE_IMAGE.to_owned(), agent: None, context: None, dockerfile, files, folder: None })
    }
}

fn required((file, package): (&String, Option<&String>)) -> Requirement {
    let install = package.map(|package| format!("apt-get install {package}")).unwrap_or_default();
    Requirement::Program(Program { file: file.clone(), title: file.clone(), variable: None, install, version: None })
}

/// The path of a node's file in the compose project.
fn in_project(name: &str, path: &str) -> String {
    format!("{name}/{}", path.trim_start_matches('/'))
}

fn template_values() -> Type {
    Type::record([
        field("image", Type::Text, "the base image"),
        field("name", Type::Text, "the node's name, which is also the folder with its files"),
        field("packages", Type::list(Type::Text), "the Debian packages to install"),
        field("has_files", Type::Bool, "whether the node has files"),
        field("volumes", Type::list(Type::Text), "the mount points of its volumes"),
    ])
}
