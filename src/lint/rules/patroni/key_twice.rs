use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "key-twice",
    code: Code::UnreadKey,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "If a key appears twice in one section, Patroni reads only the second occurrence. It ignores the first \
             occurrence and everything that is indented below that occurrence.",
        ru: "Если ключ встречается в одном разделе дважды, Patroni читает только второе вхождение. Первое вхождение \
             он пропускает вместе со всем его содержимым.",
    },
    example: Example { file: "patroni.yml", wrong: "tags:\n  nosync: true\ntags:", right: "tags:", setup: &[] },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Vec<Problem> {
    context
        .replaced
        .iter()
        .filter(|(file, _)| file.name == member.file.name)
        .map(|(file, entry)| {
            let message = text!(
                "ключ `{}` указан дважды, и Patroni читает только второй",
                "the key `{}` appears twice, and Patroni reads only the second one",
                entry.key
            );
            Problem::new(message)
                .on(file, entry.key_span.clone())
                .advice(text!("объедините их или проверьте отступы", "merge the two, or check the indentation"))
        })
        .collect()
}
