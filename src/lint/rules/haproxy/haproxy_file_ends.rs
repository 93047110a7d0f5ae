use labrun_compose::haproxy::Haproxy;
use labrun_compose::project::Service;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_haproxy;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "haproxy-file-ends",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "HAProxy rejects a file that starts with a byte order mark (BOM). Since version 2.3, it also rejects a \
             file whose last line does not end with a line break. Editors show neither the mark nor the missing line \
             break.",
        ru: "HAProxy отвергает файл с меткой порядка байтов (BOM) в начале. С версии 2.3 он отвергает и файл без \
             перевода строки в конце. В редакторе не видно ни метки, ни отсутствия перевода строки.",
    },
    example: Example {
        file: "haproxy.cfg",
        wrong: "# the last line, without a line break",
        right: "# the last line, with a line break\n",
        setup: &[("haproxy.cfg", "", "# the last line, with a line break\n")],
    },
    check: |context| context.each_proxy(check),
};

fn check(context: &Context, haproxy: &Haproxy, service: Option<&Service>) -> Option<Problem> {
    let version = context.haproxy_version(service);
    let (name, text) = (&haproxy.file.name, &haproxy.file.text);
    if text.starts_with('\u{feff}') {
        let reason = text!("{name} начинается с метки порядка байтов", "{name} starts with a byte order mark");
        let help = text!(
            "сохраните его в UTF-8 без метки порядка байтов («BOM»)",
            "save it as UTF-8 without a byte order mark (\"BOM\")"
        );
        return Some(rejected_by_haproxy(&reason).on(&haproxy.file, 0..0).advice(help));
    }
    if text.ends_with('\n') || version.is_some_and(|version| version < (2, 3)) {
        return None;
    }
    let reason = text!("{name} не заканчивается переводом строки", "{name} has no line break after its last line");
    let help = text!(
        "добавьте перевод строки в конец файла; он обязателен с версии 2.3",
        "add a line break at the end of the file; it is required since version 2.3"
    );
    let reason = if version.is_some() {
        reason
    } else {
        text!("{reason} (если его версия 2.3 или новее)", "{reason} (unless its version is older than 2.3)")
    };
    let last = text.rfind('\n').map_or(0, |at| at + 1);
    Some(rejected_by_haproxy(&reason).doubtful_if(version.is_none()).on(&haproxy.file, last..text.len()).advice(help))
}
