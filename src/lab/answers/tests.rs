use std::fs;

use serde_json::json;

use super::*;
use crate::diagnostic::{Code, Diagnostic};
use crate::library::in_folder;

fn questions() -> Vec<Question> {
    let questions = json!([
        {"id": "port", "ask": "Which port?", "accept": ["5432", "five"], "points": 2},
        {"id": "why", "ask": "Why?", "matches": "(?i)\\btimeline\\b"},
        {"id": "explain", "ask": "Explain.", "points": 3},
        {"id": "automatic", "ask": "How?", "answer": "restart"},
        {"id": "is-built", "ask": "Is it?", "accept": ["no"], "choices": [{"ru": "да", "en": "yes"}, {"ru": "нет", "en": "no"}]},
        {"id": "setting", "ask": "Which?", "accept": ["use_slots"]},
    ]);
    serde_json::from_value(questions).unwrap()
}

fn from_files(files: &[(&str, &[u8])]) -> (Answers, Vec<Diagnostic>) {
    let dir = tempfile::tempdir().unwrap();
    files.iter().for_each(|(name, content)| fs::write(dir.path().join(name), content).unwrap());
    let mut findings = Vec::new();
    (read(&in_folder(dir.path()), &questions(), &mut findings), findings)
}

fn answers(text: &str) -> (Answers, Vec<Diagnostic>) {
    from_files(&[(FILE, text.as_bytes())])
}

#[test]
fn answers_are_graded() {
    let grades = |text: &str| {
        let (answers, findings) = answers(text);
        assert!(findings.is_empty(), "{findings:?}");
        let graded = grade(&questions()[..4], &answers, &Value::Null);
        assert_eq!(graded.iter().map(GradedAnswer::is_automatic).collect::<Vec<_>>(), [true, true, false], "{text}");
        graded.into_iter().map(|answer| (answer.grade, answer.points)).collect::<Vec<_>>()
    };
    let none = [(Grade::Missing, (0, 2)), (Grade::Missing, (0, 1)), (Grade::Missing, (0, 3))];
    assert_eq!(grades(""), none);
    assert_eq!(grades("port:\nwhy: ' '\n# Explain it.\nexplain: ~\n"), none);
    let right = [(Grade::Correct, (2, 2)), (Grade::Correct, (1, 1)), (Grade::ByHand, (0, 3))];
    assert_eq!(grades("port: 5432\nwhy: |\n  Its Timeline\n  is old.\nexplain: yes\n"), right);
    assert_eq!(grades("port: ' FIVE '\nwhy: a timeline\nexplain: 1.50\n"), right);
    assert_eq!(grades("{port: 5432, why: a timeline, explain: 1.50}"), right);
    assert_eq!(grades("port: &a five\nwhy: timeline\nexplain: *a\n"), right);
    assert_eq!(grades("port: 54321\nwhy: timelines\n")[..2], [(Grade::Wrong, (0, 2)), (Grade::Wrong, (0, 1))]);
}

#[test]
fn the_correct_answer_can_depend_on_the_project() {
    let accept = "{{ 'yes' if project.files[0].reaches == 'copied' else 'no' }}";
    let questions: Vec<Question> =
        serde_json::from_value(json!([{"id": "rebuilt", "ask": "Is the image rebuilt?", "accept": [accept]}])).unwrap();
    let grade = |reaches: &str, answer: &str| {
        let facts = json!({"project": {"files": [{"reaches": reaches}]}});
        grade(&questions, &Answers::from([("rebuilt".to_owned(), answer.to_owned())]), &facts)[0].grade
    };
    assert_eq!((grade("copied", "Yes"), grade("mounted", "yes")), (Grade::Correct, Grade::Wrong));
    let unknown = super::grade(&questions, &Answers::from([("rebuilt".to_owned(), "yes".to_owned())]), &json!({}));
    assert_eq!(unknown[0].grade, Grade::ByHand);
}

#[test]
fn prose_is_read_completely() {
    for (written, meant) in [
        ("see labrun status: no standby", "see labrun status: no standby"),
        ("fact #F2 shows it", "fact #F2 shows it"),
        ("#F2", "#F2"),
        ("so\n# Which?", "so"),
        ("I ran\n# patronictl list", "I ran\n# patronictl list"),
        ("\"it\" is off", "\"it\" is off"),
        ("\"a: b\" # a comment", "a: b"),
        ("'not closed", "'not closed"),
        ("[1] and {2}", "[1] and {2}"),
        ("*very* late", "*very* late"),
        ("one\ntwo\nReason: three", "one\ntwo\nReason: three"),
        ("\n- one\n- two", "- one\n- two"),
        ("|\n  # a\n    port: 1\n\n  b", "# a\n  port: 1\n\nb"),
        ("|\nnot indented", "not indented"),
        ("| on this line", "on this line"),
    ] {
        let (found, findings) = answers(&format!("port: 5432\nexplain: {written}\n\n# Is it?\nis-built: no\n"));
        assert!(findings.is_empty(), "{written}: {findings:?}");
        assert_eq!(found.values().collect::<Vec<_>>(), ["5432", meant, "no"], "{written}");
    }
}

#[test]
fn the_form_of_the_file_makes_no_difference() {
    let plain = "port: 5432\nexplain: так\nis-built: нет\n";
    let utf16: Vec<u8> = format!("\u{feff}{plain}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let texts = [
        format!("\u{feff}---\n{plain}...\n"),
        format!("```yaml\n{plain}```\n"),
        plain.replace('\n', "\r\n"),
        plain.replace('\n', "\r"),
        plain.replace('\n', "\u{2028}"),
        plain.replace('\n', "\r") + "\n",
        plain.replace("is-built", "**is-built**"),
        plain.replace(": ", ":"),
        plain.replace(": ", " = "),
        plain.replace(": ", ":\n"),
        plain.replace(": ", ":\u{a0}"),
        plain.replace('\n', "\n "),
        plain.replace("is-built", "Is_Built"),
        format!("port:\n{plain}{plain}"),
    ];
    let expected = answers(plain).0;
    assert_eq!(expected.len(), 3);
    for content in texts.map(String::into_bytes).into_iter().chain([utf16]) {
        let (found, findings) = from_files(&[(FILE, &content)]);
        assert!(
            found == expected && findings.is_empty(),
            "{}: {found:?} {findings:?}",
            String::from_utf8_lossy(&content)
        );
    }
    assert_eq!(from_files(&[(FILE, b"port:\n"), ("answers.yaml.txt", plain.as_bytes())]).0, expected);
}

#[test]
fn a_guessed_code_page_is_named_in_a_warning() {
    let plain = "port: 5432\nexplain: причина в том, что лидер остановлен\n";
    let (found, findings) = from_files(&[(FILE, &encoding_rs::WINDOWS_1251.encode(plain).0)]);
    assert_eq!(found, answers(plain).0);
    let [finding] = &findings[..] else { panic!("{findings:?}") };
    assert!(finding.warning && finding.code == crate::Code::NotUnicode);
    assert!(finding.message.en().starts_with("answers.yaml is not Unicode, and was read as windows-1251"));
}

#[test]
fn only_a_clear_answer_is_correct_or_wrong() {
    use Comparison::{Correct, Unclear, Wrong};
    let questions = questions();
    let [port, .., is_built, setting] = questions.as_slice() else { panic!() };
    let cases: [(&Question, Comparison, &[&str]); 9] = [
        (is_built, Correct, &["Нет.", "«нет»", "**No**!", "false", "no # I think", "Нет, образ тот же", "- no"]),
        (is_built, Wrong, &["Да.", "yes, always", "true"]),
        (is_built, Unclear, &["yes / no", "да нет", "нет, хотя иногда да", "не будет", "no idea", "2", "no?"]),
        (setting, Correct, &["`use_slots`", "use_slots: true", "use_slots=false", "[use_slots]", "use_slots # it"]),
        (setting, Wrong, &["ttl", "use_slots_always", "use_pg_rewind"]),
        (
            setting,
            Unclear,
            &["ttl, use_slots", "not use_slots", "use slots", "use_slot", "Use slots was off", "use_slots=on,ttl=30"],
        ),
        (port, Correct, &["5432."]),
        (port, Wrong, &["5433", "15432"]),
        (port, Unclear, &["5432 or 5433", "port 5432", "5432:5433"]),
    ];
    for (question, expected, texts) in cases {
        for text in texts {
            assert_eq!(compare(question, text, &Value::Null), expected, "{text}");
        }
    }
}

#[test]
fn a_line_whose_meaning_is_not_clear_is_reported() {
    for (text, code, line) in [
        ("explain: because\nprt: 1\n", Code::UnknownName, 2),
        ("port: 1\nautomatic: x\n", Code::UnknownName, 2),
        ("just a text\nand more\n", Code::WrongType, 1),
        ("port: 1\n# Why?\na timeline\nwhy:\n", Code::WrongType, 3),
        ("port: 1\nport: 5432\n", Code::Twice, 2),
        ("port:\n# 5432\n", Code::MissingKey, 2),
        ("# Which port? 5432\nport:\n", Code::MissingKey, 1),
        ("# Is it?\n# no\nis-built:\n", Code::MissingKey, 2),
        ("explain: a; port: 5432\n", Code::MissingKey, 1),
        ("explain: a\nPort - 5432\n", Code::MissingKey, 2),
        ("port: # 5432\n", Code::MissingKey, 1),
        ("why: a\n#port: 5432\n", Code::MissingKey, 2),
        ("explain: a\nport 5432\n", Code::MissingKey, 2),
        ("explain: |\n  a\n  port: 5432\n", Code::MissingKey, 3),
        ("port: 1\nis-built: maybe\n", Code::UnknownValue, 2),
    ] {
        let (found, findings) = answers(text);
        let seen: Vec<_> = findings.iter().map(|finding| (finding.code, finding.place().unwrap())).collect();
        assert!(
            seen.len() == 1 && seen[0].0 == code && seen[0].1.contains(&format!("yaml:{line}:")),
            "{text}: {seen:?}"
        );
        assert_ne!(grade(&questions(), &found, &Value::Null)[0].grade, Grade::Correct, "{text}");
    }
    let (found, findings) = answers("prt: 1\nexplain: because\n");
    assert_eq!(found, Answers::from([("explain".to_owned(), "because".to_owned())]));
    assert!(findings[0].help.as_ref().map(crate::Text::en).is_some_and(|help| help.contains("`port`")), "{findings:?}");
}
