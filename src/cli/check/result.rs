//! What `labrun check` tells the student at the end, and its exit code.

use std::path::Path;

use crate::{exit, output};
use labrun_grade::mark::{CheckMark, Mistake, Outcome, Points, Status};
use labrun_grade::relevant_mistakes;
use labrun_lab::answers::Grade;
use labrun_lab::localized;
use labrun_lab::model::{Lang, Text};
use labrun_record::run::FileMistake;
use labrun_record::{Run, Verdict, texts};

/// A longer help can be a whole corrected file, with its passwords.
const LINES_OF_HELP: usize = 3;

/// The mistakes in the files are shown below the diagnoses, each with its line. A diagnosis then gives no second instruction.
pub fn keep_one_remedy(outcome: &mut Outcome, run: Option<&mut Run>) {
    if relevant_mistakes(outcome, run.as_deref()).is_empty() {
        return;
    }
    let checks = run.into_iter().flat_map(|run| &mut run.parts).flat_map(|part| &mut part.checks);
    for diagnosis in checks.flat_map(|check| &mut check.diagnosis).chain(&mut outcome.diagnosis) {
        diagnosis.defer_to_linter();
    }
}

/// The mistakes as a run stores them.
pub fn for_report(mistakes: &[&Mistake]) -> Vec<FileMistake> {
    let stored = |mistake: &Mistake| FileMistake {
        place: mistake
            .file
            .as_ref()
            .map(|file| mistake.line.map_or_else(|| file.clone(), |line| format!("{file}:{line}"))),
        message: mistake.message.clone(),
        help: mistake.help.clone().filter(|help| help.en().lines().count() <= LINES_OF_HELP),
    };
    distinct(mistakes).into_iter().map(stored).collect()
}

/// One mistake for each instruction. The consequences of a typo all have its line and its remedy.
fn distinct<'m>(mistakes: &[&'m Mistake]) -> Vec<&'m Mistake> {
    let mut first: Vec<&Mistake> = Vec::new();
    for &mistake in mistakes {
        let is_same =
            |other: &&Mistake| (&other.file, other.line, &other.help) == (&mistake.file, mistake.line, &mistake.help);
        if mistake.help.is_none() || !first.iter().any(is_same) {
            first.push(mistake);
        }
    }
    first
}

/// A mistake with its place and what to do.
fn mistake(mistake: &Mistake, lang: Lang) -> String {
    let kind = if mistake.is_warning {
        localized!("предупреждение", "warning")
    } else {
        localized!("ошибка", "error")
    };
    let line = mistake.line.map(|line| format!(":{line}")).unwrap_or_default();
    let place = mistake.file.as_ref().map(|file| format!("{file}{line}: ")).unwrap_or_default();
    let is_question = mistake.help.as_ref().is_some_and(|help| help.en().ends_with('?'));
    let help = mistake.help.as_ref().map(|help| match help.get(lang) {
        help if help.lines().count() > LINES_OF_HELP => {
            localized!("  исправление показывает `labrun lint`\n", "  `labrun lint` shows the correction\n")
        }
        help if is_question => format!("  {help}\n"),
        help => localized!("  что делать: {help}\n", "  what to do: {help}\n"),
    });
    let help = help.unwrap_or_default();
    format!("{place}{kind} {}: {}\n{help}", mistake.code, mistake.message.get(lang))
}

/// The errors in the files, the settings that the lab demands, and the number of other warnings.
pub fn findings(mistakes: &[Mistake], lang: Lang) -> String {
    let (shown, others): (Vec<_>, Vec<_>) =
        mistakes.iter().partition(|one| !one.is_warning || one.is_demanded_setting());
    let errors: String = distinct(&shown).into_iter().map(|error| mistake(error, lang)).collect();
    match others.len() {
        0 => errors,
        count => localized!(
            "{errors}предупреждений о файлах: {count}; их показывает `labrun lint`\n",
            "{errors}warnings about the files: {count}; `labrun lint` shows them\n"
        ),
    }
}

/// The saved logs, and the containers that were kept.
pub fn where_to_look(outcome: &Outcome, logs: Option<&Path>, containers: &[String]) -> String {
    let node = outcome.diagnosis.as_ref().and_then(|found| found.node.as_ref());
    let own = logs.zip(node).map(|(logs, node)| logs.join(format!("{node}.log"))).filter(|log| log.exists());
    let mut text = match (own.as_deref().map(output::path), logs.map(output::path)) {
        (Some(log), _) => localized!("весь журнал: {log}\n", "complete log: {log}\n"),
        (None, Some(logs)) => localized!("журналы: {logs}\n", "logs: {logs}\n"),
        (None, None) => String::new(),
    };
    let failed = containers.iter().find(|name| node.is_some_and(|node| name.contains(node)));
    if let Some(name) = failed.or(containers.first()) {
        let look = format!(
            "  docker ps --all --filter name=labrun-check\n  docker logs {name}\n  docker exec -it {name} sh\n"
        );
        text += &localized!(
            "копия оставлена, и в неё можно заглянуть:\n{look}чтобы удалить её, повторите команду с --remove вместо --keep\n",
            "the copy was kept, and you can look into it:\n{look}to remove it, repeat the command with --remove instead of --keep\n"
        );
    }
    text
}

/// The notes, the `summary` of the run or else the diagnosis, and the points. What matters most comes last.
pub fn conclusion(outcome: &Outcome, mistakes: &[&Mistake], summary: Option<String>, lang: Lang) -> String {
    let line = |text: &Text| format!("{}\n", text.get(lang));
    let mut lines: String = outcome.details.iter().map(line).collect();
    let has_summary = summary.is_some();
    lines.extend(summary.or_else(|| outcome.diagnosis.as_ref().map(|found| found.text(lang) + "\n")));
    lines.extend(outcome.notes.iter().filter(|note| !outcome.attention.contains(note)).map(line));
    // For the instructor's tables, a doubt ends with the failure.
    let reasons = outcome.attempts.iter().filter_map(|attempt| attempt.points.and(attempt.reason.clone()));
    let of_check = |check: &CheckMark| Some(texts::and(Text::Same(check.id.clone()), ": ", check.reason.as_ref()?));
    let reasons = reasons.chain(outcome.checks.iter().filter_map(of_check));
    let reasons = reasons.chain(outcome.checks.iter().filter_map(|check| check.reason.clone())).filter(|_| has_summary);
    let shown = Vec::from_iter(outcome.diagnosis.iter().map(|found| found.brief()).chain(reasons));
    for doubt in outcome.attention.iter().map(|doubt| doubt.get(lang)) {
        let own = shown.iter().find_map(|failure| doubt.strip_suffix(failure.get(lang))).unwrap_or(doubt);
        if !own.is_empty() {
            lines += &format!("{}\n", own.trim_end_matches([':', ';', ' ']));
        }
    }
    lines.extend(outcome.answer_mistakes.iter().map(|line| mistake(line, lang)));
    let unread = unread_points(outcome);
    if unread > 0 {
        lines += &localized!(
            "баллов за ответы, которые оценит преподаватель: до {unread}\n",
            "answers that your instructor will read can add points: up to {unread}\n"
        );
    }
    if code(outcome) != exit::OK {
        lines.extend(distinct(mistakes).into_iter().map(|one| mistake(one, lang)));
    }
    lines
        + &match (outcome.status, outcome.points.or(outcome.provisional)) {
            (Status::Rejected, _) => localized!(
                "баллов нет: labrun grade не запускает проект, которому нужен доступ к компьютеру\n",
                "no points: labrun grade does not start a project that wants access to the computer\n"
            ),
            (_, Some(Points { reached, of })) if outcome.checks.iter().any(CheckMark::has_open_difference) => {
                localized!(
                    "labrun grade поставил бы пока {reached} из {of}; засчитать ли запросы с названными выше отличиями, решит преподаватель\n",
                    "labrun grade would give {reached} of {of} points so far; your instructor will decide whether the queries with the \
                 differences above count\n"
                )
            }
            (_, Some(Points { reached, of })) if outcome.points.is_none() => localized!(
                "баллы неизвестны: проверку не удалось довести до результата; последний запуск дал {reached} из {of}\n",
                "the points are unknown: the checks did not reach a result; the last run gave {reached} of {of}\n"
            ),
            (_, Some(Points { reached, of })) if !outcome.attention.is_empty() => localized!(
                "labrun grade предложил бы {reached} из {of} и оставил бы решение преподавателю\n",
                "labrun grade would propose {reached} of {of} points, and leave the decision to your instructor\n"
            ),
            (_, Some(Points { reached, of })) => localized!(
                "labrun grade поставил бы за эти проверки {reached} из {of}\n",
                "labrun grade would give {reached} of {of} points for these checks\n"
            ),
            (_, None) => localized!(
                "баллы неизвестны: проверку не удалось довести до результата\n",
                "the points are unknown: the checks did not reach a result\n"
            ),
        }
}

fn unread_points(outcome: &Outcome) -> u32 {
    outcome.answers.iter().filter(|answer| answer.grade == Grade::ByHand).map(|answer| answer.points.of).sum()
}

pub fn code(outcome: &Outcome) -> u8 {
    match (outcome.status, outcome.points) {
        (_, Some(_)) if !outcome.attention.is_empty() && outcome.errors().next().is_some() => exit::CHECK_FAILED,
        (_, Some(Points { reached, of })) if reached + unread_points(outcome).into() >= of.into() => exit::OK,
        (Status::Rejected, _) | (_, Some(_)) => exit::CHECK_FAILED,
        _ if outcome.attempts.is_empty() && outcome.errors().next().is_some() => exit::CHECK_FAILED,
        _ if outcome.attempts.last().is_some_and(|attempt| attempt.verdict == Verdict::InfraError) => exit::FAILURE,
        _ => exit::INCONCLUSIVE,
    }
}

#[cfg(test)]
mod tests {
    use labrun_grade::examine::examine;
    use labrun_lint::Expected;

    use super::*;

    #[test]
    fn a_typo_is_shown_once_whatever_follows_from_it() {
        let reference = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/projects/reference");
        let dir = tempfile::tempdir().unwrap();
        for file in std::fs::read_dir(reference).unwrap().flatten() {
            let mut text = std::fs::read_to_string(file.path()).unwrap();
            if file.file_name() == "postgres1.yml" {
                text = text.replace("\npostgresql:", "\npostgrsql:");
            }
            std::fs::write(dir.path().join(file.file_name()), text).unwrap();
        }

        let mistakes = examine(dir.path(), dir.path(), &Expected::default()).unwrap().mistakes;
        assert!(mistakes.iter().filter(|mistake| !mistake.is_warning).count() > 1);
        let shown = findings(&mistakes, Lang::En);
        assert_eq!(shown.matches("postgres1.yml:").count(), 1, "{shown}");
        assert!(shown.contains("did you mean `postgresql`?"), "{shown}");
    }
}
