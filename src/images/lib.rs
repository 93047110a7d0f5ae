//! Builds replacements for a lab's official images from Debian packages, for machines without access to a registry.
//! mmdebstrap creates a base system, which is imported into the engine. The engine then builds the images in
//! `templates/images/` on top of it.
//!
//! Only the images in the engine remain on disk. They have two labels: `org.labrun.stand-in` is the name that the image
//! was built for, and `org.labrun.recipe` is a digest of its sources. labrun treats an image as its own only if the
//! first label equals the image's name, because images that are built *from* a replacement inherit the label.

mod base;
mod build;
mod error;
pub mod host;
mod import;
mod list;
mod names;
mod recipe;
mod remove;
mod scratch;

pub use build::{Built, build};
pub use error::ImageError;
pub use list::{Listed, State, list};
pub use names::{Names, name_in_engine};
pub use recipe::{BASE, STAND_INS, StandIn};
pub use remove::remove;

/// The label with the name that an image was built for.
pub const STAND_IN: &str = "org.labrun.stand-in";
/// The label with the digest of its sources.
const RECIPE: &str = "org.labrun.recipe";
