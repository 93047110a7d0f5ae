use labrun_compose::haproxy::Haproxy;
use labrun_compose::project::Service;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::haproxy::{keywords, rejections};

pub(crate) const RULE: Rule = Rule {
    name: "haproxy-syntax",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "HAProxy checks every line at its start, and exits at an unknown keyword, an invalid value or a line in \
             the wrong section.",
        ru: "При запуске HAProxy проверяет каждую строку и завершается из-за неизвестного слова, неверного значения \
             или строки не в своём разделе.",
    },
    example: Example { file: "haproxy.cfg", wrong: "balance round-robin", right: "balance roundrobin", setup: &[] },
    check: |context| context.each_proxy(check),
};

fn check(context: &Context, haproxy: &Haproxy, service: Option<&Service>) -> Vec<Problem> {
    // A file that is only a part can refer to the others, and older versions have another grammar.
    let is_part = service.is_some_and(|service| service.command.iter().filter(|word| *word == "-f").count() > 1);
    if is_part || context.haproxy_version(service).is_some_and(|version| version < (2, 2)) {
        return Vec::new();
    }
    // `latest` and `3` can be any later version by now.
    let written = service.and_then(|service| context.base(service)?.version());
    let is_covered = written.is_some_and(|(major, minor)| (major, minor.unwrap_or(u32::MAX)) <= keywords::VERSION);
    rejections(haproxy, !is_covered || context.haproxy_version(service).is_none())
}
