//! A small SVG writer: shapes with CSS classes, text that is always escaped, and one stylesheet for all pictures.
//!
//! A picture has two forms: a file, which contains the stylesheet and follows the reader's light or dark theme; and an
//! inline element of the HTML page, which contains the stylesheet once for all pictures.

use std::fmt::Write;

use unicode_width::UnicodeWidthChar;

use super::colours::with_values;

/// A drawing. Lengths are in CSS pixels.
#[derive(Debug, Clone)]
pub struct Svg {
    width: f64,
    height: f64,
    title: String,
    body: String,
}

/// How a text is aligned to its point.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Anchor {
    /// It starts at the point.
    Start,
    /// Its middle is at the point.
    Middle,
    /// It ends at the point.
    End,
}

/// The width of a column of monospaced text, relative to the font size.
pub const MONO: f64 = 0.6;

impl Svg {
    /// An empty drawing; `title` is its name for screen readers.
    pub fn new(width: f64, height: f64, title: &str) -> Self {
        Svg { width, height, title: title.to_owned(), body: String::new() }
    }

    /// Its width and height.
    pub fn size(&self) -> (f64, f64) {
        (self.width, self.height)
    }

    /// Makes it at least this high.
    pub fn extend_to(&mut self, height: f64) {
        self.height = self.height.max(height);
    }

    /// A rectangle with rounded corners.
    pub fn rect(&mut self, class: &str, (x, y): (f64, f64), (width, height): (f64, f64), radius: f64) {
        let (width, height) = (width.max(0.0), height.max(0.0));
        let shape = format!(
            r#"<rect class="{class}" x="{}" y="{}" width="{}" height="{}" rx="{}"/>"#,
            num(x),
            num(y),
            num(width),
            num(height),
            num(radius)
        );
        self.push(&shape);
    }

    /// A rectangle with a tooltip.
    pub fn rect_with_tip(&mut self, class: &str, at: (f64, f64), size: (f64, f64), radius: f64, tip: &str) {
        let _ = writeln!(self.body, "<g><title>{}</title>", escape(tip));
        self.rect(class, at, size, radius);
        self.push("</g>");
    }

    /// A straight line.
    pub fn line(&mut self, class: &str, (x1, y1): (f64, f64), (x2, y2): (f64, f64)) {
        let (x1, y1, x2, y2) = (num(x1), num(y1), num(x2), num(y2));
        self.push(&format!(r#"<line class="{class}" x1="{x1}" y1="{y1}" x2="{x2}" y2="{y2}"/>"#));
    }

    /// A circle.
    pub fn circle(&mut self, class: &str, (x, y): (f64, f64), radius: f64) {
        self.push(&format!(r#"<circle class="{class}" cx="{}" cy="{}" r="{}"/>"#, num(x), num(y), num(radius)));
    }

    /// A closed or open path through points.
    pub fn polyline(&mut self, class: &str, points: &[(f64, f64)], closed: bool) {
        let points: Vec<String> = points.iter().map(|(x, y)| format!("{},{}", num(*x), num(*y))).collect();
        let tag = if closed { "polygon" } else { "polyline" };
        self.push(&format!(r#"<{tag} class="{class}" points="{}"/>"#, points.join(" ")));
    }

    /// A line with an arrowhead at its end.
    pub fn arrow(&mut self, class: &str, from: (f64, f64), to: (f64, f64)) {
        let (dx, dy) = (to.0 - from.0, to.1 - from.1);
        let length = dx.hypot(dy).max(1.0);
        let (ux, uy) = (dx / length, dy / length);
        let base = (to.0 - ux * 9.0, to.1 - uy * 9.0);
        self.line(class, from, base);
        let sides = [(base.0 - uy * 4.5, base.1 + ux * 4.5), (base.0 + uy * 4.5, base.1 - ux * 4.5)];
        self.polyline(&format!("{class}-head"), &[to, sides[0], sides[1]], true);
    }

    /// A text in the font of the page.
    pub fn text(&mut self, class: &str, (x, y): (f64, f64), anchor: Anchor, text: &str) {
        let anchor = match anchor {
            Anchor::Start => "start",
            Anchor::Middle => "middle",
            Anchor::End => "end",
        };
        let (x, y, text) = (num(x), num(y), escape(text));
        self.push(&format!(r#"<text class="{class}" x="{x}" y="{y}" text-anchor="{anchor}">{text}</text>"#));
    }

    /// A line of monospaced text. Each run of words is placed at its column and stretched to its width, so that columns
    /// stay aligned in any font, even with Cyrillic and wide characters.
    pub fn mono(&mut self, class: &str, (x, y): (f64, f64), size: f64, text: &str) {
        let column = size * MONO;
        let class = if size < 13.0 { format!("{class} lr-small") } else { class.to_owned() };
        for (start, run) in runs(text) {
            let columns = width(&run);
            if columns == 0 {
                continue;
            }
            let at = x + to_f64(start) * column;
            let length = to_f64(columns) * column;
            let (at, y, length, run) = (num(at), num(y), num(length), escape(&run));
            self.push(&format!(
                r#"<text class="{class}" x="{at}" y="{y}" textLength="{length}" lengthAdjust="spacingAndGlyphs">{run}</text>"#
            ));
        }
    }

    fn push(&mut self, shape: &str) {
        self.body.push_str(shape);
        self.body.push('\n');
    }

    /// The drawing as a separate file with its stylesheet.
    pub fn file(&self, css: &str) -> String {
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{}\n<title>{}</title>\n<style>\n{}</style>\n{}</svg>\n",
            self.open(true),
            escape(&self.title),
            with_values(css).replace("]]>", "").replace(['<', '&'], ""),
            self.body
        )
    }

    /// The drawing for an HTML page that already contains the stylesheet.
    pub fn inline(&self) -> String {
        format!("{}<title>{}</title>\n{}</svg>", self.open(false), escape(&self.title), self.body)
    }

    fn open(&self, file: bool) -> String {
        let (width, height) = (num(self.width), num(self.height));
        let name = if file { r#"xmlns="http://www.w3.org/2000/svg" "# } else { "" };
        format!(
            r#"<svg {name}class="lr" viewBox="0 0 {width} {height}" width="{width}" height="{height}" role="img" aria-label="{}">"#,
            escape(&self.title)
        )
    }
}

/// Splits text at two or more spaces; returns each run with its column.
fn runs(text: &str) -> Vec<(usize, String)> {
    let mut runs: Vec<(usize, String)> = Vec::new();
    let (mut column, mut gap) = (0, 2);
    for c in text.chars() {
        if c == ' ' {
            (column, gap) = (column + 1, gap + 1);
            continue;
        }
        match runs.last_mut() {
            Some((_, run)) if gap < 2 => {
                run.extend(std::iter::repeat_n(' ', gap));
                run.push(c);
            }
            _ => runs.push((column, c.to_string())),
        }
        (column, gap) = (column + char_width(c), 0);
    }
    runs
}

/// The width of a text in terminal columns.
pub fn width(text: &str) -> usize {
    text.chars().map(char_width).sum()
}

/// The width of a character in terminal columns.
pub fn char_width(c: char) -> usize {
    c.width().unwrap_or(0)
}

/// An upper estimate of the width of a bold text, in pixels.
pub fn text_width(text: &str, size: f64) -> f64 {
    to_f64(width(text)) * size * 0.65
}

/// The same for text that is not bold.
pub fn plain_width(text: &str, size: f64) -> f64 {
    to_f64(width(text)) * size * 0.58
}

/// The text, shortened with `…` if it does not fit in a width.
pub fn fitted(text: &str, size: f64, room: f64) -> String {
    if plain_width(text, size) <= room {
        return text.to_owned();
    }
    let mut short = String::new();
    for c in text.chars() {
        if plain_width(&short, size) + size * 1.2 > room {
            break;
        }
        short.push(c);
    }
    short + "…"
}

/// Converts a small count to a length.
pub fn to_f64(count: usize) -> f64 {
    f64::from(u32::try_from(count).unwrap_or(u32::MAX))
}

/// Converts ms to a length; a run is much shorter than 2^53 ms, up to which this is exact.
#[expect(clippy::cast_precision_loss, reason = "a run is much shorter than 2^53 ms")]
pub fn ms_f64(ms: u64) -> f64 {
    ms as f64
}

fn num(value: f64) -> String {
    let text = format!("{value:.2}");
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// Escapes text for XML 1.0; characters that XML does not allow are shown as `�`.
pub fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&#39;"),
            '\n' | '\t' => out.push(' '),
            '\u{fffe}' | '\u{ffff}' => out.push('\u{fffd}'),
            c if c.is_control() => out.push('\u{fffd}'),
            c => out.push(c),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use quick_xml::{Reader, events::Event};

    use super::*;

    /// All text of an XML document; an error if it is not well-formed.
    pub fn xml_text(xml: &str) -> Result<String, quick_xml::Error> {
        let mut reader = Reader::from_str(xml);
        reader.config_mut().check_end_names = true;
        let mut text = String::new();
        loop {
            match reader.read_event()? {
                Event::Eof => return Ok(text),
                Event::Text(words) => text.push_str(&words),
                Event::GeneralRef(name) => match name.resolve_char_ref()? {
                    Some(c) => text.push(c),
                    None => text.push_str(match &*name {
                        "amp" => "&",
                        "lt" => "<",
                        "gt" => ">",
                        "quot" => "\"",
                        _ => "?",
                    }),
                },
                _ => {}
            }
        }
    }

    #[test]
    fn columns_are_preserved() {
        assert_eq!(runs("a b   c"), [(0, "a b".to_owned()), (6, "c".to_owned())]);
        assert_eq!(runs("  лидер"), [(2, "лидер".to_owned())]);
        assert_eq!(width("лидер"), 5);
        assert_eq!(width("中"), 2);
    }

    #[test]
    fn only_texts_that_do_not_fit_are_shortened() {
        assert_eq!(fitted("pg-master", 10.0, 60.0), "pg-master");
        let short = fitted("a-node-with-a-very-long-name", 10.0, 60.0);
        assert!(short.starts_with("a-node") && short.ends_with('…'), "{short}");
        assert!(plain_width(&short, 10.0) <= 60.0, "{short}");
    }

    #[test]
    fn numbers_are_short() {
        assert_eq!((num(2.0), num(2.5), num(0.126)), ("2".to_owned(), "2.5".to_owned(), "0.13".to_owned()));
    }

    proptest! {
        #[test]
        fn any_text_makes_well_formed_xml(text in any::<String>()) {
            let mut svg = Svg::new(10.0, 10.0, &text);
            svg.text("a", (0.0, 0.0), Anchor::Start, &text);
            svg.mono("a", (0.0, 0.0), 13.0, &text);
            let read = xml_text(&svg.file(""));
            prop_assert!(read.is_ok(), "{read:?}");
        }

        #[test]
        fn text_round_trips(text in "[a-z<>&\"'я ]{1,20}") {
            let mut svg = Svg::new(10.0, 10.0, "");
            svg.text("a", (0.0, 0.0), Anchor::Start, &text);
            let read = xml_text(&svg.inline()).expect("well-formed");
            prop_assert_eq!(read.trim(), text.trim());
        }
    }
}
