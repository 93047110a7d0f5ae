//! The outages with two nodes as a chart: for each store, a pair of bars for each fault, on a logarithmic scale.

use std::fmt::Write;

use super::figures::Figures;
use super::plan::{COLUMNS, GIVE_UP, Store, Subject, Table};
use super::spread::Spread;
use super::table;

const WIDTH: f64 = 900.0;
/// The left edge of the first store's bars, the distance to the second store's, and the length of a scale.
const LEFT: f64 = 215.0;
const PANEL: f64 = 345.0;
const REACH: f64 = 255.0;
/// The start of the scale, in seconds. It ends where the benchmark gives up.
const FROM: f64 = 0.05;
const BAR: f64 = 11.0;
const PAIR: f64 = 30.0;
const TOP: f64 = 32.0;

/// An SVG for light and dark pages.
pub fn svg(figures: &Figures) -> String {
    let rows = table::outages(figures, Table::Faults);
    let bottom = TOP + rows.len() as f64 * PAIR;
    let height = bottom + 24.0;
    let mut out = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{WIDTH}\" viewBox=\"0 0 {WIDTH} {height}\" role=\"img\" \
         aria-label=\"Seconds without acknowledged writes, labrun-agent and Patroni\">\n{STYLE}\n\
         <rect class=\"page\" width=\"{WIDTH}\" height=\"{height}\"/>\n\
         <rect class=\"labrun\" x=\"16\" y=\"11\" width=\"12\" height=\"12\"/><text x=\"33\" y=\"21\">labrun-agent</text>\n\
         <rect class=\"patroni\" x=\"130\" y=\"11\" width=\"12\" height=\"12\"/><text x=\"147\" y=\"21\">Patroni</text>\n\
         <text class=\"name scale\" x=\"{}\" y=\"{}\">logarithmic scale</text>\n",
        LEFT - 10.0,
        bottom + 15.0,
    );
    for store in [Store::ZooKeeper, Store::Etcd] {
        let _ = writeln!(out, "<text class=\"head\" x=\"{}\" y=\"21\">on {store}</text>", place(store, FROM));
        for tick in [0.1, 1.0, 10.0, GIVE_UP.as_secs_f64()] {
            let x = place(store, tick);
            let _ = writeln!(
                out,
                "<line class=\"grid\" x1=\"{x:.1}\" y1=\"{TOP}\" x2=\"{x:.1}\" y2=\"{bottom}\"/>\
                 <text class=\"tick scale\" x=\"{x:.1}\" y=\"{}\">{tick} s</text>",
                bottom + 15.0
            );
        }
    }
    for (index, row) in rows.iter().enumerate() {
        let y = TOP + index as f64 * PAIR + 3.0;
        let title = row.title.replace('`', "");
        let _ = writeln!(out, "<text class=\"name\" x=\"{}\" y=\"{}\">{title}</text>", LEFT - 10.0, y + 15.0);
        for column in COLUMNS {
            if let Some(spread) = figures.spread(row.part, &row.figure, column) {
                bar(&mut out, y, column, &spread, figures.lost(row.part, column) > 0.0);
            }
        }
    }
    out + "</svg>\n"
}

/// A bar up to the median, with a line from the minimum to the maximum. Without a median it is only an outline.
fn bar(out: &mut String, y: f64, (store, subject): (Store, Subject), spread: &Spread, has_lost: bool) {
    let (y, class) = if subject == Subject::Labrun { (y, "labrun") } else { (y + BAR + 1.0, "patroni") };
    let limit = GIVE_UP.as_secs_f64();
    let (left, end) = (place(store, FROM), place(store, spread.median().unwrap_or(limit)));
    let outline = if spread.median().is_none() { " never" } else { "" };
    let width = (end - left).max(1.0);
    let _ =
        write!(out, "<rect class=\"{class}{outline}\" x=\"{left}\" y=\"{y}\" width=\"{width:.1}\" height=\"{BAR}\"/>");
    let (least, most) = spread.range().unwrap_or((limit, limit));
    let (least, most) = (place(store, least), place(store, if spread.never > 0 { limit } else { most }));
    let label = spread.median().map_or_else(|| "no recovery".to_owned(), |median| spread.number(median));
    let _ = writeln!(
        out,
        "<line class=\"whisker\" x1=\"{least:.1}\" y1=\"{centre}\" x2=\"{most:.1}\" y2=\"{centre}\"/>\
         <text class=\"value\" x=\"{:.1}\" y=\"{}\">{label}{}</text>",
        most + 5.0,
        y + BAR - 1.5,
        // A short outage is no success if two nodes went on writing.
        if has_lost { ", writes lost" } else { "" },
        centre = y + BAR / 2.0,
    );
}

/// The position of `seconds` on the scale of a store.
fn place(store: Store, seconds: f64) -> f64 {
    let to = GIVE_UP.as_secs_f64();
    let share = (seconds.clamp(FROM, to) / FROM).log10() / (to / FROM).log10();
    LEFT + share * REACH + if store == Store::Etcd { PANEL } else { 0.0 }
}

const STYLE: &str = "<style>\
text{font:12px system-ui,sans-serif;fill:#1f2328}.head{font-size:13px;font-weight:600}.name{text-anchor:end}\
.tick{text-anchor:middle}.scale{fill:#57606a}.value{font-size:11px}.grid{stroke:#d0d7de;stroke-width:1}\
.whisker{stroke:#1f2328;stroke-width:1.5}.page{fill:#ffffff}.labrun{fill:#1a7f5a}.patroni{fill:#b0a27c}\
.never{fill-opacity:.25;stroke:#8c959f;stroke-dasharray:3 2}\
@media(prefers-color-scheme:dark){text{fill:#e6edf3}.scale{fill:#9198a1}.grid{stroke:#30363d}.whisker{stroke:#e6edf3}\
.page{fill:#0d1117}.labrun{fill:#3fb68b}.patroni{fill:#8a7f5f}}</style>";
