use labrun_compose::base::Product;
use labrun_compose::haproxy::OFFICIAL_PATH;
use labrun_compose::project::{Service, is_open, within_project};
use labrun_compose::{Kind, origin};
use labrun_yaml::diagnostic::Code;

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "configuration-not-in-container",
    code: Code::NotReached,
    effect: Effect::Start,
    explanation: Explanation {
        en: "Patroni and HAProxy read their configuration from a path inside their container. Your file gets to that \
             path only through `COPY` or a mount. If the source of a mount is missing on the host, Docker mounts an \
             empty folder instead.",
        ru: "Patroni и HAProxy читают настройки по пути внутри своего контейнера. Ваш файл попадает по этому пути \
             только через `COPY` или том. Если подключаемого файла на хосте нет, Docker подключает вместо него пустую \
             папку.",
    },
    example: Example {
        file: "compose.yaml",
        wrong: "./haproxy.cfg:/etc/haproxy.cfg",
        right: "./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg",
        setup: &[],
    },
    check: |context| context.each_service(check),
};

fn check(context: &Context, service: &Service) -> Option<Problem> {
    let (name, path) = (&service.name, configuration_path(context, service)?);
    if let Some((volume, rest)) = origin::mount(service, &path) {
        let source = within_project(&format!("{}/{rest}", volume.source.as_ref().filter(|_| volume.is_path)?));
        let message = text!(
            "`{name}` использует {source}, но такого файла в проекте нет",
            "`{name}` uses {source}, but the project has no such file"
        );
        let problem = Problem::new(message)
            .within(context, &volume.at)
            .advice(text!("добавьте файл или исправьте путь", "add the file, or correct the path"));
        // Another container can fill a mounted folder, and outside of a lab, the user can make a file from its template.
        let may_write = |other: &Service| {
            other.startup.may_write_files() && other.mount_of(&source).is_some_and(|own| !own.is_read_only)
        };
        let may_appear =
            || (context.lab.is_none() && !context.folder.lacks(&source)) || context.services().any(may_write);
        return (context.folder.exists(&source) == Some(false)).then(|| problem.doubtful_if(may_appear()));
    }
    let is_folder = service.volumes.iter().any(|volume| origin::below(&volume.target, &path).is_some());
    let is_absent = match service.dockerfile {
        Some(_) => origin::of(&context.project, &context.folder, service, &path) == origin::Origin::Nowhere,
        None => context.base(service).is_some() && path.starts_with('/'),
    };
    let message = text!(
        "`{name}` читает {path}, но в его контейнере нет такого файла",
        "`{name}` reads {path}, but its container has no such file"
    );
    let help = text!(
        "исправьте путь, скопируйте файл в образ или подключите его в `volumes`",
        "correct the path, copy the file to the image, or mount it under `volumes`"
    );
    (is_absent && !is_folder)
        .then(|| Problem::new(message).within(context, &service.at).advice(help).doubtful_if(context.may_be_extended()))
}

fn configuration_path(context: &Context, service: &Service) -> Option<String> {
    let path = match service.kind {
        _ if service.startup.may_write_files() || service.environment.contains_key("PATRONI_CONFIGURATION") => None,
        Kind::Patroni => {
            labrun_compose::runs::patroni_arguments(service).find(|path| labrun_compose::files::is_yaml(path)).cloned()
        }
        Kind::Haproxy if context.base(service)?.product == Product::Haproxy => {
            let start = service.startup.commands.iter().find(|command| command.program() == "haproxy");
            let option =
                start.map_or(&service.command, |command| &command.words).windows(2).find(|pair| pair[0] == "-f");
            Some(option.map_or(OFFICIAL_PATH, |pair| &pair[1]).to_owned())
        }
        _ => None,
    };
    path.filter(|path| !is_open(path))
}
