//! What a rule consists of.

use labrun_locale::Lang;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;

/// A row of [`crate::RULES`].
#[derive(Debug)]
pub struct Rule {
    /// Its name, for `labrun explain` and `--ignore`.
    pub name: &'static str,
    /// Its published code, which other rules can have, too.
    pub code: Code,
    /// What the mistake prevents.
    pub effect: Effect,
    pub(crate) explanation: Explanation,
    pub(crate) example: Example,
    pub(crate) check: fn(&Context) -> Vec<Problem>,
}

/// What a mistake prevents, in the order in which a run gets there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// Compose rejects the project, or an image cannot be pulled or built.
    Build,
    /// A container or its server does not start.
    Start,
    /// The nodes do not form one cluster that can fail over.
    Replication,
    /// Clients do not reach the leader, or not only it.
    Routing,
    /// The cluster works, but not as intended, or not after every failure.
    Advice,
}

/// Why the mistake matters, in a few sentences of Markdown.
#[derive(Debug)]
pub(crate) struct Explanation {
    pub en: &'static str,
    pub ru: &'static str,
}

/// Lines of a file in `tests/projects/working/etcd`. The rule is silent with `right`, and not with `wrong` in its place.
#[derive(Debug)]
pub(crate) struct Example {
    pub file: &'static str,
    pub wrong: &'static str,
    pub right: &'static str,
    /// The changes that the project needs first.
    #[cfg_attr(not(test), expect(dead_code, reason = "only the tests build the project"))]
    pub setup: &'static [Edit],
}

/// A file, a text in it, and its replacement. An empty text stands for the end of the file, and its name renames it.
pub(crate) type Edit = (&'static str, &'static str, &'static str);

impl Rule {
    /// Why the mistake matters, in Markdown.
    pub fn explanation(&self, lang: Lang) -> &'static str {
        match lang {
            Lang::En => self.explanation.en,
            Lang::Ru => self.explanation.ru,
        }
    }
}
