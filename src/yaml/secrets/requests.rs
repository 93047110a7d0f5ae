//! The names of the secrets in HTTP requests and responses.

use std::sync::LazyLock;

use regex::Regex;

/// How the names of secrets end, as a regular expression.
pub const NAMES: &str = "password|passwd|secret|token|(?:api|secret|access|private)[-_]?key|authorization|cookie";

static NAME: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(&format!("(?i)(?:{NAMES})$")).ok());

/// Whether a header, a parameter or a field with this name is a secret.
pub fn is_secret_name(name: &str) -> bool {
    NAME.as_ref().is_some_and(|pattern| pattern.is_match(name))
}
