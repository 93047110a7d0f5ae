use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::wrong_connect_address;

pub(crate) const RULE: Rule = Rule {
    name: "connect-address",
    code: Code::WrongAddress,
    effect: Effect::Replication,
    explanation: Explanation {
        en: "Replicas connect to the leader at the leader's `postgresql.connect_address`. On each node, this address \
             must have the name of the node's service and the port inside the node's container. You notice a wrong \
             address only when its node is the leader.",
        ru: "Реплики подключаются к лидеру по его `postgresql.connect_address`. У каждого узла в этом адресе должны \
             быть имя сервиса узла и порт внутри его контейнера. Неверный адрес заметен, только когда его узел — \
             лидер.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "POSTGRESQL_CONNECT_ADDRESS: localhost:5432",
        right: "POSTGRESQL_CONNECT_ADDRESS: second:5432",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    Some(wrong_connect_address(context, member, "postgresql")?.doubtful_if(context.has_one_node()))
}
