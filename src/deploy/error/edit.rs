//! The errors of an edited lab.

use labrun_lab::{Text, localized};

/// Why an edit is not in effect.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum EditError {
    /// The checks would run on another topology than the lab describes.
    #[error("{}", localized!("топология лабораторной отличается от развёрнутой:\n{differences}",
        "the lab's topology differs from the deployed one:\n{differences}"))]
    #[diagnostic(code(LR0324), help("{help}"))]
    NotApplied {
        /// The differences, one per line.
        differences: Text,
        /// The command that applies them.
        help: Text,
    },
    /// PostgreSQL or the agents would not accept a setting.
    #[error("{setting}: {why}")]
    #[diagnostic(code(LR0325), help("{}", localized!("ничего не изменено; исправьте эту настройку в {lab}",
        "nothing was changed; correct this setting in {lab}")))]
    Rejected {
        /// Its name.
        setting: String,
        /// What is wrong.
        why: Text,
        /// The lab's file.
        lab: String,
    },
    /// A step has failed.
    #[error("{}", localized!("правка применена не до конца: {why}", "the edit was not applied completely: {why}"))]
    #[diagnostic(code(LR0326), help("{}\n{evidence}", localized!(
        "исправьте лабораторную или отмените правку, затем выполните: {command}",
        "correct the lab or undo the edit, then run: {command}")))]
    Failed {
        /// What has failed.
        why: Text,
        /// The log of its node, or other help.
        evidence: Text,
        /// The command that deploys the lab.
        command: String,
    },
}
