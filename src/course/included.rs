//! The built-in files from which a course is made.

use labrun_lab::library::builtin;
use labrun_lab::{Code, Diagnostic, text};

/// The text of a template of the course.
pub fn template(name: &str) -> String {
    builtin(&format!("templates/course/{name}")).unwrap_or_default().to_owned()
}

/// An included lab has a mistake, which a test excludes.
pub fn unusable(error: impl std::fmt::Display) -> Diagnostic {
    Diagnostic::error(
        Code::NoSuchLab,
        text!("встроенную лабораторную нельзя использовать: {error}", "an included lab cannot be used: {error}"),
    )
}
