//! Copies the project's files into its containers, and removes the containers.

use std::collections::BTreeSet;
use std::fs::{File, Permissions};
use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use labrun_attach::ChangedFile;
use labrun_engine::Engine;
use labrun_lab::model::Text;

use super::isolate::Copied;
use crate::intake::unpack::files;

/// Copies the files, and lets everybody change those in `writable`. The containers exist and are not running yet.
pub async fn upload(engine: &Engine, project: &str, copied: &[Copied], writable: &[Copied]) -> Result<(), Text> {
    let containers = engine.project(project).containers().await.map_err(Text::of)?;
    for one in copied.iter().filter(|one| !writable.contains(one)).chain(writable) {
        let packed = pack(one, writable.contains(one)).map_err(Text::of)?;
        for (id, _) in containers.iter().filter(|(_, service)| *service == one.service) {
            match engine.container(id).upload(packed.clone()).await {
                // A folder is mounted on a file of the image. The start then fails as it does for the author.
                Err(error) if error.to_string().ends_with("not a directory") => {}
                other => other.map_err(Text::of)?,
            }
        }
    }
    Ok(())
}

/// Replaces a file in a container that is not running yet.
pub async fn replace(engine: &Engine, file: &ChangedFile) -> Result<(), Text> {
    let (mut archive, mut header) = (tar::Builder::new(Vec::new()), tar::Header::new_gnu());
    header.set_size(file.text.len() as u64);
    header.set_mode(0o644);
    let (user, group) = engine.container(&file.container).owner(&file.path).await.unwrap_or_default();
    header.set_uid(user);
    header.set_gid(group);
    archive.append_data(&mut header, file.path.trim_start_matches('/'), file.text.as_bytes()).map_err(Text::of)?;
    engine.container(&file.container).upload(archive.into_inner().map_err(Text::of)?).await.map_err(Text::of)
}

/// Whether a folder has the data of PostgreSQL, ZooKeeper or etcd from an earlier start. A copy would have another owner, and
/// the cluster would not be the one that the project's files describe.
pub fn is_server_data(folder: &Path) -> bool {
    ["PG_VERSION", "version-2", "member/wal"].iter().any(|name| folder.join(name).exists())
}

/// Makes the scripts of a project executable. Windows has no modes, and Docker Desktop lets every file be executed.
pub fn allow_scripts(project: &Path) {
    for file in files(project) {
        let mut start = [0; 2];
        if File::open(&file).and_then(|mut file| file.read_exact(&mut start)).is_ok() && start == *b"#!" {
            let _ = std::fs::set_permissions(&file, Permissions::from_mode(0o755));
        }
    }
}

/// A file, or the files of a folder, with their paths in the container.
fn pack(copied: &Copied, is_writable: bool) -> std::io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(Vec::new());
    let is_folder = copied.source.is_dir() || (is_writable && !copied.source.exists());
    let all = if is_folder { files(&copied.source) } else { vec![copied.source.clone()] };
    if is_folder && is_writable {
        let below =
            all.iter().filter_map(|file| file.parent()?.strip_prefix(&copied.source).ok()).flat_map(Path::ancestors);
        for folder in BTreeSet::from_iter(below.chain([Path::new("")])) {
            let mut header = tar::Header::new_gnu();
            header.set_entry_type(tar::EntryType::Directory);
            header.set_size(0);
            header.set_mode(0o777);
            archive.append_data(&mut header, Path::new(copied.target.trim_start_matches('/')).join(folder), &[][..])?;
        }
    }
    let is_data =
        |file: &&PathBuf| file.ancestors().take_while(|dir| dir.starts_with(&copied.source)).any(is_server_data);
    for file in all.iter().filter(|file| !is_data(file)) {
        let below = file.strip_prefix(&copied.source).unwrap_or(file);
        let target = copied.target.trim_start_matches('/').trim_end_matches('/');
        let path =
            if below.as_os_str().is_empty() { target.to_owned() } else { format!("{target}/{}", below.display()) };
        let mut header = tar::Header::new_gnu();
        let content = std::fs::read(file)?;
        header.set_size(content.len() as u64);
        header.set_mode(file.metadata()?.permissions().mode() & 0o777 | if is_writable { 0o666 } else { 0 });
        archive.append_data(&mut header, path, content.as_slice())?;
    }
    archive.into_inner()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_are_copied_as_programs_and_data_of_servers_is_left_out() {
        let dir = tempfile::tempdir().unwrap();
        for (path, text) in [("a.yml", "a"), ("pg/PG_VERSION", "15"), ("pg/base/1", ""), ("start.sh", "#!/bin/sh")] {
            let path = dir.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(&path, text).unwrap();
            std::fs::set_permissions(path, Permissions::from_mode(0o644)).unwrap();
        }
        allow_scripts(dir.path());
        let modes = |is_writable| {
            let packed =
                pack(&Copied { service: "pg".into(), source: dir.path().into(), target: "/x".into() }, is_writable);
            let packed = packed.unwrap();
            let mut archive = tar::Archive::new(packed.as_slice());
            let entries = archive.entries().unwrap().flatten();
            Vec::from_iter(entries.map(|entry| (entry.path().unwrap().into_owned(), entry.header().mode().unwrap())))
        };
        assert_eq!(modes(false), [("x/a.yml".into(), 0o644), ("x/start.sh".into(), 0o755)]);
        assert!(modes(true).contains(&("x".into(), 0o777)) && modes(true).contains(&("x/a.yml".into(), 0o666)));
    }
}
