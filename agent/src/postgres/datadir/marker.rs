//! The marker that exists while the agent creates or changes the data directory.
//!
//! It cannot be a file in that directory: initdb, pg_basebackup and restore tools need an empty one, and pg_rewind
//! removes what the leader does not have. Normally it is the file `<parent>/.<name>.labrun`. If the data directory is a
//! mount point or its parent is not writable, the marker is an extended attribute of the directory, and so stays with
//! the disk. On a file system without such attributes, it is a [`side_file`].
//!
//! A marker allows the agent to delete data. Therefore it names what it applies to, and does not apply to other data
//! that an operator has put there since.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::fs::XattrFlags;
use serde::{Deserialize, Serialize};

use super::places::{beside, beside_pgpass, has_writable_parent, is_movable, real, side_file, with_suffix};
use crate::config::Config;
use crate::postgres::Error;
use crate::postgres::durable::flush_name;

const SUFFIX: &str = "labrun";
const ATTRIBUTE: &str = "user.labrun";
/// The size of the largest attribute that Linux allows.
const LARGEST: usize = 64 << 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub(super) enum State {
    /// initdb or a copy has not finished, so the data is worthless. `created` identifies the initialize key that allowed
    /// a bootstrap.
    Unfinished { created: Option<i64> },
    /// pg_rewind has started but not finished. It has `failed`, or else it is running or was interrupted.
    Rewinding {
        #[serde(default)]
        failed: bool,
    },
    /// A new cluster that has not been announced yet. `created` identifies the initialize key that allowed it.
    Initialising { created: i64, complete: bool },
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Marker {
    #[serde(flatten)]
    pub(super) state: State,
    #[serde(flatten)]
    identity: Identity,
    /// Directories for WAL and tablespaces that were empty when the work began. pg_basebackup fills them before it
    /// creates the links to them.
    #[serde(default)]
    pub(super) outside: Vec<PathBuf>,
    /// The hidden files that were in the data directory when the work began. They are not ours.
    #[serde(default)]
    pub(super) spared: Vec<PathBuf>,
}

/// Which data is meant. The inode is not enough: it stays the same if the contents are replaced, and ext4 gives the
/// inode of a removed directory to the next new one.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Identity {
    inode: u64,
    /// When the directory and its folder `global` were created, in nanoseconds. Not all file systems record that.
    born: Option<u64>,
    global_born: Option<u64>,
}

impl Identity {
    fn of(data_dir: &Path) -> Identity {
        let born = |path: &Path| {
            let time = path.metadata().and_then(|meta| meta.created()).ok()?;
            u64::try_from(time.duration_since(std::time::UNIX_EPOCH).ok()?.as_nanos()).ok()
        };
        let inode = data_dir.metadata().map_or(0, |meta| meta.ino());
        Identity { inode, born: born(data_dir), global_born: born(&data_dir.join("global")) }
    }

    fn matches(self, other: Identity) -> bool {
        let agree = |one: Option<u64>, other: Option<u64>| one.zip(other).is_none_or(|(one, other)| one == other);
        self.inode == other.inode && agree(self.born, other.born) && agree(self.global_born, other.global_born)
    }
}

impl Marker {
    pub(super) fn new(state: State) -> Marker {
        Marker { state, identity: Identity::default(), outside: Vec::new(), spared: Vec::new() }
    }

    /// The marker of the present data.
    pub(super) fn read(config: &Config) -> Option<Marker> {
        let all = Marker::all(config);
        all.into_iter().find(|marker| marker.identity.matches(Identity::of(&config.data_dir)))
    }

    /// The same, if the data is worthless.
    pub(super) fn unfinished(config: &Config) -> Option<Marker> {
        Marker::read(config).filter(|marker| matches!(marker.state, State::Unfinished { .. }))
    }

    /// All markers, also those of data that has been replaced.
    pub(super) fn all(config: &Config) -> Vec<Marker> {
        let mut attribute = vec![0; LARGEST];
        let length = rustix::fs::getxattr(&config.data_dir, ATTRIBUTE, &mut attribute[..]).unwrap_or(0);
        attribute.truncate(length);
        let texts = [attribute].into_iter().chain(files(config).map(|file| std::fs::read(file).unwrap_or_default()));
        texts.filter_map(|text| serde_json::from_slice(&text).ok()).collect()
    }

    /// A marker that cannot be read may say that the data must not be started.
    pub(super) fn check_readable(config: &Config) -> Result<(), Error> {
        let mut present = files(config).into_iter().filter(|file| file.exists());
        present.try_for_each(|file| std::fs::read(&file).map(drop).map_err(Error::file("read the marker", file)))
    }

    /// Writes the marker again if a program has created or replaced the directory.
    pub(super) fn keep_up(&mut self, config: &Config) -> Result<(), Error> {
        if self.identity == Identity::of(&config.data_dir) { Ok(()) } else { self.write(config) }
    }

    /// Marks the present data.
    pub(super) fn write(&mut self, config: &Config) -> Result<(), Error> {
        let dir = &config.data_dir;
        self.identity = Identity::of(dir);
        let text = serde_json::to_vec(self).map_err(|error| Error::Other(format!("cannot write a marker: {error}")))?;
        let fits_beside = has_writable_parent(dir) && is_movable(&real(dir));
        if !fits_beside && rustix::fs::setxattr(dir, ATTRIBUTE, &text, XattrFlags::empty()).is_ok() {
            flush(dir).map_err(Error::file("flush", dir))?;
            return files(config).iter().try_for_each(|file| remove_file(file));
        }
        let path = side_file(config, SUFFIX);
        let fresh = with_suffix(&path, "-new");
        let written = std::fs::write(&fresh, text)
            .and_then(|()| flush(&fresh))
            .and_then(|()| std::fs::rename(&fresh, &path))
            .and_then(|()| flush_name(&path));
        written.map_err(Error::file("write the marker", &path))?;
        remove_attribute(dir)?;
        files(config).iter().filter(|file| **file != path).try_for_each(|file| remove_file(file))
    }

    pub(super) fn remove(config: &Config) -> Result<(), Error> {
        remove_attribute(&config.data_dir)?;
        files(config).iter().try_for_each(|file| remove_file(file))
    }
}

fn files(config: &Config) -> [PathBuf; 2] {
    [beside(&config.data_dir, SUFFIX), beside_pgpass(config, SUFFIX)]
}

fn remove_attribute(dir: &Path) -> Result<(), Error> {
    if rustix::fs::getxattr(dir, ATTRIBUTE, &mut [0_u8; 0][..]).is_err() {
        return Ok(());
    }
    let removed = rustix::fs::removexattr(dir, ATTRIBUTE).map_err(std::io::Error::from);
    removed.and_then(|()| flush(dir)).map_err(Error::file("remove the marker of", dir))
}

fn remove_file(path: &Path) -> Result<(), Error> {
    if !path.exists() {
        return Ok(());
    }
    let removed = match std::fs::remove_file(path) {
        Ok(()) => flush_name(path),
        // Its folder has become read-only. An empty file is no marker.
        Err(_) => std::fs::File::create(path).and_then(|file| file.sync_all()),
    };
    removed.map_err(Error::file("remove the marker", path))
}

fn flush(path: &Path) -> std::io::Result<()> {
    std::fs::File::open(path)?.sync_all()
}
