//! Shortens the output of programs and servers for facts and reasons.

use labrun_deploy::ExecOutput;
use labrun_lab::{Text, text};

/// Shortens long output in the middle, because the start and the end are most useful.
pub fn bounded(text: &str, most: usize) -> String {
    let count = text.chars().count();
    if count <= most {
        return text.to_owned();
    }
    let head: String = text.chars().take(most / 2).collect();
    let tail: String = text.chars().skip(count - most / 2).collect();
    format!("{head}\n… {} characters omitted …\n{tail}", count - most / 2 * 2)
}

/// How the program failed, with its last message.
pub(crate) fn failure(ran: &ExecOutput) -> Option<Text> {
    let last = ran.stderr.trim_end().lines().last().map(|line| format!(": {}", line.trim())).unwrap_or_default();
    match ran.code {
        Some(0) => None,
        Some(code) => Some(text!("код завершения {code}{last}", "exit code {code}{last}")),
        None => Some(text!("завершён сигналом{last}", "terminated by a signal{last}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_output_keeps_its_start_and_end() {
        assert_eq!(bounded("абвгд", 5), "абвгд");
        assert_eq!(bounded("абвгдеж", 4), "аб\n… 3 characters omitted …\nеж");
    }
}
