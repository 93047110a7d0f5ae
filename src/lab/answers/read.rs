//! Reads the answers, and reports the lines whose meaning is not clear.

use std::ops::Range;
use std::sync::Arc;

use super::compare::{choice, normalized};
use super::entries::{divide, key, lines, question};
use super::{Answers, FILE, misplaced};
use crate::diagnostic::{Code, Diagnostic, File, did_you_mean, listed, nearest};
use crate::library::{DecodedFile, Library};
use crate::model::Question;
use crate::yaml::{self, Node};
use crate::{Text, text};

/// The name of the file, and the names that editors and students make of it.
const NAMES: [&str; 8] = [
    FILE,
    "answers.yml",
    "answers.yaml.txt",
    "answers.yaml.yaml",
    "answers.txt",
    "Answers.yaml",
    "answer.yaml",
    "answer.yml",
];
/// The most lines to report.
const MOST_FINDINGS: usize = 10;

/// The files with answers.
pub fn find(library: &Library) -> Result<Vec<Arc<File>>, Diagnostic> {
    Ok(decoded_files(library)?.into_iter().map(|decoded| decoded.file).collect())
}

fn decoded_files(library: &Library) -> Result<Vec<DecodedFile>, Diagnostic> {
    NAMES.iter().filter_map(|name| library.file_in_any_encoding(name).transpose()).collect()
}

/// Reads the answers. A mistake concerns only the answer that has it. After an error, an answer may be in the file although
/// it is not in the result.
pub fn read(library: &Library, questions: &[Question], findings: &mut Vec<Diagnostic>) -> Answers {
    let questions: Vec<&Question> = questions.iter().filter(|question| question.is_for_students()).collect();
    let files = decoded_files(library).unwrap_or_else(|finding| {
        findings.push(finding);
        Vec::new()
    });
    // An editor can leave the empty form beside the completed copy.
    for DecodedFile { file, warning } in files {
        let mut reader = Reader { file: &file, questions: &questions, answers: Answers::new(), findings: Vec::new() };
        reader.read();
        let is_empty = reader.answers.is_empty();
        findings.extend(reader.findings.into_iter().take(MOST_FINDINGS));
        findings.extend(warning);
        if !is_empty {
            return reader.answers;
        }
    }
    Answers::new()
}

/// The names of the questions that any text answers.
pub fn answered_in<'a>(text: &'a str, questions: &'a [Question]) -> Vec<&'a str> {
    let questions: Vec<&Question> = questions.iter().filter(|question| question.is_for_students()).collect();
    let entries = divide(text, &questions).entries;
    let is_answered =
        |name: &&str| entries.iter().any(|entry| entry.question.id == *name && entry.text(None).is_some());
    questions.iter().map(|question| question.id.as_str()).filter(is_answered).collect()
}

struct Reader<'a> {
    file: &'a Arc<File>,
    questions: &'a [&'a Question],
    answers: Answers,
    findings: Vec<Diagnostic>,
}

impl Reader<'_> {
    fn read(&mut self) {
        let file = self.file;
        if file.text.starts_with("{\\rtf") || file.text.contains('\0') {
            let message = text!("{} — не простой текст", "{} is not plain text", file.name);
            let help = text!("сохраните его как простой текст в UTF-8", "save it as plain text in UTF-8");
            return self.findings.push(Diagnostic::error(Code::NotYaml, message).advice(help));
        }
        let tree = yaml::parse(file).ok();
        let first = file.text.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with(['#', '-']));
        match &tree {
            Some(tree) if first.is_some_and(|line| line.starts_with('{')) => self.read_braces(tree),
            _ => self.read_lines(tree.as_ref()),
        }
    }

    /// A mapping in braces, such as JSON.
    fn read_braces(&mut self, tree: &Node) {
        for entry in tree.entries() {
            let text = match &entry.value.data {
                yaml::Data::Null => None,
                // A number as it is written, such as 1.50.
                yaml::Data::Number(_) => self.file.text.get(entry.value.span.clone()).map(str::to_owned),
                _ => Some(entry.value.scalar().unwrap_or_else(|| entry.value.to_value().to_string())),
            };
            match (question(&entry.key, self.questions), text.filter(|text| !text.trim().is_empty())) {
                (Some(question), Some(text)) => self.add(question, text, entry.key_span.clone()),
                (Some(_), None) => {}
                (None, _) => self.unknown(&entry.key, entry.key_span.clone()),
            }
        }
    }

    fn read_lines(&mut self, tree: Option<&Node>) {
        let file = self.file;
        let found = divide(&file.text, self.questions);
        for entry in &found.entries {
            if let Some(text) = entry.text(tree) {
                self.add(entry.question, text, entry.line.span.clone());
            }
        }
        for line in found.stray.iter().take(MOST_FINDINGS) {
            match key(line.text).filter(|(name, _)| !name.contains(char::is_whitespace)) {
                Some((name, _)) => self.unknown(name, line.span.clone()),
                None => {
                    let message = text!(
                        "непонятно, к какому вопросу относится эта строка",
                        "it is not clear which question this line belongs to"
                    );
                    self.report(Diagnostic::error(Code::WrongType, message).advice(form()), line.span.clone());
                }
            }
        }
        let all = Vec::from_iter(lines(&file.text));
        for question in self.questions {
            if self.answers.contains_key(&question.id) {
                continue;
            }
            let own = found.entries.iter().filter(|entry| entry.question.id == question.id);
            let in_comment = own.filter(|entry| entry.comment().is_some()).map(|entry| &entry.line);
            let elsewhere = misplaced::find(&all, question, self.questions)
                .filter(|line| found.stray.iter().all(|stray| stray.span != line.span));
            if let Some(line) = in_comment.chain(elsewhere).next() {
                let name = &question.id;
                let message = text!(
                    "на вопрос `{name}` нет ответа, но эта строка похожа на него",
                    "`{name}` has no answer, but this line looks like one"
                );
                let help = text!(
                    "напишите `{name}: ответ` в начале строки, без `#`",
                    "write `{name}: the answer` at the start of a line, without `#`"
                );
                self.report(Diagnostic::error(Code::MissingKey, message).advice(help), line.span.clone());
            }
        }
    }

    fn add(&mut self, question: &Question, text: String, span: Range<usize>) {
        let name = &question.id;
        if let Some(known) = self.answers.get_mut(name) {
            if normalized(known) != normalized(&text) {
                // Neither of them counts alone.
                *known += &format!("\n/ {text}");
                let message = text!("на вопрос `{name}` дано два разных ответа", "`{name}` has two different answers");
                let help = text!("оставьте один из них", "keep one of them");
                self.report(Diagnostic::error(Code::Twice, message).advice(help), span);
            }
            return;
        }
        if !question.choices.is_empty() && choice(question, &text).is_none() {
            let choices = Text::each(|lang| listed(question.choices.iter().map(|choice| choice.get(lang))).to_string());
            let message = text!(
                "ответ на вопрос `{name}` не совпадает ни с одним из вариантов",
                "the answer to `{name}` is none of the choices"
            );
            let help = text!("напишите один из вариантов: {choices}", "write one of {choices}");
            self.report(Diagnostic::warning(Code::UnknownValue, message).advice(help), span);
        }
        self.answers.insert(name.clone(), text);
    }

    fn unknown(&mut self, name: &str, span: Range<usize>) {
        let ids = || self.questions.iter().map(|question| question.id.as_str());
        let help = match nearest(name, ids()) {
            Some(near) => did_you_mean(near),
            None => text!(
                "вопросы для студентов: {}. Если строка продолжает ответ, добавьте отступ",
                "questions for you: {}. If the line continues an answer, indent it",
                listed(ids())
            ),
        };
        let message = text!("для студентов нет вопроса `{name}`", "there is no question `{name}` for students");
        self.report(Diagnostic::error(Code::UnknownName, message).advice(help), span);
    }

    fn report(&mut self, finding: Diagnostic, span: Range<usize>) {
        self.findings.push(finding.at(self.file, span, ""));
    }
}

fn form() -> Text {
    text!("напишите `ВОПРОС: ответ` для каждого вопроса", "write `QUESTION: the answer` for each question")
}
