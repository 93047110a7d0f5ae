//! Why a plan cannot be created.

use std::path::PathBuf;

use labrun_lab::kinds::TemplateError;
use labrun_lab::{Text, localized};

/// Why a plan cannot be created.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, miette::Diagnostic)]
pub enum PlanError {
    /// A published port would be larger than 65535.
    #[error("{}", localized!("{node} должен публиковать порт {port}, а наибольший порт — 65535", 
        "{node} would publish port {port}, but the largest port is 65535"))]
    #[diagnostic(code(LR0201), help("{}", localized!("уменьшите --port-offset", "use a smaller --port-offset")))]
    NoSuchPort {
        /// The node.
        node: String,
        /// The port.
        port: u32,
    },
    /// A template cannot be rendered.
    #[error("{template}: {why}")]
    #[diagnostic(code(LR0202), help("{}", localized!(
        "исправьте шаблон в папке лабораторной или удалите его, чтобы использовать встроенный", 
        "correct the template in the lab's folder, or remove it to use the built-in one")))]
    Template {
        /// The template.
        template: String,
        /// Why not.
        why: Text,
    },
    /// The nodes' dependencies form a cycle.
    #[error("{}", localized!("зависимости узлов образуют цикл: {circle}", 
        "the dependencies of the nodes form a cycle: {circle}"))]
    #[diagnostic(code(LR0203))]
    Circle {
        /// `a -> b -> a`.
        circle: String,
    },
    /// The configuration files cannot contain the folder's path.
    #[error("{}", localized!("путь {} нельзя записать в файлы конфигурации узлов",
        "the configuration files of the nodes cannot contain the path {}", dir.display()))]
    #[diagnostic(code(LR0204), help("{}", localized!(
        "выберите папку, в пути к которой нет переводов строк, кавычек и обратных косых черт",
        "use an output folder whose path has no line breaks, quotes or backslashes")))]
    Folder {
        /// The folder.
        dir: PathBuf,
    },
    /// The lab does not say how to run some of its services.
    #[error("{}", localized!("запустить {nodes} нельзя: лабораторная задаёт только порты, а такие сервисы приносят студенты",
        "{nodes} cannot be started: the lab has only the ports, because students bring such services"))]
    #[diagnostic(code(LR0205), help("{}", localized!(
        "проверьте проект: labrun check ПАПКА --lab {lab}; чтобы запускать саму лабораторную, добавьте `program`, `image` или `build`",
        "check a project with `labrun check DIR --lab {lab}`; to run the lab itself, add `program`, `image` or `build`")))]
    OnlyPorts {
        /// The services.
        nodes: Text,
        /// The lab as the user has named it.
        lab: String,
    },
    /// The lab works only while labrun runs it.
    #[error("{}", localized!("лабораторную с `{key}` нельзя экспортировать: без labrun она не работает",
        "a lab with `{key}` cannot be exported, because it does not work without labrun"))]
    #[diagnostic(code(LR0206), help("{}", localized!("запустите её командой labrun deploy", "start it with labrun deploy")))]
    NeedsLabrun {
        /// What it has.
        key: &'static str,
    },
}

impl From<TemplateError> for PlanError {
    fn from(TemplateError { template, why }: TemplateError) -> PlanError {
        PlanError::Template { template, why }
    }
}
