//! Why a grade sheet cannot be used.

use std::path::PathBuf;

use labrun_lab::{Text, localized};

/// Why a sheet cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SheetError {
    /// It cannot be read.
    #[error("{}", localized!("не удалось прочитать {}: {why}", "cannot read {}: {why}", path.display()))]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// Why not.
        why: String,
    },
    /// It is not a sheet of Moodle or Canvas.
    #[error("{}", localized!(
        "{} — не таблица оценок Moodle или Canvas: нет ни столбца с ячейками вида «Участник 12», ни столбцов Student, ID и \
         Section. Из Moodle нужна ведомость задания, а не экспорт журнала оценок. Найдены столбцы: {header}",
        "{} is not a grade sheet of Moodle or Canvas: it has neither a column with cells like `Participant 12` nor the columns \
         Student, ID and Section. From Moodle, use the assignment's grading worksheet, not an export of the gradebook. \
         The file's columns are: {header}", path.display()))]
    Unknown {
        /// The file.
        path: PathBuf,
        /// The titles of its columns.
        header: String,
    },
    /// Each line is a single cell.
    #[error("{}", localized!(
        "в {} каждая строка стала одной ячейкой: таблицу открыли с другим разделителем и сохранили",
        "each line of {} has become a single cell: the sheet was opened with another separator and saved", .0.display()))]
    OneColumn(PathBuf),
    /// It has several columns for marks, or the requested one does not exist.
    #[error("{}", localized!("непонятно, в какой столбец записывать оценки; в таблице есть: {}", "it is not clear which column is for the marks; the sheet has: {}", .0))]
    Column(String),
    /// No column of a gradebook of Canvas belongs to an assignment.
    #[error("{}", localized!(
        "в таблице нет столбца задания: его заголовок оканчивается номером из Canvas, например «Lab 1 (501)»",
        "the sheet has no column of an assignment, whose title ends with its number in Canvas, as in `Lab 1 (501)`"))]
    NoAssignment,
    /// Two columns have this title.
    #[error("{}", localized!("в таблице несколько столбцов «{}»", "the sheet has several columns `{}`", .0))]
    TitleTwice(String),
    /// It has no column with the highest mark among these.
    #[error("{}", localized!(
        "не найден столбец «Максимальная оценка»; в таблице есть: {}",
        "the column `Maximum grade` was not found; the sheet has: {}", .0))]
    NoMaximum(String),
    /// The highest mark is not plausible, or differs from that of other rows.
    #[error("{}", localized!(
        "в строке «{row}» столбца «{column}» стоит «{value}», а нужна максимальная оценка: число больше 0 и не больше 10000, \
         не более чем с двумя знаками после запятой, одно для всех студентов",
        "row `{row}` has `{value}` in the column `{column}`, but the highest mark is needed: a number above 0 and up to 10000, \
         with at most two decimals, the same for all students"))]
    Maximum {
        /// The title of the column.
        column: String,
        /// The first cell of the row.
        row: String,
        /// The cell.
        value: String,
    },
    /// The marks are the words of a scale.
    #[error("{}", localized!(
        "задание оценивается по шкале (столбец «{}»), а labrun ставит только баллы",
        "the assignment is graded with a scale (column `{}`), but labrun writes only points", .0))]
    Scale(String),
    /// The list of teams lacks a column.
    #[error("{}", localized!(
        "в {} нужны столбец `team` или `group_name` и столбец `student`, `name`, `email`, `login_id` или `canvas_user_id`",
        "{} needs a column `team` or `group_name`, and a column `student`, `name`, `email`, `login_id` or `canvas_user_id`",
        .0.display()))]
    Teams(PathBuf),
    /// Another error, which a wrong guess of the encoding can have caused.
    #[error("{error}; {notice}")]
    InGuessedEncoding {
        /// The error.
        error: Box<SheetError>,
        /// The line that names the encoding.
        notice: Text,
    },
}

impl SheetError {
    pub(super) fn with_notice(self, notice: Option<Text>) -> SheetError {
        match notice {
            Some(notice) => SheetError::InGuessedEncoding { error: Box::new(self), notice },
            None => self,
        }
    }
}
