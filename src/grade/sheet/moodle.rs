//! Moodle's offline grading worksheet. Its headers are in the language of the instructor.

use super::maximum::Maximum;
use super::moodle_titles::{COMMENT, GRADE, GROUP, IDENTIFIER, MAXIMUM, NAME, SCALE, SUBMITTED};
use super::{Layout, SheetError, System, Table};

/// The layout, if this is such a worksheet.
pub fn layout(table: &Table, wanted: Option<&str>) -> Result<Option<Layout>, SheetError> {
    let columns = |titles: &str| table.columns(titles.split('|'));
    let first = |titles: &str| columns(titles).first().copied();
    let all = || 0..table.rows.len();
    let count = |column: &usize| all().filter(|row| participant(table.cell(*row, *column)).is_some()).count();
    // In another language, the first column is recognized by its cells.
    let id = columns(IDENTIFIER).into_iter().chain([0]).find(|column| count(column) > 0);
    let Some(id) = id else { return Ok(None) };
    let students: Vec<(usize, u64)> =
        all().filter_map(|row| Some((row, participant(table.cell(row, id))?.1))).collect();
    let rows: Vec<usize> = students.iter().map(|(row, _)| *row).collect();
    let maximum = match (columns(MAXIMUM).as_slice(), first(SCALE)) {
        ([column], _) => *column,
        ([], Some(scale)) => return Err(SheetError::Scale(table.header[scale].clone())),
        ([], None) => untitled_maximum(table, &rows).ok_or_else(|| SheetError::NoMaximum(table.header.join(", ")))?,
        ([column, ..], _) => return Err(SheetError::TitleTwice(table.header[*column].clone())),
    };
    let grades = match wanted {
        Some(wanted) => table.columns([wanted]),
        None if first(GRADE).is_none() && first(MAXIMUM).is_none() => vec![maximum - 1],
        None => columns(GRADE),
    };
    let grade = match grades.as_slice() {
        [grade] if ![id, maximum].contains(grade) => *grade,
        [grade, other, ..] if table.header[*grade] == table.header[*other] => {
            return Err(SheetError::TitleTwice(table.header[*grade].clone()));
        }
        _ => return Err(SheetError::Column(table.header.join(", "))),
    };
    let has_address = |column: &usize| rows.iter().any(|row| is_address(table.cell(*row, *column)));
    // The name follows the identifier, unless marking is anonymous.
    let name = first(NAME).or(Some(id + 1).filter(|name| *name + 1 < grade));
    Ok(Some(Layout {
        system: System::Moodle,
        id,
        grade,
        maximum: common_maximum(table, &rows, id, maximum)?,
        names: name.into_iter().collect(),
        logins: (0..table.header.len()).find(has_address).into_iter().collect(),
        groups: columns(GROUP),
        comment: first(COMMENT),
        submitted: first(SUBMITTED),
        students,
    }))
}

/// The column of the highest mark if its title is not known: the only one with the same number in each row, and only after a
/// column that is empty or has marks, as Moodle writes it.
fn untitled_maximum(table: &Table, rows: &[usize]) -> Option<usize> {
    let cells = |column: usize| rows.iter().map(move |row| table.cell(*row, column));
    let constant = |column: usize| {
        let first = cells(column).next()?;
        let maximum = Maximum::parse(first)?;
        cells(column).all(|cell| cell == first).then_some((column, maximum))
    };
    let candidates: Vec<(usize, Maximum)> = (2..table.header.len()).filter_map(constant).collect();
    let [(column, maximum)] = candidates.as_slice() else { return None };
    // Moodle writes decimals, which tells the highest mark from the number of a study group.
    let has_decimals = cells(*column).all(|cell| cell.contains(['.', ',']));
    let are_marks = |column: usize| cells(column).all(|cell| maximum.can_contain(cell));
    (has_decimals && are_marks(column - 1) && !are_marks(column - 2)).then_some(*column)
}

/// An assignment has one highest mark. A row with another one has been shifted or edited.
fn common_maximum(table: &Table, rows: &[usize], id: usize, column: usize) -> Result<Maximum, SheetError> {
    let implausible = |row: usize| SheetError::Maximum {
        column: table.header[column].clone(),
        row: table.cell(row, id).to_owned(),
        value: table.cell(row, column).to_owned(),
    };
    let mut common = None;
    for row in rows {
        let own = Maximum::parse(table.cell(*row, column)).ok_or_else(|| implausible(*row))?;
        if !common.get_or_insert(own).equals(own) {
            return Err(implausible(*row));
        }
    }
    common.ok_or_else(|| SheetError::NoMaximum(table.header.join(", ")))
}

fn is_address(cell: &str) -> bool {
    cell.contains('@') && !cell.contains(' ')
}

/// The word and the number of `Participant 12`.
pub fn participant(id: &str) -> Option<(&str, u64)> {
    let (word, number) = id.split_at(id.find(|letter: char| letter.is_ascii_digit())?);
    word.starts_with(char::is_alphabetic).then_some((word, number.parse().ok()?))
}
