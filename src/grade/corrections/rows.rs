//! Reads the instructor's rows in `points.csv`. A row that was meant to count is never skipped or given to another student.

use labrun_lab::localized;

use super::{ADJUSTMENT, EVERYBODY, Entry};
use crate::mark::cause::Cause;
use crate::sheet::Table;

/// The folders and names of all students of the course.
pub type Students<'a> = [(&'a str, &'a str)];

/// The rows with points, or what is wrong with the first row that is not clear.
pub fn entries(table: &Table, students: &Students<'_>) -> Result<Vec<Entry>, String> {
    let at = |place: usize, why: String| localized!("строка {}: {why}", "row {}: {why}", place + 1);
    let has_student = |row: &Vec<String>| row.iter().any(|cell| folder_of(cell.trim(), students).is_some());
    if let Some(place) = table.preamble.iter().position(has_student) {
        return Err(at(place, localized!("она стоит выше заголовка", "it is above the header")));
    }
    let read = |row| entry(table, row, students).map_err(|why| at(table.preamble.len() + 1 + row, why)).transpose();
    (0..table.rows.len()).filter_map(read).collect()
}

fn entry(table: &Table, row: usize, students: &Students<'_>) -> Result<Option<Entry>, String> {
    let [student, item, points, maximum, comment, folder, version] =
        ["student", "item", "points", "maximum", "comment", "folder", "version"]
            .map(|title| table.column(title).map_or("", |column| table.cell(row, column)));
    let separator = char::from(table.separator);
    if points.is_empty() {
        let parts = Vec::from_iter(table.cell(row, 0).split([',', ';', '\t']));
        if parts.len() > 2 && folder_of(parts[0].trim(), students).is_some() {
            return Err(localized!(
                "в ней другой разделитель, а в этом файле он {separator:?}",
                "it has a different separator from the file, which has {separator:?}"
            ));
        }
        if item == ADJUSTMENT && !maximum.is_empty() && folder.is_empty() {
            return Err(localized!(
                "баллы стоят в столбце `maximum`, а не `points`",
                "its points are in the column `maximum` instead of `points`"
            ));
        }
        return Ok(None);
    }
    if table.rows[row].len() > table.header.len() && !version.is_empty() && folder_of(folder, students).is_none() {
        return Err(localized!(
            "в ней больше ячеек, чем в заголовке; текст с {separator:?} возьмите в кавычки",
            "it has more cells than the header; put a text with {separator:?} in quotes"
        ));
    }
    if student == EVERYBODY && !(folder.is_empty() && Cause::is_id(item)) {
        return Err(localized!(
            "строке для группы нужны `item` из overview.html и пустой `folder`; текст с {separator:?} возьмите в кавычки",
            "a row for a group needs its `item` from overview.html, and no `folder`; put a text with {separator:?} in quotes"
        ));
    }
    let folder = if student == EVERYBODY { EVERYBODY } else { owner(student, folder, students)? };
    let [folder, item, points, comment, version] = [folder, item, points, comment, version].map(str::to_owned);
    Ok(Some(Entry { folder, item, points, comment, version }))
}

/// The folder that the cells `student` and `folder` of a row agree on.
fn owner<'a>(student: &str, folder: &str, students: &Students<'a>) -> Result<&'a str, String> {
    let wanted = if folder.is_empty() { student } else { folder };
    let found = folder_of(wanted, students).ok_or_else(|| match wanted {
        "" => localized!("в ней есть баллы, но нет студента", "it has points, but no student"),
        _ => localized!(
            "в ней есть баллы для «{wanted}», но это не папка и не имя ровно одного студента",
            "it has points for `{wanted}`, which is not the folder or the name of exactly one student"
        ),
    })?;
    // The folders of students with the same name begin alike.
    let is_namesake = |other: &str| students.contains(&(found, student)) || found.starts_with(&format!("{other}-"));
    match folder_of(student, students) {
        Some(other) if other != found && !is_namesake(other) => Err(localized!(
            "в `student` стоит «{student}», а в `folder` — «{folder}»; в скопированной строке очистите `folder` и `version`",
            "its `student` is `{student}`, but its `folder` is `{folder}`; clear `folder` and `version` in a copied row"
        )),
        _ => Ok(found),
    }
}

fn folder_of<'a>(wanted: &str, students: &Students<'a>) -> Option<&'a str> {
    let lower = wanted.to_lowercase();
    let mut named = students.iter().filter(|(_, name)| name.to_lowercase() == lower);
    let only_named = || named.next().filter(|_| named.next().is_none());
    students.iter().find(|(folder, _)| *folder == wanted).or_else(only_named).map(|(folder, _)| *folder)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADER: &str = "student,item,points,maximum,comment,answer,note,folder,version\n";

    fn read(text: &str) -> Result<Vec<Entry>, String> {
        let table = Table::parse(text.as_bytes(), &["item", "points"], &[]).unwrap();
        entries(&table, &[("anna", "Anna"), ("bo", "bo"), ("bo-2", "bo")])
    }

    #[test]
    fn a_row_that_would_not_count_as_it_was_meant_is_an_error() {
        for (row, cause) in [
            ("bo,adjustment,-2,,,,,anna,", "its `folder` is `anna`"),
            ("bo;adjustment;-2", "different separator"),
            ("bo,adjustment,,-2", "`maximum` instead of `points`"),
            ("Anna,why,2,2,Good, thanks,so,,anna,v12345678", "more cells"),
            (",,2", "no student"),
        ] {
            let why = read(&format!("{HEADER}{row}\n")).unwrap_err();
            assert!(why.starts_with("row 2: ") && why.contains(cause), "{why}");
        }
        assert_eq!(read(&format!("bo,adjustment,-2\n{HEADER}")).unwrap_err(), "row 1: it is above the header");
    }

    #[test]
    fn titles_notes_and_students_with_the_same_name_are_no_errors() {
        let found = read(&format!("Lab 1\n{HEADER}ask bo; then Anna; 2\nAnna,why,,2,later\nbo,total,3,,,,,bo-2\n"));
        assert_eq!(Vec::from_iter(found.unwrap().into_iter().map(|entry| entry.folder)), ["bo-2"]);
    }
}
