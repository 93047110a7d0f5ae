//! Texts in the languages of the reports.

use std::fmt;

use schemars::JsonSchema;
use serde::Deserialize;

use crate::Lang;

/// A text in both languages, or one text for both, such as a command or a name.
// It is not `Serialize`: see stored.rs.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize, JsonSchema)]
#[serde(untagged, deny_unknown_fields)]
pub enum Text {
    /// The same in every language.
    Same(String),
    /// One text for each language.
    Each {
        /// In Russian.
        ru: String,
        /// In English.
        en: String,
    },
}

impl Text {
    /// For two sentences that do not have the same arguments.
    pub fn new(ru: impl Into<String>, en: impl Into<String>) -> Text {
        Text::Each { ru: ru.into(), en: en.into() }
    }

    /// What a function displays in each language.
    pub fn each(text: impl Fn(Lang) -> String) -> Text {
        let [ru, en] = [Lang::Ru, Lang::En].map(|lang| crate::within(lang, || text(lang)));
        if ru == en { Text::Same(en) } else { Text::Each { ru, en } }
    }

    /// A value, such as an error, as it is displayed in each language.
    pub fn of(value: impl fmt::Display) -> Text {
        Text::each(|_| value.to_string())
    }

    /// Several texts with a separator between them.
    pub fn join(texts: &[Text], separator: &str) -> Text {
        Text::each(|lang| Vec::from_iter(texts.iter().map(|text| text.get(lang))).join(separator))
    }

    /// The English text: for stored fields that have one language, and for searching in it.
    pub fn en(&self) -> &str {
        self.get(Lang::En)
    }

    /// Whether there is no text.
    pub fn is_empty(&self) -> bool {
        self.en().is_empty()
    }

    /// The text in `lang`.
    pub fn get(&self, lang: Lang) -> &str {
        match (self, lang) {
            (Text::Same(text), _) => text,
            (Text::Each { ru, .. }, Lang::Ru) => ru,
            (Text::Each { en, .. }, Lang::En) => en,
        }
    }
}

impl Default for Text {
    fn default() -> Self {
        Text::Same(String::new())
    }
}

/// Only for a text without words of labrun, such as a name or the output of a program.
impl From<&str> for Text {
    fn from(text: &str) -> Text {
        Text::Same(text.to_owned())
    }
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.get(crate::lang()))
    }
}

impl From<&Text> for Text {
    fn from(text: &Text) -> Text {
        text.clone()
    }
}

/// So it keeps both languages inside the errors of other libraries, such as `io::Error`.
impl std::error::Error for Text {}

impl FromIterator<Text> for Text {
    fn from_iter<I: IntoIterator<Item = Text>>(texts: I) -> Text {
        Text::join(&Vec::from_iter(texts), "")
    }
}

/// For tests, which expect English.
impl PartialEq<&str> for Text {
    fn eq(&self, english: &&str) -> bool {
        self.en() == *english
    }
}
