use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "port-in-use",
    code: Code::HostPort,
    effect: Effect::Start,
    explanation: Explanation {
        en: "If a program on this computer already listens on a port, a container cannot publish that port. The \
             linter checks this rule only with `labrun lint --ports`.",
        ru: "Если программа на этом компьютере уже слушает порт, контейнер не может его опубликовать. Это правило \
             проверяет только `labrun lint --ports`.",
    },
    example: Example { file: "compose.yaml", wrong: "127.0.0.1:22:5000", right: "127.0.0.1::5000", setup: &[] },
    check,
};

fn check(context: &Context) -> Vec<Problem> {
    let ports = context.services().flat_map(|service| &service.ports);
    let published = ports.filter_map(|port| Some((port.host.as_ref()?.parse::<u16>().ok()?, &port.at)));
    let held = (context.holders)(&published.clone().map(|(host, _)| host).collect::<Vec<_>>());
    published
        .filter_map(|(host, at)| {
            let who = held.get(&host)?;
            let message =
                text!("порт {host} этого компьютера занят: {who}", "port {host} of this machine is used by {who}");
            let help = text!(
                "остановите эту программу или укажите слева от двоеточия другой порт",
                "stop that program, or use another port to the left of the colon"
            );
            Some(Problem::new(message).within(context, at).advice(help).doubtful())
        })
        .collect()
}
