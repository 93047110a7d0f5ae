use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "watchdog-required",
    code: Code::NobodyMayLead,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "If the section `watchdog` has `mode: required`, a node becomes the leader only if it can open the device \
             /dev/watchdog. By default, a container does not have this device.",
        ru: "Если в разделе `watchdog` указано `mode: required`, узел становится лидером, только если может открыть \
             устройство /dev/watchdog. По умолчанию в контейнере этого устройства нет.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "watchdog: {mode: required}",
        right: "watchdog: {mode: automatic}",
        setup: &[("patroni.yml", "", "watchdog: {mode: automatic}")],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    let path = ["watchdog", "mode"];
    let compose = &context.file(&member.service.as_ref()?.at).text;
    (member.known(&path)? == "required" && !compose.contains("/dev/watchdog") && !compose.contains("privileged")).then(
        || {
            let message = text!(
                "узел не станет лидером: в контейнере нет сторожевого таймера",
                "the node never becomes the leader: its container has no watchdog"
            );
            Problem::new(message)
                .on(&member.file, member.place(&path))
                .advice(text!("напишите `mode: automatic`", "write `mode: automatic`"))
        },
    )
}
