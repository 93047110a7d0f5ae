use labrun_compose::base::Base;
use labrun_compose::project::Dockerfile;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::facts;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_builder;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "apt-key-removed",
    code: Code::CannotStart,
    effect: Effect::Build,
    explanation: Explanation {
        en: "Current releases of Debian and Ubuntu have no `apt-key`. Save the key of a package repository in a file \
             instead, and name that file in the repository's option `signed-by`.",
        ru: "В текущих выпусках Debian и Ubuntu нет `apt-key`. Сохраните ключ репозитория пакетов в файл и укажите \
             этот файл в параметре репозитория `signed-by`.",
    },
    example: Example {
        file: "Dockerfile",
        wrong: "RUN apt-key add /tmp/key.asc\n",
        right: "RUN cp /tmp/key.asc /etc/apt/keyrings/\n",
        setup: &[("Dockerfile", "USER", "RUN cp /tmp/key.asc /etc/apt/keyrings/\nUSER")],
    },
    check: |context| context.each_build(check),
};

fn check(context: &Context, built: &Dockerfile) -> Option<Problem> {
    let base = Base::of(built.base.as_deref()?)?;
    facts::WITHOUT_APT_KEY.iter().find(|fact| facts::is_release(&base, fact.value))?;
    let at = built.stage.needs(|command| command.program() == "apt-key")?;
    let reason = text!("в дистрибутиве больше нет `apt-key`", "the distribution no longer has `apt-key`");
    let help = text!(
        "сохраните ключ в /etc/apt/keyrings и укажите его в `signed-by`",
        "save the key in /etc/apt/keyrings, and name it in `signed-by`"
    );
    Some(rejected_by_builder(&reason).within(context, at).advice(help))
}
