//! The agents' logs of a round, and the times of the injected faults, to analyse the figures.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::path::PathBuf;
use std::time::Instant;

use crate::harness::Cluster;

/// A folder with `marks.log`, and with `NODE.log` once this is dropped. A repeated measurement appends to the files.
pub struct Logs<'a> {
    dir: PathBuf,
    cluster: &'a Cluster,
}

impl<'a> Logs<'a> {
    pub fn new(dir: PathBuf, cluster: &'a Cluster) -> Logs<'a> {
        std::fs::create_dir_all(&dir).expect("the folder of the logs can be made");
        Logs { dir, cluster }
    }

    /// Records an event with its wall-clock time, which the agents' logs also use.
    pub fn mark(&self, instant: Instant, what: &str) {
        let at = jiff::Timestamp::now() - instant.elapsed();
        self.append("marks", &format!("{at:.6} {what}\n")).expect("marks.log can be written");
    }

    fn append(&self, name: &str, text: &str) -> io::Result<()> {
        let path = self.dir.join(format!("{name}.log"));
        OpenOptions::new().create(true).append(true).open(path)?.write_all(text.as_bytes())
    }
}

impl Drop for Logs<'_> {
    fn drop(&mut self) {
        for node in &self.cluster.nodes {
            if let Err(error) = self.append(&node.name, &node.log()) {
                eprintln!("the log of {} is not kept: {error}", node.name);
            }
        }
    }
}
