//! Measures how busy the machine is during a run. On an overloaded machine, correct clusters fail, too.

use std::time::Instant;

use super::load::Load;

/// Linux' measurement of the time in which programs waited for a processor. WSL2 and some other kernels do not have it.
const PRESSURE: &str = "/proc/pressure/cpu";

/// The beginning of a measurement.
#[derive(Debug)]
pub struct Begun {
    at: Instant,
    waited_us: Option<u64>,
    load: Option<Load>,
}

/// Begins a measurement.
pub fn begin() -> Begun {
    Begun { at: Instant::now(), waited_us: waited(), load: Load::now() }
}

impl Begun {
    /// The part of the time since the beginning in which programs waited for a processor, in percent. `None` if this is
    /// unknown.
    pub fn percent(&self) -> Option<u64> {
        let Some(before) = self.waited_us else { return Some(estimate(&self.load?, &Load::now()?)) };
        let waited = waited()?.checked_sub(before)?;
        Some(u128::from(waited * 100).checked_div(self.at.elapsed().as_micros())?.min(100) as u64)
    }
}

/// Programs hardly wait while half of the processors are idle, and always when none is.
fn estimate(before: &Load, now: &Load) -> u64 {
    if now.total == before.total { 0 } else { 100_u64.saturating_sub(2 * now.idle_percent_since(before)) }
}

fn waited() -> Option<u64> {
    total(&std::fs::read_to_string(PRESSURE).ok()?)
}

/// The total of the first line, in microseconds.
fn total(text: &str) -> Option<u64> {
    text.lines().find(|line| line.starts_with("some "))?.rsplit_once("total=")?.1.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_the_pressure_file_the_idle_time_is_used() {
        let load = |idle, total| Load { idle, total, available_mib: 0 };
        let estimates = [0, 5, 30, 90].map(|idle| estimate(&load(0, 0), &load(idle, 100)));
        assert_eq!(estimates, [100, 90, 40, 0]);
        assert!(Begun { waited_us: None, ..begin() }.percent().is_some());
    }

    #[test]
    fn the_total_time_of_waiting_is_read() {
        let text = "some avg10=94.48 avg60=91.79 avg300=94.13 total=5369456236\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=0\n";
        assert_eq!(total(text), Some(5_369_456_236));
        assert_eq!(total(""), None);
    }
}
