//! The sources that an image was built from, and whether those on the computer differ.
//!
//! Like git's index, the list has the size and the time of each file, so only a file with another time has to be read.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::{fs, io};

use walkdir::{DirEntry, WalkDir};

use crate::word::digest;

/// Where the first call has the folder of the scripts.
pub const MOUNT: &str = "/sources";
/// The list in the image, from its root.
const LIST: &str = "usr/share/labrun/sources";
/// The digest of all sources, which identifies the image.
const ID: &str = "usr/share/labrun/id";

/// What the image is built from. `.dockerignore` lets these through.
const INPUTS: [&str; 13] = [
    "Cargo.lock",
    "Cargo.toml",
    "Dockerfile",
    "agent",
    "checks",
    "docs/errors",
    "labs",
    "scripts/first-build.toml",
    "scripts/image",
    "scripts/library_path.rs",
    "scripts/static.sh",
    "src",
    "templates",
];
/// Folders that are not compiled. `output` is there if a user has run labrun in the folder of a lab.
const LEFT_OUT: [&str; 4] = ["benches", "output", "snapshots", "tests"];

/// Writes the list of the files in `sources` into the image whose root is `root`.
pub fn record(sources: &Path, root: &Path) -> io::Result<()> {
    let mut list = String::new();
    let mut contents = String::new();
    for (name, stamp) in stamps(sources)? {
        let content = digest(&fs::read(sources.join(&name))?);
        list += &format!("{content} {stamp} {name}\n");
        contents += &format!("{content} {name}\n");
    }
    fs::create_dir_all(root.join(LIST).parent().unwrap_or(root))?;
    fs::write(root.join(LIST), list)?;
    fs::write(root.join(ID), &digest(contents.as_bytes())[..12])
}

/// The identity of the image whose root is `root`.
pub fn image_id(root: &Path) -> String {
    fs::read_to_string(root.join(ID)).unwrap_or_default()
}

/// Whether a file in `sources` was added, removed or changed since the image was built.
pub fn have_changed(sources: &Path, root: &Path) -> io::Result<bool> {
    let list = fs::read_to_string(root.join(LIST))?;
    let mut present = stamps(sources)?;
    for line in list.lines() {
        let [content, stamp, name] = line.splitn(3, ' ').collect::<Vec<_>>()[..] else { return Ok(true) };
        let Some(now) = present.remove(name) else { return Ok(true) };
        if now != stamp && digest(&fs::read(sources.join(name))?) != content {
            return Ok(true);
        }
    }
    Ok(!present.is_empty())
}

/// The size and the time of each file. Docker's layers keep only whole seconds.
fn stamps(sources: &Path) -> io::Result<BTreeMap<String, String>> {
    let mut stamps = BTreeMap::new();
    for input in INPUTS {
        let walk = WalkDir::new(sources.join(input)).follow_root_links(false);
        for entry in walk.into_iter().filter_entry(is_compiled) {
            // An input can be missing, and an editor can remove a file during the walk.
            let path = entry.map(DirEntry::into_path).map_err(io::Error::from);
            let (metadata, path) = match path.and_then(|path| Ok((path.symlink_metadata()?, path))) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                other => other?,
            };
            if metadata.is_file() {
                let name = path.strip_prefix(sources).unwrap_or(&path).to_string_lossy().into_owned();
                stamps.insert(name, format!("{}:{}", metadata.len(), metadata.mtime()));
            }
        }
    }
    Ok(stamps)
}

fn is_compiled(entry: &DirEntry) -> bool {
    !entry.is_hidden() && !LEFT_OUT.iter().any(|name| entry.file_name() == *name)
}

/// The public address of the repository that `sources` was cloned from, for CI jobs that build labrun.
pub fn origin(sources: &Path) -> Option<String> {
    let config = fs::read_to_string(sources.join(".git/config")).ok()?;
    let section = config.split_once("[remote \"origin\"]")?.1.lines().take_while(|line| !line.starts_with('['));
    let url = section.filter_map(|line| line.split_once('=')).find(|(key, _)| key.trim() == "url")?.1.trim();
    https_address(url)
}

/// A job has no key for ssh, and a user name or a token in the address must not be written into a repository.
fn https_address(url: &str) -> Option<String> {
    let (host, path) = match url.split_once("://") {
        Some(("https", rest)) => rest.split_once('/')?,
        Some(("ssh", rest)) => {
            rest.split_once('/').map(|(host, path)| (host.split(':').next().unwrap_or(host), path))?
        }
        None if url.contains('@') => url.split_once(':')?,
        _ => return None,
    };
    let host = host.rsplit('@').next()?;
    // Docker recognises a repository by this ending.
    Some(format!("https://{host}/{}.git", path.trim_end_matches('/').trim_end_matches(".git")))
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn only_other_contents_are_a_change() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, text).unwrap();
            fs::File::open(path).unwrap()
        };
        let changed = || have_changed(dir.path(), dir.path()).unwrap();
        write("src/a b.rs", "one").set_modified(SystemTime::UNIX_EPOCH).unwrap();
        record(dir.path(), dir.path()).unwrap();
        let id = image_id(dir.path());

        for name in ["src/a b.rs", "src/.DS_Store", "my-lab/lab.yaml", "labs/tls/output/x", "agent/tests/a.rs"] {
            write(name, "one");
            assert!(!changed(), "{name}");
        }
        write("src/a b.rs", "two");
        assert!(changed());
        record(dir.path(), dir.path()).unwrap();
        assert_ne!(image_id(dir.path()), id);

        write("labs/new.yaml", "");
        assert!(changed());
        fs::remove_file(dir.path().join("labs/new.yaml")).unwrap();
        assert!(!changed());
        fs::remove_file(dir.path().join("src/a b.rs")).unwrap();
        assert!(changed());
    }

    /// Otherwise the image would lack a listed file, and every command would build it again.
    #[test]
    fn the_build_gets_every_input() {
        let ignored = include_str!("../../.dockerignore");
        for input in INPUTS {
            assert!(ignored.lines().any(|line| line == format!("!{input}")), "{input}");
        }
    }

    #[test]
    fn the_origin_has_no_login() {
        let public = "https://example.org/a/labrun.git";
        for url in [
            public,
            "https://me:token@example.org/a/labrun",
            "git@example.org:a/labrun.git",
            "ssh://git@example.org:22/a/labrun",
        ] {
            assert_eq!(https_address(url).as_deref(), Some(public), "{url}");
        }
        assert_eq!(["/home/a/labrun", r"C:\labrun"].map(https_address), [None, None]);
    }
}
