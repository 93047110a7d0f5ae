//! The pages: an overview and a task for students, an overview and a solution for instructors. Their texts are in
//! `templates/course/`, with names in capitals for what differs between labs.

use serde_json::Value;

use super::exercise::Exercise;
use super::included::template;
use labrun_lab::model::{Lang, Question};
use labrun_lab::{Diagnostic, localized};
use labrun_mutants::Diagnosis;

/// The overview for students.
pub fn of_students(exercises: &[Exercise], lang: Lang) -> String {
    let row = |exercise: &Exercise| {
        let (folder, entry) = (&exercise.folder, &exercise.entry);
        let after = entry.after.iter().filter_map(|name| exercises.iter().find(|other| other.entry.name == *name));
        let after: Vec<String> = after.map(|other| format!("`{}`", other.folder)).collect();
        [format!("[{folder}](labs/{folder}/README.md)"), entry.learn.join("; "), after.join(", ")]
    };
    let head = match lang {
        Lang::Ru => ["лабораторная", "чему научитесь", "после"],
        Lang::En => ["lab", "you learn to", "after"],
    };
    page("students/README", lang, &[("FIRST_LAB", first(exercises)), ("LABS", table(head, exercises.iter().map(row)))])
}

/// The overview for instructors.
pub fn of_instructor(exercises: &[Exercise], lang: Lang) -> String {
    let row = |exercise: &Exercise| {
        let settings: Vec<String> =
            exercise.mistake.changes.iter().map(|change| format!("`{}`", change.path.join("."))).collect();
        let folder = &exercise.folder;
        let title = exercise.mistake.mutant.title.get(lang).to_owned();
        [format!("[{folder}](labs/{folder}/README.md)"), title, settings.join(", ")]
    };
    let head = match lang {
        Lang::Ru => ["лабораторная", "ошибка", "настройка"],
        Lang::En => ["lab", "mistake", "setting"],
    };
    let mistakes = table(head, exercises.iter().map(row));
    let values = [("FIRST_LAB", first(exercises)), ("MISTAKES", mistakes)];
    page("instructor/README", lang, &values)
}

/// The task of a lab.
pub fn task(exercise: &Exercise, lang: Lang) -> Result<String, Diagnostic> {
    let lab = &exercise.loaded.lab.file;
    let parts = exercise.loaded.lab.parts.iter().map(|part| {
        let proved: Vec<_> = part.checks.iter().map(|check| check.proves().get(lang).trim().to_owned()).collect();
        format!("- **{}.** {}", part.title.get(lang).trim(), proved.join(" "))
    });
    let questions = exercise.answers(lang)?.into_iter().map(|(question, _)| question);
    let questions = questions
        .enumerate()
        .map(|(place, question)| format!("{}. {} (`{}`)", place + 1, question.ask.get(lang).trim(), question.id));
    let values = [
        ("LAB_TITLE", title(exercise, lang)),
        ("LAB_GOAL", lab.goal.get(lang).trim().to_owned()),
        ("LAB_LEARN", exercise.entry.learn.iter().map(|one| format!("- {one}")).collect::<Vec<_>>().join("\n")),
        ("LAB_NODES", exercise.entry.nodes_text()),
        ("LAB_FOLDER", exercise.folder.clone()),
        ("LAB_PARTS", parts.collect::<Vec<_>>().join("\n")),
        ("LAB_QUESTIONS", questions.collect::<Vec<_>>().join("\n")),
    ];
    Ok(page("students/lab", lang, &values))
}

/// The solution of a lab.
pub fn solution(exercise: &Exercise, lang: Lang) -> Result<String, Diagnostic> {
    let none = || localized!("нет", "none");
    let value = |value: &Option<Value>| value.as_ref().map_or_else(none, |value| format!("`{value}`"));
    let changes =
        exercise.mistake.changes.iter().map(|change| {
            format!("| `{}` | {} | {} |", change.path.join("."), value(&change.wrong), value(&change.right))
        });
    let diagnosis = match &exercise.mistake.mutant.diagnosis {
        Diagnosis::Check { check, .. } => localized!(
            "проверка `{check}` не проходит и называет причину.",
            "the check `{check}` does not pass, and names the reason."
        ),
        Diagnosis::Deploy { .. } => localized!(
            "кластер не готов к работе, и `labrun run` называет причину.",
            "the cluster does not become ready, and `labrun run` names the reason."
        ),
        Diagnosis::Validate { code, .. } => {
            localized!("`labrun validate` сообщает о ней ({code}).", "`labrun validate` reports it ({code}).")
        }
    };
    let questions: Vec<String> =
        exercise.answers(lang)?.iter().map(|(question, answer)| answered(question, answer.as_deref(), lang)).collect();
    let values = [
        ("LAB_TITLE", title(exercise, lang)),
        ("LAB_MISTAKE", exercise.mistake.mutant.title.get(lang).trim_end_matches('.').to_owned()),
        ("LAB_CHANGES", changes.collect::<Vec<_>>().join("\n")),
        ("LAB_DIAGNOSIS", diagnosis),
        ("LAB_NAME", exercise.entry.name.clone()),
        ("LAB_QUESTIONS", questions.join("\n")),
    ];
    Ok(page("instructor/lab", lang, &values))
}

/// A question with its accepted answer, or who grades it.
fn answered(question: &Question, answer: Option<&str>, lang: Lang) -> String {
    let (id, ask) = (&question.id, question.ask.get(lang).trim());
    let answer = match answer {
        Some(answer) => format!("`{answer}`"),
        None => localized!("ответ читаете вы", "you read the answer"),
    };
    let points = question.points.unwrap_or(1);
    localized!("- `{id}` (баллы: {points}): {ask} — {answer}", "- `{id}` (points: {points}): {ask} — {answer}")
}

fn title(exercise: &Exercise, lang: Lang) -> String {
    let number = exercise.folder.split('-').next().unwrap_or_default().trim_start_matches('0');
    let lab = &exercise.loaded.lab.file;
    // Most titles are `Lab: the subject`.
    let subject = lab.title.get(lang).trim().split_once(": ").map(|(_, subject)| subject);
    let mut letters = subject.unwrap_or(lab.topic.get(lang).trim()).chars();
    let first = letters.next().into_iter().flat_map(char::to_uppercase);
    format!("{number}. {}", first.chain(letters).collect::<String>())
}

fn first(exercises: &[Exercise]) -> String {
    exercises.first().map(|exercise| exercise.folder.clone()).unwrap_or_default()
}

fn table(head: [&str; 3], rows: impl Iterator<Item = [String; 3]>) -> String {
    let line = |cells: &[String]| format!("| {} |", cells.join(" | "));
    let head = format!("| {} |\n| --- | --- | --- |", head.join(" | "));
    std::iter::once(head).chain(rows.map(|cells| line(&cells))).collect::<Vec<_>>().join("\n")
}

/// A page with its values.
fn page(name: &str, lang: Lang, values: &[(&str, String)]) -> String {
    let text = template(&format!("{name}.{}.md", lang.code()));
    values.iter().fold(text, |text, (key, value)| text.replace(key, value))
}
