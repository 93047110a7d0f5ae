use labrun_compose::member::Member;
use labrun_compose::project::within_project;
use labrun_compose::{kind, origin};
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::facts;
use crate::problem::{Problem, write_instead};
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "bin-dir",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Patroni looks for the programs `initdb` and `postgres` in the folder `bin_dir`. In the official image of \
             PostgreSQL, that folder's path contains the major version, so `bin_dir` must have the same version as \
             the image.",
        ru: "Patroni ищет программы `initdb` и `postgres` в папке `bin_dir`. В официальном образе PostgreSQL путь к \
             этой папке содержит номер основной версии, поэтому версия в `bin_dir` должна совпадать с версией образа.",
    },
    example: Example {
        file: "patroni.yml",
        wrong: "bin_dir: /usr/lib/postgresql/14/bin",
        right: "bin_dir: /usr/lib/postgresql/15/bin",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    let (service, path) = (member.service.as_ref()?, ["postgresql", "bin_dir"]);
    let major =
        context.base(service).filter(|base| !base.tag.contains("alpine"))?.postgres().filter(|major| *major >= 10)?;
    let right = format!("{}/{major}/bin", facts::POSTGRES_PROGRAMS.value);
    let given = member.known(&path).filter(|given| given.starts_with("/usr/lib/") && within_project(given) != right)?;
    let stage = &context.built(service)?.stage;
    let package = format!("postgresql-{}", given.split('/').nth(4).unwrap_or_default());
    let may_add = stage.commands().any(|command| {
        command.has("postgresql")
            || command.has("postgresql-contrib")
            || command.program() == "ln"
            || kind::is_script(command.program())
    });
    if may_add || stage.mentions(&package) || stage.has_other_sources() || origin::mount(service, &given).is_some() {
        return None;
    }
    let message = text!(
        "Patroni не найдёт initdb: в образе нет {given}",
        "Patroni does not find initdb: the image has no {given}"
    );
    Some(Problem::new(message).on_setting(context, member, &path).advice(write_instead(&right)))
}
