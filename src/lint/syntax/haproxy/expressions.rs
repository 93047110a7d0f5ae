//! Checks the tests in `acl` lines and between braces, and for the names in them.

use std::collections::HashSet;

use labrun_compose::haproxy::Word;

use super::keywords::{self, has};
use super::{Checked, invalid, one_of};
use labrun_locale::text;

/// Checks the tests in a line without variables.
pub(crate) fn line<'a>(words: &'a [Word], backends: &HashSet<&str>) -> Checked<'a> {
    if words[0].text == "acl" {
        return test(words.get(2..).unwrap_or_default(), backends);
    }
    let start = words.iter().position(|word| has("if unless", &word.text)).unwrap_or(words.len());
    let mut tests = words[start..].split(|word| word.text.trim_start_matches('!') == "{").skip(1);
    tests.try_for_each(|rest| test(rest.split(|word| word.text == "}").next().unwrap_or_default(), backends))
}

fn test<'a>(words: &'a [Word], backends: &HashSet<&str>) -> Checked<'a> {
    let Some(fetch) = words.first() else { return Ok(()) };
    let name = fetch.text.split(['(', ',']).next().unwrap_or_default();
    if !has(keywords::FETCHES, name.split(['_', '.']).next().unwrap_or_default()) {
        let reason = text!("он не умеет проверять `{name}`", "it cannot test `{name}`");
        let help = text!(
            "проверять можно, например, `src`, `dst_port`, `path` и `nbsrv(ИМЯ)`; SQL он не разбирает",
            "it can test, for example, `src`, `dst_port`, `path` and `nbsrv(NAME)`; it does not read SQL"
        );
        return Err((fetch, reason, help));
    }
    let argument = fetch.text.strip_prefix("nbsrv(").and_then(|rest| rest.strip_suffix(')'));
    if let Some(backend) = argument.filter(|backend| !backend.is_empty() && !backends.contains(backend)) {
        let help = text!("укажите имя раздела `backend`", "use the name of a `backend` section");
        return Err((fetch, text!("раздела `{backend}` нет", "there is no section `{backend}`"), help));
    }
    if let Some(place) = words.iter().take(3).position(|word| word.text == "-m") {
        return one_of(words, place, "found bool int ip bin len str beg sub dir dom end reg regm");
    }
    let is_number = ["nbsrv", "_port", "_conn", "_cur", "_cnt", "_rate"].iter().any(|end| name.ends_with(end));
    let sign =
        words.get(1).filter(|word| is_number && !fetch.text.contains(',') && has("< <= = == >= > !=", &word.text));
    sign.map_or(Ok(()), |sign| {
        let (word, reason, _) = invalid(sign, "");
        let help = text!(
            "числа сравнивают через `eq`, `ge`, `gt`, `le` и `lt`",
            "compare numbers with `eq`, `ge`, `gt`, `le` or `lt`"
        );
        Err((word, reason, help))
    })
}
