//! Finds, reads and writes the files in a lab's folder, and the built-in ones.

pub mod dockerfile;
pub mod encoding;
pub mod library;
pub mod new_folder;
pub mod on_disk;
mod source_files;
