//! Output and questions. Control characters from the store or from a member are printed as escapes.

use std::io::{self, BufRead, IsTerminal, Read, Write};
use std::path::Path;
use std::time::Duration;

use super::Error;

/// The largest file of settings or SQL.
const LARGEST_INPUT: u64 = 16 << 20;

fn escaped(text: &str, kept: &[char]) -> String {
    let shown =
        |c: char| if c.is_control() && !kept.contains(&c) { c.escape_default().collect() } else { c.to_string() };
    text.chars().map(shown).collect()
}

/// A name that cannot begin another line or column.
pub fn one_line(text: &str) -> String {
    escaped(text, &[])
}

fn write(text: &str) -> io::Result<()> {
    let mut out = io::stdout();
    out.write_all(escaped(text, &['\n', '\t']).as_bytes()).and_then(|()| out.flush())
}

/// Prints a line. An operation continues if nobody reads it, so that the exit code tells its result.
pub fn say(line: impl AsRef<str>) -> Result<(), Error> {
    match write(&format!("{}\n", line.as_ref())) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(Error::io("write the output")(error)),
        _ => Ok(()),
    }
}

/// Prints the result of a command that only reads.
pub fn print(text: &str) -> Result<(), Error> {
    write(text).map_err(|error| match error.kind() {
        io::ErrorKind::BrokenPipe => Error::OutputClosed,
        _ => Error::io("write the output")(error),
    })
}

pub fn warn(line: &str) {
    let _ = writeln!(io::stderr(), "{}", one_line(line));
}

/// Runs `show` once, or at each interval on a cleared screen. A failure does not end the repetition.
pub async fn repeat(interval: Option<Duration>, show: impl AsyncFn() -> Result<String, Error>) -> Result<(), Error> {
    let Some(interval) = interval else { return print(&show().await?) };
    loop {
        let shown = show().await;
        if io::stdout().is_terminal() {
            let _ = io::stdout().write_all(b"\x1b[2J\x1b[1;1H");
        }
        print(shown.as_deref().unwrap_or_default())?;
        if let Err(error) = shown {
            warn(&format!("Error: {error}"));
        }
        tokio::time::sleep(interval).await;
    }
}

fn answer(prompt: &str) -> Result<String, Error> {
    write(prompt).map_err(Error::io("ask a question"))?;
    let mut line = String::new();
    match io::stdin().lock().read_line(&mut line).map_err(Error::io("read the answer"))? {
        0 => Err(Error::Aborted),
        _ => Ok(line.trim_end_matches(['\n', '\r']).to_owned()),
    }
}

/// Asks for a text. Without a default, it asks until there is one.
pub fn ask(question: &str, default: Option<&str>) -> Result<String, Error> {
    let prompt = default.map_or_else(|| format!("{question}: "), |default| format!("{question} [{default}]: "));
    loop {
        match (answer(&prompt)?, default) {
            (text, _) if !text.is_empty() => return Ok(text),
            (_, Some(default)) => return Ok(default.to_owned()),
            (_, None) => {}
        }
    }
}

pub fn confirm(question: &str) -> Result<bool, Error> {
    loop {
        match answer(&format!("{question} [y/N]: "))?.trim().to_lowercase().as_str() {
            "y" | "yes" => return Ok(true),
            "" | "n" | "no" => return Ok(false),
            _ => say("Error: invalid input")?,
        }
    }
}

/// Fails with `refusal`, unless the user agrees or has forbidden questions.
pub fn require(force: bool, question: &str, refusal: &str) -> Result<(), Error> {
    if force || confirm(question)? { Ok(()) } else { Err(Error::refused(refusal)) }
}

/// The text of a file, or of standard input for `-`.
pub fn read(path: &Path) -> Result<String, Error> {
    let unreadable = || Error::io(format!("read {}", path.display()));
    let source: Box<dyn Read> = match path.to_str() {
        Some("-") => Box::new(io::stdin()),
        _ => Box::new(std::fs::File::open(path).map_err(unreadable())?),
    };
    let mut text = String::new();
    if source.take(LARGEST_INPUT + 1).read_to_string(&mut text).map_err(unreadable())? as u64 > LARGEST_INPUT {
        return Err(Error::refused(format!("{} is larger than {} MiB", path.display(), LARGEST_INPUT >> 20)));
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_cannot_control_the_terminal_or_forge_a_row() {
        assert_eq!(one_line("a\x1b[2J\n\tб\u{9b}"), r"a\u{1b}[2J\n\tб\u{9b}");
    }
}
