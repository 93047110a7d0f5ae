//! Compares the names in a sheet with those in the names of files, from which systems have removed some characters.

use unicode_normalization::UnicodeNormalization;

/// Without accents, which macOS stores separately.
fn folded(name: &str) -> String {
    name.to_lowercase().nfd().filter(|letter| !matches!(letter, '\u{300}'..='\u{36f}' | '\'' | '’' | '`')).collect()
}

/// The words of a name in alphabetical order, because some systems write the family name first.
pub fn words(name: &str) -> Vec<String> {
    let mut words = words_in_order(name);
    words.sort();
    words
}

/// The words of a text in lower case and without accents.
pub fn words_in_order(text: &str) -> Vec<String> {
    let folded = folded(text);
    let words = folded.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    words.map(str::to_owned).collect()
}

/// Only the letters and digits of a name, as Canvas writes it: `ivanovaanna`.
pub fn compact(name: &str) -> String {
    folded(name).chars().filter(|letter| letter.is_alphanumeric()).collect()
}

/// Whether two names can be those of one person. One of them may have a further name, or the name of a team.
pub fn agree(first: &str, second: &str) -> bool {
    let (first_words, second_words) = (words(first), words(second));
    let is_part = |part: &[String], whole: &[String]| part.len() > 1 && part.iter().all(|word| whole.contains(word));
    let family_first = second.rsplit_once(' ').map(|(given, family)| compact(&format!("{family}{given}")));
    compact(first) == compact(second)
        || family_first == Some(compact(first))
        || is_part(&first_words, &second_words)
        || is_part(&second_words, &first_words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_agree_in_the_forms_that_systems_give_them() {
        for (file, sheet) in [
            ("Иванова Анна", "Анна Сергеевна Иванова"),
            ("Team 3-Bo ONeil", "Bo O'Neil"),
            ("leeanna", "Anna Lee"),
            ("Ays\u{327}e Dog\u{306}an", "Ayşe Doğan"),
            ("oneilbo", "O'Neil, Bo"),
            ("Андреи\u{306} Е\u{308}лкин", "Андрей Ёлкин"),
            ("Andre\u{301} Mu\u{308}ller", "André Müller"),
        ] {
            assert!(agree(file, sheet), "{file}");
        }
        for file in ["Анна", "Анна Петрова", "Команда Анна", "Иванова и Петров"]
        {
            assert!(!agree(file, "Анна Иванова"), "{file}");
        }
    }
}
