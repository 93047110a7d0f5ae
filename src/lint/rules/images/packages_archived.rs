use labrun_compose::base::{Base, Product};
use labrun_compose::project::Dockerfile;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::facts;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::syntax::rejected_by_builder;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "packages-archived",
    code: Code::CannotStart,
    effect: Effect::Build,
    explanation: Explanation {
        en: "Old images of PostgreSQL are based on releases of Debian whose packages have moved to an archive, so \
             `apt-get update` fails.",
        ru: "Старые образы PostgreSQL основаны на выпусках Debian, пакеты которых перенесены в архив, поэтому \
             `apt-get update` завершается ошибкой.",
    },
    example: Example { file: "Dockerfile", wrong: "FROM postgres:11", right: "FROM postgres:15", setup: &[] },
    check: |context| context.each_build(check),
};

fn check(context: &Context, built: &Dockerfile) -> Option<Problem> {
    let image = built.base.as_deref().filter(|_| !built.stage.mentions("/etc/apt"))?;
    let base = Base::of(image).filter(|base| base.product == Product::Postgres)?;
    let fact = facts::ARCHIVED.iter().find(|fact| facts::is_release(&base, fact.value))?;
    let at = built.stage.needs(|command| ["apt", "apt-get"].contains(&command.program()) && command.has("update"))?;
    let reason = text!(
        "пакетов для дистрибутива `{image}` больше нет на его серверах",
        "the packages for the distribution of `{image}` are no longer on its servers"
    );
    let help = text!("используйте более новый образ; см. {}", "use a newer image; see {}", fact.source.url);
    Some(rejected_by_builder(&reason).within(context, at).advice(help))
}
