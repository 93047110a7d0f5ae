//! The errors of commands, and their exit codes.

use std::io::ErrorKind;
use std::process::ExitCode;

use super::{Globals, exit, output};
use labrun_attach::AttachError;
use labrun_deploy::DeployError;
use labrun_deploy::compose_copy::ProjectError;
use labrun_drill::DrillError;
use labrun_engine::EngineError;
use labrun_grade::GradeError;
use labrun_grade::check::CheckError;
use labrun_images::ImageError;
use labrun_lab::{Code, Diagnostic, LabError, localized};
use labrun_launcher::LauncherError;
use labrun_mutants::MutantError;
use labrun_observe::SqlError;
use labrun_record::recheck::RecheckError;
use labrun_report::ReportError;
use labrun_verify::VerifyError;

/// A command failed.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum CliError {
    /// A problem with nodes or deployments.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Deploy(#[from] DeployError),
    /// labrun cannot attach to a cluster.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Attach(#[from] AttachError),
    /// A drill did not start or did not restore the cluster, or a lab may not run on an attached cluster.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Drill(Box<DrillError>),
    /// The launcher does not run the command.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Launcher(#[from] LauncherError),
    /// The container engine.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Engine(#[from] EngineError),
    /// A problem with replacement images.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Images(#[from] ImageError),
    /// The lab is not valid.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Lab(#[from] LabError),
    /// A file or folder of labs cannot be read or written.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Finding(Box<Diagnostic>),
    /// The folder of a compose project cannot be read.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Lint(Box<Diagnostic>),
    /// There is no such error code.
    #[error("{}", localized!("нет кода ошибки {code}", "there is no error code {code}"))]
    #[diagnostic(code(LR0404))]
    UnknownCode {
        /// The code.
        code: String,
        /// What to do.
        #[help]
        help: String,
    },
    /// PostgreSQL rejected a statement.
    #[error("{0}")]
    #[diagnostic(code(LR0401))]
    Sql(SqlError),
    /// The server of a statement is not available, usually because of a failover.
    #[error("{}", localized!("{node} сейчас недоступен: {state} ({error})", 
        "{node} is not available: {state} ({error})"))]
    #[diagnostic(code(LR0410))]
    Unavailable {
        /// The node.
        node: String,
        /// The state of the cluster.
        state: String,
        /// The error of the connection.
        error: String,
        /// What to do.
        #[help]
        advice: String,
    },
    /// A setting of the dynamic configuration is not valid.
    #[error("{setting}: {why}")]
    #[diagnostic(code(LR0411))]
    BadSetting {
        /// The setting.
        setting: String,
        /// What is wrong.
        why: String,
        /// What to do.
        #[help]
        advice: Option<String>,
    },
    /// No agent returned the dynamic configuration.
    #[error("{}", localized!("не удалось прочитать динамическую конфигурацию: {}", "cannot read the dynamic configuration: {}", .0))]
    #[diagnostic(code(LR0412), help("{}", localized!("состояние узлов показывает labrun status", "show the state of the nodes: labrun status")))]
    NoConfig(String),
    /// An agent did not change the dynamic configuration.
    #[error("{}", localized!("динамическая конфигурация не изменена: {}", "the dynamic configuration was not changed: {}", .0))]
    #[diagnostic(code(LR0413), help("{}", localized!("состояние узлов показывает labrun status", "show the state of the nodes: labrun status")))]
    NotConfigured(String),
    /// No node has this role.
    #[error("{}", localized!("сейчас нет узла с ролью {role}{why}", "there is no {role}{why}"))]
    #[diagnostic(code(LR0402), help("{}", localized!("роли всех узлов показывает labrun status", 
        "show the roles of all nodes: labrun status")))]
    NoOne {
        /// The role.
        role: String,
        /// The reason with a leading `: `, or empty.
        why: String,
    },
    /// A command or a role needs PostgreSQL, which the lab does not have.
    #[error("{}", localized!("для `{what}` нужен PostgreSQL, а в {deployment} его нет",
        "`{what}` needs PostgreSQL, and {deployment} has none"))]
    #[diagnostic(code(LR0402), help("{}", localized!("все узлы показывает labrun status", "show all nodes: labrun status")))]
    NoPostgres {
        /// The command or the role.
        what: String,
        /// The deployment.
        deployment: String,
    },
    /// The node of a statement has no database.
    #[error("{}", localized!("на узле {node} нет базы данных: там работает {program}",
        "there is no database on {node}: it runs {program}"))]
    #[diagnostic(code(LR0402), help("{}", localized!("роли всех узлов показывает labrun status", 
        "show the roles of all nodes: labrun status")))]
    NoDatabase {
        /// The node.
        node: String,
        /// What runs on it.
        program: String,
    },
    /// Some faults are still in effect.
    #[error("{}", localized!("не удалось отменить сбои: {}", "some faults could not be undone: {}", .0))]
    #[diagnostic(
        code(LR0405),
        help("{}", localized!(
            "посмотрите на узел: labrun status; `labrun destroy` удаляет развёртывание вместе с данными и всеми сбоями", "check the node: labrun status; `labrun destroy` removes the deployment with its data and all faults"))
    )]
    NotHealed(String),
    /// A fault could not be injected.
    #[error("{}", localized!("не удалось вызвать сбой `{fault}`: {why}", "cannot inject `{fault}`: {why}"))]
    #[diagnostic(
        code(LR0406),
        help("{}", localized!(
                "что нужно для каждого сбоя, показывает labrun faults; отменить частично вызванный сбой: labrun heal",
                "list what each fault needs: labrun faults; undo a partly injected fault: labrun heal"))
    )]
    NoFault {
        /// The fault.
        fault: String,
        /// Why not.
        why: String,
    },
    /// A verification could not start, or its run could not be stored.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Verify(#[from] VerifyError),
    /// Step-by-step mode is not active.
    #[error("{}", localized!("для {} не начат пошаговый режим", "step-by-step mode is not active for {}", .0))]
    #[diagnostic(code(LR0407), help("{}", localized!("начать его: labrun step", "start it: labrun step")))]
    NoSession(String),
    /// The session of step-by-step mode rejected a request.
    #[error("{0}")]
    #[diagnostic(code(LR0408))]
    Refused(String),
    /// The session of step-by-step mode did not start, or it crashed.
    #[error("{}", localized!("пошаговый режим неожиданно закончился: {}", "step-by-step mode ended unexpectedly: {}", .0))]
    #[diagnostic(code(LR0409), help("{}", localized!(
        "отменить сбои, которые ещё действуют: labrun heal; начать заново: labrun step", "undo the faults that are still in effect: labrun heal; start again: labrun step")))]
    SessionFailed(String),
    /// A run cannot be evaluated again.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Recheck(#[from] RecheckError),
    /// A problem with a lab's mutants.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Mutants(#[from] MutantError),
    /// A course cannot be graded.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Grade(Box<GradeError>),
    /// A report could not be written.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Report(#[from] ReportError),
    /// The command could not read or write a stream or file.
    #[error("{}", localized!("не удалось {what}: {source}", "cannot {what}: {source}"))]
    #[diagnostic(code(LR0403))]
    Io {
        /// The operation that failed.
        what: String,
        /// Why not.
        source: std::io::Error,
    },
}

impl From<SqlError> for CliError {
    fn from(error: SqlError) -> Self {
        CliError::Sql(error)
    }
}

impl From<GradeError> for CliError {
    /// Errors that other commands have, too, keep their exit codes.
    fn from(error: GradeError) -> Self {
        match error {
            GradeError::Lab(error) => CliError::Lab(error),
            GradeError::Deploy(error) => CliError::Deploy(error),
            GradeError::Report(error) => CliError::Report(error),
            error => CliError::Grade(Box::new(error)),
        }
    }
}

impl From<DrillError> for CliError {
    /// Errors that other commands have, too, keep their exit codes.
    fn from(error: DrillError) -> Self {
        match error {
            DrillError::Attach(error) => CliError::Attach(error),
            DrillError::Lab(error) => CliError::Lab(error),
            error => CliError::Drill(Box::new(error)),
        }
    }
}

impl From<Diagnostic> for CliError {
    fn from(finding: Diagnostic) -> Self {
        CliError::Finding(Box::new(finding))
    }
}

impl CliError {
    /// The exit code.
    pub fn exit_code(&self) -> u8 {
        match self {
            CliError::Lab(_) => exit::USAGE,
            CliError::Finding(finding) if matches!(finding.code, Code::Unwritable | Code::Unreadable) => exit::FAILURE,
            CliError::Finding(_) | CliError::Lint(_) | CliError::UnknownCode { .. } => exit::USAGE,
            CliError::Sql(_) | CliError::Unavailable { .. } => exit::SQL,
            CliError::NoOne { .. }
            | CliError::NoPostgres { .. }
            | CliError::NoDatabase { .. }
            | CliError::Report(ReportError::NoRun { .. } | ReportError::NoLab { .. }) => exit::NOT_FOUND,
            CliError::Mutants(MutantError::Io { .. }) => exit::FAILURE,
            CliError::Mutants(_) => exit::USAGE,
            CliError::Grade(error) => match **error {
                GradeError::NoStudent { .. } | GradeError::None(_) | GradeError::NoResults(_) => exit::NOT_FOUND,
                GradeError::Sheet(_) | GradeError::Points { .. } | GradeError::UnknownPartition(_) => exit::USAGE,
                GradeError::Solution(_) | GradeError::Check(CheckError::NoProject(_)) => exit::USAGE,
                GradeError::Check(CheckError::Locked(_)) => exit::LOCKED,
                _ => exit::FAILURE,
            },
            CliError::Drill(error) => match **error {
                DrillError::Source { .. }
                | DrillError::Scope { .. }
                | DrillError::Impossible { .. }
                | DrillError::Option { .. } => exit::USAGE,
                DrillError::Busy { .. } => exit::LOCKED,
                DrillError::NotAgreed { .. } => exit::INCONCLUSIVE,
                _ => exit::FAILURE,
            },
            CliError::NoSession(_) => exit::NOT_FOUND,
            CliError::Refused(_) | CliError::BadSetting { .. } => exit::USAGE,
            CliError::NoConfig(_) | CliError::NotConfigured(_) => exit::FAILURE,
            CliError::NotHealed(_) | CliError::NoFault { .. } | CliError::SessionFailed(_) => exit::FAILURE,
            CliError::Verify(
                VerifyError::UnknownPart { .. } | VerifyError::CannotFault { .. } | VerifyError::CannotExec { .. },
            )
            | CliError::Report(ReportError::Template { .. } | ReportError::Unreadable { .. }) => exit::USAGE,
            CliError::Images(ImageError::Interrupted) => exit::INTERRUPTED,
            CliError::Engine(_) | CliError::Images(_) => exit::FAILURE,
            CliError::Recheck(RecheckError::NoHistory { .. }) => exit::INCONCLUSIVE,
            CliError::Verify(VerifyError::Store(_) | VerifyError::NotKept { .. })
            | CliError::Report(_)
            | CliError::Recheck(_) => exit::FAILURE,
            CliError::Io { source, .. } if source.kind() == ErrorKind::BrokenPipe => exit::OK,
            CliError::Io { .. } => exit::FAILURE,
            CliError::Deploy(error)
            | CliError::Launcher(LauncherError::Deploy(error))
            | CliError::Attach(AttachError::Deploy(error))
            | CliError::Verify(VerifyError::Deploy(error)) => of_deploy(error),
            CliError::Launcher(LauncherError::Unmountable { .. } | LauncherError::OutOfSight { .. }) => exit::USAGE,
            CliError::Launcher(_) => exit::FAILURE,
            CliError::Attach(AttachError::Engine(_)) => exit::FAILURE,
            CliError::Attach(AttachError::NotThere { .. } | AttachError::NoContainer { .. }) => exit::NOT_FOUND,
            CliError::Attach(_) => exit::USAGE,
        }
    }

    /// Prints the error on stderr, with `--json` also as JSON on stdout, and returns the exit code.
    pub fn report(self, globals: &Globals) -> ExitCode {
        let code = self.exit_code();
        // The reader of the output closed it, as `head` does. That is not an error.
        if matches!(&self, CliError::Io { source, .. } if source.kind() == ErrorKind::BrokenPipe) {
            return ExitCode::from(code);
        }
        let command = self.command();
        if globals.json {
            let _ = output::line(&self.json(globals).to_string());
        }
        output::message!("{:?}", globals.shown(self));
        if let Some(command) = command {
            output::message!("{command}");
        }
        ExitCode::from(code)
    }

    /// The complete `docker run` that the help ends with.
    fn command(&self) -> Option<&'static str> {
        let CliError::Grade(error) = self else { return None };
        let GradeError::Check(error) = &**error else { return None };
        error.command()
    }

    /// The error for `--json`.
    pub fn json(&self, globals: &Globals) -> serde_json::Value {
        let diagnostic: &dyn miette::Diagnostic = self;
        let text = |part: Option<Box<dyn std::fmt::Display + '_>>| part.map(|part| part.to_string());
        let mut error = serde_json::json!({
            "error": {
                "message": self.to_string(),
                "code": text(diagnostic.code()),
                "help": text(diagnostic.help()).map(|help| globals.suggest(&help)),
                "exit_code": self.exit_code(),
            }
        });
        if let CliError::Lab(lab) = self {
            error["error"]["diagnostics"] = serde_json::json!(lab.diagnostics);
        }
        if let Some(command) = self.command() {
            error["error"]["command"] = command.into();
        }
        error
    }
}

fn of_deploy(error: &DeployError) -> u8 {
    match error {
        DeployError::Locked { .. } => exit::LOCKED,
        DeployError::NoDeployment { .. } | DeployError::UnknownNode { .. } => exit::NOT_FOUND,
        DeployError::Several { .. }
        | DeployError::BadName { .. }
        | DeployError::UnnamedLab { .. }
        | DeployError::Project(ProjectError::Mismatch { .. })
        | DeployError::Plan(_) => exit::USAGE,
        DeployError::Edit(labrun_deploy::EditError::Rejected { .. }) => exit::USAGE,
        DeployError::Differs { .. } | DeployError::Edit(labrun_deploy::EditError::NotApplied { .. }) => exit::DIFFERS,
        DeployError::Mistake { .. } | DeployError::Project(ProjectError::NotStarted { .. }) => exit::CHECK_FAILED,
        DeployError::Interrupted { .. } => exit::INTERRUPTED,
        _ => exit::FAILURE,
    }
}
