//! Checks a text without evaluating it: its syntax, and the names that it uses.

use std::collections::BTreeSet;

use minijinja::Environment;
use minijinja::syntax::SyntaxConfig;

use super::environments::{bounded, environment, is_template, page_syntax};
use super::failure::{ExprError, explained};
use super::infer::{self, Scope, Unknown};
use super::types::Type;
use super::types::language::{LAB, Language};

/// Checks the syntax of an expression, and returns the names that it uses.
pub fn check_expression(expr: &str) -> Result<BTreeSet<String>, ExprError> {
    let env = bounded();
    let compiled = env.compile_expression(expr).map_err(|error| explained(expr, &error, true))?;
    Ok(compiled.undeclared_variables(true).into_iter().filter(|name| !is_global(&env, name)).collect())
}

/// Checks the syntax of a template, and returns the names that it uses.
pub fn check_template(template: &str) -> Result<BTreeSet<String>, ExprError> {
    if !is_template(template) {
        return Ok(BTreeSet::new());
    }
    let env = bounded();
    let compiled = env.template_from_str(template).map_err(|error| explained(template, &error, false))?;
    Ok(compiled.undeclared_variables(true).into_iter().filter(|name| !is_global(&env, name)).collect())
}

/// Finds the unknown names in an expression, and the type of its value.
pub fn unknown_in_expression(expr: &str, scope: &dyn Scope) -> Result<(Type, Vec<Unknown>), ExprError> {
    bounded().compile_expression(expr).map_err(|error| explained(expr, &error, true))?;
    Ok(infer::expression(expr, LAB, scope))
}

/// Finds the unknown names in a template of a lab or a check.
pub fn unknown_in_template(template: &str, scope: &dyn Scope) -> Result<Vec<Unknown>, ExprError> {
    if !is_template(template) {
        return Ok(Vec::new());
    }
    bounded().template_from_str(template).map_err(|error| explained(template, &error, false))?;
    Ok(infer::template(template, SyntaxConfig::default(), LAB, scope))
}

/// Finds the unknown names in a template for a whole page.
pub fn unknown_in_page(template: &str, language: Language, scope: &dyn Scope) -> Result<Vec<Unknown>, ExprError> {
    let mut env = environment();
    env.set_syntax(page_syntax());
    env.template_from_str(template).map_err(|error| explained(template, &error, false))?;
    Ok(infer::template(template, page_syntax(), language, scope))
}

fn is_global(env: &Environment<'_>, path: &str) -> bool {
    let root = path.split('.').next().unwrap_or(path);
    env.globals().any(|(name, _)| name == root)
}
