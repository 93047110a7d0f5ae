//! The names of the replacements in the engine. They take the official ones only on request, because every other project on the
//! machine would then be built on them.

use super::STAND_INS;
use super::list::{Known, known};
use labrun_engine::{Engine, EngineError};

/// What precedes the official name of a replacement by default.
const OWN_PREFIX: &str = "labrun/";

/// The prefix for the names that have a replacement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Names(String);

impl Names {
    /// The official names.
    pub fn official() -> Names {
        Names(String::new())
    }

    /// Those with `LABRUN_IMAGE_PREFIX`, or else with labrun's own prefix.
    pub fn prefixed() -> Names {
        Names::of_user().unwrap_or_else(|| Names(OWN_PREFIX.to_owned()))
    }

    pub(crate) fn of_user() -> Option<Names> {
        std::env::var("LABRUN_IMAGE_PREFIX").ok().filter(|prefix| !prefix.is_empty()).map(Names)
    }

    /// The name of an image.
    pub fn of(&self, image: &str) -> String {
        if has_replacement(image) { format!("{}{image}", self.0) } else { image.to_owned() }
    }
}

fn has_replacement(image: &str) -> bool {
    STAND_INS.iter().any(|one| one.image == image)
}

/// The image that a lab gets for a name: the one with the user's prefix, the original, or else labrun's replacement.
pub async fn name_in_engine(engine: &Engine, image: &str) -> Result<String, EngineError> {
    if let Some(names) = Names::of_user() {
        return Ok(names.of(image));
    }
    if !has_replacement(image) || known(engine, &Names::official(), image).await? == Known::Foreign {
        return Ok(image.to_owned());
    }
    let own = Names::prefixed();
    let is_built = matches!(known(engine, &own, image).await?, Known::Ours { .. });
    Ok(if is_built { own.of(image) } else { image.to_owned() })
}

#[cfg(test)]
#[test]
fn only_the_names_of_replacements_get_the_prefix() {
    let names = ["postgres:15", "postgres:16", super::BASE].map(|image| Names("mine/".to_owned()).of(image));
    assert_eq!(names, ["mine/postgres:15", "postgres:16", super::BASE]);
}
