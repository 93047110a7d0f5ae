//! What every long operation needs: waits for conditions, progress, requests to stop, bounded output, the error of file
//! operations, files that are replaced in one step, the output folder and its links, and what the launcher says about the
//! user's computer.

pub mod atomic_file;
pub mod file_error;
pub mod folder_link;
pub mod launched;
pub mod output;
pub mod output_folder;
pub mod progress;
pub mod stop;
pub mod wait;
