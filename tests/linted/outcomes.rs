//! The stored outcomes.

use std::collections::BTreeMap;
use std::fs;

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/linted/outcomes.txt");
/// The word for each outcome. Variants that their program accepts are not listed.
const WORDS: [(&str, Stage, bool); 3] =
    [("rejected", Stage::Program, false), ("works", Stage::Containers, true), ("fails", Stage::Containers, false)];

/// Who judged a variant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// The program that reads the changed file.
    Program,
    /// A run in containers.
    Containers,
}

#[derive(Default)]
pub struct Outcomes {
    /// The number of all variants.
    pub variants: usize,
    passed: BTreeMap<(Stage, String), bool>,
}

impl Outcomes {
    pub fn read() -> Outcomes {
        let mut outcomes = Outcomes::default();
        for (word, rest) in fs::read_to_string(PATH).unwrap().lines().filter_map(|line| line.split_once(' ')) {
            match WORDS.iter().find(|(known, ..)| *known == word) {
                Some((_, stage, passed)) => drop(outcomes.passed.insert((*stage, rest.to_owned()), *passed)),
                None if word == "variants" => outcomes.variants = rest.parse().unwrap(),
                None => assert_eq!(word, "#"),
            }
        }
        outcomes
    }

    pub fn get(&self, stage: Stage, name: &str) -> Option<bool> {
        self.passed.get(&(stage, name.to_owned())).copied()
    }

    /// Compares the outcomes of a stage with the stored ones, or replaces those. A variant for which `is_complete`
    /// holds has no outcome unless it is in `actual`.
    pub fn compare(stage: Stage, actual: &[(&str, bool)], is_complete: impl Fn(&str) -> bool) {
        // Several tests may write their outcomes at the same time.
        let lock = fs::File::open(PATH).unwrap();
        lock.lock().unwrap();
        let mut stored = Outcomes::read();
        if std::env::var_os("LABRUN_WRITE_OUTCOMES").is_some() {
            stored.passed.retain(|(own, name), _| *own != stage || !is_complete(name));
            stored.passed.extend(actual.iter().map(|(name, passed)| ((stage, (*name).to_owned()), *passed)));
            return stored.write();
        }
        let different: Vec<_> =
            actual.iter().filter(|(name, passed)| stored.get(stage, name) != Some(*passed)).collect();
        assert!(different.is_empty(), "these outcomes are not the stored ones: {different:?}");
        let expected = stored.passed.keys().filter(|(own, name)| *own == stage && is_complete(name));
        let absent: Vec<_> = expected.filter(|(_, name)| !actual.iter().any(|(seen, _)| seen == name)).collect();
        assert!(absent.is_empty(), "these stored outcomes did not occur: {absent:?}");
    }

    fn write(&self) {
        let mut text =
            format!("# Written by the tests in this folder; see mod.rs.\nvariants {}\n", super::variants::all().len());
        for ((stage, name), passed) in &self.passed {
            let (word, ..) = WORDS.iter().find(|(_, own, result)| (own, result) == (stage, passed)).unwrap();
            text += &format!("{word} {name}\n");
        }
        fs::write(PATH, text).unwrap();
    }
}
