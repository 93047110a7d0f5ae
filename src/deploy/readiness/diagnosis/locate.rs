//! Tells the search for a failure's lines how a compose project gets its files into the failed node's container.

use labrun_compose::project::{Project, Service};
use labrun_diagnosis::{Diagnosis, Mount, SourceFile, Sources};
use labrun_topology::ConfigFile;
use serde_json::Value;

/// Adds the lines of a project. `paths` are those of all its files, `service` is the failed node, and `step` the failed step.
pub fn locate(
    found: &mut Diagnosis,
    files: &[ConfigFile],
    paths: &[String],
    service: Option<&str>,
    step: Option<&Value>,
) {
    let project = Project::read(files);
    let own = service.and_then(|name| project.service(name));
    let concerned = project.services.iter().filter(|it| own.is_none_or(|own| own.name == it.name));
    let lines_of = |own: &Service| {
        let later = project.services.iter().filter(|it| it.at.file == own.at.file && it.at.line > own.at.line);
        (own.at.file.clone(), own.at.line..later.map(|it| it.at.line).min().unwrap_or(usize::MAX))
    };
    found.locate(&Sources {
        files: files.iter().map(|file| SourceFile { path: &file.path, text: &file.content }).collect(),
        paths,
        mounts: concerned.flat_map(|service| mounts(service, &project, files)).collect(),
        service: own.map(lines_of),
        step,
    });
}

fn mounts(service: &Service, project: &Project, files: &[ConfigFile]) -> Vec<Mount> {
    let mut mounts = Vec::new();
    for volume in service.volumes.iter().filter(|volume| volume.is_path) {
        let (target, at) = (volume.target.clone(), (volume.at.file.clone(), volume.at.line));
        mounts.extend(volume.source.clone().map(|source| Mount { source, target, at }));
    }
    mounts.sort_by_key(|mount| std::cmp::Reverse(mount.target.len()));
    let Some(dockerfile) = service.built_from(&project.dockerfiles) else { return mounts };
    for file in files {
        let copy = service.in_context(&file.path).and_then(|path| dockerfile.copy_of(&path));
        mounts.extend(copy.map(|it| Mount {
            source: file.path.clone(),
            target: it.target,
            at: (it.at.file, it.at.line),
        }));
    }
    mounts
}
