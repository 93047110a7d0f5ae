//! Names in messages: suggestions for misspelled names, and lists of available names. The work per message is limited,
//! so that files with many mistakes and names are still checked in linear time.

use labrun_locale::{Text, text};

/// The maximum number of names to compare for a message.
pub const CONSIDERED: usize = 200;
/// The maximum number of names in a message.
const LISTED: usize = 50;
/// The maximum length in bytes of a name to compare.
const LONGEST: usize = 200;

/// The name that is most similar to `given`, for `did you mean`. `None` if no name is similar.
pub fn nearest<'a>(given: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    if given.len() > LONGEST {
        return None;
    }
    let (given, length) = (given.to_lowercase(), given.chars().count());
    let allowed = |name: &str| 1 + name.chars().count().min(length) / 3;
    known
        .into_iter()
        .take(CONSIDERED)
        .filter(|name| name.len() <= LONGEST && name.chars().count().abs_diff(length) <= allowed(name))
        .map(|name| (strsim::damerau_levenshtein(&given, &name.to_lowercase()), name))
        .filter(|(distance, name)| *distance <= allowed(name))
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, name)| name)
}

/// The known name that `given` is a typing error of. Unlike [`nearest`], it is for names that can also be correct, so only
/// one or two letters may differ.
pub fn typo<'a>(given: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let length = given.chars().count();
    let distance = |name: &str| strsim::damerau_levenshtein(&given.to_lowercase(), &name.to_lowercase());
    let near = nearest(given, known)?;
    (distance(near) <= 2 && 3 * distance(near) <= length).then_some(near)
}

/// Suggests the name that [`nearest`] found.
pub fn did_you_mean(near: &str) -> Text {
    text!("возможно, имелось в виду `{near}`", "did you mean `{near}`?")
}

/// Formats names for a message: `` `a`, `b` ``. Long lists are shortened.
pub fn listed<'a>(names: impl IntoIterator<Item = &'a str>) -> Text {
    let mut names = names.into_iter();
    let shown = names.by_ref().take(LISTED).map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
    if names.next().is_some() { text!("{shown} и другие", "{shown} and more") } else { Text::Same(shown) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_similar_names_are_suggested() {
        assert_eq!(nearest("leadr", ["leader", "replica"]), Some("leader"));
        assert_eq!(nearest("Standby", ["sync_standby", "standby"]), Some("standby"));
        assert_eq!(nearest("zzz", ["leader", "replica"]), None);
    }

    #[test]
    fn names_with_several_other_letters_are_no_typing_errors() {
        assert_eq!(typo("writrs", ["writers", "readers"]), Some("writers"));
        assert_eq!(typo("one-restart", ["other-restart"]), None);
        assert_eq!(typo("proxy", ["proxy-1"]), None);
    }

    #[test]
    fn the_number_of_names_per_message_is_limited() {
        let names: Vec<String> = (0..100_000).map(|number| format!("name{number}")).collect();
        let looked = std::cell::Cell::new(0);
        let known = || names.iter().map(String::as_str).inspect(|_| looked.set(looked.get() + 1));
        assert_eq!(nearest("nam7", known()), Some("name7"));
        assert!(listed(known()).en().ends_with("`name49` and more"));
        assert_eq!(looked.get(), CONSIDERED + LISTED + 1);
        assert_eq!(nearest(&"x".repeat(100_000), known()), None);
    }
}
