use labrun_compose::member::Member;
use labrun_lab::diagnostic::Code;

use crate::context::Context;
use crate::finding::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::is_barred;
use labrun_lab::text;

pub(crate) const RULE: Rule = Rule {
    name: "nobody-may-lead",
    code: Code::NobodyMayLead,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "A node with the tag `nofailover` never takes over as leader. A failover needs at least two nodes without \
             this tag.",
        ru: "Узел с тегом `nofailover` никогда не заменяет лидера. Для переключения нужны хотя бы два узла без этого \
             тега.",
    },
    example: Example { file: "patroni.yml", wrong: "nofailover: true", right: "nofailover: false", setup: &[] },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let all: Vec<&Member> = context.nodes.iter().copied().filter(|member| is_barred(member)).collect();
    let (first, able) = (all.first()?, context.members.len() - all.len());
    let place = match first.flag(&["tags", "nofailover"]) {
        Some(true) => first.place(&["tags", "nofailover"]),
        _ => first.place(&["tags", "failover_priority"]),
    };
    let problem = match able {
        // The other nodes can be on other machines.
        0 if all.len() == 1 && context.surroundings.may_have_parts() => return None,
        0 => Problem::new(text!(
            "теги запрещают всем узлам становиться лидером",
            "the tags of all nodes prevent them from becoming leader"
        )),
        1 if context.members.len() > 1 => Problem::new(text!(
            "лидером может стать только один узел, поэтому переключения не будет",
            "only one node can become leader, so there is no failover"
        )),
        _ => return None,
    };
    Some(
        problem
            .doubtful_if(able > 0)
            .at(&first.file, place, text!("этот узел не может стать лидером", "this node cannot become leader"))
            .advice(text!(
                "укажите `nofailover: false` хотя бы у двух узлов",
                "set `nofailover: false` on at least two nodes"
            )),
    )
}
