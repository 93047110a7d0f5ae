//! Prints the progress of a run, with a line for each part, check and step.

pub mod summary;

use std::io::{self, Write};

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use super::Consumer;
use labrun_lab::model::{Lang, Text};
use labrun_record::outage::words;
use labrun_record::{Event, Stamped, Verdict, texts};

/// How often a waiting line is repeated if its text does not change, in ms. Used if the output is not a terminal.
const SAME_WORDS_MS: u64 = 10_000;

/// How to print to a stream.
#[derive(Debug, Clone, Copy)]
pub struct Style {
    /// The language.
    pub lang: Lang,
    /// Whether to use colours.
    pub colours: bool,
    /// The number of columns, if the stream is a terminal.
    pub width: Option<usize>,
}

/// Prints events for people.
pub struct Terminal<W> {
    out: W,
    style: Style,
    titles: Titles,
    waiting: Option<(String, u64)>,
    has_waiting_line: bool,
}

/// The current step and check, for the lines that report their end.
#[derive(Default)]
struct Titles {
    step: (String, u64),
    check_began_ms: u64,
}

impl<W: Write> Terminal<W> {
    /// Prints to `out`. If it is a terminal, the waiting line is updated in place.
    pub fn new(out: W, style: Style) -> Terminal<W> {
        let titles = Titles::default();
        Terminal { out, style, titles, waiting: None, has_waiting_line: false }
    }

    fn print(&mut self, event: &Stamped) -> io::Result<()> {
        match &event.event {
            Event::PartStarted { part, title } => {
                let title = named(title, part, self.style.lang);
                self.line(&format!("\n{}", bold(&title, self.style.colours)))
            }
            Event::CheckStarted { check, title, .. } => {
                self.titles.check_began_ms = event.at_ms;
                self.line(&format!("  {}", named(title, check, self.style.lang)))
            }
            Event::StepStarted { scope, title } => {
                let id = scope.rsplit('/').next().unwrap_or(scope);
                self.titles.step = (named(title, id, self.style.lang), event.at_ms);
                self.waiting = None;
                Ok(())
            }
            Event::Waiting { not_yet, waited_ms, deadline_ms, .. } => {
                self.waits(not_yet.get(self.style.lang), *waited_ms, *deadline_ms)
            }
            Event::Progress { text, .. } => self.reason("    ", Some(text)),
            Event::StepFinished { verdict, reason, .. } => {
                let (title, began_ms) = std::mem::take(&mut self.titles.step);
                self.verdict_line("    ", *verdict, event.at_ms.saturating_sub(began_ms), &title)?;
                self.reason("             ", reason.as_ref())
            }
            Event::CheckFinished { check, verdict, reason, .. } => {
                let took = event.at_ms.saturating_sub(self.titles.check_began_ms);
                self.verdict_line("  ", *verdict, took, check)?;
                // The step that decided the check has already printed the reason.
                let is_shown = matches!(verdict, Verdict::Fail | Verdict::InfraError);
                self.reason("           ", reason.as_ref().filter(|_| !is_shown))
            }
            Event::CheckRestarted { check } => self.line(&match self.style.lang {
                Lang::Ru => format!("  проверка {check} начата заново"),
                Lang::En => format!("  check {check} restarted"),
            }),
            Event::OutageMeasured { outage } => {
                words::lines(outage, self.style.lang).iter().try_for_each(|line| self.line(&format!("    {line}")))
            }
            Event::PartFinished { verdict: Verdict::Skipped, reason, .. } => self.reason("  ", reason.as_ref()),
            _ => Ok(()),
        }
    }

    fn verdict_line(&mut self, indent: &str, verdict: Verdict, took_ms: u64, what: &str) -> io::Result<()> {
        let line = verdict_line(verdict, took_ms, what, Style { width: None, ..self.style });
        self.line(&format!("{indent}{line}"))
    }

    fn reason(&mut self, indent: &str, reason: Option<&Text>) -> io::Result<()> {
        match reason {
            Some(reason) => self.line(&format!("{indent}{}", reason.get(self.style.lang))),
            None => Ok(()),
        }
    }

    fn waits(&mut self, not_yet: &str, waited_ms: u64, deadline_ms: u64) -> io::Result<()> {
        let limit = texts::time(deadline_ms, self.style.lang);
        if let Some(width) = self.style.width {
            let line = format!("    … {} / {limit}: {not_yet}", texts::time(waited_ms, self.style.lang));
            let line = one_line(&line, width.saturating_sub(1));
            self.has_waiting_line = true;
            write!(self.out, "\r\x1b[K{line}")?;
            return self.out.flush();
        }
        let is_news = self
            .waiting
            .as_ref()
            .is_none_or(|(words, at)| words != not_yet || waited_ms.saturating_sub(*at) >= SAME_WORDS_MS);
        if is_news {
            self.waiting = Some((not_yet.to_owned(), waited_ms));
            self.line(&format!("    … {} / {limit}: {not_yet}", texts::time(waited_ms, self.style.lang)))?;
        }
        Ok(())
    }

    fn line(&mut self, text: &str) -> io::Result<()> {
        if std::mem::take(&mut self.has_waiting_line) {
            write!(self.out, "\r\x1b[K")?;
        }
        writeln!(self.out, "{text}")
    }
}

impl<W: Write + Send> Consumer for Terminal<W> {
    fn receive(&mut self, event: &Stamped) -> io::Result<()> {
        // If the terminal is closed, the run continues.
        let _ = self.print(event);
        Ok(())
    }
}

/// A verdict, how long it took to reach, and what it is about.
pub fn verdict_line(verdict: Verdict, took_ms: u64, what: &str, style: Style) -> String {
    // The longest common verdict of the language.
    let column = if style.lang == Lang::Ru { 13 } else { 12 };
    let word = format!("{:<column$}", word(verdict, style.lang));
    let rest = format!(" {:>7}  {what}", texts::time(took_ms, style.lang));
    let room = style.width.map_or(usize::MAX, |width| width.saturating_sub(word.width()));
    painted(verdict, &word, style.colours) + &one_line(&rest, room)
}

/// The text without line breaks, cut to `width` columns. A terminal can replace only a line that it has not wrapped.
pub fn one_line(text: &str, width: usize) -> String {
    let text = text.trim_end().replace(char::is_control, " ");
    if text.width() <= width {
        return text;
    }
    let mut used = 0;
    let fits = |c: &char| {
        used += c.width().unwrap_or(0);
        used < width
    };
    text.chars().take_while(fits).chain(['…']).collect()
}

pub(crate) fn word(verdict: Verdict, lang: Lang) -> &'static str {
    match lang {
        Lang::Ru => texts::verdict_ru(verdict),
        Lang::En => verdict.word(),
    }
}

/// The title, or the id if there is none.
pub fn named(title: &Text, id: &str, lang: Lang) -> String {
    Some(title.get(lang).trim()).filter(|title| !title.is_empty()).unwrap_or(id).to_owned()
}

pub(crate) fn painted(verdict: Verdict, text: &str, colours: bool) -> String {
    let colour = match verdict {
        Verdict::Pass => "32",
        Verdict::Fail => "31",
        Verdict::Inconclusive | Verdict::InfraError => "33",
        Verdict::Skipped => "2",
    };
    if colours { format!("\x1b[{colour}m{text}\x1b[0m") } else { text.to_owned() }
}

fn bold(text: &str, colours: bool) -> String {
    if colours { format!("\x1b[1m{text}\x1b[0m") } else { text.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(width: Option<usize>, colours: bool) -> String {
        let mut terminal = Terminal::new(Vec::new(), Style { lang: Lang::En, colours, width });
        let title = |text: &str| Text::Same(text.to_owned());
        let wait = |not_yet: &str, waited_ms| Event::Waiting {
            scope: "failover/failover/new-leader".into(),
            not_yet: title(not_yet),
            waited_ms,
            deadline_ms: 60_000,
        };
        let reason = Some(Text::of("expected `lost == []`, but lost = [7]"));
        for (at_ms, event) in [
            (0, Event::PartStarted { part: "failover".into(), title: title("Failover") }),
            (0, Event::CheckStarted { part: "failover".into(), check: "failover".into(), title: title("Leader lost") }),
            (10, Event::StepStarted { scope: "failover/failover/new-leader".into(), title: title("A new leader") }),
            (1_000, wait("no node holds the leader key", 990)),
            (2_000, wait("no node holds the leader key", 1_990)),
            (3_000, wait("pg-slave is promoting", 2_990)),
            (4_000, Event::StepFinished { scope: "x".into(), verdict: Verdict::Pass, reason: None }),
            (4_000, Event::StepStarted { scope: "failover/failover/judge".into(), title: Text::default() }),
            (4_100, Event::StepFinished { scope: "x".into(), verdict: Verdict::Fail, reason: reason.clone() }),
            (
                4_200,
                Event::CheckFinished {
                    part: "failover".into(),
                    check: "failover".into(),
                    verdict: Verdict::Fail,
                    reason: reason.clone(),
                },
            ),
            (4_200, Event::PartFinished { part: "failover".into(), verdict: Verdict::Fail, reason }),
        ] {
            terminal.receive(&Stamped { seq: 0, at_ms, event }).unwrap();
        }
        String::from_utf8(terminal.out).unwrap()
    }

    #[test]
    fn without_a_terminal_lines_are_plain_and_not_repeated() {
        insta::assert_snapshot!(shown(None, false), @r"

        Failover
          Leader lost
            … 1.0 s / 60.0 s: no node holds the leader key
            … 3.0 s / 60.0 s: pg-slave is promoting
            pass           4.0 s  A new leader
            fail           0.1 s  judge
                     expected `lost == []`, but lost = [7]
          fail           4.2 s  failover
        ");
    }

    #[test]
    fn a_line_that_is_replaced_fits_the_terminal() {
        assert!(shown(Some(30), false).contains("\r\x1b[K    … 3.0 s / 60.0 s: pg-sla…\r"));
        assert_eq!(one_line("нет\nлидера\n", 10), "нет лидера");
        assert_eq!(one_line("数据库数据库", 6), "数据…");
    }

    #[test]
    fn on_a_terminal_the_waiting_line_is_replaced_and_removed() {
        let shown = shown(Some(80), true);
        assert!(shown.contains("\r\x1b[K    … 3.0 s / 60.0 s: pg-slave is promoting\r\x1b[K"), "{shown:?}");
        assert!(shown.contains("\x1b[31mfail"), "{shown:?}");
    }
}
