//! The output folder. Each measurement is saved and reported when it ends, so that an interruption loses no other.

use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Instant;

use crate::refuse;
use crate::results::figures::{Figures, Measurement};
use crate::results::plan::{Round, Store, Table, name};

const FILE: &str = "results.json";

pub struct Archive {
    dir: PathBuf,
    figures: Mutex<Figures>,
    opened: Instant,
}

impl Archive {
    /// Reads the figures of earlier runs, if there are any.
    pub fn open(dir: &Path) -> Archive {
        let path = dir.join(FILE);
        let read = |text: Vec<u8>| {
            let figures = serde_json::from_slice(&text);
            figures.unwrap_or_else(|error| refuse(&format!("{} is damaged: {error}. Remove it.", path.display())))
        };
        let figures = std::fs::read(&path).map(read).unwrap_or_default();
        Archive { dir: dir.to_owned(), figures: Mutex::new(figures), opened: Instant::now() }
    }

    pub fn figures(&self) -> Figures {
        self.figures.lock().unwrap().clone()
    }

    /// See [`Figures::forget`]. The logs go too.
    pub fn forget(&self, tables: &[Table], stores: &[Store], machine: String) {
        self.figures.lock().unwrap().forget(tables, stores, machine);
        for table in tables {
            for store in stores {
                let _ = std::fs::remove_dir_all(self.all_logs(*table, *store));
            }
        }
    }

    pub fn logs(&self, table: Table, round: Round) -> PathBuf {
        self.all_logs(table, round.store).join(format!("round-{}-{}", round.number, round.subject))
    }

    fn all_logs(&self, table: Table, store: Store) -> PathBuf {
        self.dir.join(name(&store)).join("logs").join(name(&table))
    }

    pub fn add(&self, measurement: Measurement) {
        let Measurement { round, part, values, usage, .. } = &measurement;
        let seconds = self.opened.elapsed().as_secs();
        let mut line = format!("{:2}:{:02} {round}, {part}:", seconds / 60, seconds % 60);
        for (name, value) in values {
            line += &value.map_or_else(|| format!(" {name} never,"), |value| format!(" {name} {value:.2},"));
        }
        eprintln!("{line} cores: own {:.2}, others {:.2}", usage.own, usage.others);
        if let Some(problem) = measurement.problem() {
            eprintln!("!!    {problem}");
        }
        let mut figures = self.figures.lock().unwrap();
        figures.add(measurement);
        write(&self.dir, FILE, &serde_json::to_string_pretty(&*figures).expect("figures are plain"));
    }
}

/// Replaces a file completely or not at all.
pub fn write(dir: &Path, name: &str, text: &str) {
    let (new, path) = (dir.join(format!("{name}.new")), dir.join(name));
    let written = std::fs::create_dir_all(dir).and_then(|()| std::fs::write(&new, text));
    let written = written.and_then(|()| std::fs::rename(&new, &path));
    written.unwrap_or_else(|error| panic!("cannot write {}: {error}", path.display()));
}
