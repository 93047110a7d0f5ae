//! Divides a Dockerfile as BuildKit does.
//!
//! `labrun_lab::dockerfile` is for readers that want to find something even in a broken file, and it tidies the spaces. A
//! build needs each character of a command.

use super::obstacle::{Obstacle, Reason};
use super::words;

/// The largest Dockerfile, in bytes.
const LARGEST: usize = 64 << 10;
const KEYWORDS: [&str; 17] = [
    "ADD",
    "ARG",
    "CMD",
    "COPY",
    "ENTRYPOINT",
    "ENV",
    "EXPOSE",
    "FROM",
    "HEALTHCHECK",
    "LABEL",
    "MAINTAINER",
    "RUN",
    "SHELL",
    "STOPSIGNAL",
    "USER",
    "VOLUME",
    "WORKDIR",
];
/// The instructions whose options and here-documents labrun has to understand.
const WITH_SOURCES: [&str; 4] = ["ADD", "COPY", "FROM", "RUN"];

/// An instruction, with its continued lines joined.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Statement {
    /// The number of its first line.
    pub line: usize,
    pub keyword: &'static str,
    /// The name and the word of each `--name=word`.
    pub options: Vec<(String, String)>,
    /// What follows the options.
    pub rest: String,
    pub documents: Vec<Document>,
}

/// A here-document.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Document {
    /// The word that ends it.
    pub name: String,
    /// Whether that word has quotes, so that the text has no variables.
    pub is_quoted: bool,
    pub text: String,
}

impl Statement {
    /// Its arguments, if they are written as JSON.
    pub fn list(&self) -> Option<Vec<String>> {
        serde_json::from_str(&self.rest).ok()
    }

    /// Its arguments in either form.
    pub fn arguments(&self) -> Vec<String> {
        self.list().unwrap_or_else(|| self.rest.split_ascii_whitespace().map(str::to_owned).collect())
    }

    pub fn option(&self, name: &str) -> Option<&str> {
        self.options.iter().find(|(other, _)| other == name).map(|(_, word)| word.as_str())
    }

    /// The settings of each `--mount`.
    pub fn mounts(&self) -> Vec<Vec<(&str, &str)>> {
        let mounts = self.options.iter().filter(|(name, _)| name == "mount");
        mounts.map(|(_, word)| word.split(',').map(|one| one.split_once('=').unwrap_or((one, ""))).collect()).collect()
    }
}

/// The instructions of all stages.
pub fn read(dockerfile: &str) -> Result<Vec<Statement>, Obstacle> {
    if dockerfile.len() > LARGEST {
        return Err(Reason::TooLarge.at(1));
    }
    let lines: Vec<&str> = dockerfile.trim_start_matches('\u{feff}').split_inclusive('\n').collect();
    check_directives(&lines)?;

    let mut statements = Vec::new();
    let mut next = 0;
    while next < lines.len() {
        if is_skipped(lines[next]) {
            next += 1;
            continue;
        }
        let line = next + 1;
        let joined = take_continued(&lines, &mut next);
        if joined.trim().is_empty() {
            continue;
        }
        let mut statement = divide(joined.trim(), line)?;
        if WITH_SOURCES.contains(&statement.keyword) && statement.list().is_none() {
            statement.documents = take_documents(&statement.rest, &lines, &mut next);
        }
        statements.push(statement);
    }
    Ok(statements)
}

/// Only Docker's own `syntax` is known, and only the usual `escape`.
fn check_directives(lines: &[&str]) -> Result<(), Obstacle> {
    let directives = lines.iter().map_while(|line| line.trim().strip_prefix('#')?.split_once('='));
    for (index, (name, value)) in directives.enumerate() {
        let is_known = match name.trim().to_ascii_lowercase().as_str() {
            "syntax" => value.trim().trim_start_matches("docker.io/").starts_with("docker/dockerfile"),
            "escape" => value.trim() == "\\",
            "check" => true,
            // Any other comment ends the directives.
            _ => break,
        };
        if !is_known {
            return Err(Reason::OnlyBuildKit.at(index + 1));
        }
    }
    Ok(())
}

fn is_skipped(line: &str) -> bool {
    line.trim().is_empty() || line.trim_start().starts_with('#')
}

fn take_continued(lines: &[&str], next: &mut usize) -> String {
    let mut joined = String::new();
    while let Some(line) = lines.get(*next) {
        *next += 1;
        if is_skipped(line) {
            continue;
        }
        let Some(start) = line.trim_ascii_end().strip_suffix('\\') else {
            return joined + line;
        };
        joined += start;
    }
    joined
}

fn divide(text: &str, line: usize) -> Result<Statement, Obstacle> {
    let (first, rest) = text.split_once(|character: char| character.is_ascii_whitespace()).unwrap_or((text, ""));
    if first.eq_ignore_ascii_case("ONBUILD") {
        return Err(Reason::Triggers.at(line));
    }
    let Some(keyword) = KEYWORDS.into_iter().find(|keyword| keyword.eq_ignore_ascii_case(first)) else {
        return Err(Reason::UnknownInstruction.at(line));
    };

    let mut rest = rest.trim_ascii_start();
    let mut options = Vec::new();
    while WITH_SOURCES.contains(&keyword) && rest.starts_with("--") {
        let word = words::split(rest)[0];
        let (name, value) = word[2..].split_once('=').unwrap_or((&word[2..], ""));
        options.push((name.to_owned(), value.to_owned()));
        rest = rest[word.len()..].trim_ascii_start();
    }
    Ok(Statement { line, keyword, options, rest: rest.to_owned(), documents: Vec::new() })
}

fn take_documents(arguments: &str, lines: &[&str], next: &mut usize) -> Vec<Document> {
    let mut documents = Vec::new();
    let mut words = words::split(arguments).into_iter();
    while let Some(word) = words.next() {
        let Some(marker) = word.trim_start_matches(|first: char| first.is_ascii_digit()).strip_prefix("<<") else {
            continue;
        };
        let drops_tabs = marker.starts_with('-');
        let marker = match marker.trim_start_matches('-') {
            "" => words.next().unwrap_or_default(),
            marker => marker,
        };
        let name = marker.replace(['"', '\'', '\\'], "");

        let following = lines[*next..].iter().map(|line| if drops_tabs { line.trim_start_matches('\t') } else { line });
        let length = following.clone().position(|line| line.trim_end_matches(['\r', '\n']) == name);
        // Without an end, it is something else, as in `$((1 << 2))`.
        let Some(length) = length.filter(|_| !name.is_empty()) else { continue };
        documents.push(Document { is_quoted: name != marker, name, text: following.take(length).collect() });
        *next += length + 1;
    }
    documents
}
