use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::literal_variables;

pub(crate) const RULE: Rule = Rule {
    name: "variable-in-address",
    code: Code::InvalidSetting,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Unlike Compose, Patroni does not replace `${NAME}` in its file. An address or a path with a variable \
             therefore leads nowhere.",
        ru: "В отличие от Compose, Patroni не подставляет `${ИМЯ}` в своём файле. Поэтому адрес или путь с \
             переменной никуда не ведёт.",
    },
    example: Example { file: "patroni.yml", wrong: "hosts: ${STORE}:2379", right: "hosts: store:2379", setup: &[] },
    check: |context| context.each_node(check),
};

fn check(_: &Context, member: &Member) -> Vec<Problem> {
    literal_variables(member).filter_map(|(is_needed, problem)| is_needed.then_some(problem)).collect()
}
