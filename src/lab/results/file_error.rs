//! An error in a file, with what the server's message does not say.

use super::prelude::*;

/// An item of the field `errors`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileError {
    /// The line to which PostgreSQL points, or else the first line of the statement.
    pub line: usize,
    /// The last line of the statement, which psql names.
    #[serde(default)]
    pub last_line: usize,
    /// The SQLSTATE, if the error is from PostgreSQL.
    pub sqlstate: Option<String>,
    /// The message.
    pub error: String,
    /// Why it may have worked for its author.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<ErrorCause>,
}

/// Why a statement that may have worked for its author fails here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum ErrorCause {
    /// Graphical clients run the selected text, so they need no semicolons.
    Semicolon {
        /// The line before which a semicolon is missing.
        next_line: usize,
    },
    /// A later version of PostgreSQL has such a feature.
    Version {
        /// The version of PostgreSQL that may be needed.
        since: u32,
        /// The server's version.
        server: u32,
    },
    /// The server lacks an extension.
    Extension,
    /// The server lacks a locale, such as one of Windows.
    Locale,
    /// The statement needs something that the lab's role was not allowed to create or to change.
    Rights,
    /// It has a character that looks like a space, or like nothing.
    Invisible {
        /// The number of the character in Unicode.
        code: u32,
    },
}

impl ErrorCause {
    /// Whether it lies in the lab's server, so that a person has to decide.
    pub fn is_in_server(self) -> bool {
        !matches!(self, ErrorCause::Semicolon { .. } | ErrorCause::Invisible { .. })
    }

    /// The cause in words.
    pub fn text(self) -> Text {
        match self {
            ErrorCause::Semicolon { next_line } => text!(
                "перед строкой {next_line} не хватает точки с запятой",
                "a semicolon is missing before line {next_line}"
            ),
            ErrorCause::Version { since, server } => text!(
                "возможно, нужен PostgreSQL {since}, а у сервера лабораторной версия {server}",
                "this may need PostgreSQL {since}, and the lab's server has version {server}"
            ),
            ErrorCause::Extension => text!(
                "возможно, на сервере лабораторной не хватает расширения",
                "the lab's server may lack an extension"
            ),
            ErrorCause::Rights => text!(
                "запросу нужно то, что роли лабораторной не разрешено создать или изменить",
                "the query needs something that the lab's role was not allowed to create or to change"
            ),
            ErrorCause::Invisible { code } => {
                let code = format!("U+{code:04X}");
                text!(
                    "в запросе есть невидимый символ {code}; наберите эту строку заново",
                    "the statement has the invisible character {code}; type that line again"
                )
            }
            ErrorCause::Locale => {
                text!("на сервере лабораторной нет такой локали", "the lab's server lacks that locale")
            }
        }
    }
}

impl FileError {
    /// Whether the server could not parse the statement.
    pub fn is_syntax_error(&self) -> bool {
        self.sqlstate.as_deref() == Some("42601")
    }

    /// The message with its cause.
    pub fn message(&self) -> Text {
        match self.cause {
            Some(cause) => text!("{} ({})", self.error, cause.text()),
            None => Text::Same(self.error.clone()),
        }
    }
}
