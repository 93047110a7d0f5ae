//! The commands that a page of the manual quotes with their output. `docs/contributors/manual.md` describes the notation.

use regex::Regex;

/// A command of the page, with the lines that it must print.
#[derive(Debug, PartialEq)]
pub struct Quote<'a> {
    pub command: &'a str,
    pub lines: Vec<&'a str>,
}

pub fn quotes(page: &str) -> Vec<Quote<'_>> {
    let mut quotes = Vec::new();
    for block in page.split("```console\n").skip(1) {
        for line in block.lines().take_while(|line| *line != "```").filter(|line| *line != "…") {
            match line.strip_prefix("$ ") {
                Some(command) => quotes.push(Quote { command, lines: Vec::new() }),
                None => quotes.last_mut().expect("a command before its output").lines.push(line),
            }
        }
    }
    quotes
}

impl Quote<'_> {
    pub fn must_fail(&self) -> bool {
        self.lines.iter().any(|line| {
            line.starts_with("verdict: fail") || line.starts_with("LR0") || line.contains("changes lost points")
        })
    }

    /// The quoted lines that the output lacks.
    pub fn missing(&self, output: &str) -> Vec<&str> {
        let output = comparable(output);
        let is_printed = |line: &str| {
            let pieces: Vec<_> = comparable(line).split('…').map(regex::escape).collect();
            Regex::new(&format!("(?m)^{}$", pieces.join(".*"))).unwrap().is_match(&output)
        };
        self.lines.iter().copied().filter(|line| !is_printed(line)).collect()
    }
}

/// The text without what differs between runs: durations, the names of runs, and the widths of columns.
fn comparable(text: &str) -> String {
    let text = Regex::new(r"\d+\.\d+ s\b|\d{8}T\d{6}Z").unwrap().replace_all(text, "TIME");
    text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect::<Vec<_>>().join("\n")
}
