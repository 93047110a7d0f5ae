use encoding_rs::{SHIFT_JIS, WINDOWS_1251, WINDOWS_1252, X_MAC_CYRILLIC};

use super::*;
use crate::intake::identity::{Identity, Member};

const MOODLE: &str = "Идентификатор;Полное имя;Адрес электронной почты;Статус;Группы;Оценка;Максимальная оценка;\
    Последнее изменение (ответ);Отзыв в виде комментария\r\n\
    Участник 12;Иванова Анна;anna@example.org;Отправлено;Команда: А;;10,00;2 декабря, 10:00;\r\n\
    Участник 7;Пётр Петров;petr@example.org;Отправлено;Команда Б;;10,00;-;\r\n\
    Участник 8;Вера Ким;vera@example.org;Отправлено;Команда: А;;10,00;-;\r\n";
const CANVAS: &str = "Student,ID,SIS Login ID,Section,Lab 1 (501),Lab 10 (502),Final Score\n\
    \"    Points Possible\",,,,10.00,20.00,(read only)\n\"Ivanova, Anna\",123,anna,A,,,\n\"Kim, Vera\",124,vera,A,EX,,\n";
const TWO_OF_THREE: Option<Points> = Some(Points::new(2, 3));

fn with_teams(content: impl AsRef<[u8]>, column: Option<&str>, teams: Option<&str>) -> Result<Sheet, SheetError> {
    let dir = tempfile::tempdir().unwrap();
    let [path, list] = ["sheet.csv", "teams.csv"].map(|name| dir.path().join(name));
    std::fs::write(&path, content).unwrap();
    std::fs::write(&list, teams.unwrap_or_default()).unwrap();
    Sheet::read(&path, column, teams.map(|_| list.as_path()), &[])
}

/// A sheet for the submission of this student.
fn sheet_for(student: &str, content: &[u8], teams: Option<&[u8]>) -> Sheet {
    let dir = tempfile::tempdir().unwrap();
    let [path, list] = ["sheet.csv", "teams.csv"].map(|name| dir.path().join(name));
    std::fs::write(&path, content).unwrap();
    std::fs::write(&list, teams.unwrap_or_default()).unwrap();
    Sheet::read(&path, None, teams.map(|_| list.as_path()), &[student]).unwrap()
}

fn sheet(content: impl AsRef<[u8]>) -> Result<Sheet, SheetError> {
    with_teams(content, None, None)
}

fn moodle(participant: u64) -> Identity {
    Identity::Moodle { participant }
}

/// The file after the first student has got a mark.
fn filled(content: impl AsRef<[u8]>) -> Vec<u8> {
    let mut sheet = sheet(content).unwrap();
    sheet.fill(sheet.numbered(12)[0], TWO_OF_THREE, "").unwrap();
    sheet.content()
}

#[test]
fn a_sheet_is_written_back_in_its_own_form() {
    let expected = MOODLE.replacen(";;", ";6,67;", 1);
    let utf16 = |text: &str| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    type Form<'a> = &'a dyn Fn(&str) -> Vec<u8>;
    let forms: [Form<'_>; 8] = [
        &|text| text.into(),
        &|text| format!("\u{feff}{text}").into(),
        &|text| WINDOWS_1251.encode(text).0.into_owned(),
        &|text| X_MAC_CYRILLIC.encode(&text.replace('\n', "")).0.into_owned(),
        &|text| utf16(&text.replace(';', "\t")),
        &|text| text.replace("10,00", "10").into(),
        &|text| text.replace("Оценка;", "Оценка;Поток;").replace(";10,00", ";3341;10,00").into(),
        &|text| format!("{text};;;\r\nИтого;3\r\n").into(),
    ];
    for (number, form) in forms.iter().enumerate() {
        assert!(filled(form(MOODLE)) == form(&expected), "form {number}");
    }
    for above in ["sep=;\r\n", "Базы данных, осень, 2026;;\r\n;;\r\n\r\n"] {
        assert_eq!(String::from_utf8(filled(format!("{above}{MOODLE}"))).unwrap(), expected);
    }
}

#[test]
fn columns_are_found_in_other_languages() {
    for (header, id, encoding) in [
        ("ID;Vollständiger Name;Status;Bewertung;Raum;Bestwertung", "Teilnehmer/in12", WINDOWS_1252),
        ("ID;フルネーム;ステータス;評点;部屋;最大評点", "参加者12", SHIFT_JIS),
    ] {
        let text = |mark: &str| encoding.encode(&format!("{header}\n{id};A B;x;{mark};5;10,00\n")).0.into_owned();
        assert!(filled(text("")) == text("6,67"), "{header}");
    }
    // These titles are not known, but the columns are as Moodle writes them.
    let unknown =
        |mark: &str| format!("Tunniste,Koko nimi,Tila,Arvosana,Enimmäisarvosana\nOsallistuja 12,A B,x,{mark},10.00\n");
    assert_eq!(String::from_utf8(filled(unknown(""))).unwrap(), unknown("6.67"));
    let inserted = unknown(",3341").replace("Arvosana", "Arvosana,Ryhmä");
    assert!(matches!(sheet(inserted), Err(SheetError::NoMaximum(_))));
}

#[test]
fn a_comment_stays_text_in_its_cell() {
    let mut sheet = sheet(WINDOWS_1251.encode(MOODLE).0).unwrap();
    assert_eq!((sheet.submitted(0).as_deref(), sheet.submitted(1)), (Some("2 декабря, 10:00"), None));
    sheet.fill(0, None, "=1 → 2").unwrap();
    let text = WINDOWS_1251.decode(&sheet.content()).0.into_owned();
    assert_eq!(text, MOODLE.replacen("10:00;", "10:00;[labrun] =1 ? 2", 1));
}

#[test]
fn a_sheet_without_a_plausible_maximum_is_refused_with_the_cause() {
    let one_cell: String = MOODLE.lines().map(|line| format!("\"{line}\"\n")).collect();
    for (content, cause) in [
        (MOODLE.replacen("10,00", "100,00", 1), "`Участник 7` has `10,00`"),
        (MOODLE.replace("10,00", "0"), "has `0`"),
        (MOODLE.replace("10,00", "1,000"), "has `1,000`"),
        (MOODLE.replace("10,00", "inf"), "has `inf`"),
        (MOODLE.replace("Максимальная оценка", "Шкала"), "scale"),
        (MOODLE.replace("Максимальная оценка", "Поток").replace("10,00", "3341"), "`Maximum grade` was not found"),
        (MOODLE.replace("Статус", "Оценка"), "several columns `Оценка`"),
        (MOODLE.replace(";Оценка", ";Балл"), "which column"),
        (one_cell, "single cell"),
        ("PK\u{3}\u{4}\0\0".to_owned(), "workbook"),
        ("a,b\n1,2\n".to_owned(), "columns are: a, b"),
        (String::new(), "not a grade sheet"),
        (CANVAS.replace("10.00", "").replace("Lab 10 (502)", "x"), "`Points Possible` has ``"),
    ] {
        let error =
            labrun_lab::locale::within(labrun_lab::model::Lang::En, || sheet(&content).unwrap_err().to_string());
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn students_are_found_by_name_or_login_if_only_one_fits() {
    let rows = |text: &str, student: &str, identity: Identity| sheet(text).unwrap().assign(student, &identity).rows;
    assert_eq!(rows(MOODLE, "петр петров", Identity::Name), [1]);
    assert_eq!(rows(MOODLE, "anna", Identity::Github { login: "anna".to_owned() }), [0]);
    assert!(rows(MOODLE, "Анна", Identity::Name).is_empty());
    let email = Some("petr@example.org".to_owned());
    assert_eq!(rows(MOODLE, "?", Identity::Gradescope { submission: 1, email, members: Vec::new() }), [1]);
    assert!(rows(&MOODLE.replace("Пётр Петров", "Анна Иванова"), "Иванова Анна", Identity::Name).is_empty());
    assert_eq!(sheet(MOODLE).unwrap().others(&[0, 2]), ["Пётр Петров"]);
}

#[test]
fn a_number_counts_only_with_its_name() {
    let known = sheet(MOODLE).unwrap();
    assert_eq!(known.assign("Анна Иванова", &moodle(12)).rows, [0]);
    assert_eq!(known.assign("Участник", &moodle(7)).rows, [1], "anonymous marking");
    assert_eq!(known.assign("Анна Иванова", &moodle(99)).absent, ["Анна Иванова"]);
    let twice = sheet(MOODLE.replace("Участник 7", "Участник 12")).unwrap();
    for assigned in [known.assign("Анна Иванова", &moodle(7)), twice.assign("Анна Иванова", &moodle(12))]
    {
        assert!(assigned.rows.is_empty() && assigned.conflict.is_some(), "{assigned:?}");
    }
}

#[test]
fn a_team_of_moodle_is_found_by_its_name() {
    let known = sheet(MOODLE).unwrap();
    // The number of the group is also that of Пётр.
    assert_eq!(known.assign("Команда А", &moodle(7)).rows, [0, 2]);
    let copy = known.assign("Команда А-Вера Ким", &moodle(8));
    assert_eq!((copy.rows, copy.team.as_deref()), (vec![2], Some("Команда: А")));
    let without_groups = sheet(MOODLE.replace("Группы", "x")).unwrap().assign("Команда А", &moodle(7));
    assert!(without_groups.rows.is_empty() && without_groups.conflict.is_some());
}

#[test]
fn all_members_of_a_team_of_gradescope_are_found() {
    let member = |name: &str, email: &str| Member { name: name.to_owned(), email: Some(email.to_owned()) };
    let members =
        vec![member("A", "anna@example.org"), member("Вера Ким", "v@example.org"), member("X", "x@example.org")];
    let assigned = sheet(MOODLE).unwrap().assign("", &Identity::Gradescope { submission: 7, email: None, members });
    assert_eq!((assigned.rows, assigned.absent), (vec![0, 2], vec!["X".to_owned()]));
}

#[test]
fn a_team_of_canvas_needs_the_list_of_its_members() {
    let teams =
        "name,canvas_user_id,login_id,group_name\n\"Ivanova, Anna\",123,anna,Team #1\n\"Kim, Vera\",124,vera,Team #1\n";
    let assign = |teams, student: &str, user| {
        with_teams(CANVAS, Some("lab 1"), teams).unwrap().assign(student, &Identity::Canvas { user })
    };
    assert_eq!(assign(Some(teams), "team1", 124).rows, [1, 2]);
    assert_eq!(assign(Some("student;team\nAnna Ivanova;Team 1\nvera;Team 1\n"), "team1", 124).rows, [1, 2]);
    assert_eq!(assign(None, "ivanovaanna", 123).rows, [1]);
    assert!(assign(None, "team1", 124).conflict.is_some());
    let moved = teams.replace("vera,Team #1", "vera,Team #2");
    assert!(assign(Some(&moved), "team1", 124).conflict.is_some());
    assert!(matches!(with_teams(CANVAS, Some("lab 1"), Some("a,b\n")), Err(SheetError::Teams(_))));
}

#[test]
fn a_sheet_of_canvas_can_have_several_assignments() {
    assert!(matches!(sheet(CANVAS), Err(SheetError::Column(known)) if known == "Lab 1 (501), Lab 10 (502)"));
    assert!(with_teams(CANVAS.replace("Lab 1 ", "Quiz "), Some("lab 1"), None).is_err(), "this is not `Lab 10`");
    let mut sheet = with_teams(CANVAS, Some("lab 1"), None).unwrap();
    sheet.fill(1, TWO_OF_THREE, "no place for a comment").unwrap();
    assert!(sheet.fill(2, TWO_OF_THREE, "").is_err(), "the student is excused");
    let text = String::from_utf8(sheet.content()).unwrap();
    assert!(text.ends_with("123,anna,A,6.67,,\n\"Kim, Vera\",124,vera,A,EX,,\n"), "{text}");
}

const ENGLISH: &str = "Identifier,Full name,Grade,Maximum grade,Feedback comments\n\
    Participant 1,Anna Lee,,3.00,Extension agreed\nParticipant 2,Bo Kim,,3.00,\n";

#[test]
fn names_below_english_titles_can_have_any_code_page() {
    for (name, page) in
        [("Ayşe Yıldız", encoding_rs::WINDOWS_1254), ("Анна Яшина", X_MAC_CYRILLIC), ("Ян Ли", WINDOWS_1251)]
    {
        let content = page.encode(&ENGLISH.replace("Anna Lee", name)).0.into_owned();
        let sheet = sheet_for(name, &content, None);
        assert!(sheet.notices()[0].en().contains(page.name()), "{name}");
        assert_eq!((sheet.assign(name, &moodle(1)).rows, sheet.content()), (vec![0], content));
    }
    let lost = sheet(ENGLISH.replace("Anna Lee", "???? ??")).unwrap().assign("Анна Ли", &moodle(1));
    assert!(format!("{:?}", lost.conflict).contains("encoding"));
}

#[test]
fn a_short_russian_name_is_recognised_in_any_form_that_is_known() {
    let content = ENGLISH.replace("Anna Lee", "Ли Ян");
    let of_canvas = sheet_for("лиян", &WINDOWS_1251.encode(&content).0, None);
    assert_eq!(of_canvas.name(0), "Ли Ян");

    let list = WINDOWS_1251.encode("team,student\nT1,Ян Ли\n").0;
    let with_team = sheet_for("T1", content.as_bytes(), Some(&list));
    assert_eq!(with_team.assign("T1", &Identity::Name).rows, [0]);
    let [notice] = with_team.notices() else { panic!("only the list is not Unicode") };
    assert!(notice.en().contains("teams.csv is not Unicode, and was read as windows-1251"));
}

#[test]
fn a_refusal_names_a_guessed_encoding() {
    let error = sheet(WINDOWS_1251.encode("Фамилия;Имя;Оценка\nИванова;Анна;5").0).unwrap_err();
    assert!(error.to_string().contains("was read as windows-1251"), "{error}");
}

#[test]
fn the_instructors_comment_is_kept() {
    let mut sheet = sheet(ENGLISH).unwrap();
    for (comment, added) in [("no leader", " [labrun] no leader"), ("no standby", " [labrun] no standby"), ("", "")] {
        sheet.fill(0, TWO_OF_THREE, comment).unwrap();
        assert_eq!(sheet.table.cell(0, 4), format!("Extension agreed{added}"));
    }
}

#[test]
fn labrun_replaces_only_the_marks_that_it_has_entered() {
    let exported = |mark: &str| sheet(ENGLISH.replace("Anna Lee,", &format!("Anna Lee,{mark}"))).unwrap();
    let full = Some(Points::new(3, 3));
    let mut entered = Entered::default();
    let is_others = |entered: &Entered, mark| entered.other_mark(&exported(mark), 0, full).is_some();
    assert_eq!(
        ["", "-", "3.00", "2.00", "0", "50%"].map(|mark| is_others(&entered, mark)),
        [false, false, false, true, true, true]
    );

    // That labrun agrees with the instructor does not make the mark its own.
    entered.fill(&mut exported("2.00"), 0, TWO_OF_THREE, "").unwrap();
    assert!(is_others(&entered, "2.00"));

    entered.fill(&mut exported(""), 0, TWO_OF_THREE, "").unwrap();
    assert_eq!(["2.00", "1.00"].map(|mark| is_others(&entered, mark)), [false, true]);
}

#[test]
fn a_quote_cannot_swallow_rows() {
    let open = ENGLISH.replace("Extension", "\"Extension");
    for text in [&open, &open.replace("Bo Kim", "\"Bo Kim\"")] {
        assert!(sheet(text).unwrap_err().to_string().ends_with("a quote in line 2 is not closed"));
    }
    for comment in ["\"two\n\"\"lines\"\"\"", "\"good\" work", "a 5\" disk"] {
        assert_eq!(sheet(ENGLISH.replace("Extension agreed", comment)).unwrap().numbered(2), [1]);
    }
}

#[test]
fn a_team_can_have_one_row_or_a_merged_cell() {
    let team = |list| with_teams(ENGLISH, None, Some(list)).unwrap().assign("T1", &Identity::Name);
    assert_eq!(team("team,student\nT1,Anna Lee,Bo Kim\n").possible_rows, [1]);
    assert_eq!(team("team,student,student 2\nT1,Anna Lee,Bo Kim\n").rows, [0, 1]);
    assert_eq!(team("team,student,reviewer\nT1,Anna Lee,Bo Kim\n").rows, [0]);
    let merged = team("team,student\nT1,Anna Lee\n,Bo Kim\n");
    assert_eq!((merged.rows, merged.possible_rows), (vec![0], vec![1]));
}

#[test]
fn an_edited_gradebook_of_canvas_is_read_or_explained() {
    let edited = CANVAS.replace("Possible", "possible").replace(",123,", ",123.00,");
    assert_eq!(with_teams(edited, Some("Lab 1"), None).unwrap().numbered(123), [1]);
    assert!(matches!(sheet(CANVAS.replace(" (501)", "").replace(" (502)", "")), Err(SheetError::NoAssignment)));
}
