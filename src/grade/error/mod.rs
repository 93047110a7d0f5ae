//! Why a course cannot be graded. A problem of a single submission is part of its result instead.

mod check;

use std::path::PathBuf;

use labrun_deploy::DeployError;
use labrun_lab::model::Text;
use labrun_lab::{LabError, locale, localized};
use labrun_operation::file_error::FileError;
use labrun_report::ReportError;

use crate::intake::FindError;
use crate::sheet::SheetError;

pub use check::CheckError;

/// Why a course cannot be graded.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum GradeError {
    /// The submissions cannot be found.
    #[error("{}", localized!("не удалось прочитать работы: {}", "cannot read the submissions: {}", .0))]
    #[diagnostic(code(LR0901), help("{}", localized!(
        "укажите папку или архив, который скачан из Moodle, Canvas, Gradescope или Classroom 50",
        "use the folder or archive that you downloaded from Moodle, Canvas, Gradescope or Classroom 50")))]
    Submissions(#[from] FindError),
    /// There are none.
    #[error("{}", localized!("в {} нет ни одной работы", "there are no submissions in {}", .0.display()))]
    #[diagnostic(code(LR0901), help("{}", localized!(
        "в папке должна быть папка или архив каждого студента",
        "the folder must contain a folder or an archive for each student")))]
    None(PathBuf),
    /// The grade sheet cannot be used.
    #[error(transparent)]
    #[diagnostic(code(LR0902), help("{}", localized!(
        "экспортируйте таблицу ещё раз и не меняйте её заголовки; столбец для оценок выбирает `--column НАЗВАНИЕ`",
        "export the sheet again and do not change its headers; `--column TITLE` selects the column for the marks")))]
    Sheet(#[from] SheetError),
    /// There is no such student.
    #[error("{}", localized!("нет студента {wanted}", "there is no student {wanted}"))]
    #[diagnostic(code(LR0903), help("{}", localized!("есть: {known}", "known students: {known}")))]
    NoStudent {
        /// The requested one.
        wanted: String,
        /// All folders of students.
        known: String,
    },
    /// Projects have to run in containers, but something is missing.
    #[error("{}", localized!("контейнеры недоступны: {}", "containers are not available: {}", .0.get(locale::lang())))]
    #[diagnostic(code(LR0904), help("{}", localized!(
        "запустите Docker или установите его с docker compose; проекты с Patroni можно проверить и с `--backend local`, но без сборки образов",
        "start Docker, or install it with docker compose; `--backend local` can grade projects with Patroni, but builds none of their images")))]
    NoContainers(Text),
    /// The engine's networks cannot get a filter.
    #[error("{}", localized!(
        "в Podman контейнерам работ были бы доступны службы этого компьютера",
        "with Podman, the containers of submissions could reach this computer's services"))]
    #[diagnostic(code(LR0908), help("{}", localized!(
        "проверяйте работы в Docker; если вы им доверяете, добавьте --trust",
        "grade with Docker; if you trust the submissions, add --trust")))]
    Unconfined,
    /// The folder for the results cannot be written.
    #[error("{0}")]
    #[diagnostic(code(LR0306), help("{}", localized!(
        "освободите место или разрешите запись и повторите команду: готовые результаты сохранятся; либо укажите другую папку: --to ПАПКА",
        "free some space or make the folder writable, and repeat the command, which keeps finished results; or use another folder: --to DIR")))]
    Unwritable(Text),
    /// The results of different courses cannot be merged.
    #[error("{}", localized!("{} — не папка с результатами `labrun grade`", "{} is not a folder with results of `labrun grade`", .0.display()))]
    #[diagnostic(code(LR0905), help("{}", localized!(
        "укажите папки, которые созданы с `--partition`", "use the folders that were created with `--partition`")))]
    NoResults(PathBuf),
    /// The instructor's points cannot be used.
    #[error("{}", localized!("не удалось использовать {}: {why}", "cannot use {}: {why}", path.display()))]
    #[diagnostic(code(LR0906), help("{}", localized!(
        "исправьте файл и повторите команду; результаты запусков сохранены",
        "correct the file and repeat the command; the results of the runs are kept")))]
    Points {
        /// The file.
        path: PathBuf,
        /// Why not.
        why: String,
    },
    /// A stored mark is damaged, or has another format.
    #[error("{}", localized!("не удалось прочитать оценку в {}: {why}", "cannot read the mark in {}: {why}", path.display()))]
    #[diagnostic(code(LR0909), help("{}", localized!(
        "восстановите файл или возьмите версию labrun, которая его записала; если его удалить, labrun создаст его заново, и оценка может измениться",
        "restore the file, or use the version of labrun that wrote it; if you delete it, labrun makes it anew, and the mark can change")))]
    UnreadableMark {
        /// The file.
        path: PathBuf,
        /// Why not.
        why: Text,
    },
    /// The variables of a Slurm array do not say which part to grade.
    #[error("{}", localized!(
        "непонятно, какую часть работ проверяет задача {} массива Slurm: похоже, это не весь массив",
        "it is not clear which part of the submissions task {} of the Slurm array grades: this does not look like the whole array",
        .0))]
    #[diagnostic(code(LR0907), help("{}", localized!(
        "укажите часть и число всех частей, например `--partition $SLURM_ARRAY_TASK_ID/10`",
        "name the part and the number of all parts, for example `--partition $SLURM_ARRAY_TASK_ID/10`")))]
    UnknownPartition(usize),
    /// A student's own project cannot be checked.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Check(#[from] CheckError),
    /// A lab cannot be tested with this solution.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Solution(#[from] WrongSolution),
    /// The lab is not valid.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Lab(#[from] LabError),
    /// The folder is in use, for example.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Deploy(#[from] DeployError),
    /// A file cannot be written.
    #[error(transparent)]
    #[diagnostic(transparent)]
    File(#[from] FileError),
    /// A file cannot be written.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Report(#[from] ReportError),
}

/// The solution does not get all points, so a lost point would say nothing about a change.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
#[error("{}", localized!("решение не получает всех баллов: {}", "the solution does not get all points: {}", .0.get(locale::lang())))]
#[diagnostic(code(LR0914), help("{}", localized!(
    "причину покажет `labrun check РЕШЕНИЕ --lab ЛАБОРАТОРНАЯ`", "`labrun check SOLUTION --lab LAB` shows why")))]
pub struct WrongSolution(pub(crate) Text);

impl GradeError {
    /// The error with the advice for `labrun grade`. That of other commands is about `--output` and about reports.
    pub fn with_advice_for_results(self) -> GradeError {
        match self {
            GradeError::Report(error @ ReportError::Unwritable { .. }) => GradeError::Unwritable(Text::of(error)),
            GradeError::Deploy(error @ DeployError::Disk(_)) => GradeError::Unwritable(Text::of(error)),
            error => error,
        }
    }
}
