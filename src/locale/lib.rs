//! Messages in both languages, and the language in which they are printed.
//!
//! A message that is stored or passed on is a [`Text`], made by [`text!`]. It gets its language only when it is
//! displayed: the user's, which the command line chooses once with [`set`], or that of a page, with [`within`]. Tests get
//! English.

pub mod encoding;
mod language;
mod stored;
mod text;

pub use language::{Lang, lang, set, within};
pub use stored::{Bilingual, Texts, bilingual, in_english, list_in_english};
pub use text::Text;

/// A [`Text`]: `text!("узел {} остановлен", "node {} is stopped", name)`. Both formats have the same arguments, and can
/// contain the names of variables. One format is enough if it has no words: `text!("{node}: {error}")`. The arguments are
/// evaluated for each language, so texts and errors among them appear in that language.
#[macro_export]
macro_rules! text {
    ($ru:literal, $en:literal $(, $value:expr)* $(,)?) => {
        $crate::Text::each(|_| $crate::localized!($ru, $en $(, $value)*))
    };
    ($format:literal $(, $value:expr)* $(,)?) => {
        $crate::Text::each(|_| format!($format $(, $value)*))
    };
}

/// What [`text!`] displays. It is for code that prints at once, such as a command or an error's `Display`.
#[macro_export]
macro_rules! localized {
    ($ru:literal, $en:literal $(, $value:expr)* $(,)?) => {
        match $crate::lang() {
            $crate::Lang::Ru => format!($ru $(, $value)*),
            $crate::Lang::En => format!($en $(, $value)*),
        }
    };
}

/// A number with its noun: `5 ошибок` or `5 errors`. Russian has a form for 1, for 2 and for 5; English for 1 and for 2.
pub fn counted(count: usize, ru: [&str; 3], en: [&str; 2]) -> Text {
    let form = |lang| plural_form(count as u64, lang);
    Text::new(format!("{count} {}", ru[form(Lang::Ru)]), format!("{count} {}", en[form(Lang::En)]))
}

/// The plural form of a noun after a number, according to CLDR: English has the forms 0 (one) and 1 (other), Russian 0
/// (one), 1 (few) and 2 (many).
pub fn plural_form(n: u64, lang: Lang) -> usize {
    match (lang, n % 10, n % 100) {
        (Lang::En, _, _) => usize::from(n != 1),
        (Lang::Ru, 1, tens) if tens != 11 => 0,
        (Lang::Ru, 2..=4, tens) if !(12..=14).contains(&tens) => 1,
        (Lang::Ru, _, _) => 2,
    }
}

/// A value as it is displayed in English: for the fields of a run that have one language, and that checks can read.
pub fn english(value: impl std::fmt::Display) -> String {
    within(Lang::En, || value.to_string())
}

/// The language that a user's environment selects: `LABRUN_LANG`, otherwise the locale for messages. Every language
/// except Russian means English.
pub fn of_environment(variable: impl Fn(&str) -> Option<String>) -> Lang {
    // The order of POSIX; an empty variable counts as not set.
    let names = ["LABRUN_LANG", "LC_ALL", "LC_MESSAGES", "LANG"];
    let value = names.into_iter().filter_map(variable).find(|value| !value.is_empty()).unwrap_or_default();
    let language = value.split(['_', '.', '@', '-']).next().unwrap_or_default();
    if language.eq_ignore_ascii_case("ru") { Lang::Ru } else { Lang::En }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_variable_that_is_set_selects_the_language() {
        let lang = |variables: &[(&str, &str)]| {
            of_environment(|name| Some(variables.iter().find(|(known, _)| *known == name)?.1.to_owned()))
        };
        assert_eq!(lang(&[]), Lang::En);
        assert_eq!(lang(&[("LANG", "ru_RU.UTF-8")]), Lang::Ru);
        assert_eq!(lang(&[("LANG", "ru_RU.UTF-8"), ("LC_ALL", "C")]), Lang::En);
        assert_eq!(lang(&[("LANG", "C.UTF-8"), ("LC_MESSAGES", "ru_RU"), ("LC_ALL", "")]), Lang::Ru);
        assert_eq!(lang(&[("LC_ALL", "en_US.UTF-8"), ("LABRUN_LANG", "ru")]), Lang::Ru);
        assert_eq!(lang(&[("LANG", "run")]), Lang::En);
    }

    #[test]
    fn the_noun_depends_on_the_number() {
        let errors = |count| counted(count, ["ошибка", "ошибки", "ошибок"], ["error", "errors"]);
        for (count, ru, en) in [
            (0, "0 ошибок", "0 errors"),
            (1, "1 ошибка", "1 error"),
            (3, "3 ошибки", "3 errors"),
            (11, "11 ошибок", "11 errors"),
            (21, "21 ошибка", "21 errors"),
            (112, "112 ошибок", "112 errors"),
        ] {
            assert_eq!(errors(count), Text::Each { ru: ru.to_owned(), en: en.to_owned() });
        }
    }

    #[test]
    fn a_stored_text_has_both_languages() {
        let node = "pg";
        let stopped = text!("узел {node} остановлен {}", "node {node} is stopped {}", 1);
        assert_eq!(stopped.to_string(), "node pg is stopped 1");
        let outer = within(Lang::En, || text!("2: {stopped}"));
        assert_eq!(outer, Text::new("2: узел pg остановлен 1", "2: node pg is stopped 1"));
        assert_eq!(text!("{node}"), Text::Same("pg".to_owned()));
    }
}
