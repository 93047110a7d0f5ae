//! tests/times.txt: how long the longer tests take. It decides their order and their shares, never whether they pass.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use crate::error::Error;

/// Shorter tests are not listed, unless they are in the full tier, where a test without a time counts as long.
pub const SHORT: Duration = Duration::from_secs(3);
const HEAD: &str =
    "# The seconds that the longer tests take. `LABRUN_WRITE_TIMES=1 make test-full` updates those that it runs.\n";

pub struct Times(BTreeMap<String, u64>);

impl Times {
    pub fn read(path: &Path) -> Result<Times, Error> {
        let text = std::fs::read_to_string(path).map_err(Error::io(path.display()))?;
        let lines = (1..).zip(text.lines()).filter(|(_, text)| !text.starts_with('#') && !text.is_empty());
        let entry = |(line, text): (usize, &str)| {
            let entry =
                text.trim().split_once(' ').and_then(|(time, name)| Some((name.to_owned(), time.parse().ok()?)));
            let reason = "expected the seconds and the name of a test".to_owned();
            entry.ok_or_else(|| Error::Line { file: path.display().to_string(), line, reason })
        };
        lines.map(entry).collect::<Result<_, _>>().map(Times)
    }

    pub fn of(&self, name: &str) -> Option<u64> {
        self.0.get(name).copied()
    }

    /// With the new times, and without tests that no longer exist.
    pub fn updated(mut self, existing: &[String], slow: &[String], measured: &[(String, Duration)]) -> Times {
        self.0.retain(|name, _| existing.contains(name));
        for (name, time) in measured {
            match *time >= SHORT || slow.contains(name) {
                true => self.0.insert(name.clone(), time.as_secs()),
                false => self.0.remove(name),
            };
        }
        self
    }

    pub fn write(&self, path: &Path) -> Result<(), Error> {
        let lines: String = self.0.iter().map(|(name, seconds)| format!("{seconds:4} {name}\n")).collect();
        std::fs::write(path, format!("{HEAD}{lines}")).map_err(Error::io(path.display()))
    }
}
