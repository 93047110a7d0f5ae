//! A terminal window: a command with its prompt, its output, and a title bar.

use super::Screen;
use super::svg::{Anchor, MONO, Svg, char_width, text_width, to_f64, width};
use crate::markdown::printable;

const LINE: f64 = 18.0;
const BAR: f64 = 32.0;
const PAD: f64 = 14.0;
/// The width of a window in columns: that of the page, or more for long lines.
const COLUMNS: std::ops::RangeInclusive<usize> = 104..=118;
/// The width on a narrow screen, where long lines are wrapped.
const NARROW: usize = 50;

/// If more consecutive lines than this differ only in digits, only the first few are shown.
const ALIKE: usize = 8;
/// The number of these lines that are shown.
const KEPT: usize = 3;

/// One command with its output.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The step and its node, shown as a comment above the command. May be empty.
    pub note: String,
    /// The command, which may have several lines.
    pub command: String,
    /// The output.
    pub output: String,
}

/// A line of the window.
struct Line {
    class: &'static str,
    /// Whether a prompt precedes it.
    prompt: bool,
    text: String,
}

/// Draws a window. It shows at most `most` lines of each output, followed by `more` with the number of lines left out.
pub fn draw(title: &str, entries: &[Entry], most: usize, more: impl Fn(usize) -> String, screen: Screen) -> Svg {
    let widest = entries
        .iter()
        .flat_map(|entry| {
            let command = entry.command.lines().map(|line| width(line) + 2);
            command.chain(entry.output.lines().map(width)).chain([width(&entry.note) + 2])
        })
        .max()
        .unwrap_or(0);
    let (columns, font) = match screen {
        Screen::Wide => (widest.clamp(*COLUMNS.start(), *COLUMNS.end()), 13.0),
        Screen::Narrow => (NARROW, 11.0),
    };
    let mut lines: Vec<Line> = Vec::new();
    for entry in entries {
        if !lines.is_empty() {
            lines.push(Line { class: "lr-mono", prompt: false, text: String::new() });
        }
        lines.extend(lines_of(entry, columns, most, &more));
    }
    let content = to_f64(columns) * font * MONO + 2.0 * PAD;
    let titles = text_width(title, 13.0) + 110.0;
    // A narrow screen has no room for a long title; it is also the heading above the picture.
    let (window, titled) = match screen {
        Screen::Wide => (content.max(titles), true),
        Screen::Narrow => (content, titles <= content),
    };
    let height = BAR + PAD + to_f64(lines.len()) * LINE + PAD - 4.0;

    let mut svg = Svg::new(window, height, title);
    svg.rect("lr-term", (0.5, 0.5), (window - 1.0, height - 1.0), 9.0);
    svg.line("lr-term-edge", (0.5, BAR), (window - 0.5, BAR));
    for (at, class) in [(18.0, "lr-dot-a"), (36.0, "lr-dot-b"), (54.0, "lr-dot-c")] {
        svg.circle(class, (at, BAR / 2.0), 5.5);
    }
    if titled {
        svg.text("lr-term-title", (74.0, BAR / 2.0 + 4.5), Anchor::Start, title);
    }
    for (place, line) in lines.iter().enumerate() {
        let y = BAR + PAD + to_f64(place) * LINE + 9.0;
        if line.prompt {
            svg.mono("lr-mono lr-prompt", (PAD, y), font, "$");
        }
        svg.mono(line.class, (PAD, y), font, &line.text);
    }
    svg
}

fn lines_of(entry: &Entry, columns: usize, most: usize, more: &impl Fn(usize) -> String) -> Vec<Line> {
    let mut lines = Vec::new();
    if !entry.note.is_empty() {
        let note = wrap_words(&format!("# {}", entry.note), columns);
        lines.extend(note.into_iter().map(|text| Line { class: "lr-mono lr-dim", prompt: false, text }));
    }
    for (place, text) in entry.command.lines().enumerate() {
        for (part, text) in wrap_words(&expand_tabs(text), columns - 2).into_iter().enumerate() {
            let prompt = place == 0 && part == 0;
            lines.push(Line { class: "lr-mono lr-cmd", prompt, text: format!("  {text}") });
        }
    }
    let output = printable(&entry.output);
    let all: Vec<&str> = output.trim_end_matches('\n').lines().collect();
    let dim = |left: usize| Line { class: "lr-mono lr-dim", prompt: false, text: more(left) };
    let mut shown = 0;
    for alike in all.chunk_by(|one, next| shape(one) == shape(next)) {
        let keep = if alike.len() > ALIKE { KEPT } else { alike.len() };
        for text in alike.iter().take(keep.min(most - shown)) {
            let class = class_of(text);
            lines.extend(wrap(&expand_tabs(text), columns).into_iter().map(|text| Line { class, prompt: false, text }));
        }
        shown += keep.min(most - shown);
        if shown == most {
            break;
        }
        if keep < alike.len() {
            lines.push(dim(alike.len() - keep));
        }
    }
    if shown == most && all.len() > most {
        lines.push(dim(all.len() - most));
    }
    lines
}

/// The line with all digits replaced: lines with the same shape differ only in times, ports and process ids.
fn shape(line: &str) -> String {
    line.chars().map(|c| if c.is_ascii_digit() { '0' } else { c }).collect()
}

/// Highlights lines with the severities of PostgreSQL and of logs.
fn class_of(line: &str) -> &'static str {
    let head = line.trim_start();
    let severe =
        ["ERROR", "FATAL", "PANIC"].iter().any(|word| head.starts_with(word) || line.contains(&format!(" {word}")));
    if severe { "lr-mono lr-bad" } else { "lr-mono lr-out" }
}

fn expand_tabs(line: &str) -> String {
    let mut out = String::with_capacity(line.len());
    let mut column = 0;
    for c in line.chars() {
        match c {
            '\t' => {
                let fill = 8 - column % 8;
                out.extend(std::iter::repeat_n(' ', fill));
                column += fill;
            }
            c => {
                out.push(c);
                column += char_width(c);
            }
        }
    }
    out
}

/// Wraps a line at the width of the window, like a terminal.
fn wrap(line: &str, columns: usize) -> Vec<String> {
    let mut parts = vec![String::new()];
    let mut column = 0;
    for c in line.chars() {
        let wide = char_width(c);
        if column + wide > columns {
            parts.push(String::new());
            column = 0;
        }
        if let Some(part) = parts.last_mut() {
            part.push(c);
        }
        column += wide;
    }
    parts
}

/// Wraps a command between words if possible, which is easier to read.
fn wrap_words(line: &str, columns: usize) -> Vec<String> {
    let mut parts = vec![String::new()];
    for word in line.split_inclusive(' ') {
        let last = parts.last().map_or(0, |part| width(part));
        if last > 0 && last + width(word.trim_end()) > columns {
            parts.push(String::new());
        }
        if let Some(part) = parts.last_mut() {
            part.push_str(word);
        }
    }
    parts.iter().flat_map(|part| wrap(part.trim_end(), columns)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(command: &str, output: &str) -> Entry {
        Entry { note: String::new(), command: command.to_owned(), output: output.to_owned() }
    }

    fn drawn(entries: &[Entry], most: usize) -> String {
        draw("pg", entries, most, |left| format!("and {left} more"), Screen::Wide).inline()
    }

    #[test]
    fn on_a_narrow_screen_long_lines_are_wrapped_and_nothing_is_left_out() {
        let output = "x".repeat(NARROW) + "y";
        let long = entry("select 1", &output);
        let narrow = draw(&"a title ".repeat(12), &[long], 10, |_| String::new(), Screen::Narrow).inline();
        assert!(narrow.contains("x</text>") && narrow.contains(">y</text>"), "{narrow}");
        assert!(!narrow.contains("lr-term-title"), "there is no room for the title");
    }

    #[test]
    fn long_lines_are_wrapped_at_the_window_width() {
        assert_eq!(wrap("абвгд", 2), ["аб", "вг", "д"]);
        assert_eq!(wrap("", 2), [""]);
        assert_eq!(wrap("中中", 3), ["中", "中"]);
        assert_eq!(expand_tabs("a\tb"), "a       b");
        assert_eq!(wrap_words("select one from two", 11), ["select one", "from two"]);
        assert_eq!(wrap_words("selectselectselect x", 8), ["selectse", "lectsele", "ct", "x"]);
    }

    #[test]
    fn a_long_output_shows_how_many_lines_are_left_out() {
        let log: String = ('a'..='y').map(|c| format!("line {c}\n")).collect();
        let text = drawn(&[entry("cat log", &log)], 10);
        assert_eq!(text.matches(">line ").count(), 10);
        assert!(text.contains("and 15 more"));
    }

    #[test]
    fn similar_lines_are_not_all_shown() {
        let log: String = (0..20).map(|n| format!("12:00:{n:02} refused\n")).collect();
        let text = drawn(&[entry("cat log", &format!("{log}done\n"))], 24);
        assert_eq!((text.matches("refused<").count(), text.matches(">done<").count()), (3, 1));
        assert!(text.contains("and 17 more"));
    }

    #[test]
    fn every_command_has_its_prompt() {
        let svg = drawn(&[entry("one", "1"), entry("two\n  and more", "2")], 10);
        assert_eq!(svg.matches(">$<").count(), 2);
    }

    #[test]
    fn every_command_shows_its_node() {
        let noted = Entry { note: "pg-slave · реплика".to_owned(), ..entry("one", "1") };
        assert!(drawn(&[noted], 10).contains("># pg-slave · реплика<"));
    }

    #[test]
    fn errors_are_highlighted() {
        assert_eq!(class_of("ERROR:  cannot execute INSERT in a read-only transaction"), "lr-mono lr-bad");
        assert_eq!(class_of("2026-11-23 [12] FATAL:  no"), "lr-mono lr-bad");
        assert_eq!(class_of(" count"), "lr-mono lr-out");
    }
}
