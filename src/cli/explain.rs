//! `labrun explain`.

use super::error_pages;
use super::{CliError, Globals, output};
use labrun_lab::diagnostic::{did_you_mean, listed, nearest};
use labrun_lab::locale;
use labrun_lab::localized;
use labrun_lint::{RULES, Rule, reference};

/// Explain an error code or a rule of the linter.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The error code, such as LR0701, or the rule, such as ignored-key [default: list all codes]
    #[arg(value_name = "CODE")]
    code: Option<String>,
}

impl Args {
    pub fn run(self, globals: &Globals) -> Result<(), CliError> {
        if let Some(name) = self.code.as_ref().filter(|name| name.contains('-')) {
            return explain_rule(name, globals);
        }
        let wanted = match &self.code {
            Some(code) => vec![known(code)?],
            None => error_pages::codes(),
        };
        let pages: Vec<_> =
            wanted.iter().filter_map(|code| Some((*code, error_pages::page(code, locale::lang())?))).collect();
        if globals.json {
            let page = |(code, page): &(&str, &str)| serde_json::json!({"code": code, "markdown": page});
            return output::json(&pages.iter().map(page).collect::<Vec<_>>());
        }
        let heading = |page: &str| page.lines().next().unwrap_or_default().trim_start_matches("# ").to_owned();
        for (code, page) in &pages {
            match self.code {
                Some(_) => output::print(&format!("{page}{}", rules_with(code)))?,
                None => output::line(&heading(page))?,
            }
        }
        Ok(())
    }
}

/// The code as written on its page.
fn known(code: &str) -> Result<&'static str, CliError> {
    let code = code.to_uppercase();
    error_pages::codes().into_iter().find(|known| *known == code).ok_or_else(|| CliError::UnknownCode {
        help: match error_pages::nearest(&code) {
            Some(near) => localized!(
                "возможно, имелось в виду {near}; все коды показывает `labrun explain`",
                "did you mean {near}? `labrun explain` lists all codes"
            ),
            None => localized!("все коды показывает `labrun explain`", "`labrun explain` lists all codes"),
        },
        code,
    })
}

fn explain_rule(name: &str, globals: &Globals) -> Result<(), CliError> {
    let rule =
        Rule::named(name).ok_or_else(|| CliError::UnknownCode { code: name.to_owned(), help: unknown_rule(name) })?;
    let page = reference::page(rule).to_string();
    if globals.json {
        return output::json(&[serde_json::json!({"code": rule.code.to_string(), "rule": name, "markdown": page})]);
    }
    output::print(&page)
}

/// The help for a name that no rule has.
pub fn unknown_rule(name: &str) -> String {
    let general = || {
        localized!("правила кода перечисляет `labrun explain КОД`", "`labrun explain CODE` lists the rules with a code")
    };
    nearest(name, RULES.iter().map(|rule| rule.name)).map_or_else(general, |near| did_you_mean(near).to_string())
}

/// The paragraph with the linter's rules that have a code; empty if there are none.
fn rules_with(code: &str) -> String {
    let names = listed(RULES.iter().filter(|rule| rule.code.to_string() == code).map(|rule| rule.name));
    if names.is_empty() {
        names.to_string()
    } else {
        localized!("\nПравила `labrun lint`: {names}.\n", "\nRules of `labrun lint`: {names}.\n")
    }
}
