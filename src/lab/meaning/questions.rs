//! Validates control questions: the templates of their answers, or what a student's answer must be.

use std::cell::OnceCell;

use regex::Regex;

use super::Meaning;
use super::scope::AnswerScope;
use crate::diagnostic::{Code, did_you_mean, listed, nearest};
use crate::library::Library;
use crate::model::{LabFile, Lang, Mistake, Question, Text};
use crate::types::Surroundings;
use crate::{localized, templates, text};

impl Meaning<'_> {
    pub(super) fn questions(&mut self, lab: &LabFile, library: &Library, around: &Surroundings) {
        // The names of the existing templates, read when first needed.
        let known = OnceCell::new();
        for (index, question) in lab.questions.iter().enumerate() {
            let path = ["questions", &index.to_string()];
            if let Some(model) = &question.model {
                self.template_of_answer(("model", model), &path, lab.languages(), library, &known);
            }
            if let Some(answer) = &question.answer {
                self.template_of_answer(("answer", answer), &path, lab.languages(), library, &known);
            }
            if let Some(text) = &question.answer_text {
                self.short_answer(question, text, &path, library, around);
            }
            if question.is_for_students() {
                self.students_answer(question, &path);
            } else {
                self.only_for_students(question, &path);
            }
            // A question can be about the templates of another program, and is then shown as it is written.
            let (before, scope) = (self.findings.len(), AnswerScope { around });
            self.template_text(&question.ask, &[&path[..], &["ask"]].concat(), &scope);
            self.findings[before..].iter_mut().for_each(|finding| finding.warning = true);
            self.accepted(question, &path, &scope);
        }
    }

    fn short_answer(
        &mut self,
        question: &Question,
        text: &Text,
        path: &[&str],
        library: &Library,
        around: &Surroundings,
    ) {
        let path = [path, &["answer_text"]].concat();
        if question.answer.is_some() {
            let message =
                text!("у вопроса есть и `answer`, и `answer_text`", "a question has both `answer` and `answer_text`");
            self.error(Code::Twice, message, self.key(&path))
                .with_help(text!("оставьте один ключ", "keep one of them"));
        }
        for lang in [Lang::Ru, Lang::En] {
            let place = match text {
                Text::Same(_) => self.value(&path),
                Text::Each { .. } => self.value(&[&path[..], &[lang.code()]].concat()),
            };
            match templates::unknown_in_answer(text.get(lang), library, around) {
                Ok(unknown) => self.unknown(text.get(lang), unknown, &place),
                Err(error) => self.not_well_formed(text.get(lang), &error, place),
            }
        }
    }

    /// The answer needs a template in each language of the lab.
    fn template_of_answer(
        &mut self,
        (key, answer): (&str, &str),
        path: &[&str],
        languages: &[Lang],
        library: &Library,
        known: &OnceCell<Vec<String>>,
    ) {
        let place = self.value(&[path, &[key]].concat());
        let before = self.findings.len();
        self.id(answer, place.clone());
        if let Some(finding) = self.findings.get_mut(before) {
            if key == "answer" && answer.contains(' ') {
                finding.help = Some(text!(
                    "`answer` — это имя шаблона; сам ответ пишут в `answer_text`",
                    "`answer` names a template; write the answer itself in `answer_text`"
                ));
            }
            return;
        }
        let mut missing = Vec::new();
        for lang in languages {
            let path = format!("templates/questions/{answer}.{}.md.j2", lang.code());
            match library.file(&path) {
                Ok(Some(_)) => {}
                Ok(None) => missing.push(path),
                Err(finding) => self.findings.push(finding),
            }
        }
        if missing.is_empty() {
            return;
        }
        let names = known.get_or_init(|| answers(library));
        let help = match nearest(answer, names.iter().map(String::as_str)) {
            Some(near) if near != answer => did_you_mean(near),
            Some(_) => text!(
                "создайте его в папке лабораторной; если у лабораторной только один язык, напишите `lang: en`",
                "create it in the lab's folder; if the lab has only one language, write `lang: en`"
            ),
            None => text!(
                "создайте его в папке лабораторной или используйте один из имеющихся: {}; если на вопрос отвечают \
                 студенты, уберите `answer`",
                "create it in the lab's folder, or use one of {}; if students answer the question, remove `answer`",
                listed(names.iter().map(String::as_str))
            ),
        };
        self.error(
            Code::MissingFile,
            text!("нет шаблона {}", "there is no template {}", missing.join(&localized!(" или ", " or "))),
            place,
        )
        .with_help(help);
    }

    fn only_for_students(&mut self, question: &Question, path: &[&str]) {
        if question.points.is_some() {
            let place = self.key(&[path, &["points"]].concat());
            self.error(
                Code::UnknownValue,
                text!(
                    "`points` можно указать только для вопросов, на которые отвечают студенты",
                    "`points` is only for questions that students answer"
                ),
                place,
            )
            .with_help(text!("уберите этот ключ или уберите `answer`", "remove it, or remove `answer`"));
        }
    }

    /// The correct answers, and their explanation.
    fn accepted(&mut self, question: &Question, path: &[&str], scope: &AnswerScope<'_>) {
        for (index, accepted) in question.accept.iter().enumerate() {
            let place = self.value(&[path, &["accept", &index.to_string()]].concat());
            self.template(accepted, place, scope);
        }
        if let Some(explain) = &question.explain {
            self.template_text(explain, &[path, &["explain"]].concat(), scope);
        }
        if let Some(Err(error)) = question.matches.as_ref().map(|pattern| Regex::new(pattern)) {
            self.mistake(path, Mistake::bad_pattern(&["matches"], &error));
        }
    }

    fn students_answer(&mut self, question: &Question, path: &[&str]) {
        if question.experiment.is_some() {
            let place = self.key(&[path, &["try"]].concat());
            self.error(
                Code::UnknownValue,
                text!(
                    "`try` можно указать только для вопросов, у которых есть шаблон ответа",
                    "`try` is only for questions with a template for the answer"
                ),
                place,
            )
            .with_help(text!("уберите этот ключ или добавьте `answer`", "remove it, or add `answer`"));
        }
    }
}

/// The names of the templates for answers that exist in some language.
fn answers(library: &Library) -> Vec<String> {
    let of = |lang: Lang| library.names("templates/questions", &format!(".{}.md.j2", lang.code())).unwrap_or_default();
    let mut names = [of(Lang::Ru), of(Lang::En)].concat();
    names.sort();
    names.dedup();
    names
}
