//! A diagnosis, as it is stored and shown.

use crate::message::missing_program;
use labrun_lab::locale::within;
use labrun_lab::model::{Lang, Text};
use labrun_lab::yaml::lookalikes::letter_in;
use labrun_lab::{localized, text};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The characters of a line that are shown. Lines are stored with more, because a secret that is cut could not be masked.
const SHOWN: usize = 280;

/// Why something failed or, if that is unknown, what was seen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Diagnosis {
    /// What does not work.
    #[serde(serialize_with = "labrun_lab::bilingual")]
    pub summary: Text,
    /// The node whose log is quoted.
    pub node: Option<String>,
    /// Its errors, the earliest first. If `origin` is `unknown`, the end of its log.
    pub quotes: Vec<Quote>,
    /// The lines of the project that the errors name.
    pub places: Vec<Place>,
    /// Where the cause lies.
    pub origin: Origin,
    /// How the node's main process has ended by itself, if it has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ending: Option<Ending>,
    /// The settings and values that the summary is about.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<String>,
    /// A part of the failed step's output, if no error was found.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub output: Vec<String>,
    /// Where the node listens, if no error was found.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listening: Option<Listening>,
    /// What to do, if that is known. The summary never says it, so that a reader gets one instruction.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "labrun_lab::bilingual")]
    pub remedy: Option<Text>,
}

/// How a process has ended by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Ending {
    /// It was not started again.
    Exited,
    /// It was started again.
    Restarted,
    /// The kernel has killed it for lack of memory.
    OutOfMemory,
}

/// The open TCP ports of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Listening {
    /// The node.
    pub node: String,
    /// Each address with its port.
    pub addresses: Vec<String>,
}

impl Listening {
    /// As a sentence.
    pub fn text(&self) -> Text {
        let (node, list) = (&self.node, Vec::from_iter(self.addresses.iter().map(|it| format!("`{it}`"))).join(", "));
        Text::each(|_| match list.is_empty() {
            true => localized!("{node} не слушает ни один порт TCP", "{node} listens on no TCP port"),
            false => localized!("{node} слушает {list}", "{node} listens on {list}"),
        })
    }
}

/// Where the cause of a failure lies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Origin {
    /// In the node's own files or limits.
    Node,
    /// Between the nodes: one rejects another, or they do not fit together.
    Cluster,
    /// In the project's files, or in the tools and downloads that they need.
    Build,
    /// An address does not answer. It can be wrong, late, or outside the isolated network.
    Network,
    /// The machine lacks something.
    Machine,
    /// No cause was seen.
    Unknown,
}

/// A message of a program.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Quote {
    /// Its lines, without their times.
    pub lines: Vec<String>,
    /// How often it appeared.
    pub times: u64,
}

/// A line of the project.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Place {
    /// The file.
    pub file: String,
    /// The number of the line.
    pub line: usize,
    /// Its text.
    pub text: String,
}

impl Diagnosis {
    /// A diagnosis of one sentence.
    pub fn new(summary: Text, origin: Origin) -> Diagnosis {
        let (node, quotes, places, ending, settings, output, listening, remedy) = Default::default();
        Diagnosis { summary, node, quotes, places, origin, ending, settings, output, listening, remedy }
    }

    /// A cause that the servers' answers and these settings show.
    pub fn of_settings(summary: Text, settings: &[&str]) -> Diagnosis {
        let settings = settings.iter().map(|name| (*name).to_owned()).collect();
        Diagnosis { settings, ..Diagnosis::new(summary, Origin::Cluster) }
    }

    /// The same with an instruction.
    pub fn advising(self, remedy: Text) -> Diagnosis {
        Diagnosis { remedy: Some(remedy), ..self }
    }

    /// Leaves the instruction to the linter, which has found a mistake and knows its line. The lines that an error in a log
    /// has led to stay.
    pub fn defer_to_linter(&mut self) {
        if self.remedy.take().is_some() && self.error().is_none() {
            self.places.clear();
        }
    }

    /// Whether an address does not answer that can be outside the project.
    pub fn may_need_internet(&self) -> bool {
        let mut lines = self.quotes.iter().flat_map(|quote| &quote.lines);
        self.origin == Origin::Network
            && !self.is_refusal()
            && lines.any(|line| crate::message::has_public_address(line))
    }

    /// Whether a connection was refused. In a closed network, only a container of the project can do that.
    pub fn is_refusal(&self) -> bool {
        let lines = || self.quotes.iter().flat_map(|quote| &quote.lines);
        let is_refused =
            |line: &String| line.to_lowercase().contains("connection refused") || line.contains("ECONNREFUSED");
        lines().any(is_refused) && !lines().any(|line| crate::message::has_no_route(line))
    }

    /// The first error.
    pub fn error(&self) -> Option<&Quote> {
        self.quotes.first().filter(|_| self.origin != Origin::Unknown)
    }

    /// The summary with the first error, on one line.
    pub fn brief(&self) -> Text {
        let error = self.error().map(|error| format!(": {}", error.lines.join(" "))).unwrap_or_default();
        text!("{}{error}", self.summary)
    }

    /// The same with the remedy, where nothing else of the diagnosis is shown.
    pub fn brief_with_remedy(&self) -> Text {
        match &self.remedy {
            Some(remedy) => text!("{}; {remedy}", self.brief()),
            None => self.brief(),
        }
    }

    /// All of it, as plain text.
    pub fn text(&self, lang: Lang) -> String {
        within(lang, || {
            let mut text = self.summary.get(lang).to_owned();
            text += &match (self.origin, self.quotes.is_empty()) {
                (_, true) => "\n".to_owned(),
                (Origin::Unknown, _) => {
                    localized!("; причина не найдена. Конец вывода:\n", "; no cause was found. The output ends with:\n")
                }
                _ => ":\n".to_owned(),
            };
            text += &self.quoted();
            if !self.output.is_empty() {
                text += &localized!("вывод шага:\n", "the step's output:\n");
            }
            text.extend(self.output.iter().map(|line| format!("  {}\n", shortened(line))));
            text.extend(self.listening.iter().map(|it| format!("{}\n", it.text().get(lang))));
            if !self.places.is_empty() {
                text += &localized!("связанные строки проекта:\n", "related lines of the project:\n");
            }
            for at in &self.places {
                text += &format!("  {}:{}  {}\n", at.file, at.line, shortened(&at.text));
                text.extend(letter_in(&at.text).map(|letter| format!("    {letter}\n")));
            }
            if let Some(remedy) = &self.remedy {
                text += &localized!("что делать: {remedy}\n", "what to do: {remedy}\n");
            }
            text
        })
    }

    /// Whether its error is about a name that does not resolve, or an address without a route.
    pub fn has_unknown_address(&self) -> bool {
        self.error().is_some_and(|error| error.lines.iter().any(|line| crate::message::has_no_route(line)))
    }

    pub(crate) fn remedy_for_missing_program(&self) -> Option<Text> {
        // On the machine itself, the remedy is another one.
        if self.origin != Origin::Node {
            return None;
        }
        let program = self.error()?.lines.iter().find_map(|line| missing_program(line))?;
        Some(text!(
            "программа `{program}` не найдена в контейнере: проверьте её имя, установите её в Dockerfile или добавьте её \
             папку в `ENV PATH`",
            "the program `{program}` was not found in the container: check its name, install it in the Dockerfile, or add \
             its folder to `ENV PATH`"
        ))
    }

    /// The quotes as indented lines, in the current language.
    pub fn quoted(&self) -> String {
        let mut text = String::new();
        for Quote { lines, times } in &self.quotes {
            let mut lines = Vec::from_iter(lines.iter().map(|line| shortened(line)));
            if let (Some(first), 2..) = (lines.first_mut(), times) {
                *first += &localized!("  (повторов: {times})", "  ({times} times)");
            }
            text += &format!("  {}\n", lines.join("\n    "));
        }
        text
    }

    /// Applies `mask` to everything that comes from logs and files.
    pub fn mask(&mut self, mask: &dyn Fn(&mut String)) {
        for text in std::iter::once(&mut self.summary).chain(&mut self.remedy) {
            match text {
                Text::Same(text) => mask(text),
                Text::Each { ru, en } => [ru, en].into_iter().for_each(mask),
            }
        }
        let quoted = self.quotes.iter_mut().flat_map(|quote| &mut quote.lines).chain(&mut self.output);
        quoted.chain(self.places.iter_mut().map(|place| &mut place.text)).for_each(mask);
    }

    /// Of the lines of private files, keeps only where they are.
    pub fn hide_lines(&mut self, is_private: impl Fn(&str) -> bool) {
        for place in self.places.iter_mut().filter(|place| is_private(&place.file)) {
            labrun_lab::steps::MASK.clone_into(&mut place.text);
        }
    }
}

/// Nested errors have their reason at the end, so the middle is left out.
fn shortened(line: &str) -> String {
    let chars = Vec::from_iter(line.chars());
    match chars.len() {
        ..=SHOWN => line.to_owned(),
        length => chars[..SHOWN / 2].iter().chain(&[' ', '…', ' ']).chain(&chars[length - SHOWN / 2..]).collect(),
    }
}
