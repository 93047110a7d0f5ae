//! The files of both folders.

use serde_json::Value;

use super::exercise::Exercise;
use super::included::template;
use super::pages;
use labrun_grade::course::{GIVEN, digest};
use labrun_lab::library::LAB_FILE;
use labrun_lab::model::Lang;
use labrun_lab::{Diagnostic, NewFile, answers, localized};

/// The folder for students.
pub const STUDENTS: &str = "students";
/// The folder for instructors.
pub const INSTRUCTOR: &str = "instructor";

/// The templates of files that are not pages, with their places in the folder for students. The names of templates do not
/// start with a dot, because labrun does not contain hidden files.
const COPIED: [(&str, &str); 6] = [
    ("github.yml", ".github/workflows/labs.yml"),
    ("gitlab.yml", ".gitlab-ci.yml"),
    ("gitignore", ".gitignore"),
    ("gitattributes", ".gitattributes"),
    ("install.sh", "ci/install.sh"),
    ("check.sh", "ci/check.sh"),
];
/// The digests of the files that students change, as they got them. `ci/check.sh` reads it.
const DIGESTS: &str = "ci/given.sha256";

/// The folder for students.
pub fn of_students(exercises: &[Exercise], lang: Lang) -> Result<Vec<NewFile>, Diagnostic> {
    let mut files = vec![file(STUDENTS, "README.md", pages::of_students(exercises, lang))];
    let mut digests = String::new();
    for exercise in exercises {
        let folder = format!("labs/{}", exercise.folder);
        let page = pages::task(exercise, lang)?;
        let own = [(LAB_FILE, given(exercise)?), (answers::FILE, to_answer(exercise, lang)?)];
        for (name, text) in own {
            digests += &format!("{}  {folder}/{name}\n", digest(text.as_bytes()));
            files.push(file(STUDENTS, &format!("{folder}/{name}"), text));
        }
        files.push(file(STUDENTS, &format!("{folder}/README.md"), page));
    }
    files.push(file(STUDENTS, DIGESTS, digests));
    let copied = COPIED.iter().map(|(name, path)| {
        file(STUDENTS, path, template(&format!("students/{name}")).replace("COURSE_LANG", lang.code()))
    });
    files.extend(copied);
    Ok(files)
}

/// The folder for instructors.
pub fn of_instructor(exercises: &[Exercise], lang: Lang) -> Result<Vec<NewFile>, Diagnostic> {
    let mut files = vec![
        file(INSTRUCTOR, "README.md", pages::of_instructor(exercises, lang)),
        file(INSTRUCTOR, ".gitignore", template("instructor/gitignore")),
    ];
    for exercise in exercises {
        let mut add =
            |name: &str, text| files.push(file(INSTRUCTOR, &format!("labs/{}/{name}", exercise.folder), text));
        add("README.md", pages::solution(exercise, lang)?);
        add(LAB_FILE, lab_file(&exercise.solution_text()?, ""));
        add(GIVEN, given(exercise)?);
        add(answers::FILE, answered(exercise, lang)?);
        let hidden = exercise.hidden_check();
        add(&format!("checks/{hidden}.yaml"), template(&format!("instructor/{hidden}.yaml")));
    }
    Ok(files)
}

fn given(exercise: &Exercise) -> Result<String, Diagnostic> {
    let comment = localized!(
        "# Одна настройка под `topology` неверна. Задание описано в README.md. Меняйте только то, что под `topology`.\n",
        "# One setting under `topology` is wrong. README.md describes the task. Change only what is under `topology`.\n"
    );
    Ok(lab_file(exercise.given_text()?, &comment))
}

/// A lab file. Its first line names the schema, for editors.
fn lab_file(text: &str, comment: &str) -> String {
    format!("# yaml-language-server: $schema=../../schema/lab.schema.json\n{comment}{text}")
}

/// The file for the student's answers.
fn to_answer(exercise: &Exercise, lang: Lang) -> Result<String, Diagnostic> {
    let mut text = localized!(
        "# Напишите ответ после двоеточия. Длинный ответ продолжайте ниже, каждую строку с отступом.\n",
        "# Write your answer after the colon. Continue a long answer on indented lines below.\n"
    );
    for (question, _) in exercise.answers(lang)? {
        let choices: Vec<&str> = question.choices.iter().map(|choice| choice.get(lang)).collect();
        let choices = if choices.is_empty() { String::new() } else { format!("# {}\n", choices.join(" / ")) };
        text += &format!("\n{}{choices}{}:\n", asked(question.ask.get(lang)), question.id);
    }
    Ok(text)
}

/// The accepted answers, with which the instructor can test the course.
fn answered(exercise: &Exercise, lang: Lang) -> Result<String, Diagnostic> {
    let mut text = String::new();
    for (question, answer) in exercise.answers(lang)? {
        if let Some(answer) = answer {
            // A JSON string is also a YAML string.
            text += &format!("{}{}: {}\n", asked(question.ask.get(lang)), question.id, Value::String(answer));
        }
    }
    Ok(text)
}

/// A question as a comment.
fn asked(text: &str) -> String {
    text.trim().lines().map(|line| format!("# {line}\n")).collect()
}

pub fn file(folder: &str, path: &str, text: String) -> NewFile {
    NewFile { path: format!("{folder}/{path}"), text, secret: false }
}
