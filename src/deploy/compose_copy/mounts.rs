//! The mounts of the copy. It has its own volumes, and gets copies of the project's files, so that it cannot change them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use labrun_lab::{Text, text};
use serde_json::{Map, Value, json};
use sha2::{Digest, Sha256};

use super::members::{Member, Role};
use super::resolved::{Mount, Project, Source, unescaped};

/// Where the usual images of PostgreSQL keep their data, unless `PGDATA` says otherwise.
const DATA_FOLDERS: [&str; 3] = ["/var/lib/postgresql/data", "/bitnami/postgresql/data", "/home/postgres/pgdata/data"];
/// Files of the machine that only set the time zone.
const HARMLESS: [&str; 2] = ["/etc/localtime", "/etc/timezone"];

/// A file or folder of the project in a container.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Copied {
    pub node: String,
    pub source: PathBuf,
    pub target: String,
}

/// Collects what the mounts of all members need.
pub struct Mounts<'a> {
    project: &'a Project,
    root: &'a Path,
    pub volumes: BTreeSet<String>,
    pub copied: Vec<Copied>,
    /// The kind, the name and the source of each config and secret without a file. Compose copies those itself.
    pub inline: Vec<(&'static str, String, Value)>,
    pub notes: Vec<Text>,
}

impl<'a> Mounts<'a> {
    pub fn new(project: &'a Project, root: &'a Path) -> Mounts<'a> {
        Mounts { project, root, volumes: BTreeSet::new(), copied: Vec::new(), inline: Vec::new(), notes: Vec::new() }
    }

    /// Adds a member's mounts to its settings.
    pub fn add(&mut self, member: &Member, settings: &mut Map<String, Value>) {
        let service = self.project.service_of(member);
        let mut files = self.configs_and_secrets(member, settings);
        let mut folders = Vec::new();
        for mount in &service.volumes {
            match &mount.source {
                Source::Path(path) if HARMLESS.iter().any(|harmless| path == Path::new(harmless)) => {}
                // A socket or a device gives access to this machine.
                Source::Path(path) if path.exists() && !path.is_dir() => {
                    if path.is_file() && self.is_in_project(path) {
                        files.push(Copied {
                            node: member.node.clone(),
                            source: path.clone(),
                            target: unescaped(&mount.target),
                        });
                    } else {
                        self.note_missing(member, path);
                    }
                }
                _ => folders.push(mount),
            }
        }

        let mut volumes = Vec::new();
        for mount in folders {
            let gets_file = files.iter().any(|file| Path::new(&file.target).starts_with(&mount.target));
            volumes.extend(self.volume(member, mount, mount.is_read_only && !gets_file));
        }
        settings.insert("volumes".to_owned(), json!(volumes));
        allow_copies(settings, &files);
        self.copied.extend(files);
    }

    /// The entries of `volumes` for a mount that is a folder in the container.
    fn volume(&mut self, member: &Member, mount: &Mount, is_read_only: bool) -> Vec<String> {
        let target = &mount.target;
        let mode = if is_read_only { "ro" } else { "rw" };
        let is_server = member.role == Role::Server;
        match &mount.source {
            _ if is_server && self.has_data(member, target) => vec![target.clone()],
            Source::Unnamed => vec![target.clone()],
            // Both servers would write into it.
            Source::Volume(name) if is_server && !self.is_shared(name, member) => vec![target.clone()],
            Source::Volume(name) => {
                self.volumes.insert(name.clone());
                vec![format!("{name}:{target}:{mode}")]
            }
            Source::Path(path) => {
                let user = if is_server { member.node.as_str() } else { "" };
                let digest =
                    Sha256::new().chain_update(user).chain_update(path.as_os_str().as_encoded_bytes()).finalize();
                let name =
                    format!("folder-{}", digest[..6].iter().map(|byte| format!("{byte:02x}")).collect::<String>());

                // Like the folder, the volume hides what the image has there.
                let mut entries = vec![format!("{name}:{target}:{mode},nocopy")];
                let is_new = self.volumes.insert(name.clone());
                if !self.is_in_project(path) {
                    self.note_missing(member, path);
                } else if is_new && path.is_dir() {
                    // The files get in through a second mount, which is writable and has no other mounts inside.
                    let inlet = format!("/.labrun/{name}");
                    entries.push(format!("{name}:{inlet}"));
                    self.copied.push(Copied { node: member.node.clone(), source: path.clone(), target: inlet });
                }
                entries
            }
        }
    }

    /// Whether the server's data directory is in this folder of its container.
    fn has_data(&self, member: &Member, target: &str) -> bool {
        let own = self.project.service_of(member).variable("PGDATA");
        own.as_deref().into_iter().chain(DATA_FOLDERS).any(|data| Path::new(data).starts_with(target))
    }

    fn is_shared(&self, volume: &str, member: &Member) -> bool {
        let others = self.project.services.iter().filter(|(name, _)| **name != member.service);
        others.flat_map(|(_, service)| &service.volumes).any(|mount| mount.source == Source::Volume(volume.to_owned()))
    }

    fn is_in_project(&self, path: &Path) -> bool {
        match (path.canonicalize(), self.root.canonicalize()) {
            (Ok(real), Ok(root)) => real.starts_with(root),
            _ => path.starts_with(self.root),
        }
    }

    fn note_missing(&mut self, member: &Member, path: &Path) {
        self.notes.push(text!(
            "в копии {} работает без {}: этого нет среди файлов проекта",
            "in the copy, {} runs without {}, which is not among the project's files",
            member.service,
            path.display()
        ));
    }

    /// Returns those that are files, and adds the others to the settings.
    fn configs_and_secrets(&mut self, member: &Member, settings: &mut Map<String, Value>) -> Vec<Copied> {
        let project = self.project;
        let service = project.service_of(member);
        let mut files = Vec::new();
        for (kind, defined, folder) in
            [("configs", &project.configs, "/"), ("secrets", &project.secrets, "/run/secrets")]
        {
            let mut inline = Vec::new();
            for given in service.other.get(kind).and_then(Value::as_array).into_iter().flatten() {
                let name = source_name(given);
                let Some(source) = defined.get(name) else { continue };
                if let Some(file) = source.get("file").and_then(Value::as_str) {
                    let target = Path::new(folder).join(given["target"].as_str().unwrap_or(name)).display().to_string();
                    files.push(Copied { node: member.node.clone(), source: unescaped(file).into(), target });
                } else {
                    inline.push(given);
                    self.inline.push((kind, name.to_owned(), json!(source)));
                }
            }
            if !inline.is_empty() {
                settings.insert(kind.to_owned(), json!(inline));
            }
        }

        // A build reads its secrets where they are.
        let of_build = service.build.as_ref().and_then(|build| build.get("secrets")?.as_array());
        for name in of_build.into_iter().flatten().map(source_name) {
            self.inline.extend(project.secrets.get(name).map(|source| ("secrets", name.to_owned(), json!(source))));
        }
        files
    }
}

fn source_name(given: &Value) -> &str {
    given.as_str().or(given["source"].as_str()).unwrap_or_default()
}

/// Unlike a mount, a copy cannot be made in a read-only container, and a `tmpfs` would hide it.
fn allow_copies(settings: &mut Map<String, Value>, files: &[Copied]) {
    for file in files {
        settings.remove("read_only");
        let hides = |mount: &Value| {
            let folder = mount.as_str().and_then(|text| text.split(':').next());
            folder.is_some_and(|folder| Path::new(&file.target).starts_with(folder))
        };
        match settings.get_mut("tmpfs") {
            Some(Value::Array(mounts)) => mounts.retain(|mount| !hides(mount)),
            Some(mount) if hides(mount) => *mount = json!([]),
            _ => {}
        }
    }
}
