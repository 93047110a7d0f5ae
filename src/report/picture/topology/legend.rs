//! The legend below the topology: a sample of each kind of line with its meaning.

use super::super::svg::{Anchor, Svg, plain_width, to_f64};
use super::View;

const SAMPLE: f64 = 30.0;
const ROW: f64 = 20.0;

/// The legend's entries, with their x coordinates and rows.
pub struct Legend {
    entries: Vec<(f64, usize, &'static str, String)>,
}

impl Legend {
    /// The entries for the lines that the picture contains, in as many rows as they need.
    pub fn of(view: &View, width: f64) -> Legend {
        let has_sessions = !view.sessions.is_empty()
            || !view.direct.is_empty()
            || !view.proxies.is_empty()
            || !view.unproxied.is_empty();
        let lines = [
            (has_sessions, "lr-flow", &view.words.sessions),
            (view.checks().next().is_some(), "lr-check", &view.words.check),
            (!view.replication.is_empty(), "lr-wal", &view.words.replication),
            (!view.stores.is_empty() && !view.databases.is_empty(), "lr-dcs", &view.words.dcs),
            (!view.needs.is_empty(), "lr-needs", &view.words.needs),
        ];
        let mut entries = Vec::new();
        let (mut x, mut row) = (0.0, 0);
        for (_, class, word) in lines.into_iter().filter(|(exists, _, word)| *exists && !word.is_empty()) {
            let needed = SAMPLE + 8.0 + plain_width(word, 11.5);
            if x > 0.0 && x + needed > width {
                (x, row) = (0.0, row + 1);
            }
            entries.push((x, row, class, word.clone()));
            x += needed + 24.0;
        }
        Legend { entries }
    }

    /// Its height.
    pub fn height(&self) -> f64 {
        self.entries.last().map_or(0.0, |(_, row, ..)| to_f64(row + 1) * ROW)
    }

    /// Draws it with the upper left corner at `(left, top)`.
    pub fn draw(&self, svg: &mut Svg, (left, top): (f64, f64)) {
        for (x, row, class, word) in &self.entries {
            let (x, y) = (left + x, top + to_f64(*row) * ROW + 12.0);
            svg.line(class, (x, y - 4.0), (x + SAMPLE, y - 4.0));
            svg.text("lr-label", (x + SAMPLE + 8.0, y), Anchor::Start, word);
        }
    }
}
