//! What a plan only refers to, because it is too large for the plan or is no text: the folders of `build`, and copied files such
//! as dumps. The backends read them when they need them.

mod build_folder;
mod dockerignore;
mod large_file;

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;

pub use build_folder::{BuildFolder, Entry, EntryKind};
pub use large_file::LargeFile;

/// Changes with a file's content. Reading all files for each plan would take too long.
fn stamp(metadata: &Metadata) -> String {
    format!("{}-{}.{}", metadata.len(), metadata.mtime(), metadata.mtime_nsec())
}
