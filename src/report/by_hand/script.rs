//! The lines of a script for bash, and their words. Texts of a lab stay text in them.

use crate::commands::quoted;

/// Encloses the name of a shell variable in a text, until the text is quoted. It is from the private use area.
const MARK: char = '\u{e000}';

/// A placeholder for the value of a shell variable, which templates can insert in a text.
pub fn placeholder(variable: &str) -> String {
    format!("{MARK}{variable}{MARK}")
}

/// A part of a URL or a form, with the placeholders that were encoded in it.
pub fn with_placeholders(encoded: &str) -> String {
    let mark = MARK.to_string();
    encoded.replace(&labrun_lab::steps::percent_encoded(&mark), &mark)
}

/// Whether a name can be that of a variable. Those of the shell and of the functions are in capital letters.
pub fn is_variable_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
}

/// A text as one word, with the values of the variables in place of its placeholders.
pub fn word(text: &str) -> String {
    let pieces: Vec<&str> = text.split(MARK).collect();
    let is_variable = |place: usize| place % 2 == 1 && is_variable_name(pieces[place]);
    let is_special = |text: &str| text.contains(['"', '$', '`', '\\', '!']);
    if !(0..pieces.len()).any(is_variable) {
        return quoted(text);
    }
    // Inside double quotes if possible, because that is easier to read.
    let is_one_string = !is_special(text);
    let shown = pieces.iter().enumerate().filter(|(_, piece)| !piece.is_empty()).map(|(place, piece)| {
        let is_followed = |next: &&str| next.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_');
        match (is_variable(place), is_one_string) {
            (true, true) if pieces.get(place + 1).is_some_and(is_followed) => format!("${{{piece}}}"),
            (true, true) => format!("${piece}"),
            (true, false) => format!("\"${piece}\""),
            (false, true) => (*piece).to_owned(),
            (false, false) => format!("'{}'", piece.replace('\'', r"'\''")),
        }
    });
    let shown: String = shown.collect();
    if is_one_string { format!("\"{shown}\"") } else { shown }
}

/// Several texts as words.
pub fn words<T: AsRef<str>>(texts: impl IntoIterator<Item = T>) -> String {
    texts.into_iter().map(|text| word(text.as_ref())).collect::<Vec<_>>().join(" ")
}

/// A loop that waits until a command succeeds.
pub fn until(command: &str) -> String {
    format!("until {command}; do sleep 1; done")
}

/// The commands of a check.
#[derive(Debug, Default)]
pub struct Script {
    lines: Vec<Line>,
}

#[derive(Debug)]
enum Line {
    /// The title of a step. It is left out if the step has no other lines.
    Title(String),
    /// A variable with its value. It is left out if nothing uses it.
    Assignment(String, String),
    Other(String),
}

impl Script {
    /// Begins a step.
    pub fn title(&mut self, title: &str) {
        self.lines.push(Line::Title(comment(title)));
    }

    /// Adds a remark for the reader.
    pub fn note(&mut self, text: &str) {
        self.lines.push(Line::Other(comment(text)));
    }

    /// Adds a command.
    pub fn run(&mut self, command: impl Into<String>) {
        self.lines.push(Line::Other(command.into()));
    }

    /// Sets a variable, if a later command needs it. `value` is a word.
    pub fn assign(&mut self, variable: &str, value: &str) {
        self.lines.push(Line::Assignment(variable.to_owned(), format!("{variable}={value}")));
    }

    /// The commands and comments, with an empty line between steps.
    pub fn finish(self) -> Vec<String> {
        let mut kept: Vec<String> = Vec::new();
        let mut has_lines = false;
        for line in self.lines.into_iter().rev() {
            match line {
                Line::Title(title) if std::mem::take(&mut has_lines) => kept.extend([title, String::new()]),
                Line::Title(_) => {}
                Line::Assignment(variable, _) if !is_needed(&variable, &kept) => {}
                Line::Assignment(_, text) | Line::Other(text) => {
                    kept.push(text);
                    has_lines = true;
                }
            }
        }
        kept.pop_if(|first| first.is_empty());
        kept.reverse();
        kept
    }
}

/// Whether a command uses the variable before it is set again. `later` has the last command first.
fn is_needed(variable: &str, later: &[String]) -> bool {
    let mut commands = later.iter().rev();
    let next = commands.find(|command| uses(command, variable) || command.starts_with(&format!("{variable}=")));
    next.is_some_and(|command| uses(command, variable))
}

fn uses(command: &str, variable: &str) -> bool {
    let after_dollars = command.split('$').skip(1);
    let mut ends = after_dollars.filter_map(|rest| rest.trim_start_matches('{').strip_prefix(variable));
    ends.any(|end| !end.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_'))
}

/// A text as comments of at most about 110 characters. Its line breaks become spaces, so that no part of it is a command.
pub fn comment(text: &str) -> String {
    let mut lines = vec!["#".to_owned()];
    for word in text.split(|c: char| c.is_whitespace() || c.is_control()).filter(|word| !word.is_empty()) {
        match lines.last_mut().filter(|line| line.chars().count() + word.chars().count() < 110) {
            Some(line) => *line += &format!(" {word}"),
            None => lines.push(format!("# {word}")),
        }
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn variables_are_expanded_inside_a_word() {
        let x = placeholder("x");
        assert_eq!(word(&format!("--start={x}")), "\"--start=$x\"");
        assert_eq!(word(&format!("'{x}'{x}a")), "\"'$x'${x}a\"");
        assert_eq!(word(&format!("{{\"a\":\"{x}\"}}")), r#"'{"a":"'"$x"'"}'"#);
        assert!(word(&placeholder("(date)")).starts_with("\"\u{e000}(date)"), "only names are expanded");
    }

    #[test]
    fn unused_variables_and_steps_without_commands_are_left_out() {
        let mut script = Script::default();
        for (title, variable) in [("first", "lead"), ("second", "leader")] {
            script.title(title);
            script.assign(variable, "1");
        }
        script.title("third\nrm -r x");
        script.run("echo \"$leader\"");
        assert_eq!(script.finish(), ["# second", "leader=1", "", "# third rm -r x", "echo \"$leader\""]);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn bash_reads_the_text_of_a_word(before in "[a-c'\"$`\\\\!(){}; \n*]{0,12}", after in "[a-c'\"$`\\\\!; ]{0,4}") {
            let script = format!("x='1 *'; printf %s {}", word(&format!("{before}{}{after}", placeholder("x"))));
            let output = std::process::Command::new("bash").args(["-c", &script]).output().unwrap();
            prop_assert_eq!(String::from_utf8(output.stdout).unwrap(), format!("{before}1 *{after}"));
        }
    }
}
