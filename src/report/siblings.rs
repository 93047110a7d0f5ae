//! Finds the files that a report shows only by their differences from an earlier file.

use std::collections::BTreeMap;

use serde::Serialize;
use similar::{Algorithm, DiffTag, capture_diff_slices};

use labrun_topology::ConfigFile;

/// A shorter file is easier to read than its differences, and a longer one takes too long to compare.
const LINES: std::ops::RangeInclusive<usize> = 15..=1_000;

/// An earlier file that is nearly the same.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Sibling {
    path: String,
    differences: String,
}

/// The siblings of these files, by their path.
pub fn of(files: &[&ConfigFile]) -> BTreeMap<String, Sibling> {
    let (mut whole, mut siblings) = (Vec::<&ConfigFile>::new(), BTreeMap::new());
    for file in files.iter().filter(|file| LINES.contains(&file.content.lines().count())) {
        let others = whole.iter().filter(|other| other.path != file.path);
        match others.filter_map(|other| sibling(other, file)).min_by_key(|found| found.differences.len()) {
            Some(found) => drop(siblings.insert(file.path.clone(), found)),
            None => whole.push(file),
        }
    }
    siblings
}

fn sibling(earlier: &ConfigFile, file: &ConfigFile) -> Option<Sibling> {
    let [old, new] = [earlier, file].map(|file| Vec::from_iter(file.content.lines()));
    let mut differences = String::new();
    for change in capture_diff_slices(Algorithm::Myers, &old, &new).iter().filter(|it| it.tag() != DiffTag::Equal) {
        differences.extend(old[change.old_range()].iter().map(|line| format!("-{line}\n")));
        differences.extend(new[change.new_range()].iter().map(|line| format!("+{line}\n")));
    }
    (differences.lines().count() * 2 <= new.len()).then(|| Sibling { path: earlier.path.clone(), differences })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_that_is_nearly_an_earlier_one_has_a_sibling() {
        let file = |path: &str, changed: usize| {
            let line = |number| format!("{}{number}\n", if number < changed { path } else { "" });
            ConfigFile { path: path.to_owned(), content: (0..20).map(line).collect(), secret: false }
        };
        let found = of(&[&file("a", 1), &file("b", 1), &file("c", 6), &file("a", 1)]);
        let expected = Sibling { path: "a".to_owned(), differences: "-a0\n+b0\n".to_owned() };
        assert_eq!(found, BTreeMap::from([("b".to_owned(), expected)]));
    }
}
