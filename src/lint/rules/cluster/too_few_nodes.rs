use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "too-few-nodes",
    code: Code::PartMissing,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "A failover needs a second node that can take over.",
        ru: "Для переключения нужен второй узел, который заменит лидера.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "  second:\n    profiles: [later]\n",
        right: "  second:\n",
        setup: &[],
    },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let compose = context.whole_cluster().filter(|_| !context.has_only_plain_servers() && context.node_count() < 2)?;
    let message = text!("в {} нет двух узлов Patroni", "{} has no two nodes of Patroni", compose.name);
    Some(
        Problem::new(message)
            .advice(text!("для переключения нужны хотя бы два узла", "a failover needs at least two nodes"))
            .doubtful_if(context.lab.is_none()),
    )
}
