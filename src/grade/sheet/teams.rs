//! The members of teams: from the column `Group` of Moodle's worksheet, or from a list such as the one that Canvas exports
//! for a group set.

use std::collections::BTreeMap;
use std::path::Path;

use super::names::compact;
use super::table::title;
use super::{Sheet, SheetError, System, Table};

const TEAM: [&str; 5] = ["team", "group_name", "group", "команда", "группа"];
const NUMBER: [&str; 1] = ["canvas_user_id"];
const LOGIN: [&str; 3] = ["login_id", "email", "login"];
const NAME: [&str; 3] = ["student", "name", "студент"];

/// A team.
#[derive(Debug, Clone, Default)]
pub struct Team {
    /// The rows of its members.
    pub rows: Vec<usize>,
    /// The members without a row.
    pub absent: Vec<String>,
    /// The rows of the students who follow it in the list without a team, as after merged cells, or in a column without a title.
    pub possible_rows: Vec<usize>,
}

/// The teams by name.
#[derive(Debug, Clone, Default)]
pub struct Teams(BTreeMap<String, Team>);

impl Teams {
    /// The teams that the sheet names itself.
    pub fn of_sheet(sheet: &Sheet) -> Teams {
        let mut teams = Teams::default();
        for (row, _) in &sheet.layout.students {
            for column in &sheet.layout.groups {
                teams.add(sheet.table.cell(*row, *column), Ok(*row));
            }
        }
        teams
    }

    /// The teams in a list with a row for each member.
    pub fn of_list(list: &Table, path: &Path, sheet: &Sheet) -> Result<Teams, SheetError> {
        let has_members = !list.columns(NUMBER.into_iter().chain(LOGIN).chain(NAME)).is_empty();
        let team = TEAM.iter().find_map(|title| list.column(title)).filter(|_| has_members);
        let team = team.ok_or_else(|| SheetError::Teams(path.to_owned()))?;
        let columns = [list.columns(NUMBER), list.columns(LOGIN), list.columns(NAME)];
        let further = further_members(list);
        let (mut teams, mut last_team) = (Teams::default(), "");
        for row in 0..list.rows.len() {
            let first =
                |columns: &[usize]| columns.iter().map(|column| list.cell(row, *column)).find(|cell| !cell.is_empty());
            let (number, login, name) = (first(&columns[0]), first(&columns[1]), first(&columns[2]));
            let found = match number.and_then(|number| number.parse().ok()) {
                Some(number) if sheet.layout.system == System::Canvas => sheet.numbered(number).first().copied(),
                _ => sheet.person(name.unwrap_or_default(), login.or(name)),
            };
            if let Some(shown) = name.or(login).or(number) {
                teams.add(list.cell(row, team), found.ok_or(shown));
            }
            for cell in further.iter().map(|column| list.cell(row, *column)).filter(|cell| !cell.is_empty()) {
                teams.add(list.cell(row, team), sheet.person(cell, Some(cell)).ok_or(cell));
            }
            if let Some(team) = teams.0.get_mut(list.cell(row, team)) {
                let untitled =
                    (0..list.rows[row].len()).filter(|column| list.header.get(*column).is_none_or(String::is_empty));
                let cells = untitled.map(|column| list.cell(row, column));
                team.possible_rows.extend(cells.filter_map(|cell| sheet.person(cell, Some(cell))));
            }
            match list.cell(row, team) {
                // Canvas exports the students without a group, too.
                "" if number.is_some() => {}
                "" => teams.0.get_mut(last_team).into_iter().for_each(|team| team.possible_rows.extend(found)),
                own => last_team = own,
            }
        }
        Ok(teams)
    }

    fn add(&mut self, name: &str, member: Result<usize, &str>) {
        if name.is_empty() {
            return;
        }
        let team = self.0.entry(name.to_owned()).or_default();
        match member {
            Ok(row) if !team.rows.contains(&row) => team.rows.push(row),
            Ok(_) => {}
            Err(name) => team.absent.push(name.to_owned()),
        }
    }

    /// The teams whose name can have become this part of a file's name.
    pub fn named(&self, name: &str) -> Vec<(&String, &Team)> {
        let (exact, wanted) = (self.0.get_key_value(name), compact(name));
        let similar = || self.0.iter().filter(|(own, _)| !wanted.is_empty() && compact(own) == wanted).collect();
        exact.map_or_else(similar, |team| vec![team])
    }

    /// The team of a student, if the name of the file begins with it. Older versions of Moodle give each member a copy of the
    /// team's files: `Team 3-Anna Ivanova`.
    pub fn in_name(&self, name: &str, row: usize) -> Option<String> {
        let name = compact(name);
        let is_it = |(own, team): &(&String, &Team)| team.rows.contains(&row) && name.starts_with(&compact(own));
        self.0.iter().find(is_it).map(|(own, _)| own.clone())
    }
}

/// Reads the list of teams. It has the names of people in the sheet, and of the teams among the `submissions`.
pub fn read_list(path: &Path, sheet: &Sheet, submissions: &[&str]) -> Result<Table, SheetError> {
    let titles = [&TEAM[..], &NUMBER, &LOGIN, &NAME].concat();
    let people = sheet.others(&[]);
    let names: Vec<&str> = people.iter().map(String::as_str).chain(submissions.iter().copied()).collect();
    Table::read(path, &titles, &names).map_err(|why| SheetError::Unreadable { path: path.to_owned(), why })
}

/// A team can also have one row, in which further members have titles such as `student 2`.
fn further_members(list: &Table) -> Vec<usize> {
    let Some(first) = list.columns(NAME.into_iter().chain(LOGIN)).first().copied() else { return Vec::new() };
    let is_member =
        |column: &usize| title(&list.header[*column]).trim_end_matches(char::is_numeric) == title(&list.header[first]);
    (first + 1..list.header.len()).filter(is_member).collect()
}
