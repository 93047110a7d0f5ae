use std::fs;

use labrun_lab::model::{Lang, Text};

use super::*;
use crate::intake::Delivery;
use crate::intake::identity::Identity;
use crate::mark::cause::CauseKind;
use crate::mark::{Basis, CheckMark, Points, Status};
use crate::results::Results;

/// Six of ten points, one of them for `port`, and an answer to `why` that is worth two more.
fn outcome(why: &str) -> Outcome {
    let student = "Анна".to_owned();
    let delivery = Delivery { student, identity: Identity::Name, late: false, submitted: None, parts: Vec::new() };
    let mut outcome = Outcome::new("anna", &delivery, Basis::default()).graded(Points::new(6, 10));
    outcome.project = Some(String::new());
    let answer = |question: &str, text: &str, grade, reached, of| AnswerMark {
        question: question.to_owned(),
        ask: Text::default(),
        text: Some(text.to_owned()),
        grade,
        explain: None,
        model: None,
        points: Points::new(reached, of),
    };
    outcome.answers = vec![answer("port", "5432", Grade::Correct, 1, 1), answer("why", why, Grade::ByHand, 0, 2)];
    outcome
}

fn with(outcome: Outcome, rows: &[(&str, &str)]) -> Outcome {
    let entry = |(item, points): &(&str, &str)| Entry {
        folder: "anna".to_owned(),
        item: (*item).to_owned(),
        points: (*points).to_owned(),
        ..Entry::default()
    };
    final_mark(outcome, &rows.iter().map(entry).collect::<Vec<_>>(), Some(10))
}

#[test]
fn there_is_no_mark_until_the_answers_are_read() {
    let unread = with(outcome("because"), &[]);
    assert_eq!((unread.status, unread.points, unread.needs_person()), (Status::Unread, None, false));
    assert_eq!((unread.provisional, unread.unread), (Some(Points::new(6, 10)), vec!["why".to_owned()]));
    for (rows, reached) in [
        (&[("why", "2")][..], 8),
        (&[("why", "0")], 6),
        (&[("why", "2,00"), ("why", "2"), ("port", "0")], 7),
        (&[("why", "1"), (ADJUSTMENT, "−3")], 4),
        (&[("why", "2"), (ADJUSTMENT, "+5")], 10),
        (&[("why", "0"), (ADJUSTMENT, "-9")], 0),
        (&[(TOTAL, "3")], 3),
    ] {
        let read = with(outcome("because"), rows);
        assert_eq!((read.status, read.points), (Status::Graded, Some(Points::new(reached, 10))), "{rows:?}");
    }
}

#[test]
fn an_entry_that_is_not_clear_leaves_the_mark_open() {
    for (rows, cause) in [
        (&[("why", "3")][..], "from 0 to 2"),
        (&[("why", "1,3")], "whole or half number"),
        (&[("why", "-1")], "`-1`"),
        (&[("why", "1"), ("why", "2")], "different points"),
        (&[("why", "1"), ("prot", "0")], "only: total, adjustment, port, why"),
    ] {
        let open = with(outcome("because"), rows);
        assert_eq!((open.status, open.points), (Status::Open, None), "{rows:?}");
        assert!(open.why(Lang::En).contains(cause), "{:?}", open.attention);
    }
}

#[test]
fn a_doubt_needs_a_total() {
    let doubt = || Text::Same("which project?".to_owned());
    let mut doubtful = outcome("because");
    doubtful.attention.push(doubt());
    assert_eq!(with(doubtful.clone(), &[("why", "2")]).points, None);
    for outcome in [doubtful, outcome("because").open(doubt())] {
        let decided = with(outcome, &[(TOTAL, "7")]);
        assert_eq!((decided.points, decided.needs_person()), (Some(Points::new(7, 10)), false));
    }
}

#[test]
fn points_stay_in_the_file_and_count_only_for_the_answer_that_was_read() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join(FILE);
    let graded = |why: &str| {
        let file = PointsFile::read(dir.path(), b';', &[]).unwrap();
        let entries = file.entries(&[("anna", "Анна")]).unwrap();
        let passed = CheckMark { points: Points::new(7, 7), ..with_cause("anna", CauseKind::Wrong).checks.remove(0) };
        file.write(
            &Results { outcomes: vec![Outcome { checks: vec![passed], ..outcome(why) }], ..Results::default() },
            &entries,
        )
        .unwrap();
        final_mark(outcome(why), &entries, None).points.map(|points| points.reached.value())
    };
    assert_eq!(graded("=так"), None);
    let text = fs::read_to_string(&path).unwrap();
    assert!(text.starts_with("\u{feff}student;item;") && text.contains("\nАнна;why;;2;;'=так;;anna;v"), "{text}");
    // As Russian Excel saves it, with a row of the instructor's own.
    let edited = text.trim_start_matches('\u{feff}').replace("why;;2;", "why;2;2;верно") + "анна;adjustment;-1\n";
    let saved = encoding_rs::WINDOWS_1251.encode(&edited.replace('\n', "\r\n")).0.into_owned();
    fs::write(&path, &saved).unwrap();
    assert_eq!(graded("=так"), Some(7.0));
    assert_eq!(fs::read(&path).unwrap(), saved);
    assert_eq!(graded("иначе"), None);
    let longer = fs::read(&path).unwrap();
    assert!(longer.starts_with(&saved) && encoding_rs::WINDOWS_1251.decode(&longer).0.contains("why;;2;;иначе;"));
    assert_eq!(graded("=так"), Some(7.0));
    assert!(PointsFile::read(dir.path(), b';', &[]).unwrap().entries(&[("bo", "Bo")]).is_err());
}

#[test]
fn a_file_of_russian_excel_with_one_short_name_is_read_and_its_encoding_named() {
    let dir = tempfile::tempdir().unwrap();
    let saved = encoding_rs::WINDOWS_1251.encode("student;item;points;comment;folder\nЯн Ли;total;3;да;\n").0;
    fs::write(dir.path().join(FILE), saved).unwrap();
    let students = [("yan-li", "Ян Ли")];

    let file = PointsFile::read(dir.path(), b';', &students).unwrap();

    let entries = file.entries(&students).unwrap();
    assert_eq!((entries[0].folder.as_str(), entries[0].comment.as_str()), ("yan-li", "да"));
    assert!(file.notice().unwrap().en().contains("points.csv is not Unicode, and was read as windows-1251"));
}

#[test]
fn a_copied_row_and_a_second_adjustment_are_not_ignored() {
    let entry = |item: &str, comment: &str, version: &str| {
        let [folder, item, points, comment, version] = ["anna", item, "1", comment, version].map(str::to_owned);
        Entry { folder, item, points, comment, version }
    };
    let of_answer = version(&outcome("so"), "why");
    for (entries, cause) in [
        (vec![entry(ADJUSTMENT, "", "v00000000")], "of another row"),
        (vec![entry(TOTAL, "", &of_answer)], "of another row"),
        (vec![entry(ADJUSTMENT, "early", ""), entry(ADJUSTMENT, "early", "")], "their sum"),
    ] {
        let open = final_mark(outcome("so"), &entries, None);
        assert!(open.status == Status::Open && open.why(Lang::En).contains(cause), "{entries:?}");
    }
}

/// A student who has lost the checks `one` and `two`, with 3 points each, for one cause.
fn with_cause(folder: &str, kind: CauseKind) -> Outcome {
    let check = |id: &str| CheckMark {
        id: id.to_owned(),
        title: Text::default(),
        verdict: labrun_record::Verdict::Fail,
        reason: None,
        hint: None,
        points: Points::new(0, 3),
        hidden: false,
        cause: Some(kind.titled(Text::Same("no semicolon".into()))),
        further_causes: Vec::new(),
        work: None,
        untried: None,
    };
    let checks = vec![check("one"), check("two")];
    Outcome { folder: folder.into(), student: folder.into(), answers: Vec::new(), checks, ..outcome("") }
        .graded(Points::new(0, 6))
}

#[test]
fn one_row_decides_the_submissions_that_its_group_had() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join(FILE);
    let marks = |names: &[&str]| {
        let outcomes = Vec::from_iter(names.iter().map(|name| with_cause(name, CauseKind::NotRun)));
        let file = PointsFile::read(dir.path(), b',', &[]).unwrap();
        let entries = file.entries(&[("bo", "bo")]).unwrap();
        let decided = Vec::from_iter(outcomes.iter().map(|own| final_mark(own.clone(), &entries, None)));
        let review = crate::review::groups(&outcomes, &decided, 6);
        file.write(&Results { outcomes, review, ..Results::default() }, &entries).unwrap();
        Vec::from_iter(decided.iter().map(|it| it.points.map_or(-1.0, |points| points.reached.value())))
    };
    assert_eq!(marks(&["anna", "bo"]), [0.0, 0.0]);
    let offered = fs::read_to_string(&path).unwrap();
    assert!(
        offered.contains("2 students, 12 points: no semicolon") && offered.contains("bo,two,,3,,,0 of 3 so far"),
        "{offered}"
    );

    for (points, expected) in [("all", [-1.0, -1.0, 0.0]), ("4", [4.0, 3.5, 0.0]), ("75%", [4.5, 3.0, 0.0])] {
        let edited = offered.replacen(",,6,", &format!(",{points},6,"), 1).replace("bo,two,,", "bo,two,0.5,");
        fs::write(&path, edited).unwrap();
        assert_eq!(marks(&["anna", "bo", "late"]), expected, "{points}");
    }
    assert!(fs::read_to_string(&path).unwrap().contains("1 student, 6 points"));
}

#[test]
fn points_for_all_undecided_checks_make_a_mark_unless_another_doubt_remains() {
    let mut open = with_cause("anna", CauseKind::Undecided).open(Text::Same("cannot run".into()));
    open.provisional = Some(Points::new(4, 10));
    assert!(with(open.clone(), &[("one", "3")]).why(Lang::En).ends_with("still needs points for: two"));

    let both = [("one", "3"), ("two", "1")];
    assert_eq!(with(open.clone(), &both).points, Some(Points::new(8, 10)));
    open.attention.push(Text::Same("which project?".into()));
    assert_eq!(with(open.clone(), &both).points, None);

    let doubt = crate::review::losses(&open, 10).pop().unwrap().cause.id();
    assert_eq!(with(open, &[("one", "3"), (&doubt, "0")]).points, Some(Points::new(7, 10)));
}

fn row_for_all(item: String, version: String) -> Entry {
    Entry { folder: EVERYBODY.to_owned(), item, points: "100%".to_owned(), version, ..Entry::default() }
}

#[test]
fn a_decision_about_a_group_ends_only_the_doubts_that_it_shows() {
    let mut one_doubt = with_cause("anna", CauseKind::Wrong);
    one_doubt.attention.push(Text::Same("no network".into()));
    let mut two_doubts = one_doubt.clone();
    two_doubts.attention.push(Text::Same("which project?".into()));
    let loss = |outcome: &Outcome| crate::review::losses(outcome, 6).pop().unwrap();
    assert_eq!(loss(&two_doubts).cause.full_title().en(), "no network: and also which project?");

    let rows = [row_for_all(loss(&one_doubt).cause.id(), String::new())];
    assert_eq!(final_mark(one_doubt, &rows, None).points, Some(Points::new(6, 6)));
    assert_eq!(final_mark(two_doubts, &rows, None).points, None);
}

#[test]
fn a_decision_of_an_earlier_version_counts_after_its_group_was_split() {
    let mut outcome = with_cause("anna", CauseKind::Wrong);
    let earlier = outcome.checks[0].cause.as_ref().unwrap().id();
    for check in &mut outcome.checks {
        check.cause = check.cause.take().map(|cause| cause.narrowed(Text::Same("other rows".into()), &check.id));
    }
    assert_eq!(crate::review::losses(&outcome, 6).len(), 2);

    let row = row_for_all(earlier.clone(), version(&outcome, &earlier));
    assert_eq!(final_mark(outcome, &[row], None).points, Some(Points::new(6, 6)));
}

#[test]
fn a_query_with_two_differences_gets_the_fewest_points_of_both_decisions() {
    let mut open = with_cause("anna", CauseKind::Undecided).open(Text::Same("you decide".into()));
    open.provisional = Some(Points::new(0, 6));
    let joined = open.checks[0].cause.clone().unwrap();
    let rounded = CauseKind::Undecided.titled(Text::Same("rounded".into()));
    open.checks[1].further_causes.push(rounded.clone());

    for (of_joined, of_rounded, expected) in [
        (Some("100%"), None, None),
        (Some("100%"), Some("100%"), Some(6)),
        (Some("100%"), Some("0"), Some(3)),
        (Some("0"), None, Some(0)),
        (None, Some("0"), None),
    ] {
        let mut rows = Vec::new();
        for (cause, points) in [(&joined, of_joined), (&rounded, of_rounded)] {
            rows.extend(points.map(|points| Entry { points: points.into(), ..row_for_all(cause.id(), String::new()) }));
        }
        let decided = final_mark(open.clone(), &rows, Some(6));
        assert_eq!(decided.points, expected.map(|reached| Points::new(reached, 6)), "{rows:?}");

        let groups = crate::review::groups(std::slice::from_ref(&open), &[decided], 6);
        assert_eq!(groups.iter().find(|group| group.cause == joined).unwrap().is_decided(), of_joined.is_some());
    }
}
