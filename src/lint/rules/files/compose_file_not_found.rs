use std::sync::Arc;

use labrun_compose::project::COMPOSE_NAMES;
use labrun_yaml::diagnostic::{Code, File};

use crate::context::Context;
use crate::problem::Problem;
use crate::rule::{Effect, Example, Explanation, Rule};
use labrun_locale::text;

pub(crate) const RULE: Rule = Rule {
    name: "compose-file-not-found",
    code: Code::PartMissing,
    effect: Effect::Build,
    explanation: Explanation {
        en: "Compose looks for `compose.yaml` or `docker-compose.yml` in the project's folder. Files with other \
             names need `-f`, or `COMPOSE_FILE` in `.env`.",
        ru: "Compose ищет `compose.yaml` или `docker-compose.yml` в папке проекта. Для файлов с другими именами \
             нужен `-f` или `COMPOSE_FILE` в `.env`.",
    },
    example: Example {
        file: ".env",
        wrong: "",
        right: "COMPOSE_FILE=cluster.yaml",
        setup: &[(".env", "", "COMPOSE_FILE=cluster.yaml"), ("compose.yaml", "compose.yaml", "cluster.yaml")],
    },
    check: |context| context.once(check),
};

fn check(context: &Context) -> Option<Problem> {
    let all = &context.other_compose_files;
    let folder_of = |file: &Arc<File>| file.name.rsplit_once('/').map_or("", |(folder, _)| folder).to_owned();
    let has_usual_name = |file: &Arc<File>| COMPOSE_NAMES.iter().any(|name| file.name.rsplit('/').next() == Some(name));
    let first = all
        .iter()
        .filter(|_| context.compose.is_none())
        .min_by_key(|file| (file.name.matches('/').count(), !has_usual_name(file)))?;
    let folder = folder_of(first);
    let (message, help) = if has_usual_name(first) {
        (
            text!(
                "в этой папке нет файла compose, но он есть в {folder}",
                "there is no compose file here, but one in {folder}"
            ),
            text!("укажите папку проекта: `labrun lint {folder}`", "use the project's folder: `labrun lint {folder}`"),
        )
    } else {
        let names: Vec<&str> =
            all.iter().filter(|file| folder_of(file) == folder).map(|file| file.name.as_str()).take(10).collect();
        let (options, list) = (names.join(" -f "), names.join(":"));
        (
            text!(
                "ничего не проверено: Compose не находит по имени {}",
                "nothing was checked: Compose does not find {} by name",
                names.join(", ")
            ),
            text!(
                "назовите файлы, с которыми запускается проект: `labrun lint -f {options}` или `COMPOSE_FILE={list}` в `.env`",
                "name the files that the project is started with: `labrun lint -f {options}`, or `COMPOSE_FILE={list}` in `.env`"
            ),
        )
    };
    Some(
        Problem::new(message).at(first, 0..0, text!("этот файл не проверен", "this file was not checked")).advice(help),
    )
}
