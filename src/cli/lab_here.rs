//! Which lab a command takes if it names none: the `lab.yaml` in the current folder, or else the reference lab.

use std::path::Path;

use super::deploy::USUAL_LAB;
use labrun_lab::library::LAB_FILE;

/// The lab in the current folder, as one would name it.
pub const HERE: &str = ".";

/// The lab that was named, or the default one.
pub fn named_or_default(named: Option<&str>) -> &str {
    named.unwrap_or_else(|| default_in(Path::new(HERE)))
}

/// The default lab. `current` is where this process can read the user's current folder.
pub fn default_in(current: &Path) -> &'static str {
    // A broken link counts too. It must lead to an error, and not to a pass of another lab.
    let has_lab = current.join(LAB_FILE).symlink_metadata().is_ok();
    if has_lab { HERE } else { USUAL_LAB }
}
