//! The help and the errors of the command line in Russian. clap has no translations, so the texts in `ru.yaml` are replaced
//! in what it has rendered.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::process::ExitCode;

use crate::{exit, output};
use labrun_lab::locale::{self, Lang};

/// Prints what clap has to say instead of running a command, in the selected language.
pub fn print(message: &clap::Error) -> ExitCode {
    let words = Vec::from_iter(std::env::args_os().map(|word| word.to_string_lossy().into_owned()));
    let lang = language_option(&words).unwrap_or_else(|| locale::of_environment(|name| std::env::var(name).ok()));
    if lang == Lang::En {
        message.exit();
    }
    let text = translate(&message.to_string());
    if message.use_stderr() {
        output::message!("{}", text.trim_end());
        return ExitCode::from(exit::USAGE);
    }
    // As with clap, a closed pipe is no error.
    let _ = output::print(&text);
    ExitCode::from(exit::OK)
}

/// The value of `--lang` in a command line that clap has not read to its end.
fn language_option(words: &[String]) -> Option<Lang> {
    let options = words.iter().take_while(|word| *word != "--").flat_map(|word| word.splitn(2, '='));
    let code = options.skip_while(|word| *word != "--lang").nth(1)?;
    [Lang::Ru, Lang::En].into_iter().find(|lang| lang.code() == code)
}

fn translate(english: &str) -> String {
    let texts: BTreeMap<String, String> = serde_saphyr::from_str(include_str!("ru.yaml")).unwrap_or_default();
    let mut texts = Vec::from_iter(texts);
    // One text can be a part of another.
    texts.sort_by_key(|(original, _)| Reverse(original.len()));
    texts.iter().fold(english.to_owned(), |text, (original, russian)| text.replace(original, russian))
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, Parser};
    use regex::Regex;

    use super::*;
    use crate::Cli;

    fn all_help(command: &mut clap::Command) -> String {
        let own = format!("{}{}", command.render_help(), command.render_long_help());
        let visible = command.get_subcommands_mut().filter(|it| !it.is_hide_set() && it.get_name() != "help");
        own + &String::from_iter(visible.map(all_help))
    }

    #[test]
    fn no_help_has_english_words_left() {
        let commands = Regex::new("`[^`]*`|labrun( [!-~]+)*").unwrap();
        let two_words = Regex::new(r"(^| )[A-Za-z][a-z]* [a-z]+( |$)").unwrap();
        let mut labrun = crate::help::grouped(Cli::command());
        labrun.build();
        let help = translate(&all_help(&mut labrun));
        let english = help.lines().filter(|line| two_words.is_match(&commands.replace_all(line, "…")));
        assert_eq!(Vec::from_iter(english), [""; 0]);
    }

    #[test]
    fn a_mistyped_option_is_explained_in_the_language_of_its_command_line() {
        let words = ["labrun", "check", "--autor", "A", "--lang=ru"].map(str::to_owned);
        assert_eq!(language_option(&words), Some(Lang::Ru));
        let error = translate(&Cli::try_parse_from(words).unwrap_err().to_string());
        assert!(error.starts_with("ошибка: неизвестный аргумент '--autor'\n"), "{error}");
    }
}
