use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::literal_variables;

pub(crate) const RULE: Rule = Rule {
    name: "variable-taken-literally",
    code: Code::InvalidSetting,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "Patroni does not replace `${NAME}` in its file with the variable's value. The cluster may still run, but \
             it then uses the literal text `${NAME}` as the password or name.",
        ru: "Patroni не заменяет `${ИМЯ}` в своём файле значением переменной. Кластер при этом может работать, но \
             паролем или именем станет сам текст `${ИМЯ}`.",
    },
    example: Example { file: "patroni.yml", wrong: "scope: ${CLUSTER}", right: "scope: shop", setup: &[] },
    check: |context| context.each_node(check),
};

fn check(_: &Context, member: &Member) -> Vec<Problem> {
    literal_variables(member).filter_map(|(is_needed, problem)| (!is_needed).then_some(problem)).collect()
}
