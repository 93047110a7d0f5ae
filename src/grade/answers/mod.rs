//! Grades the answers of a submission. They are read anew on each call, and count also if the cluster does not start.

pub mod model_answers;

use std::path::Path;

use labrun_compose::project::{COMPOSE_NAMES, facts};
use labrun_lab::answers::{self, Answers, Grade, GradedAnswer};
use labrun_lab::library::{LAB_FILE, in_folder};
use labrun_lab::locale::encoding::decode;
use labrun_lab::{Code, Diagnostic, Text, text};
use labrun_record::Run;
use labrun_topology::ConfigFile;
use serde_json::Value;

use crate::course::{Course, Work};
use crate::examine::mistake;
use crate::intake::unpack::files;
use crate::mark::score::Score;
use crate::mark::{AnswerMark, Mistake, Outcome, Points};
use crate::store::Folder;

/// The largest other file in which answers are searched, in bytes.
const LARGEST_SEARCHED: u64 = 64 << 10;

/// Replaces the answers of a result and their points. The maximum becomes that of the lab.
pub fn add(outcome: &mut Outcome, folder: &Folder, course: &Course) {
    let Some(dir) = outcome.project.as_ref().map(|project| folder.files().join(project)) else { return };
    let questions = &course.graded().lab.file.questions;
    // Reading the run and the project would take most of the time of a call that only applies decisions.
    let mut run = None;
    let mut facts = Value::Null;
    if !questions.is_empty() {
        run = outcome.run.as_ref().and_then(|run| labrun_report::read_run(&folder.runs().join(run)).ok());
        facts = facts_of(&dir, run.as_ref(), course);
    }
    let (graded, findings) = read(&dir, folder, course, &facts);
    // The line with the error may be the answer that is missing, or a part of the wrong one.
    let has_errors = findings.iter().any(|finding| !finding.warning);
    let is_encoding_guessed = findings.iter().any(|finding| finding.code == Code::NotUnicode);
    let before = std::mem::take(&mut outcome.answers);
    for answer in &graded {
        let Some(question) = questions.iter().find(|question| question.id == answer.question) else { continue };
        let is_unclear = answer.text.as_ref().is_some_and(|text| answers::is_unclear(question, text, &facts));
        let may_be_garbled = is_encoding_guessed && answer.text.as_ref().is_some_and(|text| !text.is_ascii());
        let grade = match answer.grade {
            Grade::Wrong | Grade::Missing if has_errors || is_unclear || may_be_garbled => Grade::ByHand,
            grade => grade,
        };
        let mut mark = AnswerMark::new(&GradedAnswer { grade, ..answer.clone() }, question, &facts);
        mark.model = before.iter().find(|known| known.ask == mark.ask).and_then(|known| known.model.clone());
        outcome.answers.push(mark);
    }
    let is_same = |mark: &AnswerMark| before.iter().any(|known| (&known.ask, &known.text) == (&mark.ask, &mark.text));
    if let Some(mut run) = run.filter(|_| !outcome.answers.iter().all(is_same)) {
        run.answers = graded;
        model_answers::add(outcome, &run, course);
    }
    let reached = |answers: &[AnswerMark]| answers.iter().map(|answer| answer.points.reached).sum::<Score>();
    for points in outcome.points.iter_mut().chain(&mut outcome.provisional) {
        let for_checks = (points.reached - reached(&before)).max(Score::ZERO);
        *points = Points { reached: for_checks + reached(&outcome.answers), of: course.maximum() };
    }
    outcome.answer_mistakes = findings.iter().map(|finding| without_folder(mistake(finding), &dir)).collect();
}

fn read(dir: &Path, folder: &Folder, course: &Course, facts: &Value) -> (Vec<GradedAnswer>, Vec<Diagnostic>) {
    let questions = &course.graded().lab.file.questions;
    if questions.iter().all(|question| !question.is_for_students()) {
        return (Vec::new(), Vec::new());
    }
    let mut findings = Vec::new();
    let texts = answers::read(&in_folder(dir), questions, &mut findings);
    findings.extend(other_file(dir, &folder.files(), course, &texts));
    (answers::grade(questions, &texts, facts), findings)
}

/// Students do not need the paths on the instructor's machine.
fn without_folder(mistake: Mistake, dir: &Path) -> Mistake {
    let prefix = dir.join("").display().to_string();
    Mistake {
        file: mistake.file.as_ref().map(|file| file.replace(&prefix, "")),
        message: Text::each(|lang| mistake.message.get(lang).replace(&prefix, "")),
        ..mistake
    }
}

/// A file that seems to have missing answers, but has another name or format, or is in another folder.
fn other_file(dir: &Path, root: &Path, course: &Course, texts: &Answers) -> Option<Diagnostic> {
    let (known, questions) = (answers::find(&in_folder(dir)).ok()?, &course.graded().lab.file.questions);
    questions.iter().find(|question| question.is_for_students() && !texts.contains_key(&question.id))?;
    let is_other = |path: &Path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
        let is_named = ["answer", "ответ"].iter().any(|word| name.starts_with(word))
            || ["answers", "ответы", "otvety"].iter().any(|word| name.contains(word));
        let is_text = is_named || [".yaml", ".yml", ".txt"].iter().any(|end| name.ends_with(end));
        let is_read = is_text && path.metadata().is_ok_and(|file| file.len() <= LARGEST_SEARCHED);
        let text = if is_read { decode(&std::fs::read(path).unwrap_or_default()).text } else { String::new() };
        let answered = answers::answered_in(&text, questions);
        // One name proves nothing: a compose file has `restart:`, too.
        let has_more = (is_named || answered.len() > 1) && answered.iter().any(|name| !texts.contains_key(*name));
        has_more || (texts.is_empty() && is_named && known.iter().all(|file| Path::new(&file.name) != path))
    };
    // A repository with labs has the answers to the other labs, too.
    let is_near = |path: &Path| {
        course.work == Work::Project
            || path.starts_with(dir)
            || path.parent().is_some_and(|above| dir.starts_with(above))
    };
    let has_own_work =
        |folder: &Path| folder != dir && COMPOSE_NAMES.iter().chain([&LAB_FILE]).any(|name| folder.join(name).exists());
    let is_of_other_lab = |path: &Path| !texts.is_empty() && path.parent().is_some_and(has_own_work);
    let path = files(root).into_iter().find(|path| is_near(path) && is_other(path) && !is_of_other_lab(path))?;
    let shown = path.strip_prefix(if course.work == Work::Lab && path.starts_with(dir) { dir } else { root });
    let (path, file) = (shown.unwrap_or(&path).display(), answers::FILE);
    let message = text!("ответы в `{path}` не прочитаны", "the answers in `{path}` were not read");
    Some(Diagnostic::error(Code::Unreadable, message).advice(text!(
        "напишите их в {file} рядом с файлом compose или lab.yaml",
        "write them in {file}, beside the compose file or lab.yaml"
    )))
}

/// The facts on which accepted answers depend: about the student's own project, or about the one that a lab describes.
fn facts_of(dir: &Path, run: Option<&Run>, course: &Course) -> Value {
    let project = match (course.work, run) {
        (Work::Project, _) => {
            let files = labrun_compose::read_files(dir).map(|read| read.files).unwrap_or_default();
            files
                .iter()
                .map(|file| ConfigFile { path: file.name.clone(), content: file.text.clone(), secret: false })
                .collect()
        }
        (Work::Lab, Some(run)) => run.project.clone(),
        (Work::Lab, None) => labrun_deploy::sketch(course.graded(), 0).map(|plan| plan.project).unwrap_or_default(),
    };
    answers::values(&facts(&project), &course.graded().lab.file, run.map(Run::captured))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use labrun_lab::library::builtin;

    use super::*;
    use crate::intake::Delivery;
    use crate::intake::identity::Identity;
    use crate::mark::Basis;

    #[test]
    fn an_answer_that_a_guessed_encoding_can_have_garbled_is_read_by_a_person() {
        let dir = tempfile::tempdir().unwrap();
        let questions = "questions:\n  - {id: gender, ask: {ru: \"Пол?\", en: \"Gender?\"}, accept: [\"Ж\"]}\n  \
                         - {id: port, ask: {ru: \"Порт?\", en: \"Port?\"}, accept: [\"5432\"]}\n";
        let lab = builtin("labs/ha-postgres/lab.yaml").unwrap().replacen("questions:\n", questions, 1);
        fs::write(dir.path().join(LAB_FILE), lab).unwrap();
        let course = Course::of_lab(dir.path()).unwrap();

        let folder = Folder::of(dir.path(), "anna");
        fs::create_dir_all(folder.files()).unwrap();
        fs::write(folder.files().join(answers::FILE), encoding_rs::WINDOWS_1251.encode("gender: Ж\nport: 1\n").0)
            .unwrap();
        let delivery =
            Delivery { student: "Anna".into(), identity: Identity::Name, late: false, submitted: None, parts: vec![] };
        let mut outcome = Outcome { project: Some(String::new()), ..Outcome::new("anna", &delivery, Basis::default()) };

        add(&mut outcome, &folder, &course);

        assert_eq!([outcome.answers[0].grade, outcome.answers[1].grade], [Grade::ByHand, Grade::Wrong]);
        assert!(outcome.answer_mistakes.iter().any(|mistake| mistake.message.en().contains("is not Unicode")));
    }
}
