//! The grammars of the files that other programs validate. `tests/linted` compares them with those programs.

pub(crate) mod compose;
pub(crate) mod haproxy;

use crate::problem::Problem;
use labrun_locale::{Text, text};

pub(crate) fn rejected_by_compose(reason: &Text) -> Problem {
    Problem::new(text!("Compose отвергает проект: {reason}", "Compose rejects the project: {reason}"))
}

pub(crate) fn rejected_by_haproxy(reason: &Text) -> Problem {
    Problem::new(text!("HAProxy не запустится: {reason}", "HAProxy does not start: {reason}"))
}

/// For a word that the tables lack, if the project may use a later version than `program`.
pub(crate) fn rejected_unless_newer(program: &str, reason: &Text) -> Problem {
    let message = text!(
        "{program} этого не примет, но более новая версия может: {reason}",
        "{program} rejects this, but a newer version may accept it: {reason}"
    );
    Problem::new(message).doubtful()
}

pub(crate) fn rejected_by_builder(reason: &Text) -> Problem {
    Problem::new(text!("образ не собирается: {reason}", "the image cannot be built: {reason}"))
}
