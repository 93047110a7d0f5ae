//! A time axis: the position of each time, the ticks, and the names of the rows.

use super::Screen;
use super::svg::{Anchor, Svg, fitted, ms_f64, text_width};
use crate::format;
use labrun_lab::model::Lang;

/// The space right of an axis, for half of the last tick's label.
pub const EDGE: f64 = 24.0;
/// The smallest distance between two ticks, so that their labels do not overlap.
const TICK: f64 = 60.0;

/// The names of the rows: before the axis, or on a narrow screen above each row.
#[derive(Debug, Clone, Copy)]
pub struct Names {
    /// Whether they are above the rows.
    pub above: bool,
    /// The x coordinate at which the axis starts.
    pub left: f64,
}

impl Names {
    /// Space for these names.
    pub fn new<'n>(names: impl Iterator<Item = &'n str>, screen: Screen) -> Names {
        const SIZE: f64 = 13.5;
        let widest = names.map(|name| text_width(name, SIZE)).fold(0.0, f64::max);
        match screen {
            Screen::Wide => Names { above: false, left: (widest + 24.0).clamp(142.0, 290.0) },
            Screen::Narrow => Names { above: true, left: EDGE },
        }
    }

    /// Draws a name: with its baseline at `beside`, or directly above `top`.
    pub fn draw(&self, svg: &mut Svg, name: &str, (beside, top): (f64, f64)) {
        match self.above {
            true => svg.text("lr-name lr-above", (4.0, top), Anchor::Start, name),
            false => {
                let name = fitted(name, 14.5, self.left - 16.0);
                svg.text("lr-name", (self.left - 12.0, beside), Anchor::End, &name);
            }
        }
    }
}

/// A period of a run, drawn from left to right.
#[derive(Debug, Clone, Copy)]
pub struct Axis {
    /// The start of the period, in ms.
    pub from: u64,
    /// The end of the period, in ms.
    pub to: u64,
    /// The x coordinate of the start.
    pub left: f64,
    /// The x coordinate of the end.
    pub right: f64,
}

impl Axis {
    /// An axis that shows at least one ms.
    pub fn new(from: u64, to: u64, left: f64, right: f64) -> Self {
        Axis { from, to: to.max(from + 1), left, right }
    }

    /// The x coordinate of a time; a time outside the period is moved to the nearer end.
    pub fn x(&self, at: u64) -> f64 {
        let share = ms_f64(at.clamp(self.from, self.to) - self.from) / ms_f64(self.to - self.from);
        self.left + share * (self.right - self.left)
    }

    /// The times of the ticks: multiples of a round step, counted from `zero`, as many as there is room for.
    pub fn ticks(&self, zero: u64) -> Vec<i64> {
        const STEPS: [u64; 12] = [100, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000, 30_000, 60_000, 120_000, 300_000];
        let span = self.to - self.from;
        let most = (1..).find(|count| ms_f64(count + 1) * TICK > self.right - self.left).unwrap_or(1);
        let step = STEPS.iter().copied().find(|step| span / step <= most).unwrap_or(span.div_ceil(most));
        let (from, to, zero, step) = (signed(self.from), signed(self.to), signed(zero), signed(step));
        let first = (from - zero).div_euclid(step) * step;
        (0..)
            .map(|count| first + count * step)
            .skip_while(|tick| tick + zero < from)
            .take_while(|tick| tick + zero <= to)
            .collect()
    }

    /// Draws ticks and their lines between `top` and `bottom`, labelled in seconds relative to `zero`.
    pub fn draw(&self, svg: &mut Svg, (top, bottom): (f64, f64), zero: u64, lang: Lang) {
        for tick in self.ticks(zero) {
            let x = self.x(u64::try_from(signed(zero) + tick).unwrap_or(0));
            svg.line("lr-grid", (x, top), (x, bottom));
            let sign = if tick < 0 { "−" } else { "" };
            let text = format!("{sign}{}", format::moment(tick.unsigned_abs(), lang));
            svg.text("lr-tick", (x, bottom + 15.0), Anchor::Middle, &text);
        }
    }
}

fn signed(ms: u64) -> i64 {
    i64::try_from(ms).unwrap_or(i64::MAX / 4)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_are_round_and_few() {
        assert_eq!(Axis::new(0, 10_000, 0.0, 700.0).ticks(0), (0..=10).map(|s| s * 1_000).collect::<Vec<_>>());
        assert_eq!(
            Axis::new(1_500, 5_500, 0.0, 700.0).ticks(2_500),
            [-1_000, -500, 0, 500, 1_000, 1_500, 2_000, 2_500, 3_000]
        );
        assert!(Axis::new(0, 86_400_000, 0.0, 700.0).ticks(0).len() <= 12);
        assert_eq!(Axis::new(0, 10_000, 0.0, 300.0).ticks(0), [0, 2_000, 4_000, 6_000, 8_000, 10_000]);
    }

    #[test]
    fn times_outside_are_moved_to_the_ends() {
        let axis = Axis::new(1_000, 2_000, 10.0, 20.0);
        assert!((axis.x(0) - 10.0).abs() < 1e-9);
        assert!((axis.x(1_500) - 15.0).abs() < 1e-9);
        assert!((axis.x(9_000) - 20.0).abs() < 1e-9);
    }
}
