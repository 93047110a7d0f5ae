//! Renders configuration files from `templates/config/`. A lab can override the templates with files next to its
//! `lab.yaml`.

use minijinja::value::Serde;
use minijinja::{Environment, Error, ErrorKind, Value};

use super::template_values;
use crate::expr::types::described;
use crate::{Library, Text, expr, text};

/// Why a file of a node cannot be rendered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TemplateError {
    /// The template.
    pub template: String,
    /// Why not.
    pub why: Text,
}

/// Renders configuration templates for one lab.
pub struct Renderer<'a> {
    library: &'a Library,
    env: Environment<'a>,
}

impl<'a> Renderer<'a> {
    /// Creates a renderer that prefers the lab's own templates.
    pub fn new(library: &'a Library) -> Self {
        let mut env = expr::environment();
        env.set_syntax(expr::page_syntax());
        env.add_filter("yaml", |value: &Value| yaml(value));
        env.add_filter("compose", |value: &Value| compose(value));
        Self { library, env }
    }

    /// Renders `templates/config/NAME.j2`.
    pub fn file(&self, name: &str, context: &serde_json::Value) -> Result<String, TemplateError> {
        let path = format!("templates/config/{name}.j2");
        let failed = |why: Text| TemplateError { template: path.clone(), why };
        let found = self.library.file(&path).map_err(|finding| failed(Text::of(&finding)))?;
        let text = found.ok_or_else(|| failed(text!("такого шаблона нет", "there is no such template")))?;
        let context = described(context.clone(), || template_values::values(name));
        let rendered = self.env.render_named_str(&path, &text.text, Serde(context));
        let rendered = rendered.map_err(|error| failed(Text::of(&error)))?;
        Ok(format!("{}\n", rendered.trim_end()))
    }

    /// Renders a template that the lab names itself.
    pub fn text(&self, name: &str, text: &str, context: &serde_json::Value) -> Result<String, Error> {
        let rendered = self.env.render_named_str(name, text, Serde(context))?;
        Ok(if text.ends_with('\n') && !rendered.ends_with('\n') { rendered + "\n" } else { rendered })
    }
}

/// Writes a mapping as block YAML.
pub fn yaml(value: &impl serde::Serialize) -> Result<String, Error> {
    crate::yaml::block(value).map_err(bad_value)
}

/// Writes a scalar or a one-line list as a value in a compose file, with `$` escaped.
fn compose(value: &Value) -> Result<String, Error> {
    let text = match value.as_str() {
        Some(_) => yaml(value)?,
        None => serde_json::to_string(value).map_err(bad_value)?,
    };
    Ok(text.replace('$', "$$"))
}

fn bad_value(error: impl std::fmt::Display) -> Error {
    Error::new(ErrorKind::BadSerialization, error.to_string())
}
