use std::collections::HashSet;

use labrun_compose::haproxy::{Haproxy, Section};
use labrun_compose::project::Service;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_haproxy;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "haproxy-version",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Versions of HAProxy add and remove keywords, so a file from a tutorial does not fit every image.",
        ru: "В разных версиях HAProxy ключевые слова появляются и исчезают, поэтому файл из руководства подходит не \
             к каждому образу.",
    },
    example: Example {
        file: "haproxy.cfg",
        wrong: "nbproc 2",
        right: "maxconn 100",
        setup: &[("compose.yaml", "haproxy:2.4", "haproxy:3.0")],
    },
    check: |context| context.each_proxy(check),
};

fn check(context: &Context, haproxy: &Haproxy, service: Option<&Service>) -> Option<Problem> {
    let own = context.haproxy_version(service)?;
    let is_since = |version| own >= version;
    let line = |start: &'static [&'static str]| {
        let mut lines = haproxy.sections.iter().flat_map(|section| &section.lines);
        lines
            .find(|words| words.iter().map(|word| word.text.as_str()).take(start.len()).eq(start.iter().copied()))
            .map(|words| &words[0])
    };
    let of_kind = |kind: &'static str| haproxy.sections.iter().filter(move |section| section.kind() == kind);
    let frontends: HashSet<&str> = of_kind("frontend").map(Section::name).collect();
    let twice =
        of_kind("backend").find(|section| frontends.contains(section.name())).and_then(|section| section.header.get(1));
    let checks = || haproxy.sections.iter().flat_map(|section| section.values(&["option", "httpchk"]));
    let with_headers = checks().filter_map(|words| words.get(2)).find(|word| word.text.contains("\r\n"));
    // Since 3.1, the host can follow the version.
    let with_host = checks().find_map(|words| words.get(3)).filter(|_| !is_since((3, 1)) && is_since((2, 2)));
    let (word, reason, help) = if let Some(word) = with_host.or(with_headers.filter(|_| is_since((2, 8)))) {
        let reason = text!(
            "его версия не принимает заголовки в `option httpchk`",
            "its version does not accept headers in `option httpchk`"
        );
        (
            word,
            reason,
            text!(
                "оставьте только метод и путь: `option httpchk GET /primary`",
                "keep only the method and the path, as in `option httpchk GET /primary`"
            ),
        )
    } else if let Some(word) = line(&["nbproc"]).or(line(&["debug"])).filter(|_| is_since((2, 5))) {
        let reason = text!("в его версии больше нет `{}`", "its version no longer has `{}`", word.text);
        (word, reason, text!("удалите эту строку", "remove this line"))
    } else if let Some(word) =
        line(&["http-check", "send"]).or(line(&["http-check", "connect"])).filter(|_| !is_since((2, 2)))
    {
        let reason = text!("эта строка появилась в версии 2.2", "this line needs version 2.2");
        (word, reason, text!("используйте более новый образ", "use a newer image"))
    } else if let Some(word) =
        of_kind("healthcheck").find_map(|section| section.header.first()).filter(|_| !is_since((3, 4)))
    {
        let reason = text!("этот раздел появился в версии 3.4", "this section needs version 3.4");
        (word, reason, text!("используйте более новый образ", "use a newer image"))
    } else {
        let reason = text!(
            "с версии 3.3 у frontend и backend не может быть одного имени",
            "since version 3.3, a frontend and a backend cannot have the same name"
        );
        let help = text!("переименуйте `frontend`", "rename the `frontend`");
        (twice.filter(|_| is_since((3, 3)))?, reason, help)
    };

    Some(rejected_by_haproxy(&reason).on(&haproxy.file, word.span.clone()).advice(help))
}
