use labrun_compose::base::{Base, Product};
use labrun_compose::project::Service;
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::facts::FORMER_DATA_PATH;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "former-data-path",
    code: Code::CannotStart,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Since version 18, the image `postgres` keeps its data in a separate folder for each version. The \
             container does not start if a volume is mounted at the former data path, /var/lib/postgresql/data.",
        ru: "Начиная с версии 18 образ `postgres` хранит данные каждой версии в отдельной папке. Контейнер не \
             запускается, если том подключён по прежнему пути данных, /var/lib/postgresql/data.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "volumes: [/var/lib/postgresql/data]",
        right: "volumes: [/var/lib/postgresql]",
        setup: &[(
            "compose.yaml",
            "  proxy:\n",
            "  plain:\n    image: postgres:18\n    volumes: [/var/lib/postgresql]\n  proxy:\n",
        )],
    },
    check: |context| context.each_service(check),
};

fn check(context: &Context, service: &Service) -> Option<Problem> {
    let (since, path) = FORMER_DATA_PATH.value;
    let image = service.image.as_deref().filter(|_| service.build.is_none() && service.entrypoint.is_none())?;
    let base = Base::of(image).filter(|base| base.product == Product::Postgres)?;
    let starts_server = service.command.first().is_none_or(|word| word == "postgres" || word.starts_with('-'));
    let has_own_path = service.environment.contains_key("PGDATA") || !service.unread_env_files.is_empty();
    if base.is_before((since, 0)) || !starts_server || has_own_path {
        return None;
    }
    let volume = service.volumes.iter().find(|volume| volume.target.trim_end_matches('/') == path)?;
    let message =
        text!("`{image}` не запускается с томом в {path}", "`{image}` does not start with a volume at {path}");
    let help = text!("подключите том к /var/lib/postgresql", "mount the volume at /var/lib/postgresql");
    // A computer can have an older image under a name without a version.
    Some(Problem::new(message).within(context, &volume.at).advice(help).doubtful_if(base.version().is_none()))
}
