//! Finds the lines of a project that belong to an error: the one that it names, those that spell one of its names
//! differently, or those with its rare words. No line is better than a wrong one.

mod sources;
#[cfg(test)]
mod tests;
mod words;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use crate::message::{Pattern, is_about_network, missing_program, pattern};
use crate::{Diagnosis, Origin, Place};
use sources::{Line, Relevance};
pub use sources::{Mount, SourceFile, Sources};
use words::{has_word, is_misspelling, is_similar_port, terms, words};

/// A word in more lines than this says nothing.
const COMMON: usize = 4;
/// The most lines for one reason.
const MOST_LINES: usize = 2;
const MOST_PLACES: usize = 4;
/// An ordinary word of this length is rarely one letter away from another.
const LONG_WORD: usize = 7;
const SHORT_WORD: usize = 4;

static POSITION: Pattern = LazyLock::new(|| pattern(r#"([A-Za-z0-9_./-]+)"?(?:: ?|[,:]? line )([0-9]+)"#));
static LINE: Pattern = LazyLock::new(|| pattern(r"(?-u)\bline ([0-9]+)"));

struct Search<'a> {
    lines: Vec<Line<'a>>,
    /// The lines of each word in lower case. Those of Dockerfiles are left out: their words are mostly for the build.
    index: BTreeMap<String, Vec<Line<'a>>>,
    node: Option<&'a str>,
    /// The words of the failed step. A server repeats them in its errors.
    of_step: String,
    request: String,
}

impl Diagnosis {
    /// Sets the places from the first error that leads to any.
    pub fn locate(&mut self, sources: &Sources<'_>) {
        // A rule has named the wrong line itself, and the remedy is about that line.
        if self.origin == Origin::Cluster
            && self.remedy.is_some()
            && self.settings.is_empty()
            && !self.places.is_empty()
        {
            return;
        }
        // The engine can also report a missing program, before there is a log.
        self.remedy = self.remedy.take().or_else(|| self.remedy_for_missing_program());

        let (lines, mut index) = (sources.lines(self.node.as_deref()), BTreeMap::<_, Vec<_>>::new());
        for line in lines.iter().filter(|line| !line.file.contains("Dockerfile")) {
            for word in BTreeSet::from_iter(words(line.text).map(str::to_lowercase)) {
                index.entry(word).or_default().push(*line);
            }
        }
        let search = Search {
            lines,
            index,
            node: self.node.as_deref(),
            of_step: sources.step.map(|step| step.to_string().replace('\\', "")).unwrap_or_default(),
            request: sources.step.map(words::request).unwrap_or_default(),
        };
        let errors = self.quotes.iter().filter(|_| self.origin != Origin::Unknown);
        let errors = Vec::from_iter(errors.map(|quote| quote.lines.join("\n")));
        // After a failed connection, the later errors only name the other side.
        let own = &errors[..if self.origin == Origin::Node { errors.len() } else { errors.len().min(1) }];
        let is_network = errors.iter().any(|error| is_about_network(error));
        let by_position = errors.iter().map(|error| search.named_lines(error, sources));
        let by_program = own.iter().filter_map(|error| missing_program(error)).map(|program| search.uses_of(program));
        let by_spelling = own.iter().map(|error| search.misspelled(error, is_network));
        let by_request =
            std::iter::once_with(|| [search.unlike_request(), search.wrong_port(&self.output.join("\n"))].concat());
        let by_terms = own.iter().map(|error| {
            let mut lines = search.mentions(terms(error));
            lines.retain(|line| self.origin != Origin::Node || !sources.is_of_other_service(line));
            [lines, search.passwords(error)].concat()
        });
        let by_settings = std::iter::once_with(|| search.mentions(self.settings.iter().map(String::as_str).collect()));
        let mut places = sources.misspelled_mounts();
        if places.is_empty() {
            let mut all =
                by_position.chain(by_program).chain(by_spelling).chain(by_request).chain(by_terms).chain(by_settings);
            let lines = all.find(|lines| !lines.is_empty()).unwrap_or_default();
            places.extend(lines.iter().filter_map(|line| sources.place(line.file, line.number)));
        }
        let mut seen = BTreeSet::new();
        places.retain(|place: &Place| seen.insert((place.file.clone(), place.line)));
        places.truncate(MOST_PLACES);
        self.places = places;
    }
}

impl<'a> Search<'a> {
    fn with(&self, is_such: impl Fn(&str) -> bool) -> Vec<Line<'a>> {
        self.lines.iter().filter(|line| is_such(line.text)).copied().collect()
    }

    /// The lines that the error names by their number or quotes whole, and those with which they disagree.
    fn named_lines(&self, error: &str, sources: &Sources<'_>) -> Vec<Line<'a>> {
        let beside_file =
            POSITION.captures_iter(error).filter_map(|at| Some((sources.source_of(&at[1])?.path, at[2].parse().ok()?)));
        let mut positions: Vec<(&str, usize)> = beside_file.collect();
        let mut files = sources.files.iter().filter(|file| has_word(error, file.path));
        if let (true, Some(only), None) = (positions.is_empty(), files.next(), files.next()) {
            positions.extend(LINE.captures_iter(error).filter_map(|at| Some((only.path, at[1].parse().ok()?))));
            // A parser also names the start of the document that it was reading.
            if positions.len() > 1 {
                positions.retain(|(_, number)| *number > 1);
            }
        }
        let numbered = positions.into_iter().filter_map(|(file, number)| {
            // A parser can stumble over a comment or the end of the file.
            let known = self.lines.iter().find(|line| line.file == file && line.number == number).copied();
            let file = self.lines.iter().find(|line| line.file == file)?.file;
            known.or(Some(Line { file, number, text: "", relevance: Relevance::Unknown }))
        });
        let mut lines = Vec::from_iter(numbered.take(MOST_LINES));
        if lines.is_empty() {
            let is_quoted = |text: &str| ['\'', '"'].iter().any(|sign| error.contains(&format!("{sign}{text}{sign}")));
            lines = most_relevant(self.with(|text| text.trim().contains(' ') && is_quoted(text.trim())));
            lines.truncate(if lines.len() > MOST_LINES { 0 } else { MOST_LINES });
        }
        let Some(first) = lines.first().copied() else { return lines };
        let others = words(first.text).map(|word| self.disagreeing(word, first.text, false));
        let rarer = others.filter(|(same, other)| other.len() < same.len()).flat_map(|(_, other)| other);
        lines.extend(rarer.filter(|line| line.file == first.file).take(1));
        lines
    }

    /// The line of the node's service that starts a program, and those of Dockerfiles that install or start it.
    fn uses_of(&self, program: &str) -> Vec<Line<'a>> {
        let lines = self.with(|text| words(text).any(|word| word == program));
        let starts = |line: &&Line<'_>| {
            line.relevance == Relevance::OfService
                && ["command", "entrypoint"].iter().any(|key| has_word(line.text, key))
        };
        let builds = |line: &&Line<'_>| {
            line.file.contains("Dockerfile")
                && ["install", "CMD", "ENTRYPOINT"].iter().any(|word| has_word(line.text, word))
        };
        lines.iter().filter(starts).chain(lines.iter().filter(builds).take(MOST_LINES)).copied().collect()
    }

    /// Where the project has a name of the error, and where it has almost the same one.
    fn misspelled(&self, error: &str, is_network: bool) -> Vec<Line<'a>> {
        let of_terms = terms(error).into_iter().filter(|term| !term.contains(' ')).flat_map(words);
        let long = words(error).filter(|word| word.len() >= LONG_WORD && word.chars().all(char::is_alphabetic));
        let names = of_terms.chain(long).filter(|word| !has_word(&self.of_step, word));
        self.both_spellings(names, error, is_network)
    }

    /// The same for the ports in a step's output. Its names can be the lab's.
    fn wrong_port(&self, output: &str) -> Vec<Line<'a>> {
        self.both_spellings(terms(output).into_iter().filter(|term| term.parse::<u16>().is_ok()), output, true)
    }

    fn both_spellings<'w>(&self, names: impl Iterator<Item = &'w str>, error: &str, with_ports: bool) -> Vec<Line<'a>> {
        let known = Vec::from_iter(terms(error)).join(" ");
        // A short word that the project lacks, such as `usr`, resembles too many others.
        let names = names.filter(|word| word.len() > SHORT_WORD || self.index.contains_key(&word.to_lowercase()));
        let mut found = names.map(|word| {
            let (same, mut other) = self.disagreeing(word, &known, with_ports);
            // A short folder, such as `bin`, can only be misspelled in another path.
            if word.len() <= SHORT_WORD && error.contains(&format!("/{word}/")) {
                other.retain(|line| {
                    line.text
                        .split('/')
                        .skip(1)
                        .filter_map(|part| words(part).next())
                        .any(|part| is_misspelling(word, part))
                });
            }
            (same, other)
        });
        let Some((same, other)) = found.find(|(_, other)| !other.is_empty()) else { return Vec::new() };
        // The rarer spelling is probably the wrong one.
        let (mut rare, common) =
            if !same.is_empty() && same.len() < other.len() { (same, other) } else { (other, same) };
        let context = BTreeSet::from_iter(words(error).chain(rare.iter().flat_map(|line| words(line.text))));
        let shared_words = |line: &Line<'_>| words(line.text).filter(|word| context.contains(word)).count();
        let common = common.into_iter().filter(|line| !rare.contains(line));
        let nearest = common.min_by_key(|line| (Reverse((shared_words(line), line.relevance)), line.text.trim().len()));
        rare.extend(nearest);
        rare
    }

    /// The lines that have almost a word of the request, which the project then lacks in that place.
    fn unlike_request(&self) -> Vec<Line<'a>> {
        let found = words(&self.request).filter(|word| word.len() > 3).map(|word| self.disagreeing(word, "", false).1);
        found.filter(|lines| lines.len() <= MOST_LINES).flatten().collect()
    }

    /// The lines with this word, and those with one that differs in a letter and is neither in `context` nor in the step.
    /// There are none of the latter if both are frequent.
    fn disagreeing(&self, word: &str, context: &str, with_ports: bool) -> (Vec<Line<'a>>, Vec<Line<'a>>) {
        let word = word.to_lowercase();
        let is_similar = |other: &str| {
            let is_plural = word.len() >= LONG_WORD && other.strip_suffix('s') == Some(&word);
            (is_misspelling(&word, other) || (with_ports && is_similar_port(&word, other)))
                && !is_plural
                && !words(context).chain(words(&self.of_step)).any(|known| known.eq_ignore_ascii_case(other))
        };
        let same = self.index.get(&word).cloned().unwrap_or_default();
        // A published port often differs from the container's by one digit.
        let is_mapping = |line: &Line<'_>| word.parse::<u16>().is_ok() && same.contains(line);
        let other =
            self.index.iter().filter(|(other, _)| is_similar(other)).flat_map(|(_, lines)| lines.iter().copied());
        let other = Vec::from_iter(other.filter(|line| !is_mapping(line)));
        let is_rare = |lines: &[Line<'_>]| (1..=MOST_LINES).contains(&lines.len());
        if is_rare(&same) || is_rare(&other) { (same, other) } else { (same, Vec::new()) }
    }

    /// The lines with the most terms.
    fn mentions(&self, terms: BTreeSet<&str>) -> Vec<Line<'a>> {
        let mut found = Vec::new();
        for term in terms.into_iter().filter(|term| Some(*term) != self.node && !has_word(&self.of_step, term)) {
            // Messages write the name of a setting as in a sentence.
            let mut lines = self.with(|text| has_word(text, term) || has_word(text, &term.replace('-', "_")));
            if lines.is_empty() && term.starts_with('/') {
                lines = self.with_start_of(term);
            }
            let lines = if lines.len() > COMMON { most_relevant(lines) } else { lines };
            found.extend(lines.iter().filter(|_| lines.len() <= COMMON));
        }
        let score = |line: &Line<'_>| (found.iter().filter(|other| *other == line).count(), line.relevance);
        let highest = found.iter().map(score).max();
        let best = self.lines.iter().filter(|line| found.contains(*line) && Some(score(line)) == highest);
        Some(Vec::from_iter(best.copied())).filter(|best| best.len() <= MOST_LINES).unwrap_or_default()
    }

    /// The lines with the longest beginning of a path, from which a program has put it together.
    fn with_start_of(&self, path: &str) -> Vec<Line<'a>> {
        let length = |text: &str| {
            let paths = text.split(|c: char| c.is_whitespace() || ";:'\"=,".contains(c));
            paths.filter(|start| start.matches('/').count() > 1 && path.starts_with(start)).map(str::len).max()
        };
        let longest = self.lines.iter().filter_map(|line| length(line.text)).max();
        self.with(|text| longest.is_some() && length(text) == longest)
    }

    /// For an error about a password: those of the node's service, and those beside a name of the error.
    fn passwords(&self, error: &str) -> Vec<Line<'a>> {
        const KEY: &str = "password";
        // The name of a variable can be the misspelled part.
        let keys = Vec::from_iter((0..KEY.len()).map(|at| format!("{}{}", &KEY[..at], &KEY[at + 1..])));
        let has_key = |text: &str| keys.iter().any(|key| text.to_lowercase().contains(key));
        let names = Vec::from_iter(terms(error).into_iter().filter(|term| Some(*term) != self.node));
        let is_beside_name = |at: usize| {
            self.lines[at.saturating_sub(1)..=at].iter().any(|line| names.iter().any(|name| has_word(line.text, name)))
        };
        let all = self.lines.iter().enumerate().filter(|(_, line)| has_word(error, KEY) && has_key(line.text));
        let mut lines = Vec::from_iter(all.clone().filter(|(at, _)| is_beside_name(*at)));
        if lines.len() < MOST_LINES {
            lines.extend(all.filter(|(at, line)| line.relevance == Relevance::OfService && !is_beside_name(*at)));
        }
        lines.iter().filter(|_| lines.len() <= MOST_LINES).map(|(_, line)| **line).collect()
    }
}

fn most_relevant(mut lines: Vec<Line<'_>>) -> Vec<Line<'_>> {
    let highest = lines.iter().map(|line| line.relevance).max();
    lines.retain(|line| Some(line.relevance) == highest);
    lines
}
