//! Finds the rows that get the mark of a submission. A number alone is never trusted: in Moodle's group assignments, it is
//! that of the group, and can also be that of an unrelated participant.

use labrun_lab::model::Text;
use labrun_lab::text;

use super::names::{agree, compact, words};
use super::teams::Team;
use super::{Sheet, System, moodle};
use crate::intake::identity::Identity;

/// Who gets the mark of a submission.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Assignment {
    /// The rows of the students.
    pub rows: Vec<usize>,
    /// The name of their team.
    pub team: Option<String>,
    /// The students without a row.
    pub absent: Vec<String>,
    /// The rows of students who may belong to the team, too.
    pub possible_rows: Vec<usize>,
    /// Why no row can be trusted.
    pub conflict: Option<Text>,
}

impl Assignment {
    fn conflict(why: Text) -> Assignment {
        Assignment { conflict: Some(why), ..Assignment::default() }
    }

    fn of_team(name: &str, team: &Team) -> Assignment {
        let Team { rows, absent, possible_rows } = team.clone();
        Assignment { rows, team: Some(name.to_owned()), absent, possible_rows, conflict: None }
    }

    fn of_people<'a>(people: impl IntoIterator<Item = (&'a str, Option<usize>)>) -> Assignment {
        let mut assignment = Assignment::default();
        for (name, row) in people {
            match row {
                Some(row) => assignment.rows.push(row),
                None => assignment.absent.push(name.to_owned()),
            }
        }
        assignment
    }
}

impl Sheet {
    /// The rows of a submission, by the name and the identity that its files have.
    pub fn assign(&self, student: &str, identity: &Identity) -> Assignment {
        let login = match (identity, self.layout.system) {
            (Identity::Moodle { participant: number }, System::Moodle)
            | (Identity::Canvas { user: number }, System::Canvas) => {
                return self.by_number(student, *number);
            }
            (Identity::Gradescope { members, .. }, _) if members.len() > 1 => {
                let found = members.iter().map(|one| (one.name.as_str(), self.person(&one.name, one.email.as_deref())));
                return Assignment::of_people(found);
            }
            (Identity::Gradescope { email, .. }, _) => email.as_deref(),
            (Identity::Github { login }, _) => Some(login.as_str()),
            _ => None,
        };
        match self.person(student, login) {
            Some(row) => Assignment::of_people([(student, Some(row))]),
            None => self.by_team(student).unwrap_or_else(|| Assignment::of_people([(student, None)])),
        }
    }

    fn by_number(&self, student: &str, number: u64) -> Assignment {
        let rows = self.numbered(number);
        let team = self.by_team(student);
        match (rows.as_slice(), team) {
            // The number in Canvas is that of one member.
            (rows, Some(team))
                if self.layout.system == System::Moodle || rows.iter().any(|row| team.rows.contains(row)) =>
            {
                team
            }
            ([], _) => Assignment::of_people([(student, None)]),
            ([row], _) if self.is_named(*row, student) => {
                Assignment { rows: vec![*row], team: self.teams.in_name(student, *row), ..Assignment::default() }
            }
            ([row], _) if self.name(*row).contains(['?', '\u{fffd}']) => Assignment::conflict(text!(
                "в кодировке таблицы оценок нет букв имени с номером {number}; экспортируйте её снова и оставьте в UTF-8",
                "the encoding of the grade sheet has lost letters of the name with number {number}; export it again, and keep it in UTF-8"
            )),
            ([row], _) => {
                let name = self.name(*row);
                Assignment::conflict(text!(
                    "работа подписана «{student}», но номер {number} в таблице оценок — это «{name}»; если это работа \
                         команды, укажите её состав: `--teams ФАЙЛ`",
                    "the submission is named `{student}`, but number {number} in the grade sheet is `{name}`; if it is \
                         the work of a team, list its members with `--teams FILE`"
                ))
            }
            _ => Assignment::conflict(text!(
                "номер {number} встречается в таблице оценок несколько раз",
                "number {number} is in the grade sheet more than once"
            )),
        }
    }

    fn by_team(&self, name: &str) -> Option<Assignment> {
        match self.teams.named(name).as_slice() {
            [] => None,
            [(name, team)] => Some(Assignment::of_team(name, team)),
            _ => Some(Assignment::conflict(text!(
                "под имя «{name}» подходит несколько команд",
                "the name `{name}` fits several teams"
            ))),
        }
    }

    /// With anonymous marking, files are named like the identifier: `Participant`.
    fn is_named(&self, row: usize, student: &str) -> bool {
        let word = moodle::participant(self.table.cell(row, self.layout.id)).map(|(word, _)| compact(word));
        agree(student, &self.name(row)) || word.is_some_and(|word| compact(student).ends_with(&word))
    }

    pub(super) fn numbered(&self, number: u64) -> Vec<usize> {
        self.layout.students.iter().filter(|(_, own)| *own == number).map(|(row, _)| *row).collect()
    }

    /// The only row with this login, or else the only one with this name.
    pub(super) fn person(&self, name: &str, login: Option<&str>) -> Option<usize> {
        let only = |is_it: &dyn Fn(usize) -> bool| {
            let mut rows = self.layout.students.iter().map(|(row, _)| *row).filter(|row| is_it(*row));
            rows.next().filter(|_| rows.next().is_none())
        };
        let has_login = |row: usize| {
            let mut cells = self.layout.logins.iter().map(|column| self.table.cell(row, *column));
            let is_it = |cell: &str, login: &str| {
                !cell.is_empty() && (cell.eq_ignore_ascii_case(login) || cell.split('@').next() == Some(login))
            };
            login.is_some_and(|login| cells.any(|cell| is_it(cell, login)))
        };
        let name = words(name);
        only(&has_login).or_else(|| only(&|row| !name.is_empty() && words(&self.name(row)) == name))
    }
}
