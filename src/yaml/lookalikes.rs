//! Characters that are invisible or look like others, as after copying from a web page. They are right in prose, so one
//! is reported only if a mistake disappears when it is replaced.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::diagnostic::{Code, Diagnostic, File};
use labrun_locale::{Text, text};

/// The most files that are examined; each needs several validations.
const MAX_FILES: usize = 5;
/// The most lines that a message lists.
const MAX_LINES: usize = 10;
const CYRILLIC: &str = "аеорсухіАВЕКМНОРСТХ";
const LATIN: &str = "aeopcyxiABEKMHOPCTX";

struct Lookalike {
    at: usize,
    written: char,
    /// None, if it is invisible.
    meant: Option<char>,
}

/// Replaces the findings that such characters cause by one for each file, which names the character. `validate` returns
/// the findings with another version of a file.
pub fn explain(findings: &mut Vec<Diagnostic>, validate: impl Fn(&Arc<File>) -> Vec<Diagnostic>) {
    // `parse` has examined syntax errors.
    let files = findings.iter().filter(|finding| finding.code != Code::NotYaml).filter_map(|one| one.file.clone());
    let files: BTreeMap<_, _> = files.map(|file| (file.name.clone(), file)).collect();
    for file in files.values().filter(|file| !file.text.is_ascii()).take(MAX_FILES) {
        let mistakes = |all: &[Diagnostic]| BTreeSet::from_iter(all.iter().filter_map(|one| mistake_in(file, one)));
        let before = mistakes(findings);
        let suspects = suspects(file, &before.iter().map(|(line, _)| *line).collect());
        let solved_by = |changed: &Arc<File>| {
            let after = mistakes(&validate(changed));
            // A new syntax error only hides the other mistakes.
            if after.iter().any(|(_, code)| *code == Code::NotYaml) { BTreeSet::new() } else { &before - &after }
        };
        let Some(cause) = culprit(file, &suspects, |changed| !solved_by(changed).is_empty()) else { continue };
        let solved = solved_by(&replaced(file, &suspects));
        let effects = findings.extract_if(.., |one| mistake_in(file, one).is_some_and(|it| solved.contains(&it)));
        if let Some(worst) = effects.min_by_key(|effect| effect.warning) {
            findings.push(Diagnostic { code: worst.code, warning: worst.warning, ..cause });
        }
    }
}

/// For each line with a word that only looks Latin: the finding about its first such letter, and the file without them.
pub fn corrected_lines(file: &Arc<File>) -> impl Iterator<Item = (Diagnostic, Arc<File>)> {
    let mut start = 0;
    file.text.split_inclusive('\n').filter_map(move |line| {
        let letters = cyrillic_letters(line, start);
        start += line.len();
        Some((letters.first()?.finding(file), replaced(file, &letters)))
    })
}

/// Names the first letter of a line that only looks Latin.
pub fn letter_in(line: &str) -> Option<Text> {
    corrected_lines(&Arc::new(File::new(String::new(), line))).next().map(|(finding, _)| finding.message)
}

/// The look-alikes before the comment of a line that begins at `start`. A line with Russian text has none.
fn cyrillic_letters(line: &str, start: usize) -> Vec<Lookalike> {
    let code = line.split('#').next().unwrap_or(line);
    let letters = code.char_indices().filter(|(_, sign)| sign.is_alphabetic() && !sign.is_ascii());
    let lookalikes = letters.map(|(at, written)| {
        let (_, latin) = CYRILLIC.chars().zip(LATIN.chars()).find(|(cyrillic, _)| *cyrillic == written)?;
        Some(Lookalike { at: start + at, written, meant: Some(latin) })
    });
    lookalikes.collect::<Option<_>>().unwrap_or_default()
}

/// The character that causes the syntax error in this line, if any. `error_line` parses another version of the text.
pub(super) fn of_syntax_error(
    file: &Arc<File>,
    line: usize,
    error_line: impl Fn(&str) -> Option<usize>,
) -> Option<Diagnostic> {
    let gets_further = |changed: &Arc<File>| error_line(&changed.text).is_none_or(|other| other > line);
    culprit(file, &suspects(file, &BTreeSet::from([line])), gets_further)
}

/// The line and the code of a finding about any version of the file.
fn mistake_in(file: &File, finding: &Diagnostic) -> Option<(usize, Code)> {
    let version = finding.file.as_ref().filter(|version| version.name == file.name)?;
    Some((version.position(finding.labels.first()?.0.start).0, finding.code))
}

/// All unusual spaces, because indentation has distant effects, and the other look-alikes next to these lines.
fn suspects(file: &File, lines: &BTreeSet<usize>) -> Vec<Lookalike> {
    let (text, mut line) = (&file.text, 1);
    let suspect = |(at, written): (usize, char)| {
        line += usize::from(written == '\n');
        let is_latin = |c: char| c.is_ascii_alphabetic();
        let meant = match written {
            _ if written.is_ascii() => return None,
            '\u{feff}' if at == 0 => return None,
            '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}' => None,
            _ if written.is_whitespace() => Some(' '),
            _ if lines.range(line - 1..=line + 1).next().is_none() => return None,
            '‘' | '’' => Some('\''),
            '“' | '”' | '„' | '«' | '»' => Some('"'),
            '\u{2010}'..='\u{2015}' | '\u{2212}' | '•' => Some('-'),
            // The full-width forms of ASCII.
            '\u{ff01}'..='\u{ff5e}' => char::from_u32(u32::from(written) - 0xfee0),
            _ => {
                let (_, latin) = CYRILLIC.chars().zip(LATIN.chars()).find(|(cyrillic, _)| *cyrillic == written)?;
                let is_mixed = text[..at].ends_with(is_latin) || text[at + written.len_utf8()..].starts_with(is_latin);
                Some(is_mixed.then_some(latin)?)
            }
        };
        Some(Lookalike { at, written, meant })
    };
    text.char_indices().filter_map(suspect).collect()
}

fn replaced(file: &File, lookalikes: &[Lookalike]) -> Arc<File> {
    let (mut text, mut from) = (String::new(), 0);
    for Lookalike { at, written, meant } in lookalikes {
        text += &file.text[from..*at];
        text.extend(meant);
        from = at + written.len_utf8();
    }
    Arc::new(File::new(file.name.clone(), text + &file.text[from..]))
}

/// If it helps to replace all suspects, reports one that makes the difference. It is found by bisection.
fn culprit(file: &Arc<File>, suspects: &[Lookalike], helps: impl Fn(&Arc<File>) -> bool) -> Option<Diagnostic> {
    if suspects.is_empty() || !helps(&replaced(file, suspects)) {
        return None;
    }
    let (mut too_few, mut enough) = (0, suspects.len());
    while enough - too_few > 1 {
        let middle = too_few.midpoint(enough);
        if helps(&replaced(file, &suspects[..middle])) { enough = middle } else { too_few = middle }
    }
    Some(suspects[too_few].finding(file))
}

impl Lookalike {
    fn finding(&self, file: &Arc<File>) -> Diagnostic {
        let (written, number) = (self.written, format!("U+{:04X}", u32::from(self.written)));
        let message = match self.meant {
            None => text!("невидимый символ ({number})", "an invisible character ({number})"),
            Some(' ') if matches!(written, '\u{a0}' | '\u{202f}') => {
                text!("неразрывный пробел ({number}) вместо обычного", "a no-break space ({number}) instead of a space")
            }
            Some(' ') => text!(
                "типографский пробел ({number}) вместо обычного",
                "a typographic space ({number}) instead of a space"
            ),
            Some(meant) if CYRILLIC.contains(written) => text!(
                "кириллическая `{written}` ({number}) вместо латинской `{meant}`",
                "a Cyrillic `{written}` ({number}) instead of the Latin `{meant}`"
            ),
            Some(meant) => {
                text!("`{written}` ({number}) вместо `{meant}`", "`{written}` ({number}) instead of `{meant}`")
            }
        };
        Diagnostic::error(Code::NotYaml, message)
            .at(file, self.at..self.at + written.len_utf8(), text!("здесь", "here"))
            .advice(self.advice(file))
    }

    fn advice(&self, file: &File) -> Text {
        let mut advice = match self.meant {
            None => text!("удалите этот символ", "delete this character"),
            Some('"' | '\'') => text!("наберите обе кавычки заново", "type both quotes again"),
            Some(_) => text!("наберите этот символ заново", "type this character again"),
        };
        if CYRILLIC.contains(self.written) {
            return text!("{advice} в английской раскладке", "{advice} with an English keyboard layout");
        }
        let lines = (1..).zip(file.text.lines()).filter(|(_, line)| line.contains(self.written));
        let mut lines: Vec<String> = lines.map(|(number, _)| usize::to_string(&number)).take(MAX_LINES + 1).collect();
        if let Some(more) = lines.get_mut(MAX_LINES) {
            "…".clone_into(more);
        }
        if lines.len() > 1 && matches!(self.meant, None | Some(' ')) {
            advice = text!("{advice} (он есть в строках {})", "{advice} (it is in the lines {})", lines.join(", "));
        }
        text!(
            "{advice}; такие символы появляются при копировании с веб-страниц и из текстовых редакторов",
            "{advice}; copying from web pages and word processors creates such characters"
        )
    }
}
