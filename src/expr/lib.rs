//! Expressions and templates, in minijinja, with the types by which they are validated.
//!
//! A lab is untrusted, so the environment is limited: there are limits for computation, data and recursion, no files
//! can be loaded, and undefined names are errors. There are two kinds of text:
//!
//! - an *expression* (`expect`, `require`, `when`, `capture`, `until`) is written without braces: `count == 3`;
//! - a *template* (everything else) is text that can contain `{{ expressions }}`. A template that consists of exactly one
//!   `{{ expression }}` keeps the value's type; any other becomes text.

mod builtins;
mod compare;
#[cfg(test)]
mod compare_tests;
mod environments;
mod evaluate;
mod extract;
mod failure;
pub mod infer;
mod kinds;
mod mismatch;
mod names;
mod number;
mod outline;
mod plain;
mod rows;
mod search;
mod strict;
#[cfg(test)]
mod strict_tests;
mod syntax;
mod truth;
pub mod types;

pub use environments::{environment, is_template, page_syntax, report_environment};
pub use evaluate::{eval, eval_all, holds, message, plain_text, present, render, statement, strict_page, value};
pub use extract::BadPattern;
pub use failure::ExprError;
pub use names::{check_expression, check_template, unknown_in_expression, unknown_in_page, unknown_in_template};
pub use outline::{Named, Outline};
pub use plain::brief;
pub use rows::{constant_index, equal_sides};
pub use truth::{Answer, Purpose, Truth, compared_sides, constant_parts, forbidden_entry, subject};
