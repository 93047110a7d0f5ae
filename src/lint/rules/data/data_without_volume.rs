use labrun_compose::member::Member;
use labrun_compose::origin;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use crate::settings::DATA_DIR;
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "data-without-volume",
    code: Code::NoVolume,
    effect: Effect::Advice,
    explanation: Explanation {
        en: "`docker compose down` removes the containers together with their data. Only data in a named volume or in \
             a folder of the host is kept.",
        ru: "`docker compose down` удаляет контейнеры вместе с их данными. Сохраняются только данные в именованном \
             томе или в папке хоста.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "",
        right: "    volumes:\n      - first-data:/var/lib/postgresql/data\n",
        setup: &[],
    },
    check: |context| context.each_node(check),
};

fn check(context: &Context, member: &Member) -> Option<Problem> {
    let service = member.service.as_ref()?;
    let data = member.known(&DATA_DIR).filter(|data| data.starts_with('/') || service.volumes.is_empty())?;
    if origin::mount(service, &data).is_some_and(|(volume, _)| volume.source.is_some()) {
        return None;
    }
    let message =
        text!("данные `{}` пропадут вместе с контейнером", "the data of `{}` is lost with its container", service.name);
    let help = text!(
        "добавьте именованный том для папки, в которой лежит каталог данных",
        "add a named volume for the parent of the data directory"
    );
    Some(Problem::new(message).within(context, &service.at).advice(help))
}
