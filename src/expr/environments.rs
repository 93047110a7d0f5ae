//! The environments of minijinja, with their limits and filters.

use std::sync::LazyLock;

use minijinja::syntax::SyntaxConfig;
use minijinja::{Environment, UndefinedBehavior};

use super::{builtins, extract, search};

/// The limit for an expression or a small template: about one unit for each step, and one for every 64 bytes of output.
pub const FUEL: u64 = 400_000;
/// The limit for a whole page, such as a report or a configuration file.
const PAGE_FUEL: u64 = 20_000_000;
/// The recursion limit of templates.
const RECURSION: usize = 100;

/// Creates the environment for reports, whose templates come from [`crate::strict_page`].
pub fn report_environment() -> Environment<'static> {
    let mut env = strict_environment();
    env.set_fuel(Some(PAGE_FUEL));
    env.set_syntax(page_syntax());
    env
}

pub fn strict_environment() -> Environment<'static> {
    static STRICT: LazyLock<Environment<'static>> = LazyLock::new(|| {
        let mut env = bounded();
        builtins::install(&mut env);
        search::install(&mut env);
        extract::install(&mut env);
        env
    });
    STRICT.clone()
}

/// Creates the environment for configuration files. Callers add templates, filters and functions.
pub fn environment<'source>() -> Environment<'source> {
    let mut env = bounded();
    extract::install(&mut env);
    env.set_fuel(Some(PAGE_FUEL));
    env
}

pub fn bounded<'source>() -> Environment<'source> {
    let mut env = Environment::new();
    env.set_undefined_behavior(UndefinedBehavior::Strict);
    env.set_recursion_limit(RECURSION);
    env.set_fuel(Some(FUEL));
    env.set_debug(true);
    env.set_auto_escape_callback(|_| minijinja::AutoEscape::None);
    env
}

/// The syntax of templates for whole pages: the line of a block tag is removed, so that templates can use line breaks and
/// indentation.
pub fn page_syntax() -> SyntaxConfig {
    SyntaxConfig::builder().trim_blocks(true).lstrip_blocks(true).build().unwrap_or_default()
}

/// Whether a text contains template syntax.
pub fn is_template(text: &str) -> bool {
    ["{{", "{%", "{#"].iter().any(|mark| text.contains(mark))
}
