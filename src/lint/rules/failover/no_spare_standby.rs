use labrun_lab::design::rules::commits;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::sync_mode;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "no-spare-standby",
    code: Code::NoSpareStandby,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "In strict synchronous mode, every commit waits for a standby. If a cluster has two nodes and either node \
             fails, no standby is left, so all writes stop.",
        ru: "В строгом синхронном режиме каждая фиксация ждёт реплику. Если в кластере два узла и любой из них \
             отказывает, реплик не остаётся, поэтому все записи останавливаются.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "    synchronous_mode: true\n    synchronous_mode_strict: true",
        right: "    synchronous_mode: true",
        setup: &[("patroni.yml", "    ttl: 20", "    synchronous_mode: true")],
    },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let standbys_after_a_failure = context.node_count().checked_sub(2)?;
    let member = context
        .nodes
        .iter()
        .find(|member| sync_mode(member).is_some_and(|mode| commits::stops_writes(mode, standbys_after_a_failure)))?;
    let help = text!(
        "добавьте третий узел или уберите `synchronous_mode_strict`",
        "add a third node, or remove `synchronous_mode_strict`"
    );
    let problem = Problem::new(text!(
        "если откажет любой из двух узлов, все записи будут ждать",
        "when either of the two nodes fails, all writes wait"
    ));
    Some(problem.on_setting(context, member, &["bootstrap", "dcs", "synchronous_mode_strict"]).advice(help))
}
