//! The texts of a run in both languages, mostly the reasons why something did not pass.

use std::fmt::Display;

use crate::Verdict;
use labrun_lab::model::{Lang, Text};
use labrun_lab::text;

/// The start of an English reason for an inconclusive result.
pub const NOTHING_PROVED: &str = "this proves nothing: ";
/// The start of a Russian one.
pub const NOTHING_PROVED_RU: &str = "ничего не доказано: ";

/// Seconds with one decimal, rounded.
pub fn seconds(ms: u64) -> String {
    let tenths = (ms + 50) / 100;
    format!("{}.{}", tenths / 10, tenths % 10)
}

/// The rounded time with its unit: `0.2 s`, `0,2 с`.
pub fn time(ms: u64, lang: Lang) -> String {
    match lang {
        Lang::Ru => format!("{} с", seconds(ms).replace('.', ",")),
        Lang::En => format!("{} s", seconds(ms)),
    }
}

/// The exact time with its unit: `30 s`, `0.5 s`.
pub fn exact_seconds(ms: u64) -> String {
    exact_time(ms, Lang::En)
}

/// The exact time with its unit in a language: `0.5 s`, `0,5 с`.
pub fn exact_time(ms: u64, lang: Lang) -> String {
    let (point, unit) = if lang == Lang::Ru { (',', 'с') } else { ('.', 's') };
    match ms % 1000 {
        0 => format!("{} {unit}", ms / 1000),
        rest => format!("{}{point}{} {unit}", ms / 1000, format!("{rest:03}").trim_end_matches('0')),
    }
}

/// A text with times from [`exact_seconds`], with their units and decimal signs in a language.
pub fn with_local_times(text: &str, lang: Lang) -> String {
    let mut words: Vec<String> = text.split(' ').map(str::to_owned).collect();
    for at in (1..words.len()).filter(|_| lang == Lang::Ru) {
        let rest = words[at].strip_prefix('s').filter(|rest| !rest.contains(char::is_alphanumeric));
        if let Some(rest) = rest.filter(|_| words[at - 1].parse::<f64>().is_ok()) {
            (words[at - 1], words[at]) = (words[at - 1].replace('.', ","), format!("с{rest}"));
        }
    }
    words.join(" ")
}

/// Joins two texts.
pub fn and(first: Text, between: &str, second: &Text) -> Text {
    let join = |lang| format!("{}{between}{}", first.get(lang), second.get(lang));
    Text::each(join)
}

/// A text followed by a sentence that explains it.
pub fn explained(first: Text, sentence: &Text) -> Text {
    Text::each(|lang| format!("{}. {}", first.get(lang), capitalized(sentence.get(lang))))
}

/// A sentence, followed by the details.
pub fn introduced(sentence: &Text, details: &Text) -> Text {
    Text::each(|lang| {
        format!("{}; {}", capitalized(sentence.get(lang).trim_end_matches(['.', ' ', '\n'])), details.get(lang))
    })
}

fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}

/// When a condition for the whole time became false.
pub fn broke_after(ms: u64, allowed: &Text) -> Text {
    Text::new(
        format!("(через {} от начала; должно выполняться {})", time(ms, Lang::Ru), allowed.get(Lang::Ru)),
        format!("(after {}; it must be true for {})", time(ms, Lang::En), allowed.en()),
    )
}

/// A condition that was true at the end, but not long enough without interruption.
pub fn unstable(allowed: &Text) -> Text {
    text!(
        "условие выполнялось, но не {allowed} без перерыва",
        "it was true, but not for {allowed} without interruption"
    )
}

/// Too few observations for a statement about a period.
pub fn too_few_observations(count: usize, allowed: &Text) -> Text {
    text!(
        "{NOTHING_PROVED_RU}за {allowed} сделано слишком мало наблюдений: {count}",
        "{NOTHING_PROVED}only {count} observations were possible in {allowed}"
    )
}

/// An expression that cannot be evaluated.
pub fn no_value(error: impl Display) -> Text {
    text!("{NOTHING_PROVED_RU}{error}", "{NOTHING_PROVED}{error}")
}

/// A requirement that could not be tested.
pub fn unproved(words: Text) -> Text {
    and(Text::new(NOTHING_PROVED_RU, NOTHING_PROVED), "", &words)
}

/// An infrastructure error.
pub fn infra(why: impl Display) -> Text {
    text!("сбой инфраструктуры: {why}", "infrastructure error: {why}")
}

/// How long a step waited, and its limit.
pub fn waited(ms: u64, derivation: &Text) -> Text {
    Text::new(
        format!("(за {}; предел: {})", time(ms, Lang::Ru), derivation.get(Lang::Ru)),
        format!("(after {}; limit: {})", time(ms, Lang::En), derivation.en()),
    )
}

/// A key in a place where Patroni does not read it. `section` is empty for the top level.
pub fn unread(section: &str, key: &str) -> Text {
    let (ru, en) = match section {
        "" => ("на верхнем уровне".to_owned(), "at the top level".to_owned()),
        section => (format!("в `{section}`"), format!("under `{section}`")),
    };
    text!(
        "Patroni не читает `{key}` {ru}, поэтому эта настройка не действует",
        "Patroni does not read `{key}` {en}, so it has no effect"
    )
}

/// An agent's answer, with only the message of an error page in HTML.
pub fn without_error_page(answer: &str) -> String {
    let Some((before, page)) = answer.split_once("<!DOCTYPE HTML") else { return answer.to_owned() };
    let message = page.split_once("<p>Message: ").and_then(|(_, rest)| rest.split_once(".</p>"));
    format!("{before}{}", message.map_or("", |(message, _)| message))
}

/// The cluster did not change any more, so a step stopped waiting after `ms`.
pub fn settled(ms: u64) -> Text {
    Text::each(|lang| match lang {
        Lang::Ru => format!("(состояние кластера больше не менялось, ожидание закончено через {})", time(ms, lang)),
        Lang::En => format!("(the cluster did not change any more, so the wait ended after {})", time(ms, lang)),
    })
}

/// Not run, because the verification was interrupted.
pub fn interrupted() -> Text {
    text!("проверка прервана", "the verification was interrupted")
}

/// Not run yet when the run was stored.
pub fn not_reached() -> Text {
    text!("прогон до этого не дошёл", "the run did not get that far")
}

/// Started, but not finished when the run was stored.
pub fn unfinished() -> Text {
    text!(
        "{NOTHING_PROVED_RU}проверка начата и не доведена до конца",
        "{NOTHING_PROVED}the check was started but not finished"
    )
}

/// A check that a stepping session restarted, with its earlier result.
pub fn restarted(check: &str, verdict: Verdict, reason: Option<&Text>) -> Text {
    Text::each(|lang| {
        let why = reason.map(|reason| format!(" ({})", reason.get(lang))).unwrap_or_default();
        match lang {
            Lang::Ru => format!(
                "проверка `{check}` начата заново; прежний результат не учитывается: {}{why}",
                verdict_ru(verdict)
            ),
            Lang::En => {
                format!("check `{check}` was restarted; its earlier result no longer counts: {}{why}", verdict.word())
            }
        }
    })
}

/// A check without any expectation.
pub fn vacuous() -> Text {
    text!(
        "ничего не доказано: в проверке нет ни одного условия expect",
        "this proves nothing: the check has no `expect` condition"
    )
}

/// Skipped because something else did not pass.
pub fn skipped_for(what_ru: &str, what_en: &str, id: &str, verdict: Verdict) -> Text {
    let result_ru = match verdict {
        Verdict::Pass => "пройдена",
        Verdict::Fail => "не пройдена",
        Verdict::Inconclusive => "не дала результата",
        Verdict::Skipped => "пропущена",
        Verdict::InfraError => "прервана сбоем инфраструктуры",
    };
    Text::new(
        format!("пропущено, потому что {what_ru} `{id}` {result_ru}"),
        format!("skipped because of {what_en} `{id}`: {}", verdict.word()),
    )
}

/// The verdict in Russian.
pub fn verdict_ru(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Pass => "пройдено",
        Verdict::Fail => "не пройдено",
        Verdict::Inconclusive => "не определено",
        Verdict::Skipped => "пропущено",
        Verdict::InfraError => "сбой инфраструктуры",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn russian_times_have_a_comma_and_a_russian_unit() {
        let text = "2 × loop_wait 0.5 s + 3 standbys = 1 s; s";
        assert_eq!(with_local_times(text, Lang::Ru), "2 × loop_wait 0,5 с + 3 standbys = 1 с; s");
        assert_eq!(with_local_times(text, Lang::En), text);
    }

    #[test]
    fn seconds_are_rounded() {
        assert_eq!([0, 49, 177, 949, 950, 12_340].map(seconds), ["0.0", "0.0", "0.2", "0.9", "1.0", "12.3"]);
    }
}
