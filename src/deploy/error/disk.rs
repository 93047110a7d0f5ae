//! The errors of disks, each with the folder and a remedy.

use labrun_lab::{Text, text};
use labrun_operation::file_error::FileAct;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// An error of a disk.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum DiskError {
    /// The disk is too small for the lab. This is checked before any node starts.
    #[error("{}", shortage.in_folder(folder))]
    #[diagnostic(code(LR0331), help("{remedy}"))]
    TooSmall {
        /// The folder.
        folder: PathBuf,
        /// What is missing.
        shortage: Shortage,
        /// What to do.
        remedy: Text,
    },
    /// The disk is full, which caused another error.
    #[error("{found}")]
    #[diagnostic(code(LR0332), help("{remedy}"))]
    Full {
        /// How it was detected, and how much space is free.
        found: Text,
        /// What to do.
        remedy: Text,
    },
}

/// What is missing on a file system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shortage {
    /// Space, in bytes.
    Space {
        /// The free space.
        free: u64,
        /// The space that the lab needs.
        needed: u64,
    },
    /// Inodes: each file needs one.
    Inodes {
        /// The number of free inodes.
        free: u64,
        /// The number that the lab needs.
        needed: u64,
    },
    /// A quota allows less, in bytes.
    Quota {
        /// The space that the lab needs.
        needed: u64,
    },
    /// It is read-only.
    ReadOnly,
}

/// The remedy for the output folder.
pub fn free_space() -> Text {
    text!(
        "освободите там место или укажите другую папку: --output ПАПКА",
        "free some space there, or use another folder: --output DIR"
    )
}

/// The remedy for a read-only file system.
pub fn writable() -> Text {
    text!("укажите папку, доступную для записи: --output ПАПКА", "use a writable folder: --output DIR")
}

impl DiskError {
    /// Converts an I/O error, if a full or read-only disk caused it.
    pub fn of_io(what: FileAct, path: &Path, source: &io::Error) -> Option<DiskError> {
        let (why, remedy) = match source.kind() {
            ErrorKind::StorageFull => (text!("диск полон", "the disk is full"), free_space()),
            ErrorKind::QuotaExceeded => (text!("дисковая квота исчерпана", "the disk quota is used up"), free_space()),
            ErrorKind::ReadOnlyFilesystem => {
                (text!("файловая система доступна только для чтения", "the file system is read-only"), writable())
            }
            _ => return None,
        };
        let found = text!("не удалось {what} {}: {why}", "cannot {what} {}: {why}", path.display());
        Some(DiskError::Full { found, remedy })
    }
}

impl Shortage {
    /// The message for this folder.
    pub fn in_folder(&self, folder: &Path) -> Text {
        let folder = folder.display();
        match self {
            Shortage::Space { free, needed } => {
                text!(
                    "не хватает места на диске в {folder}: свободно {}, а лабораторной нужно {}",
                    "not enough disk space in {folder}: {} free, the lab needs {}",
                    mib(*free),
                    mib(*needed)
                )
            }
            Shortage::Inodes { free, needed } => {
                text!(
                    "не хватает индексных дескрипторов (inode) в {folder}: свободно {free}, а лабораторной нужно \
                     {needed}",
                    "not enough inodes in {folder}: {free} free, the lab needs {needed}"
                )
            }
            Shortage::Quota { needed } => {
                text!(
                    "дисковой квоты в {folder} не хватит: лабораторной нужно {}",
                    "the disk quota in {folder} does not allow the {} that the lab needs",
                    mib(*needed)
                )
            }
            Shortage::ReadOnly => text!(
                "{folder} находится в файловой системе, доступной только для чтения",
                "{folder} is on a read-only file system"
            ),
        }
    }
}

/// Bytes in MiB, rounded down.
pub(crate) fn mib(bytes: u64) -> Text {
    text!("{} МиБ", "{} MiB", bytes >> 20)
}
