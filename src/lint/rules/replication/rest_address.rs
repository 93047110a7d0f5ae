use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::wrong_connect_address;

pub(crate) const RULE: Rule = Rule {
    name: "rest-address",
    code: Code::WrongAddress,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "Other nodes and `patronictl` reach a node's REST API at the node's `restapi.connect_address`. If this \
             address is wrong, replication still works, but a switchover (a planned change of the leader) fails.",
        ru: "Другие узлы и `patronictl` обращаются к REST API узла по его `restapi.connect_address`. Если этот адрес \
             неверен, репликация работает, но плановое переключение лидера не удаётся.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "RESTAPI_CONNECT_ADDRESS: second:8009",
        right: "RESTAPI_CONNECT_ADDRESS: second:8008",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    wrong_connect_address(context, member, "restapi")
}
