//! Why the launcher does not run a command.

use std::path::PathBuf;

use labrun_deploy::DeployError;
use labrun_lab::{Text, localized};

/// Why the launcher does not run a command.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum LauncherError {
    /// A path of the command line cannot be mounted.
    #[error("{}", localized!("контейнер не может получить доступ к {path}: {why}", "a container cannot be given {path}: {why}"))]
    #[diagnostic(code(LR0951), help("{}", localized!(
        "работайте в своей папке, например внутри домашней", "work in a folder that belongs to you, such as one in your home folder")))]
    Unmountable {
        /// The path.
        path: String,
        /// Why not.
        why: Text,
    },
    /// The deployment's container was started without a folder that the command needs.
    #[error("{}", localized!("контейнер развёртывания {deployment} не видит {}", "the container of {deployment} does not see {}", path.display()))]
    #[diagnostic(code(LR0952), help("{}", localized!("скопируйте эти файлы в {}", "copy these files into {}", visible.display())))]
    OutOfSight {
        /// The deployment.
        deployment: String,
        /// What it does not see.
        path: PathBuf,
        /// A folder that it sees.
        visible: PathBuf,
    },
    /// Docker has too little memory for the lab.
    #[error("{}", localized!(
        "у Docker свободно {free_mib} МиБ памяти, а лабораторной нужно {needed_mib}",
        "Docker has {free_mib} MiB of free memory, and the lab needs {needed_mib}"))]
    #[diagnostic(code(LR0953), help("{}", localized!(
        "остановите другие контейнеры или выделите Docker больше памяти: в Docker Desktop — в Settings > Resources, с WSL 2 — параметром memory= в .wslconfig",
        "stop other containers, or give Docker more memory: in Docker Desktop under Settings > Resources, with WSL 2 as memory= in .wslconfig")))]
    TooLittleMemory {
        /// What is free, with swap.
        free_mib: u64,
        /// What the lab needs.
        needed_mib: u64,
    },
    /// The command does not work through the launcher.
    #[error("{why}")]
    #[diagnostic(code(LR0954), help("{remedy}"))]
    Unsupported {
        /// What does not work.
        why: Text,
        /// What to do instead.
        remedy: Text,
    },
    /// Docker or one of the launcher's containers failed.
    #[error("{}", localized!("не удалось {what}: {why}", "cannot {what}: {why}"))]
    #[diagnostic(code(LR0955), help("{}", localized!(
        "это сообщение Docker или системы; устраните названную в нём причину и повторите команду",
        "this is the message of Docker or of the system; remove the cause that it names, and repeat the command")))]
    Failed {
        /// What was tried.
        what: Text,
        /// The message of Docker or of the system.
        why: String,
    },
    /// The deployment's own errors.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Deploy(#[from] DeployError),
}

impl LauncherError {
    /// For `map_err`: an error that names the failed operation.
    pub fn failed<E: std::fmt::Display>(what: Text) -> impl FnOnce(E) -> LauncherError {
        move |error| LauncherError::Failed { what, why: error.to_string() }
    }
}
