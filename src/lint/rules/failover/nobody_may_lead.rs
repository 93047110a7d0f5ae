use labrun_compose::member::Member;
use labrun_lab::design::rules::standbys;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::tags;
use labrun_locale::text;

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
    let all: Vec<(&Member, &str)> =
        context.nodes.iter().filter_map(|member| Some((*member, tags(member)?.never_leads?))).collect();
    let (first, tag) = *all.first()?;
    let place = first.place(&["tags", tag]);
    let able = context.members.len() - all.len();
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
            .advice(standbys::let_nodes_lead()),
    )
}
