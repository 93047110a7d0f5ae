//! Prints the session's responses, as text or JSON.

use labrun_lab::localized;

use crate::{CliError, Globals, output};
use labrun_lab::model::Lang;
use labrun_record::{Event, Stamped};
use labrun_verify::stepping::protocol::{Again, Message};
use labrun_verify::stepping::show;
use labrun_verify::steps::bounded;
use labrun_verify::terminal::Style;
use labrun_verify::{Consumer, Terminal};

/// The maximum length of a printed observation.
const SHOWN: usize = 4_000;

/// The commands to use next.
pub(super) fn next_steps(step: &str, failed: Option<Again>, option: &str, lang: Lang) -> String {
    let lines = match (failed, lang) {
        (None, Lang::Ru) => {
            vec![format!(
                "следующий шаг: {step} (выполнить: labrun step{option}; показать: labrun step --dry-run{option})"
            )]
        }
        (None, Lang::En) => {
            vec![format!("next: {step} (run it: labrun step{option}; show it: labrun step --dry-run{option})")]
        }
        (Some(again), Lang::Ru) => vec![
            match again {
                Again::Alone => format!("{step} не прошёл; повторить: labrun step --again{option}"),
                Again::WithCheck => {
                    format!("{step} не прошёл; повторить всю проверку: labrun step --again{option}")
                }
            },
            format!("продолжить без повтора: labrun step{option}"),
        ],
        (Some(again), Lang::En) => vec![
            match again {
                Again::Alone => format!("{step} did not pass; repeat it: labrun step --again{option}"),
                Again::WithCheck => {
                    format!("{step} did not pass; repeat the whole check: labrun step --again{option}")
                }
            },
            format!("continue without repeating it: labrun step{option}"),
        ],
    };
    lines.join("\n") + "\n"
}

/// Prints the session's responses: the completed steps with their observations, on stdout.
pub(super) struct ResponsePrinter {
    globals: Globals,
    quiet: bool,
    lang: Lang,
    terminal: Terminal<std::io::Stdout>,
}

impl ResponsePrinter {
    pub(super) fn new(globals: &Globals, lang: Lang, quiet: bool) -> ResponsePrinter {
        let style = Style { lang, colours: globals.colors_out(), width: output::width(&console::Term::stdout()) };
        let terminal = Terminal::new(std::io::stdout(), style);
        ResponsePrinter { globals: globals.clone(), quiet, lang, terminal }
    }

    pub(super) fn print(&mut self, message: &Message) -> Result<(), CliError> {
        if let Message::Language(lang) = message {
            *self = ResponsePrinter::new(&self.globals, *lang, self.quiet);
            return Ok(());
        }
        if self.globals.json {
            let text = serde_json::to_string(message).map_err(|error| CliError::Io {
                what: localized!("записать JSON", "write JSON"),
                source: std::io::Error::other(error),
            })?;
            return output::line(&text);
        }
        match message {
            Message::Shown(step) => output::print(&format!("{}\n", show::show(step, self.lang))),
            Message::Note(note) => {
                output::message!(
                    "{}",
                    localized!("примечание: {}", "note: {}", self.globals.suggest(note.get(self.lang)))
                );
                Ok(())
            }
            Message::Event(event) => self.event(event),
            Message::Language(_) | Message::Listing { .. } | Message::Outcome(_) => Ok(()),
        }
    }

    fn event(&mut self, event: &Stamped) -> Result<(), CliError> {
        if let (Event::Observed { fact }, false) = (&event.event, self.quiet) {
            let gathered = fact.scope.split('/').nth(2).is_some_and(|step| step == "collect");
            let output = bounded(fact.output.trim_end(), SHOWN);
            let lines = output.lines().map(|line| format!("      │ {line}\n"));
            return if gathered { Ok(()) } else { output::print(&lines.collect::<String>()) };
        }
        self.terminal
            .receive(event)
            .map_err(|source| CliError::Io {
                what: localized!("записать в stdout", "write to stdout"), source
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_commands_are_shown_in_both_languages() {
        let cases = [None, Some(Again::Alone), Some(Again::WithCheck)];
        let shown = cases.into_iter().flat_map(|failed| {
            [Lang::En, Lang::Ru].map(|lang| next_steps("failover/failover/stop", failed, " --name lab", lang))
        });
        insta::assert_snapshot!(shown.collect::<String>());
    }
}
