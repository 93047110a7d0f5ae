//! The rules of a `.dockerignore`. Unlike those of Git, each pattern begins at the root of the folder.

use regex::Regex;

#[derive(Debug, Default)]
pub(super) struct Rules(Vec<Rule>);

#[derive(Debug)]
struct Rule {
    /// Matches the paths that it names, and all below them.
    paths: Regex,
    /// The pattern up to its first special character.
    fixed_start: String,
    /// Whether it begins with `!`, and so lets files through again.
    is_exception: bool,
}

impl Rules {
    /// The error is a pattern that Docker refuses, too.
    pub fn parse(text: &str) -> Result<Rules, String> {
        let mut rules = Vec::new();
        for line in text.trim_start_matches('\u{feff}').lines().filter(|line| !line.starts_with('#')) {
            let line = line.trim();
            let pattern = cleaned(line.strip_prefix('!').unwrap_or(line).trim());
            if pattern.is_empty() {
                continue;
            }
            rules.push(Rule {
                paths: Regex::new(&expression(&pattern)).map_err(|_| line.to_owned())?,
                fixed_start: pattern.split(['*', '?', '[', '\\']).next().unwrap_or_default().to_owned(),
                is_exception: line.starts_with('!'),
            });
        }
        Ok(Rules(rules))
    }

    /// The last rule that matches decides.
    pub fn ignores(&self, path: &str) -> bool {
        self.0.iter().rfind(|rule| rule.paths.is_match(path)).is_some_and(|rule| !rule.is_exception)
    }

    /// Whether an exception can name something in this ignored folder. If none can, the folder need not be read.
    pub fn may_except_below(&self, folder: &str) -> bool {
        let folder = format!("{folder}/");
        let mut exceptions = self.0.iter().filter(|rule| rule.is_exception);
        exceptions.any(|rule| rule.fixed_start.starts_with(&folder) || folder.starts_with(&rule.fixed_start))
    }
}

/// The pattern without `.`, `..`, and slashes at its ends.
fn cleaned(pattern: &str) -> String {
    let mut parts: Vec<&str> = Vec::new();
    for part in pattern.split('/') {
        match part {
            "" | "." => {}
            ".." if parts.last().is_some_and(|last| *last != "..") => drop(parts.pop()),
            _ => parts.push(part),
        }
    }
    parts.join("/")
}

fn expression(pattern: &str) -> String {
    let mut expression = "(?s)^".to_owned();
    let mut characters = pattern.chars().peekable();
    let mut is_in_class = false;
    while let Some(character) = characters.next() {
        match character {
            '\\' => expression += &regex::escape(&characters.next().unwrap_or('\\').to_string()),
            '[' if !is_in_class => {
                is_in_class = true;
                expression.push('[');
            }
            ']' if is_in_class => {
                is_in_class = false;
                expression.push(']');
            }
            '^' | '-' if is_in_class => expression.push(character),
            '*' if !is_in_class && characters.next_if_eq(&'*').is_some() => {
                characters.next_if_eq(&'/');
                expression += if characters.peek().is_some() { "(.*/)?" } else { ".*" };
            }
            '*' if !is_in_class => expression += "[^/]*",
            '?' if !is_in_class => expression += "[^/]",
            _ => expression += &regex::escape(&character.to_string()),
        }
    }
    expression + "(/.*)?$"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_mean_what_they_mean_to_docker() {
        for (text, ignored, kept) in [
            ("node_modules", "node_modules/a/b.js", "web/node_modules/a.js"),
            ("**/node_modules/", "web/node_modules/a.js", "node_modules.txt"),
            ("*.md\n!README*.md\nREADME-secret.md", "README-secret.md", "README.md"),
            ("*.md", "a.md", "text/a.md"),
            ("*/temp?", "a/temp1/b", "a/b/temp1"),
            ("*\n!src\n", "tests/a.py", "src/a/b.py"),
            ("\u{feff}/./a/../b/\r\n# c\r\n", "b", "# c"),
            ("**/*.py[cod]", "a/b.pyc", "a/b.py"),
            ("logs/**", "logs/a/b", "logs"),
            ("a\\*(b).+", "a*(b).+", "ax(b).+"),
        ] {
            let rules = Rules::parse(text).unwrap();
            assert!(rules.ignores(ignored) && !rules.ignores(kept), "{text}");
        }
        assert_eq!(Rules::parse("a\n[b").unwrap_err(), "[b");
    }

    #[test]
    fn an_ignored_folder_is_read_only_for_an_exception() {
        let rules = Rules::parse("*\n!vendor/own/*.go").unwrap();
        assert!(rules.may_except_below("vendor") && rules.may_except_below("vendor/own"));
        assert!(!rules.may_except_below("node_modules"));
        assert!(Rules::parse("*\n!**/keep").unwrap().may_except_below("node_modules"));
    }
}
