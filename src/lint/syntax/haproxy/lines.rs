//! Checks lines of haproxy.cfg that depend on their neighbours, or that do not end where their author thinks.

use labrun_compose::haproxy::{Haproxy, Section, Word};

use super::Rejection;
use labrun_locale::text;

/// The text of a line, without its comment.
fn written<'a>(text: &'a str, words: &[Word]) -> &'a str {
    let span = words.first().zip(words.last()).map(|(first, last)| first.span.start..last.span.end);
    span.and_then(|span| text.get(span)).unwrap_or_default()
}

/// Reports a backslash that is meant to continue a line.
pub(crate) fn continued<'a>(text: &str, words: &'a [Word]) -> Option<Rejection<'a>> {
    let line = written(text, words).trim_end();
    let last = words.last().filter(|_| line.ends_with('\\') && !line.ends_with("\\\\"))?;
    let reason = text!("`\\` не продолжает строку", "a `\\` does not continue a line");
    let help = text!(
        "соедините каждую такую строку со следующей и удалите `\\`",
        "join each such line with the next one, and remove the `\\`"
    );
    Some((last, reason, help))
}

/// Reports a quote that does not end in its line.
pub(crate) fn open_quote<'a>(text: &str, words: &'a [Word]) -> Option<Rejection<'a>> {
    let (mut open, mut characters) = (None, written(text, words).chars());
    while let Some(character) = characters.next() {
        match (open, character) {
            (None | Some('"'), '\\') => _ = characters.next(),
            (None, '"' | '\'') => open = Some(character),
            (Some(quote), _) if quote == character => open = None,
            _ => {}
        }
    }
    let help = text!("закройте её в той же строке", "close it in the same line");
    open.and(words.last()).map(|word| (word, text!("кавычка не закрыта", "a quote is not closed"), help))
}

/// Reports a health check that connects only after its first step.
pub(crate) fn late_connection(section: &Section) -> Option<Rejection<'_>> {
    let is_used = |(option, _): &(&str, &str)| section.values(&["option", option]).next().is_some();
    let (_, keyword) = [("httpchk", "http-check"), ("tcp-check", "tcp-check")].into_iter().find(is_used)?;
    let rules = section.lines.iter().filter(|words| words[0].text == keyword).filter_map(|words| words.get(1));
    let mut steps = rules.filter(|word| ["connect", "send", "expect"].contains(&word.text.as_str()));
    let first = steps.next().filter(|word| word.text != "connect" && section.kind() != "frontend")?;
    let reason = text!("первый `connect` стоит после `{}`", "the first `connect` comes after `{}`", first.text);
    let help = text!("начните проверку с `{keyword} connect`", "start the check with `{keyword} connect`");
    steps.find(|word| word.text == "connect").map(|word| (word, reason, help))
}

/// Reports a rule that keeps data about clients, in a file without any table for them.
pub(crate) fn without_table(haproxy: &Haproxy) -> Option<Rejection<'_>> {
    if haproxy.has_word(&["stick-table", "table"]) {
        return None;
    }
    let word = haproxy
        .sections
        .iter()
        .flat_map(|section| {
            section.lines.iter().filter_map(|words| match words[0].text.as_str() {
                "stick" if section.kind() != "frontend" => words.first(),
                "tcp-request" | "http-request" => words.iter().take(3).find(|word| word.text.starts_with("track-sc")),
                _ => None,
            })
        })
        .next()?;
    let reason = text!("для `{}` нет таблицы", "there is no table for `{}`", word.text);
    let help = text!(
        "добавьте в этот раздел `stick-table type ip size 10k` или удалите строку",
        "add `stick-table type ip size 10k` to this section, or remove the line"
    );
    Some((word, reason, help))
}

/// Reports a server whose answers are to be read as HTTP, in a section that passes on TCP.
pub(crate) fn observes_tcp(section: &Section) -> Option<Rejection<'_>> {
    section.values(&["mode", "tcp"]).next().filter(|_| section.kind() != "defaults")?;
    let mut pairs = section.values(&["server"]).flat_map(|words| words.windows(2));
    let word = &pairs.find(|pair| pair[0].text == "observe" && pair[1].text == "layer7")?[1];
    let reason = text!("для `observe layer7` нужен `mode http`", "`observe layer7` needs `mode http`");
    Some((word, reason, text!("напишите `observe layer4`", "write `observe layer4`")))
}
