//! The errors of a compose project's copy.

use labrun_lab::{Text, localized};
use labrun_topology::Plan;

/// Why the copy of a compose project cannot be planned or started.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum ProjectError {
    /// Compose has refused a command.
    #[error("{}", localized!("команда `docker compose {command}` завершилась с ошибкой", "`docker compose {command}` has failed"))]
    #[diagnostic(code(LR0821), help("{}", localized!("последние строки её вывода:\n{output}", "its output ends with:\n{output}")))]
    Compose {
        /// Its subcommand, such as `build`.
        command: String,
        /// The last lines that it printed.
        output: String,
    },
    /// The lab and the project contradict each other, or the project has no PostgreSQL.
    #[error("{why}")]
    #[diagnostic(code(LR0822), help("{help}"))]
    Mismatch {
        /// What does not fit.
        why: Text,
        /// The remedy.
        help: Text,
    },
    /// A service fails before any fault.
    #[error("{}", localized!("сервис {service} не запускается в копии проекта: {why}",
        "the service {service} does not start in the copy of the project: {why}"))]
    #[diagnostic(code(LR0823), help("{evidence}"))]
    NotStarted {
        /// Its name in the project.
        service: String,
        /// What was seen.
        why: Text,
        /// The end of its log, and the remedy.
        evidence: Text,
    },
    /// This machine has no route into a network without published ports.
    #[error("{}", localized!("копия проекта работает в закрытой сети, а сети этого движка отсюда недоступны",
        "the copy of the project runs in a closed network, and this engine's networks cannot be reached from here"))]
    #[diagnostic(code(LR0824), help("{}", localized!(
        "с Docker Desktop и с Docker без root запускайте labrun через скрипт ./labrun; удалённый движок и Podman не подходят",
        "with Docker Desktop or rootless Docker, run labrun through the launcher ./labrun; a remote engine and Podman do not work")))]
    OutOfReach,
}

impl ProjectError {
    pub(crate) fn masked(self, plan: &Plan) -> ProjectError {
        match self {
            ProjectError::Compose { command, output } => {
                ProjectError::Compose { command, output: plan.masked(&output) }
            }
            other => other,
        }
    }
}
