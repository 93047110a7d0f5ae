//! Why a Dockerfile is not built. The reasons quote nothing, because a value can come from a file that Git ignores.

use labrun_lab::{Text, text};

/// A line of a Dockerfile at which labrun stops.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Obstacle {
    pub line: usize,
    pub reason: Reason,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    UnknownInstruction,
    /// An instruction precedes the first `FROM`, or the wanted stage does not exist.
    NoStage,
    /// The engine would download an image from a server that the student may control.
    UnknownRegistry,
    /// The same for a file.
    UnknownServer,
    /// `ONBUILD`, also in a base image, adds instructions that labrun does not write itself.
    Triggers,
    /// It has no form for the legacy builder.
    OnlyBuildKit,
    TooLarge,
}

impl Reason {
    pub fn at(self, line: usize) -> Obstacle {
        Obstacle { line, reason: self }
    }

    /// Whether every builder fails, too. Otherwise the project may be right.
    pub fn is_mistake(self) -> bool {
        matches!(self, Reason::UnknownInstruction | Reason::NoStage)
    }

    pub fn text(self) -> Text {
        match self {
            Reason::UnknownInstruction => text!("такой инструкции нет", "there is no such instruction"),
            Reason::NoStage => {
                text!("нет строки `FROM`, с которой начинается сборка", "the `FROM` that begins the build is missing")
            }
            Reason::UnknownRegistry => text!(
                "образа нет в Docker, а его реестр неизвестен labrun и может вести на ваш компьютер",
                "Docker does not have the image, and its registry is unknown to labrun and could lead to your computer"
            ),
            Reason::UnknownServer => text!(
                "`ADD` скачивает с сервера, который неизвестен labrun и может вести на ваш компьютер",
                "`ADD` downloads from a server that is unknown to labrun and could lead to your computer"
            ),
            Reason::Triggers => text!(
                "`ONBUILD` здесь или в базовом образе добавляет шаги, которые labrun не может ограничить",
                "`ONBUILD`, here or in the base image, adds steps that labrun cannot confine"
            ),
            Reason::OnlyBuildKit => text!(
                "для этого нужен BuildKit, шагам которого доступны службы вашего компьютера",
                "this needs BuildKit, whose steps can reach the services of your computer"
            ),
            Reason::TooLarge => text!("Dockerfile слишком велик", "the Dockerfile is too large"),
        }
    }
}

/// Adds what the instructor can do.
pub fn with_trust_advice(why: &Text) -> Text {
    text!(
        "{why}; если вы доверяете этой работе, повторите команду с --trust",
        "{why}; if you trust this submission, repeat the command with --trust"
    )
}
