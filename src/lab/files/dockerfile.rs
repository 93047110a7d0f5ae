//! Splits a Dockerfile into its instructions (Dockerfile reference, "Format" and "Here-Documents"). Everything that reads
//! a Dockerfile starts here.

use std::collections::{HashMap, VecDeque};
use std::ops::Range;

/// The most here-documents of one instruction.
const MAX_DOCUMENTS: usize = 20;

/// An instruction, or a line that should be one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Instruction {
    /// Its first word, in upper case.
    pub keyword: String,
    /// The rest. Continued lines are joined, and here-documents follow on their own lines.
    pub arguments: String,
    /// The bytes of its first line, without the indentation.
    pub first_line: Range<usize>,
    /// The byte at which its last line ends.
    pub end: usize,
}

impl Instruction {
    fn append(&mut self, separator: char, text: &str) {
        if !self.arguments.is_empty() {
            self.arguments.push(separator);
        }
        self.arguments.push_str(text);
    }

    fn append_to_document(&mut self, line: &str) {
        let is_script = self.keyword == "RUN" && self.arguments.starts_with("<<");
        if is_script && self.arguments.ends_with('\\') {
            self.arguments.pop();
            self.append(' ', line);
        } else {
            self.append('\n', line);
        }
    }
}

/// The instructions of all stages, without comments and empty lines.
pub fn instructions(content: &str) -> Vec<Instruction> {
    let (mut all, mut is_continued, mut next) = (Vec::<Instruction>::new(), false, 0);
    let escape = escape_character(content);
    // The words that end the here-documents of the last instruction.
    let mut ends = VecDeque::<String>::new();
    let last_lines: HashMap<_, _> = content.lines().map(|line| line.trim_start_matches('\t')).zip(0..).collect();
    for (number, written) in content.split_inclusive('\n').enumerate() {
        next += written.len();
        let unindented = written.trim_start_matches('\u{feff}').trim_start();
        let (begin, line) = (next - unindented.len(), unindented.trim_end());
        let end = begin + line.len();
        let is_later = |word: &str| last_lines.get(word).is_some_and(|last| *last > number);
        if let (Some(word), Some(last)) = (ends.front(), all.last_mut()) {
            last.end = end;
            // An indented word belongs to the text, unless no other line can end the document.
            if line == word && !(written.starts_with(' ') && is_later(word)) {
                ends.pop_front();
            } else {
                last.append_to_document(line);
            }
            continue;
        }
        if line.is_empty() || line.starts_with('#') || (line == "\\" && !is_continued) {
            continue;
        }
        let text = line.strip_suffix(escape).unwrap_or(line).trim_end();
        if let Some(last) = all.last_mut().filter(|_| is_continued) {
            last.append(' ', text);
            last.end = end;
        } else {
            let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
            let (keyword, arguments) = (word.to_ascii_uppercase(), rest.trim_start().to_owned());
            all.push(Instruction { keyword, arguments, first_line: begin..end, end });
        }
        is_continued = line.ends_with(escape);
        if !is_continued
            && let Some(last) = all.last()
            && ["RUN", "COPY", "ADD", "ONBUILD"].contains(&last.keyword.as_str())
        {
            ends = here_documents(&last.arguments, is_later);
        }
    }
    all
}

/// The character that continues a line. A directive at the top can replace the backslash.
fn escape_character(content: &str) -> char {
    let mut directives =
        content.trim_start_matches('\u{feff}').lines().map_while(|line| line.trim().strip_prefix('#')?.split_once('='));
    if directives.any(|(name, value)| name.trim().eq_ignore_ascii_case("escape") && value.trim() == "`") {
        '`'
    } else {
        '\\'
    }
}

/// The words that end the here-documents which an instruction starts. `is_later` tells whether a later line has this text.
fn here_documents(instruction: &str, is_later: impl Fn(&str) -> bool) -> VecDeque<String> {
    let (mut ends, mut quote) = (VecDeque::new(), None);
    let parts: Vec<_> = instruction.split("<<").take(MAX_DOCUMENTS + 1).collect();
    for (before, after) in parts.iter().zip(&parts[1..]) {
        for c in before.chars().filter(|c| ['"', '\''].contains(c)) {
            quote = if quote == Some(c) { None } else { quote.or(Some(c)) };
        }
        let word = after.trim_start_matches(['-', ' ', '"', '\'', '\\']);
        let word = word.split(|c: char| !c.is_alphanumeric() && !"_-.".contains(c)).next().unwrap_or_default();
        // In `echo 'cat <<EOF\n…'`, the document ends within the instruction.
        let is_open = word.starts_with(|c: char| !c.is_ascii_digit()) && instruction.matches(word).count() == 1;
        if !word.is_empty() && (is_open || (quote.is_none() && is_later(word))) {
            ends.push_back(word.to_owned());
        }
    }
    ends
}

/// The `FROM` of each stage.
pub fn stages(content: &str) -> Vec<Instruction> {
    instructions(content).into_iter().filter(|instruction| instruction.keyword == "FROM").collect()
}

/// The image and the stage's name in the arguments of `FROM`.
pub fn base_and_name(arguments: &str) -> (&str, Option<&str>) {
    let mut words = arguments.split_whitespace().filter(|word| !word.starts_with("--"));
    (words.next().unwrap_or_default(), words.nth(1))
}

/// The options and the paths in the arguments of `COPY` or `ADD`. The last path is the destination.
pub fn copy_arguments(mut arguments: &str) -> (Vec<&str>, Vec<String>) {
    let mut options = Vec::new();
    while arguments.starts_with("--") {
        let (option, rest) = arguments.split_once(char::is_whitespace).unwrap_or((arguments, ""));
        options.push(option);
        arguments = rest.trim_start();
    }
    let path = |word: &str| if arguments.starts_with('[') { word.to_owned() } else { word.replace(['"', '\''], "") };
    (options, serde_json::from_str(arguments).unwrap_or_else(|_| arguments.split_whitespace().map(path).collect()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn case_continued_lines_and_documents_do_not_hide_or_add_a_stage() {
        let text = "\u{feff}from\t--platform=x \\\r\n# why\r\n  python as Base\r\nrun python <<END\nfrom os import path\nEND\n\
                    RUN echo \\\n  from here\nFROM base\n";
        let stages = stages(text);
        let bases = Vec::from_iter(stages.iter().map(|it| base_and_name(&it.arguments)));
        assert_eq!(bases, [("python", Some("Base")), ("base", None)]);
        assert!(text[..stages[0].end].ends_with("as Base"));
        assert_eq!(instructions(text)[1].arguments, "python <<END\nfrom os import path");
    }

    #[test]
    fn a_label_begins_no_document_and_a_directive_changes_the_escape() {
        let text = "# escape = `\nFROM a\nLABEL by=\"<<Ivan>>\"\nRUN one `\n  two\nWORKDIR C:\\\nUSER b";
        assert_eq!(
            Vec::from_iter(instructions(text).into_iter().map(|it| it.keyword)),
            ["FROM", "LABEL", "RUN", "WORKDIR", "USER"]
        );
    }

    #[test]
    fn both_forms_of_copy_have_the_same_paths() {
        assert_eq!(copy_arguments(r#"--link ["a", "/b"]"#), copy_arguments("--link  'a' /b"));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn instructions_follow_each_other_in_the_text(text in "(RUN|<<|A|[ #я\"\\\\\r\n\n]){0,30}") {
            let mut end = 0;
            for one in instructions(&text) {
                prop_assert!(end <= one.first_line.start && text.get(one.first_line.start..one.end).is_some());
                end = one.end;
            }
        }
    }
}
