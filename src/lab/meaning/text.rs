//! Validates expressions and templates: their syntax and the names that they use.

use std::ops::Range;

use super::Meaning;
use super::scope::TitleScope;
use crate::diagnostic::Code;
use crate::expr::infer::{Scope, Unknown};
use crate::expr::{self, ExprError};
use crate::model::{CheckFile, Text};
use crate::types::{Surroundings, Type};

/// The maximum number of unknown names reported for a text.
const REPORTED: usize = 20;
/// The maximum length of the marks before a text in YAML, such as `>-`.
const LONGEST_MARKS: usize = 4;

impl Meaning<'_> {
    /// Checks the expression at `place`, and returns the type of its value.
    pub(super) fn expression(&mut self, text: &str, place: Range<usize>, scope: &dyn Scope) -> Type {
        match expr::unknown_in_expression(text, scope) {
            Ok((is, unknown)) => {
                self.unknown(text, unknown, &place);
                is
            }
            Err(error) => {
                self.not_well_formed(text, &error, place);
                Type::Any
            }
        }
    }

    /// Checks the template at `place`.
    pub(crate) fn template(&mut self, text: &str, place: Range<usize>, scope: &dyn Scope) {
        match expr::unknown_in_template(text, scope) {
            Ok(unknown) => self.unknown(text, unknown, &place),
            Err(error) => self.not_well_formed(text, &error, place),
        }
    }

    /// Checks a template in each of its languages.
    pub(super) fn template_text(&mut self, text: &Text, path: &[&str], scope: &dyn Scope) {
        match text {
            Text::Same(text) => {
                let place = self.value(path);
                self.template(text, place, scope);
            }
            Text::Each { ru, en } => {
                for (lang, text) in [("ru", ru), ("en", en)] {
                    let place = self.value(&[path, &[lang]].concat());
                    self.template(text, place, scope);
                }
            }
        }
    }

    /// Checks the `title` and `proves` of a check. Mistakes are only warnings: such a text is shown as it is written.
    pub(super) fn check_texts(&mut self, check: &CheckFile, around: &Surroundings) {
        let (before, scope) = (self.findings.len(), TitleScope { around, params: Type::names(check.params.keys()) });
        self.template_text(&check.title, &["title"], &scope);
        self.template_text(&check.proves, &["proves"], &scope);
        self.template_text(&check.text, &["text"], &scope);
        self.findings[before..].iter_mut().for_each(|finding| finding.warning = true);
    }

    /// Reports the unknown names in the text at `place`.
    pub(super) fn unknown(&mut self, text: &str, unknown: Vec<Unknown>, place: &Range<usize>) {
        for Unknown { at: (start, end), message, help, is_warning } in unknown.into_iter().take(REPORTED) {
            let span = self.within(text, Some(start..end), place.clone());
            let finding = match is_warning {
                true => self.warning(Code::UnknownName, message, span),
                false => self.error(Code::UnknownName, message, span),
            };
            finding.with_help(help);
        }
    }

    pub(super) fn not_well_formed(&mut self, text: &str, error: &ExprError, place: Range<usize>) {
        let span = self.within(text, error.range.clone(), place);
        let finding = self.error(Code::BadExpression, error.message.clone(), span);
        if let Some(help) = &error.help {
            finding.with_help(help.clone());
        }
    }

    /// The location of a part of a text, or of the whole text if it is written differently in the file.
    pub(super) fn within(&self, text: &str, part: Option<Range<usize>>, place: Range<usize>) -> Range<usize> {
        let written = self.file.text.get(place.clone()).unwrap_or_default();
        let found = part.and_then(|part| located(text, part, written));
        found.map_or(place.clone(), |part| place.start + part.start..place.start + part.end)
    }
}

/// The location of a part of `text` in `written`, which can have other spaces and line breaks, and marks such as quotes at
/// its start.
fn located(text: &str, part: Range<usize>, written: &str) -> Option<Range<usize>> {
    let visible = |text: &str| text.char_indices().filter(|(_, c)| !c.is_whitespace()).collect::<Vec<_>>();
    let (text, written) = (visible(text), visible(written));
    let is_here = |marks: &usize| {
        let pairs = text.iter().zip(&written[*marks..]);
        written.len() >= marks + text.len() && pairs.into_iter().all(|((_, one), (_, other))| one == other)
    };
    let marks = (0..=written.len().min(LONGEST_MARKS)).find(is_here)?;
    let first = text.iter().position(|(at, _)| *at >= part.start)?;
    let last = text.iter().rposition(|(at, _)| *at < part.end)?;
    let ((start, _), (end, c)) = (written.get(marks + first)?, written.get(marks + last)?);
    (start <= end).then(|| *start..*end + c.len_utf8())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_of_a_text_is_found_in_the_file() {
        let text = "cluster.leader == old and я == b.c";
        for written in
            [text, "\"cluster.leader == old and я == b.c\"", ">-\n  cluster.leader == old\n  and я\n  == b.c"]
        {
            for part in ["cluster.leader", "old", "я", "b.c", "old and я"] {
                let at = text.find(part).expect(part);
                let found = located(text, at..at + part.len(), written).expect(written);
                let words: Vec<&str> = written[found].split_whitespace().collect();
                assert_eq!(words.join(" "), part, "{written}");
            }
        }
        assert_eq!(located("it's a.b", 5..8, "'it''s a.b'"), None);
    }
}
