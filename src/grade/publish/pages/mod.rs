//! The pages: feedback for students, details for the instructor, and an overview of the course. Like reports, they need no
//! other files. Only the overview has a script, which saves the instructor's decisions.

mod explanation;
mod overview;
mod student;
mod words;

use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use labrun_lab::expr::page_syntax;
use labrun_lab::library::builtin;
use labrun_lab::locale::within;
use labrun_lab::model::Lang;
use labrun_report::{ReportError, put};
use minijinja::value::Serde;
use minijinja::{AutoEscape, Environment};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::GradeError;
use crate::corrections::Form;
use crate::mark::FEEDBACK;
use crate::results::Results;

/// The folder of the templates.
const TEMPLATES: &str = "templates/grade/";

/// Writes all pages. The overview lets the instructor fill in the `form`.
pub fn write(to: &Path, results: &Results, form: &Form, lang: Lang) -> Result<(), GradeError> {
    within(lang, || {
        let pages = Pages::new(lang);
        for outcome in &results.outcomes {
            let folder = to.join(&outcome.folder);
            for (name, template, is_teacher) in [(FEEDBACK, "feedback", false), ("teacher.html", "teacher", true)] {
                let page = pages.render(template, student::values(outcome, results, lang, is_teacher))?;
                put(&folder.join(name), page.as_bytes())?;
            }
        }
        let mut values = overview::values(results, form, lang);
        let script = builtin("templates/grade/decide.js").unwrap_or_default();
        values["script"] = json!(script);
        // The page's policy allows only this script. A browser reads each line end as a single `\n`.
        values["script_digest"] = json!(STANDARD.encode(Sha256::digest(script.replace("\r\n", "\n"))));
        let page = pages.render("overview", values)?;
        Ok(put(&to.join("overview.html"), page.as_bytes())?)
    })
}

struct Pages {
    environment: Environment<'static>,
    lang: Lang,
}

impl Pages {
    fn new(lang: Lang) -> Pages {
        let mut environment = Environment::new();
        environment.set_auto_escape_callback(|_| AutoEscape::Html);
        environment.set_syntax(page_syntax());
        environment.add_filter("inline", |text: &str| minijinja::Value::from_safe_string(inline(text)));
        environment.add_filter("sentence", |text: &str| minijinja::Value::from_safe_string(inline(&sentence(text))));
        environment.set_loader(|name| Ok(builtin(&format!("{TEMPLATES}{name}.html")).map(str::to_owned)));
        Pages { environment, lang }
    }

    fn render(&self, name: &str, mut values: Value) -> Result<String, ReportError> {
        let css =
            ["templates/report/page.css", "templates/grade/grade.css"].map(|path| builtin(path).unwrap_or_default());
        values["css"] = json!(css.concat());
        values["lang"] = json!(self.lang.code());
        values["w"] = words::words();
        let page = self.environment.get_template(name).and_then(|template| template.render(Serde(&values)));
        page.map_err(|error| ReportError::Template {
            name: format!("grade/{name}.html"),
            line: error.line().unwrap_or(0),
            message: error.to_string(),
        })
    }
}

/// A message as HTML: text in backticks is code.
fn inline(text: &str) -> String {
    let mut out = String::new();
    let parts: Vec<&str> = text.split('`').collect();
    for (place, part) in parts.iter().enumerate() {
        let escaped = part.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;");
        // A single backtick at the end is not changed.
        let is_code = place % 2 == 1 && place + 1 < parts.len();
        match (is_code, place % 2) {
            (true, _) => out += &format!("<code>{escaped}</code>"),
            (false, 1) => out += &format!("`{escaped}"),
            (false, _) => out += &escaped,
        }
    }
    out
}

/// With a capital letter at the start.
fn sentence(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}

#[cfg(test)]
mod tests;
