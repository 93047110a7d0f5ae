//! The languages, and the one in which texts are displayed now.

use std::cell::Cell;
use std::sync::OnceLock;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A language of reports and questions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Lang {
    /// Russian.
    Ru,
    /// English.
    En,
}

impl Lang {
    /// The two-letter code, as in `report.ru.md` and in templates.
    pub fn code(self) -> &'static str {
        match self {
            Lang::Ru => "ru",
            Lang::En => "en",
        }
    }
}

static OF_USER: OnceLock<Lang> = OnceLock::new();

thread_local! {
    /// The language while [`within`] creates a text.
    static TEMPORARY: Cell<Option<Lang>> = const { Cell::new(None) };
}

/// The language in which texts are displayed: the user's, except in [`within`].
pub fn lang() -> Lang {
    TEMPORARY.get().or(OF_USER.get().copied()).unwrap_or(Lang::En)
}

/// Chooses the user's language, once for the process.
pub fn set(lang: Lang) {
    OF_USER.get_or_init(|| lang);
}

/// The text, or another result, that `message` creates in this language.
pub fn within<T>(lang: Lang, message: impl FnOnce() -> T) -> T {
    let before = TEMPORARY.replace(Some(lang));
    let text = message();
    TEMPORARY.set(before);
    text
}
