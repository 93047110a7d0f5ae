//! `labrun quiz`.

use std::io::{self, BufRead};
use std::path::PathBuf;

use serde_json::{Value, json};

use super::lab_here::named_or_default;
use super::{CliError, Globals, exit, output};
use labrun_compose::project::facts;
use labrun_compose::read_files;
use labrun_deploy::{DeployError, sketch};
use labrun_lab::answers::{Answers, Grade, grade};
use labrun_lab::expr::render;
use labrun_lab::model::{Lang, Question};
use labrun_lab::{locale, localized};
use labrun_topology::ConfigFile;

/// Answer the control questions of a lab, and learn why an answer is wrong.
///
/// An empty line skips a question. Nothing is stored; students hand in their answers in answers.yaml.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A lab file, a folder that contains a lab.yaml, or the name of an included lab
    /// [default: the lab.yaml in the current folder, otherwise ha-postgres]
    lab: Option<String>,
    /// Your compose project. Some answers depend on it [default: the project that `labrun export` writes]
    #[arg(long, value_name = "DIR")]
    project: Option<PathBuf>,
}

impl Args {
    pub fn run(self, globals: &Globals) -> Result<u8, CliError> {
        let loaded = labrun_lab::load(named_or_default(self.lab.as_deref()))?;
        let files: Vec<ConfigFile> = match &self.project {
            Some(dir) => {
                let read = read_files(dir).map_err(|finding| CliError::Lint(Box::new(finding)))?;
                let plain = read.files.iter().map(|file| ConfigFile {
                    path: file.name.clone(),
                    content: file.text.clone(),
                    secret: false,
                });
                plain.collect()
            }
            None => sketch(&loaded, 0).map_err(DeployError::from)?.project,
        };
        let (facts, lang) = (
            labrun_lab::answers::values(&facts(&files), &loaded.lab.file, None),
            loaded.lab.file.language(locale::lang()),
        );
        // Questions that the report answers can be asked, too, if the lab says which answers are correct.
        let is_asked = |question: &&Question| question.is_for_students() || !question.accept.is_empty();
        let without_template = |question: &Question| Question {
            ask: question.asked(&facts),
            answer: None,
            answer_text: None,
            ..question.clone()
        };
        let asked: Vec<Question> = loaded.lab.file.questions.iter().filter(is_asked).map(without_template).collect();
        if asked.is_empty() {
            output::message!(
                "{}",
                localized!("в этой лабораторной нет вопросов для студентов", "this lab has no questions for students")
            );
        }
        let (mut lines, mut results) = (io::stdin().lock().lines(), Vec::new());
        for (place, question) in asked.iter().enumerate() {
            if !globals.json {
                output::print(&asking(question, place + 1, asked.len(), lang))?;
            }
            let line = lines.next().transpose();
            let line = line
                .map_err(|source| CliError::Io {
                    what: localized!("прочитать ответ", "read the answer"), source
                })?;
            let Some(line) = line else { break };
            let answer = chosen(question, line.trim(), lang);
            let answers = Answers::from([(question.id.clone(), answer)]);
            let graded = grade(std::slice::from_ref(question), &answers, &facts).remove(0).grade;
            let explained = explained(question, graded, &facts, lang);
            if !globals.json {
                output::print(&format!("{}\n", told(graded, explained.as_deref())))?;
            }
            results.push((question.id.clone(), graded, explained));
        }
        let correct = results.iter().filter(|(_, grade, _)| *grade == Grade::Correct).count();
        let is_wrong = results.iter().any(|(_, grade, _)| matches!(grade, Grade::Wrong | Grade::Missing));
        match globals.json {
            true => {
                let one = |(question, grade, explained): &(String, Grade, Option<String>)| json!({"question": question, "grade": grade, "explanation": explained});
                output::json(&results.iter().map(one).collect::<Vec<_>>())?;
            }
            false if !asked.is_empty() => {
                output::line(&localized!(
                    "верных ответов: {correct} из {}",
                    "{correct} of {} answers are correct",
                    asked.len()
                ))?;
            }
            false => {}
        }
        Ok(if is_wrong { exit::CHECK_FAILED } else { exit::OK })
    }
}

fn asking(question: &Question, number: usize, count: usize, lang: Lang) -> String {
    let mut text = format!("{number}/{count}  {}\n", question.ask.get(lang).trim());
    for (place, choice) in question.choices.iter().enumerate() {
        text += &format!("  {}. {}\n", place + 1, choice.get(lang));
    }
    // In a file with the output, the prompt would be in the way.
    if labrun_operation::launched::Terminals::of_user().input { text + "> " } else { text }
}

/// A choice can be given by its number.
fn chosen(question: &Question, answer: &str, lang: Lang) -> String {
    let number = answer.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
    number.and_then(|place| question.choices.get(place)).map_or(answer, |choice| choice.get(lang)).to_owned()
}

fn explained(question: &Question, grade: Grade, facts: &Value, lang: Lang) -> Option<String> {
    let explain = question.explain.as_ref().filter(|_| grade != Grade::Correct)?.get(lang);
    Some(render(explain, facts).unwrap_or_else(|_| explain.to_owned()))
}

fn told(grade: Grade, explained: Option<&str>) -> String {
    let grade = match grade {
        Grade::Correct => localized!("верно", "correct"),
        Grade::Wrong | Grade::Missing => localized!("неверно", "wrong"),
        Grade::ByHand => localized!("этот ответ оценит преподаватель", "the instructor grades this answer"),
    };
    explained.map_or_else(|| format!("{grade}\n"), |explained| format!("{grade}: {}\n", explained.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_choice_can_be_given_by_its_number() {
        let question =
            json!({"id": "a", "ask": "A?", "choices": ["yes", "no"], "accept": ["no"], "explain": "because"});
        let question: Question = serde_json::from_value(question).unwrap();
        let chosen = |answer| super::chosen(&question, answer, Lang::En);
        assert_eq!((chosen("2"), chosen("3")), ("no".to_owned(), "3".to_owned()));
        assert_eq!(explained(&question, Grade::Wrong, &Value::Null, Lang::En).as_deref(), Some("because"));
        assert_eq!(explained(&question, Grade::Correct, &Value::Null, Lang::En), None);
        assert!(asking(&question, 1, 2, Lang::En).starts_with("1/2  A?\n  1. yes\n"));
    }
}
