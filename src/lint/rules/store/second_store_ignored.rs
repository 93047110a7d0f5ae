use labrun_compose::member::Member;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "second-store-ignored",
    code: Code::WrongDcs,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "Patroni looks for the settings of each kind of store (DCS) in a fixed order, and uses only the first \
             kind that it finds. An environment variable for one kind of store does not cancel the file's section for \
             another kind.",
        ru: "Patroni ищет настройки каждого вида хранилища (DCS) в постоянном порядке и использует только первый \
             найденный вид. Переменная окружения для одного вида хранилища не отменяет раздел файла для другого вида.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "zookeeper: {hosts: ['zoo:2181']}\netcd3:",
        right: "etcd3:",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    let mut stores = member.stores();
    let (first, second) = (stores.next()?, stores.next()?);
    // Patroni skips a DCS whose library is missing, but both APIs of etcd have the same one.
    member.address_path().filter(|_| first.is_etcd())?;

    let (used, ignored) = (first.section(), second.section());
    let message = text!(
        "у Patroni есть настройки и `{used}`, и `{ignored}`, а использует он только `{used}`",
        "Patroni has settings for both `{used}` and `{ignored}`, and uses only `{used}`"
    );
    let help = text!(
        "оставьте одну DCS: удалите раздел другой из файла, а её переменные — из окружения",
        "keep one DCS: remove the section of the other one from the file, and its variables from the environment"
    );
    let (file, span) = context.place_of_store(member, first);
    Some(Problem::new(message).on(file, span).advice(help))
}
