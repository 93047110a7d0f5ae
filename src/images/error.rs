//! The errors of building images, each with a remedy.

use std::path::PathBuf;

use labrun_engine::EngineError;
use labrun_lab::{Text, localized};
use labrun_operation::file_error::{FileAct, FileError};

/// An error of building, listing or removing images.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum ImageError {
    /// The program that builds the base system is missing.
    #[error("{}", localized!(
        "не установлена программа mmdebstrap, а она нужна, чтобы создать базовую систему для образов", 
        "mmdebstrap is not installed; it is needed to build the base system of the images"))]
    #[diagnostic(code(LR0851), help("{}", localized!("установите её: apt-get install mmdebstrap", 
        "install it: apt-get install mmdebstrap")))]
    NoTool,
    /// The user is not root and cannot use user namespaces.
    #[error("{}", localized!("этот пользователь не может создать базовую систему: {why}", 
        "this user cannot build the base system: {why}"))]
    #[diagnostic(code(LR0852), help("{}", localized!(
        "запустите команду от имени root (sudo labrun images build) или разрешите пользовательские пространства имён: \
         {allow}", 
        "run it as root (sudo labrun images build), or allow user namespaces: {allow}")))]
    NoRight {
        /// The missing permission.
        why: Text,
        /// The command that grants it.
        allow: String,
    },
    /// mmdebstrap failed.
    #[error("{}", localized!("не удалось создать базовую систему: mmdebstrap завершился ({ended})", 
        "building the base system failed: mmdebstrap ended with {ended}"))]
    #[diagnostic(code(LR0853), help("{}", localized!("последние строки его вывода:\n{last}", 
        "the last lines of its output:\n{last}")))]
    Bootstrap {
        /// Its exit status.
        ended: String,
        /// The last lines that it printed.
        last: String,
    },
    /// The engine failed to build an image.
    #[error("{}", localized!("не удалось собрать {image}: {why}", "building {image} failed: {why}"))]
    #[diagnostic(code(LR0854), help("{}", localized!("последние строки сборки:\n{last}", 
        "the last lines of the build:\n{last}")))]
    Build {
        /// The image.
        image: String,
        /// The engine's error message.
        why: Text,
        /// The last lines that the build printed.
        last: String,
    },
    /// An image with this name exists that labrun did not build.
    #[error("{}", localized!("образ {image} уже есть, и собрал его не labrun", 
        "the image {image} already exists, and labrun did not build it"))]
    #[diagnostic(
        code(LR0855),
        help(
            "{}", localized!(
                "если это официальный образ, замена не нужна. Чтобы всё же заменить его, добавьте --force", "if it is the official image, no replacement is needed. To replace it anyway, add --force"
        ))
    )]
    Foreign {
        /// The image.
        image: String,
    },
    /// A container uses an image that should be removed.
    #[error("{}", localized!("образ {image} используется: {why}", "{image} is in use: {why}"))]
    #[diagnostic(
        code(LR0856),
        help("{}", localized!(
            "удалите контейнеры, которые его используют (docker ps --all --filter ancestor={image}), и повторите \
             команду", 
            "remove the containers that use it (docker ps --all --filter ancestor={image}), then try again"))
    )]
    InUse {
        /// The image.
        image: String,
        /// The engine's error message.
        why: Text,
    },
    /// The engine's machine has another architecture.
    #[error(
        "{}", localized!(
            "контейнерный движок работает на {engine}, а эта машина — {here}, поэтому базовая система там не \
             запустится", 
            "the container engine runs on {engine}, but this machine is {here}, so the base system would not run there"
    ))]
    #[diagnostic(
        code(LR0857),
        help("{}", localized!(
            "запустите `labrun images build` на машине с той же архитектурой, что у движка, и задайте DOCKER_HOST", 
            "run `labrun images build` on a machine with the engine's architecture, with DOCKER_HOST set"))
    )]
    Architecture {
        /// The engine's.
        engine: String,
        /// This machine's.
        here: String,
    },
    /// Interrupted by the user.
    #[error("{}", localized!("прервано", "interrupted"))]
    #[diagnostic(code(LR0316), help("{}", localized!("готовые образы сохранены; чтобы продолжить: labrun images build", "finished images are kept; to continue: labrun images build")))]
    Interrupted,
    /// A file or folder could not be read or written.
    #[error(transparent)]
    #[diagnostic(transparent)]
    File(#[from] FileError),
    /// The engine.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Engine(#[from] EngineError),
}

impl ImageError {
    /// For `map_err`: an error that names the operation and the path.
    pub fn io(what: FileAct, path: impl Into<PathBuf>) -> impl FnOnce(std::io::Error) -> ImageError {
        FileError::of(what, path)
    }
}
