//! The simple commands in a text for the shell.

use labrun_compose::base::Base;
use labrun_compose::kind::last_part;
use labrun_compose::project::Dockerfile;

/// The most commands of one stage that are checked, because each is compared with all earlier ones.
pub(crate) const MAX_COMMANDS: usize = 300;

/// The words that can precede a program.
const PREFIXES: [&str; 9] = ["!", "do", "else", "exec", "if", "sudo", "then", "until", "while"];

/// The simple commands, as words without quotes, leading variables and words such as `exec`.
pub(crate) fn commands(text: &str) -> impl Iterator<Item = Vec<&str>> {
    text.split(['&', ';', '|', '\n']).map(|command| {
        let code = command.split_once(" # ").map(|(code, _)| code).filter(|code| open_quote(code, None).is_none());
        let words = code.unwrap_or(command).split_whitespace().map(|word| word.trim_matches(['"', '\'', '(', ')']));
        words.skip_while(|word| word.contains('=') || PREFIXES.contains(word)).collect()
    })
}

/// The program of `pip install` or `python -m pip install`.
pub(crate) fn pip<'a>(words: &[&'a str]) -> Option<&'a str> {
    let program = *words.first()?;
    let is_pip = program.rsplit('/').next()?.starts_with("pip") || words.get(1..3) == Some(&["-m", "pip"]);
    (is_pip && !program.ends_with("pipx") && words.contains(&"install")).then_some(program)
}

/// Whether a text has a condition, so that its commands may not run, or may fail without harm.
pub(crate) fn is_conditional(text: &str) -> bool {
    text.split_whitespace().any(|word| ["if", "case", "||", "[", "[["].contains(&word))
}

/// Whether a build leaves /bin/sh as it is, which is dash in Debian and Ubuntu.
pub(crate) fn keeps_sh(built: &Dockerfile) -> bool {
    let replaces = |words: Vec<&str>| {
        words.iter().any(|word| word.contains("dash"))
            || (words
                .iter()
                .any(|word| ["ln", "cp", "mv", "rm", "update-alternatives"].contains(&last_part(word).as_str()))
                && words.iter().any(|word| word.ends_with("/bin/sh")))
    };
    !built.stage.runs.iter().any(|(run, _)| commands(&without_list_signs(run)).any(replaces))
}

/// dash has `set -o pipefail` only since Debian 13.
pub(crate) fn lacks_pipefail(base: &Base) -> bool {
    base.release().is_some_and(|release| release.python < 13)
}

/// The quote that is open after a line, given the one that was open before it.
pub(crate) fn open_quote(line: &str, mut open: Option<char>) -> Option<char> {
    let (mut signs, mut previous) = (line.chars(), ' ');
    while let Some(sign) = signs.next() {
        match (open, sign) {
            (None | Some('"'), '\\') => _ = signs.next(),
            (None, '#') if previous.is_whitespace() => break,
            (None, '"' | '\'') => open = Some(sign),
            (Some(quote), _) if quote == sign => open = None,
            _ => {}
        }
        previous = sign;
    }
    open
}

/// The text up to the first quotes that can contain commands, such as those for a file or for another shell.
pub(crate) fn before_quoted_commands(text: &str) -> &str {
    let mut next = 0;
    while let Some(start) = text[next..].find(['"', '\'']).map(|offset| next + offset) {
        match text[start + 1..].split_once(&text[start..=start]) {
            Some((quoted, _)) if !quoted.contains(['&', ';', '|', '\n', '\\', '(']) => next = start + quoted.len() + 2,
            _ => return &text[..start],
        }
    }
    text
}

/// Whether `set -e` is in force after a line, if the line decides that.
pub(crate) fn sets_errexit(line: &str) -> Option<bool> {
    let words: Vec<_> = line.split([' ', ';']).take_while(|word| *word != "#").skip(1).collect();
    let has_it = |(place, word): &(usize, &&str)| {
        word.starts_with(['-', '+']) && (word.contains('e') || words.get(place + 1) == Some(&"errexit"))
    };
    let (_, flags) =
        words.iter().enumerate().find(has_it).filter(|_| line.starts_with("set ") || line.starts_with("#!"))?;
    Some(flags.starts_with('-'))
}

/// Whether a script turns `set -e` on, and never off.
pub(crate) fn keeps_errexit(script: &str) -> bool {
    // In `bash -lc set -e`, the shell's own words come first.
    let parts = script.split(['\n', ';']).map(|part| part.find("c set ").map_or(part, |start| &part[start + 2..]));
    parts.filter_map(|part| sets_errexit(part.trim())).reduce(|a, b| a && b).unwrap_or(false)
}

/// The parts of a line whose failure `set -e` notices: not those before `&&` or `|`, after `!`, or in the background.
pub(crate) fn noticed(line: &str, has_pipefail: bool) -> impl Iterator<Item = &str> {
    let lists = line.split(';').map(str::trim).filter(|list| !list.starts_with("! ") && !list.ends_with(" &"));
    let pipes = lists.filter_map(|list| list.rsplit("&&").next());
    pipes.filter_map(move |pipe| if has_pipefail { Some(pipe) } else { pipe.rsplit('|').next() })
}

/// The text before and from a word, which must be a slice of that text.
pub(crate) fn split_at_word<'a>(text: &'a str, word: &str) -> (&'a str, &'a str) {
    let start = word.as_ptr().addr().saturating_sub(text.as_ptr().addr());
    text.split_at_checked(start).unwrap_or(("", text))
}

/// Whether the first command with a text runs in any case, and no `||` after it covers its failure.
pub(crate) fn is_needed(script: &str, text: &str) -> bool {
    script.split_once(text).is_some_and(|(before, after)| !is_conditional(before) && !after.contains("||"))
}

/// The words of `RUN ["a", "b"]` as a text for the shell.
pub(crate) fn without_list_signs(run: &str) -> String {
    serde_json::from_str::<Vec<String>>(run).map_or_else(|_| run.to_owned(), |words| words.join(" "))
}
