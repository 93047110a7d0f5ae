//! Why `labrun check` cannot grade a student's own project.

use std::path::PathBuf;

use labrun_lab::{Text, localized};
use labrun_operation::launched;

use crate::intake::unpack::UnpackError;

/// The command for a computer that has only Docker. PowerShell, bash and zsh understand it.
const IMAGE_COMMAND: &str =
    r#"docker run --rm -it -v /var/run/docker.sock:/var/run/docker.sock -v "${PWD}:/work" labrun check"#;

/// Why a project cannot be checked.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum CheckError {
    /// The engine, Docker or Compose is missing.
    #[error("{}", localized!("проект нельзя запустить: {}", "cannot start the project: {}", .0.get(labrun_lab::locale::lang())))]
    #[diagnostic(code(LR0910), help("{}", with_command(localized!("запустите Docker", "start Docker"), localized!(
        "Если labrun работает из образа, ему нужен сокет Docker, как в этой команде:",
        "If labrun runs from its image, it needs Docker's socket, as in this command:"))))]
    NoContainers(Text),
    /// The folder has no project.
    #[error("{}", localized!("в {} нет проекта compose", "there is no compose project in {}", .0.display()))]
    #[diagnostic(code(LR0911), help("{}", with_command(
        localized!("перейдите в папку с docker-compose.yml", "go to the folder with docker-compose.yml"),
        localized!("Если labrun работает из образа, подключите её к /work, как в этой команде:",
            "If labrun runs from its image, mount that folder at /work, as in this command:"))))]
    NoProject(PathBuf),
    /// The folder is too large, or a file cannot be read.
    #[error("{}", localized!("не удалось скопировать проект: {}", "cannot copy the project: {}", .0))]
    #[diagnostic(code(LR0912), help("{}", localized!(
        "оставьте в папке только те файлы, которые вы сдаёте", "keep only the files that you hand in in this folder")))]
    NotCopied(#[from] UnpackError),
    /// Another call checks this folder.
    #[error("{}", localized!("{} уже проверяет другая команда", "another command is already checking {}", .0.display()))]
    #[diagnostic(code(LR0913), help("{}", localized!("дождитесь её конца или прервите её", "wait until it ends, or interrupt it")))]
    Locked(PathBuf),
}

impl CheckError {
    /// The command with which the help ends. It is printed by itself, because messages are wrapped.
    pub fn command(&self) -> Option<&'static str> {
        let needs_mount = matches!(self, CheckError::NoContainers(_) | CheckError::NoProject(_));
        (needs_mount && launched::get().is_none()).then_some(IMAGE_COMMAND)
    }
}

/// The advice, and the sentence that introduces [`CheckError::command`]. The launcher mounts everything itself.
fn with_command(advice: String, introduction: String) -> String {
    if launched::get().is_some() { advice } else { format!("{advice}. {introduction}") }
}
